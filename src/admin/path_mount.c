/* SPDX-License-Identifier: MIT
 *
 * path_mount.c: see path_mount.h. It walks the table as the kernel walks a path: from a mount to
 * the child whose mount point comes first on the way.
 */
#include "admin/path_mount.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "admin/admin.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/os/mountinfo.h"

/* A mount whose mount point is a prefix of the path. */
struct step {
    unsigned long parent;
    bool is_volume;
    struct path_mount mount;
};

struct steps {
    struct step *all;
    uint32_t count, room;
};

static bool describe(const struct mount_entry *entry, struct path_mount *out)
{
    const char *root = strcmp(entry->root, "/") == 0 ? "" : entry->root;
    out->id = entry->id;
    out->device = makedev(entry->major, entry->minor);
    return snprintf(out->point, sizeof out->point, "%s", entry->dir) < (int)sizeof out->point &&
           snprintf(out->root, sizeof out->root, "%s", root) < (int)sizeof out->root;
}

static struct steps steps_to(const char *path)
{
    struct steps steps = {0};
    struct mount_table table;
    struct mount_entry entry;
    mount_table_open(&table, 0);
    while (mount_table_next(&table, &entry)) {
        if (!path_inside(path, entry.dir))
            continue;
        steps.all = grow(steps.all, steps.count, &steps.room, sizeof *steps.all);
        struct step *step = &steps.all[steps.count];
        step->parent = entry.parent;
        step->is_volume = mount_type_is_pactfs(entry.type);
        steps.count += describe(&entry, &step->mount);
    }
    mount_table_close(&table);
    return steps;
}

static const struct step *parent_of(const struct steps *steps, const struct step *step)
{
    for (uint32_t i = 0; i < steps->count; i++)
        if (steps->all[i].mount.id == step->parent && &steps->all[i] != step)
            return &steps->all[i];
    return NULL;
}

/* `from` NULL: the outermost. In a chroot the table lacks the mount of the root directory. */
static const struct step *next_step(const struct steps *steps, const struct step *from)
{
    const struct step *next = NULL;
    for (uint32_t i = 0; i < steps->count; i++) {
        const struct step *step = &steps->all[i];
        if (parent_of(steps, step) == from &&
            (!next || strlen(step->mount.point) <= strlen(next->mount.point)))
            next = step;
    }
    return next;
}

enum path_place path_mount_find(const char *path, struct path_mount *out)
{
    INVARIANT(path[0] == '/');
    struct steps steps = steps_to(path);
    enum path_place place = PATH_OUTSIDE;
    for (const struct step *step = NULL; (step = next_step(&steps, step));) {
        if (step->is_volume)
            *out = step->mount;
        if (step->is_volume || place != PATH_OUTSIDE)
            place = step->is_volume ? PATH_IN_VOLUME : PATH_COVERED;
    }
    free(steps.all);
    return place;
}

static bool is_visible(const struct path_mount *mount)
{
    struct path_mount top;
    return mount->point[0] == '/' && path_mount_find(mount->point, &top) == PATH_IN_VOLUME &&
           top.device == mount->device && strcmp(top.point, mount->point) == 0 &&
           strcmp(top.root, mount->root) == 0;
}

bool path_mount_each(uint64_t device, bool (*each)(void *ctx, const struct path_mount *mount),
                     void *ctx)
{
    struct mount_table table;
    struct mount_entry entry;
    struct path_mount mount;
    bool found = false;
    mount_table_open(&table, 0);
    while (!found && mount_table_next(&table, &entry))
        found = (device == PATH_MOUNT_ANY ? mount_type_is_pactfs(entry.type)
                                          : makedev(entry.major, entry.minor) == device) &&
                describe(&entry, &mount) && is_visible(&mount) && each(ctx, &mount);
    mount_table_close(&table);
    return found;
}
