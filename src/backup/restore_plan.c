/* SPDX-License-Identifier: MIT
 *
 * restore_plan.c: see restore_plan.h.
 */
#include "backup/restore_plan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/cursor.h"
#include "core/base/assert.h"

#define TAKEN   "it is there already, and was left alone; --overwrite replaces it"
#define CHANGED "it was changed after it had been restored, and was left alone"

/* What the decisions about its names need to know of a directory. */
struct parent {
    uint64_t ino;
    uint64_t key;
    enum fate fate;
    int refusal;    /* errno: no name can be made or removed in it */
    bool is_sticky; /* and another user's */
};

static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct parent)};

struct planner {
    const struct plan_request *request;
    struct restore_plan *plan;
    struct dir_cursor cursor;
    struct parent top;
    struct hash_table parents;
};

/* --- helpers for others, too --- */

void plan_add_path(struct text *text, const struct tree_node *dir, const char *name)
{
    const uint32_t depth = dir ? dir->depth : 0;
    const char **names = zarray(depth + 1, sizeof *names);
    for (; dir && dir->depth; dir = dir->dir)
        names[dir->depth - 1] = (const char *)dir->name.data;
    for (uint32_t i = 0; i < depth; i++)
        text_add(text, "%s/", names[i]);
    text_add(text, "%s", name[0] ? name : ".");
    free(names);
}

/* `except` may be "". */
static bool has_no_entries(int dir, const char *name, const char *except)
{
    const int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    bool empty = folder != NULL;
    for (const struct dirent *entry; empty && (entry = readdir(folder));)
        empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                strcmp(entry->d_name, except) == 0;
    if (folder)
        closedir(folder);
    return empty;
}

bool plan_is_empty(int dir)
{
    return has_no_entries(dir, ".", "lost+found");
}

void plan_times(const struct tree_node *node, struct timespec out[2])
{
    const int64_t ns[] = {node->item.attr.atime, node->item.attr.mtime};
    for (int i = 0; i < 2; i++) {
        int64_t rest = ns[i] % 1000000000;
        out[i].tv_sec = ns[i] / 1000000000 - (rest < 0);
        out[i].tv_nsec = rest + (rest < 0 ? 1000000000 : 0);
    }
}

/* --- one name --- */

static void set_fate(struct plan_step *step, enum fate fate, const char *obstacle)
{
    step->fate = fate;
    step->obstacle = obstacle;
}

static bool is_callers(const struct stat *st)
{
    return geteuid() == 0 || st->st_uid == geteuid();
}

/* Why what has this name cannot be replaced; or NULL. */
static const char *why_irremovable(const struct parent *parent, int dir, const char *name,
                                   const struct stat *st)
{
    struct statx more = {0};
    statx(dir, name, AT_SYMLINK_NOFOLLOW, 0, &more);
    if (more.stx_attributes & STATX_ATTR_MOUNT_ROOT)
        return "something is mounted there; unmount it first";
    if (more.stx_attributes & (STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND))
        return "the file there is immutable or append-only; see chattr(1)";
    if (parent->is_sticky && !is_callers(st))
        return "another user's file is there, in a sticky directory";
    if (S_ISDIR(st->st_mode) && !has_no_entries(dir, name, "")) /* PL2 */
        return "a directory that is not empty has this name; move it away first";
    return NULL;
}

/* A crash may have lost the end of the journal, and with it the data of these files. */
static bool resembles(const struct tree_node *node, const struct stat *st)
{
    const struct fs_attr *attr = &node->item.attr;
    struct timespec times[2];
    plan_times(node, times);
    return (st->st_mode & S_IFMT) == (attr->mode & S_IFMT) &&
           (!S_ISREG(st->st_mode) || (uint64_t)st->st_size == attr->size) &&
           st->st_mtim.tv_sec == times[1].tv_sec &&
           (st->st_mtim.tv_nsec == times[1].tv_nsec || st->st_mtim.tv_nsec == 0);
}

