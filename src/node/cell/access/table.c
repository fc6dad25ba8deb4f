/* SPDX-License-Identifier: MIT
 *
 * table.c: a node's copy of machines and grants, and what they give a client. See access.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/contract/traits.h"
#include "core/labels/labels.h"
#include "core/wire/scopes.h"
#include "node/cell/access/private.h"

#define CACHED_MAX 16384u /* lists of scopes */

/* --- parsing: AC1 --- */

static bool is_machine(const json_t *record)
{
    const char *labels = json_get_string(record, "labels");
    return json_get_integer(record, "machine") > 0 && labels && labels_valid(bytes_from(labels));
}

static bool is_grant(const json_t *record, const json_t *machines)
{
    const char *directory = json_get_string(record, "directory");
    const char *name = json_get_string(record, "name"), *where = json_get_string(record, "where");
    if (!json_get_string(record, "volume") || !directory ||
        !scope_path_valid(bytes_from(directory)) ||
        !json_is_boolean(json_object_get(record, "read_only")) ||
        !json_is_boolean(json_object_get(record, "root_squash")))
        return false;
    if (where)
        return where[0] && !name;
    const json_t *machine = name ? json_object_get(machines, name) : NULL;
    return machine && grant_applies(record, machine);
}

/* Machines first, if `machines` is NULL; then their grants. */
static json_t *parse(const struct catalog *catalog, const char *prefix, const json_t *machines)
{
    json_t *all = json_object();
    struct key_range range = catalog_keys(catalog, prefix);
    for (uint32_t i = 0; i < range.count; i++) {
        const struct key_entry *e = &range.entries[i];
        json_t *record = json_loadb((const char *)e->value.data, e->value.len, 0, NULL);
        if (machines ? is_grant(record, machines) : is_machine(record))
            json_object_set(all, e->key + strlen(prefix), record);
        json_decref(record);
    }
    return all;
}

struct cell_access *access_table(struct cell *cell)
{
    struct cell_access *access = cell->access;
    if (access->parsed)
        return access;
    json_decref(access->machines);
    json_decref(access->grants);
    json_object_clear(access->scopes);
    access->parsed = true;
    access->machines = parse(cell->catalog, ACCESS_MACHINE_KEYS, NULL);
    access->grants = parse(cell->catalog, ACCESS_GRANT_KEYS, access->machines);
    return access;
}

/* --- following the registry --- */

static void tell_client(void *ctx, uint32_t peer)
{
    struct cell *cell = ctx;
    const struct identity *who = transport_who(cell->transport, peer);
    if (who && who->machine)
        cell_send(cell, peer,
                  &(struct message){.kind = MESSAGE_CALL,
                                    .call.text = bytes_from("{\"grants_changed\":true}")});
}

static void all_changed(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->access->parsed = false;
    if (cell->transport)
        transport_clients(cell->transport, tell_client, cell);
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    ((struct cell *)watch->ctx)->access->parsed = false;
    if (strcmp(item->key, ACCESS_CHANGED_KEY) == 0)
        all_changed(watch);
}

void access_begin(struct cell *cell)
{
    struct cell_access *access = cell->access = zalloc(sizeof *cell->access);
    access->cell = cell;
    access->scopes = json_object();
    cell_watch(cell, (struct registry_watch){
                         .prefix = "access/", .changed = changed, .caught_up = all_changed});
}

bool access_known(const struct cell *cell)
{
    return cell->access && catalog_covers(cell->catalog, "access/"); /* AC5 */
}

/* --- rights --- */

const json_t *access_machine(struct cell *cell, const struct identity *client)
{
    INVARIANT(client->machine != 0);
    const json_t *machine = json_object_get(access_table(cell)->machines, client->name);
    return (uint64_t)json_get_integer(machine, "machine") == client->machine ? machine : NULL;
}

bool grant_applies(const json_t *grant, const json_t *machine)
{
    const char *where = json_get_string(grant, "where");
    INVARIANT(machine != NULL);
    return where ? selector_matches(where, json_get_string(machine, "labels"))
                 : json_get_integer(grant, "machine") == json_get_integer(machine, "machine");
}

