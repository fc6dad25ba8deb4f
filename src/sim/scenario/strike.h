/* SPDX-License-Identifier: MIT
 *
 * strike.h: faults that happen once, one after another, at protocol events.
 *
 *     strikes = kill primary after record+0s for 2ms draw 7; hand-over any after 70ms draw 1
 *
 * Invariants
 *   SK1  A strike waits for its event from the moment when the one before it has begun, and at most
 *        for STRIKE_WAIT_NS. Its delay counts from then.
 *   SK2  It uses no random numbers but `draw`. So two runs with the same seed are the same up to
 *        the first strike in which they differ, or to the end of the shorter of its durations.
 */
#ifndef PACTFS_SIM_SCENARIO_STRIKE_H
#define PACTFS_SIM_SCENARIO_STRIKE_H

#include <stdint.h>

#define STRIKES_MAX    32u
#define STRIKE_WAIT_NS UINT64_C(2500000000)

/* X(code, word). An event's subject is the node, or for `lease` the client, where it happens. */
#define TRIGGER_TABLE(X)                                                                      \
    X(RECORD, "record")       /* a primary has written a record */                            \
    X(COMMIT, "commit")       /* and has found it committed */                                \
    X(LEASE, "lease")         /* a client's promise is renewed */                             \
    X(ANY, "event")           /* the next of those below */                                   \
    X(CANDIDACY, "candidacy") /* a replica begins a view change */                            \
    X(FLUSH, "flush")         /* a member has answered a candidate */                         \
    X(PROPOSAL, "proposal")   /* a view is on its way to the registry */                      \
    X(VIEW, "view")           /* the registry has accepted one; the subject is its primary */ \
    X(REIGN, "reign")         /* a replica becomes the primary */                             \
    X(SERVICE, "service")     /* it begins to answer */                                       \
    X(HAND_OVER, "hand-over") /* it begins to hand over */                                    \
    X(RESIGNATION, "resignation")                                                             \
    X(START, "start") /* of a process */                                                      \
    X(FENCE, "fence")                                                                         \
    X(RECOVERY, "recovery") /* a fence ends */                                                \
    X(JOIN, "join")         /* a replica finds itself outside the view */                     \
    X(TRANSFER, "transfer") /* a state transfer begins */                                     \
    X(TRANSFERRED, "transferred")

enum trigger {
    TRIGGER_NONE,
#define X(code, word) TRIGGER_##code,
    TRIGGER_TABLE(X)
#undef X
        TRIGGER_COUNT
};

/* X(code, word). `draw` chooses among those that have the role, or among all if none has. */
#define VICTIM_TABLE(X)                                                    \
    X(ANY, "any")                                                          \
    X(SUBJECT, "subject") /* of the event; without one, the last victim */ \
    X(PRIMARY, "primary")                                                  \
    X(FORMER, "former") /* the primary before it */                        \
    X(CANDIDATE, "candidate")                                              \
    X(BACKUP, "backup")                                                    \
    X(JOINER, "joiner")                                                    \
    X(HOLDER, "holder") /* a client with a lease */

enum victim {
#define X(code, word) VICTIM_##code,
    VICTIM_TABLE(X)
#undef X
        VICTIM_COUNT
};

struct strike {
    uint32_t kind; /* enum fault_kind */
    enum victim victim;
    enum trigger after;
    uint32_t draw;
    uint64_t delay_ns, lasts_ns; /* lasts_ns: of kinds with a duration; else 0 */
};

#endif
