/* SPDX-License-Identifier: MIT
 *
 * prefetch.c: a tree costs a few round trips, not one for each entry.
 *
 * The primary sees a client's cache misses. Several in a row form a *scan*, and the reply to the
 * next one carries the entries that follow in depth-first order: under read leases for a scan of
 * reads, and under exclusive leases for a scan of changes. As in read-ahead, the window grows.
 *
 * Invariants
 *   PF1  A scan stays below the lowest directory that holds all its misses, and enters
 *        subdirectories only after misses in two directories.
 *   PF2  The window is GAIN times the evidence, and WINDOW_MAX inodes at most. Beyond the first few
 *        misses, only changes that used a prefetched lease are evidence for more exclusive leases.
 *   PF3  No reply waits for a recall on behalf of prefetching. Conflicting leases are recalled two
 *        windows ahead, unless they were granted since the scan began: those are in use.
 *   PF4  Prefetching yields. It skips inodes that are wanted (H5) or contended, and stops while
 *        changes wait for the log, or data for the client's link. A scan pauses when one of its
 *        leases is recalled, and when it finds nothing.
 *   PF5  A lookup that enters a large directory gets no prefetch. A scan misses there again, and
 *        random access does not.
 *   PF6  Others wait for the exclusive leases of a silent client, and unrelated programs can look
 *        like one scan. So a scan of changes does not span the volume's root, nor, for a while, a
 *        directory in which many of its leases went unused.
 */
#include "core/replica/clients/prefetch.h"

#include <string.h>

#include "core/fs/dir.h"
#include "core/replica/clients/extras.h"
#include "core/replica/clients/private.h"

#define WINDOW_MAX 512u
#define GAIN       8u
#define BARRED_FOR 300u         /* times timing.failover */
#define VISITS     4u           /* names that are examined for each place in the window */
#define IN_VAIN    64u          /* of them, without a find, pause a scan */
#define LARGE_DIR  128u         /* entries */
#define DEPTH_MAX  32u          /* directories that are climbed */
#define QUEUED_MAX (256u << 10) /* bytes on their way to the client */

/* Evidence */
#define OF_LISTING      16u
#define OF_LOOKUP       2u
#define READS_LEAST     24u
#define CHANGES_LEAST   3u
#define HITS_PER_UNUSED 8u
#define AFTER_ASCENT    16u /* at most, when a scan has left its subtree */
#define EVIDENCE_MAX    (WINDOW_MAX / GAIN)

/* --- recognising a scan --- */

static struct tree_position position_of(const struct call *call, uint64_t dir, struct bytes name)
{
    return (struct tree_position){dir, name_hash(replica_volume(call->clients->replica), name)};
}

static uint64_t bucket_of(uint64_t cookie)
{
    return cookie & ~(uint64_t)(DIR_SLOTS - 1);
}

static void note_name(const struct call *call, const struct session *session, uint64_t ino,
                      struct tree_position name)
{
    struct grant *grant = extras_grant(call->clients, session, ino);
    if (grant)
        grant->name = name;
}

/* A file's inode does not name its directory, and a change of it names only the inode. */
void prefetch_note_names(const struct call *call, const struct session *session)
{
    const struct fs_op *op = &call->request.op;
    const struct fs_result *result = &call->request.result;
    if (call->request.err != OK)
        return;
    if (op->code == FS_LOOKUP && !name_is_dot(op->name) && !name_is_up(op->name))
        note_name(call, session, result->attr.ino, position_of(call, op->ino, op->name));
    for (uint32_t i = 0; op->code == FS_READDIR && i < result->entry_count; i++) {
        const struct fs_entry *entry = &result->entries[i];
        if (entry->cookie >= DIR_FIRST)
            note_name(call, session, entry->attr.ino,
                      (struct tree_position){op->ino, bucket_of(entry->cookie)});
    }
}

/* Where in the tree the call works; dir 0: that is unknown, or no sign of a scan. */
static struct tree_position locate(const struct call *call, const struct session *session)
{
    const struct fs_op *op = &call->request.op;
    const struct grant *grant = extras_grant(call->clients, session, op->ino);
    const struct tree_position inside = {op->ino, 0}, none = {0, 0};
    const bool is_dir = (call->request.result.attr.mode & FS_TYPE) == FS_DIR;
    switch (op->code) {
    case FS_READDIR:
        return op->offset && call->request.result.end
                   ? none
                   : (struct tree_position){op->ino, bucket_of(op->offset)};
    case FS_LOOKUP: /* directories on the path to a tree do not belong to its scan */
        return is_dir ? none : position_of(call, op->ino, op->name);
    case FS_UNLINK:
    case FS_RMDIR:
        return position_of(call, op->ino, op->name);
    case FS_RENAME:
        return position_of(call, op->ino2, op->name2);
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
        return inside;
    case FS_SETATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
    case FS_WRITE:
        if (is_dir)
            return inside;
        return grant ? grant->name : none;
    default:
        return none;
    }
}

