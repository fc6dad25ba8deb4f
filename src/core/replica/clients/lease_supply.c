/* SPDX-License-Identifier: MIT
 *
 * lease_supply.c: what goes with an answer for its agent to keep, and the leases on it. The law is
 * in client_leases.c: H5 and H6.
 */
#include "core/fs/inode.h"
#include "core/replica/clients/block_map.h"
#include "core/replica/clients/extras.h"
#include "core/replica/clients/private.h"

#define SUPPLY_MAX (512u << 10)
#define NAMES_MOST 1000u

static bool is_vain(const struct call *call)
{
    return call->request.op.code == FS_LOOKUP && call->request.err == ERR_NOENT;
}

/* A list of attributes would bring values that the client may not ask for. */
bool lease_is_plain_read(const struct request *request)
{
    const enum err err = request->err;
    switch (request->op.code) {
    case FS_LOOKUP:
        return err == OK || err == ERR_NOENT;
    case FS_GETXATTR:
        return (err == OK || err == ERR_NODATA) && !confinement_is_own_attribute(request->op.name);
    case FS_GETATTR:
    case FS_ACCESS:
    case FS_OPEN:
    case FS_READLINK:
    case FS_READ:
    case FS_READDIR:
        return err == OK;
    default:
        return false;
    }
}

struct supply {
    struct call *call;
    struct clients *clients;
    struct session *session;
    struct ws_found *objects;
    struct ws_range *ranges;
    uint64_t *inos;
    uint32_t object_count, range_count, ino_count, room;
    uint64_t last, orphan;
    size_t bytes;
    bool leased, full;
    bool others; /* there are objects that the change did not write */
};

bool client_leases_rest(const struct clients *c, uint64_t ino)
{
    const uint32_t place = ino % RESTING;
    return c->leases.resting[place].ino == ino && now_ns(c) < c->leases.resting[place].until;
}

static bool may_grant(struct clients *c, const struct granted *inode, struct session *session)
{
    const struct client_leases *leases = &c->leases;
    if ((inode->wanted && !MUTANT(lease_on_what_is_wanted)) ||
        prepared_bars(c, inode->ino, false)) /* H5; prepared.c, Q2 */
        return false;
    if (client_leases_rest(c, inode->ino))
        return false;
    if (leases->crowded && session->held_grants.count >= leases->share) /* HF1 */
        return false;
    return !session->crowded && !c->lessees.withheld;
}

/* When there are too many, those that were not used for longest are asked back, from time to time:
 * client_leases_tick. */
static void count_leases(struct clients *c, struct session *session)
{
    session->crowded |= session->held_grants.count >= c->leases.most;
    c->leases.crowded |= c->leases.grants.count >= c->leases.most_all;
}

/* `must`: it has answered changes of it already, and nobody else knows of it. */
static bool lease(const struct supply *s, uint64_t ino, bool must)
{
    struct clients *c = s->clients;
    struct session *session = s->session;
    struct granted *inode = grants_need(&c->leases.grants, ino);
    struct grant *grant = grant_find(inode, session);
    if (grant) {
        grant_used(grant);
        return grant->number == 0 || (must && grant->sliced); /* time_slices.c, SL2 */
    }
    count_leases(c, session);
    must &= !(inode->wanted && session->bound.is_bound); /* H5: it could only claim to have */
    bool may = must || (may_grant(c, inode, session) && !write_back_misses(s->call, ino));
    if (may) {
        INVARIANT(!prepared_bars(c, ino, false));                             /* Q2 */
        INVARIANT(must || !inode->wanted || MUTANT(lease_on_what_is_wanted)); /* H5 */
        client_leases_grant(s->call, session, inode);
    }
    grants_leave(&c->leases.grants, inode);
    return may;
}

/* What has no name left will be reclaimed: nobody is to be asked for it then. */
static bool give_up_orphan(struct supply *s)
{
    struct granted *inode = grants_find(&s->clients->leases.grants, s->orphan);
    struct grant *grant = inode ? grant_find(inode, s->session) : NULL;
    if (grant && !grant->number)
        grant_drop(&s->clients->leases.grants, grant);
    return false;
}

static bool is_leased(struct supply *s, uint64_t ino)
{
    if (ino == s->last)
        return s->leased;
    s->last = ino;
    bool gone = ino == s->orphan && !s->call->able;
    s->leased = gone ? give_up_orphan(s)
                     : confined_leases_cover(s->call, ino) && bound_leases_cover(s->call, ino) &&
                           lease(s, ino, s->call->sequence);
    s->full |= !s->leased && s->ino_count == s->room;
    if (!s->leased && !s->full)
        s->inos[s->ino_count++] = ino;
    return s->leased;
}

static bool is_small(uint8_t kind)
{
    return kind == OBJECT_INODE || kind == OBJECT_DIRENT || kind == OBJECT_XATTR;
}

/* Updates and traces are kept under numbers that no inode has. */
static bool is_journal(const struct supply *s, const struct ws_found *object)
{
    return s->clients->lessees.soft && object->key.ino > FS_SNAPSHOTS_INO;
}

