/* SPDX-License-Identifier: MIT
 *
 * mutants_migration.h: the deliberate bugs of a volume's move to another cell. See mutants.h.
 */
#ifndef PACTFS_BASE_MUTANTS_MIGRATION_H
#define PACTFS_BASE_MUTANTS_MIGRATION_H

#define MUTANT_TABLE_MIGRATION(X)                                                               \
    X(retired_before_done, "the source deletes a volume that the target still reads")           \
    X(command_reaches_away, "a command changes a volume that is in another cell")               \
    X(admitted_during_purge, "a volume returns while its S3 objects are being purged")          \
    X(admitted_as_planned, "a volume arrives on nodes that are full or leaving by now")         \
    X(standby_tears_anchor, "all replicas of a standby begin a state transfer at once")         \
    X(standby_claims_unsynced, "a standby reports a time that its disk has not reached")        \
    X(promotion_unheeded, "the old cell serves on after it has heard of a forced promotion")    \
    X(rescue_outlasts_report, "a rescued old cell serves on beside the promoted one")           \
    X(move_ignores_view, "a move is decided though the view has changed since the freeze")      \
    X(move_ignores_cancel, "a move is decided though it was cancelled")                         \
    X(move_thaws_in_doubt, "the old cell serves again while the decision's outcome is unknown") \
    X(move_serves_on_vote, "the new cell serves as soon as it has the last record")             \
    X(move_without_votes, "a move is decided before the new cell has the last record")          \
    X(move_within_leases, "a volume is frozen while clients still have leases")

#endif
