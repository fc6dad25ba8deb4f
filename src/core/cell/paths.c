/* SPDX-License-Identifier: MIT
 *
 * paths.c: see paths.h.
 */
#include "core/cell/paths.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/cell/places.h"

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

static const struct cell_volume *other_at(const struct catalog *catalog, const char *path,
                                          const uint8_t uuid[16])
{
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        const char *its = paths_of(catalog, v);
        if (its && strcmp(its, path) == 0 && memcmp(v->record.identity.uuid, uuid, 16) != 0)
            return v;
    }
    return NULL;
}

enum err paths_may_take(const struct catalog *catalog, const char *path, const uint8_t uuid[16],
                        struct store_error *why)
{
    const struct cell_volume *other = other_at(catalog, path, uuid);
    if (!other)
        return OK;
    return err_say(why, ERR_CONFLICT,
                   "The volume '%s' has the path %s already. Choose another one, or move that "
                   "volume first: pactfs volume set %s --path PATH",
                   other->record.name, path, other->record.name);
}

/* VP2 */
static void choose_free(const struct catalog *catalog, const uint8_t uuid[16],
                        char path[VOLUME_PATH_MAX])
{
    size_t stem = strnlen(path, VOLUME_PATH_MAX - sizeof "-restored-4294967295");
    stem -= path[stem - 1] == '/';
    (void)snprintf(path + stem, VOLUME_PATH_MAX - stem, "-restored");
    for (unsigned n = 2; other_at(catalog, path, uuid); n++)
        (void)snprintf(path + stem, VOLUME_PATH_MAX - stem, "-restored-%u", n);
    INVARIANT(volume_path_sound(path));
}

static bool will_be_in_tree(const struct record_volume *record)
{
    struct contract contract;
    struct contract_fault fault;
    return !record->deleted && contract_parse(record->contract, &contract, &fault) == OK &&
           contract.mount != MOUNT_EXPLICIT;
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
    const bool in_tree = will_be_in_tree(&command->record);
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
    if (command->kind == COMMAND_RESTORE && other_at(catalog, path, uuid))
        choose_free(catalog, uuid, path);
    if (strcmp(path, command->old_path) != 0)
        err = paths_may_take(catalog, path, uuid, &command->why);
    if (err == OK && (command->path || strcmp(path, stored) != 0))
        edit_put_text(&command->edit, record_key_uuid(key, "path", uuid), path);
    return err;
}
