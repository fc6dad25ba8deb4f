/* SPDX-License-Identifier: MIT
 *
 * direct.c: see direct.h.
 *
 * Invariants
 *   DI1  Only the caller's bytes are written: whole pages directly, and the parts of pages at both
 *        ends through the page cache. A torn write therefore damages no more than a buffered one.
 *   DI2  A process has at most BUFFERS aligned buffers for writes, and as many for reads. A call
 *        that finds none free is buffered.
 *   DI3  A process that reads its large writes back at once, as gossip does, needs the page cache.
 *        Its writes are then buffered for a while.
 *   DI4  Only the first read of a range is direct. The second goes through the page cache, so data
 *        that many clients read comes from memory.
 */
#include "io/uv/direct.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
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

#ifndef SYS_cachestat
#define SYS_cachestat 451 /* from Linux 6.5 on; the headers of Debian 12 are older */
#endif

static _Atomic uint64_t cached_until_ns; /* DI3 */

static struct staging {
    atomic_bool taken;
    uint8_t *bytes; /* NULL before its first use */
} for_writes[BUFFERS], for_reads[BUFFERS];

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
static struct staging *take_buffer(struct staging buffers[BUFFERS], size_t size)
{
    for (struct staging *buffer = buffers; buffer < buffers + BUFFERS; buffer++) {
        if (atomic_exchange(&buffer->taken, true))
            continue;
        if (!buffer->bytes) {
            buffer->bytes = allocated(aligned_alloc(HUGE_PAGE, size));
            (void)madvise(buffer->bytes, size, MADV_HUGEPAGE);
        }
        return buffer;
    }
    return NULL;
}

/* The descriptor is not kept, because a store has many files open and uses few at a time. */
static int open_direct(int fd, int access)
{
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return open(path, access | O_DIRECT | O_CLOEXEC);
}

/* --- writing --- */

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

/* DI1 */
static enum err write_parts(int fd, const struct gathering *all)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t first = (all->start + page - 1) / page * page, last = all->end / page * page;
    INVARIANT(first < last);
    const int direct = open_direct(fd, O_WRONLY);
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
    all.buffer =
        now >= atomic_load(&cached_until_ns) ? take_buffer(for_writes, BUFFER_BYTES) : NULL;
    if (!all.buffer)
        return ERR_AGAIN;
    const enum err err = write_parts(fd, &all);
    atomic_store(&all.buffer->taken, false);
    return err;
}

/* --- reading --- */

/* A few pages are cached of any direct write (DI1). A read that must not wait would tell this too,
 * but would start to fill the page cache. */
static bool is_mostly_uncached(int fd, uint64_t offset, size_t len)
{
    const uint64_t range[2] = {offset, len};
    struct {
        uint64_t cached, dirty, in_writeback, evicted, recently_evicted;
    } pages;
    return syscall(SYS_cachestat, fd, range, &pages, 0) == 0 &&
           pages.cached * (uint64_t)sysconf(_SC_PAGESIZE) < len / 2;
}

/* DI4. A read marks the units whose middle it covers, so its neighbours find theirs unmarked. */
static uint64_t unit_from(uint64_t offset)
{
    return (offset + DIRECT_READ_LEAST / 2) / DIRECT_READ_LEAST;
}

static uint64_t *word_of(struct direct_io *file, uint64_t unit)
{
    return &file->was_read[unit % DIRECT_READ_UNITS / 64];
}

bool direct_io_would_read(struct direct_io *file, int fd, uint64_t offset, size_t len)
{
    const uint64_t unit = unit_from(offset);
    if (len <= DIRECT_IO_PIECE || (*word_of(file, unit) >> unit % 64 & 1))
        return false;
    if (file->reading == DIRECT_UNTRIED)
        file->reading = direct_io_suits(fd) ? DIRECT_SUITS : DIRECT_UNSUITED;
    return file->reading == DIRECT_SUITS && is_mostly_uncached(fd, offset, len);
}

bool direct_io_claim_read(struct direct_io *file, int fd, uint64_t offset, size_t len)
{
    INVARIANT(len >= DIRECT_READ_LEAST && len <= DIRECT_READ_MOST);
    if (!direct_io_would_read(file, fd, offset, len))
        return false;
    for (uint64_t unit = unit_from(offset); unit < unit_from(offset + len); unit++)
        *word_of(file, unit) |= UINT64_C(1) << unit % 64;
    return true;
}

static void read_through(int direct, uint8_t *buffer, struct env_read *first)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE), start = first->offset / page * page;
    uint64_t end = 0;
    for (const struct env_read *read = first; read; read = direct_io_next(read))
        end = (read->offset + read->len + page - 1) / page * page;
    INVARIANT(end - start <= HUGE_PAGE);
    const ssize_t got = pread(direct, buffer, end - start, (off_t)start);
    for (struct env_read *read = first; read && got > 0; read = direct_io_next(read)) {
        if (read->offset + read->len > start + (uint64_t)got)
            return;
        memcpy(read->buf, buffer + (read->offset - start), read->len);
        read->got = read->len;
    }
}

void direct_io_read(int fd, struct env_read *first)
{
    struct staging *buffer = take_buffer(for_reads, HUGE_PAGE);
    if (!buffer)
        return;
    const int direct = open_direct(fd, O_RDONLY | O_NOATIME);
    if (direct >= 0) {
        read_through(direct, buffer->bytes, first);
        close(direct);
    }
    atomic_store(&buffer->taken, false);
}
