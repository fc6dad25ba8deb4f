/* SPDX-License-Identifier: MIT
 *
 * read_window.c: see read_window.h.
 *
 * Invariants
 *   RW1  The window follows bandwidth times delay. It grows while programs wait for pieces that did
 *        not queue, and shrinks when pieces queue, because other requests wait behind them.
 *   RW2  A stream is read ahead in proportion to what it has read, so little is fetched in vain.
 *        One that begins within the file may be a large random read, and earns half as much.
 *   RW3  The active streams share READ_WINDOW_MOST pieces; each gets at least one.
 *   RW4  A change of the file ends its streams: what was read ahead is void.
 *
 * Source: Brakmo and Peterson, TCP Vegas (1995).
 */
#include "core/client/read_window.h"

#include "core/base/assert.h"

#define QUEUE_NS UINT64_C(5000000) /* so much more delay may be a disk's or the scheduler's */
#define IDLE_NS  UINT64_C(2000000000)

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* RW2 */
static uint64_t earned(const struct read_stream *stream)
{
    const uint64_t pieces = (stream->next - stream->start) / FS_IO_MAX;
    return stream->start == 0 ? READ_WINDOW_LEAST + pieces : pieces / 2;
}

static bool is_active(const struct read_stream *stream, uint64_t now_ns)
{
    return stream->next - stream->start > FS_IO_MAX && now_ns - stream->used_ns < IDLE_NS;
}

/* Random reads and small files replace each other before an active stream. */
static uint64_t worth(const struct read_stream *stream, uint64_t now_ns)
{
    return stream->used_ns + (is_active(stream, now_ns) ? IDLE_NS : 0);
}

static struct read_stream *stream_of(struct read_window *window, const struct fs_op *read,
                                     uint64_t now_ns)
{
    struct read_stream *spare = window->streams;
    for (struct read_stream *stream = spare; stream < window->streams + READ_STREAMS; stream++) {
        if (stream->ino == read->ino && stream->next == read->offset)
            return stream;
        if (worth(stream, now_ns) < worth(spare, now_ns))
            spare = stream;
    }
    *spare = (struct read_stream){.ino = read->ino, .start = read->offset, .next = read->offset};
    return spare;
}

/* RW3. A stream that has not read since this one began has ended, like the last file of a copy. */
static uint32_t share_of(const struct read_window *window, const struct read_stream *own)
{
    uint32_t active = 1;
    for (const struct read_stream *s = window->streams; s < window->streams + READ_STREAMS; s++)
        active += s != own && is_active(s, own->used_ns) && s->used_ns > own->began_ns;
    return (READ_WINDOW_MOST + active - 1) / active;
}

uint32_t read_window_pieces(const struct read_window *window)
{
    return READ_WINDOW_LEAST + window->growth;
}

uint32_t read_window_read(struct read_window *window, const struct fs_op *read, int64_t version,
                          uint64_t now_ns)
{
    struct read_stream *stream = stream_of(window, read, now_ns);
    INVARIANT(stream->start <= read->offset);
    if (version && stream->version && version != stream->version) /* RW4 */
        stream->start = read->offset;
    stream->version = version ? version : stream->version;
    stream->next = read->offset + read->length;
    stream->used_ns = now_ns;
    if (stream->start == read->offset) {
        stream->began_ns = now_ns;
        return read->offset == 0 && read->length == FS_IO_MAX ? READ_WINDOW_LEAST : 0;
    }
    return (uint32_t)least(least(earned(stream), share_of(window, stream)),
                           read_window_pieces(window));
}

/* RW1 */
void read_window_fetched(struct read_window *window, uint64_t asked_ns, uint64_t now_ns,
                         bool awaited)
{
    INVARIANT(asked_ns <= now_ns);
    const uint64_t took = now_ns - asked_ns;
    if (!window->quickest_ns || asked_ns > window->fetched_ns + IDLE_NS) {
        window->quickest_ns = took; /* the path may be another by now */
        window->growth = 0;
    }
    window->quickest_ns = least(window->quickest_ns, took);
    window->fetched_ns = now_ns;
    if (took > 3 * window->quickest_ns + QUEUE_NS)
        window->growth -= window->growth > 0;
    else if (awaited && read_window_pieces(window) < READ_WINDOW_MOST)
        window->growth++;
}
