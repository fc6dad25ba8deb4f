/* SPDX-License-Identifier: MIT
 *
 * verdict.h: what a volume's report means. It gives the facts to core/cell/health.h, and fills in
 * what nodes of earlier releases leave unknown. Results point into the report.
 */
#ifndef PACTFS_CELL_REPORT_VERDICT_H
#define PACTFS_CELL_REPORT_VERDICT_H

#include "core/base/text.h"
#include "core/cell/acceptance.h"
#include "core/cell/health.h"
#include "core/cell/report/node.h"
#include "core/membership/view.h"

struct volume_health report_health(const struct volume_report *volume);
/* Sets `health`, `health_text` and `tolerance` of `row`, which may be the volume itself. */
void report_judge(struct volume_report *row, const struct volume_report *volume,
                  struct arena *arena);

/* False: a newer node wrote it. */
bool report_contract(const struct volume_report *volume, struct contract *out);
/* The reachable members. Where replicas vote or answer alone, the others stay in the view. */
uint32_t report_members(const struct volume_report *volume);
bool report_has_replica(const struct volume_report *volume, uint32_t node);
bool report_lacks_chunks(const struct volume_report *volume); /* or has misplaced ones */

/* Damaged places that are not repaired yet: in the reporting replica, in one that has given
 * evidence, and in all. */
uint64_t report_own_damage(const struct volume_report *volume);
uint64_t evidence_damage(const struct evidence_report *replica);
uint64_t report_damage(const struct volume_report *volume);
bool store_is_damaged(const struct store_report *store);

/* How many snapshots, the oldest, the complete replicas cannot read. */
struct snapshot_losses {
    uint64_t least, most, at_primary;
    const char *best, *worst; /* the nodes with `least` and `most`; NULL: no replica says */
};
struct snapshot_losses report_snapshot_losses(const struct volume_report *volume);

bool status_has_registry(const struct status_report *status); /* and that has the node */
struct registry_facts quorum_facts(const struct quorum_report *quorum);
struct quorum_report quorum_report_of(const struct registry_facts *facts, struct arena *arena);
struct stamp_report stamp_report_of(struct stamp stamp);
struct stamp stamp_of_report(const struct stamp_report *stamp); /* ZERO, if it is unknown */
struct view_report view_report_of(const struct view *view, struct arena *arena);
const char *saved_history_text(const struct hello_report *report, struct arena *arena);
/* False: `text` is NULL, or no such text. */
bool saved_history_read(const char *text, struct hello_report *out);
/* Orders two copies of the registry. Positive: `a` is newer. */
int saved_compare(const struct saved_report *a, const struct saved_report *b);

/* --- words.c --- */

/* "a, b, c, d and 3 more". Begin with zeros, and end it once. */
#define NAMES_TOLD 4u
struct name_list {
    unsigned count;
    char text[NAMES_TOLD * 72 + 32];
};
void name_list_add(struct name_list *list, const char *name);
const char *name_list_end(struct name_list *list);

/* "no further failure", "1 more node failure" */
const char *failures_words(uint64_t failures, char buf[32]);
/* What space_print says. */
const char *space_words(const struct held_space *space, char buf[256]);
/* "copying: 1.2 GiB of 3.0 GiB, 41 s left" */
const char *move_words(const struct move_report *move, char buf[256]);
/* Adds the prospects of their repair: "copying at 80 MiB/s; done in about 12 s". */
void chunks_outlook(const struct chunks_report *chunks, struct text *out);

#endif
