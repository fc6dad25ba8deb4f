/* SPDX-License-Identifier: MIT
 *
 * volume.h: what a node reports of a volume; see schema.h. A row of a list has only the part that
 * the catalog knows. Only the node that leads the volume knows whether it `serves`.
 */
#ifndef PACTFS_CELL_REPORT_VOLUME_H
#define PACTFS_CELL_REPORT_VOLUME_H

#include "core/cell/report/schema.h"

/* clang-format off */

/* Microseconds since 1970, and what orders the changes within one. */
#define STAMP_REPORT(F) F(COUNT, us) F(COUNT, counter) F(COUNT, node)
DECLARE_REPORT(stamp_report, STAMP_REPORT);

#define VIEW_REPORT(F) F(COUNT, number) F(COUNT, primary) F(NODES, members) F(TEXT, primary_name)
DECLARE_REPORT(view_report, VIEW_REPORT);

#define PLACE_REPORT(F) F(NODE, node) F(NAME, name)
DECLARE_REPORT(place_report, PLACE_REPORT);

#define VOTES_REPORT(F) \
    F(COUNT, all) F(COUNT, there) F(COUNT, read) F(COUNT, write) F(COUNT, copies) \
    F(NODES, away) F(NODES, witnesses)
DECLARE_REPORT(votes_report, VOTES_REPORT);

#define REPAIR_REPORT(F) F(COUNT, objects) F(COUNT, bytes) F(COUNT, rate) F(ESTIMATE, left_ms)
DECLARE_REPORT(repair_report, REPAIR_REPORT);

/* A replica's own node may use further words, which decide nothing. */
#define REPLICA_PARTS(W) \
    W(PLAYS_PRIMARY, "primary") W(PLAYS_BACKUP, "backup") W(PLAYS_WITNESS, "witness") \
    W(PLAYS_REPLICA, "replica") W(PLAYS_JOINING, "joining") W(PLAYS_AWAY, "away") \
    W(PLAYS_NONE, "none")
DECLARE_WORDS(replica_part, REPLICA_PARTS);

/* A replica, as the reporting one sees it. `removed`: its node has left the cell. */
#define REPLICA_REPORT(F) \
    F(NODE, node) F(NAME, name) F(WORD, part, replica_part) F(FLAG, alive) F(COUNT, away_ms) \
    F(COUNT, votes) F(FLAG, witness) F(PART, last, stamp_report) F(COUNT, lag_bytes) \
    F(COUNT, lag_ms) F(COUNT, commit_lag_ms) F(COUNT, lacks) F(MARK, needs_transfer) \
    F(PART, repair, repair_report) F(MARK, removed)
DECLARE_REPORT(replica_report, REPLICA_REPORT);

#define STALLS_REPORT(F) F(COUNT, count) F(COUNT, ms)
DECLARE_REPORT(stalls_report, STALLS_REPORT);

/* What a replica says of itself, in its own report and as evidence in a combined one.
 * `unreachable`: nodes with a replica that it has not reached for a while. */
#define SELF_REPORT(F) \
    F(PART, last, stamp_report) F(TEXT, trouble) F(MARK, damaged_log) F(MARK, scrub_failed) \
    F(COUNT, unrepaired) F(COUNT, incomplete_snapshots) F(PART, stalls, stalls_report) \
    F(NODES, unreachable) F(SPACE, disk_use) F(FLAG, full) F(COUNT, disk_available)

/* In the order of enum statement. */
#define STATEMENT_WORDS(W) \
    W(SAYS_COMPLETE, "complete") W(SAYS_INCOMPLETE, "incomplete") W(SAYS_READ_ONLY, "read-only") \
    W(SAYS_FAILED, "failed") W(SAYS_CLOSED, "closed") W(SAYS_NOTHING, "silent")
DECLARE_WORDS(statement_word, STATEMENT_WORDS);

#define EVIDENCE_REPORT(F) \
    F(NODE, node) F(NAME, name) F(FLAG, member) F(WORD, state, statement_word) SELF_REPORT(F)
DECLARE_REPORT(evidence_report, EVIDENCE_REPORT);

#define VOTER_WORDS(W) W(VOTES_WORKS, "works") W(VOTES_DOWN, "down") W(VOTES_OUT, "out")
DECLARE_WORDS(voter_word, VOTER_WORDS);

#define VOTER_REPORT(F) F(NODE, node) F(NAME, name) F(WORD, state, voter_word)
DECLARE_REPORT(voter_report, VOTER_REPORT);

/* struct registry_facts */
#define QUORUM_REPORT(F) F(FLAG, unreachable) F(COUNT, wanted) F(ROWS, members, voter_report)
DECLARE_REPORT(quorum_report, QUORUM_REPORT);

