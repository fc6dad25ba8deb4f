/* SPDX-License-Identifier: MIT
 *
 * mutants_client.h: the part of mutants.h about a client's routing and queue, its leases where
 * replicas vote, and whom replicas gossip with.
 */
#ifndef PACTFS_BASE_MUTANTS_CLIENT_H
#define PACTFS_BASE_MUTANTS_CLIENT_H

#define MUTANT_TABLE_CLIENT(X)                                                                  \
    X(any_asks_same_replica, "a request without an answer goes to the same replica again")      \
    X(any_waits_long, "a second replica is asked only after the longest timeout")               \
    X(any_prefers_late, "a replica that did not answer in time is still asked first")           \
    X(any_never_retries, "a request that all replicas were sent is never sent again")           \
    X(queued_change_overtaken, "a queued change is made before those that were answered since") \
    X(queued_change_unseen, "the cache ignores the result of a change that was queued")         \
    X(lease_without_quorum, "an elected primary grants leases though nobody answers it")        \
    X(elected_inherits_nothing, "an elected primary commits while earlier leases last")         \
    X(vote_without_horizon, "a candidate ignores the leases that its voters know of")           \
    X(start_forgets_leases, "a replica that starts takes all leases for expired")               \
    X(answers_after_vote, "a replica backs the old primary after it has voted for another")     \
    X(old_resignation_counts, "a resignation counts though its primary has gone on since")      \
    X(joint_ends_within_leases, "the old voters are dropped while leases rest on their word")   \
    X(deposed_primary_informs, "a primary that may be deposed says that a transaction is gone") \
    X(long_lease_not_inherited, "a new primary waits only for leases of the usual length")      \
    X(long_lease_ends_with_session, "a silent lock holder's long lease ends with its session")  \
    X(gossip_tells_unasked, "a replica sends updates unasked, whatever `propagate` says")       \
    X(gossip_tells_only_asked, "a replica sends updates only when it is asked")                 \
    X(gossip_never_asks, "a replica never asks for updates")                                    \
    X(gossip_never_tires, "a replica spreads a rumour for ever")                                \
    X(gossip_overtakes_leases, "gossip is applied while clients cache what it changes")         \
    X(gossip_recall_unawaited, "gossip is applied before its recalls are answered")             \
    X(lessee_epoch_repeats, "a replica that has lost its leases goes on in their epoch")        \
    X(lessee_forgotten_early, "a replica forgets a client whose leases still last")             \
    X(grantor_left_early, "a client asks another replica while its leases last")                \
    X(grantor_cache_kept, "a client keeps the cache of one replica beside another")             \
    X(grantor_anyone_speaks, "a client takes leases from a replica that it has left")           \
    X(grantor_changes_scattered, "written-back changes go to any replica at once")              \
    X(gossip_pushes_all, "every replica pushes all updates to every other")                     \
    X(gossip_all_pull_from_afar, "each replica of a site pulls updates over its slow link")     \
    X(rest_counts_as_silence, "a client that has rested takes its primary for silent")          \
    X(repair_ignores_rate, "repair sends as fast as it can, whatever the contract says")        \
    X(gossip_calls_one, "a replica always calls the same neighbour")

#endif