struct cell_volume *grant_volume(const struct cell *cell, const json_t *grant)
{
    uint8_t uuid[16];
    struct cell_volume *volume =
        record_uuid(json_get_string(grant, "volume"), uuid) ? volume_of(cell, uuid) : NULL;
    return volume && volume->text && !volume->gone ? volume : NULL;
}

static json_t *collect_scopes(json_t *grants, const json_t *machine, const char *uuid)
{
    struct text list = {0};
    uint32_t count = 0;
    const char *id;
    json_t *grant;
    json_object_foreach(grants, id, grant)
    {
        if (strcmp(json_get_string(grant, "volume"), uuid) == 0 && grant_applies(grant, machine) &&
            count++ < SCOPES_MAX)
            scopes_add(&list, &(struct scope){bytes_from(json_get_string(grant, "directory")),
                                              json_get_true(grant, "read_only"),
                                              json_get_true(grant, "root_squash")});
    }
    json_t *scopes = allocated(json_stringn_nocheck(text_string(&list), list.len));
    text_free(&list);
    return scopes;
}

/* Byzantine replicas trust the owner's key and nothing that a node attaches. */
static bool can_be_granted(const struct cell_volume *volume)
{
    return volume && volume->sound && !volume->gone && !volume->record.deleted &&
           !contract_traits(&volume->contract)->byzantine;
}

struct bytes access_scopes(struct cell *cell, const struct identity *client,
                           const struct cell_volume *volume)
{
    char uuid[33], key[sizeof uuid + RECORD_NAME_MAX];
    const json_t *machine = access_known(cell) ? access_machine(cell, client) : NULL;
    if (!machine || !can_be_granted(volume))
        return (struct bytes){NULL, 0};
    struct cell_access *access = cell->access;
    record_uuid_print(volume->record.identity.uuid, uuid);
    snprintf(key, sizeof key, "%s%s", uuid, client->name);
    json_t *scopes = json_object_get(access->scopes, key);
    if (!scopes) {
        if (json_object_size(access->scopes) >= CACHED_MAX)
            json_object_clear(access->scopes);
        scopes = collect_scopes(access->grants, machine, uuid);
        INVARIANT(json_object_set_new(access->scopes, key, scopes) == 0);
    }
    return (struct bytes){(const uint8_t *)json_string_value(scopes), json_string_length(scopes)};
}

bool access_granted(struct cell *cell, const struct identity *client, const uint8_t uuid[16])
{
    char text[33];
    const json_t *machine = access_known(cell) ? access_machine(cell, client) : NULL;
    record_uuid_print(uuid, text);
    json_t *scopes = machine ? collect_scopes(cell->access->grants, machine, text) : NULL;
    bool granted = json_string_length(scopes) > 0;
    json_decref(scopes);
    return granted;
}

const struct identity *access_asker(const struct ask *ask)
{
    const struct identity *who = ask->role == GATE_RESTRICTED && ask->peer
                                     ? transport_who(ask->cell->transport, ask->peer)
                                     : NULL;
    return who && who->machine ? who : NULL;
}

bool access_shows(const struct ask *ask, const struct cell_volume *volume)
{
    const struct identity *client = access_asker(ask);
    return client ? access_scopes(ask->cell, client, volume).len > 0
                  : volume_shown(volume, ask->role);
}

void access_report(const struct ask *ask, const struct cell_volume *volume, json_t *answer)
{
    const struct identity *client = access_asker(ask);
    if (!client)
        return;
    struct bytes scopes = access_scopes(ask->cell, client, volume);
    const bool limited = !scopes_unlimited(scopes);
    bool squashes = false;
    json_t *writable = json_array();
    const bool granted = scopes.len > 0;
    for (struct scope scope; scopes_next(&scopes, &scope);) {
        squashes |= limited && scope.root_squash;
        if (!scope.read_only)
            json_array_append_new(writable,
                                  json_stringn((const char *)scope.path.data, scope.path.len));
    }
    if (granted)
        json_object_set(answer, "writable", writable);
    json_decref(writable);
    json_object_set_new(answer, "limited", json_boolean(limited));
    json_object_set_new(answer, "root_squash", json_boolean(squashes));
}
