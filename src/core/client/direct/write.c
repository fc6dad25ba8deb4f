/* SPDX-License-Identifier: MIT
 *
 * write.c: appends the bytes of writes to chunks that the primary lends; see direct.h.
 *
 * Definitions
 *   stream   one lent chunk, which takes writes to one file. A file has one that is not closed.
 *   piece    one append, to the head of the chain of copies
 *
 * A server forwards an append only when it has all of it. On a slow link a write is therefore sent
 * in pieces, which keep all links of the chain busy at once. The pieces of a stream overlap in
 * time, but only the first makes the copies' files, so the others wait for it.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/shared_copy.h"
#include "core/client/direct/private.h"
#include "core/client/routing/locate.h"

#define STREAMS_MOST 64u
#define IDLE_FOR     2u  /* failover times; then the chunk goes back */
#define SMALL_FILE   16u /* times direct.least: a smaller file gets one chunk, by migration */
#define PIECES_MOST  8u  /* of one write */
#define MS           UINT64_C(1000000)

struct stream {
    LIST_ENTRY(stream) link;
    struct direct *direct;
    struct chunk_call loan;
    uint64_t ino, session, chunk;     /* chunk 0: it is not lent yet */
    uint32_t capacity, used, durable; /* pages; `durable` is a prefix */
    uint32_t copy_count;
    struct chunk_copy copies[CHUNK_COPIES_MAX];
    TAILQ_HEAD(, direct_write) appending; /* in the order of their pages */
    uint32_t users;                       /* writes that have pages in it, and have not ended */
    uint64_t used_ns;
    bool made, closed; /* `made`: the copies' files exist */
};

enum write_state { UPLOAD_WAITS, UPLOAD_SENT, UPLOAD_STORED, UPLOAD_READY };

struct piece {
    struct chunk_call call;
    struct direct_write *write;
    uint32_t length;
};

struct direct_write {
    TAILQ_ENTRY(direct_write) link; /* in `waiting`, then in `appending`, until it is READY */
    struct piece pieces[PIECES_MOST];
    uint32_t piece_bytes, piece_count;
    uint32_t sent, stored; /* bytes */
    struct slot *slot;
    struct stream *stream;
    enum write_state state;
    struct chunk_reference reference;
    uint32_t head, tail; /* bytes that go to the primary */
};

static const struct fs_op *op_of(const struct direct_write *write)
{
    return &write->slot->asked.request->op;
}

static uint32_t pages_of(const struct direct_write *write)
{
    return chunk_pages_over(0, write->reference.length);
}

bool direct_write_suits(const struct direct *d, const struct fs_op *op)
{
    if (op->code != FS_WRITE || (op->flags & FS_WRITE_CHANGES) || op->value.len < d->least ||
        op->value.len > FS_IO_MAX || direct_now(d) < d->paused_ns)
        return false;
    return (op->flags & FS_WRITE_APPEND) ||
           op->offset + op->value.len >= (uint64_t)SMALL_FILE * d->least;
}

/* --- ending --- */

static void forget(struct direct *d, struct direct_write *write)
{
    struct stream *stream = write->stream;
    if (write->state == UPLOAD_WAITS)
        TAILQ_REMOVE(&d->waiting, write, link);
    else if (write->state != UPLOAD_READY)
        TAILQ_REMOVE(&stream->appending, write, link);
    for (struct piece *piece = write->pieces; piece < write->pieces + write->piece_count; piece++)
        if (piece->call.active) {
            chunk_call_cancel(&d->client, &piece->call);
            window_leave(d, &d->out, piece->length, NULL);
        }
    if (stream) {
        INVARIANT(stream->users > 0);
        stream->users--;
        stream->used_ns = direct_now(d);
    }
    write->slot->direct = (struct slot_direct){.state = DIRECT_NONE};
    free(write);
}

static void fall_back(struct direct *d, struct direct_write *write)
{
    struct slot *slot = write->slot;
    forget(d, write);
    direct_fall_back(d, slot);
}

