/* SPDX-License-Identifier: MIT
 *
 * report.c: see report.h.
 */
#include "node/cell/chunks/report.h"

#include "core/replica/primary_backup/chunks.h"
#include "io/json.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/volumes/chunks.h"

#define AWAY_TOLD 16u

struct chunk_keeper *chunks_keeper_of(const struct cell_volume *volume)
{
    struct replica_manager *manager = host_manager(volume);
    return manager && cell_has_chunks(volume) ? chunks_keeper(manager) : NULL;
}

bool chunks_overview(const struct cell_volume *volume, struct chunk_overview *out)
{
    const struct chunk_keeper *keeper = chunks_keeper_of(volume);
    return keeper && chunk_keeper_overview(keeper, out);
}

/* --- JSON --- */

static json_t *ms_or_unknown(uint64_t ns)
{
    return ns == UINT64_MAX ? json_integer(-1) : json_number(ns / CELL_MS);
}

/* The nodes with a disk that does not answer, and has copies or could take the missing ones. */
static json_t *nodes_away(struct cell *cell, const struct chunk_overview *o)
{
    json_t *names = json_array();
    uint32_t last = 0;
    for (const struct chunk_peer *p = o->disks; p < o->disks + o->disk_count; p++) {
        const struct cell_node *node = cell_node(cell, p->node);
        bool matters = p->counted.copies || (p->eligible && o->counts.missing);
        if (!p->away_ns || !matters || p->node == last || json_array_size(names) == AWAY_TOLD)
            continue;
        json_array_append_new(names, node ? json_string(node->record.name)
                                          : json_sprintf("node %u", p->node));
        last = p->node;
    }
    return names;
}

static void add_fullness(json_t *json, const struct chunk_overview *o)
{
    uint64_t least = 100, most = 0, count = 0;
    for (const struct chunk_peer *p = o->disks; p < o->disks + o->disk_count; p++) {
        if (!p->eligible || p->reach != DISK_UP)
            continue;
        uint64_t percent = (p->total - p->available) / (p->total / 100 + 1);
        least = percent < least ? percent : least;
        most = percent > most ? percent : most;
        count++;
    }
    json_object_set_new(json, "disks", json_number(count));
    json_object_set_new(json, "emptiest_percent", json_number(count ? least : 0));
    json_object_set_new(json, "fullest_percent", json_number(most));
}

static json_t *unreadable_files(const struct chunk_counts *counts)
{
    json_t *inodes = json_array();
    for (uint32_t i = 0; i < counts->file_count; i++)
        json_array_append_new(inodes, json_sprintf("%llu", (unsigned long long)counts->files[i]));
    return inodes;
}

void chunks_report(struct cell *cell, const struct cell_volume *volume, json_t *line)
{
    struct chunk_overview o;
    cell_return_report(cell, volume, line);
    if (volume->record.chunks_held)
        json_object_set_new(line, "chunks_held", json_true());
    if (!chunks_overview(volume, &o))
        return;
    const struct chunk_counts *n = &o.counts;
    const struct {
        const char *name;
        uint64_t value;
    } numbers[] = {{"count", n->chunks},
                   {"bytes", n->bytes},
                   {"coded_bytes", n->coded_bytes},
                   {"s3_bytes", n->s3_bytes},
                   {"missing", n->missing},
                   {"missing_bytes", n->missing_bytes},
                   {"fatal_failures", n->fatal_failures},
                   {"damaged", n->damaged},
                   {"unreadable", n->unreadable},
                   {"lost_objects", n->lost_objects},
                   {"misplaced", n->misplaced},
                   {"misplaced_bytes", n->misplaced_bytes},
                   {"unplaceable", n->unplaceable},
                   {"copying", o.clones},
                   {"rate", o.rate}};
    json_t *json =
        json_pack("{s:b, s:b, s:o, s:o, s:o, s:o}", "current", o.current, "rebalancing", o.balances,
                  "wait_ms", ms_or_unknown(o.wait_ns), "left_ms", ms_or_unknown(o.left_ns), "away",
                  nodes_away(cell, &o), "unreadable_inodes", unreadable_files(n));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        json_object_set_new(json, numbers[i].name, json_number(numbers[i].value));
    json_object_set_new(json, "counted", json_boolean(o.counted));
    add_fullness(json, &o);
    json_object_set_new(json, "searching", json_boolean(o.searches));
    if (o.s3_failure)
        json_object_set_new(json, "s3_failure", json_string(o.s3_failure));
    if (o.cold_obstacle)
        json_object_set_new(json, "cold_obstacle", json_string(o.cold_obstacle));
    json_object_set_new(line, "chunks", json);
}