static void add(struct supply *s, const struct ws_found *object)
{
    s->bytes += sizeof *object + object->version.value.len;
    s->full |=
        s->object_count == s->room || s->bytes > SUPPLY_MAX || !bound_leases_show(s->call, object);
    if (!s->full)
        s->objects[s->object_count++] = *object;
}

static bool find_orphan(void *ctx, const struct ws_found *object)
{
    struct supply *s = ctx;
    if (object->key.kind == OBJECT_ORPHAN && object->key.ino == 0 && object->version.present)
        s->orphan = object->key.sub;
    return s->orphan == 0;
}

static bool supply_written(void *ctx, const struct ws_found *object)
{
    struct supply *s = ctx;
    uint8_t kind = object->key.kind;
    if (kind == OBJECT_SESSION || kind == OBJECT_ORPHAN || is_journal(s, object))
        return true;
    if (!is_leased(s, object->key.ino) || !is_small(kind))
        return true;
    struct ws_found written = *object;
    written.version.stamp = s->call->request.stamp;
    add(s, &written);
    return true;
}

static bool in_range(const struct supply *s, const struct object_key *key)
{
    for (uint32_t i = 0; i < s->range_count; i++)
        if (s->ranges[i].kind == key->kind && s->ranges[i].ino == key->ino &&
            s->ranges[i].from <= key->sub && key->sub <= s->ranges[i].to)
            return true;
    return false;
}

static bool supply_read(void *ctx, const struct ws_found *object)
{
    struct supply *s = ctx;
    uint8_t kind = object->key.kind;
    if (object->key.ino && kind != OBJECT_SESSION && !is_journal(s, object) &&
        is_leased(s, object->key.ino) && is_small(kind) && !in_range(s, &object->key))
        add(s, object);
    return !s->full;
}

static bool supply_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    struct supply *s = ctx;
    struct ws_range known = {range->key.kind, range->key.ino, range->from, range->to, 0};
    if (s->range_count == WIRE_RANGES_MAX || !is_small(known.kind) || !is_leased(s, known.ino))
        return true;
    if (found->more)
        known.to = found->found[found->count - 1].key.sub;
    for (uint32_t i = 0; i < found->count; i++)
        add(s, &found->found[i]);
    s->ranges[s->range_count++] = known;
    return !s->full;
}

/* This session's lease, if it is the only one on the inode and nobody waits for it. */
static struct grant *only_lease(const struct supply *s, uint64_t ino)
{
    const struct granted *inode = grants_find(&s->clients->leases.grants, ino);
    struct grant *grant = inode ? inode->first : NULL;
    bool alone = grant && !grant->next && grant->session == s->session && !grant->number;
    alone = alone && (grant->exclusive ||
                      (lessees_may_exclude(s->clients, ino) && bound_leases_exclude(s->call, ino)));
    return alone && (!inode->wanted || s->call->sequence) ? grant : NULL;
}

/* All that a change wrote, or nothing; of one that was answered before, whatever may be: its agent
 * relies on it (write_back.c, J1). */
static bool make_exclusive(struct supply *s)
{
    struct clients *c = s->clients;
    bool all = s->object_count > 0 && s->ino_count == 0;
    for (uint32_t i = 0; i < s->object_count; i++)
        all = all && only_lease(s, s->objects[i].key.ino);
    if (!s->call->able || (!all && !s->call->sequence) ||
        ((transactions_gather(c) || c->lessees.withheld) &&
         !bound_has_answered(s->call, s->session)) ||
        !write_back_record(c, s->session))
        return false;
    s->call->recorded = store_last_stamp(c->store);
    for (uint32_t i = 0; i < s->object_count; i++) {
        struct grant *grant = only_lease(s, s->objects[i].key.ino);
        if (grant)
            footprint_add_lease(s->call, grant);
    }
    return all;
}

/* Whoever reads what it alone may change has forgotten that: else it would not ask. */
static bool is_exclusive(const struct supply *s)
{
    bool all = s->call->able && s->object_count > 0 && s->ino_count == 0;
    for (uint32_t i = 0; i < s->object_count && all; i++) {
        const struct grant *grant = only_lease(s, s->objects[i].key.ino);
        all = grant && grant->exclusive;
    }
    for (uint32_t i = 0; i < s->object_count && all; i++)
        all = grant_confirm(only_lease(s, s->objects[i].key.ino), s->call->order);
    return all;
}

/* A directory that was made has no names but those that were written: its agent need not ask for
 * those that it is about to make in it. */
static void supply_made(struct supply *s)
{
    const struct fs_op *op = &s->call->request.op;
    uint64_t ino = s->call->request.result.attr.ino;
    if (op->code == FS_MKDIR && is_leased(s, ino))
        s->ranges[s->range_count++] = (struct ws_range){OBJECT_DIRENT, ino, 0, UINT64_MAX, 0};
}

static bool supply_name(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct supply *s = ctx;
    struct arena *arena = &s->call->request.ws.arena;
    struct bytes value = version->value;
    struct ws_found name = {.key = *key, .version = *version};
    name.version.value.data = arena_copy(arena, value.data, value.len);
    add(s, &name);
    return !s->full;
}