/* 0: it has none. */
static uint64_t parent_of(struct call *call, uint64_t dir)
{
    struct inode inode;
    return dir != FS_ROOT_INO && extras_read_directory(call, dir, &inode) ? inode.parent : 0;
}

/* 0: none was found. */
static uint64_t common_ancestor(struct call *call, uint64_t root, uint64_t dir)
{
    uint64_t path[DEPTH_MAX];
    uint32_t depth = 0;
    for (; dir && depth < DEPTH_MAX; dir = parent_of(call, dir)) {
        if (dir == root)
            return root;
        path[depth++] = dir;
    }
    for (uint32_t climbed = 0; root && climbed < DEPTH_MAX; climbed++, root = parent_of(call, root))
        for (uint32_t i = 0; i < depth; i++)
            if (path[i] == root)
                return root;
    return 0;
}

static void add_evidence(struct scan *scan, uint32_t more)
{
    scan->evidence = scan->evidence + more < EVIDENCE_MAX ? scan->evidence + more : EVIDENCE_MAX;
}

/* PF6 */
static bool is_barred(const struct prefetching *prefetching, uint64_t dir, uint64_t now)
{
    for (uint32_t i = 0; i < BARRED_ROOTS; i++)
        if (prefetching->barred[i].dir == dir && now < prefetching->barred[i].until_ns)
            return true;
    return dir == FS_ROOT_INO;
}

void prefetch_unused(const struct clients *c, struct session *session, uint32_t count)
{
    struct prefetching *p = &session->prefetching;
    const bool runs = p->changes.root && now_ns(c) - p->changes.active_ns <= c->timing.failover / 2;
    if (runs && p->changes.recursive && count > p->hits / HITS_PER_UNUSED) {
        memmove(p->barred + 1, p->barred, sizeof p->barred - sizeof *p->barred);
        p->barred[0].dir = p->changes.root;
        p->barred[0].until_ns = now_ns(c) + BARRED_FOR * c->timing.failover;
        p->changes.root = 0;
    }
    if (count)
        p->hits = 0;
}

/* PF1. False: the miss begins a scan, or has left its subtree, as the last step of `rm -r` does. */
static bool follow(struct call *call, struct session *session, struct scan *scan,
                   struct tree_position miss)
{
    const uint64_t now = now_ns(call->clients), before = scan->root;
    if (before && miss.dir != scan->last.dir) {
        scan->root = common_ancestor(call, before, miss.dir);
        scan->recursive = true;
        if (call->change && is_barred(&session->prefetching, scan->root, now))
            scan->root = 0;
    }
    if (!scan->root)
        *scan = (struct scan){
            .number = ++session->prefetching.scans, .root = miss.dir, .began_ns = now};
    if (scan->root != before && scan->evidence > AFTER_ASCENT)
        scan->evidence = AFTER_ASCENT;
    scan->last = miss;
    scan->active_ns = now;
    return scan->root == before;
}

struct writes {
    const struct call *call;
    const struct session *session;
    bool missed;   /* it lacked an exclusive lease */
    uint32_t hits; /* inodes on which it had a prefetched one */
};

static bool classify(void *ctx, const struct ws_found *object)
{
    struct writes *writes = ctx;
    if (object->key.kind != OBJECT_INODE || batch_makes(writes->call, object->key.ino))
        return true;
    const struct grant *grant =
        extras_grant(writes->call->clients, writes->session, object->key.ino);
    writes->missed |= !grant || !grant->exclusive;
    writes->hits += grant && grant->exclusive && grant->prefetched;
    return true;
}

/* PF2. True: the program has waited for this change, for lack of a lease. */
static bool observe_change(struct call *call, struct session *session, struct scan *scan)
{
    struct writes writes = {.call = call, .session = session};
    ws_each_object(&call->request.ws, true, classify, &writes);
    /* One hit for each change of its batch, at most. */
    for (const struct call *one = call; one && writes.hits; one = batch_next(one), writes.hits--) {
        session->prefetching.hits++;
        add_evidence(scan, 1);
        scan->active_ns = now_ns(call->clients);
    }
    return writes.missed && call->able && !call->sequence;
}

