/* SPDX-License-Identifier: MIT
 *
 * coverage.h: what a run has reached: abstract states of the protocol, which guide the search, and
 * named rare situations, which also show that the search is worth its time.
 */
#ifndef PACTFS_SIM_RUN_COVERAGE_H
#define PACTFS_SIM_RUN_COVERAGE_H

#include "sim/scenario/strike.h"

#define COVERAGE_STATES 512u
#define SITUATION_WAYS  13u /* states, and so runs, that the search keeps for each situation */

/* X(code, word, what has happened) */
#define SITUATION_TABLE(X)                                                                         \
    X(DIVERGED_LATER, "diverged-later", "a member has diverged, with a later timestamp")           \
    X(DIVERGED_EARLIER, "diverged-earlier", "a member has diverged, with an earlier timestamp")    \
    X(DIVERGED_IN_OUTAGE, "diverged-in-outage",                                                    \
      "a member has diverged, and the registry does not answer")                                   \
    X(RECORD_AFTER_FLUSH, "record-after-flush",                                                    \
      "a backup takes the old primary's record after a flush")                                     \
    X(UNSURE_ACCEPTED, "unsure-accepted", "a proposal without a result was accepted")              \
    X(UNSURE_LOST, "unsure-lost", "a proposal without a result was not accepted")                  \
    X(REPETITION_REFUSED, "repetition-refused",                                                    \
      "a proposal is repeated after the view has changed")                                         \
    X(REIGN_IN_LEASE, "reign-in-lease", "a term begins while an earlier term's lease lasts")       \
    X(HAND_OVER_IN_LEASE, "hand-over-in-lease", "a hand-over begins while such a lease lasts")     \
    X(RESIGNATION_IN_LEASE, "resignation-in-lease", "a node resigns while such a lease lasts")     \
    X(LATE_TAKE_OVER, "late-take-over", "TAKE_OVER arrives in a later view")                       \
    X(LATE_RESIGNATION, "late-resignation", "RESIGN arrives in a later view")                      \
    X(RESTART_IN_LEASE, "restart-in-lease", "a node restarts while a lease that it granted lasts") \
    X(STOP_BEFORE_VIEW, "stop-before-view", "a node is stopped before it knows the view")          \
    X(READ_AFTER_GRANTOR, "read-after-grantor",                                                    \
      "a client reads under the lease of a former primary")                                        \
    X(FENCED_CANDIDATE, "fenced-candidate", "a fenced replica is a candidate")                     \
    X(FENCED_LONGEST, "fenced-longest", "a fenced replica has a record that no other has")         \
    X(FENCED_ALONE, "fenced-alone", "a fenced replica is the only running member")                 \
    X(FENCED_AHEAD, "fenced-ahead", "a fenced member has a record that the view's primary lacks")  \
    X(FENCED_DIVERGED, "fenced-diverged", "a fenced member has diverged, with a later timestamp")  \
    X(FENCED_ABANDONED, "fenced-abandoned", "a term lasts without a fenced member's record")       \
    X(FENCED_PRIMARY_ALONE, "fenced-primary-alone", "a fenced primary has no running backup")      \
    X(ORIGINAL_AHEAD, "original-ahead", "a term lasts without a paused original's record")         \
    X(ORIGINAL_DIVERGED, "original-diverged",                                                      \
      "a paused original has diverged, with a later timestamp")                                    \
    X(PRIMARY_AHEAD, "primary-ahead",                                                              \
      "the view's primary has a record that a fenced candidate lacks")                             \
    X(CANDIDATE_BEHIND, "candidate-behind", "a candidate with answers lacks acknowledged records") \
    X(FENCE_AFTER_FLUSH, "fence-after-flush", "a candidate with answers is fenced in its view")    \
    X(FENCED_SUPPLIER, "fenced-supplier", "a fenced backup has a record that a candidate lacks")   \
    X(PRIMARY_FLUSHES, "primary-flushes", "the view's primary answers a flush")                    \
    X(TWO_CANDIDATES, "two-candidates", "two candidates compete")                                  \
    X(TAKEOVER, "takeover", "a guard replaces a view")                                             \
    X(QUARANTINE, "quarantine", "a guard puts a replica into quarantine")                          \
    X(CHANGE_IN_TRANSFER, "change-in-transfer", "the primary changes during a state transfer")     \
    X(CHANGE_IN_JOIN, "change-in-join", "a term ends while a joiner is proposed")                  \
    X(BROKEN_LOOKING, "broken-starting", "a connection breaks at a replica that starts")           \
    X(BROKEN_JOINING, "broken-joining", "a connection breaks at a replica that joins")             \
    X(BROKEN_BACKUP, "broken-backup", "a connection breaks at a backup")                           \
    X(BROKEN_CANDIDATE, "broken-candidate", "a connection breaks at a candidate")                  \
    X(BROKEN_PRIMARY, "broken-primary", "a connection breaks at the primary")

enum situation {
#define X(code, word, text) SITUATION_##code,
    SITUATION_TABLE(X)
#undef X
        SITUATION_COUNT
};

/* States of one replica are few, so the search can return to each of them often. Those of the whole
 * volume lead it further. In the situations, faults are known to hide. */
enum state_scope { STATE_OF_REPLICA, STATE_OF_VOLUME, STATE_OF_SITUATION, STATE_SCOPES };

/* Times count from the beginning of the phase with faults. */
struct coverage {
    uint64_t situations;             /* bit n: situation n */
    uint32_t struck;                 /* so many strikes have had their turn, */
    uint64_t struck_ns[STRIKES_MAX]; /* at these times */
    uint32_t state_count;            /* the first distinct states of that phase */
    struct reached {
        uint64_t state, at_ns;
        uint32_t struck;
        enum state_scope scope;
    } states[COVERAGE_STATES];
};

#endif
