/* SPDX-License-Identifier: MIT
 *
 * answers.c: the file system of names: what the kernel asks, answered by one thread that never
 * waits.
 *
 *     /           @ -> the first cell, and a directory for each cell
 *     /CELL       the directories that lead to its volumes; with one_cell, this is the root
 *     /CELL/PATH  empty; the volume is mounted on it
 *
 * A program can be in a volume's empty directory only when it has looked before (N1), or when the
 * volume was unmounted a moment ago. It is told ESTALE there, whereupon the kernel walks the path
 * again from its beginning; then it waits for the mount. At a trigger it waits first (inner.c).
 */
#define FUSE_USE_VERSION 314

#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "automount/space.h"
#include "core/base/assert.h"

#define OWN_INO   2u /* the link @ */
#define STILL_S   3600.0
#define MOMENT_S  (SPACE_CACHE_MS / 1000.0)
#define WANTED_MS 5000u
#define LIST_MS   3000u  /* a listing has an older list renewed, for the next one */
#define USE_MS    10000u /* so does any use, which then does not meet SPACE_STALE_MS */

/* A program that may be kept waiting. */
struct space_waiter {
    struct space_waiter *next;
    fuse_req_t request;
    enum { WAITS_FOR_NAME, WAITS_AT_TRIGGER, WAITS_TO_LIST } kind;
    uint64_t since_ms;
    struct space_cell *cell;
    char path[VOLUME_PATH_MAX]; /* that it looks up */
    bool ours, looks;
    bool has_missed;            /* the cell is asked for its sake */
    struct space_node *trigger; /* whose trigger it is at */
    uint64_t graft;             /* that it waits for; 0: it has not asked for one */
};

/* --- inode numbers --- */

/* NULL: it is above the cells. */
static struct space_node *node_at(struct space *space, fuse_ino_t ino)
{
    const uint64_t cell = ino >> 32, place = ino & (SPACE_TRIGGER - 1);
    if (ino == FUSE_ROOT_ID && space->one_cell)
        return space->cells[0].nodes[0];
    return cell && cell <= space->cell_count && place < space->cells[cell - 1].count
               ? space->cells[cell - 1].nodes[place]
               : NULL;
}

static struct space_node *volume_at(struct space *space, fuse_ino_t ino)
{
    struct space_node *node = node_at(space, ino);
    return node && space_is_volume(node) ? node : NULL;
}

static struct stat attributes(fuse_ino_t ino)
{
    return (struct stat){.st_ino = ino,
                         .st_mode = ino == OWN_INO ? S_IFLNK | 0777 : S_IFDIR | 0755,
                         .st_nlink = 1, /* not 2, from which find concludes that it has no others */
                         .st_uid = geteuid(),
                         .st_gid = getegid()};
}

static void reply_entry(fuse_req_t req, fuse_ino_t ino, double name_s, double attributes_s)
{
    const struct fuse_entry_param entry = {
        .ino = ino, .attr = attributes(ino), .attr_timeout = attributes_s, .entry_timeout = name_s};
    fuse_reply_entry(req, &entry);
}

/* --- deciding. True: the program has its answer --- */

static bool refuse(const struct space_waiter *waiter, int error)
{
    fuse_reply_err(waiter->request, error);
    return true;
}

static bool is_late(const struct space_waiter *waiter)
{
    return monotonic_ms() - waiter->since_ms >=
           (waiter->cell->silent ? SPACE_WAIT_MS : SPACE_START_MS);
}

/* N6; N3: a silent cell is asked, but not waited for. */
static bool awaits_list(const struct space_waiter *waiter, uint32_t age_ms)
{
    struct space_cell *cell = waiter->cell;
    if (cell->asked_ms && cell->asked_ms + age_ms > waiter->since_ms)
        return false;
    space_refresh(cell, cell->silent ? SPACE_AGAIN_MS : 0);
    return !cell->silent && !is_late(waiter);
}

/* Starts the mount if need be, by a fresh list. False: it is mounted, or has failed. */
static bool awaits_mount(const struct space_waiter *waiter, struct space_node *node)
{
    if ((node->state == SPACE_MOUNTED && node->standing == NODE_CURRENT) || space_failed(node))
        return false;
    if (is_late(waiter)) {
        node->failed_ms = monotonic_ms();
        return false;
    }
    if (node->state == SPACE_IDLE && node->standing == NODE_CURRENT &&
        !awaits_list(waiter, SPACE_AGAIN_MS))
        space_mount(node);
    return !space_failed(node);
}

