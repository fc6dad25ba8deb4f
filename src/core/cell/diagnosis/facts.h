/* SPDX-License-Identifier: MIT
 *
 * facts.h: all that an observer knows of a cell at one moment; the input of diagnosis.h. The facts
 * are a report (core/cell/report/schema.h), so tests can write them as JSON.
 */
#ifndef PACTFS_CELL_DIAGNOSIS_FACTS_H
#define PACTFS_CELL_DIAGNOSIS_FACTS_H

#include "core/cell/report/node.h"

/* clang-format off */

/* Changes between these times never reached the replica. */
#define GAP_FACTS(F) F(COUNT, after_us) F(COUNT, before_us)
DECLARE_REPORT(gap_facts, GAP_FACTS);

#define STORED_WORDS(W) W(STORED_COMPLETE, "complete")
DECLARE_WORDS(stored_word, STORED_WORDS);

/* A replica, as read from its disk. `contents_us` is the last change of files. */
#define STORED_FACTS(F) \
    F(NAME, uuid) F(NAME, name) F(WORD, state, stored_word) F(COUNT, last_us) \
    F(COUNT, contents_us) F(ROWS, gaps, gap_facts)
DECLARE_REPORT(stored_facts, STORED_FACTS);

/* Remains are replicas without a usable home. */
#define HOME_WORDS(W) \
    W(HOME_OF_NODE, "node") W(HOME_OF_CLIENT, "client") W(HOME_OF_ADMINISTRATOR, "administrator") \
    W(HOME_OF_LOCAL_VOLUME, "local") W(HOME_OF_NOBODY, "remains")
DECLARE_WORDS(home_word, HOME_WORDS);

/* A directory on the observer's machine. */
#define HOME_FACTS(F) \
    F(NAME, path) F(WORD, role, home_word) F(NODE, node) F(NAME, name) F(NAME, listen) \
    F(MARK, running) F(MARK, removed) F(MARK, clone) F(MARK, read_only) F(COUNT, available) \
    F(COUNT, total) F(MARK, foreign_address) F(COUNT, busy_port) F(MARK, unsent) \
    F(TEXT, last_mount) F(TEXT, last_flags) \
    F(ROWS, nodes, address_report) F(ROWS, disks, disk_report) \
    F(ROWS, replicas, stored_facts) F(ROWS, quarantine, entry_report) \
    F(PART, status, status_report) F(MARK, lacks_inodes) \
    /* its copy of the registry */ \
    F(COUNT, revision) F(TEXT, history) \
    /* it has the files of a registry member; that knows no other; that is no etcd */ \
    F(MARK, member) F(MARK, sole_member) F(MARK, embedded) \
    /* why no installed etcd fits that member; its database has voters as learners */ \
    F(TEXT, etcd_advice) F(MARK, false_learners) \
    /* its certificate, or the `error` in reading that; the key that would revoke it */ \
    F(MARK, authority_key) F(COUNT, not_before) F(COUNT, not_after) F(TEXT, error) \
    F(NAME, revocation)
DECLARE_REPORT(home_facts, HOME_FACTS);

#define DATA_DISK_FACTS(F) F(NAME, path) F(COUNT, number) F(NODE, node)
DECLARE_REPORT(data_disk_facts, DATA_DISK_FACTS);

/* `status` is its answer; without one, `error` may say why. `current`: it has the registry.
 * `clock_ms`: how far it is ahead of the observer. `stopped_home`: in an overview, its home, if
 * that is the observer's own and does not run. */
#define NODE_FACTS(F) \
    NODE_REPORT(F) F(MARK, unasked) F(MARK, answers) \
    F(PART, status, status_report) F(TEXT, error) \
    F(MARK, certificate_refused) F(FLAG, current) F(OFFSET, clock_ms) F(COUNT, gone_ms) \
    F(TEXT, demo_dir) F(TEXT, stopped_home) F(PART, peers, nodes_report)
DECLARE_REPORT(node_facts, NODE_FACTS);

/* The `setting` is missing from the `file`. */
#define EXPORT_FACTS(F) F(NAME, server) F(NAME, path) F(NAME, setting) F(NAME, file)
DECLARE_REPORT(export_facts, EXPORT_FACTS);

/* updatedb walks this mount, whose file system has this `type`. */
#define INDEXED_FACTS(F) F(NAME, path) F(NAME, type)
DECLARE_REPORT(indexed_facts, INDEXED_FACTS);

/* A `file` of the observer's home, or the newest certificate of the client `holder`. */
#define EXPIRY_FACTS(F) F(TEXT, file) F(NAME, holder) F(COUNT, not_after)
DECLARE_REPORT(expiry_facts, EXPIRY_FACTS);

/* The node `node` has taken `volume` over from the node `was`. */
#define EVENT_FACTS(F) F(NAME, node) F(NAME, was) F(NAME, volume) F(COUNT, at_ms)
DECLARE_REPORT(event_facts, EVENT_FACTS);

/* An observer with a narrower scope has seen no home, and has not examined why a volume waits. */
#define SCOPE_WORDS(W) W(SCOPE_OVERVIEW, "overview") W(SCOPE_ONE_NODE, "one-node")
DECLARE_WORDS(scope_word, SCOPE_WORDS);

/* `any_home` names the cell's home on any machine. `clock_ms`: how far the observer is ahead of the
 * cell's time. `volumes_error`: why the list is incomplete. */
#define CELL_FACTS(F) \
    F(WORD, scope, scope_word) F(COUNT, now_s) F(TEXT, cell) F(TEXT, any_home) \
    F(OFFSET, clock_ms) F(ROWS, homes, home_facts) F(ROWS, disks, data_disk_facts) \
    F(ROWS, nodes, node_facts) F(ROWS, volumes, volume_report) F(TEXT, volumes_error) \
    F(ROWS, unsafe_exports, export_facts) F(ROWS, certificates, expiry_facts) \
    F(ROWS, events, event_facts) F(ROWS, indexed_mounts, indexed_facts)
DECLARE_REPORT(cell_facts, CELL_FACTS);

/* The rest of an answer to `overview`, whose nodes, volumes and events read as cell_facts. */
#define OVERVIEW_REPORT(F) \
    F(COUNT, at_ms) F(PART, cell, cell_report) F(NODE, node) F(PART, registry, registry_report) \
    F(FLAG, isolated) F(TEXT, isolated_home) F(ROWS, elsewhere, volume_report)
DECLARE_REPORT(overview_report, OVERVIEW_REPORT);

/* clang-format on */

#endif
