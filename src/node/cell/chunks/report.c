/* SPDX-License-Identifier: MIT
 *
 * report.c: see report.h.
 */
#include "node/cell/chunks/report.h"

#include "core/replica/primary_backup/chunks.h"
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

/* --- the report --- */

/* The nodes with a disk that does not answer, and has copies or could take the missing ones. */
static text_rows nodes_away(struct cell *cell, const struct chunk_overview *o, struct arena *arena)
{
    text_rows names = {.known = true};
    uint32_t last = 0;
    for (const struct chunk_peer *p = o->disks; p < o->disks + o->disk_count; p++) {
        const struct cell_node *node = cell_node(cell, p->node);
        bool matters = p->counted.copies || (p->eligible && o->counts.missing);
        if (!p->away_ns || !matters || p->node == last || names.count == AWAY_TOLD)
            continue;
        *ADD_ROW(arena, names) = node ? node->record.name : report_text(arena, "node %u", p->node);
        last = p->node;
    }
    return names;
}

static void add_fullness(struct chunks_report *chunks, const struct chunk_overview *o)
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
    chunks->disks = count_of(count);
    chunks->emptiest_percent = count_of(count ? least : 0);
    chunks->fullest_percent = count_of(most);
}

void chunks_report(struct cell *cell, const struct cell_volume *volume, struct arena *arena,
                   struct volume_report *report)
{
    struct chunk_overview o;
    report->chunks_held = volume->record.chunks_held;
    if (!chunks_overview(volume, &o))
        return;
    const struct chunk_counts *n = &o.counts;
    report->chunks =
        (struct chunks_report){.known = true,
                               .current = flag_of(o.current),
                               .rebalancing = flag_of(o.balances),
                               .wait_ms = count_if(o.wait_ns != UINT64_MAX, o.wait_ns / CELL_MS),
                               .left_ms = count_if(o.left_ns != UINT64_MAX, o.left_ns / CELL_MS),
                               .away = nodes_away(cell, &o, arena),
                               .unreadable_inodes.known = true,
                               .count = count_of(n->chunks),
                               .bytes = count_of(n->bytes),
                               .coded_bytes = count_of(n->coded_bytes),
                               .s3_bytes = count_of(n->s3_bytes),
                               .missing = count_of(n->missing),
                               .missing_bytes = count_of(n->missing_bytes),
                               .fatal_failures = count_of(n->fatal_failures),
                               .damaged = count_of(n->damaged),
                               .unreadable = count_of(n->unreadable),
                               .lost_objects = count_of(n->lost_objects),
                               .misplaced = count_of(n->misplaced),
                               .misplaced_bytes = count_of(n->misplaced_bytes),
                               .unplaceable = count_of(n->unplaceable),
                               .copying = count_of(o.clones),
                               .rate = count_of(o.rate),
                               .counted = flag_of(o.counted),
                               .searching = flag_of(o.searches),
                               .s3_failure = o.s3_failure,
                               .cold_obstacle = o.cold_obstacle};
    for (uint32_t i = 0; i < n->file_count; i++)
        *ADD_ROW(arena, report->chunks.unreadable_inodes) =
            report_text(arena, "%llu", (unsigned long long)n->files[i]);
    add_fullness(&report->chunks, &o);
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
