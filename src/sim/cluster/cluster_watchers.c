/* SPDX-License-Identifier: MIT
 *
 * cluster_watchers.c: see cluster_watchers.h. After a rescan a watcher reads the tree from the
 * primary's store, and skips the events that this state already has.
 *
 * Invariants
 *   OB1  Each event applies to the tree that the earlier ones have built, and is committed.
 *   OB2  When the faults have ended, that tree becomes the volume's.
 *   OB3  A program's file gets no MODIFY after its CLOSE. It gets that CLOSE, unless a rescan or a
 *        move out of the watcher's sight came between.
 *   OB4  A restricted watcher hears only of its grant.
 */
#include "sim/cluster/cluster_watchers.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/client/session/closes.h"
#include "core/client/session/watcher.h"
#include "core/fs/dir.h"
#include "sim/cluster/cluster.h"

#define MS        UINT64_C(1000000)
#define PATH_SIZE 256u
#define RECENT    8u /* directories and files that the programs remember */

struct item {
    char path[PATH_SIZE];
    uint64_t ino;
    bool is_dir;
};

struct tree {
    struct item *items;
    uint32_t count, room;
};

/* What a watcher has heard of a program's file. */
struct heard {
    uint64_t ino;
    bool awaits_close, closed;
};
static const struct hash_shape heard_shape = {sizeof(uint64_t), sizeof(struct heard)};

enum stage { STAGE_IDLE, STAGE_CREATES, STAGE_WRITES, STAGE_APPENDS, STAGE_OTHER };

struct observer {
    struct observers *all;
    struct cluster_agent *agent;
    struct watcher *watcher;
    struct env_timer reads, acts;
    struct tree tree;
    struct hash_table heard;
    uint64_t read_ns; /* of the state that the tree was read from */
    bool stale;       /* it has to be read again */
    struct request request;
    enum stage stage;
    uint64_t file;
};

struct observers {
    struct cluster *cluster;
    uint32_t pause_ms, count, made;
    uint64_t dirs[RECENT], files[RECENT];
    struct observer list[];
};

static struct run *run_of(const struct observer *o)
{
    return cluster_run(o->all->cluster);
}

/* --- trees --- */

static struct item *find(const struct tree *tree, const char *path)
{
    for (uint32_t i = 0; i < tree->count; i++)
        if (strcmp(tree->items[i].path, path) == 0)
            return &tree->items[i];
    return NULL;
}

static bool is_within(const char *path, const char *dir)
{
    const size_t length = strlen(dir);
    return strncmp(path, dir, length) == 0 && (!path[length] || path[length] == '/');
}

static void add(struct tree *tree, const struct item *item)
{
    tree->items = grow(tree->items, tree->count, &tree->room, sizeof *item);
    tree->items[tree->count++] = *item;
}

/* Returns how many items were at or below the path. */
static uint32_t prune(struct tree *tree, const char *path)
{
    const uint32_t before = tree->count;
    for (uint32_t i = tree->count; i-- > 0;)
        if (is_within(tree->items[i].path, path))
            tree->items[i] = tree->items[--tree->count];
    return before - tree->count;
}

static bool may_see(const struct observer *o, const char *path)
{
    return !is_restricted(o->all->cluster, o->agent->number) || is_within(path, GRANTED);
}

struct listing {
    const struct observer *observer;
    struct tree *tree;
    struct item dir;
    struct arena arena;
};

static bool list_bucket(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct listing *listing = ctx;
    struct dir_bucket bucket = {.key = *key};
    const enum err err = bucket_decode(&listing->arena, version->value, &bucket);
    INVARIANT(err == OK);
    for (const struct dir_entry *e = bucket.entries; e < bucket.entries + bucket.count; e++) {
        struct item item = {.ino = e->ino, .is_dir = e->type == FS_DIR};
        const int length =
            snprintf(item.path, PATH_SIZE, "%s%s%.*s", listing->dir.path,
                     listing->dir.path[0] ? "/" : "", (int)e->name.len, e->name.data);
        INVARIANT(length < (int)PATH_SIZE);
        if (may_see(listing->observer, item.path))
            add(listing->tree, &item);
    }
    return true;
}