/* DI2. The writes that are ready keep their references. */
static void break_off(struct stream *stream)
{
    for (struct direct_write *write = TAILQ_FIRST(&stream->appending), *next; write; write = next) {
        next = TAILQ_NEXT(write, link);
        fall_back(stream->direct, write);
    }
    if (MUTANT(direct_doubtful_overwritten))
        stream->used = stream->durable;
    else
        stream->closed = true;
}

/* Writes go through the primary for a while. */
static void pause_writes(struct direct *d)
{
    if (direct_now(d) >= d->paused_ns)
        d->paused_ns = direct_now(d) + direct_backoff_ns(d, d->strikes++);
    for (struct direct_write *write = TAILQ_FIRST(&d->waiting), *next; write; write = next) {
        next = TAILQ_NEXT(write, link);
        fall_back(d, write);
    }
}

void direct_write_end(struct direct *d, struct slot *slot)
{
    struct stream *stream = slot->direct.upload->stream;
    bool leaves_gap = stream && slot->direct.upload->state != UPLOAD_READY;
    forget(d, slot->direct.upload);
    if (leaves_gap)
        break_off(stream);
    if (stream && stream->closed && !stream->users)
        remote_wake(d->remote, direct_now(d));
}

void direct_write_refused(struct direct *d, struct slot *slot)
{
    struct stream *stream = slot->direct.upload->stream;
    if (slot->direct.upload->state != UPLOAD_READY)
        return;
    fall_back(d, slot->direct.upload);
    break_off(stream);
    stream->closed = true;
}

static void stream_free(struct stream *stream, bool tells)
{
    struct direct *d = stream->direct;
    INVARIANT(!stream->users && TAILQ_EMPTY(&stream->appending));
    if (tells && stream->chunk)
        direct_tell(d, &(struct chunk_packet){.op = CHUNK_RETURN, .name = {stream->chunk, 0}}, OK);
    chunk_call_cancel(&d->client, &stream->loan);
    LIST_REMOVE(stream, link);
    d->stream_count--;
    free(stream);
}

void direct_streams_end(struct direct *d, bool tells)
{
    for (struct stream *stream = LIST_FIRST(&d->streams), *next; stream; stream = next) {
        next = LIST_NEXT(stream, link);
        stream_free(stream, tells);
    }
}

/* --- appending --- */

static void go_on(struct direct *d);

/* DI1 */
static void release_prefix(struct stream *stream)
{
    struct remote *remote = stream->direct->remote;
    for (struct direct_write *write = TAILQ_FIRST(&stream->appending), *next; write; write = next) {
        next = TAILQ_NEXT(write, link);
        if (write->state != UPLOAD_STORED && MUTANT(direct_reference_overtakes))
            continue;
        if (write->state != UPLOAD_STORED)
            return;
        INVARIANT(write->reference.offset == stream->durable * PAGE_BYTES ||
                  MUTANT(direct_reference_overtakes));
        TAILQ_REMOVE(&stream->appending, write, link);
        stream->durable += pages_of(write);
        write->state = UPLOAD_READY;
        remote->status.direct_written += write->reference.length;
        slots_try(remote, write->slot);
    }
}

static void appended(struct chunk_call *call, enum err err, const struct chunk_packet *answer);

/* Page by page, so that each is copied once and summed while it is in the processor's cache. */
static void make_frames(uint8_t *frame, struct chunk_place place, struct bytes data)
{
    for (size_t at = 0; at < data.len; at += PAGE_BYTES, frame += CHUNK_FRAME, place.page++) {
        size_t len = data.len - at < PAGE_BYTES ? data.len - at : PAGE_BYTES;
        memcpy(frame, data.data + at, len);
        memset(frame + len, 0, PAGE_BYTES - len);
        chunk_frames_make(&place, frame, 1);
    }
}

