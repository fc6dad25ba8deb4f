/* SPDX-License-Identifier: MIT
 *
 * covers.c: see covers.h.
 */
#include "cli/txn/covers.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* ours is meant */
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/metrics/shown.h"
#include "io/nofollow.h"
#include "io/os/mountinfo.h"
#include "io/os/volume_inode.h"

#define CLONE_TREE (OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC)

struct txn_cover {
    struct path_mount mount;
    const char *view; /* NULL: it is another file system, inside a volume */
    unsigned long id, flags;
    uint64_t ino; /* of the directory that it shows */
    bool id_mapped;
    int tree; /* the detached mount that takes its place, or -1 */
};

/* --- planning --- */

static unsigned long flags_of(const struct mount_entry *entry)
{
    static const struct {
        const char *name;
        unsigned long flag;
    } known[] = {{"ro", MS_RDONLY},
                 {"nosuid", MS_NOSUID},
                 {"nodev", MS_NODEV},
                 {"noexec", MS_NOEXEC},
                 {"nosymfollow", MS_NOSYMFOLLOW}};
    unsigned long flags = mount_option(entry->fs_options, "ro") ? MS_RDONLY : 0;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        flags |= mount_option(entry->options, known[i].name) ? known[i].flag : 0;
    return flags;
}

static void add(struct txn_covers *covers, const struct txn_cover *cover)
{
    covers->all = grow(covers->all, covers->count, &covers->room, sizeof *covers->all);
    covers->all[covers->count++] = *cover;
}

/* This and the next return 0 or an errno. */
static int note_volume(struct txn_covers *covers, const struct mount_entry *entry)
{
    struct txn_cover cover = {.id = entry->id, .flags = flags_of(entry), .tree = -1};
    struct statx st = {0};
    if (!mount_type_is_pactfs(entry->type) || entry->dir[0] != '/' ||
        path_mount_find(entry->dir, &cover.mount) != PATH_IN_VOLUME || cover.mount.id != entry->id)
        return 0;
    cover.id_mapped = mount_option(entry->options, "idmapped") != NULL;
    cover.view = covers->view_of(covers->ctx, &cover.mount);
    if (!cover.view)
        return 0;
    if (cover.mount.root[0] && statx(AT_FDCWD, entry->dir, AT_STATX_DONT_SYNC, STATX_INO, &st) == 0)
        cover.ino = volume_inode(AT_FDCWD, entry->dir, 0, st.stx_ino);
    add(covers, &cover);
    return 0;
}

/* TC3 */
static int note_inner(struct txn_covers *covers, const struct mount_entry *entry)
{
    struct txn_cover cover = {.id = entry->id};
    bool is_inner = false;
    for (uint32_t i = 0; i < covers->count; i++) {
        if (covers->all[i].id == entry->id)
            return 0;
        is_inner |= covers->all[i].view && covers->all[i].id == entry->parent;
    }
    if (!is_inner)
        return 0;
    (void)snprintf(cover.mount.point, sizeof cover.mount.point, "%s", entry->dir);
    cover.tree = open_tree(AT_FDCWD, entry->dir, CLONE_TREE | AT_RECURSIVE | AT_NO_AUTOMOUNT);
    if (cover.tree < 0) /* with these two, the command could not reach it either */
        return errno == EACCES || errno == ENOENT ? 0 : errno;
    add(covers, &cover);
    return 0;
}

static enum err refuse(struct store_error *error, const char *point, int failure)
{
    if (failure == ESTALE)
        return err_say(
            error, ERR_STALE,
            "the directory that is mounted at %.300s was renamed or removed since. Mount "
            "it again by its new path.",
            point);
    return err_say(error, ERR_MOUNT,
                   "cannot show the mount at %.300s in the transaction: %s. Unmount it first.",
                   point, strerror(failure));
}

static enum err note_all(struct txn_covers *covers,
                         int (*note)(struct txn_covers *covers, const struct mount_entry *entry),
                         struct store_error *error)
{
    struct mount_table table;
    enum err err = OK;
    if (!mount_table_open(&table, 0))
        return err_say(error, ERR_IO, "cannot read the mount table. Mount /proc.");
    for (struct mount_entry entry; err == OK && mount_table_next(&table, &entry);) {
        int failure = note(covers, &entry);
        err = failure ? refuse(error, entry.dir, failure) : OK;
    }
    mount_table_close(&table);
    return err;
}

/* TC1: another file system may have a live mount inside or on top, which is covered next. */
static int outer_first(const void *left, const void *right)
{
    const struct txn_cover *a = left, *b = right;
    int order = strcmp(a->mount.point, b->mount.point);
    return order ? order : (a->view != NULL) - (b->view != NULL);
}

enum err txn_covers_plan(struct txn_covers *covers, struct store_error *error)
{
    INVARIANT(covers->count == 0);
    if (!covers->view_of)
        return OK;
    enum err err = note_all(covers, note_volume, error);
    if (err == OK)
        err = note_all(covers, note_inner, error);
    if (covers->count)
        qsort(covers->all, covers->count, sizeof *covers->all, outer_first);
    return err;
}

bool txn_covers_replace(const struct txn_covers *covers, const char *point)
{
    for (uint32_t i = 0; i < covers->count; i++)
        if (covers->all[i].view && strcmp(covers->all[i].mount.point, point) == 0)
            return true;
    return false;
}

