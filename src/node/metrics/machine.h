/* SPDX-License-Identifier: MIT
 *
 * machine.h: the figures of all processes of a home on this machine, as one text for Prometheus:
 * the volume's, or the node's, and those of the mounts that were made from it.
 *
 * Each is asked over its control socket. That blocks for MACHINE_MS, and a tenth of a second more
 * for each that hangs, so it is for the command and for threads of their own, never for the loop of
 * one that is asked.
 */
#ifndef PACTFS_NODE_FIGURES_MACHINE_H
#define PACTFS_NODE_FIGURES_MACHINE_H

#include <limits.h>

#include "core/metrics/figures.h"

#define MACHINE_MS 3000

/* How many processes answered. What does not answer in time is left out. */
uint32_t machine_figures(const char *home, struct figures *figures);
/* The same as text, added to `out`. */
uint32_t machine_figures_text(const char *home, struct text *out);
/* Those of the mounts alone, a part at a time: of the mounts behind `after` ("" at first), until
 * the text has `most` bytes or MACHINE_PART_MS have passed. True: others follow, behind what is in
 * `after` now. */
#define MACHINE_PART_MS 1000
bool machine_mounts_part(const char *home, char after[NAME_MAX + 1], size_t most,
                         struct figures *figures);

#endif