/* PL1. Of a name that is taken, and not by a directory that can be merged. */
static void decide_taken(struct planner *p, struct plan_step *step, int dir, const struct stat *st)
{
    struct restore_journal *journal = &p->plan->journal;
    const struct receipt *noted = receipts_find(&journal->earlier, step->key);
    set_fate(step, FATE_KEEP, TAKEN);
    if (noted && noted->kind == RECEIPT_FILE) {
        const enum arrival arrival = restore_journal_check(journal, noted, dir, step->name, st);
        const bool is_current =
            noted->version == restore_journal_version(p->request->chain, step->node);
        if (arrival == ARRIVAL_CHANGED)
            set_fate(step, FATE_KEEP, CHANGED);
        else
            set_fate(step, arrival == ARRIVAL_INTACT && is_current ? FATE_ARRIVED : FATE_REWRITE,
                     NULL);
    } else if (journal->began_empty && resembles(step->node, st)) {
        set_fate(step, FATE_REWRITE, NULL);
    }
    if (step->fate == FATE_KEEP && p->request->overwrite)
        set_fate(step, FATE_REPLACE, NULL);
}

/* Of a name in a directory that exists. */
static void look(struct planner *p, const struct parent *parent, struct plan_step *step)
{
    const int dir = dir_cursor_open(&p->cursor, step->dir);
    struct stat st;
    if (dir < 0 || fstatat(dir, step->name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno != ENOENT)
            set_fate(step, FATE_BLOCKED, strerrordesc_np(errno));
        return;
    }
    if (bt_is_dir(step->node) && S_ISDIR(st.st_mode)) {
        set_fate(step, FATE_MERGE, NULL);
        return;
    }
    decide_taken(p, step, dir, &st);
    const char *why = plan_writes(step) ? why_irremovable(parent, dir, step->name, &st) : NULL;
    if (why)
        set_fate(step, FATE_BLOCKED, why);
    else if (step->fate == FATE_KEEP && why_irremovable(parent, dir, step->name, &st))
        step->obstacle = "something else is there already, and was left alone";
}

static void decide(struct planner *p, struct plan_step *step)
{
    const struct parent *parent =
        step->dir ? hash_find(&p->parents, by_ino, &step->dir->item.attr.ino) : &p->top;
    const uint32_t mode = step->node->item.attr.mode;
    step->key = checksum64(step->name, strlen(step->name), parent->key);
    p->plan->strays -= p->plan->strays && receipts_find(&p->plan->journal.earlier, step->key);
    if (!step->name[0])
        step->fate = parent->fate;
    else if (parent->fate >= FATE_KEEP)
        step->fate = FATE_BELOW;
    else if (parent->fate == FATE_MERGE)
        look(p, parent, step);
    if (plan_writes(step) && parent->refusal)
        set_fate(step, FATE_BLOCKED, strerrordesc_np(parent->refusal));
    if (plan_writes(step) && (S_ISCHR(mode) || S_ISBLK(mode)) && geteuid() != 0)
        set_fate(step, FATE_BLOCKED, "only root can create a device");
    if (step->node->torn && step->fate < FATE_KEEP)
        step->obstacle = "it could not be read completely when the backup was made";
}

/* --- directories --- */

/* Of a directory that exists. */
static bool examine(int dir, struct parent *out, struct stat *st)
{
    if (dir < 0 || fstat(dir, st) != 0)
        return false;
    out->refusal = faccessat(dir, ".", W_OK | X_OK, AT_EACCESS) == 0 ? 0 : errno;
    out->is_sticky = (st->st_mode & S_ISVTX) && !is_callers(st);
    return true;
}

static void merge(struct planner *p, struct plan_step *step, struct parent *own)
{
    const struct restore_journal *journal = &p->plan->journal;
    const int dir = dir_cursor_open(&p->cursor, step->node);
    struct stat st;
    if (!examine(dir, own, &st)) {
        set_fate(step, FATE_BLOCKED, strerrordesc_np(errno));
        return;
    }
    step->gets_metadata = p->request->overwrite || journal->began_empty ||
                          receipts_find(&journal->earlier, step->key) || plan_is_empty(dir);
    step->needs_unlock = step->gets_metadata && own->refusal == EACCES && is_callers(&st);
    if (step->needs_unlock)
        own->refusal = 0;
    if (step->gets_metadata && !is_callers(&st))
        step->obstacle = "the directory is another user's, so it cannot get its mode and times";
}

