/* SPDX-License-Identifier: MIT
 *
 * journal.c: see journal.h.
 */
#include "sim/mount/journal.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

#define ROOM ((size_t)4 * UNSENT_LEAST) /* beyond it the client's disk is full */

static void region_write(struct unsent_region *region, size_t at, const void *data, size_t len)
{
    INVARIANT(at <= region->size && len <= region->size - at);
    if (len)
        memcpy(OWNER(region, struct sim_journal, region)->memory + at, data, len);
}

static void region_grow(struct unsent_region *region, size_t size)
{
    uint8_t *memory = OWNER(region, struct sim_journal, region)->memory;
    if (size > ROOM || size <= region->size)
        return;
    memset(memory + region->size, 0, size - region->size);
    region->size = size;
}

/* A change counts as kept if it can be read back from a file of kept changes, as `pactfs unsent
 * recover` reads it. */
static void report(void *ctx, const struct kept_change *kept, struct bytes data)
{
    const struct sim_journal *journal = ctx;
    const size_t size = sizeof *kept + unsent_padded(data.len);
    uint8_t *file = zalloc(size);
    struct bytes rest = {file, size};
    struct kept_change read;
    struct fs_op op;
    memcpy(file, kept, sizeof *kept);
    if (data.len)
        memcpy(file + sizeof *kept, data.data, data.len);
    const bool intact = kept_change_next(&rest, &read, &op);
    INVARIANT(intact && !rest.len);
    journal->kept(journal->ctx, &op);
    free(file);
}

static bool region_keep(struct unsent_region *region, const struct kept_change *kept,
                        struct bytes data)
{
    report(OWNER(region, struct sim_journal, region), kept, data);
    return true;
}

void sim_journal_init(struct sim_journal *journal, sim_journal_kept *kept, void *ctx)
{
    *journal = (struct sim_journal){.memory = allocated(malloc(ROOM)), .kept = kept, .ctx = ctx};
    journal->region = (struct unsent_region){.bytes = journal->memory,
                                             .boot = 1,
                                             .write = region_write,
                                             .grow = region_grow,
                                             .keep = region_keep};
    region_grow(&journal->region, UNSENT_LEAST);
}

void sim_journal_free(struct sim_journal *journal)
{
    free(journal->memory);
}

uint32_t sim_journal_salvage(struct sim_journal *journal)
{
    return unsent_each((struct bytes){journal->memory, journal->region.size}, report, journal);
}
