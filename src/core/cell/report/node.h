/* SPDX-License-Identifier: MIT
 *
 * node.h: what the catalog knows of a node, and what a node reports of itself; see schema.h.
 */
#ifndef PACTFS_CELL_REPORT_NODE_H
#define PACTFS_CELL_REPORT_NODE_H

#include "core/cell/report/volume.h"

/* clang-format off */

#define ADDRESS_REPORT(F) F(NODE, number) F(NAME, name) F(NAME, address)
DECLARE_REPORT(address_report, ADDRESS_REPORT);

/* A row of the list of nodes. `alive` is as old as the reporting node's catalog. */
#define NODE_REPORT(F) \
    ADDRESS_REPORT(F) F(FLAG, alive) F(FLAG, registry) F(FLAG, leaving) F(COUNT, wire_version) \
    F(COUNT, disk_total) F(COUNT, disk_available) F(COUNT, replicas) F(TEXT, version) \
    F(TEXT, member_fault) F(MARK, joining) F(MARK, read_only)
DECLARE_REPORT(node_report, NODE_REPORT);

#define NODES_REPORT(F) F(ROWS, nodes, node_report) F(FLAG, current)
DECLARE_REPORT(nodes_report, NODES_REPORT);

/* A part of the list of volumes. The next one begins after `next`. */
#define LIST_REPORT(F) F(ROWS, volumes, volume_report) F(FLAG, current) F(TEXT, next)
DECLARE_REPORT(list_report, LIST_REPORT);

/* Why a controller stands still. `subject` is the node or volume that waits, or "cell", and `node`
 * is to blame. With a `remedy`, an administrator must act. `command` has the words after "pactfs",
 * and `loses` says what that costs. */
#define WAIT_REPORT(F) \
    F(NAME, controller) F(NAME, cause) F(NAME, subject) F(NODE, node) F(NAME, text) \
    F(COUNT, age_s) F(TEXT, remedy) F(TEXTS, command) F(TEXT, loses)
DECLARE_REPORT(wait_report, WAIT_REPORT);

#define FAULT_WORDS(W) W(LACKS_ETCD, "no-etcd") W(HAS_OLD_ETCD, "old-etcd")
DECLARE_WORDS(fault_word, FAULT_WORDS);

#define MEMBER_FAULT_REPORT(F) F(NAME, name) F(WORD, fault, fault_word) F(NAME, text)
DECLARE_REPORT(member_fault_report, MEMBER_FAULT_REPORT);

#define REGISTRY_KINDS(W) \
    W(KIND_IS_EMBEDDED, "embedded") W(KIND_IS_ETCD, "etcd") W(KIND_IS_EXTERNAL, "external")
DECLARE_WORDS(registry_word, REGISTRY_KINDS);

#define REGISTRY_REPORT(F) \
    F(WORD, kind, registry_word) F(FLAG, reachable) F(NAME, trouble) F(NODES, members) \
    F(NODES, away) F(FLAG, space_alarm) F(PART, quorum, quorum_report) \
    F(ROWS, faults, member_fault_report)
DECLARE_REPORT(registry_report, REGISTRY_REPORT);

/* The node's own copy of the registry. `history` is a hello_report in hexadecimal. */
#define SAVED_REPORT(F) F(COUNT, revision) F(NAME, trouble) F(TEXT, history)
DECLARE_REPORT(saved_report, SAVED_REPORT);

#define WRITEBACK_REPORT(F) \
    F(COUNT, changes) F(COUNT, conflicts) F(NAME, conflict_keys) F(NAME, copy)
DECLARE_REPORT(writeback_report, WRITEBACK_REPORT);

#define CERTIFICATE_REPORT(F) F(COUNT, not_after) F(FLAG, authority_key) F(FLAG, former_address)
DECLARE_REPORT(certificate_report, CERTIFICATE_REPORT);

#define CLONE_REPORT(F) F(NODE, node) F(NAME, name) F(NAME, address) F(COUNT, seconds_ago)
DECLARE_REPORT(clone_report, CLONE_REPORT);

#define CLOCK_WORDS(W) \
    W(TIME_UNCONFIRMED, "unconfirmed") W(TIME_ALONE, "alone") W(TIME_AGREED, "agreed") \
    W(TIME_OUTVOTED, "outvoted") W(TIME_DISPUTED, "disputed")
DECLARE_WORDS(clock_word, CLOCK_WORDS);

/* `skew_ms`: how far the system's clock is ahead of the cell's time. */
#define CLOCK_REPORT(F) \
    F(WORD, state, clock_word) F(OFFSET, system_ms) F(OFFSET, skew_ms) F(COUNT, expiry_lag_s)