/* --- metrics --- */

#define COUNTED(member) FIGURE_MEMBER(struct chunk_counts, member)
#define DONE(member)    FIGURE_MEMBER(struct chunk_status, member)

static const struct figure_member of_counts[] = {
    {{"pactfs_volume_chunks", FIGURE_GAUGE, "Chunks of the volume"}, COUNTED(chunks)},
    {{"pactfs_volume_chunk_bytes", FIGURE_GAUGE,
      "Size of the volume's chunks, counting one replica of each"},
     COUNTED(bytes)},
    {{"pactfs_volume_chunk_copies_missing", FIGURE_GAUGE,
      "Chunk replicas that the contract requires and that are unreadable"},
     COUNTED(missing)},
    {{"pactfs_volume_chunk_copies_misplaced", FIGURE_GAUGE,
      "Chunk replicas that must move, because their disk drains or shares a failure domain"},
     COUNTED(misplaced)},
    {{"pactfs_volume_chunks_unreadable", FIGURE_GAUGE, "Chunks without a readable replica"},
     COUNTED(unreadable)},
    {{"pactfs_volume_chunks_unplaceable", FIGURE_GAUGE,
      "Chunks that need a new replica, for which no disk qualifies"},
     COUNTED(unplaceable)},
    {{NULL, NULL, NULL}, 0, 0}};

static const struct figure_member of_status[] = {
    {{"pactfs_volume_chunk_copies_repaired_total", FIGURE_COUNTER,
      "Lost chunk replicas that were replaced"},
     DONE(repaired)},
    {{"pactfs_volume_chunk_copies_moved_total", FIGURE_COUNTER,
      "Chunk replicas that were drained or rebalanced"},
     DONE(moved)},
    {{"pactfs_volume_chunk_copies_damaged_total", FIGURE_COUNTER,
      "Chunk replicas that were found missing or corrupt"},
     DONE(damaged)},
    {{"pactfs_volume_chunk_copied_bytes_total", FIGURE_COUNTER,
      "Bytes that repair, draining and rebalancing have written"},
     DONE(cloned_bytes)},
    {{NULL, NULL, NULL}, 0, 0}};

static const struct figure repair_left = {
    "pactfs_volume_chunk_repair_left_seconds", FIGURE_GAUGE,
    "Estimated time until no chunk replica is missing or misplaced; absent while unknown"};

static const struct figure s3_failing = {"pactfs_volume_chunk_s3_failing", FIGURE_GAUGE,
                                         "1 while requests to an S3 store of its chunks fail"};

static const struct figure cooling_blocked = {
    "pactfs_volume_chunk_cooling_blocked", FIGURE_GAUGE,
    "1 while old chunks cannot be erasure coded, or moved to or from S3"};

void chunks_figures(const struct cell_volume *volume, struct figures *figures,
                    const struct figure_label *labels)
{
    struct chunk_overview overview;
    struct chunk_status status;
    if (!chunks_overview(volume, &overview))
        return;
    chunk_keeper_status(chunks_keeper_of(volume), &status);
    figures_add_members(figures, labels, of_counts, &overview.counts);
    figures_add_members(figures, labels, of_status, &status);
    figures_add(figures, &s3_failing, labels, overview.s3_failure != NULL);
    figures_add(figures, &cooling_blocked, labels, overview.cold_obstacle != NULL);
    if (overview.left_ns != UINT64_MAX)
        figures_add(figures, &repair_left, labels, (double)overview.left_ns / 1e9);
}
