/* SPDX-License-Identifier: MIT
 *
 * mutants_strong.h: deliberate bugs in the path of the preset `strong`, by which the search for
 * faults is measured (tests/sim/planted.txt). Their numbers follow those of mutants_timeline.h.
 */
#ifndef PACTFS_BASE_MUTANTS_STRONG_H
#define PACTFS_BASE_MUTANTS_STRONG_H

#include "core/base/mutants_timeline.h"

#define MUTANT_TABLE_STRONG(X)                                                                     \
    X(lease_counts_from_answer, "a primary counts its lease from when a heartbeat's answer came")  \
    X(client_counts_from_answer, "a client counts its lease from when the answer came")            \
    X(back_before_replay, "others go on before a returned client's changes are made")              \
    X(silent_client_keeps_epoch, "a silent client's leases are dropped within their epoch")        \
    X(unsure_proposal_dropped, "a proposed view with an unknown outcome counts as refused")        \
    X(sync_covers_later_records, "records that came during a sync count as durable")               \
    X(transfer_keeps_cursor, "a state transfer begins at the key where the last one ended")        \
    X(diverged_member_stays, "a member that has diverged is not removed from the view")            \
    X(proposal_not_repeated, "a proposed view with an unknown outcome is not sent again")          \
    X(failed_hand_over_lasts, "a primary goes on yielding after its hand-over has failed")         \
    X(later_stamp_acknowledges,                                                                    \
      "a diverged member's later timestamp counts as an acknowledgement")                          \
    X(hand_over_drops_inherited, "a primary hands over while inherited leases last")               \
    X(late_take_over_ends_leases, "a deposed primary ends the leases of a later view")             \
    X(resignation_drops_inherited, "a primary that has restarted resigns without any leases")      \
    X(fenced_takes_over_alone, "a fenced replica replaces a view by one of itself alone")          \
    X(candidate_holds_primary, "a candidate keeps a former primary with more records frozen")      \
    X(later_stamp_ends_fence, "a diverged replica's later timestamp ends its fence")               \
    X(flush_outlives_fence, "a candidate counts the flushes from before its fence")                \
    X(proposal_outlives_fence, "a primary's proposal from before its fence ends that fence")       \
    X(unconfirmed_supplies_records, "a clone's original gives its old records to a failover")      \
    X(fenced_supplies_records, "a fenced member's records of an earlier term are committed")       \
    X(replaced_primary_reads_on, "a primary without members does not ask whether it was replaced") \
    X(equal_stamps_match, "a record of another timeline counts as the one with its timestamp")     \
    X(transfer_trusts_stamps, "a state transfer keeps objects of a fork that have equal stamps")   \
    X(deposed_primary_ends_fence, "a fenced replica follows the primary that its clone deposed")   \
    X(exemption_ends_with_term, "a former primary is fenced while it proposes to stay alone")      \
    X(fence_hides_leases, "a fenced backup knows only of leases from its own heartbeats")          \
    X(doubt_not_shared, "a member trusts the registry although another one doubts it")             \
    X(backup_repeats_proposal, "a former primary repeats a proposal from before its fence")        \
    X(outdated_home_stays_alone, "a replica whose home is outdated proposes a view of itself "     \
                                 "alone")

enum mutant_strong {
    MUTANT_STRONG = MUTANT_TIMELINE_END - 1,
#define X(name, text) MUTANT_##name,
    MUTANT_TABLE_STRONG(X)
#undef X
        MUTANT_STRONG_END
};

#endif
