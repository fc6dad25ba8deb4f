/* SPDX-License-Identifier: MIT
 *
 * machines.c: the records of restricted clients. See access.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/labels/labels.h"
#include "node/cell/access/private.h"
#include "node/cell/labels/labels.h"

#define ISSUED_KEYS "issued/"

/* --- joining --- */

enum err access_choose_name(struct cell *cell, const char *wanted, bool numbers,
                            char out[RECORD_NAME_MAX], struct store_error *why)
{
    const struct cell_access *access = access_table(cell);
    if (!access->cell->catalog->filled)
        return err_say(why, ERR_REGISTRY, "This node has not heard from the registry. Try again.");
    if (json_object_size(access->machines) >= ACCESS_RECORDS_MAX)
        return err_say(why, ERR_LIMIT,
                       "The cell has %u restricted clients, which is the limit. Remove one: pactfs "
                       "machine delete NAME",
                       ACCESS_RECORDS_MAX);
    snprintf(out, RECORD_NAME_MAX, "%s", wanted);
    for (uint32_t n = 2; json_object_get(access->machines, out); n++) {
        if (!numbers)
            return err_say(why, ERR_EXIST,
                           "There is a restricted client '%s' already. Choose another name with "
                           "--name. Or have an administrator note its grants, and delete it with "
                           "them: pactfs machine delete %s",
                           wanted, wanted);
        snprintf(out, RECORD_NAME_MAX, "%.50s-%u", wanted, n);
    }
    INVARIANT(record_name_sound(out));
    return OK;
}

/* Returns the machine's record, or NULL. */
static const json_t *expect_machine(struct edit *edit, const char *name)
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell_access *access = access_table(edit->cell);
    snprintf(key, sizeof key, ACCESS_MACHINE_KEYS "%s", name);
    edit_read(edit, key);
    return json_object_get(access->machines, name);
}

static void put_machine(struct edit *edit, const char *name, json_int_t number, const char *labels)
{
    json_t *record = allocated(json_pack("{s:I, s:s}", "machine", number, "labels", labels));
    access_put(edit, ACCESS_MACHINE_KEYS, name, record);
    json_decref(record);
}

void access_enrol(struct edit *edit, const struct identity *client, const char *labels)
{
    const json_t *taken = expect_machine(edit, client->name);
    INVARIANT(client->machine != 0 && !taken);
    put_machine(edit, client->name, (json_int_t)client->machine, labels);
}

/* --- finding one --- */

/* Sets the role and the user of `rights`. A node's other certificates count as a node's. */
static bool find_namesake(const struct cell *cell, const char *name, struct machine_rights *rights)
{
    struct key_range range = catalog_keys(cell->catalog, ISSUED_KEYS);
    bool found = false;
    for (uint32_t i = 0; i < range.count && !found; i++) {
        const struct key_entry *entry = &range.entries[i];
        if (serial_revoked(cell, strtoull(entry->key + strlen(ISSUED_KEYS), NULL, 10)))
            continue;
        json_t *issued = json_loadb((const char *)entry->value.data, entry->value.len, 0, NULL);
        const char *owner = json_get_string(issued, "name");
        const char *role = json_get_string(issued, "role");
        found = owner && role && strcmp(owner, name) == 0 && cell_role(role) != ROLE_GUEST &&
                !json_get_true(issued, "restricted") &&
                json_get_integer(issued, "not_after") > cell_wall(cell) / 1000000000;
        rights->role = json_get_integer(issued, "node") ? ROLE_NODE : ROLE_CLIENT;
        rights->uid = json_get_integer(issued, "uid");
        json_decref(issued);
    }
    return found;
}

bool access_has_namesake(const struct cell *cell, const char *name)
{
    struct machine_rights rights;
    return find_namesake(cell, name, &rights);
}

static enum err say_unknown(const struct cell *cell, const char *name, struct store_error *why)
{
    struct machine_rights restricted = {.restricted = true};
    const bool exists = find_namesake(cell, name, &restricted);
    if (exists && restricted.role == ROLE_NODE)
        return err_say(
            why, ERR_NOENT,
            "The machine '%s' is a node: it reaches every volume, and cannot be restricted.", name);
    if (exists)
        return err_say(why, ERR_NOENT,
                       "The machine '%s' is not restricted: it reaches every volume, and grants do "
                       "not apply to it. To restrict a client, revoke its certificate (pactfs "
                       "certificate revoke %s), and let it join again with a code of: %s",
                       name, name, invite_command(restricted).text);
    return err_say(why, ERR_NOENT,
                   "There is no restricted client '%.80s'. See: pactfs machine list", name);
}

