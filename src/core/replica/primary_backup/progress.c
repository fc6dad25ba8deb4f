/* SPDX-License-Identifier: MIT
 *
 * progress.c: see progress.h.
 */
#include "core/replica/primary_backup/private.h"

struct progress *progress_of(const struct primary *p, const struct peer *peer)
{
    INVARIANT(peer >= p->peers && peer < p->peers + p->peer_count);
    return &as_primary(p)->followers[peer - p->peers];
}

/* --- membership --- */

enum membership membership_after(enum membership now, enum membership_event event)
{
    enum {
        O = PEER_OUTSIDE,
        J = PEER_JOINING,
        A = PEER_ADMITTED,
        M = PEER_MEMBER,
        E = PEER_EXPELLED
    };
    /* clang-format off */
    static const uint8_t next[MEMBERSHIP_EVENTS][MEMBERSHIPS] = {
        /*                       O  J  A  M  E */
        [PEER_ASKS_TO_JOIN]   = {J, J, A, A, A},
        [PEER_STOPS_JOINING]  = {O, O, M, M, E},
        [PEER_IS_PROPOSED]    = {M, A, A, M, E},
        [PEER_IS_IN_VIEW]     = {M, M, M, M, E},
        [PEER_IS_NOT_IN_VIEW] = {O, J, J, O, O},
        [PEER_FAILS]          = {O, J, E, E, E},
    };
    /* clang-format on */
    return (enum membership)next[event][now];
}

void progress_event(struct primary *p, struct peer *peer, enum membership_event event)
{
    struct progress *progress = progress_of(p, peer);
    const bool counted = peer_counts(p, peer);
    progress->membership = membership_after(progress->membership, event);
    INVARIANT(!counted || peer_counts(p, peer) || event == PEER_IS_NOT_IN_VIEW); /* PG2 */
}

enum membership membership_of(const struct primary *p, const struct peer *peer)
{
    if (is_primary(p))
        return progress_of(p, peer)->membership;
    return view_has(&p->group.view, peer->node) ? PEER_MEMBER : PEER_OUTSIDE;
}

bool peer_counts(const struct primary *p, const struct peer *peer)
{
    const enum membership membership = membership_of(p, peer);
    return membership != PEER_OUTSIDE && membership != PEER_JOINING;
}

bool peer_joins(const struct primary *p, const struct peer *peer)
{
    const enum membership membership = membership_of(p, peer);
    return membership == PEER_JOINING || membership == PEER_ADMITTED;
}

bool peer_is_expelled(const struct primary *p, const struct peer *peer)
{
    return membership_of(p, peer) == PEER_EXPELLED;
}

/* --- positions --- */

/* Without a timeline, oplog_match knows only the records in memory. The other two positions were in
 * the log when they were noted. */
bool progress_match(const struct primary *p, const struct peer *peer, struct log_pos *claim)
{
    const bool is_known =
        oplog_match(p->log, claim) || oplog_equal(p->log, *claim, peer->stream->read_last) ||
        (is_primary(p) && oplog_equal(p->log, *claim, progress_of(p, peer)->received));
    if (is_known)
        *claim = oplog_at(p->log, log_pos_stamp(*claim));
    return is_known;
}

/* A witness has no log. It repeats a position that this primary has told it in this view. If it
 * takes that back, its clone had answered, and it is told again. */
static void witness_reports(struct primary *p, struct peer *peer,
                            const struct message_position *said)
{
    struct progress *progress = progress_of(p, peer);
    const struct log_pos durable = oplog_at(p->log, said->durable);
    if (log_pos_is_start(durable) && oplog_includes(p->log, progress->durable, progress->received))
        progress_forget(p, peer);
    progress->durable = oplog_max(p->log, progress->durable, durable);
}

void progress_report(struct primary *p, struct peer *peer, const struct message_position *said)
{
    struct progress *progress = progress_of(p, peer);
    struct log_pos last = log_pos_claim(said->last, said->timeline);
    if (peer->witness) {
        witness_reports(p, peer, said);
        return;
    }
    if (MUTANT(later_stamp_acknowledges))
        last = oplog_at(p->log, said->last);
    if (!progress_match(p, peer, &last))
        return;
    /* The durable part of a matched log is matched, too. */
    const struct log_pos durable =
        MUTANT(received_is_durable) ? last : oplog_at(p->log, said->durable);
    progress->received = last;
    progress->durable = oplog_max(p->log, progress->durable, durable);
}

void progress_forget(struct primary *p, struct peer *peer)
{
    struct progress *progress = progress_of(p, peer);
    progress->received = progress->durable = LOG_START;
}
