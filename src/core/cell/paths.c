/* SPDX-License-Identifier: MIT
 *
 * paths.c: see paths.h.
 */
#include "core/cell/paths.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/cell/places.h"
#include "core/contract/traits.h"

const char *paths_stored(const struct catalog *catalog, const uint8_t uuid[16], const char *name)
{
    char key[REGISTRY_KEY_MAX + 1];
    const char *path =
        (const char *)catalog_key(catalog, record_key_uuid(key, "path", uuid))->value.data;
    return volume_path_sound(path) ? path : name;
}

const char *paths_of(const struct catalog *catalog, const struct cell_volume *volume)
{
    if (!volume->text || !volume->sound || volume->gone || volume->record.deleted ||
        volume->contract.mount == MOUNT_EXPLICIT)
        return NULL;
    return paths_stored(catalog, volume->record.identity.uuid, volume->record.name);
}

/* The mark of core/fs/mount_point.h is enforced as quotas are: by a primary that orders and
 * executes all changes. */
static enum err may_enclose(const char *name, const struct contract *contract, const char *inner,
                            struct store_error *why)
{
    if (contract_offers(contract, FEATURE_QUOTAS, name, NULL) == OK)
        return OK;
    return err_say(why, ERR_CONFLICT,
                   "The path %s would lie inside the volume '%s', whose scheme (%s) cannot keep "
                   "files out of a mount point, so they would be hidden. Choose paths that do not "
                   "lie inside one another.",
                   inner, name, contract_traits(contract)->name);
}

enum err paths_may_take(const struct catalog *catalog, const char *path,
                        const struct path_taker *taker, struct store_error *why)
{
    enum err err = OK;
    for (const struct cell_volume *v = catalog->volumes; v && err == OK; v = v->next) {
        const char *its = paths_of(catalog, v);
        if (!its || memcmp(v->record.identity.uuid, taker->uuid, 16) == 0)
            continue;
        if (strcmp(its, path) == 0)
            err = err_say(why, ERR_CONFLICT,
                          "The volume '%s' has the path %s already. Choose another one, or move "
                          "that volume first: pactfs volume set %s --path PATH",
                          v->record.name, path, v->record.name);
        else if (volume_path_below(path, its))
            err = may_enclose(v->record.name, &v->contract, path, why);
        else if (volume_path_below(its, path))
            err = may_enclose(taker->name, taker->contract, its, why);
    }
    return err;
}

static bool is_free(const struct catalog *catalog, const char *path, const struct path_taker *taker)
{
    struct store_error why;
    return paths_may_take(catalog, path, taker, &why) == OK;
}

/* Does the path lie below a volume that cannot enclose another? No suffix helps then. */
static bool is_barred(const struct catalog *catalog, const char *path)
{
    struct store_error why;
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        const char *its = paths_of(catalog, v);
        if (its && volume_path_below(path, its) &&
            may_enclose(v->record.name, &v->contract, path, &why) != OK)
            return true;
    }
    return false;
}

/* VP2 */
static void choose_free(const struct catalog *catalog, const struct path_taker *taker,
                        char path[VOLUME_PATH_MAX])
{
    if (is_barred(catalog, path))
        (void)snprintf(path, VOLUME_PATH_MAX, "%s", taker->name);
    size_t stem = strnlen(path, VOLUME_PATH_MAX - sizeof "-restored-4294967295");
    stem -= path[stem - 1] == '/';
    (void)snprintf(path + stem, VOLUME_PATH_MAX - stem, "-restored");
    for (unsigned n = 2; !is_free(catalog, path, taker); n++)
        (void)snprintf(path + stem, VOLUME_PATH_MAX - stem, "-restored-%u", n);
    INVARIANT(volume_path_sound(path));
}

static bool will_be_in_tree(const struct record_volume *record, struct contract *contract)
{
    struct contract_fault fault;
    return !record->deleted && contract_parse(record->contract, contract, &fault) == OK &&
           contract->mount != MOUNT_EXPLICIT;
}

static enum err check_wish(struct cell_command *command, bool in_tree)
{
    if (!volume_path_sound(command->path))
        return err_say(&command->why, ERR_USAGE, "That is not a valid path: " VOLUME_PATH_RULE ".");
    if (command->record.deleted)
        return err_say(&command->why, ERR_NO_VOLUME,
                       "The volume '%s' is deleted. Restore it first: pactfs volume restore %s",
                       command->record.name, command->record.name);
    if (!in_tree)
        return err_say(&command->why, ERR_CONTRACT,
                       "A volume with mount = explicit is not in the tree, so it has no path. "
                       "Leave out one of the two.");
    return places_all_have(&command->edit.plane->catalog, WIRE_FEATURE_PATHS, &command->why);
}

enum err paths_apply(struct cell_command *command, const struct cell_volume *before)
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct catalog *catalog = &command->edit.plane->catalog;
    const uint8_t *uuid = command->identity.uuid;
    const char *old = before ? paths_of(catalog, before) : NULL;
    const char *stored = paths_stored(catalog, uuid, command->record.name);
    struct contract contract;
    const struct path_taker taker = {uuid, command->record.name, &contract};
    const bool in_tree = will_be_in_tree(&command->record, &contract);
    char *path = command->new_path;
    enum err err = command->path ? check_wish(command, in_tree) : OK;
    if (err != OK)
        return err;
    (void)snprintf(command->old_path, VOLUME_PATH_MAX, "%s", old ? old : "");
    (void)snprintf(path, VOLUME_PATH_MAX, "%s", command->path ? command->path : stored);
    if (!in_tree) {
        path[0] = '\0';
        return OK;
    }
    if (command->kind == COMMAND_RESTORE && !is_free(catalog, path, &taker))
        choose_free(catalog, &taker, path);
    if (strcmp(path, command->old_path) != 0)
        err = paths_may_take(catalog, path, &taker, &command->why);
    if (err == OK && (command->path || strcmp(path, stored) != 0))
        edit_put_text(&command->edit, record_key_uuid(key, "path", uuid), path);
    return err;
}
