/* SPDX-License-Identifier: MIT
 *
 * grants.c: the requests that create, list, change and withdraw grants. See access.h.
 */
#include <stdio.h>

#include "core/contract/traits.h"
#include "core/labels/labels.h"
#include "core/wire/scopes.h"
#include "node/cell/access/private.h"

#define ID_SIZE   13u                 /* 12 hexadecimal digits */
#define PAGE_MOST (WIRE_TEXT_MAX / 2) /* bytes of one answer's grants */

/* --- describing --- */

static json_t *machines_of(struct cell *cell, const json_t *grant)
{
    json_t *names = json_array(), *machine;
    const char *name = json_get_string(grant, "name");
    if (name) {
        json_array_append_new(names, json_string(name));
        return names;
    }
    json_object_foreach(access_table(cell)->machines, name, machine)
    {
        if (grant_applies(grant, machine))
            json_array_append_new(names, json_string(name));
    }
    return names;
}

/* Only an administrator learns which machines it applies to. */
static json_t *describe(const struct ask *ask, const char *id, const json_t *grant)
{
    const struct cell_volume *volume = grant_volume(ask->cell, grant);
    return json_pack(
        "{s:s, s:s, s:s, s:b, s:s, s:s?, s:s?, s:b, s:b, s:I, s:o*}", "id", id, "volume",
        volume ? volume->record.name : "", "uuid", json_get_string(grant, "volume"),
        "volume_deleted", !volume || volume->record.deleted, "directory",
        json_get_string(grant, "directory"), "machine", json_get_string(grant, "name"), "where",
        json_get_string(grant, "where"), "read_only", json_get_true(grant, "read_only"),
        "root_squash", json_get_true(grant, "root_squash"), "created",
        json_get_integer(grant, "created"), "machines",
        ask->role >= GATE_ADMINISTRATOR ? machines_of(ask->cell, grant) : NULL);
}

bool access_can_list(struct ask *ask)
{
    if (!access_known(ask->cell))
        ask_fail(ask, ERR_REGISTRY,
                 "This node has not heard from the registry, and knows no grants. See: pactfs "
                 "status");
    return access_known(ask->cell);
}

/* A restricted client lists its own. Grants come in the order of their IDs. */
void request_grant_list(struct ask *ask)
{
    const struct identity *client = access_asker(ask);
    const char *after = json_get_string(ask->json, "after"), *id, *last = NULL;
    if (!client && ask->role < GATE_ADMINISTRATOR) {
        ask_fail(ask, ERR_PERM,
                 "This machine is not restricted, so it has no grants. List those of others on a "
                 "node, or on an administrator's machine.");
        return;
    }
    if (!access_can_list(ask))
        return;
    const json_t *own = client ? access_machine(ask->cell, client) : NULL;
    json_t *list = json_array(), *answer = json_pack("{s:b, s:o}", "ok", 1, "grants", list), *grant;
    size_t bytes = 0;
    if (client && !own)
        json_object_set_new(answer, "machine_deleted", json_true());
    json_object_foreach(access_table(ask->cell)->grants, id, grant)
    {
        if ((after && strcmp(id, after) <= 0) || !grant_volume(ask->cell, grant) ||
            (client && !(own && grant_applies(grant, own))))
            continue;
        if (bytes > PAGE_MOST) {
            json_object_set_new(answer, "next", json_string(last));
            break;
        }
        json_t *line = describe(ask, id, grant);
        bytes += json_dumpb(line, NULL, 0, JSON_COMPACT);
        json_array_append_new(list, line);
        last = id;
    }
    ask_finish(ask, answer);
}

/* --- creating --- */

/* It follows from what is granted to whom, so a repeated request finds its own grant. */
static void make_id(const json_t *grant, char id[ID_SIZE])
{
    const char *where = json_get_string(grant, "where");
    const char *const parts[] = {json_get_string(grant, "volume"),
                                 json_get_string(grant, "directory"), where ? where : ""};
    uint64_t hash = (uint64_t)json_get_integer(grant, "machine");
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        hash = checksum64(parts[i], strlen(parts[i]), hash);
    snprintf(id, ID_SIZE, "%012llx", (unsigned long long)(hash >> 16));
}

static enum err name_grantee(struct access_change *change, json_t *grant)
{
    const char *name = json_get_string(change->ask->json, "machine");
    const char *where = json_get_string(change->ask->json, "where");
    const json_t *machine;
    if (!name == !where || (where && !where[strspn(where, " \t,")]))
        return err_say(&change->error, ERR_USAGE,
                       "A grant is for one machine, or for a selector of labels.");
    if (where) {
        json_object_set_new(grant, "where", json_string(where));
        return selector_check(where, &change->error);
    }
    enum err err = access_find_machine(&change->edit, name, &machine, &change->error);
    if (err != OK)
        return err;
    json_object_set_new(grant, "name", json_string(name));
    json_object_set(grant, "machine", json_object_get(machine, "machine")); /* AC3 */
    if (access_has_namesake(change->edit.cell, name))
        json_object_set_new(change->answer, "unrestricted_namesake", json_true());
    return OK;
}

static bool same_member(const json_t *a, const json_t *b, const char *name)
{
    const json_t *x = json_object_get(a, name), *y = json_object_get(b, name);
    return x == y || json_equal(x, y);
}

