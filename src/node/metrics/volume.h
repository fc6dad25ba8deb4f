/* SPDX-License-Identifier: MIT
 *
 * volume.h: figures that the home of a volume, a node of a cell and a mount have in common. Their
 * names and meanings are in docs/reference/metrics.md.
 *
 * `labels` say which volume; they end with one without a name, and there are FIGURE_LABELS at most.
 */
#ifndef PACTFS_NODE_FIGURES_VOLUME_H
#define PACTFS_NODE_FIGURES_VOLUME_H

#include "core/metrics/activity.h"
#include "core/metrics/figures.h"
#include "core/store/store.h"
#include "io/fuse/mount.h"

#define FIGURE_LABELS 2u

/* The same, and one more. */
struct more_labels {
    struct figure_label list[FIGURE_LABELS + 2];
};
struct more_labels more_labels(const struct figure_label *labels, const char *name,
                               const char *value);

/* pactfs_store_...: of the copy on this machine. */
void figures_of_store(struct figures *figures, const struct figure_label *labels,
                      struct store *store);
/* pactfs_mount_...: what programs ask of the mount, and get. */
void figures_of_mount(struct figures *figures, const struct figure_label *labels,
                      const struct mount *mount, const struct activity *activity);
/* The name of a program that asks something of a mount, while it waits for the answer: as
 * activity.name. */
void program_name(void *ctx, uint32_t process, char name[ACTIVITY_NAME]);
/* A line of the log, for a mount: as activity.slow. */
void program_slow(void *ctx, const struct activity_event *event);
/* pactfs_process_...: of this one. */
void figures_of_process(struct figures *figures, const struct figure_label *labels);

#endif
