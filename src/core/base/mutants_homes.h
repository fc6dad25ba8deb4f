/* SPDX-License-Identifier: MIT
 *
 * mutants_homes.h: the deliberate bugs of homes that go back in time, and of orderly stops. See
 * mutants.h.
 */
#ifndef PACTFS_BASE_MUTANTS_HOMES_H
#define PACTFS_BASE_MUTANTS_HOMES_H

#define MUTANT_TABLE_HOMES(X)                                                                     \
    X(old_home_unnoticed, "a home that the registry has outdated counts as current")              \
    X(old_member_trusted, "the registry's view is trusted though a member's home went back")      \
    X(members_not_awaited, "a view is formed before the registry's members have been met")        \
    X(correction_not_awaited, "a view is formed before a returned replica corrects the registry") \
    X(incarnation_not_durable, "the registry gets an incarnation that the home may lose")         \
    X(fenced_serves_alone, "a fenced replica forms a view alone, and votes")                      \
    X(overwritten_unpreserved, "a replica with changes of its own is overwritten")                \
    X(stop_shrinks_view, "nodes that stop in order leave a view of the last one")                 \
    X(stale_replica_readmitted, "a stopped replica that lacks changes returns to the view")       \
    X(stop_leaves_successor_alone, "a primary stops before it has its successor's first record")  \
    X(stop_forgets_last_change, "after an orderly stop, any last record counts as a change")

#endif
