/* SPDX-License-Identifier: MIT
 *
 * resolve_path.c: from a path in a mount to the volume, its home and its process (RS1).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "admin/resolve_private.h"
#include "core/base/assert.h"
#include "core/jobs/fields.h"
#include "io/fuse/volume_attribute.h"
#include "node/mount/mounting.h"

/* The entry of a mount that was covered by another still names the directory. A transaction's
 * cover stands for the mount below it. */
static bool serves(const struct mount_entry *entry, const struct path_mount *mount)
{
    return !entry->device || entry->device == mount->device || getenv(TRANSACTION_VARIABLE);
}

static bool find_cell_process(const struct resolving *r, const struct path_mount *mount)
{
    struct volume_ref *ref = r->ref;
    struct cell_home *given = resolve_given_home(r);
    bool found = given && mounts_find(given->path, mount->point, &ref->mount) && ref->mount.runs &&
                 serves(&ref->mount, mount);
    if (found)
        snprintf(ref->home, sizeof ref->home, "%s", given->path);
    free(given);
    return found ||
           (mounts_home_of(mount->point, ref->home) &&
            mounts_find(ref->home, mount->point, &ref->mount) && serves(&ref->mount, mount));
}

static bool is_origin(void *ctx, const struct path_mount *mount)
{
    const struct resolving *r = ctx;
    struct volume_ref *ref = r->ref;
    if (find_cell_process(r, mount))
        ref->kind = REF_CELL_VOLUME;
    else if (mounts_volume_at(mount->point, ref->home))
        ref->kind = REF_LOCAL_VOLUME;
    else
        return false;
    ref->origin = *mount;
    return true;
}

/* 0, or an errno. */
static int read_uuid(const char *point, char uuid[VOLUME_UUID_TEXT])
{
    uint8_t bytes[16];
    memset(uuid, 0, VOLUME_UUID_TEXT);
    if (getxattr(point, VOLUME_ATTRIBUTE, uuid, VOLUME_UUID_TEXT - 1) < 0)
        return errno;
    if (record_uuid(uuid, bytes))
        return 0;
    uuid[0] = '\0';
    return ENODATA;
}

/* The entry of an older release's process has no UUID. Release 0.2 lacks the attribute too; its
 * mounts cannot follow a move, and fail the call once their volume is deleted. */
static enum err identify(const struct resolving *r)
{
    struct volume_ref *ref = r->ref;
    snprintf(ref->id.name, sizeof ref->id.name, "%s", ref->mount.volume);
    memcpy(ref->id.uuid, ref->mount.uuid, sizeof ref->id.uuid);
    int number = ref->id.uuid[0] ? 0 : read_uuid(ref->origin.point, ref->id.uuid);
    if (number && number != ENODATA && number != ENOTSUP && !(r->flags & RESOLVE_OFFLINE))
        return err_say(r->why, ERR_IO,
                       "the mount at %.300s does not say which volume it shows: %s. See: pactfs "
                       "status",
                       ref->origin.point, strerror(number));
    ref->cell = ref->mount.cell_home[0] ? cell_home_at(ref->mount.cell_home) : NULL;
    if (!ref->cell && !(ref->cell = cell_home_at(ref->home)))
        return err_say(r->why, ERR_ACCES,
                       "cannot read the home %.300s, which serves the mount. Run the command as "
                       "the user who mounted it",
                       ref->home);
    return OK;
}

static enum err translate(const struct resolving *r)
{
    struct volume_ref *ref = r->ref;
    const char *root = ref->origin.root;
    INVARIANT(!root[0] || path_inside(ref->inside, root));
    return snprintf(ref->path, sizeof ref->path, "%s%s", ref->origin.point,
                    ref->inside + strlen(root)) < (int)sizeof ref->path
               ? OK
               : err_say(r->why, ERR_NAMETOOLONG, "the path is too long");
}

enum err resolve_mounted(const struct resolving *r, const char *path)
{
    struct volume_ref *ref = r->ref;
    INVARIANT(path_inside(path, ref->through.point));
    ref->by_path = true;
    if (snprintf(ref->inside, sizeof ref->inside, "%s%s", ref->through.root,
                 path + strlen(ref->through.point)) >= (int)sizeof ref->inside)
        return err_say(r->why, ERR_NAMETOOLONG, "the path is too long");
    const bool served = path_mount_each(ref->through.device, is_origin, (void *)(uintptr_t)r);
    if (!served || (ref->origin.root[0] && !path_inside(ref->inside, ref->origin.root)))
        ref->origin = ref->through;
    if (!served || ref->kind == REF_LOCAL_VOLUME)
        ref->mount = (struct mount_entry){.runs = false};
    if (!served) {
        ref->home[0] = '\0';
        read_uuid(ref->through.point, ref->id.uuid);
    }
    enum err err = translate(r);
    return err == OK && served && ref->kind == REF_CELL_VOLUME ? identify(r) : err;
}

/* --- root's mounts, for other users --- */

