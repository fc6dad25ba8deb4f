/* SPDX-License-Identifier: MIT
 *
 * rebuild.c: see rebuild.h.
 */
#include "core/replica/gossip/rebuild/rebuild.h"

#include "core/replica/clients/serve.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/omitted.h"
#include "core/replica/gossip/optimistic/orderer.h"
#include "core/replica/gossip/rebuild/appends.h"
#include "core/replica/gossip/rebuild/salvage.h"
#include "core/replica/lineage.h"
#include "core/store/replicate.h"

#define HOLD_MAX    5u /* times `failover`: so long the clients of a frozen replica wait for it */
#define BACKOFF_MAX 6u

static bool is_stale(const struct lazy *l)
{
    return l->rebuild.cause == REBUILD_STALE;
}

/* --- the horizon --- */

static bool write_note(struct lazy *l, bool with_horizon)
{
    l->rebuild.noted = with_horizon;
    bool written = lazy_write_note(l) == OK;
    l->rebuild.noted = written == with_horizon;
    return written;
}

void rebuild_start(struct lazy *l)
{
    struct rebuild *r = &l->rebuild;
    r->unconfirmed = true;
    /* A floor after the horizon: 0.2 has used the store since, and has left the note alone. */
    if (r->noted && r->horizon >= journal_past(l->journal)->floor)
        return;
    r->horizon = journal_time(l->journal);
    write_note(l, true);
}

uint64_t rebuild_horizon(const struct lazy *l)
{
    return l->rebuild.unconfirmed ? l->rebuild.horizon : journal_time(l->journal);
}

uint64_t rebuild_limit(const struct lazy *l, uint64_t time)
{
    return l->rebuild.unconfirmed && l->rebuild.horizon < time ? l->rebuild.horizon : time;
}

static void confirmed(struct store_sync *sync, enum err err)
{
    struct lazy *l = OWNER(sync, struct lazy, rebuild.sync);
    l->rebuild.syncing = false;
    l->rebuild.unconfirmed = err != OK || is_stale(l);
    lazy_broke(l, err);
}

/* RB2 */
static void confirm(struct lazy *l)
{
    struct rebuild *r = &l->rebuild;
    bool all = !is_stale(l) && l->group.wanted;
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        all &= l->neighbours[i].confirms;
    if (!all && !r->noted) {
        write_note(l, true);
    } else if (all && write_note(l, false)) {
        r->syncing = true;
        r->sync.done = confirmed;
        store_sync(l->store, &r->sync);
    }
}

/* --- freezing --- */

static uint32_t updates_after_horizon(const struct lazy *l, uint32_t node)
{
    const struct past before = {.floor = l->rebuild.horizon};
    bool omitted = !past_covers(&before, &journal_omitted(l->journal)->clock);
    return journal_lacks(l->journal, &before, node) + omitted;
}

static void freeze(struct lazy *l, uint32_t peer)
{
    struct rebuild *r = &l->rebuild;
    r->stage = REBUILD_SALVAGES;
    r->peer = peer;
    r->frozen_ns = now_ns(l);
    orderer_leave(l->orderer);
    gossip_tell(l, peer, false);
}

static void become_stale(struct lazy *l)
{
    struct rebuild *r = &l->rebuild;
    if (!r->unconfirmed) /* it was taken out of the volume, and has come back */
        r->horizon = journal_past(l->journal)->floor;
    r->cause = REBUILD_STALE;
    r->unconfirmed = true;
    r->stage = REBUILD_WAITS;
    tell(&l->group,
         "this replica is older than the others' logs, as after a restore from a backup: it sends "
         "its %u changes since then, and is rebuilt",
         updates_after_horizon(l, l->group.net->self));
}

/* RB5 */
static bool has_forked(const struct lazy *l, const struct neighbour *n)
{
    return !discarded_is_covered(&n->discarded, journal_past(l->journal)) ||
           journal_fork(l->journal, &n->has, &n->discarded);
}

/* RB6. Else the peer is stale itself. */
static bool can_rebuild(const struct lazy *l, const struct neighbour *n)
{
    return discarded_is_covered(journal_discarded(l->journal), &n->has);
}

void rebuild_heard(struct lazy *l, struct neighbour *n, uint64_t floor, bool echoes)
{
    struct rebuild *r = &l->rebuild;
    if (!l->serves || l->broken || !n->whole)
        return;
    bool behind = floor > rebuild_horizon(l) || has_forked(l, n);
    n->confirms |= echoes && !behind;
    /* The others do not wait for a replica that leaves. */
    if (behind && r->stage == REBUILD_NONE && (r->unconfirmed || !l->leaves))
        become_stale(l);
    if (r->stage == REBUILD_WAITS && now_ns(l) >= r->next_ns && can_rebuild(l, n))
        freeze(l, n->node);
}

