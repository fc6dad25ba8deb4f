/* SPDX-License-Identifier: MIT
 *
 * volume_tree.c: see volume_tree.h.
 */
#include "cli/volume_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "admin/confirm.h"
#include "admin/tree.h"
#include "core/fs/dir.h"
#include "core/fs/mount_point.h"
#include "node/client/errand.h"

#define REACH_MS 10000u /* for a volume that has just been created or restored */

int volume_tree_enter(const char *path, const char *const *words, struct contract *contract)
{
    if (!volume_path_sound(path)) {
        complain("'%s' is not a valid path: " VOLUME_PATH_RULE, path);
        return EXIT_USAGE;
    }
    if (contract->mount != MOUNT_EXPLICIT)
        return EXIT_DONE;
    for (; *words; words++)
        if (strncasecmp(*words + strspn(*words, " \t"), "mount", strlen("mount")) == 0)
            return complain("--path puts the volume into the tree, and mount=explicit keeps it "
                            "out. Leave out one of the two");
    contract->mount = MOUNT_AUTO;
    return EXIT_DONE;
}

/* --- one mount point --- */

enum step { STEP_CHECK, STEP_MAKE, STEP_REMOVE };

struct point {
    const struct tree_row *inner, *outer;
    struct errand *errand;       /* to the outer volume */
    struct fs_attr dir, self;    /* as far as the walk has come */
    const char *name;            /* of `self` in `dir` */
    char names[VOLUME_PATH_MAX]; /* the way there, which the walk takes apart */
};

/* As root: the command's right is the administrator's role, whoever runs it. */
static struct fs_op *begin(struct point *point, enum fs_code code, uint64_t ino, const char *name)
{
    struct fs_op *op = &errand_request(point->errand)->op;
    op->cred = (struct fs_cred){.checked = true, .cap_fsetid = true};
    op->code = code;
    op->ino = ino;
    op->name = bytes_from(name);
    return op;
}

/* A directory on the way is like its parent, so that the same users can work in it. */
static enum err make_directory(struct point *point, bool is_last)
{
    struct fs_op *op = begin(point, FS_MKDIR, point->dir.ino, point->name);
    op->mode = is_last ? 0555 : point->dir.mode & FS_PERM;
    op->cred.uid = is_last ? 0 : point->dir.uid;
    op->cred.gid = is_last ? 0 : point->dir.gid;
    return errand_do(point->errand);
}

/* Follows no symbolic link. */
static enum err walk(struct point *point, bool makes)
{
    char *names = point->names;
    begin(point, FS_GETATTR, FS_ROOT_INO, "");
    enum err err = errand_do(point->errand);
    while (err == OK) {
        point->self = errand_result(point->errand)->attr;
        if ((point->self.mode & FS_TYPE) != FS_DIR)
            return ERR_NOTDIR;
        if (!names)
            break;
        point->dir = point->self;
        point->name = strsep(&names, "/");
        begin(point, FS_LOOKUP, point->dir.ino, point->name);
        err = errand_do(point->errand);
        if (err == ERR_NOENT && makes)
            err = make_directory(point, names == NULL);
    }
    return err;
}

static enum err check_empty(struct point *point)
{
    begin(point, FS_READDIR, point->self.ino, "")->length = 3;
    const enum err err = errand_do(point->errand);
    const struct fs_result *result = errand_result(point->errand);
    for (uint32_t i = 0; err == OK && i < result->entry_count; i++)
        if (!name_is_dot(result->entries[i].name) && !name_is_up(result->entries[i].name))
            return ERR_NOTEMPTY;
    return err;
}

static enum err mark(struct point *point, enum fs_code code)
{
    begin(point, code, point->self.ino, FS_MOUNT_POINT);
    return errand_do(point->errand);
}

