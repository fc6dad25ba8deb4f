/* SPDX-License-Identifier: MIT
 *
 * closed_list.c: what a file held before, the latest first: a listing of FS_VERSIONS_INO, which is
 * no inode, for the file `ino2`. Old versions of its inode tell.
 *
 * Law
 *   VL1  Where closing a file makes a version (fs/closed.h), each of these is listed once, as long
 *       as the store has it; and what has been written since the last one.
 *   VL2  What nobody has closed is a version when the file held it for a second at least, or in a
 *       snapshot; of a file that has numbers for a minute: less belongs to the making of the next.
 *   VL3  An entry names a state in which the file can be read, and holds just that.
 *   VL4  Where the volume cannot be read any more, versions of the file follow that stay for their
 *        number: store/numbered.c.
 *
 * Each request looks at some states and says where the next goes on, so others do not wait for it:
 * state_time, `listed` and attr.ino, which becomes ino2.
 */
#include "core/fs/closed.h"
#include "core/fs/perm.h"
#include "core/fs/snapshots.h"
#include "core/fs/version.h"
#include "core/replica/clients/private.h"
#include "core/wire/listings.h"

#define MOST      1024u /* entries in one answer */
#define STEPS     1000u /* states that one request looks at */
#define PAUSE_NS  UINT64_C(1000000000)
#define MINUTE_NS UINT64_C(60000000000)
#define LISTED    1u /* listing.until: what is there is listed already */

struct state {
    struct stamp since;
    bool there;
    struct inode inode;
};

struct listing {
    struct store *store;
    struct fs_call call; /* who asks */
    uint64_t ino, limit; /* greater numbers are of others */
    uint64_t until;      /* when what is there at `at` was replaced; wall clock */
    struct stamp at;     /* ZERO: there is nothing earlier */
    struct fs_entry *entries;
    uint32_t count, most, steps;
    struct store_pin pin; /* VL4 */
    bool pinned;
};

/* --- states --- */

static bool note_latest(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct stamp *at = ctx; /* [0]: before that one; [1]: found */
    (void)key;
    if (stamp_less(version->stamp, at[0]) && stamp_less(at[1], version->stamp))
        at[1] = version->stamp;
    return true;
}

/* VL4. While it is pinned, the file can be read there. */
static void hold(struct listing *l, struct stamp at)
{
    if (l->pinned)
        store_unpin(l->store, &l->pin);
    store_pin(l->store, at, &l->pin);
    l->pinned = true;
}

/* The latest moment before `stamp` of a version that stays for its number; ZERO: there is none. */
static struct stamp numbered_before(const struct listing *l, struct stamp stamp)
{
    struct stamp moments[NUMBERED_MOST];
    uint32_t count = store_numbered(l->store, l->ino, moments);
    for (uint32_t i = 0; i < count; i++)
        if (stamp_less(moments[i], stamp))
            return moments[i];
    return STAMP_ZERO;
}

/* The last moment before that can be read: where the store keeps no versions, that of a snapshot,
 * or of a number. */
static struct stamp moment_before(struct listing *l, struct stamp stamp)
{
    struct stamp before = {.time = stamp.time - 1, .node = UINT32_MAX};
    struct stamp found[2] = {stamp, STAMP_ZERO};
    if (stamp.time == 0 || store_readable(l->store, before))
        return stamp.time ? before : STAMP_ZERO;
    store_scan(l->store, OBJECT_ORPHAN, OBJECT_SNAPSHOTS, 0, UINT64_MAX, STAMP_MAX, note_latest,
               found);
    struct stamp snapshot = store_readable(l->store, found[1]) ? found[1] : STAMP_ZERO;
    struct stamp numbered = numbered_before(l, stamp);
    if (!stamp_less(snapshot, numbered))
        return snapshot;
    hold(l, numbered);
    return numbered;
}

/* False: it cannot be read. */
static bool state_at(struct listing *l, struct state *out)
{
    struct object_version version;
    *out = (struct state){.there = false};
    l->steps++;
    if (l->at.time == 0 || store_get(l->store, key_inode(l->ino), l->at, &version) != OK)
        return false;
    out->since = version.stamp;
    out->there = version.present &&
                 inode_decode(&l->call.ws->arena, l->ino, version.value, &out->inode) == OK &&
                 inode_is_file(&out->inode);
    return version.stamp.time != 0;
}

static bool same_contents(const struct state *a, const struct state *b)
{
    if (!a->there || !b->there)
        return false;
    const struct fs_attr first = inode_attr(&a->inode), second = inode_attr(&b->inode);
    return fs_same_contents(&first, &second);
}

static bool same_number(const struct state *a, const struct state *b)
{
    return a->there && b->there && a->inode.closed.number == b->inode.closed.number;
}

/* --- which are versions --- */

static bool written_since(const struct state *state)
{
    return state->inode.mtime > state->inode.closed.at;
}