static void send_piece(struct direct *d, struct direct_write *write)
{
    const struct stream *stream = write->stream;
    const struct chunk_copy *head = &stream->copies[0];
    uint32_t left = write->reference.length - write->sent;
    uint32_t len = left < write->piece_bytes ? left : write->piece_bytes;
    uint64_t timeout_ns = window_timeout_ns(d, &d->out);
    struct chunk_packet request = {.op = CHUNK_APPEND,
                                   .disk = head->disk,
                                   .name = {stream->chunk, head->id},
                                   .ino = stream->ino,
                                   .page = (write->reference.offset + write->sent) / PAGE_BYTES,
                                   .pages = chunk_pages_over(0, len),
                                   .chain = head + 1,
                                   .chain_count = stream->copy_count - 1,
                                   .wait_ms = chunk_next_wait_ms(timeout_ns / MS)};
    INVARIANT(write->piece_count < PIECES_MOST && write->sent % PAGE_BYTES == 0);
    uint8_t *frames;
    request.owner = shared_new((size_t)request.pages * CHUNK_FRAME, &frames);
    make_frames(frames, (struct chunk_place){d->client.volume, stream->chunk, request.page},
                (struct bytes){op_of(write)->value.data + write->reference.at + write->sent, len});
    request.payload = (struct bytes){frames, (size_t)request.pages * CHUNK_FRAME};
    struct piece *piece = &write->pieces[write->piece_count++];
    *piece = (struct piece){
        {.node = head->node, .timeout_ns = timeout_ns, .done = appended}, write, len};
    write->sent += len;
    window_enter(d, &d->out, len);
    chunk_call(&d->client, &piece->call, &request);
    shared_unref(request.owner);
}

static void send_pieces(struct direct *d, struct direct_write *write)
{
    while (write->sent < write->reference.length && (write->stream->made || !write->sent))
        send_piece(d, write);
}

static void appended(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    const struct piece *piece = OWNER(call, struct piece, call);
    struct direct_write *write = piece->write;
    struct stream *stream = write->stream;
    struct direct *d = stream->direct;
    INVARIANT(write->state == UPLOAD_SENT);
    window_leave(d, &d->out, piece->length, err == OK ? call : NULL);
    if (err == OK) {
        d->strikes = 0;
        stream->made = true;
        write->stored += piece->length;
        send_pieces(d, write);
        if (write->stored == write->reference.length || MUTANT(direct_first_piece_suffices))
            write->state = UPLOAD_STORED;
        release_prefix(stream);
    } else {
        d->suspect = answer && answer->source_failed ? answer->source.node : call->node;
        break_off(stream);
        pause_writes(d);
    }
    go_on(d);
}

/* So that the window holds about 16 pieces. At its largest, a write is one piece. */
static uint32_t piece_bytes(const struct direct *d, const struct direct_write *write)
{
    uint64_t window = drain_dirty_limit(&d->out.drain, direct_failover(d) / 2);
    uint64_t wanted = d->least * window / FS_IO_MAX / PAGE_BYTES;
    uint32_t least = (pages_of(write) + PIECES_MOST - 1) / PIECES_MOST;
    return (uint32_t)(wanted > least ? wanted : least) * PAGE_BYTES;
}

static void append(struct direct *d, struct direct_write *write, struct stream *stream)
{
    INVARIANT(!stream->closed && pages_of(write) <= stream->capacity - stream->used); /* DI2 */
    TAILQ_REMOVE(&d->waiting, write, link);
    TAILQ_INSERT_TAIL(&stream->appending, write, link);
    write->state = UPLOAD_SENT;
    write->stream = stream;
    write->piece_bytes = piece_bytes(d, write);
    write->reference.chunk = stream->chunk;
    write->reference.offset = stream->used * PAGE_BYTES;
    stream->users++;
    stream->used += pages_of(write);
    stream->closed = (stream->capacity - stream->used) * PAGE_BYTES < d->least;
    send_pieces(d, write);
}

/* --- borrowing --- */

static uint32_t rank_of(const struct direct *d, const struct chunk_copy *copy)
{
    if (copy->node == d->remote->options.near)
        return 0;
    return copy->node == locate_primary(d->remote) ? UINT32_MAX : copy->node;
}

/* A copy on this machine comes first: the data then leaves the machine once. The others follow by
 * their nodes' numbers. Chains that cross in both directions would take turns at the links. The
 * primary comes last and forwards nothing, because its link also carries the log. */
