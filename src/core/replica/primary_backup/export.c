/* SPDX-License-Identifier: MIT
 *
 * export.c: see export.h.
 */
#include "core/replica/ancestry.h"
#include "core/replica/clients/planned_move.h"
#include "core/replica/primary_backup/private.h"
#include "core/store/chunked.h"

#define ALLOWANCE_MOST (INT64_C(4) << 20) /* an idle writer saves up no more */
#define HELD_LOG_LEAST (UINT64_C(64) << 20)

static struct primary *exporter(struct replica_manager *rm)
{
    INVARIANT(rm->ops == &primary_scheme && primary_of(rm)->agreement == &by_views);
    return primary_of(rm);
}

void export_open(struct replica_manager *rm, bool open)
{
    exporter(rm)->group.exports = open;
}

void export_throttle(struct replica_manager *rm, uint64_t grant_bytes)
{
    struct primary *p = exporter(rm);
    struct export *export = &p->export;
    if (!export->throttled)
        export->allowance = 0;
    export->throttled = true;
    export->allowance += grant_bytes < ALLOWANCE_MOST ? (int64_t)grant_bytes : ALLOWANCE_MOST;
    if (export->allowance > ALLOWANCE_MOST)
        export->allowance = ALLOWANCE_MOST;
}

void export_unthrottle(struct replica_manager *rm)
{
    exporter(rm)->export.throttled = false; /* the next tick lets held changes go on */
}

void export_reset(struct primary *p)
{
    if (p->export.stage != EXPORT_SERVING) {
        p->group.yields = p->group.yielded = false;
        planned_move_end(p->clients);
    }
    p->export.stage = EXPORT_SERVING;
    p->export.throttled = false;
}

/* Leases of the primary before this one have ended within `failover`. */
bool export_freeze(struct replica_manager *rm, const uint8_t cell[16])
{
    struct primary *p = exporter(rm);
    if (!lease_serves(p) || p->group.yields || p->group.stopping ||
        now_ns(p) - as_primary(p)->began < p->timing.failover ||
        !planned_move_begin(p->clients, SUCCESSOR_LACKS_VERSIONS))
        return false;
    INVARIANT(p->export.stage == EXPORT_SERVING);
    p->export.stage = EXPORT_QUIESCING;
    memcpy(p->export.cell, cell, sizeof p->export.cell);
    p->export.throttled = false;
    p->group.yields = true;
    return true;
}

/* EX1 */
static bool is_quiet(const struct primary *p)
{
    bool leased = now_ns(p) < clients_leased_until(p->clients);
    for (uint32_t i = 0; is_primary(p) && i < p->peer_count; i++)
        leased = leased || reader_lasts(p, &p->peers[i]);
    return (!leased || MUTANT(move_within_leases)) && p->group.yields && !p->group.stopping &&
           lease_serves(p) && !p->proposal.active && p->revision != 0 &&
           !clients_execute(p->clients) && !clients_wait(p->clients) &&
           oplog_equal(p->log, oplog_committed(p->log), oplog_last(p->log));
}

enum export_stage export_step(struct replica_manager *rm, struct export_point *out)
{
    struct primary *p = exporter(rm);
    bool unleased = p->export.stage == EXPORT_QUIESCING &&
                    (now_ns(p) >= clients_leased_until(p->clients) || MUTANT(move_within_leases));
    enum planned_phase planned = unleased ? planned_move_step(p->clients) : PLANNED_NONE;
    bool quiet = planned == PLANNED_CLEAR && is_quiet(p);
    bool blocked = planned == PLANNED_BLOCKED || (quiet && clients_have_prepared(p->clients));
    if (quiet && !blocked && chunks_mark_departure(p, p->export.cell)) {
        p->export.stage = EXPORT_FROZEN;
        p->export.stamp = p->group.committed;
        p->group.yielded = true;
    }
    bool frozen = p->export.stage == EXPORT_FROZEN;
    INVARIANT(!frozen || (is_primary(p) && !lease_serves(p))); /* EX1, EX2 */
    INVARIANT(!frozen || now_ns(p) >= clients_leased_until(p->clients) || p->group.stopping);
    *out = (struct export_point){.view = p->group.view,
                                 .revision = p->revision,
                                 .stamp = frozen ? p->export.stamp : p->group.committed,
                                 .live_bytes = store_live_bytes(p->store)};
    if (blocked)
        return EXPORT_BLOCKED;
    return p->export.stage != EXPORT_SERVING || lease_serves(p) ? p->export.stage : EXPORT_UNABLE;
}

void export_ancestry(struct replica_manager *rm, struct ancestry *out)
{
    ancestry_of_store(exporter(rm)->store, out);
}

void export_halt(struct replica_manager *rm)
{
    struct primary *p = exporter(rm);
    if (!is_primary(p))
        return;
    if (!p->group.yields ||
        p->export.stage != EXPORT_SERVING) /* a hand-over has to end by itself */
        p->export.stage = EXPORT_FROZEN;
    p->group.yields = p->group.yielded = true;
    INVARIANT(!lease_serves(p));
}

void export_hold(struct replica_manager *rm, bool held)
{
    exporter(rm)->export.held = held;
}

/* EX3 */
void export_limit_log(struct primary *p, struct peer *peer)
{
    const struct stream *stream = peer->stream;
    struct env_space space;
    if (!p->group.exports || !is_guest(peer->node) || stream->mode == STREAM_WINDOW ||
        !peer_joins(p, peer))
        return;
    store_left(p->store, &space);
    const uint64_t worthwhile = store_live_bytes(p->store) + HELD_LOG_LEAST;
    const uint64_t most = worthwhile < space.available / 2 ? worthwhile : space.available / 2;
    repair_limit_log(p->repair, peer->node, most);
    if (stream->tail && !stream->reading && store_tail_behind(stream->tail) > most) {
        progress_of(p, peer)->guest.outrun = true;
        stream_stop(peer);
    }
}

void export_thaw(struct replica_manager *rm)
{
    export_reset(exporter(rm));
}

void export_abandon(struct replica_manager *rm)
{
    struct primary *p = exporter(rm);
    if (p->export.stage == EXPORT_FROZEN)
        resign(p);
    export_reset(p);
}

void export_founded(struct replica_manager *rm, uint64_t view)
{
    struct primary *p = exporter(rm);
    INVARIANT(p->role.kind == ROLE_STARTING);
    p->export.founded = view;
}
