/* SPDX-License-Identifier: MIT
 *
 * replay.c: see replay.h. A file or directory that changes or gets a name waits in REPLAY_HOLD,
 * under its inode number. So all old names can go before any new one is made, whatever was renamed.
 * Functions that return bool fail with errno.
 */
#include "backup/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

/* A name in a directory. */
struct edge {
    const struct tree_node *dir, *node;
    const char *name;
};

struct edges {
    struct edge *list; /* directories first, each after its parent */
    uint32_t count, room;
};

struct replay {
    struct restore *r;
    const struct tree *before, *after;
    uint32_t newest; /* the archives that `before` lacks */
    int top, hold;
    struct dir_cursor *cursor;
    struct edges removed, added;
};

struct held_name {
    char text[24];
};

static struct held_name held(const struct tree_node *node)
{
    struct held_name name;
    snprintf(name.text, sizeof name.text, "%llu", (unsigned long long)node->item.attr.ino);
    return name;
}

static bool close_after(int fd, bool good)
{
    const int number = errno;
    const bool closed = fd < 0 || close(fd) == 0;
    if (!good)
        errno = number;
    return good && closed;
}

/* The caller closes it. -1 with errno. */
static int open_directory(const struct replay *p, const struct tree_node *dir)
{
    const int fd = dir_cursor_open(p->cursor, dir);
    return fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

/* --- what differs --- */

/* Its node in the earlier tree, if that was restored and stays; else NULL. */
static const struct tree_node *earlier(const struct replay *p, const struct tree_node *node)
{
    const uint64_t ino = node->item.attr.ino;
    const struct tree_node *was = bt_find(p->before, ino), *is = bt_find(p->after, ino);
    if (!was || !is || !was->reached || !is->reached || was->left_out ||
        (is->torn && !bt_is_dir(is)))
        return NULL;
    const struct fs_attr *a = &was->item.attr, *b = &is->item.attr;
    return (a->mode & S_IFMT) == (b->mode & S_IFMT) && a->btime == b->btime ? was : NULL;
}

/* Of a node of either tree: is it new, gone or changed? */
static bool differs(const struct replay *p, const struct tree_node *node)
{
    return !earlier(p, node) || bt_find(p->after, node->item.attr.ino)->age < p->newest;
}

static void add_edge(const struct replay *p, struct edges *edges, struct edge edge)
{
    if (!edge.dir || edge.node->left_out || (!differs(p, edge.dir) && earlier(p, edge.node)))
        return;
    edges->list = grow(edges->list, edges->count, &edges->room, sizeof edge);
    edges->list[edges->count++] = edge;
}

static struct edges edges_of(const struct replay *p, const struct tree *tree)
{
    struct edges edges = {0};
    for (uint32_t i = 0; i < tree->dir_count + tree->file_count; i++) {
        const struct tree_node *node =
            i < tree->dir_count ? tree->dirs[i] : tree->files[i - tree->dir_count];
        add_edge(p, &edges, (struct edge){node->dir, node, (const char *)node->name.data});
    }
    for (const struct tree_link *link = tree->links; link < tree->links + tree->link_count; link++)
        add_edge(p, &edges, (struct edge){link->dir, link->node, (const char *)link->name.data});
    return edges;
}

static int compare_edges(const void *a, const void *b)
{
    const struct edge *x = a, *y = b;
    const uint64_t one[] = {x->dir->item.attr.ino, x->node->item.attr.ino};
    const uint64_t other[] = {y->dir->item.attr.ino, y->node->item.attr.ino};
    for (size_t i = 0; i < 2; i++)
        if (one[i] != other[i])
            return one[i] < other[i] ? -1 : 1;
    return strcmp(x->name, y->name);
}

/* The edges of `tree` that `other` lacks. */
static struct edges edges_only_in(const struct replay *p, const struct tree *tree,
                                  const struct tree *other)
{
    struct edges own = edges_of(p, tree), others = edges_of(p, other);
    uint32_t kept = 0;
    if (others.count)
        qsort(others.list, others.count, sizeof *others.list, compare_edges);
    for (const struct edge *edge = own.list; edge < own.list + own.count; edge++)
        if (!others.count || !earlier(p, edge->dir) || !earlier(p, edge->node) ||
            !bsearch(edge, others.list, others.count, sizeof *edge, compare_edges))
            own.list[kept++] = *edge;
    own.count = kept;
    free(others.list);
    return own;
}

/* --- taking apart --- */

static void remove_attributes(const struct tree_node *was, int dir, const char *name)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir, name);
    for (uint32_t i = 0; i < was->item.attribute_count; i++)
        lremovexattr(path, (const char *)was->item.attributes[i].name.data);
}

static bool unlock_directories(const struct replay *p)
{
    bool good = true;
    for (uint32_t i = 0; i < p->before->dir_count && good; i++) {
        const struct tree_node *was = p->before->dirs[i];
        if (i > 0 && !differs(p, was))
            continue;
        const int dir = open_directory(p, was);
        good = dir >= 0 && fchmod(dir, 0700) == 0;
        if (good)
            remove_attributes(was, dir, ".");
        good = close_after(dir, good);
    }
    return good;
}

