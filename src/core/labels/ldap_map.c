/* SPDX-License-Identifier: MIT
 *
 * ldap_map.c: see ldap_map.h.
 */
#include "core/labels/ldap_map.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/labels/ldif.h"

#define FSTYPE "-fstype=pactfs"

static const struct ldap_schema schemas[] = {
    {"automountMap", "ou", "automount", "cn", "automountInformation", false},
    {"automountMap", "automountMapName", "automount", "automountKey", "automountInformation",
     false},
    {"nisMap", "nisMapName", "nisObject", "cn", "nisMapEntry", true},
};

enum err ldap_map_name(struct ldap_map *map, const char *dn, struct store_error *error)
{
    char attribute[32];
    size_t before = strcspn(dn, "="), first = strcspn(dn, ",\\+\"<>;#");
    const struct ldap_schema *schema = NULL;
    snprintf(attribute, sizeof attribute, "%.*s", (int)(before < 31 ? before : 31), dn);
    for (size_t i = 0; i < sizeof schemas / sizeof *schemas; i++)
        if (ldif_compare(attribute, schemas[i].map_attribute) == 0)
            schema = &schemas[i];
    if (!schema || dn[first] != ',' || first <= before + 1 || !strchr(dn + first, '=') ||
        strlen(dn) >= LDAP_VALUE_MAX)
        return err_say(error, ERR_USAGE,
                       "The map's DN must begin with ou=, automountMapName= or nisMapName= and a "
                       "plain name, as in ou=auto.pactfs,dc=example,dc=org, and be shorter than "
                       "%u bytes.",
                       LDAP_VALUE_MAX);
    map->schema = schema;
    snprintf(map->dn, sizeof map->dn, "%s", dn);
    snprintf(map->name, sizeof map->name, "%.*s", (int)(first - before - 1), dn + before + 1);
    return OK;
}

/* --- writing entries --- */

/* wait=0: a program that enters the directory gets an error soon if the cell is down. */
static void print_information(const struct ldap_plan *plan, const char *name, struct text *out)
{
    const char *options = plan->map->options;
    text_add(out, FSTYPE ",wait=0%s%s :%s/%s", options[0] ? "," : "", options, plan->cell, name);
}

static void add_information(struct ldap_plan *plan, const struct ldap_volume *volume)
{
    struct text information = {0};
    print_information(plan, volume->name, &information);
    ldif_add(&plan->ldif, plan->map->schema->information, text_string(&information));
    text_free(&information);
}

static void add_descriptions(struct ldap_plan *plan, const struct ldap_volume *volume)
{
    char line[sizeof(struct label)];
    struct label label;
    for (const char *at = volume->labels; labels_next(&at, &label);) {
        snprintf(line, sizeof line, "%s=%s", label.key, label.value);
        ldif_add(&plan->ldif, "description", line);
    }
}

static void create_map(struct ldap_plan *plan)
{
    const struct ldap_map *map = plan->map;
    ldif_add(&plan->ldif, "dn", map->dn);
    ldif_add(&plan->ldif, "objectClass", map->schema->map_class);
    ldif_add(&plan->ldif, map->schema->map_attribute, map->name);
    text_add(&plan->ldif, "\n");
}

static void create_entry(struct ldap_plan *plan, const struct ldap_volume *volume)
{
    const struct ldap_map *map = plan->map;
    struct text dn = {0};
    text_add(&dn, "%s=%s,%s", map->schema->key, volume->name, map->dn);
    ldif_add(&plan->ldif, "dn", text_string(&dn));
    text_free(&dn);
    ldif_add(&plan->ldif, "objectClass", map->schema->entry_class);
    ldif_add(&plan->ldif, map->schema->key, volume->name);
    if (map->schema->names_map)
        ldif_add(&plan->ldif, map->schema->map_attribute, map->name);
    add_information(plan, volume);
    add_descriptions(plan, volume);
    text_add(&plan->ldif, "\n");
}

static void replace_entry(struct ldap_plan *plan, const char *dn, const struct ldap_volume *volume)
{
    ldif_add(&plan->ldif, "dn", dn);
    text_add(&plan->ldif, "changetype: modify\nreplace: %s\n", plan->map->schema->information);
    add_information(plan, volume);
    text_add(&plan->ldif, "-\nreplace: description\n");
    add_descriptions(plan, volume);
    text_add(&plan->ldif, "-\n\n");
}

/* --- comparing --- */

/* An entry of the directory. */
struct entry {
    struct text dn, key, information;
    struct text descriptions; /* each between two line breaks */
    uint32_t description_count;
};

/* LM2 */
static bool is_own(const struct ldap_plan *plan, const struct entry *entry)
{
    const char *information = text_string(&entry->information);
    const char *source = strrchr(information, ' ');
    struct text own = {0};
    text_add(&own, " :%s/%s", plan->cell, text_string(&entry->key));
    bool same = source && strcmp(source, own.data) == 0;
    text_free(&own);
    return same && strncmp(information, FSTYPE, strlen(FSTYPE)) == 0;
}

