/* SPDX-License-Identifier: MIT
 *
 * scrub.h: the part of a volume's scrub that has its primary verify every copy of every chunk.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_SCRUB_H
#define PACTFS_NODE_CELL_CHUNKS_SCRUB_H

#include "node/cell/ask.h"

/* Zero it, and set the first two. */
struct chunks_scrub {
    struct cell *cell;
    uint8_t volume[16];
    /* private */
    bool waits, ended;
    uint32_t failures;
    json_int_t earlier; /* damaged copies that runs found which were cut short */
    json_t *state;      /* the primary's last answer */
};

/* Asks the primary, unless an answer is awaited. True: it has ended. */
bool chunks_scrub_step(struct chunks_scrub *scrub);
/* `name` is "bytes_done" or "bytes_total". */
json_int_t chunks_scrub_bytes(const struct chunks_scrub *scrub, const char *name);
/* Once it has ended: adds "chunks" to the answer of the whole scrub, whose "complete" it may clear.
 * Releases what the scrub holds. */
void chunks_scrub_finish(struct chunks_scrub *scrub, json_t *answer);

/* "chunks-scrub" {volume, id?}, at the primary: without an id it begins one. */
void request_chunks_scrub(struct ask *ask);

#endif