/* Returns the time of that state; 0: no primary can be read now. */
static uint64_t read_tree(const struct observer *o, struct tree *tree)
{
    const struct cluster_node *primary = cluster_primary(o->all->cluster);
    struct listing listing = {o, tree, {.ino = FS_ROOT_INO, .is_dir = true}, {0}};
    bool good = primary && !primary->base.ending;
    tree->count = 0;
    arena_init(&listing.arena);
    for (uint32_t next = 0; good; listing.dir = tree->items[next++]) {
        good = !listing.dir.is_dir ||
               store_scan(primary->base.store, OBJECT_DIRENT, listing.dir.ino, 0, UINT64_MAX,
                          STAMP_MAX, list_bucket, &listing) == OK;
        if (next == tree->count)
            break;
    }
    arena_free(&listing.arena);
    return good ? stamp_wall_ns(store_last_stamp(primary->base.store)) : 0;
}

/* --- events --- */

static void move(struct tree *tree, const char *from, const char *to)
{
    prune(tree, to);
    for (struct item *item = tree->items; item < tree->items + tree->count; item++) {
        const struct item old = *item;
        if (is_within(old.path, from))
            INVARIANT(snprintf(item->path, PATH_SIZE, "%s%s", to, old.path + strlen(from)) <
                      (int)PATH_SIZE);
    }
}

static bool has_parent(const struct tree *tree, const struct event *event, const char *path)
{
    char above[PATH_SIZE];
    const char *slash = strrchr(path, '/');
    (void)snprintf(above, sizeof above, "%.*s", slash ? (int)(slash - path) : 0, path);
    const struct item *parent = find(tree, above);
    return event->at.dir == (parent ? parent->ino : FS_ROOT_INO) && !parent == !slash;
}

/* OB1 */
static bool apply(struct observer *o, const struct event *event, const struct item *item)
{
    char from[PATH_SIZE];
    const struct item *there = find(&o->tree, item->path);
    const bool same = there && there->ino == item->ino && there->is_dir == item->is_dir;
    if (!item->path[0] || !has_parent(&o->tree, event, item->path))
        return !item->path[0] && event->kind == EVENT_ATTRIB;
    switch (event->kind) {
    case EVENT_MOVE_IN:
        o->stale |= item->is_dir; /* its contents are not known */
        prune(&o->tree, item->path);
        add(&o->tree, item);
        return true;
    case EVENT_CREATE:
        add(&o->tree, item);
        return !there;
    case EVENT_REMOVE:
        return same && prune(&o->tree, item->path) == 1;
    case EVENT_MOVE_OUT:
        return same && prune(&o->tree, item->path) > 0;
    case EVENT_RENAME:
        (void)snprintf(from, sizeof from, "%.*s", (int)event->from.path.len, event->from.path.data);
        there = find(&o->tree, from);
        if (!there || there->ino != item->ino)
            return false;
        move(&o->tree, from, item->path);
        return true;
    default:
        return same;
    }
}

/* OB3. The programs' files have names of one letter. */
static bool follow_closes(struct observer *o, const struct event *event, const char *path)
{
    const size_t length = strlen(path);
    if (event->is_dir || length < 2 || path[length - 2] != '/' || !strstr(path, "watched"))
        return true;
    bool fresh;
    struct heard *heard = hash_add(&o->heard, heard_shape, &event->ino, &fresh);
    if (event->kind == EVENT_MODIFY && heard->closed)
        return false;
    heard->closed |= event->kind == EVENT_CLOSE;
    if (event->kind == EVENT_MODIFY)
        heard->awaits_close = true;
    else if (event->kind != EVENT_CREATE && event->kind != EVENT_RENAME)
        heard->awaits_close = false;
    return true;
}

static bool is_committed(const struct observer *o, const struct event *event)
{
    struct cluster *cluster = o->all->cluster;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct rm_status status = {0};
        if (!cluster->nodes[i].base.up || cluster->nodes[i].base.ending)
            return true; /* it may have been the primary */
        rm_status(cluster->nodes[i].base.manager, &status);
        if (!status.member || stamp_wall_ns(status.committed) >= event->time_ns)
            return true;
    }
    return false;
}