static void decide_directory(struct planner *p, struct plan_step *step)
{
    struct parent own = {.ino = step->node->item.attr.ino};
    decide(p, step);
    step->gets_metadata = plan_writes(step);
    if (step->fate == FATE_MERGE)
        merge(p, step, &own);
    own.key = step->key;
    own.fate = step->fate;
    *(struct parent *)hash_add(&p->parents, by_ino, &own.ino, NULL) = own;
}

/* --- the whole plan --- */

static struct plan_step step_of(struct tree_node *node)
{
    return (struct plan_step){
        .node = node, .dir = node->dir, .name = (const char *)node->name.data};
}

/* The names of an inode stay in their order, which `key` has until they are decided. */
static int by_inode(const void *a, const void *b)
{
    const struct plan_step *x = a, *y = b;
    const uint64_t one = x->node->item.attr.ino, other = y->node->item.attr.ino;
    return one != other ? (one > other) - (one < other) : (x->key > y->key) - (x->key < y->key);
}

static void list_files(const struct tree *tree, struct restore_plan *plan)
{
    plan->files = zarray((size_t)tree->file_count + tree->link_count + 1, sizeof *plan->files);
    for (uint32_t i = 0; i < tree->file_count; i++)
        plan->files[plan->file_count++] = step_of(tree->files[i]);
    for (uint32_t i = 0; i < tree->link_count; i++) {
        const struct tree_link *link = &tree->links[i];
        plan->files[plan->file_count++] =
            (struct plan_step){.node = bt_find(tree, link->node->item.attr.ino),
                               .dir = link->dir,
                               .name = (const char *)link->name.data,
                               .key = i + 1};
    }
    if (tree->link_count)
        qsort(plan->files, plan->file_count, sizeof *plan->files, by_inode);
}

/* A partial file that no step will complete becomes stale, and is removed. */
static void forget_unwanted_part(struct restore_plan *plan)
{
    struct receipts *earlier = &plan->journal.earlier;
    for (uint32_t i = 0; i < plan->file_count && earlier->range_count; i++)
        if (plan->files[i].key == earlier->ranges[0].key && plan_writes(&plan->files[i]) &&
            plan->files[i].node->item.attr.size > RESTORE_PART)
            return;
    earlier->range_count = 0;
}

bool plan_make(const struct plan_request *request, struct restore_plan *out)
{
    const struct tree *tree = &request->chain->tree;
    struct planner p = {.request = request, .plan = out, .cursor.top = request->top};
    struct stat st;
    *out = (struct restore_plan){0};
    if (!restore_journal_open(&out->journal, request->top, request->goal, request->writes))
        return false;
    out->strays = out->journal.earlier.names.count;
    if (!out->journal.exists)
        out->journal.began_empty = request->top < 0 || plan_is_empty(request->top);
    p.top.fate = examine(request->top, &p.top, &st) ? FATE_MERGE : FATE_ADD;
    out->dirs = zarray(tree->dir_count + 1, sizeof *out->dirs);
    for (; out->dir_count < tree->dir_count; out->dir_count++) {
        out->dirs[out->dir_count] = step_of(tree->dirs[out->dir_count]);
        decide_directory(&p, &out->dirs[out->dir_count]);
    }
    list_files(tree, out);
    for (uint32_t i = 0; i < out->file_count; i++)
        decide(&p, &out->files[i]);
    forget_unwanted_part(out);
    dir_cursor_free(&p.cursor);
    hash_free(&p.parents);
    return true;
}

void plan_free(struct restore_plan *plan)
{
    restore_journal_close(&plan->journal);
    free(plan->dirs);
    free(plan->files);
}