DECLARE_REPORT(clock_report, CLOCK_REPORT);

/* Of the clients' calls in the last seconds. */
#define LOAD_REPORT(F) F(COUNT, calls) F(COUNT, took_us) F(TEXT, waits_for)
DECLARE_REPORT(load_report, LOAD_REPORT);

#define DISK_WORDS(W) \
    W(DISK_IS_OK, "ok") W(DISK_IS_DRAINING, "draining") W(DISK_IS_STALLED, "stalled") \
    W(DISK_IS_UNAVAILABLE, "unavailable") W(DISK_IS_READ_ONLY, "read-only") \
    W(DISK_IS_AHEAD, "ahead")
DECLARE_WORDS(disk_word, DISK_WORDS);

#define DISK_REPORT(F) \
    F(NAME, path) F(WORD, state, disk_word) F(COUNT, total) F(COUNT, available) F(MARK, home) \
    F(COUNT, number) F(COUNT, generation) F(MARK, lacks_inodes)
DECLARE_REPORT(disk_report, DISK_REPORT);

#define ENTRY_KINDS(W) W(ENTRY_IS_REPLICA, "replica") W(ENTRY_IS_WITNESS, "witness")
DECLARE_WORDS(entry_word, ENTRY_KINDS);

/* Of a row of quarantine_list (node/quarantine.h). */
#define ENTRY_REPORT(F) \
    F(NAME, id) F(WORD, kind, entry_word) F(NAME, uuid) F(NAME, volume) F(NAME, reason) \
    F(MARK, acknowledged)
DECLARE_REPORT(entry_report, ENTRY_REPORT);

#define QUARANTINE_REPORT(F) \
    F(COUNT, entries) F(COUNT, bytes) F(TEXTS, elsewhere) F(ROWS, held, entry_report)
DECLARE_REPORT(quarantine_report, QUARANTINE_REPORT);

#define CELL_REPORT(F) F(NAME, uuid) F(NAME, name)
DECLARE_REPORT(cell_report, CELL_REPORT);

#define REFUSED_REPORT(F) F(COUNT, certificate) F(COUNT, message) F(COUNT, rights) F(COUNT, full)
DECLARE_REPORT(refused_report, REFUSED_REPORT);

#define WIRE_REPORT(F) F(COUNT, version) F(COUNT, common) F(COUNT, greetings) F(COUNT, unknown)
DECLARE_REPORT(wire_report, WIRE_REPORT);

#define TRAFFIC_REPORT(F) \
    F(COUNT, peers) F(COUNT, guests) F(COUNT, public_guests) F(COUNT, messages_in) \
    F(COUNT, messages_out) F(COUNT, bytes_in) F(COUNT, bytes_out) F(COUNT, data_connections)
DECLARE_REPORT(traffic_report, TRAFFIC_REPORT);

/* Of the status of a local volume. */
#define STORE_REPORT(F) \
    F(FLAG, failed) F(FLAG, full) F(COUNT, problems) F(COUNT, unrepaired) F(SPACE, disk_use) \
    F(TEXTS, oldest_snapshots)
DECLARE_REPORT(store_report, STORE_REPORT);

/* `unreachable`: nodes that the catalog lists as alive, and that this one has not reached for a
 * while. `disk_use` is known only while space is short. */
#define STATUS_REPORT(F) \
    F(MARK, running) F(MARK, guest) F(MARK, restricted) F(PART, cell, cell_report) \
    F(PART, node, address_report) F(TEXT, version) F(COUNT, pid) F(COUNT, up_seconds) \
    F(TEXT, home) F(COUNT, resident_bytes) F(PART, registry, registry_report) \
    F(ROWS, volumes, volume_report) F(PART, refused, refused_report) \
    F(PART, traffic, traffic_report) F(PART, wire, wire_report) \
    F(PART, certificate, certificate_report) F(FLAG, isolated) F(FLAG, read_only) \
    F(PART, saved_registry, saved_report) F(MARK, unregistered) F(TEXT, registry_refused) \
    F(MARK, registry_displaced) F(PART, written_back, writeback_report) \
    F(ROWS, clones, clone_report) F(PART, clock, clock_report) F(PART, load, load_report) \
    F(ROWS, disks, disk_report) F(PART, quarantine, quarantine_report) F(NODES, unreachable) \
    F(SPACE, disk_use) F(ROWS, waits, wait_report) F(PART, store, store_report)
DECLARE_REPORT(status_report, STATUS_REPORT);

/* clang-format on */

#endif