/* PF5 */
static bool enters_large_directory(struct call *call, uint64_t last_dir)
{
    const struct fs_op *op = &call->request.op;
    struct inode dir;
    return op->code == FS_LOOKUP && op->ino != last_dir &&
           extras_read_directory(call, op->ino, &dir) && dir.entries >= LARGE_DIR;
}

struct scan *prefetch_observe(struct call *call, struct session *session)
{
    struct clients *c = call->clients;
    struct scan *scan = call->change ? &session->prefetching.changes : &session->prefetching.reads;
    const uint64_t now = now_ns(c);
    if (now - scan->active_ns > c->timing.failover / 2)
        scan->root = 0;
    if (call->request.err != OK || now < scan->paused_until ||
        (call->change && !observe_change(call, session, scan)))
        return NULL;
    const struct tree_position miss = locate(call, session);
    const bool repeats = scan->root && miss.dir == scan->last.dir && miss.hash == scan->last.hash;
    if (!miss.dir || repeats || time_slices_is_shared(c, miss.dir))
        return NULL;
    const uint64_t last_dir = scan->last.dir;
    const bool within = follow(call, session, scan, miss);
    if (call->change)
        add_evidence(scan, scan->evidence < CHANGES_LEAST);
    else
        add_evidence(scan, call->request.op.code == FS_READDIR ? OF_LISTING : OF_LOOKUP);
    const bool due = within && scan->evidence >= (call->change ? CHANGES_LEAST : READS_LEAST);
    return due && !enters_large_directory(call, last_dir) ? scan : NULL;
}

/* PF4 */
void prefetch_back_off(const struct clients *c, const struct grant *grant)
{
    struct prefetching *prefetching = &grant->session->prefetching;
    struct scan *scan = grant->exclusive ? &prefetching->changes : &prefetching->reads;
    INVARIANT(grant->prefetched && !grant->number);
    if (!grant->session->crowded)
        *scan = (struct scan){.paused_until = now_ns(c) + c->timing.heartbeat};
}

/* --- walking ahead of it --- */

struct walk {
    struct extras extras;
    const struct scan *scan;
    bool exclusive;
    uint32_t window;
    uint32_t found;    /* inodes that the client lacked: supplied, or to be supplied later */
    uint32_t visits;   /* names that may still be examined */
    uint64_t *pending; /* a stack of directories; each has cost a visit */
    uint32_t pending_count;
};

static bool goes_on(const struct walk *walk)
{
    return walk->visits > 0 && walk->found < 2 * walk->window;
}

/* PF3 */
static bool is_in_use(const struct walk *walk, const struct granted *inode)
{
    const struct clients *c = walk->extras.call->clients;
    for (const struct grant *grant = inode->first; grant; grant = grant->next) {
        const uint64_t age = now_ns(c) - grant->since;
        const bool recent =
            grant->since > walk->scan->began_ns || age < c->timing.failover / FOUGHT_OVER;
        const bool overdue = age > c->timing.heartbeat;
        if (grant->session != walk->extras.session && (grant->number ? overdue : recent))
            return true;
    }
    return false;
}

static void visit(struct walk *walk, uint64_t ino, struct tree_position name)
{
    struct clients *c = walk->extras.call->clients;
    const struct granted *inode = grants_find(&c->leases.grants, ino);
    struct grant *grant = extras_grant(c, walk->extras.session, ino);
    if (grant && (walk->exclusive ? grant->exclusive : grant->supplied_in >= walk->scan->number))
        return;
    if ((inode && inode->wanted) || client_leases_rest(c, ino) || time_slices_is_shared(c, ino))
        return; /* PF4 */
    if (walk->exclusive && !bound_leases_exclude(walk->extras.call, ino))
        return;
    if (inode && extras_conflict(&walk->extras, ino, walk->exclusive)) {
        if (is_in_use(walk, inode))
            return;
        client_leases_ask_ahead(c, walk->extras.session, ino);
    } else if (walk->found < walk->window) {
        grant = extras_add_inode(&walk->extras, ino, walk->exclusive);
        if (!grant)
            return;
        grant->supplied_in = walk->extras.session->prefetching.scans;
        grant->name = name;
        paths_note_supplied(walk->extras.call, ino, name);
    }
    walk->found++;
}

