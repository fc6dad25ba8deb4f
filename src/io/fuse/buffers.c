/* SPDX-License-Identifier: MIT
 *
 * buffers.c: free lists; the most recently used buffer is handed out first, its pages are warm.
 */
#include "io/fuse/buffers.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/fuse/ledger.h"

#define KEEP         8u  /* free buffers kept */
#define KEEP_TRIMMED 64u /* likewise of each kind in a ledger, where new pages cost more */
#define SLOT_BYTES   (UINT64_C(2) * FS_IO_MAX)

struct pool {
    struct shelf {
        struct buffer *free;
        uint32_t count;
        uint32_t unused; /* the least count since the last trim */
        uint32_t in_use;
    } sparse, resident;
    struct ledger *ledger;                  /* or NULL */
    uint32_t *slots, slot_count, slot_room; /* of the ledger, without a buffer */
    bool closed;
};

struct pool *pool_new(struct ledger *ledger)
{
    struct pool *pool = zalloc(sizeof *pool);
    pool->ledger = ledger;
    return pool;
}

static void destroy(struct buffer *buffer)
{
    struct pool *pool = buffer->pool;
    if (pool->ledger) {
        madvise(buffer->data, BUFFER_SIZE, MADV_REMOVE);
        pool->slots = grow(pool->slots, pool->slot_count, &pool->slot_room, sizeof *pool->slots);
        pool->slots[pool->slot_count++] = buffer->slot;
    }
    munmap(buffer->data, BUFFER_SIZE);
    free(buffer);
}

static struct shelf *shelf_of(const struct buffer *buffer)
{
    return buffer->resident ? &buffer->pool->resident : &buffer->pool->sparse;
}

static void released(struct shared *shared)
{
    struct buffer *buffer = (struct buffer *)(void *)shared;
    struct pool *pool = buffer->pool;
    struct shelf *shelf = shelf_of(buffer);
    INVARIANT(shelf->in_use > 0);
    shelf->in_use--;
    if (!pool->closed && shelf->count < (pool->ledger ? KEEP_TRIMMED : KEEP)) {
        buffer->next = shelf->free;
        shelf->free = buffer;
        shelf->count++;
        return;
    }
    destroy(buffer);
    if (pool->closed && pool_in_use(pool) == 0)
        free(pool);
}

uint8_t *buffer_map_slot(struct ledger *ledger, uint32_t slot)
{
    const uint64_t at = LEDGER_BUFFERS_AT + slot * SLOT_BYTES;
    void *data = mmap(NULL, BUFFER_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED,
                      ledger_descriptor(ledger), (off_t)at);
    INVARIANT(data != MAP_FAILED && at < LEDGER_BYTES);
    return data;
}

void buffer_populate(uint8_t *data)
{
    if (madvise(data, BUFFER_SIZE, MADV_POPULATE_WRITE) != 0) /* before Linux 5.14 */
        for (size_t at = 0; at < BUFFER_SIZE; at += BUFFER_HEADER)
            data[at] = 0;
}

void buffer_unmap_slot(uint8_t *data, size_t kept)
{
    const size_t page = (size_t)getpagesize(), from = (kept + page - 1) / page * page;
    if (from < BUFFER_SIZE)
        madvise(data + from, BUFFER_SIZE - from, MADV_REMOVE);
    munmap(data, BUFFER_SIZE);
}

static struct buffer *map(struct pool *pool, uint32_t slot)
{
    const int access = PROT_READ | PROT_WRITE;
    struct buffer *buffer = zalloc(sizeof *buffer);
    buffer->data = pool->ledger
                       ? buffer_map_slot(pool->ledger, slot)
                       : mmap(NULL, BUFFER_SIZE, access, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    INVARIANT(buffer->data != MAP_FAILED);
    buffer->pool = pool;
    buffer->slot = slot;
    return buffer;
}

static struct buffer *make(struct pool *pool)
{
    if (pool->slot_count)
        return map(pool, pool->slots[--pool->slot_count]);
    return map(pool, pool->ledger ? ledger_facts(pool->ledger)->buffers++ : 0);
}

static struct buffer *pop(struct shelf *shelf)
{
    struct buffer *buffer = shelf->free;
    shelf->free = buffer->next;
    if (--shelf->count < shelf->unused)
        shelf->unused = shelf->count;
    return buffer;
}

static struct buffer *hand_out(struct buffer *buffer)
{
    buffer->shared = (struct shared){.refs = 1, .release = released};
    buffer->next = NULL;
    shelf_of(buffer)->in_use++;
    return buffer;
}

struct buffer *buffer_get(struct pool *pool)
{
    return hand_out(pool->sparse.free ? pop(&pool->sparse) : make(pool));
}

struct buffer *buffer_get_resident(struct pool *pool)
{
    if (pool->resident.free)
        return hand_out(pop(&pool->resident));
    struct buffer *buffer = make(pool);
    buffer->resident = true;
    buffer_populate(buffer->data);
    return hand_out(buffer);
}

bool pool_spares_resident(const struct pool *pool)
{
    return pool->resident.in_use < KEEP_TRIMMED;
}

struct buffer *buffer_inherit(struct pool *pool, uint32_t slot)
{
    INVARIANT(slot < ledger_facts(pool->ledger)->buffers);
    return hand_out(map(pool, slot));
}

static void trim(struct shelf *shelf, uint32_t count)
{
    for (; count > 0 && shelf->free; count--)
        destroy(pop(shelf));
    shelf->unused = shelf->count;
}

void pool_trim(struct pool *pool)
{
    trim(&pool->sparse, pool->sparse.unused / 2);
    trim(&pool->resident, pool->resident.unused / 2);
}

void pool_free(struct pool *pool)
{
    trim(&pool->sparse, UINT32_MAX);
    trim(&pool->resident, UINT32_MAX);
    free(pool->slots);
    pool->ledger = NULL;
    pool->closed = true;
    if (pool_in_use(pool) == 0)
        free(pool);
}

uint32_t pool_in_use(const struct pool *pool)
{
    return pool->sparse.in_use + pool->resident.in_use;
}