static bool has_few_names(const struct supply *s, uint64_t ino)
{
    struct object_version version;
    struct object_key key = {.kind = OBJECT_INODE, .ino = ino};
    struct inode dir;
    return store_get(s->clients->store, key, STAMP_MAX, &version) == OK && version.present &&
           inode_decode(&s->call->request.ws.arena, ino, version.value, &dir) == OK &&
           dir.entries <= NAMES_MOST;
}

/* Who looks for a name that is not there is about to make it, or looks for the next: the agent is
 * told all names, if they are not too many, and nobody else has wanted the directory lately. */
static void supply_names(struct supply *s)
{
    struct store *store = s->clients->store;
    uint64_t ino = s->call->request.op.ino;
    if (!is_leased(s, ino) || s->range_count == WIRE_RANGES_MAX)
        return;
    const struct grant *grant =
        grant_find(grants_find(&s->clients->leases.grants, ino), s->session);
    if (!grant || !has_few_names(s, ino) || !bound_leases_list(s->call, ino) ||
        now_ns(s->clients) - grant->since < s->clients->timing.failover / FOUGHT_OVER)
        return;
    if (store_scan(store, OBJECT_DIRENT, ino, 0, UINT64_MAX, STAMP_MAX, supply_name, s) == OK)
        s->ranges[s->range_count++] = (struct ws_range){OBJECT_DIRENT, ino, 0, UINT64_MAX, 0};
    else
        s->full = true;
}

static void supply_next(struct supply *s)
{
    struct ws_found next[LEASES_AHEAD];
    uint32_t count = lease_ahead(s->call, s->session, next);
    for (uint32_t i = 0; i < count && s->ino_count == 0; i++)
        if (lease(s, next[i].key.ino, false)) {
            s->others = true;
            add(s, &next[i]);
        }
}

static void supply(struct supply *s, bool committed)
{
    struct workspace *ws = &s->call->request.ws;
    if (committed) {
        ws_each_object(ws, true, find_orphan, s);
        ws_each_object(ws, true, supply_written, s);
        supply_made(s);
        supply_next(s);
    }
    if (s->call->change)
        return;
    ws_each_scan(ws, supply_range, s);
    ws_each_object(ws, false, supply_read, s);
    if (is_vain(s->call))
        supply_names(s);
}

/* It has answered the change, and so has all that this wrote: write_back.c, J1. */
static bool is_known_there(const struct supply *s)
{
    const struct call *call = s->call;
    return call->sequence && s->ino_count == 0 && !s->others && !call->stateless.irregular &&
           !call->bound.has_other_time;
}

static void fill_reply(struct call *call, struct session *session)
{
    INVARIANT(call->phase == CALL_EXECUTING && !call->reason); /* H6 */
    struct clients *c = call->clients;
    struct request *request = &call->request;
    struct arena *arena = &request->ws.arena;
    call->lease.known = true;
    if (call->change && request->err != OK)
        return; /* nothing was done */
    const bool extras = extras_allowed(call);
    struct scan *scan = extras ? prefetch_observe(call, session) : NULL;
    if (extras)
        time_slices_note_change(call);
    struct supply s = {.call = call, .clients = c, .session = session};
    s.room =
        request->ws.object_count < WIRE_OBJECTS_MAX ? request->ws.object_count : WIRE_OBJECTS_MAX;
    if (is_vain(call))
        s.room += NAMES_MOST;
    if (call->request.op.code == FS_UNLINK)
        s.room += LEASES_AHEAD;
    s.objects = arena_alloc(arena, sizeof *s.objects * s.room);
    s.inos = arena_alloc(arena, sizeof *s.inos * s.room);
    s.ranges = arena_alloc(arena, sizeof *s.ranges * WIRE_RANGES_MAX);
    supply(&s, request->err == OK && stamp_less(STAMP_ZERO, request->stamp));
    call->lease =
        (struct message_lease){.known = !s.full, .salt = replica_volume(c->replica)->salt};
    if (s.full)
        return;
    call->lease.exclusive = call->change ? make_exclusive(&s) : is_exclusive(&s);
    if (is_known_there(&s)) {
        call->lease.known = false;
        return;
    }
    call->lease.objects = s.objects;
    call->lease.object_count = s.object_count;
    call->lease.ranges = s.ranges;
    call->lease.range_count = s.range_count;
    call->inos = s.inos;
    call->ino_count = s.ino_count;
    if (call->change)
        call->lease.block_map = block_map_for(call);
    if (extras)
        prefetch_note_names(call, session);
    if (extras && !time_slice_supply(call, session) && scan)
        prefetch_supply(call, session, scan);
}

void client_leases_supply(struct call *call, struct session *session)
{
    fill_reply(call, session);
    call->lease.epoch = session->epoch;
    client_leases_asked(call->clients);
    const bool excludes = call->sequence || call->lease.exclusive ||
                          (call->lease.prefetch && call->lease.prefetch->exclusive_count);
    if (excludes && footprint_record(call->clients, session, &call->recorded) != OK) { /* FP1 */
        call->lease.exclusive = false;
        call->lease.prefetch = NULL;
    }
}
