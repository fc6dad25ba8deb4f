/* SPDX-License-Identifier: MIT
 *
 * planned_move.h: transactions live in the primary's memory, so a planned change of the primary
 * waits for those that clients cannot repeat (core/txn/repeatable.h). Such a transaction, or a read
 * of an earlier state that the next primary may lack, is a *blocker*. F is `failover`.
 *
 *     begin -> leases end -> winding down: no new blocker may begin -> clear | blocked -> end
 *
 * Invariants
 *   PM1  The primary gives up its role for a planned move only in a turn without a blocker.
 *   PM2  An attempt delays new transactions for at most F/2 before it is clear or blocked. After a
 *        blocked one they are left alone for 4 F; and no attempt begins beside an old blocker.
 *   PM3  A dead client does not block: after 5 minutes if it has an open file, else after 10 s.
 *   PM4  With session semantics, a file that is only leased is not overwritten unnoticed. While
 *        winding down, a change waits for its recalls although the leases have ended. The next
 *        primary commits nothing until clients have had the time to open their files there again
 *        (E5 of client/transaction/editions.c).
 */
#ifndef PACTFS_REPLICA_CLIENTS_PLANNED_MOVE_H
#define PACTFS_REPLICA_CLIENTS_PLANNED_MOVE_H

#include <stdbool.h>
#include <stdint.h>

struct clients;
struct session;

enum successor_history {
    SUCCESSOR_HAS_VERSIONS,   /* it has the old versions that the contract keeps */
    SUCCESSOR_LACKS_VERSIONS, /* it may be a new replica */
};

struct planned_move {
    enum planned_phase { PLANNED_NONE, PLANNED_WINDING_DOWN, PLANNED_CLEAR, PLANNED_BLOCKED } phase;
    enum successor_history successor;
    uint64_t winding_since;             /* 0: leases have not ended yet */
    uint64_t refused_since, refused_at; /* first and last of a series of attempts; 0: none */
    uint64_t next_attempt;
};

struct move_blocker {
    enum blocker_kind {
        BLOCKER_TRANSACTION,
        BLOCKER_LARGE_WRITE, /* an open file with more unpublished changes than the client keeps */
        BLOCKER_OVERWRITTEN, /* an open file that another client has changed */
        BLOCKER_EARLIER_STATE,
        BLOCKER_KINDS
    } kind;
    uint32_t peer; /* of the client */
};

/* False: not now. Otherwise the caller yields, and calls planned_move_end in the end. */
bool planned_move_begin(struct clients *c, enum successor_history successor);
/* After leases have ended, in each turn in which the caller would give up its role. It may with
 * CLEAR, and with NONE: the move is not a planned one. */
enum planned_phase planned_move_step(struct clients *c);
void planned_move_end(struct clients *c);
/* The blockers, if they have stopped an attempt lately. Returns for how long they have. */
uint64_t planned_move_blockers(struct clients *c,
                               void (*each)(void *ctx, const struct move_blocker *blocker),
                               void *ctx);
/* Must a transaction that is not repeatable wait before it begins? */
bool planned_move_bars(const struct clients *c);
/* PM4: must a change wait for this session to answer a recall? */
bool planned_move_protects(const struct clients *c, const struct session *session);
/* PM4. This replica has just been handed the role. False: changes need not wait for that. */
bool planned_move_await_files(struct clients *c);

#endif
