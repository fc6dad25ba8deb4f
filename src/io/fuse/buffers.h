/* SPDX-License-Identifier: MIT
 *
 * buffers.h: memory for one request of the kernel each, the data of a write or a read included.
 *
 * A buffer is a reference-counted `struct shared`, so the log can write file data from where the
 * kernel put it. Buffers outlive their pool when the log still needs them.
 */
#ifndef PACTFS_IO_FUSE_BUFFERS_H
#define PACTFS_IO_FUSE_BUFFERS_H

#include "core/fs/fs.h"

#define BUFFER_HEADER 4096u
#define BUFFER_SIZE   (BUFFER_HEADER + FS_IO_MAX)

struct ledger;
struct pool;

struct buffer {
    struct shared shared; /* first */
    struct pool *pool;
    struct buffer *next;
    uint8_t *data; /* BUFFER_SIZE bytes, at a page */
    uint32_t slot; /* in the ledger */
    bool resident;
};

/* With a ledger, which must outlive the pool, the buffers lie there. */
struct pool *pool_new(struct ledger *ledger);
/* Buffers in use are freed with their last reference. */
void pool_free(struct pool *pool);
/* With one reference. Never NULL. */
struct buffer *buffer_get(struct pool *pool);
/* Likewise; all its pages are in memory. */
struct buffer *buffer_get_resident(struct pool *pool);
/* False: too many of those are in use for another request to keep one. */
bool pool_spares_resident(const struct pool *pool);
/* A dead process's buffer, with one reference. Once for each slot, before any buffer_get. */
struct buffer *buffer_inherit(struct pool *pool, uint32_t slot);
/* Frees half of the buffers that were not needed since the last call. */
void pool_trim(struct pool *pool);
uint32_t pool_in_use(const struct pool *pool);

/* Without a pool: the BUFFER_SIZE bytes of a slot in the ledger. */
uint8_t *buffer_map_slot(struct ledger *ledger, uint32_t slot);
void buffer_populate(uint8_t *data);
/* The slot keeps its first `kept` bytes. */
void buffer_unmap_slot(uint8_t *data, size_t kept);

#endif