static bool is_on_its_way(const struct space_node *node)
{
    return node->standing != NODE_RETIRED &&
           (node->follows || node->state == SPACE_STARTING ||
            (node->state == SPACE_MOUNTED && node->grafts_done < node->grafts_due));
}

/* N7. The limit counts from the last success, so that it does not bound the number of volumes. */
static bool awaits_inner(const struct space_waiter *waiter, const struct space_node *outer)
{
    const struct space_cell *cell = waiter->cell;
    uint64_t progress_ms = outer->shown_ms;
    bool is_incomplete = false;
    for (uint32_t i = 0; i < cell->count; i++) {
        const struct space_node *node = cell->nodes[i];
        if (!node->outer || !volume_path_below(node->path, outer->path))
            continue;
        is_incomplete |= is_on_its_way(node);
        if (node->state == SPACE_MOUNTED && node->shown_ms > progress_ms)
            progress_ms = node->shown_ms;
    }
    return is_incomplete && monotonic_ms() - progress_ms < SPACE_INNER_MS;
}

/* A new volume works at once. But programs that search for names cause one question a second. */
static bool decide_missing(struct space_waiter *waiter)
{
    struct space_cell *cell = waiter->cell;
    const bool may_ask = !waiter->ours && !cell->space->ending &&
                         (waiter->has_missed || !cell->missed_ms ||
                          monotonic_ms() - cell->missed_ms >= SPACE_AGAIN_MS);
    if (may_ask && (cell->asked_ms <= waiter->since_ms || cell->deferred) && !is_late(waiter)) {
        if (cell->asked_ms <= waiter->since_ms)
            space_refresh(cell, 0);
        waiter->has_missed = true;
        return false;
    }
    if (waiter->has_missed)
        cell->missed_ms = monotonic_ms();
    return refuse(waiter, cell->silent || is_late(waiter) ? ETIMEDOUT : ENOENT);
}

static bool is_wanted(const struct space_node *node)
{
    return node->wanted_ms && monotonic_ms() - node->wanted_ms < WANTED_MS;
}

static bool decide_name(struct space_waiter *waiter)
{
    const bool is_passive = waiter->ours || waiter->cell->space->ending;
    if (!is_passive && awaits_list(waiter, SPACE_STALE_MS))
        return false;
    struct space_node *node = space_find(waiter->cell, waiter->path);
    if (node && node->outer)
        return refuse(waiter, ESTALE); /* its directory has become a volume meanwhile */
    if (!node)
        return decide_missing(waiter);
    const bool may_wait = is_wanted(node) || (node->pin >= 0 && !waiter->looks); /* N2, N1 */
    if (space_is_volume(node) && may_wait && !is_passive &&
        (awaits_mount(waiter, node) || awaits_inner(waiter, node)))
        return false;
    if (space_is_volume(node))
        reply_entry(waiter->request, node->ino,
                    node->state == SPACE_MOUNTED && !awaits_inner(waiter, node) ? MOMENT_S : 0,
                    waiter->looks ? MOMENT_S : 0);
    else
        reply_entry(waiter->request, node->ino, MOMENT_S, MOMENT_S);
    return true;
}

static bool decide_at_trigger(struct space_waiter *waiter)
{
    struct space_node *node = waiter->trigger;
    if (node->standing == NODE_RETIRED) /* until the outer volume's thread has taken it away */
        return node->covered && node->outer->wake >= 0 && node->outer->standing != NODE_RETIRED &&
                       !is_late(waiter)
                   ? false
                   : refuse(waiter, ESTALE);
    if (!waiter->cell->space->ending && awaits_mount(waiter, node))
        return false;
    if (waiter->cell->space->ending || space_failed(node) || is_late(waiter))
        return refuse(waiter, EHOSTDOWN);
    if (!waiter->graft) {
        waiter->graft = ++node->grafts_due;
        space_wake(node);
    }
    return node->grafts_done >= waiter->graft && !awaits_inner(waiter, node) &&
           refuse(waiter, ESTALE);
}