static void supply_names(struct walk *walk, const struct buckets *buckets)
{
    struct session *session = walk->extras.session;
    struct grant *grant = extras_grant(walk->extras.call->clients, session, buckets->range.ino);
    if (!grant || grant->listed_in >= walk->scan->number || walk->found >= walk->window)
        return;
    if (extras_add_names(&walk->extras, buckets) && buckets->range.from == 0 &&
        buckets->range.to == UINT64_MAX)
        grant->listed_in = session->prefetching.scans;
}

static void reverse(uint64_t *items, uint32_t count)
{
    for (uint32_t i = 0; i < count / 2; i++) {
        const uint64_t item = items[i];
        items[i] = items[count - 1 - i];
        items[count - 1 - i] = item;
    }
}

/* A listing needs the inodes of all entries, so they come before any subdirectory's. */
static void walk_directory(struct walk *walk, struct tree_position from, uint64_t except)
{
    struct call *call = walk->extras.call;
    const uint32_t bottom = walk->pending_count;
    const uint32_t most = 2 * walk->window < walk->visits ? 2 * walk->window : walk->visits;
    struct buckets buckets;
    struct dir_bucket bucket;
    if (!goes_on(walk) || !extras_read_names(call, from, most, &buckets))
        return;
    supply_names(walk, &buckets);
    for (uint32_t i = 0; i < buckets.count && goes_on(walk); i++) {
        if (bucket_decode(&call->request.ws.arena, buckets.found[i].version.value, &bucket) != OK)
            break;
        for (uint32_t k = 0; k < bucket.count && goes_on(walk); k++, walk->visits--) {
            const struct dir_entry *entry = &bucket.entries[k];
            if (!walk->exclusive || entry->type != FS_DIR || walk->scan->recursive)
                visit(walk, entry->ino, (struct tree_position){from.dir, buckets.found[i].key.sub});
            if (entry->type == FS_DIR && entry->ino != except && walk->scan->recursive)
                walk->pending[walk->pending_count++] = entry->ino;
        }
    }
    INVARIANT(walk->pending_count + walk->visits <= VISITS * walk->window);
    reverse(walk->pending + bottom, walk->pending_count - bottom);
}

static void walk_subtree(struct walk *walk, struct tree_position from, uint64_t except)
{
    walk_directory(walk, from, except);
    while (walk->pending_count && goes_on(walk))
        walk_directory(walk, (struct tree_position){walk->pending[--walk->pending_count], 0}, 0);
}

/* Many programs sort the names. So a directory that is small beside the window is taken whole. */
static struct tree_position start_in(const struct walk *walk, struct tree_position at)
{
    struct inode dir;
    if (extras_read_directory(walk->extras.call, at.dir, &dir) && dir.entries <= walk->window / 2)
        at.hash = 0;
    return at;
}

/* The directory of the last miss, and then what follows it in each ancestor. */
static void walk_outwards(struct walk *walk)
{
    struct call *call = walk->extras.call;
    uint64_t dir = walk->scan->last.dir;
    walk_subtree(walk, start_in(walk, walk->scan->last), 0);
    for (uint32_t i = 0; i < DEPTH_MAX && dir != walk->scan->root && goes_on(walk); i++) {
        const struct grant *grant = extras_grant(call->clients, walk->extras.session, dir);
        const struct tree_position first = {parent_of(call, dir), 0};
        if (!first.dir)
            return;
        walk_subtree(walk, grant && grant->name.dir == first.dir ? grant->name : first, dir);
        dir = first.dir;
    }
    if (walk->scan->recursive) /* the program's order may be another */
        walk_subtree(walk, (struct tree_position){walk->scan->root, 0}, 0);
}

void prefetch_supply(struct call *call, struct session *session, struct scan *scan)
{
    struct clients *c = call->clients;
    const struct net_flow link = net_flow_of(c->group->net, call->from);
    const uint32_t window = GAIN * scan->evidence;
    struct walk walk = {.extras = {.call = call, .session = session},
                        .scan = scan,
                        .exclusive = call->change,
                        .window = window,
                        .visits = VISITS * window};
    INVARIANT(window <= WINDOW_MAX); /* PF2 */
    if (c->held.first || link.sent > link.arrived + QUEUED_MAX ||
        (walk.exclusive && !extras_prepare_exclusive(&walk.extras)))
        return; /* PF4 */
    walk.pending = arena_alloc(&call->request.ws.arena, sizeof *walk.pending * walk.visits);
    walk_outwards(&walk);
    client_leases_asked(c);
    if (walk.extras.object_count || walk.extras.range_count)
        extras_attach(&walk.extras);
    if (!walk.found && VISITS * window - walk.visits > IN_VAIN)
        scan->paused_until = now_ns(c) + c->timing.heartbeat / 4;
}
