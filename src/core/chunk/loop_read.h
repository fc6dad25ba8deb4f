/* SPDX-License-Identifier: MIT
 *
 * loop_read.h: small reads of copies without a worker. The two hand-overs between threads cost
 * more than such a read, and on a busy machine a worker waits milliseconds for a processor.
 *
 * Invariants
 *   LO1  The loop opens only a copy that was read within the last 10 s, whose path the kernel is
 *        therefore likely to have cached. It never waits for data.
 *   LO2  A read gives verified frames or nothing. A worker then repeats it, and finds the cause.
 *   LO3  At most 64 reads are under way, each with an open file.
 */
#ifndef PACTFS_CHUNK_LOOP_READ_H
#define PACTFS_CHUNK_LOOP_READ_H

#include "core/chunk/copy_file.h"

struct loop_reader;

/* `done` gets a read's `ctx`, and the frames, which it frees; NULL: the read has failed. */
struct loop_reader *loop_reader_new(struct env *env, void (*done)(void *ctx, uint8_t *frames));
/* After the env has finished or dropped its jobs: the remaining reads fail. NULL is allowed. */
void loop_reader_free(struct loop_reader *reader);

/* A copy of the chunk has just been read. */
void loop_reader_note(struct loop_reader *reader, uint64_t chunk);
/* False: the request needs a worker. True: `done` runs once, possibly before this returns, and
 * `files` must live until then. */
bool loop_read_begin(struct loop_reader *reader, const struct copy_files *files,
                     const struct chunk_packet *request, void *ctx);

#endif