static bool is_current(const struct ldap_plan *plan, const struct entry *entry,
                       const struct ldap_volume *volume)
{
    struct text wanted = {0};
    struct label label;
    uint32_t count = 0;
    print_information(plan, volume->name, &wanted);
    bool same = strcmp(wanted.data, text_string(&entry->information)) == 0;
    for (const char *at = volume->labels; same && labels_next(&at, &label); count++) {
        text_clear(&wanted);
        text_add(&wanted, "\n%s=%s\n", label.key, label.value);
        same = strstr(text_string(&entry->descriptions), wanted.data) != NULL;
    }
    text_free(&wanted);
    return same && count == entry->description_count;
}

static int by_name(const void *a, const void *b)
{
    return ldif_compare(((const struct ldap_volume *)a)->name,
                        ((const struct ldap_volume *)b)->name);
}

/* Sets settled[i] if volume i needs no new entry. */
static void compare_entry(struct ldap_plan *plan, const struct entry *entry, bool *settled)
{
    const struct ldap_volume key = {.name = text_string(&entry->key)};
    const struct ldap_volume *volume =
        plan->count ? bsearch(&key, plan->volumes, plan->count, sizeof key, by_name) : NULL;
    if (!is_own(plan, entry)) {
        if (!volume)
            return;
        settled[volume - plan->volumes] = true;
        err_say(&plan->left_out, ERR_EXIST,
                "The volume '%s' has no entry: the map has another entry of that name.",
                volume->name);
    } else if (!volume || strcmp(volume->name, key.name) != 0) {
        ldif_add(&plan->ldif, "dn", text_string(&entry->dn));
        text_add(&plan->ldif, "changetype: delete\n\n");
    } else {
        settled[volume - plan->volumes] = true;
        plan->entries++;
        if (!is_current(plan, entry, volume))
            replace_entry(plan, text_string(&entry->dn), volume);
    }
}

static void finish_entry(struct ldap_plan *plan, struct entry *entry, bool *settled)
{
    if (entry->dn.len && entry->key.len)
        compare_entry(plan, entry, settled);
    text_free(&entry->dn);
    text_free(&entry->key);
    text_free(&entry->information);
    text_free(&entry->descriptions);
    *entry = (struct entry){0};
}

static void compare_all(struct ldap_plan *plan, struct bytes found, bool *settled)
{
    const struct ldap_schema *schema = plan->map->schema;
    struct ldif_reader reader = {.rest = found};
    struct entry entry = {0};
    while (ldif_next(&reader)) {
        const char *name = text_string(&reader.name), *value = text_string(&reader.value);
        if (ldif_compare(name, "dn") == 0) {
            finish_entry(plan, &entry, settled);
            text_add(&entry.dn, "%s", value);
        } else if (ldif_compare(name, schema->key) == 0 && !entry.key.len) {
            text_add(&entry.key, "%s", value);
        } else if (ldif_compare(name, schema->information) == 0) {
            text_add(&entry.information, "%s", value);
        } else if (ldif_compare(name, "description") == 0) {
            text_add(&entry.descriptions, "\n%s\n", value);
            entry.description_count++;
        }
    }
    finish_entry(plan, &entry, settled);
}

static int by_name_and_age(const void *a, const void *b)
{
    const struct ldap_volume *one = a, *other = b;
    int order = by_name(a, b);
    if (order == 0 && one->created != other->created)
        return one->created < other->created ? -1 : 1;
    return order ? order : strcmp(one->name, other->name);
}

/* LM3 */
static void sort_volumes(struct ldap_plan *plan)
{
    size_t kept = 0;
    if (plan->count)
        qsort(plan->volumes, plan->count, sizeof *plan->volumes, by_name_and_age);
    for (size_t i = 0; i < plan->count; i++) {
        if (kept && by_name(&plan->volumes[kept - 1], &plan->volumes[i]) == 0)
            err_say(&plan->left_out, ERR_EXIST,
                    "The volume '%s' has no entry: LDAP ignores case, and '%s' is older.",
                    plan->volumes[i].name, plan->volumes[kept - 1].name);
        else
            plan->volumes[kept++] = plan->volumes[i];
    }
    plan->count = kept;
}

void ldap_map_plan(struct ldap_plan *plan, const struct bytes *found)
{
    INVARIANT(plan->map->schema && !plan->ldif.len && !plan->entries);
    sort_volumes(plan);
    bool *settled = zarray(plan->count, sizeof *settled);
    if (found)
        compare_all(plan, *found, settled);
    else
        create_map(plan);
    for (size_t i = 0; i < plan->count; i++)
        if (!settled[i]) {
            create_entry(plan, &plan->volumes[i]);
            plan->entries++;
        }
    free(settled);
}