enum err access_check_scopes(struct access_change *change, const json_t *grant, const char *name,
                             const json_t *machine)
{
    uint32_t count = 0;
    const char *id;
    json_t *other;
    json_object_foreach(access_table(change->edit.cell)->grants, id, other)
    {
        count +=
            other != grant && same_member(other, grant, "volume") && grant_applies(other, machine);
    }
    if (count < SCOPES_MAX)
        return OK;
    return err_say(&change->error, ERR_LIMIT,
                   "The machine '%s' would have more than %u grants on one volume. Grant it a "
                   "directory that contains several of them.",
                   name, SCOPES_MAX);
}

static enum err check_new(struct access_change *change, const json_t *grant)
{
    const struct cell_access *access = access_table(change->edit.cell);
    const char *name;
    json_t *machine;
    enum err err = OK;
    if (json_object_size(access->grants) >= ACCESS_RECORDS_MAX)
        return err_say(&change->error, ERR_LIMIT,
                       "The cell has %u grants, which is the limit. Grant to labels of machines.",
                       ACCESS_RECORDS_MAX);
    json_object_foreach(access->machines, name, machine)
    {
        if (err == OK && grant_applies(grant, machine))
            err = access_check_scopes(change, grant, name, machine);
    }
    return err;
}

static void put_grant(struct access_change *change, const char *id, const json_t *grant)
{
    access_put(&change->edit, ACCESS_GRANT_KEYS, id, grant);
    json_object_set_new(change->answer, "grant", describe(change->ask, id, grant));
}

static enum err add_grant(struct access_change *change, const json_t *grant)
{
    static const char *const compared[] = {"volume", "directory", "machine",
                                           "where",  "read_only", "root_squash"};
    char id[ID_SIZE];
    make_id(grant, id);
    const json_t *old = json_object_get(access_table(change->edit.cell)->grants, id);
    for (size_t i = 0; old && i < sizeof compared / sizeof *compared; i++)
        if (!same_member(old, grant, compared[i]))
            return err_say(&change->error, ERR_EXIST,
                           "There is such a grant with other options. Change it with pactfs "
                           "grant set; its ID is %s.",
                           id);
    enum err err = old ? OK : check_new(change, grant);
    if (err == OK)
        put_grant(change, id, old ? old : grant);
    return err;
}

static enum err create(struct access_change *change)
{
    const json_t *request = change->ask->json;
    const char *directory = json_get_string(request, "directory");
    json_t *grant = json_pack(
        "{s:s, s:s, s:b, s:b, s:I}", "volume", json_get_string(request, "volume"), "directory",
        directory ? directory : "", "read_only", json_get_true(request, "read_only"), "root_squash",
        json_get_true(request, "root_squash"), "created",
        (json_int_t)(cell_wall(change->edit.cell) / 1000000000));
    enum err err = name_grantee(change, allocated(grant));
    if (err == OK)
        err = add_grant(change, grant);
    json_decref(grant);
    return err;
}

static enum err check_target(const struct cell_volume *volume, const char *directory,
                             struct store_error *why)
{
    const char *name = volume->record.name;
    if (volume->record.deleted)
        return err_say(why, ERR_NO_VOLUME,
                       "The volume '%s' was deleted. Restore it first: pactfs volume restore %s",
                       name, name);
    if (!volume->sound || contract_traits(&volume->contract)->byzantine)
        return err_say(why, ERR_NOTSUP,
                       "The volume '%s' cannot be granted: %s. Use a volume with another contract.",
                       name,
                       volume->sound ? "bft replicas admit every client that has the owner's key"
                                     : "this node cannot read its contract");
    if (directory && !scope_path_valid(bytes_from(directory)))
        return err_say(why, ERR_USAGE,
                       "Name the directory from the volume's root, without '.' or '..', in at most "
                       "%u bytes.",
                       SCOPE_PATH_MAX);
    return OK;
}

void request_grant_create(struct ask *ask)
{
    struct store_error why = {""};
    char uuid[33];
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    enum err err = check_target(volume, json_get_string(ask->json, "directory"), &why);
    if (err != OK) {
        ask_fail(ask, err, "%s", why.text);
        return;
    }
    record_uuid_print(volume->record.identity.uuid, uuid);
    json_object_set_new(ask->json, "volume", json_string(uuid)); /* AC3 */
    access_change(ask, create);
}

/* --- changing and withdrawing --- */

static const json_t *asked_grant(struct access_change *change, const char **id)
{
    *id = json_get_string(change->ask->json, "grant");
    const json_t *grant = json_object_get(access_table(change->edit.cell)->grants, *id);
    if (!grant)
        err_say(&change->error, ERR_NOENT, "There is no grant '%.80s'. See: pactfs grant list",
                *id);
    return grant;
}

static enum err set(struct access_change *change)
{
    static const char *const options[] = {"read_only", "root_squash"};
    const char *id;
    const json_t *old = asked_grant(change, &id);
    if (!old)
        return ERR_NOENT;
    json_t *grant = allocated(json_deep_copy(old));
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        json_t *value = json_object_get(change->ask->json, options[i]);
        if (value)
            json_object_set(grant, options[i], value);
    }
    put_grant(change, id, grant);
    json_decref(grant);
    return OK;
}

void request_grant_set(struct ask *ask)
{
    access_change(ask, set);
}

static enum err withdraw(struct access_change *change)
{
    const char *id;
    const json_t *grant = asked_grant(change, &id);
    if (!grant)
        return ERR_NOENT;
    access_put(&change->edit, ACCESS_GRANT_KEYS, id, NULL);
    json_object_set_new(change->answer, "grant", describe(change->ask, id, grant));
    return OK;
}

void request_grant_delete(struct ask *ask)
{
    access_change(ask, withdraw);
}