enum err access_find_machine(struct edit *edit, const char *name, const json_t **out,
                             struct store_error *why)
{
    *out = record_name_sound(name) ? expect_machine(edit, name) : NULL;
    return *out ? OK : say_unknown(edit->cell, name, why);
}

/* --- requests --- */

static json_t *describe(const struct cell_access *access, const char *name, const json_t *machine)
{
    json_int_t count = 0;
    const char *id;
    json_t *grant;
    json_object_foreach(access->grants, id, grant)
    {
        count += grant_applies(grant, machine) && grant_volume(access->cell, grant);
    }
    return json_pack("{s:s, s:o, s:I}", "name", name, "labels",
                     labels_json(json_get_string(machine, "labels")), "grants", count);
}

void request_machine_list(struct ask *ask)
{
    const char *selector = labels_asked(ask), *name;
    if (!selector || !access_can_list(ask))
        return;
    const struct cell_access *access = access_table(ask->cell);
    const char *wanted = json_get_string(ask->json, "machine");
    if (wanted && !json_object_get(access->machines, wanted)) {
        struct store_error why = {""};
        enum err err = say_unknown(ask->cell, wanted, &why);
        ask_fail(ask, err, "%s", why.text);
        return;
    }
    json_t *list = json_array(), *machine;
    json_object_foreach(access->machines, name, machine)
    {
        if ((!wanted || strcmp(name, wanted) == 0) &&
            selector_matches(selector, json_get_string(machine, "labels")))
            json_array_append_new(list, describe(access, name, machine));
    }
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "machines", list));
}

enum err access_change_labels(struct text *labels, const json_t *changes, struct store_error *why)
{
    enum err err = OK;
    for (size_t i = 0; err == OK && i < json_array_size(changes); i++) {
        const char *word = json_string_value(json_array_get(changes, i));
        err = labels_change(labels, word ? word : "", why);
    }
    return err;
}

/* New labels may bring more grants than a message can carry. */
static enum err check_labels(struct access_change *change, const char *name, const json_t *old,
                             const char *labels)
{
    json_t *machine = json_pack("{s:I, s:s}", "machine", json_get_integer(old, "machine"), "labels",
                                labels),
           *grant;
    const char *id;
    enum err err = OK;
    json_object_foreach(access_table(change->edit.cell)->grants, id, grant)
    {
        if (err == OK && grant_applies(grant, machine) && !grant_applies(grant, old))
            err = access_check_scopes(change, grant, name, machine);
    }
    json_decref(machine);
    return err;
}

static enum err label(struct access_change *change)
{
    const char *name = json_get_string(change->ask->json, "machine");
    const json_t *machine;
    struct text labels = {0};
    enum err err = access_find_machine(&change->edit, name, &machine, &change->error);
    if (err != OK)
        return err;
    text_add(&labels, "%s", json_get_string(machine, "labels"));
    err = access_change_labels(&labels, json_object_get(change->ask->json, "changes"),
                               &change->error);
    if (err == OK)
        err = check_labels(change, name, machine, text_string(&labels));
    if (err == OK) {
        put_machine(&change->edit, name, json_get_integer(machine, "machine"),
                    text_string(&labels));
        json_object_set_new(change->answer, "labels", labels_json(text_string(&labels)));
    }
    text_free(&labels);
    return err;
}

void request_machine_label(struct ask *ask)
{
    access_change(ask, label);
}

static enum err remove_machine(struct access_change *change)
{
    const char *name = json_get_string(change->ask->json, "machine");
    const json_t *machine;
    enum err err = access_find_machine(&change->edit, name, &machine, &change->error);
    if (err != OK)
        return err;
    json_object_set_new(change->answer, "machine",
                        describe(access_table(change->edit.cell), name, machine));
    access_put(&change->edit, ACCESS_MACHINE_KEYS, name, NULL);
    return OK;
}

void request_machine_delete(struct ask *ask)
{
    access_change(ask, remove_machine);
}