static enum err carry_out(struct point *point, enum step step)
{
    (void)snprintf(point->names, sizeof point->names, "%s",
                   volume_path_below(point->inner->path, point->outer->path));
    enum err err = walk(point, step == STEP_MAKE);
    if (step == STEP_MAKE)
        return err == OK ? mark(point, FS_SETXATTR) : err;
    if (step == STEP_CHECK)
        return err == OK ? check_empty(point) : err == ERR_NOENT ? OK : err;
    if (err == OK)
        err = mark(point, FS_REMOVEXATTR);
    if (err == OK) {
        begin(point, FS_RMDIR, point->dir.ino, point->name);
        err = errand_do(point->errand);
    }
    /* These are no mount points. */
    return err == ERR_NOENT || err == ERR_NOTDIR || err == ERR_NODATA || err == ERR_NOTEMPTY ? OK
                                                                                             : err;
}

static int report(const struct point *point, enum step step, const char *cause)
{
    const char *inner = point->inner->volume.name, *outer = point->outer->volume.name;
    const char *dir = volume_path_below(point->inner->path, point->outer->path);
    if (step == STEP_CHECK)
        return complain("the path %s lies in the volume '%s', where %s cannot be a mount point: "
                        "%s. It has to be missing, or an empty directory",
                        point->inner->path, outer, dir, cause);
    if (step == STEP_MAKE)
        return complain("the change is made, but '%s' has no mount point %s in the volume '%s': "
                        "%s. Correct that, and run: pactfs volume set %s --path %s",
                        inner, dir, outer, cause, inner, point->inner->path);
    return complain("the change is made, but the mount point %s stays in the volume '%s': %s. To "
                    "remove it there, as root: setfattr -x " FS_MOUNT_POINT " %s; rmdir %s",
                    dir, outer, cause, dir, dir);
}

/* --- all that a change adds and removes --- */

struct work {
    const struct cell_home *home;
    struct tree_rows before, after;
    struct errand *errand; /* NULL: `error` says why */
    char reached[VOLUME_UUID_TEXT];
    struct store_error error;
};

static int reach(struct work *work, const struct volume_id *volume)
{
    const enum err err = errand_close(work->errand);
    work->errand = volume ? errand_reach(work->home->path, volume, REACH_MS, &work->error) : NULL;
    (void)snprintf(work->reached, sizeof work->reached, "%s", volume ? volume->uuid : "");
    return err == OK ? EXIT_DONE : complain("a mount point may not be stored: %s", err_text(err));
}

static int treat(struct work *work, struct point point, enum step step)
{
    const bool reached = strcmp(work->reached, point.outer->volume.uuid) == 0;
    const int code = reached ? EXIT_DONE : reach(work, &point.outer->volume);
    point.errand = work->errand;
    if (!point.errand)
        return report(&point, step, work->error.text);
    const enum err err = carry_out(&point, step);
    return err == OK ? code : report(&point, step, err_text(err));
}

static bool has_point(const struct tree_rows *rows, struct point point)
{
    const char *dir = volume_path_below(point.inner->path, point.outer->path);
    for (const struct tree_row *row = rows->at; row < rows->at + rows->count; row++) {
        const size_t length = strlen(row->path), tail = strlen(dir);
        const struct tree_row *outer = length > tail && strcmp(row->path + length - tail, dir) == 0
                                           ? tree_outer(rows, row->path)
                                           : NULL;
        if (outer && strlen(outer->path) + 1 + tail == length &&
            strcmp(outer->volume.uuid, point.outer->volume.uuid) == 0)
            return true;
    }
    return false;
}

/* Is there a volume below the path? The way to its mount point then lies in that directory. */
static bool has_inner(const struct tree_rows *rows, const char *path)
{
    for (const struct tree_row *row = rows->at; row < rows->at + rows->count; row++)
        if (volume_path_below(row->path, path))
            return true;
    return false;
}

/* For each mount point of `rows` that `others` lacks. None in the volume `spared` is touched. */
static int treat_all(struct work *work, enum step step, const char *spared)
{
    const struct tree_rows *rows = step == STEP_REMOVE ? &work->before : &work->after;
    const struct tree_rows *others = step == STEP_REMOVE ? &work->after : &work->before;
    int code = EXIT_DONE;
    for (const struct tree_row *row = rows->at; row < rows->at + rows->count; row++) {
        const struct point point = {.inner = row, .outer = tree_outer(rows, row->path)};
        if (!point.outer || strcmp(point.outer->volume.uuid, spared) == 0 ||
            has_point(others, point) || (step == STEP_CHECK && has_inner(others, row->path)))
            continue;
        if (treat(work, point, step) != EXIT_DONE)
            code = EXIT_FAILED;
    }
    return code;
}

