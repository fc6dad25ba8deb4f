/* SPDX-License-Identifier: MIT
 *
 * asked.c: what the parts that all schemes share ask: each replica leads, for its own clients, and
 * nobody else has a say in what it answers.
 */
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/optimistic/orderer.h"

static const struct lazy *seen(const struct group *group)
{
    return lazy_of((struct group *)(uintptr_t)group);
}

static bool takes_part(const struct group *group)
{
    return seen(group)->serves;
}

static bool leads(const struct group *group)
{
    return takes_part(group) && orderer_leads(seen(group)->orderer);
}

/* LZ4 */
static bool serves(const struct group *group)
{
    const struct lazy *l = seen(group);
    return l->serves && !l->broken && journal_is_settled(l->journal) &&
           orderer_serves(l->orderer) && rebuild_keeps_clients(l);
}

static bool merges(const struct group *group)
{
    const struct lazy *l = seen(group);
    return l->serves && !l->broken && !journal_is_settled(l->journal);
}

static uint64_t serves_for(const struct group *group)
{
    return serves(group) ? seen(group)->timing.failover : 0;
}

static bool never(const struct group *group)
{
    (void)group;
    return false;
}

static bool knows_leader(const struct group *group)
{
    return takes_part(group) && orderer_follows(seen(group)->orderer);
}

static bool has_room(const struct group *group)
{
    return !seen(group)->space.since_ns;
}

/* The size does not limit a salvage, which would crawl if each of its writes waited for a trim. */
static bool goes_ahead(struct group *group, uint32_t from, const struct fs_op *op)
{
    struct lazy *l = lazy_of(group);
    return rebuild_is_salvage(l, from, op) && !store_may_grow(l->store, 1);
}

static void tell_room(struct group *group, struct message *m)
{
    struct env_space here;
    store_left(lazy_of(group)->store, &here);
    m->terms.space = (struct message_space){.total = here.total, .left = here.available};
}

static void recorded(struct group *group)
{
    lazy_sync(lazy_of(group));
}

/* What is answered is on the disk. */
static void awaits(struct group *group, struct stamp need, bool durable, bool told)
{
    struct lazy *l = lazy_of(group);
    (void)durable;
    (void)told;
    if (stamp_less(group->committed, need))
        lazy_sync(l);
    gossip_pump(l);
}

static bool confirms(struct group *group, uint64_t since)
{
    (void)group;
    (void)since;
    return true;
}

static enum err gather(struct group *group, struct replica_barrier *barrier,
                       struct barrier_sites *out)
{
    return peer_barrier_gather(lazy_of(group), barrier, out);
}

static bool expects_snapshot(struct group *group)
{
    return lazy_snapshots_hasten(lazy_of(group));
}

/* For the client to show to whichever replica it asks next. An answer leaves when all that it rests
 * on is on the disk; what is not there yet may be lost, and then the client would look for it in
 * vain. */
static struct bytes past(struct group *group)
{
    struct lazy *l = lazy_of(group);
    const struct past *past = &l->durable_past;
    size_t room = PAST_BYTES(past->count);
    arena_reset(&l->told); /* that of the group is for the message around it */
    struct cursor c = cursor_over(arena_alloc(&l->told, room), room);
    struct bytes bytes = {c.at, room};
    put_past(&c, past);
    return bytes;
}

static bool parted(const struct group *group)
{
    return orderer_parted(seen(group)->orderer);
}

static uint64_t undone(const struct group *group)
{
    struct journal_status status;
    journal_status(seen(group)->journal, &status);
    return status.fates[APART_UNDONE] + status.fates[APART_SPARED];
}

static void store_broke(struct group *group, enum err err)
{
    lazy_broke(lazy_of(group), err);
}

static void resign(struct group *group)
{
    (void)group; /* there is nobody in its place */
}

const struct group_ops lazy_group = {
    .leads = leads,
    .serves = serves,
    .serves_for = serves_for,
    .answers_reads = never,
    .knows_leader = knows_leader,
    .has_room = has_room,
    .goes_ahead = goes_ahead,
    .tell_room = tell_room,
    .recorded = recorded,
    .awaits = awaits,
    .confirms = confirms,
    .expects_snapshot = expects_snapshot,
    .gather = gather,
    .past = past,
    .merges = merges,
    .parted = parted,
    .undone = undone,
    .broke = store_broke,
    .resign = resign,
};

/* --- repair: a replica that has no copy of the volume gets one --- */

static bool has_copy(const struct group *group, uint32_t node)
{
    (void)group;
    (void)node;
    return true;
}

static bool may_copy_from(const struct group *group, uint32_t node)
{
    const struct lazy *l = seen(group);
    return !l->serves && !l->broken && node == l->donor;
}

static bool gives(const struct group *group)
{
    return takes_part(group) && !rebuild_isolates(seen(group));
}

static bool sent_all(struct group *group, uint32_t node)
{
    (void)group;
    (void)node;
    return false;
}

static void gave(struct group *group, uint32_t node, uint64_t bytes, uint32_t objects)
{
    (void)group;
    (void)node;
    (void)bytes;
    (void)objects;
}

static void adopted(struct group *group)
{
    lazy_sync(lazy_of(group));
}

static void now_whole(struct group *group, bool whole)
{
    lazy_set_whole(lazy_of(group), whole);
}

static void copied(struct group *group)
{
    begin_anew(lazy_of(group));
}

const struct repair_ops lazy_repair = {
    .takes_part = takes_part,
    .gives = gives,
    .has_copy = has_copy,
    .may_copy_from = may_copy_from,
    .sent_all = sent_all,
    .gives_log = never,
    .gave = gave,
    .adopted = adopted,
    .set_whole = now_whole,
    .copied = copied,
};