static void hear(struct observer *o, const struct event *event)
{
    struct item item = {.ino = event->ino, .is_dir = event->is_dir};
    const char *fault = NULL;
    (void)snprintf(item.path, PATH_SIZE, "%.*s", (int)event->at.path.len,
                   event->at.path.len ? (const char *)event->at.path.data : "");
    run_say(run_of(o), "watcher", "%u: %s /%s", o->agent->number, event_kind_name(event->kind),
            item.path);
    o->stale |= event->kind == EVENT_RESCAN || event->time_ns == o->read_ns;
    if (item.path[0] && !may_see(o, item.path))
        fault = "lies outside its grant"; /* OB4 */
    else if (event->kind != EVENT_RESCAN && !is_committed(o, event))
        fault = "is not committed";
    else if (o->stale || event->time_ns < o->read_ns)
        return;
    else if (!apply(o, event, &item))
        fault = "does not follow from the earlier ones";
    else if (!follow_closes(o, event, item.path))
        fault = "comes after the file's close";
    if (fault)
        run_broken(run_of(o), "feed", "watcher %u hears \"%s /%s\", which %s", o->agent->number,
                   event_kind_name(event->kind), item.path, fault);
}

/* Now and then it is slow, so that a short feed overflows. */
static void read_events(struct env_timer *timer)
{
    struct observer *o = OWNER(timer, struct observer, reads);
    struct event event;
    while (watcher_next(o->watcher, &event))
        hear(o, &event);
    const enum err state = watcher_state(o->watcher);
    if (state != OK && state != ERR_AGAIN)
        run_broken(run_of(o), "feed", "a watch ends with %s", err_name(state));
    if (o->stale && state == OK && (o->read_ns = read_tree(o, &o->tree))) {
        o->stale = false;
        hash_free(&o->heard);
    }
    if (o->stale)
        o->agent->env->ops->timer_start(o->agent->env, timer, 50 * MS);
}

static void ready(void *ctx)
{
    struct observer *o = ctx;
    const bool slow = !run_of(o)->healed && run_below(run_of(o), 100) == 0;
    o->agent->env->ops->timer_start(o->agent->env, &o->reads, slow ? 1000 * MS : 0);
}

/* --- the programs --- */

static struct bytes some_name(struct observer *o)
{
    static const uint8_t letters[] = "abcd";
    return (struct bytes){letters + run_below(run_of(o), sizeof letters - 1), 1};
}

static struct fs_op some_action(struct observer *o)
{
    static const enum fs_code codes[] = {FS_MKNOD,  FS_MKNOD,  FS_MKNOD,  FS_MKDIR, FS_RENAME,
                                         FS_RENAME, FS_UNLINK, FS_UNLINK, FS_RMDIR, FS_LINK};
    struct run *run = run_of(o);
    struct fs_op op = {.code = codes[run_below(run, sizeof codes / sizeof *codes)]};
    op.ino = o->all->dirs[run_below(run, RECENT)];
    if (op.code == FS_LINK)
        op.ino = o->all->files[run_below(run, RECENT)];
    else
        op.name = some_name(o);
    if (op.code == FS_RENAME || op.code == FS_LINK) {
        op.ino2 = o->all->dirs[run_below(run, RECENT)];
        op.name2 = some_name(o);
    }
    op.mode = op.code == FS_MKNOD ? FS_REG | 0644 : op.code == FS_MKDIR ? 0755 : 0;
    o->stage = op.code == FS_MKNOD ? STAGE_CREATES : STAGE_OTHER;
    return op;
}

static void answered(struct request *request)
{
    struct observer *o = OWNER(request, struct observer, request);
    struct observers *all = o->all;
    const bool good = request->err == OK;
    if (good && request->op.code == FS_MKDIR) /* the first two stay */
        all->dirs[2 + all->made++ % (RECENT - 2)] = request->result.attr.ino;
    if (good && o->stage == STAGE_CREATES)
        o->file = all->files[all->made++ % RECENT] = request->result.attr.ino;
    if (o->stage == STAGE_APPENDS || (o->stage == STAGE_WRITES && !good))
        remote_closed(o->agent->stack.remote, o->file);
    o->stage = !good                       ? STAGE_IDLE
               : o->stage == STAGE_CREATES ? STAGE_WRITES
               : o->stage == STAGE_WRITES  ? STAGE_APPENDS
                                           : STAGE_IDLE;
    request_end(request);
    o->agent->env->ops->timer_start(o->agent->env, &o->acts,
                                    o->stage ? 0 : run_below(run_of(o), all->pause_ms) * MS);
}