/* core/chunk/overview.h. `wait_ms` is unknown if the repair never begins. */
#define CHUNKS_REPORT(F) \
    F(FLAG, current) F(FLAG, rebalancing) F(ESTIMATE, wait_ms) F(ESTIMATE, left_ms) \
    F(TEXTS, away) F(TEXTS, unreadable_inodes) F(COUNT, count) F(COUNT, bytes) \
    F(COUNT, coded_bytes) F(COUNT, s3_bytes) F(COUNT, missing) F(COUNT, missing_bytes) \
    F(COUNT, fatal_failures) F(COUNT, damaged) F(COUNT, unreadable) F(COUNT, lost_objects) \
    F(COUNT, misplaced) F(COUNT, misplaced_bytes) F(COUNT, unplaceable) F(COUNT, copying) \
    F(COUNT, rate) F(FLAG, counted) F(COUNT, disks) F(COUNT, emptiest_percent) \
    F(COUNT, fullest_percent) F(FLAG, searching) F(TEXT, s3_failure) F(TEXT, cold_obstacle)
DECLARE_REPORT(chunks_report, CHUNKS_REPORT);

/* How many accounts have each state of core/replica/quota_survey.h. */
#define QUOTAS_REPORT(F) F(COUNT, in_grace) F(COUNT, history_full) F(COUNT, full) F(COUNT, expired)
DECLARE_REPORT(quotas_report, QUOTAS_REPORT);

#define BLOCKER_REPORT(F) F(NAME, machine) F(NAME, why)
DECLARE_REPORT(blocker_report, BLOCKER_REPORT);

/* The machines for which a planned move waits; `text` is the first one in words. `overdue`: the
 * move has waited for the contract's `replace` time, and is to be given up. */
#define BLOCKED_REPORT(F) \
    F(ROWS, machines, blocker_report) F(NAME, text) F(NAME, remedy) F(FLAG, overdue)
DECLARE_REPORT(blocked_report, BLOCKED_REPORT);

#define MOVE_PHASES(W) \
    W(MOVE_IS_STARTING, "starting") W(MOVE_IS_WAITING, "waiting") W(MOVE_IS_COPYING, "copying") \
    W(MOVE_IS_ANNOUNCING, "announcing") W(MOVE_IS_SWITCHING, "switching") \
    W(MOVE_IS_CANCELLING, "cancelling") W(MOVE_IS_DRAINING, "draining") \
    W(MOVE_IS_FREEZING, "freezing") W(MOVE_IS_DECIDING, "deciding") W(MOVE_IS_DECIDED, "decided") \
    W(MOVE_IS_ARRIVING, "arriving") W(MOVE_IS_IMPORTING, "importing") W(MOVE_IS_DONE, "done") \
    W(MOVE_IS_CANCELLED, "cancelled")
DECLARE_WORDS(move_phase, MOVE_PHASES);

/* Of a replica, within the cell. Only the primary's node knows the numbers and the `reason`. */
#define MOVE_REPORT(F) \
    F(NAME, from) F(NAME, to) F(WORD, phase, move_phase) F(TEXT, waits_for) F(COUNT, bytes) \
    F(COUNT, total_bytes) F(COUNT, left_ms) F(TEXT, reason)
DECLARE_REPORT(move_report, MOVE_REPORT);

#define DIRECTIONS(W) W(DIRECTION_IN, "in") W(DIRECTION_OUT, "out")
DECLARE_WORDS(direction, DIRECTIONS);

/* Of a volume, to or from the other `cell`. `loses`: what the last resort of `remedy` costs.
 * With chunks, the phase `importing` takes the place of `decided`, in both cells. */
#define MIGRATION_REPORT(F) \
    F(WORD, direction, direction) F(NAME, cell) F(WORD, phase, move_phase) F(NAME, text) \
    F(FLAG, stalled) F(TEXT, remedy) F(TEXT, loses) F(MARK, taken_back) F(COUNT, ticket) \
    F(COUNT, replicas) F(COUNT, heard) F(COUNT, bytes) F(COUNT, live_bytes) \
    F(PART, blocked, blocked_report)
DECLARE_REPORT(migration_report, MIGRATION_REPORT);

#define STANDBY_ROLES(W) \
    W(ROLE_IS_SOURCE, "source") W(ROLE_IS_STANDBY, "standby") W(ROLE_IS_PROMOTED, "promoted") \
    W(ROLE_IS_FORMER, "former") W(ROLE_IS_SPLIT, "split")
DECLARE_WORDS(standby_word, STANDBY_ROLES);

/* `cell` is the other one, and `split` one that serves the volume too. `as_of` is a Unix time.
 * `reason`: what a promotion waits for. `forgotten`: the other cell knows no such standby.
 * `outdated`: it knows a later one. */
#define STANDBY_REPORT(F) \
    F(WORD, role, standby_word) F(NAME, cell) F(TEXT, split) F(NAME, text) F(FLAG, stalled) \
    F(NAME, volume) F(COUNT, replicas) F(SECONDS, as_of) F(SECONDS, age_s) F(TEXT, remedy) \
    F(FLAG, connected) F(FLAG, catching_up) F(TEXT, reason) F(MARK, forgotten) F(MARK, outdated) \
    /* at the source */ \
    F(COUNT, heard_replicas) F(COUNT, whole_replicas) F(COUNT, received_bytes) F(FLAG, held_up) \
    /* after a promotion */ \
    F(FLAG, forced)
