/* SPDX-License-Identifier: MIT
 *
 * message_buffer.c: see message_buffer.h. The buffers are mapped, because malloc would keep a
 * peak's worth of them in the heap of each thread.
 */
#include "io/tls/message_buffer.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/queue.h>

#include "core/base/assert.h"
#include "core/base/shared_sums.h"
#include "core/env/env.h"
#include "io/os/clock.h"

#define SIZE_STEP ((size_t)4 * SHARED_PAGE)

struct message_buffer {
    struct shared shared;
    struct shared_sums sums;
    TAILQ_ENTRY(message_buffer) link;
    uint64_t released_ns;
    uint8_t *memory;
    size_t size;
    uint32_t of_page[];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* for the spare ones; newest first */
static TAILQ_HEAD(spares, message_buffer) spares = TAILQ_HEAD_INITIALIZER(spares);
static size_t spare_bytes;

static void remove_spare(struct message_buffer *buffer)
{
    INVARIANT(spare_bytes >= buffer->size);
    TAILQ_REMOVE(&spares, buffer, link);
    spare_bytes -= buffer->size;
}

/* The oldest one, if it was released by that time or breaks MF2; else NULL. */
static struct message_buffer *take_surplus(uint64_t released_ns)
{
    pthread_mutex_lock(&mutex);
    struct message_buffer *oldest = TAILQ_LAST(&spares, spares);
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it cannot follow TAILQ_LAST */
    if (oldest && (oldest->released_ns <= released_ns || spare_bytes > MESSAGE_BUFFERS_SPARE))
        remove_spare(oldest);
    else
        oldest = NULL;
    pthread_mutex_unlock(&mutex);
    return oldest;
}

static void unmap_surplus(uint64_t released_ns)
{
    for (struct message_buffer *buffer; (buffer = take_surplus(released_ns));) {
        munmap(buffer->memory, buffer->size);
        free(buffer);
    }
}

void message_buffers_trim(uint64_t unused_ms)
{
    unmap_surplus(clock_ns(CLOCK_MONOTONIC) - unused_ms * 1000000);
}

static void release(struct shared *shared)
{
    struct message_buffer *buffer = OWNER(shared, struct message_buffer, shared);
    buffer->released_ns = clock_ns(CLOCK_MONOTONIC);
    pthread_mutex_lock(&mutex);
    TAILQ_INSERT_HEAD(&spares, buffer, link);
    spare_bytes += buffer->size;
    pthread_mutex_unlock(&mutex);
    unmap_surplus(0);
}

/* Holders count a message's length against their bounds, so its buffer is not much longer. */
static struct message_buffer *take_spare(size_t size)
{
    pthread_mutex_lock(&mutex);
    struct message_buffer *buffer = TAILQ_FIRST(&spares);
    while (buffer && (buffer->size < size || buffer->size > size + size / 4))
        buffer = TAILQ_NEXT(buffer, link);
    if (buffer)
        remove_spare(buffer);
    pthread_mutex_unlock(&mutex);
    return buffer;
}

static struct message_buffer *map(size_t size)
{
    struct message_buffer *buffer = zalloc(sizeof *buffer + size / SHARED_PAGE * sizeof(uint32_t));
    void *memory =
        mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    buffer->memory = allocated(memory == MAP_FAILED ? NULL : memory);
    buffer->size = size;
    return buffer;
}

struct shared *message_buffer_new(size_t len, uint8_t **data)
{
    const size_t size = (len + SIZE_STEP - 1) / SIZE_STEP * SIZE_STEP;
    struct message_buffer *buffer = take_spare(size);
    if (!buffer)
        buffer = map(size);
    *data = buffer->memory + buffer->size - len;
    buffer->sums =
        (struct shared_sums){.first = *data + len % SHARED_PAGE, .of_page = buffer->of_page};
    INVARIANT((uintptr_t)buffer->sums.first % SHARED_PAGE == 0); /* MF1 */
    buffer->shared = (struct shared){.refs = 1, .release = release, .sums = &buffer->sums};
    return &buffer->shared;
}

/* On x86-64, xxHash may have a variant that uses the processor's widest vector registers. It leaves
 * them in a state that slows down SSE code, so only I/O threads use it, between two TLS records. */
extern uint64_t XXH3_64bits_dispatch(const void *data, size_t len) __attribute__((weak));

/* Equals checksum32. */
static uint32_t page_sum(const uint8_t *page)
{
    return XXH3_64bits_dispatch ? (uint32_t)XXH3_64bits_dispatch(page, SHARED_PAGE)
                                : checksum32(page, SHARED_PAGE);
}

void message_buffer_sum(struct shared *shared, const uint8_t *end)
{
    struct message_buffer *buffer = OWNER(shared, struct message_buffer, shared);
    struct shared_sums *sums = &buffer->sums;
    INVARIANT(shared->refs == 1 && end <= buffer->memory + buffer->size);
    const uint8_t *page = sums->first + (size_t)sums->count * SHARED_PAGE;
    for (; end - page >= (ptrdiff_t)SHARED_PAGE; page += SHARED_PAGE)
        sums->of_page[sums->count++] = page_sum(page);
}