/* 0, or an errno. */
static int read_node(const char *point, struct fields *out)
{
    uint8_t value[16384];
    const ssize_t len = getxattr(point, NODE_ATTRIBUTE, value, sizeof value);
    if (len < 0)
        return errno;
    return fields_decode((struct bytes){value, (size_t)len}, out) ? 0 : EINVAL;
}

static bool take_if_whole(void *ctx, const struct path_mount *mount)
{
    if (mount->root[0] || access(mount->point, F_OK) != 0)
        return false;
    *(struct path_mount *)ctx = *mount;
    return true;
}

bool resolve_relayed(const struct resolving *r)
{
    struct volume_ref *ref = r->ref;
    struct fields node = {0};
    if (!(r->flags & RESOLVE_RELAYED) || geteuid() == 0)
        return false;
    if (ref->origin.root[0])
        (void)path_mount_each(ref->through.device, take_if_whole, &ref->origin);
    const bool is_local = read_node(ref->origin.point, &node) == ENODATA;
    (void)snprintf(ref->relay, sizeof ref->relay, "%s", fields_get(&node, "relay"));
    (void)snprintf(ref->id.name, sizeof ref->id.name, "%s", fields_get(&node, "volume"));
    fields_free(&node);
    ref->kind = is_local ? REF_LOCAL_VOLUME : REF_RELAYED_VOLUME;
    return (is_local || ref->relay[0]) && translate(r) == OK;
}

struct name_search {
    const char *name;
    char uuid[VOLUME_UUID_TEXT]; /* of the first that was found */
    struct path_mount *out;
};

/* True: a second volume has the name. */
static bool note_relaying(void *ctx, const struct path_mount *mount)
{
    struct name_search *search = ctx;
    struct fields node = {0};
    char uuid[VOLUME_UUID_TEXT];
    const bool fits = !mount->root[0] && read_node(mount->point, &node) == 0 &&
                      fields_get(&node, "relay")[0] && fields_have(&node, "volume", search->name) &&
                      read_uuid(mount->point, uuid) == 0;
    fields_free(&node);
    if (fits && !search->uuid[0]) {
        memcpy(search->uuid, uuid, sizeof uuid);
        *search->out = *mount;
    }
    return fits && strcmp(uuid, search->uuid) != 0;
}

bool resolve_relaying_mount(const char *name, struct path_mount *out)
{
    struct name_search search = {.name = name, .out = out};
    return geteuid() != 0 && !path_mount_each(PATH_MOUNT_ANY, note_relaying, &search) &&
           search.uuid[0];
}

/* --- from a volume to its mount --- */

struct mount_search {
    const struct volume_ref *ref;
    bool part, found;
    char *home;
    struct mount_entry *out;
};

static void note_mount(struct mount_search *search, const char *home,
                       const struct mount_entry *entry)
{
    if (search->found || !entry->runs || entry->at[0] || entry->committed ||
        (entry->subdirectory[0] && !search->part) || !mounts_shows(entry, &search->ref->id))
        return;
    snprintf(search->home, HOME_PATH_MAX, "%s", home);
    *search->out = *entry;
    search->found = true;
}

static void note_own(void *ctx, const struct mount_entry *entry)
{
    struct mount_search *search = ctx;
    note_mount(search, search->ref->home, entry);
}

/* A mount that has followed its volume into this home's cell. */
static void note_arrived(void *ctx, const char *home, const struct mount_entry *entry)
{
    struct mount_search *search = ctx;
    if (strcmp(entry->cell_home, search->ref->home) == 0)
        note_mount(search, home, entry);
}

bool volume_ref_mount(const struct volume_ref *ref, bool part, char home[HOME_PATH_MAX],
                      struct mount_entry *out)
{
    struct mount_search search = {.ref = ref, .home = home, .out = out};
    INVARIANT(ref->kind == REF_CELL_VOLUME);
    note_mount(&search, ref->home, &ref->mount);
    if (!search.found)
        mounts_each(ref->home, note_own, &search);
    if (!search.found)
        mounts_everywhere(note_arrived, &search);
    search.part = true;
    if (!search.found && part)
        mounts_each(ref->home, note_own, &search);
    return search.found;
}

bool volume_ref_dir(const struct volume_ref *ref, char dir[HOME_PATH_MAX])
{
    char home[HOME_PATH_MAX];
    struct mount_entry entry;
    struct home_state state = {0};
    if (ref->by_path && !ref->home[0] && !ref->cell) {
        snprintf(dir, HOME_PATH_MAX, "%s", ref->origin.root[0] ? "" : ref->origin.point);
    } else if (ref->kind == REF_LOCAL_VOLUME) {
        home_load_state(ref->home, &state);
        snprintf(dir, HOME_PATH_MAX, "%s", state.mount);
    } else {
        snprintf(dir, HOME_PATH_MAX, "%s",
                 volume_ref_mount(ref, false, home, &entry) ? entry.dir : "");
    }
    return dir[0] != '\0';
}