/* N6. The program may enter a listed volume at once, which needs its pin (N2). */
static bool decide_listing(const struct space_waiter *waiter)
{
    struct space_cell *cell = waiter->cell;
    const bool has_list = cell->round || cell->count > 2; /* or has inherited one */
    const bool may_wait = !waiter->ours && !cell->space->ending && !is_late(waiter);
    if (may_wait && !has_list)
        space_refresh(cell, SPACE_AGAIN_MS);
    if (may_wait && (!has_list || awaits_list(waiter, SPACE_STALE_MS) || cell->pinning))
        return false;
    if (!has_list)
        return refuse(waiter, ETIMEDOUT);
    fuse_reply_open(waiter->request, &(struct fuse_file_info){});
    return true;
}

static bool decide(struct space_waiter *waiter)
{
    return waiter->kind == WAITS_FOR_NAME     ? decide_name(waiter)
           : waiter->kind == WAITS_AT_TRIGGER ? decide_at_trigger(waiter)
                                              : decide_listing(waiter);
}

void space_answer(struct space *space)
{
    for (struct space_waiter **link = &space->waiters, *waiter; (waiter = *link);) {
        if (!decide(waiter)) {
            link = &waiter->next;
            continue;
        }
        *link = waiter->next;
        free(waiter);
    }
}

static void decide_or_wait(struct space_waiter who)
{
    struct space *space = who.cell->space;
    who.since_ms = monotonic_ms();
    if (decide(&who))
        return;
    struct space_waiter *waiter = allocated(malloc(sizeof *waiter));
    *waiter = who;
    waiter->next = space->waiters;
    space->waiters = waiter;
}

/* --- inside a volume's directory --- */

/* Turns a program away that is there, or at its trigger: with ESTALE, so that it comes again and
 * finds the volume. False: it may be there, and is not answered. With the lock. */
static bool turn_away(fuse_req_t req, fuse_ino_t ino)
{
    struct space_node *node = volume_at(fuse_req_userdata(req), ino);
    if (!node || space_is_ours(fuse_req_ctx(req)->pid))
        return false;
    if (ino & SPACE_TRIGGER) {
        decide_or_wait((struct space_waiter){
            .request = req, .kind = WAITS_AT_TRIGGER, .cell = node->cell, .trigger = node});
        return true;
    }
    if (!space_failed(node))
        node->wanted_ms = monotonic_ms();
    fuse_reply_err(req, space_failed(node) ? EHOSTDOWN : ESTALE);
    return true;
}

static bool is_turned_away(fuse_req_t req, fuse_ino_t ino)
{
    struct space *space = fuse_req_userdata(req);
    pthread_mutex_lock(&space->lock);
    const bool answered = turn_away(req, ino);
    pthread_mutex_unlock(&space->lock);
    return answered;
}

/* --- looking up --- */

static void look_up_cell(struct space *space, const char *name, fuse_req_t req)
{
    if (strcmp(name, "@") == 0) {
        reply_entry(req, OWN_INO, STILL_S, MOMENT_S);
        return;
    }
    for (uint32_t i = 0; i < space->cell_count; i++)
        if (strcmp(space->cells[i].name, name) == 0) {
            reply_entry(req, space->cells[i].ino, STILL_S, MOMENT_S);
            return;
        }
    fuse_reply_err(req, ENOENT);
}

/* Other users go through the outer volume, which may keep them out. Nobody waits here. */
static void look_up_inner(struct space_cell *cell, const char *name, fuse_req_t req)
{
    char path[VOLUME_PATH_MAX];
    const size_t length = strcspn(name, "=");
    (void)snprintf(path, sizeof path, "%.*s", (int)length, name);
    for (char *plus; (plus = strchr(path, '+'));)
        *plus = '/';
    const struct space_node *node = length < sizeof path ? space_find(cell, path) : NULL;
    if (fuse_req_ctx(req)->uid != 0 && fuse_req_ctx(req)->uid != geteuid())
        fuse_reply_err(req, EACCES);
    else if (!node || !space_is_inner(node) || (name[length] && name[length + 1]))
        fuse_reply_err(req, ENOENT);
    else
        reply_entry(req, node->ino | (name[length] ? SPACE_TRIGGER : 0), 0, 0);
}

