/* SPDX-License-Identifier: MIT
 *
 * mutants_control.h: the deliberate bugs of a cell's commands and controllers. See mutants.h.
 */
#ifndef PACTFS_BASE_MUTANTS_CONTROL_H
#define PACTFS_BASE_MUTANTS_CONTROL_H

#define MUTANT_TABLE_CONTROL(X)                                                              \
    X(commands_unordered, "a command is conditional only on the records that it changes")    \
    X(command_follows_volume, "a command acts on a volume that has lost the name meanwhile") \
    X(invitation_reused, "an invitation for one machine admits a second")                    \
    X(rescue_prefers_older, "a rescue takes the member's data, although the copy is newer")  \
    X(refill_reuses_number, "a rescued registry gives out a node's number again")            \
    X(writeback_overwrites, "a saved copy overwrites a change made since the rescue")        \
    X(writeback_older_wins, "what an older saved copy has put back outlasts a newer one")    \
    X(barrier_not_awaited, "a name is looked up in a catalog that lags")                     \
    X(placement_unclaimed, "two primaries give a node replicas without seeing each other")   \
    X(repair_abandoned, "a copy is given up after `replace`, although it makes progress")    \
    X(rescue_needless, "a volume is rescued although a member has all changes")              \
    X(rescue_takes_oldest, "a rescue continues with the replica that lacks the most")        \
    X(rescue_ignores_view, "a rescue replaces a view that is newer than its survey")         \
    X(damaged_member_replaced, "a damaged store is replaced while its view counts on it")    \
    X(held_chunks_expire, "chunks leave quarantine while another node holds their replica")  \
    X(amendment_beside_fault, "a Byzantine replica is replaced while another is down")       \
    X(primaries_unbalanced, "the primary role never moves to a node with fewer")             \
    X(balance_during_repair, "the primary role goes to a voter that is being repaired")      \
    X(last_member_stays, "no node takes over from the last registry member, which leaves")   \
    X(wait_misses_space, "a spare without free space is reported as a lack of nodes")        \
    X(wait_blames_candidate, "a closed port of a voter is blamed on the next candidate")     \
    X(advice_hides_loss, "the advice to purge a volume does not say that it deletes data")   \
    X(advice_refused, "the advice cancels a move, although the volume has none")             \
    X(choice_ignored, "balancing moves a primary that an administrator chose")

#endif