static void add_at(struct tree_rows *rows, struct tree_row row, const char *path)
{
    (void)snprintf(row.path, sizeof row.path, "%s", path);
    if (path[0])
        tree_add(rows, &row);
    tree_sort(rows);
}

/* The cell's tree, with the volume at `old_path` (NULL: where it is) and at `path`. The node that
 * answers need not know of the change yet. */
static int begin_work(struct work *work, const char *uuid, const char *old_path, const char *path)
{
    struct tree_rows now;
    struct tree_row own = {};
    json_auto_t *refusal = tree_ask(work->home, CELL_ASK_MS, &now);
    (void)snprintf(own.volume.name, sizeof own.volume.name, "%s", uuid);
    (void)snprintf(own.volume.uuid, sizeof own.volume.uuid, "%s", uuid);
    for (size_t i = 0; i < now.count; i++) {
        const bool is_own = uuid[0] && strcmp(now.at[i].volume.uuid, uuid) == 0;
        if (is_own)
            own = now.at[i];
        if (!is_own)
            tree_add(&work->before, &now.at[i]);
        if (!is_own && strcmp(now.at[i].path, path) != 0)
            tree_add(&work->after, &now.at[i]);
    }
    free(now.at);
    add_at(&work->before, own, old_path ? old_path : own.path);
    add_at(&work->after, own, path);
    return refusal ? complain_answer(refusal) : EXIT_DONE;
}

static int end_work(struct work *work, int code)
{
    const int stored = reach(work, NULL);
    free(work->before.at);
    free(work->after.at);
    return code == EXIT_DONE ? stored : code;
}

/* The volumes that come to lie directly inside the one at this path. */
static size_t count_enclosed(const struct work *work, const char *path)
{
    const struct tree_rows *rows = &work->after;
    size_t count = 0;
    for (const struct tree_row *row = rows->at; row < rows->at + rows->count; row++) {
        const struct tree_row *outer = tree_outer(rows, row->path);
        const struct tree_row *former = tree_outer(&work->before, row->path);
        count +=
            outer && strcmp(outer->path, path) == 0 && !(former && strcmp(former->path, path) == 0);
    }
    return count;
}

int volume_tree_check(const struct arguments *arguments, const struct cell_home *home,
                      const char *uuid, const char *path)
{
    struct work work = {.home = home};
    int code = begin_work(&work, uuid, NULL, path);
    if (code == EXIT_DONE)
        code = treat_all(&work, STEP_CHECK, "");
    const size_t enclosed = code == EXIT_DONE ? count_enclosed(&work, path) : 0;
    if (enclosed &&
        !confirmed(arguments,
                   "the path %s would enclose other volumes (%zu). Each machine then mounts them "
                   "again, and programs that work in them lose their working directory",
                   path, enclosed))
        code = EXIT_FAILED;
    return end_work(&work, code);
}

int volume_tree_follow(const struct cell_home *home, const char *uuid, const json_t *answer)
{
    const char *old_path = answer_text(answer, "old_path"), *path = answer_text(answer, "path");
    const bool is_deleted = json_object_get(answer, "until") != NULL;
    struct work work = {.home = home};
    if (!answer_ok(answer) || (!old_path[0] && !path[0]))
        return EXIT_DONE;
    /* A path that stays is treated as new, which repairs its mount points. */
    if (begin_work(&work, uuid, strcmp(old_path, path) == 0 ? "" : old_path, path) != EXIT_DONE)
        return end_work(&work, complain("the change is made, but the mount points of volumes "
                                        "inside one another may not be"));
    const int removed = treat_all(&work, STEP_REMOVE, is_deleted ? uuid : "");
    const int made = treat_all(&work, STEP_MAKE, "");
    return end_work(&work, made == EXIT_DONE ? removed : made);
}

void volume_tree_print(const json_t *answer)
{
    const char *path = answer_text(answer, "path");
    if (path[0] && strcmp(path, answer_text(answer, "name")) != 0)
        printf("its path is %s\n", path);
}