static void look_up_name(struct space_node *dir, const char *name, fuse_req_t req)
{
    struct space_cell *cell = dir->cell;
    const int pid = fuse_req_ctx(req)->pid;
    struct space_waiter waiter = {.request = req, .kind = WAITS_FOR_NAME, .cell = cell};
    const int length = snprintf(waiter.path, sizeof waiter.path, "%s%s%s", dir->path,
                                dir->parent ? "/" : "", name);
    if (strcmp(waiter.path, SPACE_INNER) == 0) {
        reply_entry(req, cell->nodes[1]->ino, STILL_S, MOMENT_S);
    } else if (dir->standing == NODE_RETIRED) {
        fuse_reply_err(req, ESTALE);
    } else if (length >= (int)sizeof waiter.path || !volume_path_sound(waiter.path)) {
        fuse_reply_err(req, ENOENT);
    } else {
        waiter.looks = space_only_looks(cell->space, pid) && !space_caller_enters(pid);
        waiter.ours = !waiter.looks && space_is_ours(pid);
        if (!waiter.ours)
            space_refresh(cell, USE_MS);
        decide_or_wait(waiter);
    }
}

/* A program that makes the name is turned away at its next request, which does that. */
static void look_up_inside(struct space_node *volume, fuse_ino_t ino, const char *name,
                           fuse_req_t req)
{
    const int pid = fuse_req_ctx(req)->pid;
    const char *slash = strrchr(volume->path, '/');
    const bool makes = space_caller_makes_name(pid, slash ? slash + 1 : volume->path, name);
    if (makes || !turn_away(req, ino))
        fuse_reply_err(req, ENOENT);
}

static void op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct space *space = fuse_req_userdata(req);
    pthread_mutex_lock(&space->lock);
    struct space_node *dir = node_at(space, parent);
    if (!dir)
        look_up_cell(space, name, req);
    else if (dir == dir->cell->nodes[1])
        look_up_inner(dir->cell, name, req);
    else if (space_is_volume(dir))
        look_up_inside(dir, parent, name, req);
    else
        look_up_name(dir, name, req);
    pthread_mutex_unlock(&space->lock);
}

/* --- attributes --- */

/* Those of an empty directory would mislead chmod g+w, or a backup. */
static void op_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *file)
{
    struct space *space = fuse_req_userdata(req);
    const int pid = fuse_req_ctx(req)->pid;
    const struct stat st = attributes(ino);
    (void)file;
    pthread_mutex_lock(&space->lock);
    const struct space_node *node = volume_at(space, ino);
    const bool looks = !node || space_failed(node) || space->ending ||
                       (ino & SPACE_TRIGGER ? space_caller_peeks(pid)
                                            : node->outer || node->state == SPACE_MOUNTED ||
                                                  space_only_looks(space, pid));
    if (looks || !turn_away(req, ino))
        fuse_reply_attr(req, &st, node ? 0 : MOMENT_S);
    pthread_mutex_unlock(&space->lock);
}

static void op_statfs(fuse_req_t req, fuse_ino_t ino)
{
    if (!is_turned_away(req, ino))
        fuse_reply_statfs(req, &(struct statvfs){.f_namemax = 255, .f_bsize = 512});
}

static void op_readlink(fuse_req_t req, fuse_ino_t ino)
{
    struct space *space = fuse_req_userdata(req);
    (void)ino;
    fuse_reply_readlink(req, space->cells[0].name);
}

/* fusermount3 mounts nothing where it may not write. */
static void op_access(fuse_req_t req, fuse_ino_t ino, int mask)
{
    if (!is_turned_away(req, ino))
        fuse_reply_err(req, (mask & W_OK) && geteuid() == 0 ? EROFS : 0);
}

/* --- listing --- */

static void op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *file)
{
    struct space *space = fuse_req_userdata(req);
    pthread_mutex_lock(&space->lock);
    const struct space_node *dir = node_at(space, ino);
    if (dir && !space_is_volume(dir))
        decide_or_wait((struct space_waiter){.request = req,
                                             .kind = WAITS_TO_LIST,
                                             .cell = dir->cell,
                                             .ours = space_is_ours(fuse_req_ctx(req)->pid)});
    else if (!turn_away(req, ino))
        fuse_reply_open(req, file);
    pthread_mutex_unlock(&space->lock);
}

struct listing {
    fuse_req_t req;
    char *buf;
    size_t used, size;
};

/* False: there is no room left. */
static bool put(struct listing *listing, const char *name, fuse_ino_t ino, off_t next)
{
    struct stat st = attributes(ino);
    size_t left = listing->size - listing->used;
    size_t need =
        fuse_add_direntry(listing->req, listing->buf + listing->used, left, name, &st, next);
    if (need > left)
        return false;
    listing->used += need;
    return true;
}

