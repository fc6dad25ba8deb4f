/* SPDX-License-Identifier: MIT
 *
 * direct.c: see direct.h.
 *
 * Invariants
 *   DI1  Only the caller's bytes are written: whole pages directly, and the parts of pages at both
 *        ends through the page cache. A torn write therefore damages no more than a buffered one.
 *   DI2  A process has at most BUFFERS aligned buffers. A write that finds none free is buffered.
 *   DI3  A process that reads its large writes back at once, as gossip does, needs the page cache.
 *        Its writes are then buffered for a while.
 */
#include "io/uv/direct.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/clock.h"

#define BUFFERS      4u
#define HUGE_PAGE    ((size_t)2 << 20)
#define BUFFER_BYTES (2 * HUGE_PAGE)
#define AT_ONCE_NS   UINT64_C(2000000000)
#define CACHED_NS    UINT64_C(30000000000)

static _Atomic uint64_t cached_until_ns; /* DI3 */

static struct staging {
    atomic_bool taken;
    uint8_t *bytes; /* NULL before its first use */
} buffers[BUFFERS];

/* One write: its pieces cover the file from `start` to `end`. */
struct gathering {
    const struct env_iov *iov;
    uint64_t start, end;
    struct staging *buffer;
};

bool direct_io_suits(int fd)
{
    struct statfs st;
    return fstatfs(fd, &st) == 0 && (st.f_type == EXT4_SUPER_MAGIC || st.f_type == XFS_SUPER_MAGIC);
}

/* DI2. A huge page is pinned at once, and is one segment for the disk. */
static struct staging *take_buffer(void)
{
    for (struct staging *buffer = buffers; buffer < buffers + BUFFERS; buffer++) {
        if (atomic_exchange(&buffer->taken, true))
            continue;
        if (!buffer->bytes) {
            buffer->bytes = allocated(aligned_alloc(HUGE_PAGE, BUFFER_BYTES));
            (void)madvise(buffer->bytes, BUFFER_BYTES, MADV_HUGEPAGE);
        }
        return buffer;
    }
    return NULL;
}

static void gather(const struct gathering *all, uint64_t from, uint64_t to)
{
    uint64_t at = all->start;
    INVARIANT(at <= from && to <= all->end && to - from <= BUFFER_BYTES); /* DI1 */
    for (const struct env_iov *piece = all->iov; at < to; at += piece->len, piece++) {
        const uint64_t first = at > from ? at : from;
        const uint64_t end = at + piece->len < to ? at + piece->len : to;
        if (first < end)
            memcpy(all->buffer->bytes + (first - from), (const uint8_t *)piece->data + (first - at),
                   end - first);
    }
}

static enum err write_range(int fd, const struct gathering *all, uint64_t from, uint64_t to)
{
    while (from < to) {
        const struct iovec part = {all->buffer->bytes,
                                   to - from < BUFFER_BYTES ? to - from : BUFFER_BYTES};
        gather(all, from, from + part.iov_len);
        const ssize_t written = pwritev(fd, &part, 1, (off_t)from);
        if (written < 0 && errno != EINVAL && errno != EINTR) /* EINVAL: it needs larger units */
            return err_from_errno(errno);
        if (written != (ssize_t)part.iov_len)
            return ERR_AGAIN;
        from += part.iov_len;
    }
    return OK;
}

/* DI1. The descriptor is not kept, because a store has many files open and writes one. */
static enum err write_parts(int fd, const struct gathering *all)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t first = (all->start + page - 1) / page * page, last = all->end / page * page;
    char path[32];
    INVARIANT(first < last);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    const int direct = open(path, O_WRONLY | O_DIRECT | O_CLOEXEC);
    if (direct < 0)
        return ERR_AGAIN;
    enum err err = write_range(fd, all, all->start, first);
    err = err ? err : write_range(direct, all, first, last);
    close(direct);
    return err ? err : write_range(fd, all, last, all->end);
}

void direct_io_note_read(struct direct_io *file, size_t len)
{
    if (len <= DIRECT_IO_PIECE)
        return;
    const uint64_t written = atomic_load(&file->written_ns), now = clock_ns(CLOCK_MONOTONIC);
    if (written && now - written < AT_ONCE_NS)
        atomic_store(&cached_until_ns, now + CACHED_NS);
}

enum err direct_io_write(struct direct_io *file, int fd, uint64_t offset, const struct env_iov *iov,
                         int count)
{
    struct gathering all = {.iov = iov, .start = offset, .end = offset};
    uint64_t large = 0;
    for (int i = 0; i < count; i++) {
        all.end += iov[i].len;
        large += iov[i].len > DIRECT_IO_PIECE ? iov[i].len : 0;
    }
    if (large < DIRECT_IO_LEAST)
        return ERR_AGAIN;
    const uint64_t now = clock_ns(CLOCK_MONOTONIC);
    atomic_store(&file->written_ns, now);
    all.buffer = now >= atomic_load(&cached_until_ns) ? take_buffer() : NULL;
    if (!all.buffer)
        return ERR_AGAIN;
    const enum err err = write_parts(fd, &all);
    atomic_store(&all.buffer->taken, false);
    return err;
}