/* VL1; of the earliest that is kept nobody knows what was before. */
static bool was_closed(const struct listing *l, const struct state *state,
                       const struct state *before)
{
    return state->inode.closed.number && state->inode.closed.number <= l->limit &&
           !same_number(state, before) && (before->since.time || !written_since(state));
}

/* VL2 */
static bool has_stood(const struct listing *l, const struct state *state,
                      const struct state *before)
{
    uint64_t number = state->inode.closed.number;
    uint64_t pause = number || l->limit != UINT64_MAX ? MINUTE_NS : PAUSE_NS;
    bool earliest = before->since.time == 0;
    bool open = !number || same_number(state, before) || (earliest && written_since(state));
    return open && number <= l->limit && !same_contents(state, before) && state->inode.nlink &&
           l->until >= stamp_wall_ns(state->since) + pause;
}

static void add(struct listing *l, const struct state *state, struct stamp at, bool numbered)
{
    const struct inode_closed *closed = &state->inode.closed;
    const struct version_entry found = {
        .machine = numbered && closed->by.len ? closed->by : bytes_from("?"),
        .number = numbered ? closed->number : 0,
        .base = numbered ? closed->began : 0,
        .made_ns = numbered ? (uint64_t)closed->at : stamp_wall_ns(state->since),
        .state_time = at.time,
        .attr = inode_attr(&state->inode)};
    l->entries[l->count] = version_entry_encode(&found, l->count + 1);
    l->count++;
}

static bool may_read(const struct listing *l, const struct state *state)
{
    return state->there && perm_use(&l->call, &state->inode, PERM_R) == OK;
}

/* What has been written since the last version is none yet. */
static void add_open(struct listing *l, const struct state *state)
{
    if (!may_read(l, state) || !state->inode.closed.number || !written_since(state))
        return;
    add(l, state, l->at, false);
    l->until = LISTED;
}

/* --- all of it --- */

/* From `state` to the one before it, which may be another inode's: V3 of fs/closed.h. */
static bool step_back(struct listing *l, struct state *state)
{
    struct stamp at = l->at;
    struct state before;
    const struct inode_closed *closed = &state->inode.closed;
    uint64_t since = stamp_wall_ns(state->since);
    l->at = moment_before(l, state->since);
    bool more = state_at(l, &before);
    bool numbered = was_closed(l, state, &before);
    if (may_read(l, state) && (numbered || has_stood(l, state, &before)))
        add(l, state, at, numbered);
    bool made = state->there && closed->number && !same_number(state, &before);
    if (!same_contents(state, &before))
        l->until = since;
    else if (made)
        l->until = LISTED;
    if (made && closed->before) {
        l->ino = closed->before;
        l->limit = closed->number - 1;
        l->until = since;
        if (!store_readable(l->store, l->at))
            l->at = moment_before(l, state->since);
        more = l->limit && state_at(l, &before);
    } else if (made && closed->number == 1) {
        l->limit = 1; /* earlier states have no number */
    }
    *state = before;
    return more;
}

static void look_back(struct listing *l, bool first)
{
    struct state state;
    bool more = state_at(l, &state);
    if (first)
        add_open(l, &state);
    while (more && l->count < l->most && l->steps < STEPS)
        more = step_back(l, &state);
    if (!more)
        l->at = STAMP_ZERO;
}

static struct stamp moment_of(struct listing *l, uint64_t time)
{
    struct stamp at = {.time = time, .node = UINT32_MAX}, numbered;
    if (time == 0)
        return store_last_stamp(l->store);
    if (store_readable(l->store, at) || store_snapshot_at(l->store, time, &at))
        return at;
    numbered = numbered_before(l, at);
    if (numbered.time == time)
        hold(l, at = numbered);
    return at;
}

bool closed_list_takes(struct call *call)
{
    struct clients *c = call->clients;
    struct request *request = &call->request;
    const struct fs_op *op = &request->op;
    if (op->ino != FS_VERSIONS_INO || op->code != FS_READDIR)
        return false;
    struct listing l = {.store = c->store,
                        .call = {.ws = &request->ws,
                                 .volume = replica_volume(c->replica),
                                 .op = op,
                                 .result = &request->result},
                        .ino = op->ino2,
                        .limit = op->listed.limit ? op->listed.limit : UINT64_MAX,
                        .until = op->listed.until_ns ? op->listed.until_ns
                                                     : c->env->ops->wall_ns(c->env) + PAUSE_NS,
                        .most = op->length < MOST ? (uint32_t)op->length : MOST};
    l.entries = ARENA_ARRAY(&request->ws.arena, struct fs_entry, MOST + 1);
    l.at = moment_of(&l, op->state_time);
    look_back(&l, op->state_time == 0);
    if (l.pinned)
        store_unpin(c->store, &l.pin);
    request->result = (struct fs_result){.attr.ino = l.ino,
                                         .listed = {l.limit, l.until},
                                         .entries = l.entries,
                                         .entry_count = l.count,
                                         .state_time = l.at.time,
                                         .end = l.at.time == 0};
    request->seen = store_last_stamp(c->store);
    call_answer_now(call, l.most ? OK : ERR_INVAL);
    return true;
}