static void list_cells(const struct space *space, struct listing *listing, uint64_t from)
{
    for (uint64_t i = from; i <= space->cell_count; i++) {
        const struct space_cell *cell = i ? &space->cells[i - 1] : NULL;
        if (!put(listing, cell ? cell->name : "@", cell ? cell->ino : OWN_INO, (off_t)i + 3))
            return;
    }
}

static void list_nodes(const struct space_node *dir, struct listing *listing, uint64_t from)
{
    const size_t above = dir->parent ? strlen(dir->path) + 1 : 0;
    for (uint64_t i = from < 2 ? 2 : from; i < dir->cell->count; i++) {
        const struct space_node *node = dir->cell->nodes[i];
        if (node->parent == dir && node->standing != NODE_RETIRED &&
            !put(listing, node->path + above, node->ino, (off_t)i + 3))
            return;
    }
}

static void op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
                       struct fuse_file_info *file)
{
    static const char *const dots[] = {".", ".."};
    struct space *space = fuse_req_userdata(req);
    struct listing listing = {.req = req, .buf = allocated(malloc(size)), .size = size};
    uint64_t from = (uint64_t)offset;
    (void)file;
    for (; from < 2 && put(&listing, dots[from], ino, (off_t)from + 1); from++)
        ;
    pthread_mutex_lock(&space->lock);
    const struct space_node *dir = node_at(space, ino);
    if (!dir || !space_is_volume(dir))
        space_note_lister(space, fuse_req_ctx(req)->pid);
    if (from >= 2 && !dir)
        list_cells(space, &listing, from - 2);
    if (from >= 2 && dir && !space_is_volume(dir)) {
        list_nodes(dir, &listing, from - 2);
        space_refresh(dir->cell, LIST_MS);
    }
    pthread_mutex_unlock(&space->lock);
    fuse_reply_buf(req, listing.buf, listing.used);
    free(listing.buf);
}

/* --- changes. A read-only mount would refuse them before they could be turned away --- */

static void refuse_change(fuse_req_t req, fuse_ino_t ino)
{
    if (!is_turned_away(req, ino))
        fuse_reply_err(req, EROFS);
}

static void op_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *, int, struct fuse_file_info *)
{
    refuse_change(req, ino);
}

static void op_mknod(fuse_req_t req, fuse_ino_t parent, const char *, mode_t, dev_t)
{
    refuse_change(req, parent);
}

static void op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *, mode_t)
{
    refuse_change(req, parent);
}

static void op_symlink(fuse_req_t req, const char *, fuse_ino_t parent, const char *)
{
    refuse_change(req, parent);
}

static void op_remove(fuse_req_t req, fuse_ino_t parent, const char *)
{
    refuse_change(req, parent);
}

static void op_rename(fuse_req_t req, fuse_ino_t parent, const char *, fuse_ino_t, const char *,
                      unsigned) /* lint: parameters-ok libfuse */
{
    refuse_change(req, parent);
}

static void op_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value,
                        size_t size, int) /* lint: parameters-ok libfuse */
{
    struct space *space = fuse_req_userdata(req);
    const uid_t uid = fuse_req_ctx(req)->uid;
    if (ino != FUSE_ROOT_ID || strcmp(name, SPACE_HANDOVER) != 0) {
        refuse_change(req, ino);
        return;
    }
    pthread_mutex_lock(&space->lock);
    fuse_reply_err(req, uid == 0 || uid == geteuid() ? space_accept_successor(space, value, size)
                                                     : EPERM);
    pthread_mutex_unlock(&space->lock);
}

const struct fuse_lowlevel_ops space_operations = {.lookup = op_lookup,
                                                   .getattr = op_getattr,
                                                   .statfs = op_statfs,
                                                   .readlink = op_readlink,
                                                   .access = op_access,
                                                   .opendir = op_opendir,
                                                   .readdir = op_readdir,
                                                   .setattr = op_setattr,
                                                   .mknod = op_mknod,
                                                   .mkdir = op_mkdir,
                                                   .symlink = op_symlink,
                                                   .unlink = op_remove,
                                                   .rmdir = op_remove,
                                                   .rename = op_rename,
                                                   .setxattr = op_setxattr};
