/* SPDX-License-Identifier: MIT
 *
 * disks.h: the disks of this node's chunk server: the home, and the directories that HOME/disks
 * lists. Only the node knows their paths; a primary learns their numbers from the server.
 *
 * Invariants, beside those of core/cell/data_disk.h
 *   DK1  A disk is known by its label, DIR/chunks/disk-NUMBER, which names the cell and the node.
 *        Without it the directory is neither read nor written.
 *   DK2  No two disks share a file system: their space would count twice, and they fail together.
 *   DK4  The loop never waits for a disk but the home. Each has its own threads.
 *   DK5  A node adopts a disk of its cell by writing its own number into the label, unless the
 *        last owner answers that it has the disk. A node drops a disk whose label names another.
 *   DK6  A disk that is added at the path of an unavailable one replaces it, and the primaries
 *        repair its copies. The old disk keeps its label, so it can be added again with its copies.
 */
#ifndef PACTFS_NODE_CELL_DISKS_H
#define PACTFS_NODE_CELL_DISKS_H

#include "core/chunk/server.h"
#include "core/metrics/figures.h"
#include "node/cell/ask.h"
#include "node/report_json.h"

/* Reads the list, and makes the chunk server. With a sentence. */
enum err disks_open(struct cell *cell, struct store_error *error);
void disks_tick(struct cell *cell); /* once a second */
/* Removes the volume's copies from every disk but the home, in the background. */
void disks_purge(struct cell *cell, const uint8_t volume[16]);
/* As plane_ops.fullest_disk. A data disk counts only for the first of its deleted volumes, in the
 * order of core/cell/purge.h. */
struct env_space disks_fullest(const struct cell *cell, const struct cell_volume *volume);
/* Is a data disk ahead of this home (generation.h)? */
bool disks_are_ahead(const struct cell *cell);

/* Adds `disks`: the home, and then the data disks. */
void disks_report(struct cell *cell, struct arena *arena, struct status_report *status);
void disks_figures(struct cell *cell, struct figures *figures);

/* "disk-present" {number} -> {present} */
void request_disk_present(struct ask *ask);
/* On the control socket. "disk-add" {path} -> {adopted_from?, accepted?, replaced?}; it ends the
 * draining of a disk, and accepts one that is ahead. "disk-remove" {path, again?} -> {removed,
 * keeps_data, progress}; ask again until it is removed. Its dry run -> {used, present}.
 * "disk-keep" {path} cancels it. */
void request_disk_add(struct ask *ask);
void request_disk_remove(struct ask *ask);
void request_disk_keep(struct ask *ask);

#endif
