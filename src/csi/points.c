/* SPDX-License-Identifier: MIT
 *
 * points.c: see points.h. A mount's source is its volume's ID.
 */
#include "csi/points.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/mountinfo.h"

bool point_resolve(const char *path, char out[PATH_MAX])
{
    char parent[PATH_MAX];
    size_t length = strlen(path);
    errno = EINVAL;
    if (path[0] != '/' || length >= PATH_MAX)
        return false;
    while (length > 1 && path[length - 1] == '/')
        length--;
    snprintf(parent, sizeof parent, "%.*s", (int)length, path);
    char *name = strrchr(parent, '/');
    *name++ = 0;
    if (!name[0] || strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
        !realpath(parent[0] ? parent : "/", out))
        return false;
    const size_t used = out[1] ? strlen(out) : 0;
    errno = ENAMETOOLONG;
    return (size_t)snprintf(out + used, PATH_MAX - used, "/%s", name) < PATH_MAX - used;
}

struct point point_look(const char *dir, const struct handle *handle)
{
    struct mount_table table;
    struct point point = {.kind = POINT_EMPTY};
    INVARIANT(mount_table_open(&table, 0));
    for (struct mount_entry entry; mount_table_next(&table, &entry);) {
        if (strcmp(entry.dir, dir) != 0)
            continue;
        const bool ours =
            mount_type_is_pactfs(entry.type) && strcmp(entry.source, handle->text) == 0;
        point = (struct point){.kind = ours ? POINT_OURS : POINT_FOREIGN,
                               .device = makedev(entry.major, entry.minor),
                               .read_only = mount_option(entry.options, "ro") != NULL,
                               .noexec = mount_option(entry.options, "noexec") != NULL,
                               .sync = mount_option(entry.fs_options, "sync") != NULL,
                               .dirsync = mount_option(entry.fs_options, "dirsync") != NULL};
    }
    mount_table_close(&table);
    return point;
}

bool point_search(dev_t device, bool (*is)(void *ctx, const char *dir), void *ctx)
{
    struct mount_table table;
    bool found = false;
    INVARIANT(mount_table_open(&table, 0));
    for (struct mount_entry entry; !found && mount_table_next(&table, &entry);)
        found = makedev(entry.major, entry.minor) == device && is(ctx, entry.dir);
    mount_table_close(&table);
    return found;
}

static bool has_device(int tree, dev_t device)
{
    struct statx st;
    if (statx(tree, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &st) != 0)
        return false;
    errno = ESTALE;
    return makedev(st.stx_dev_major, st.stx_dev_minor) == device;
}

/* Not by mount(2): flags that a remount adds later do not propagate to the host's namespace. */
int point_bind(const char *from, const char *to, const struct point *wanted)
{
    struct mount_attr flags = {.attr_set = (wanted->read_only ? MOUNT_ATTR_RDONLY : 0u) |
                                           (wanted->noexec ? MOUNT_ATTR_NOEXEC : 0u)};
    const int tree =
        open_tree(AT_FDCWD, from, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_SYMLINK_NOFOLLOW);
    if (tree < 0)
        return errno;
    const bool bound =
        has_device(tree, wanted->device) &&
        (!flags.attr_set || mount_setattr(tree, "", AT_EMPTY_PATH, &flags, sizeof flags) == 0) &&
        move_mount(tree, "", AT_FDCWD, to, MOVE_MOUNT_F_EMPTY_PATH) == 0;
    const int error = bound ? 0 : errno;
    close(tree);
    return error;
}

int point_detach(const char *dir)
{
    return umount2(dir, UMOUNT_NOFOLLOW | MNT_DETACH) == 0 ? 0 : errno;
}