static void act(struct env_timer *timer)
{
    struct observer *o = OWNER(timer, struct observer, acts);
    struct executor *executor = remote_executor(o->agent->stack.remote);
    struct request *request = &o->request;
    if (o->all->cluster->gave_up || (o->stage == STAGE_IDLE && run_of(o)->healed))
        return;
    request_begin(request);
    request->op = o->stage == STAGE_IDLE ? some_action(o)
                                         : (struct fs_op){.code = FS_WRITE,
                                                          .ino = o->file,
                                                          .offset = o->stage == STAGE_APPENDS,
                                                          .value = bytes_from("x")};
    request->op.cred.checked = true;
    request->done = answered;
    if (executor->ops->execute(executor, request))
        answered(request);
}

/* --- beginning and end --- */

static uint64_t make_directory(struct cluster *cluster, uint64_t dir, const char *name)
{
    struct request request = {0};
    request_begin(&request);
    request.durable = true;
    request.op = (struct fs_op){
        .code = FS_MKDIR, .cred.checked = true, .ino = dir, .name = bytes_from(name), .mode = 0755};
    if (cluster_do(cluster, &request) != OK)
        run_broken(cluster_run(cluster), "start", "the watched directories cannot be made");
    const uint64_t ino = request.result.attr.ino;
    request_abandon(&request);
    return ino;
}

struct observers *observers_new(struct cluster *cluster)
{
    const uint64_t pause_ms =
        scenario_option_number(cluster_run(cluster)->scenario, "watchers-ms", 0);
    if (!pause_ms)
        return NULL;
    struct observers *all = zalloc(sizeof *all + cluster->agent_count * sizeof *all->list);
    all->cluster = cluster;
    all->pause_ms = (uint32_t)pause_ms;
    all->dirs[0] = make_directory(cluster, cluster->acts.root, "watched");
    all->dirs[1] = make_directory(cluster, FS_ROOT_INO, "watched too");
    for (uint32_t i = 0; i < RECENT; i++)
        all->files[i] = all->dirs[i] = all->dirs[i % 2];
    for (; all->count < cluster->agent_count; all->count++) {
        struct observer *o = &all->list[all->count];
        o->all = all;
        o->agent = &cluster->agents[all->count];
        o->reads.fire = read_events;
        o->acts.fire = act;
        o->stale = true;
        o->watcher =
            watcher_new(o->agent->stack.remote,
                        &(struct watcher_options){
                            .dir = FS_ROOT_INO, .cred.checked = true, .ready = ready, .ctx = o});
        o->agent->env->ops->timer_start(o->agent->env, &o->acts, 0);
    }
    return all;
}

/* OB2, OB3 */
static const char *unrest_of(const struct observer *o, struct tree *truth)
{
    if (o->stage != STAGE_IDLE)
        return "a watched program has not finished its action";
    if (o->stale || !read_tree(o, truth) || truth->count != o->tree.count)
        return "a watcher's tree is not the volume's";
    for (const struct item *item = truth->items; item < truth->items + truth->count; item++) {
        const struct item *own = find(&o->tree, item->path);
        const struct heard *heard = hash_find(&o->heard, heard_shape, &item->ino);
        if (!own || own->ino != item->ino)
            return "a watcher's tree is not the volume's";
        if (heard && heard->awaits_close)
            return "a watcher has not heard of a file's close";
    }
    return NULL;
}

const char *observers_unrest(struct observers *all)
{
    struct tree truth = {0};
    const char *why = NULL;
    for (uint32_t i = 0; all && i < all->count && !why; i++)
        why = unrest_of(&all->list[i], &truth);
    free(truth.items);
    return why;
}

void observers_stop(struct observers *all)
{
    for (uint32_t i = 0; all && i < all->count; i++) {
        struct observer *o = &all->list[i];
        o->agent->env->ops->timer_stop(o->agent->env, &o->reads);
        o->agent->env->ops->timer_stop(o->agent->env, &o->acts);
        watcher_free(o->watcher);
        o->watcher = NULL;
    }
}

void observers_free(struct observers *all)
{
    for (uint32_t i = 0; all && i < all->count; i++) {
        request_abandon(&all->list[i].request);
        hash_free(&all->list[i].heard);
        free(all->list[i].tree.items);
    }
    free(all);
}