void rebuild_from(struct lazy *l, uint32_t peer)
{
    if (l->rebuild.stage != REBUILD_NONE)
        return;
    tell(&l->group,
         "this replica differs from that of node %u, although both have the same updates: it sends "
         "the files that differ, and is rebuilt",
         peer);
    l->rebuild.cause = REBUILD_DIFFERS;
    freeze(l, peer);
}

void rebuild_yield(struct lazy *l, const struct neighbour *n)
{
    struct rebuild *r = &l->rebuild;
    if (r->stage != REBUILD_NONE || now_ns(l) < r->next_ns || rebuild_awaits(l, n) ||
        !can_rebuild(l, n))
        return;
    tell(&l->group,
         "this replica and that of node %u were apart for too long to exchange updates: it sends "
         "the files that it has changed, and is rebuilt by a state transfer",
         n->node);
    r->cause = REBUILD_YIELDS;
    freeze(l, n->node);
}

/* --- salvaging --- */

static void give_up(struct lazy *l, enum err err)
{
    struct rebuild *r = &l->rebuild;
    tell(&l->group,
         "node %u has not accepted the files that only this replica has: %s; they stay here",
         r->peer, err_text(err));
    r->stage = is_stale(l) ? REBUILD_WAITS : REBUILD_NONE;
    r->next_ns = now_ns(l) + (l->timing.failover << r->failures);
    r->failures += r->failures < BACKOFF_MAX;
    orderer_return(l->orderer);
}

/* RB6. `out` has room for PAST_MOST authors. */
static void find_shared(const struct lazy *l, const struct neighbour *peer, struct past *out)
{
    struct journal_status status;
    const uint64_t fork = journal_fork(l->journal, &peer->has, &peer->discarded);
    journal_status(l->journal, &status);
    out->floor = fork && fork <= peer->has.floor ? fork - 1 : peer->has.floor;
    if (is_stale(l) && l->rebuild.horizon < out->floor)
        out->floor = l->rebuild.horizon;
    for (uint32_t i = 0; i < peer->has.count; i++) /* rival decisions have the same author */
        if (peer->has.last[i].node != DECISION_AUTHOR || !status.rivals)
            out->last[out->count++] = peer->has.last[i];
    for (uint32_t i = 0; i < peer->discarded.count; i++)
        if (past_has(&peer->has, peer->discarded.last[i]) &&
            !past_has(out, peer->discarded.last[i]))
            (void)past_add(out, peer->discarded.last[i]); /* else more counts as unshared */
}

/* Sets options->appends. False: the salvage has to wait. */
static bool decide_appends(const struct lazy *l, const struct neighbour *peer,
                           struct salvage_options *options)
{
    enum appends_verdict verdict = appends_verdict(l, peer, options->shared);
    if (verdict == APPENDS_ALLOWED)
        options->appends = appends_identity(l, options->shared);
    return verdict != APPENDS_UNKNOWN || now_ns(l) - l->rebuild.frozen_ns > 2 * l->timing.failover;
}

/* NULL: not yet. */
static struct salvage *begin_salvage(struct lazy *l, const struct neighbour *peer)
{
    const struct rebuild *r = &l->rebuild;
    struct stamp room[PAST_MOST];
    struct past shared = {.last = room};
    struct salvage_options options = {.l = l, .peer = r->peer};
    if (r->cause == REBUILD_DIFFERS)
        return salvage_new(&options);
    find_shared(l, peer, &shared);
    options.shared = &shared;
    options.absorbs = r->cause == REBUILD_YIELDS;
    return decide_appends(l, peer, &options) ? salvage_new(&options) : NULL;
}

/* A stale replica may hold the only copy of another one's update, too. */
static bool has_unshared(const struct lazy *l, const struct neighbour *peer)
{
    struct stamp room[PAST_MOST];
    struct past shared = {.last = room};
    find_shared(l, peer, &shared);
    return !past_covers(&shared, journal_past(l->journal));
}

/* False: it goes on. */
static bool run_salvage(struct lazy *l, enum err *err)
{
    struct rebuild *r = &l->rebuild;
    const struct neighbour *peer = neighbour_find(l, r->peer);
    const bool needs_peer = r->cause == REBUILD_YIELDS || (is_stale(l) && !r->salvage);
    if (needs_peer && (!peer || !peer->whole || !can_rebuild(l, peer))) { /* it is rebuilt too */
        *err = ERR_BUSY;
        return !rebuild_busy(l);
    }
    if (r->cause == REBUILD_YIELDS && !r->salvage && peer->retention.guest != l->group.net->self) {
        *err = ERR_BUSY; /* RT5 of retention.h */
        return now_ns(l) - r->frozen_ns > 2 * l->timing.failover;
    }
    if (!r->salvage)
        r->salvage = begin_salvage(l, peer);
    if (!r->salvage)
        return false;
    script_tick(salvage_script(r->salvage));
    return script_ended(salvage_script(r->salvage), err);
}