/* Could another user than root rename or replace an entry of the directory, other than its own? */
static bool is_open_to_others(const struct stat *dir)
{
    return dir->st_uid != 0 || ((dir->st_mode & (S_IWGRP | S_IWOTH)) && !(dir->st_mode & S_ISVTX));
}

/* The mount hides the owner of its mount point, so a sticky directory will not do as the parent. */
static bool only_root_changes(const char *point)
{
    char path[HOME_PATH_MAX];
    struct stat st;
    bool is_parent = true;
    (void)snprintf(path, sizeof path, "%s", point);
    for (char *slash; (slash = strrchr(path, '/')); is_parent = false) {
        *slash = 0;
        if (lstat(path[0] ? path : "/", &st) != 0 || is_open_to_others(&st) ||
            (is_parent && (st.st_mode & (S_IWGRP | S_IWOTH))))
            return false;
    }
    return true;
}

enum err txn_covers_are_roots(const struct txn_covers *covers, struct store_error *error)
{
    for (const struct txn_cover *one = covers->all; one < covers->all + covers->count; one++)
        if (one->id_mapped || !only_root_changes(one->mount.point))
            return err_say(error, ERR_PERM,
                           "the mount at %.300s %s. Run the command as root, or have root mount it "
                           "plainly at a path such as /srv/NAME.",
                           one->mount.point,
                           one->id_mapped ? "maps user IDs"
                                          : "is below a directory that other users can change");
    return OK;
}

/* --- covering; each step returns 0 or an errno --- */

static bool is_named(const struct txn_cover *cover)
{
    return cover->view && strcmp(cover->view, cover->mount.point) == 0;
}

/* TC2. Another machine may have given the path to another directory, or to a symbolic link. */
static int clone_directory(struct txn_cover *cover, int view)
{
    struct stat st;
    int dir = open_without_links(view, cover->mount.root + 1);
    if (dir < 0)
        return errno == ENOENT || errno == ENOTDIR ? ESTALE : errno;
    int failure = volume_fstat(dir, &st) != 0 ? errno : st.st_ino != cover->ino ? ESTALE : 0;
    if (!failure && (cover->tree = open_tree(dir, "", CLONE_TREE | AT_EMPTY_PATH)) < 0)
        failure = errno;
    close(dir);
    return failure;
}

static int clone_view(struct txn_cover *cover)
{
    INVARIANT(cover->view && cover->tree < 0);
    int view =
        open_tree(AT_FDCWD, cover->view, cover->mount.root[0] ? OPEN_TREE_CLOEXEC : CLONE_TREE);
    if (view < 0)
        return errno;
    if (!cover->mount.root[0]) {
        cover->tree = view;
        return 0;
    }
    int failure = clone_directory(cover, view);
    close(view);
    return failure;
}

/* TC1, for a command that unmounts the cover. Only root can do either. */
static void detach_live(const char *point)
{
    struct path_mount top;
    while (path_mount_find(point, &top) == PATH_IN_VOLUME && strcmp(top.point, point) == 0 &&
           umount2(point, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
        ;
}

static int hide(const char *point, struct text *warnings)
{
    if (mount("pactfs-txn", point, "tmpfs", MS_RDONLY, "mode=0") != 0)
        return errno;
    text_add(warnings, "pactfs: warning: ");
    text_add_shown(warnings, bytes_from(point));
    text_add(warnings, " is empty in the transaction: the directory that is mounted there was "
                       "renamed or removed, or this client may not open it.\n");
    return 0;
}

static int attach(const struct txn_cover *cover, struct text *warnings)
{
    const char *point = cover->mount.point;
    if (cover->view)
        detach_live(point);
    if (cover->tree < 0)
        return hide(point, warnings);
    if (move_mount(cover->tree, "", AT_FDCWD, point, MOVE_MOUNT_F_EMPTY_PATH) != 0 ||
        (cover->flags && mount(NULL, point, NULL, MS_REMOUNT | MS_BIND | cover->flags, NULL) != 0))
        return errno;
    return 0;
}

enum err txn_covers_enter(struct txn_covers *covers, struct store_error *error)
{
    if (unshare(CLONE_NEWNS) != 0)
        return err_say(error, ERR_MOUNT, "cannot create a mount namespace: %s.", strerror(errno));
    for (uint32_t i = 0; i < covers->count; i++) {
        int failure = covers->all[i].view ? clone_view(&covers->all[i]) : 0;
        if (failure && (is_named(&covers->all[i]) || (failure != ESTALE && failure != EACCES)))
            return refuse(error, covers->all[i].mount.point, failure);
    }
    for (uint32_t i = 0; i < covers->count; i++) {
        int failure = attach(&covers->all[i], &covers->warnings);
        if (failure && (is_named(&covers->all[i]) || failure != EACCES))
            return refuse(error, covers->all[i].mount.point, failure);
    }
    return OK;
}

void txn_covers_free(struct txn_covers *covers)
{
    for (uint32_t i = 0; i < covers->count; i++)
        if (covers->all[i].tree >= 0)
            close(covers->all[i].tree);
    free(covers->all);
    text_free(&covers->warnings);
    covers->all = NULL;
    covers->count = covers->room = 0;
}