static void order_chain(struct stream *stream, const struct chunk_copy *copies)
{
    const struct direct *d = stream->direct;
    for (uint32_t i = 0; i < stream->copy_count; i++) {
        uint32_t at = i;
        for (; at && rank_of(d, &stream->copies[at - 1]) > rank_of(d, &copies[i]); at--)
            stream->copies[at] = stream->copies[at - 1];
        stream->copies[at] = copies[i];
    }
}

static void lent(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct stream *stream = OWNER(call, struct stream, loan);
    struct direct *d = stream->direct;
    if (err == ERR_AGAIN && direct_now(d) - stream->used_ns < call->timeout_ns)
        return; /* the primary is busy: it is asked again at the next tick */
    if (err != OK || !answer->name.chunk || !answer->chain_count || !answer->capacity) {
        stream->closed = true;
        pause_writes(d);
        return;
    }
    stream->chunk = answer->name.chunk;
    stream->capacity = answer->capacity;
    stream->copy_count = answer->chain_count;
    stream->used_ns = direct_now(d);
    order_chain(stream, answer->chain);
    go_on(d);
}

static void ask_for_chunk(struct stream *stream)
{
    struct direct *d = stream->direct;
    d->client.session = stream->session;
    stream->loan.timeout_ns = window_timeout_ns(d, &d->out);
    chunk_call(
        &d->client, &stream->loan,
        &(struct chunk_packet){.op = CHUNK_LEND, .ino = stream->ino, .source.node = d->suspect});
    d->suspect = 0;
}

static void borrow(struct direct *d, uint64_t ino)
{
    struct stream *stream = zalloc(sizeof *stream);
    *stream = (struct stream){.direct = d,
                              .loan = {.node = locate_primary(d->remote), .done = lent},
                              .ino = ino,
                              .session = d->remote->session,
                              .used_ns = direct_now(d)};
    TAILQ_INIT(&stream->appending);
    LIST_INSERT_HEAD(&d->streams, stream, link);
    d->stream_count++;
    ask_for_chunk(stream);
}

/* False: there are too many, and all are in use. */
static bool make_room(struct direct *d)
{
    struct stream *oldest = NULL;
    if (d->stream_count < STREAMS_MOST)
        return true;
    for (struct stream *one = LIST_FIRST(&d->streams); one; one = LIST_NEXT(one, link))
        if (!one->users && (one->used || one->closed) &&
            (!oldest || one->used_ns < oldest->used_ns))
            oldest = one;
    if (oldest)
        stream_free(oldest, true);
    return oldest != NULL;
}

static struct stream *stream_of(const struct direct *d, uint64_t ino)
{
    struct stream *stream = LIST_FIRST(&d->streams);
    while (stream && (stream->ino != ino || stream->closed))
        stream = LIST_NEXT(stream, link);
    return stream;
}

/* It is appended, waits on, or falls back. */
static void place(struct direct *d, struct direct_write *write)
{
    struct stream *stream = stream_of(d, op_of(write)->ino);
    if (stream && stream->used && pages_of(write) > stream->capacity - stream->used) {
        stream->closed = true;
        stream = NULL;
    }
    if (!stream && d->remote->session && d->remote->route.serves && make_room(d))
        borrow(d, op_of(write)->ino);
    else if (!stream || (stream->chunk && pages_of(write) > stream->capacity))
        fall_back(d, write);
    else if (stream->chunk && (stream->made || !stream->used) && window_has_room(d, &d->out))
        append(d, write, stream);
}

static void go_on(struct direct *d)
{
    for (struct direct_write *write = TAILQ_FIRST(&d->waiting), *next; write; write = next) {
        next = TAILQ_NEXT(write, link);
        place(d, write);
    }
}

/* --- a write --- */

/* The primary chooses the offset of an append, so any bytes of its first and last page may end up
 * in partial pages. */
