/* SPDX-License-Identifier: MIT
 *
 * stores.h: a machine's stores, which core/cell/hosting.h opens and stops, and its quarantine,
 * which core/cell/expiry.h ages. With the option `damage`, stores are found damaged when a process
 * starts.
 *
 * Promises
 *   hosting      A damaged store is not replaced while the view counts on it, and an intact one
 *                never. Records are not skipped unasked. A store with data has the full size, and
 *                keeps a log.
 *   quarantine   Neither a held replica nor its volume's chunks expire. After an acknowledgement
 *                all do, and no key remains.
 */
#ifndef PACTFS_SIM_CONTROL_STORES_H
#define PACTFS_SIM_CONTROL_STORES_H

#include "core/cell/expiry.h"
#include "core/cell/hosting.h"

#define QUARANTINE_ENTRIES 16u

struct machine;
struct world;

struct host {
    struct host *next;
    struct cell_volume *volume;
    struct hosting hosting;
    struct contract contract; /* that it was opened with */
    uint64_t rests_until;
    bool open, examined, rebuilds, proposing;
};

/* A held replica on one node, and chunks of its volume on another. */
struct quarantine_pair {
    uint32_t nodes[2]; /* 0: that entry has expired */
    uint64_t left_s[2];
    uint32_t held_s, acknowledged_s; /* by the holder's running time */
};

/* --- stores.c --- */

/* True: the replica shall found its volume. */
bool store_step(struct machine *machine, struct host *host);
/* The replica runs; the machine may be NULL. */
bool store_is_open(const struct machine *machine, const uint8_t uuid[16]);

/* --- quarantine.c --- */

void quarantine_tick(struct machine *machine);
bool quarantine_is_empty(const struct world *world, struct store_error *why);

#endif
