/* SPDX-License-Identifier: MIT
 *
 * mutants_client.h: the part of mutants.h about a client's routing and queue, and about whom
 * replicas gossip with.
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
    X(gossip_tells_unasked, "a replica sends updates unasked, whatever `propagate` says")       \
    X(gossip_tells_only_asked, "a replica sends updates only when it is asked")                 \
    X(gossip_never_asks, "a replica never asks for updates")                                    \
    X(gossip_never_tires, "a replica spreads a rumour for ever")                                \
    X(gossip_calls_one, "a replica always calls the same neighbour")

#endif