static bool hold_file(const struct replay *p, const struct tree_node *node)
{
    const struct tree_node *was = earlier(p, node);
    if (!was || bt_is_dir(was))
        return true;
    const int dir = open_directory(p, was->dir);
    return close_after(dir, dir >= 0 && (linkat(dir, (const char *)was->name.data, p->hold,
                                                held(was).text, 0) == 0 ||
                                         errno == EEXIST));
}

static bool hold_files(const struct replay *p)
{
    bool good = true;
    for (uint32_t i = 0; i < p->after->file_count && good; i++)
        good = !differs(p, p->after->files[i]) || hold_file(p, p->after->files[i]);
    for (uint32_t i = 0; i < p->added.count && good; i++)
        good = hold_file(p, p->added.list[i].node);
    return good;
}

/* The deepest first, so that the earlier tree still has the paths of the rest. */
static bool remove_names(const struct replay *p)
{
    bool good = true;
    for (uint32_t i = p->removed.count; good && i-- > 0;) {
        const struct edge *edge = &p->removed.list[i];
        const int dir = open_directory(p, edge->dir);
        if (dir >= 0 && bt_is_dir(edge->node) && earlier(p, edge->node))
            good = renameat(dir, edge->name, p->hold, held(edge->node).text) == 0;
        else
            good = dir >= 0 &&
                   unlinkat(dir, edge->name, bt_is_dir(edge->node) ? AT_REMOVEDIR : 0) == 0;
        good = close_after(dir, good);
    }
    return good;
}

/* --- a file's data --- */

/* It is opened only if its data changes, which a volume with immutable files would refuse. */
struct update {
    const struct replay *p;
    const struct tree_node *node;
    int fd;
    int number; /* errno */
};