DECLARE_REPORT(standby_report, STANDBY_REPORT);

/* A replica that has signed two things that contradict each other. */
#define FAULTY_REPORT(F) F(NODE, node) F(COUNT, place) F(NAME, what)
DECLARE_REPORT(faulty_report, FAULTY_REPORT);

#define SILENT_CLIENT_REPORT(F) \
    F(NAME, machine) F(NAME, session) F(COUNT, silent_ms) F(COUNT, left_ms) F(FLAG, changes) \
    F(FLAG, locks)
DECLARE_REPORT(silent_client_report, SILENT_CLIENT_REPORT);

/* In the order of enum health_state. */
#define HEALTH_WORDS(W) \
    W(IS_HEALTHY, "healthy") W(IS_DEGRADED, "degraded") W(IS_UNAVAILABLE, "unavailable") \
    W(IS_UNDECIDED, "unknown")
DECLARE_WORDS(health_word, HEALTH_WORDS);

/* `needs`: the nodes without which the volume may stop. */
#define TOLERANCE_REPORT(F) \
    F(COUNT, failures) F(COUNT, designed) F(NAME, cause) F(NAME, text) F(NODES, needs) \
    F(FLAG, needs_all)
DECLARE_REPORT(tolerance_report, TOLERANCE_REPORT);

/* The answer to a volume-rescue that only looks; `code` and `error` are those of a refusal. */
#define RESCUE_REFUSALS(W) W(RESCUE_FORBIDDEN, "PERM") W(RESCUE_LACKS_REPLICA, "NO_VIEW")
DECLARE_WORDS(rescue_refusal, RESCUE_REFUSALS);

#define RESCUE_REPORT(F) \
    F(MARK, ok) F(NODE, node) F(ROWS, replicas, replica_report) F(WORD, code, rescue_refusal) \
    F(NAME, error)
DECLARE_REPORT(rescue_report, RESCUE_REPORT);

#define VOLUME_REPORT(F) \
    /* of the catalog; a list has `replica_nodes` in the place of `replicas` */ \
    F(NAME, name) F(NAME, uuid) F(NAME, contract) F(PART_OR_NULL, view, view_report) \
    F(NODES_AS, replica_nodes, "replicas") F(ROWS, replicas, replica_report) F(COUNT, created) \
    F(COUNT, deleted) F(COUNT, made_by) F(COUNT, missing) F(ROWS, on, place_report) \
    F(TEXT, path) F(TEXT, on_labels) F(COUNT, misplaced) F(COUNT, spares) F(COUNT, last_backup) \
    F(COUNT, last_backup_age_s) F(MARK, chunks_held) F(MARK, elsewhere) \
    F(COUNT, min_replicas_due) F(TEXT, charter) F(COUNT, revision) F(PART, move, move_report) \
    F(PART, blocked, blocked_report) \
    F(PART, migration, migration_report) F(PART, standby, standby_report) \
    /* of the reporting node; `registry`: it reaches that */ \
    F(FLAG, registry) F(MARK, read_only) F(COUNT, generation) F(COUNT, charter_epoch) \
    /* of its replica */ \
    F(WORD, here, replica_part) F(FLAG, serves) F(FLAG, writes) F(FLAG, whole) F(FLAG, failed) \
    F(MARK, fenced) F(MARK, old_home) F(MARK, doubts_view) F(MARK, recovers) F(FLAG, limits) \
    F(PART, votes, votes_report) F(NODES, away) F(COUNT, unsent) F(COUNT, tentative) \
    F(COUNT, undone) F(COUNT, sessions) F(COUNT, requests) F(COUNT, repeated) F(COUNT, leases) \
    F(COUNT, recalled) F(COUNT, mended) F(COUNT, view_changes) F(COUNT, locks) \
    F(COUNT, live_bytes) F(COUNT, log_bytes) F(COUNT, problems) \
    F(COUNT, snapshot_count) F(MARK, size_reached) F(SPACE, volume_use) \
    F(TEXTS, oldest_snapshots) \
    F(ROWS, no_space, place_report) F(ROWS, liars, faulty_report) F(PART, chunks, chunks_report) \
    F(ROWS, silent_clients, silent_client_report) F(COUNT, held_ms) SELF_REPORT(F) \
    F(PART, quotas, quotas_report) \
    /* of all replicas. `cause`: why none can take over. `cloned`: a clone may have the data */ \
    F(ROWS, evidence, evidence_report) F(PART, registry_quorum, quorum_report) F(TEXT, cause) \
    F(NODE, cloned) F(PART, rescue, rescue_report) \
    /* the verdict */ \
    F(WORD, health, health_word) F(TEXT, health_text) F(PART, tolerance, tolerance_report)
DECLARE_REPORT(volume_report, VOLUME_REPORT);

/* clang-format on */

#endif