static void salvage(struct lazy *l)
{
    struct rebuild *r = &l->rebuild;
    const struct neighbour *peer = neighbour_find(l, r->peer);
    enum err err = OK;
    if (!r->salvage && (work_busy(l) || !journal_is_settled(l->journal)))
        return;
    if (!r->salvage && is_stale(l) && peer && peer->whole && !has_unshared(l, peer)) {
        r->stage = REBUILD_LINGERS;
        r->next_ns = 0;
        return;
    }
    if (!run_salvage(l, &err))
        return;
    if (err == OK && salvage_is_partial(r->salvage) && l->group.guard) {
        tell(&l->group,
             "node %u cannot take all snapshots, attributes and renames of this replica: a copy of "
             "it goes into quarantine",
             r->peer);
        l->group.guard->lineage->diverged = true;
    }
    salvage_free(r->salvage);
    r->salvage = NULL;
    r->stage = REBUILD_LINGERS;
    r->next_ns = now_ns(l) + 2 * l->timing.heartbeat;
    if (err != OK)
        give_up(l, err);
}

/* --- discarding: the next replica manager finds no volume in the store, and asks for a copy --- */

static void discarded(struct store_sync *sync, enum err err)
{
    struct lazy *l = OWNER(sync, struct lazy, rebuild.sync);
    l->rebuild.syncing = false;
    if (!l->broken)
        l->broken = err ? err : ERR_LOG_GONE;
}

static void discard(struct lazy *l)
{
    struct rebuild *r = &l->rebuild;
    tell(&l->group, "node %u has all changes that only this replica had; the rebuild begins",
         r->peer);
    r->stage = REBUILD_DISCARDS;
    l->serves = r->noted = false;
    lazy_set_whole(l, false);
    r->syncing = true;
    r->sync.done = discarded;
    store_sync(l->store, &r->sync);
}

void rebuild_tick(struct lazy *l)
{
    const struct rebuild *r = &l->rebuild;
    if (!l->serves || l->broken || r->syncing)
        return;
    if (r->unconfirmed)
        confirm(l);
    if (r->stage == REBUILD_SALVAGES && !r->syncing)
        salvage(l);
    if (r->stage == REBUILD_LINGERS && now_ns(l) >= r->next_ns && !r->syncing &&
        group_may_overwrite(&l->group))
        discard(l);
}

void rebuild_free(struct lazy *l)
{
    salvage_free(l->rebuild.salvage);
    l->rebuild.salvage = NULL;
}

/* --- what the rest of the replica manager asks --- */

bool rebuild_busy(const struct lazy *l)
{
    const struct rebuild *r = &l->rebuild;
    return r->syncing || (r->salvage && script_busy(salvage_script(r->salvage)));
}

/* A peer lists its discarded updates only once it has heard this replica, and never to one that
 * leaves. */
bool rebuild_awaits(const struct lazy *l, const struct neighbour *n)
{
    return l->rebuild.unconfirmed && (!n->known || (!l->leaves && !n->confirms));
}

bool rebuild_isolates(const struct lazy *l)
{
    return l->rebuild.stage != REBUILD_NONE;
}

bool rebuild_is_frozen(const struct lazy *l)
{
    return l->rebuild.stage >= REBUILD_SALVAGES;
}

bool rebuild_keeps_clients(const struct lazy *l)
{
    /* A salvage that stalls is given up, and no other replica has what they have seen. */
    bool yields = l->rebuild.cause == REBUILD_YIELDS && l->rebuild.stage == REBUILD_SALVAGES;
    return !rebuild_is_frozen(l) || yields ||
           now_ns(l) - l->rebuild.frozen_ns < HOLD_MAX * l->timing.failover;
}

/* A client that went to the peer now would miss its own changes there, or overtake them. */
bool rebuild_deliver(struct lazy *l, uint32_t from, const struct message *m)
{
    const struct rebuild *r = &l->rebuild;
    if (r->salvage && script_deliver(salvage_script(r->salvage), from, m))
        return true;
    if (m->kind != MESSAGE_REQUEST || !rebuild_is_frozen(l) || !l->serves ||
        !rebuild_keeps_clients(l))
        return false;
    if (fs_only_reads(&m->request.op) && !l->orderer && !neighbour_find(l, from)) /* RB3 */
        return false;
    serve_refuse(l->clients, from, m, ERR_AGAIN);
    return true;
}

bool rebuild_is_salvage(struct lazy *l, uint32_t from, const struct fs_op *op)
{
    const struct neighbour *n = neighbour_find(l, from);
    return n && n->rebuilding && n->echoes && op->cred.uid == 0; /* SC3 of script.h */
}

uint64_t rebuild_unsent(const struct lazy *l)
{
    const struct rebuild *r = &l->rebuild;
    if (r->stage != REBUILD_WAITS && r->stage != REBUILD_SALVAGES)
        return 0;
    uint32_t count = is_stale(l) ? updates_after_horizon(l, l->group.net->self) : 0;
    return count ? count : 1;
}
