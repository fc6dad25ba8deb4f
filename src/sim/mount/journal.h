/* SPDX-License-Identifier: MIT
 *
 * journal.h: the region of a simulated mount's journal (core/client/journal/unsent.h). It is memory
 * that outlives the mount's process, as the mapped file of node/mount/unsent_file.h does.
 */
#ifndef PACTFS_SIM_MOUNT_JOURNAL_H
#define PACTFS_SIM_MOUNT_JOURNAL_H

#include "core/client/journal/unsent.h"

/* A change that was acknowledged is stored where its owner can recover it. */
typedef void sim_journal_kept(void *ctx, const struct fs_op *op);

struct sim_journal {
    struct unsent_region region;
    uint8_t *memory;
    sim_journal_kept *kept;
    void *ctx;
};

void sim_journal_init(struct sim_journal *journal, sim_journal_kept *kept, void *ctx);
void sim_journal_free(struct sim_journal *journal);
/* Reports each change that is still in the region as kept. Returns how many. */
uint32_t sim_journal_salvage(struct sim_journal *journal);

#endif