void direct_write_begin(struct direct *d, struct slot *slot)
{
    const struct fs_op *op = &slot->asked.request->op;
    struct direct_write *write = zalloc(sizeof *write);
    uint32_t length = (uint32_t)op->value.len;
    INVARIANT(slot->direct.state == DIRECT_NONE && length >= 2 * PAGE_BYTES);
    slot->direct = (struct slot_direct){.state = DIRECT_UPLOAD, .upload = write};
    write->slot = slot;
    if (op->flags & FS_WRITE_APPEND) {
        write->head = write->tail = PAGE_BYTES;
        write->reference.length = length;
    } else {
        write->head = (uint32_t)((PAGE_BYTES - op->offset % PAGE_BYTES) % PAGE_BYTES);
        write->tail = (uint32_t)((op->offset + length) % PAGE_BYTES);
        write->reference.at = write->head;
        write->reference.length = length - write->head - write->tail;
    }
    TAILQ_INSERT_TAIL(&d->waiting, write, link);
    go_on(d);
}

bool direct_write_is_ready(const struct slot *slot)
{
    return slot->direct.upload->state == UPLOAD_READY;
}

void direct_write_encode(struct slot *slot, struct message *m)
{
    const struct direct_write *write = slot->direct.upload;
    const struct bytes all = m->request.op.value;
    const struct chunk_references references = {
        .length = (uint32_t)all.len, .head = write->head, .count = 1, .items = &write->reference};
    uint8_t *edges = arena_alloc(&slot->arena, write->head + write->tail);
    INVARIANT(write->state == UPLOAD_READY); /* DI1 */
    memcpy(edges, all.data, write->head);
    memcpy(edges + write->head, all.data + all.len - write->tail, write->tail);
    m->request.op.value = (struct bytes){edges, write->head + write->tail};
    m->body = chunk_references_encode(&references, &slot->arena);
}

/* --- time --- */

/* A recall waits for it, or a new primary does. */
static bool is_awaited(struct direct *d, uint64_t sequence)
{
    const struct remote *remote = d->remote;
    if (d->view != remote->route.view.number) {
        d->view = remote->route.view.number;
        d->inherited = remote->write_back.last;
    }
    for (uint32_t i = 0; i < RECALLS_MAX; i++)
        if (remote->leases.recalls[i].token && sequence <= remote->leases.recalls[i].after)
            return true;
    return sequence <= d->inherited;
}

/* DI5 */
static void hurry_owed(struct direct *d)
{
    struct remote *remote = d->remote;
    uint64_t first = slots_first_unmade(remote);
    bool awaited = is_awaited(d, first);
    if (first != d->owed || !awaited) {
        d->owed = awaited ? first : 0;
        d->owed_ns = direct_now(d);
    }
    if (direct_now(d) - d->owed_ns < direct_failover(d))
        return;
    for (struct slot *slot = remote->slots; slot < remote->slots + remote->slot_count; slot++) {
        if (slot->direct.state != DIRECT_UPLOAD || slot->asked.sequence != first ||
            direct_write_is_ready(slot))
            continue;
        if (slot->direct.upload->stream) {
            d->suspect = slot->direct.upload->stream->copies[0].node;
            break_off(slot->direct.upload->stream);
        }
        pause_writes(d);
    }
}

static bool is_waited_for(const struct stream *stream)
{
    const struct direct_write *write = TAILQ_FIRST(&stream->direct->waiting);
    while (write && op_of(write)->ino != stream->ino)
        write = TAILQ_NEXT(write, link);
    return write != NULL;
}

/* A loan ends with the session, and with the primary that gave it. */
static bool is_void(const struct stream *stream)
{
    const struct remote *remote = stream->direct->remote;
    return stream->session != remote->session || stream->loan.node != remote->route.view.primary;
}

void direct_writes_tick(struct direct *d)
{
    hurry_owed(d);
    for (struct stream *stream = LIST_FIRST(&d->streams), *next; stream; stream = next) {
        bool idle = !is_waited_for(stream) && stream->chunk &&
                    direct_now(d) - stream->used_ns > IDLE_FOR * direct_failover(d);
        next = LIST_NEXT(stream, link);
        if (is_void(stream)) {
            break_off(stream);
            stream->closed = true;
        }
        if (!stream->users && (stream->closed || idle))
            stream_free(stream, true);
        else if (!stream->chunk && !stream->loan.active)
            ask_for_chunk(stream);
    }
    go_on(d);
}
