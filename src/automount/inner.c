/* SPDX-License-Identifier: MIT
 *
 * inner.c: a volume inside another. Lookups of its name go to the outer volume, so the name space
 * binds a directory of its own there, the *trigger*. A program that uses the trigger waits. The
 * volume is then mounted below SPACE_INNER and *grafted*: bound in the place of the trigger. The
 * program gets ESTALE, and the kernel walks its path again.
 *
 * Invariants
 *   IN1  Nothing is mounted on a trigger: the programs that wait there hold its lock (N2). The
 *        volume goes beneath it, and a new trigger goes beneath the volume.
 *   IN2  The outer volume's users control the path, so it is only used through mount_place.h. That
 *        is also why the volume's process, which mounts by path, gets another directory.
 */
#include <errno.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "automount/space.h"
#include "io/os/mount_place.h"
#include "io/os/mountinfo.h"

#define STACKED_MAX 4u /* mounts at one path: a trigger and a volume, and as many during a graft */

static int open_place(const struct space_node *node, struct mount_place *place)
{
    char path[HOME_PATH_MAX];
    space_path(node, PLACE_IN_TREE, path);
    return mount_place_open(path, place);
}

static int bind_source(const struct space_node *node, const struct mount_place *place,
                       enum space_place source, bool beneath)
{
    char path[HOME_PATH_MAX];
    struct mount_place found;
    space_path(node, source, path);
    int error = mount_place_open(path, &found);
    if (error)
        return error;
    close(found.fd);
    if (source == PLACE_MOUNT ? found.device != node->device
                              : found.ino != (node->ino | SPACE_TRIGGER))
        return ESTALE;
    return mount_place_bind(place, path, beneath);
}

/* --- triggers --- */

static int cover(const struct space_node *node)
{
    struct mount_place place;
    int error = open_place(node, &place);
    if (error)
        return error;
    error = place.device == node->outer->device ? bind_source(node, &place, PLACE_TRIGGER, false)
                                                : EXDEV;
    close(place.fd);
    return error;
}

static void uncover(const struct space_node *node)
{
    struct mount_place place;
    bool detached = true;
    for (unsigned i = 0; i < STACKED_MAX && detached && open_place(node, &place) == 0; i++) {
        detached = (place.ino == (node->ino | SPACE_TRIGGER) || place.device == node->device) &&
                   mount_place_detach(&place) == 0;
        close(place.fd);
    }
}

/* The directories that have a mount, as keys. */
static json_t *mount_points(void)
{
    struct mount_table table;
    json_t *points = json_object();
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        json_object_set_new_nocheck(points, entry.dir, json_true());
    mount_table_close(&table);
    return points;
}

static const char *cause_of(int error)
{
    return error == ENOENT || error == ENOTDIR || error == ELOOP
               ? "the outer volume has no directory for it; pactfs volume set --path makes one"
           : error == EPERM ? "a volume inside another needs a name space that root has mounted"
                            : strerror(error);
}

/* N7: it has just got its trigger. */
static void bring_along(struct space_node *node)
{
    node->follows = node->state == SPACE_IDLE;
    if (node->state == SPACE_MOUNTED) {
        node->grafts_due++;
        space_wake(node);
    }
}

/* With the lock, which it releases meanwhile. False: its trigger is missing. */
static bool tend(struct space_node *node, json_t **points)
{
    struct space *space = node->cell->space;
    const bool retired = node->standing == NODE_RETIRED, was_covered = node->covered;
    char path[HOME_PATH_MAX];
    int error = 0;
    node->covered = true;
    pthread_mutex_unlock(&space->lock);
    space_path(node, PLACE_IN_TREE, path);
    if (retired) {
        uncover(node);
        json_decref(*points);
        *points = NULL;
    } else {
        *points = *points ? *points : mount_points();
        error = json_object_get(*points, path) ? 0 : cover(node);
    }
    pthread_mutex_lock(&space->lock);
    node->covered = !retired && (!error || was_covered);
    if (node->covered && !was_covered && node->standing == NODE_CURRENT && !space->ending)
        bring_along(node);
    if (error)
        space_note_trouble(node, cause_of(error));
    return !error;
}

bool space_cover(struct space_node *node)
{
    struct space_cell *cell = node->cell;
    json_t *points = NULL;
    bool complete = true;
    pthread_mutex_lock(&cell->space->lock);
    const bool is_shown = !node->outer || node->grafts_due;
    for (uint32_t i = 0; i < cell->count && is_shown && node->standing != NODE_RETIRED; i++) {
        struct space_node *inner = cell->nodes[i]; /* a retired one comes before its successor */
        if (inner->outer == node && space_is_volume(inner) &&
            (inner->standing != NODE_RETIRED || inner->covered))
            complete &= tend(inner, &points);
    }
    space_mount_due(cell->space);
    pthread_mutex_unlock(&cell->space->lock);
    json_decref(points);
    return complete;
}

/* --- IN1 --- */

/* Before Linux 6.5, programs see the outer volume's empty directory for a moment. */
static int replace_openly(const struct space_node *node, const struct mount_place *trigger)
{
    struct mount_place bare;
    int error = mount_place_detach(trigger);
    error = error ? error : open_place(node, &bare);
    if (error)
        return error;
    error =
        bare.device == node->outer->device ? bind_source(node, &bare, PLACE_MOUNT, false) : EXDEV;
    close(bare.fd);
    return error;
}

static int replace(const struct space_node *node, const struct mount_place *trigger)
{
    struct mount_place grafted;
    int error = bind_source(node, trigger, PLACE_MOUNT, true);
    if (error == EINVAL)
        return replace_openly(node, trigger);
    error = error ? error : mount_place_detach(trigger);
    error = error ? error : open_place(node, &grafted);
    if (error)
        return error;
    if (grafted.device == node->device) /* if this fails, space_cover does it after the unmount */
        (void)bind_source(node, &grafted, PLACE_TRIGGER, true);
    close(grafted.fd);
    return 0;
}

int space_graft(struct space_node *node)
{
    struct mount_place top;
    int error = open_place(node, &top);
    if (error)
        return error;
    if (top.device != node->device)
        error = top.ino == (node->ino | SPACE_TRIGGER) ? replace(node, &top) : EXDEV;
    close(top.fd);
    return error;
}

void space_ungraft(const struct space_node *node)
{
    struct mount_table table;
    struct mount_place top;
    char path[HOME_PATH_MAX];
    unsigned long left = 0; /* by the table, so that the outer volume is not asked in vain */
    space_path(node, PLACE_IN_TREE, path);
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        if (makedev(entry.major, entry.minor) == node->device && strcmp(entry.dir, path) == 0)
            left = entry.id;
    mount_table_close(&table);
    if (!left || mount_place_open(path, &top) != 0)
        return;
    if (top.mount == left)
        (void)mount_place_detach(&top);
    close(top.fd);
}