static bool open_update(struct update *u)
{
    if (u->fd < 0)
        u->fd = openat(u->p->hold, held(u->node).text, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    return u->fd >= 0;
}

static bool write_at(struct update *u, uint64_t offset, struct bytes bytes)
{
    while (bytes.len) {
        const ssize_t n = open_update(u) ? pwrite(u->fd, bytes.data, bytes.len, (off_t)offset) : -1;
        if (n < 0 && errno != EINTR)
            return false;
        if (n > 0) {
            offset += (uint64_t)n;
            bytes = (struct bytes){bytes.data + n, bytes.len - (size_t)n};
        }
    }
    return true;
}

/* CN2 of chain.c: the earlier state may have had data behind the end of a short unit. */
static enum err write_change(void *ctx, uint64_t offset, struct bytes bytes)
{
    static const uint8_t zeros[BACKUP_UNIT];
    struct update *u = ctx;
    struct restore *r = u->p->r;
    const uint64_t end = offset + bytes.len, left = u->node->item.attr.size - end;
    const uint64_t rest = (BACKUP_UNIT - end % BACKUP_UNIT) % BACKUP_UNIT;
    r->bytes += bytes.len;
    r->progress(r->ctx, r);
    if (write_at(u, offset, bytes) &&
        write_at(u, end, (struct bytes){zeros, rest < left ? rest : left}))
        return OK;
    u->number = errno;
    return err_from_errno(errno);
}

static bool resize(struct update *u, const struct tree_node *was)
{
    struct spans old = {0}, new = {0};
    const uint64_t size = u->node->item.attr.size;
    bool good =
        size == was->item.attr.size || (open_update(u) && ftruncate(u->fd, (off_t)size) == 0);
    bt_spans(was, &old);
    bt_spans(u->node, &new);
    for (uint32_t i = 0; i <= new.count &&good; i++) {
        const uint64_t from = i ? new.list[i - 1].to : 0,
                       to = i < new.count ? new.list[i].from : size;
        for (struct span hole; good && spans_take(&old, from, to, &hole);) {
            const uint64_t end = (hole.to + BACKUP_UNIT - 1) / BACKUP_UNIT * BACKUP_UNIT;
            good = open_update(u) && fallocate(u->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                               (off_t)hole.from, (off_t)(end - hole.from)) == 0;
        }
    }
    spans_free(&old);
    spans_free(&new);
    return good;
}

static bool update_data(const struct replay *p, const struct tree_node *node,
                        const struct tree_node *was)
{
    struct update u = {.p = p, .node = node, .fd = -1};
    if (fchmodat(p->hold, held(node).text, 0600, 0) != 0 || !resize(&u, was))
        return close_after(u.fd, false);
    const enum err err =
        chain_changed_data(p->r->chain, node, p->newest, &(struct chain_reader){write_change, &u});
    if (err != OK && !u.number && !offsite_failure(p->r->chain->offsite))
        restore_tell(p->r, node,
                     "the backup does not have all of its data, or it is damaged there");
    errno = u.number ? u.number : EIO;
    return close_after(u.fd, !u.number && !offsite_failure(p->r->chain->offsite));
}

static bool update_file(const struct replay *p, const struct tree_node *node,
                        const struct tree_node *was)
{
    const struct held_name name = held(node);
    const bool is_regular = S_ISREG(node->item.attr.mode);
    if (is_regular && !update_data(p, node, was))
        return false;
    remove_attributes(was, p->hold, name.text);
    if (!is_regular) {
        restore_metadata_at(p->r, node, p->hold, name.text);
        return true;
    }
    const int fd = openat(p->hold, name.text, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0)
        restore_metadata(p->r, node, fd);
    return close_after(fd, fd >= 0);
}

static bool create_file(const struct replay *p, struct tree_node *node)
{
    const enum err err = restore_inode(p->r, node, p->hold, held(node).text);
    node->left_out = err != OK;
    errno = err == ERR_NOSPC ? ENOSPC : EIO;
    return err == OK || err == ERR_CORRUPT;
}

/* In the order of their inodes, which is that of the data. */
static bool write_files(const struct replay *p)
{
    bool good = true;
    for (uint32_t i = 0; i < p->after->file_count && good; i++) {
        struct tree_node *node = p->after->files[i];
        const struct tree_node *was = earlier(p, node);
        if (differs(p, node))
            good = was ? update_file(p, node, was) : create_file(p, node);
    }
    return good;
}

/* --- putting together --- */

static bool add_name(const struct replay *p, const struct edge *edge, int dir)
{
    if (!bt_is_dir(edge->node))
        return edge->node->left_out ||
               linkat(p->hold, held(edge->node).text, dir, edge->name, 0) == 0;
    return (earlier(p, edge->node) ? renameat(p->hold, held(edge->node).text, dir, edge->name)
                                   : mkdirat(dir, edge->name, 0700)) == 0;
}

static bool add_names(const struct replay *p)
{
    bool good = true;
    for (uint32_t i = 0; i < p->added.count && good; i++) {
        const int dir = open_directory(p, p->added.list[i].dir);
        good = close_after(dir, dir >= 0 && add_name(p, &p->added.list[i], dir));
    }
    return good;
}

static bool remove_hold(const struct replay *p)
{
    for (uint32_t i = 0; i < p->after->file_count; i++)
        if (differs(p, p->after->files[i]))
            unlinkat(p->hold, held(p->after->files[i]).text, 0);
    for (uint32_t i = 0; i < p->added.count; i++)
        if (!differs(p, p->added.list[i].node))
            unlinkat(p->hold, held(p->added.list[i].node).text, 0);
    return unlinkat(p->top, REPLAY_HOLD, AT_REMOVEDIR) == 0;
}

static bool finish_directory(const struct replay *p, const struct tree_node *node)
{
    const int dir = open_directory(p, node);
    if (node->torn)
        restore_tell(p->r, node, "the backup does not have all that was in it");
    if (dir >= 0)
        restore_metadata(p->r, node, dir);
    return close_after(dir, dir >= 0);
}

static bool replay(struct replay *p)
{
    if (mkdirat(p->top, REPLAY_HOLD, 0700) != 0 && errno != EEXIST) /* RP1 */
        return false;
    p->hold = openat(p->top, REPLAY_HOLD, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    bool good = p->hold >= 0 && unlock_directories(p) && hold_files(p) && remove_names(p) &&
                write_files(p) && add_names(p);
    for (uint32_t i = p->after->dir_count; good && i-- > 1;)
        good = !differs(p, p->after->dirs[i]) || finish_directory(p, p->after->dirs[i]);
    good = close_after(p->hold, good && remove_hold(p));
    return good && finish_directory(p, p->after->dirs[0]) && syncfs(p->top) == 0;
}

void replay_expect(const char *dir)
{
    const int top = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    (void)close_after(top, top >= 0 && mkdirat(top, REPLAY_HOLD, 0700) == 0 && fsync(top) == 0);
}

enum err replay_run(struct restore *r, const struct chain *before, struct store_error *error)
{
    const uint32_t known = before->count + before->passed, all = r->chain->count + r->chain->passed;
    struct replay p = {.r = r,
                       .before = &before->tree,
                       .after = &r->chain->tree,
                       .newest = all - known,
                       .top = open(r->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    INVARIANT(all > known && p.before->dir_count && p.after->dir_count);
    struct dir_cursor cursor = {.top = p.top};
    p.cursor = &cursor;
    p.removed = edges_only_in(&p, p.before, p.after);
    p.added = edges_only_in(&p, p.after, p.before);
    r->handed_on = true; /* the earlier state's directories may have default ACLs */
    const bool good = close_after(p.top, p.top >= 0 && replay(&p));
    const int number = errno;
    dir_cursor_free(&cursor);
    free(p.removed.list);
    free(p.added.list);
    r->files = 0;
    for (uint32_t i = 0; i < p.after->file_count; i++)
        r->files += !p.after->files[i]->left_out;
    if (!good)
        return err_say(error, err_from_errno(number), "%.300s could not be written: %s.", r->dir,
                       strerror(number));
    return restore_finish_pipe(r, error);
}
