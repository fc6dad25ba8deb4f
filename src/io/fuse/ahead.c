/* SPDX-License-Identifier: MIT
 *
 * ahead.c: reads that need not ask, in shared mounts.
 *
 * Definitions
 *   promise   as in core/client/kernel/kernel_cache.h
 *   version   of a file: its fs_version_tag
 *   known     of a file under a promise: its version and size
 *   term      a time in which a file is known without a gap
 *   piece     of a file's contents, with its version: FS_IO_MAX bytes at a multiple of that, or
 *             less at the end
 *
 * Law
 *   A1  Only under a promise is anything answered from here: that there is nothing behind the end,
 *       and data whose version is the one that is known. So a read(2) is still one operation of the
 *       volume, at the moment of its answer.
 *   A2  What is known is forgotten when the kernel has to drop attributes; and it is not taken
 *       from an answer to what was asked for before that.
 *   A3  A file that is read in order is read ahead, as far as read_window.h says, and so are the
 *       files that follow it (siblings.h). Such a piece goes when it has been read to its end.
 *   A4  Small files that were read whole are kept, KEPT_BYTES of them; older ones make room.
 *       A piece that was fetched ahead is spared once in that, so it lasts until it is read.
 *   A5  An open file that shows a token (own_version.h) gets only what came with that token: the
 *       inode may hold another side's version by now.
 *   A6  A merge can change contents and leave the version, because it replays this side's last
 *       change behind the other side's. So a token, and a piece that came with one, count only in
 *       the term in which they came.
 */
#include "io/fuse/ahead.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/read_window.h"
#include "core/client/refs.h"
#include "core/fs/version.h"
#include "io/fuse/private.h"

#define PIECE         FS_IO_MAX
#define KNOWN         4096u /* powers of two */
#define PIECES        16384u
#define FETCHES       READ_WINDOW_MOST
#define FETCHES_USUAL 8u /* at once, unless a file's window is larger */
#define SPARE_MOST    4u
#define SMALL         READ_ORDER_SMALL
#define KEPT_BYTES    (32u << 20)
#define SLACK_NS      UINT64_C(1000000) /* between the promise's being reckoned and our clock */

struct known {
    uint64_t ino; /* 0: nothing */
    uint64_t size, until_ns, term;
    int64_t version;
    struct stamp token;
};

/* Of a piece. A queue that still sends from it has a reference. */
struct memory {
    struct shared shared; /* first */
    struct ahead *ahead;
    size_t size;
    _Alignas(16) uint8_t data[];
};

struct piece {
    uint64_t ino, index, term;
    int64_t version;
    uint8_t *data; /* NULL: nothing */
    uint32_t length;
    bool finished; /* read to its end, and kept for a read that begins in the piece before */
    bool spared;   /* A4 */
    struct stamp token;
};

/* A piece on its way. */
struct fetch {
    struct request request;
    struct ahead *ahead;
    uint64_t ino, index;
    uint32_t began;
    uint64_t asked_ns;
    struct call *waiting; /* by `next`, the oldest first */
    bool busy;
};

struct ahead {
    struct mount *mount;
    struct known known[KNOWN];
    struct piece pieces[PIECES];
    struct fetch fetches[FETCHES];
    struct read_window window;
    struct memory *spare[SPARE_MOST]; /* PIECE bytes each */
    uint32_t spare_count, hand;
    uint64_t kept; /* bytes in pieces */
    uint64_t terms;
};

static void memory_released(struct shared *shared)
{
    struct memory *memory = (struct memory *)(void *)shared;
    struct ahead *ahead = memory->ahead;
    if (memory->size == PIECE && ahead->spare_count < SPARE_MOST)
        ahead->spare[ahead->spare_count++] = memory;
    else
        free(memory);
}

static uint8_t *memory_new(struct ahead *ahead, size_t size)
{
    struct memory *memory = size == PIECE && ahead->spare_count
                                ? ahead->spare[--ahead->spare_count]
                                : allocated(malloc(sizeof *memory + size));
    *memory = (struct memory){{.refs = 1, .release = memory_released}, ahead, size};
    return memory->data;
}

static struct shared *owner_of(uint8_t *data)
{
    return data ? &OWNER(data, struct memory, data)->shared : NULL;
}

struct ahead *ahead_new(struct mount *mount)
{
    struct ahead *ahead = zalloc(sizeof *ahead);
    ahead->mount = mount;
    return ahead;
}

void ahead_free(struct ahead *ahead)
{
    if (!ahead)
        return;
    for (uint32_t i = 0; i < PIECES; i++)
        shared_unref(owner_of(ahead->pieces[i].data));
    for (uint32_t i = 0; i < FETCHES; i++) {
        INVARIANT(!ahead->fetches[i].busy);
        request_free(&ahead->fetches[i].request);
    }
    while (ahead->spare_count)
        free(ahead->spare[--ahead->spare_count]);
    free(ahead);
}

static uint32_t hash(uint64_t ino, uint64_t index)
{
    return (uint32_t)(((ino + index * 31) * UINT64_C(0x9e3779b97f4a7c15)) >> 40);
}

/* --- what is known --- */

static struct known *known_of(struct ahead *ahead, uint64_t ino)
{
    struct known *known = &ahead->known[hash(ino, 0) & (KNOWN - 1)];
    bool holds =
        known->ino == ino && ahead->mount->env->ops->mono_ns(ahead->mount->env) < known->until_ns;
    return holds ? known : NULL;
}

void ahead_doubt(struct ahead *ahead, uint64_t ino)
{
    struct known *known = &ahead->known[hash(ino, 0) & (KNOWN - 1)];
    if (known->ino == ino)
        known->until_ns = 0;
}

static void know(struct ahead *ahead, const struct request *request, const struct fs_attr *attr,
                 uint32_t began)
{
    struct known *known = &ahead->known[hash(attr->ino, 0) & (KNOWN - 1)];
    if (request->err != OK || !S_ISREG(attr->mode) || request->keep_ns <= SLACK_NS ||
        !kernel_unchanged(&ahead->mount->cache, attr->ino, began))
        return;
    const struct ref_note *note = agent_note(ahead->mount->agent, attr->ino);
    if (!note || note->number) /* no recall would come here: places.c, D2 */
        return;
    bool goes_on = known_of(ahead, attr->ino) && known->version == fs_version_tag(attr);
    struct stamp token = goes_on ? known->token : STAMP_ZERO;
    *known = (struct known){
        .term = goes_on ? known->term : ++ahead->terms,
        .ino = attr->ino,
        .size = attr->size,
        .version = fs_version_tag(attr),
        .until_ns =
            ahead->mount->env->ops->mono_ns(ahead->mount->env) + request->keep_ns - SLACK_NS,
        .token = open_version_routes(&request->op) ? request->result.version.token : token,
    };
}

/* Of an answer to what was asked for at `began`; 0: none. */
static uint64_t term_of(struct ahead *ahead, uint64_t ino, uint32_t began)
{
    const struct known *known = known_of(ahead, ino);
    return known && kernel_unchanged(&ahead->mount->cache, ino, began) ? known->term : 0;
}

/* --- pieces --- */

/* A1, A6 */
static bool is_current(const struct piece *piece, const struct known *known)
{
    return piece && piece->version == known->version &&
           (!piece->token.time || piece->term == known->term);
}

static struct piece *place_of(struct ahead *ahead, uint64_t ino, uint64_t index)
{
    return &ahead->pieces[hash(ino, index) & (PIECES - 1)];
}

static struct piece *piece_of(struct ahead *ahead, uint64_t ino, uint64_t index)
{
    struct piece *piece = place_of(ahead, ino, index);
    return piece->data && piece->ino == ino && piece->index == index ? piece : NULL;
}

static void drop(struct ahead *ahead, struct piece *piece)
{
    if (!piece->data)
        return;
    ahead->kept -= piece->length;
    shared_unref(owner_of(piece->data));
    piece->data = NULL;
}

/* Takes over `data`. */
static void keep(struct ahead *ahead, const struct piece *piece)
{
    struct piece *place = place_of(ahead, piece->ino, piece->index);
    drop(ahead, place);
    while (ahead->kept + piece->length > KEPT_BYTES) {
        struct piece *victim = &ahead->pieces[ahead->hand++ & (PIECES - 1)];
        if (!victim->spared)
            drop(ahead, victim);
        victim->spared = false;
    }
    *place = *piece;
    ahead->kept += piece->length;
}

/* A small file that was read whole. */
static void keep_small(struct ahead *ahead, const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const struct fs_result *result = &call->request.result;
    if (op->offset != 0 || result->length != result->attr.size || result->length == 0 ||
        result->length > SMALL)
        return;
    uint8_t *data = memory_new(ahead, result->length);
    memcpy(data, call->request.into, result->length);
    keep(ahead, &(struct piece){.ino = op->ino,
                                .term = term_of(ahead, op->ino, call->kernel.began),
                                .version = fs_version_tag(&result->attr),
                                .token = result->version.token,
                                .data = data,
                                .length = (uint32_t)result->length});
}

/* No LOOKUP follows a listing, so a kept file would be fetched again once its promise has ended.
 * A listing has neither tokens (A6) nor the versions that sessions see. */
static void revalidate_listed(struct ahead *ahead, const struct call *call)
{
    const struct request *request = &call->request;
    if (!(request->op.flags & FS_READDIR_PLUS) || ahead->mount->options.editions)
        return;
    for (uint32_t i = 0; i < request->result.entry_count; i++) {
        const struct fs_attr *attr = &request->result.entries[i].attr;
        const struct piece *piece = attr->nlink ? piece_of(ahead, attr->ino, 0) : NULL;
        if (piece && !piece->token.time)
            know(ahead, request, attr, call->kernel.began);
    }
}

void ahead_note(struct call *call)
{
    struct ahead *ahead = call->mount->ahead;
    const struct fs_op *op = &call->request.op;
    know(ahead, &call->request, &call->request.result.attr, call->kernel.began);
    if (op->code == FS_READDIR && call->request.err == OK)
        revalidate_listed(ahead, call);
    if (op->code != FS_READ || call->request.err != OK || !known_of(ahead, op->ino))
        return;
    keep_small(ahead, call);
    siblings_read(ahead->mount, op->ino, op->offset + op->length);
}

/* --- reading ahead --- */

static uint64_t now_ns(const struct ahead *ahead)
{
    return ahead->mount->env->ops->mono_ns(ahead->mount->env);
}

static struct fetch *fetch_of(struct ahead *ahead, uint64_t ino, uint64_t index)
{
    for (uint32_t i = 0; i < FETCHES; i++) {
        struct fetch *fetch = &ahead->fetches[i];
        if (fetch->busy && fetch->ino == ino && fetch->index == index)
            return fetch;
    }
    return NULL;
}

/* A5 */
static bool suits(const struct call *call, struct stamp token)
{
    struct stamp shown = open_version_shown(&call->request.op);
    return !shown.time || stamp_compare(shown, token) == 0;
}

static void finish(struct call *call, const struct read_reply *reply, struct stamp token)
{
    if (token.time) {
        call->request.err = OK;
        call->request.result.version = (struct open_version){call->request.op.ino, token};
        own_version_answered(call);
    }
    call->request.result.length = reply->parts[0].iov_len + reply->parts[1].iov_len;
    queues_reply(call, reply);
    call_end(call);
}

static bool is_reached_from_before(struct ahead *ahead, const struct piece *piece)
{
    const struct fetch *before = fetch_of(ahead, piece->ino, piece->index - 1);
    for (const struct call *call = before ? before->waiting : NULL; call; call = call->next)
        if (call->request.op.offset + call->request.op.length > piece->index * PIECE)
            return true;
    return false;
}

/* True: answered. A read is no longer than a piece, so it touches one or two. */
static bool answer(struct ahead *ahead, struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const struct known *known = known_of(ahead, op->ino);
    const struct edition *edition = call->request.edition;
    if (!known || (edition && !edition_shows(edition, known->version)))
        return false;
    if (call->kernel.fills_pages && op->offset + op->length > known->size &&
        !kernel_may_fill_short(&ahead->mount->cache, op->ino, known->version))
        return false;
    if (op->offset >= known->size) {
        if (!suits(call, known->token))
            return false;
        finish(call, &(struct read_reply){0}, known->token);
        return true;
    }
    uint64_t end = op->offset + op->length < known->size ? op->offset + op->length : known->size;
    uint64_t index = op->offset / PIECE, at = op->offset % PIECE, border = (index + 1) * PIECE;
    uint64_t beyond = end > border ? end - border : 0, within = end - op->offset - beyond;
    struct piece *piece = piece_of(ahead, op->ino, index);
    struct piece *last = beyond ? piece_of(ahead, op->ino, index + 1) : piece;
    if (!is_current(piece, known) || !is_current(last, known) || at + within > piece->length ||
        beyond > last->length || stamp_compare(piece->token, last->token) != 0 ||
        !suits(call, piece->token))
        return false;
    finish(call,
           &(struct read_reply){{{piece->data + at, within}, {last->data, beyond}},
                                {owner_of(piece->data), owner_of(last->data)}},
           piece->token);
    const bool ends_file = end == known->size && end > SMALL,
               ends_piece = ends_file || end >= border;
    if (beyond && (last->finished || ends_file))
        drop(ahead, last);
    piece->spared &= known->size > SMALL;
    piece->finished |= ends_piece;
    if (ends_piece && !is_reached_from_before(ahead, piece))
        drop(ahead, piece);
    return true;
}

/* True: the call waits for its first missing piece from `index` on, which is under way. */
static bool await_piece(struct ahead *ahead, struct call *call, uint64_t index)
{
    const struct fs_op *op = &call->request.op;
    for (; index * PIECE < op->offset + op->length; index++) {
        struct fetch *fetch = fetch_of(ahead, op->ino, index);
        if (!fetch && !piece_of(ahead, op->ino, index))
            return false;
        if (!fetch)
            continue;
        struct call **last = &fetch->waiting;
        while (*last)
            last = &(*last)->next;
        call->next = NULL;
        *last = call;
        return true;
    }
    return false;
}

static void fetched(struct fetch *fetch)
{
    struct ahead *ahead = fetch->ahead;
    struct mount *mount = ahead->mount;
    const struct fs_result *result = &fetch->request.result;
    struct call *waiting = fetch->waiting;
    uint64_t ino = fetch->ino, index = fetch->index;
    if (fetch->request.err == OK && result->length >= PIECE / 4)
        read_window_fetched(&ahead->window, fetch->asked_ns, now_ns(ahead), waiting != NULL);
    know(ahead, &fetch->request, &result->attr, fetch->began);
    if (fetch->request.err == OK && result->length > 0)
        keep(ahead, &(struct piece){.ino = ino,
                                    .index = fetch->index,
                                    .term = term_of(ahead, ino, fetch->began),
                                    .version = fs_version_tag(&result->attr),
                                    .token = result->version.token,
                                    .spared = true,
                                    .data = fetch->request.into,
                                    .length = (uint32_t)result->length});
    else
        shared_unref(owner_of(fetch->request.into));
    request_end(&fetch->request);
    fetch->waiting = NULL;
    fetch->busy = false;
    while (waiting) {
        struct call *call = waiting;
        waiting = call->next;
        if (call->answered)
            call_end(call);
        else if (!answer(ahead, call) && !await_piece(ahead, call, index + 1))
            call_run(call, reply_data);
    }
    mount->calls--;
    mount_ended_call(mount);
}

static void fetch_done(struct request *request)
{
    fetched(request->ctx);
}

/* A piece of PIECE bytes, or the last one, of fewer. */
static void start(struct ahead *ahead, struct fetch *fetch, struct piece piece)
{
    struct request *request = &fetch->request;
    uint64_t ino = piece.ino, index = piece.index;
    uint32_t length = piece.length;
    fetch->ahead = ahead;
    fetch->ino = ino;
    fetch->index = index;
    fetch->began = ahead->mount->cache.clock;
    fetch->asked_ns = now_ns(ahead);
    fetch->busy = true;
    ahead->mount->calls++;
    request_begin(request);
    request->op = (struct fs_op){.code = FS_READ,
                                 .ino = ino,
                                 .offset = index * PIECE,
                                 .length = length,
                                 .cred = {.checked = true}};
    request->into = memory_new(ahead, length);
    request->done = fetch_done;
    request->ctx = fetch;
    if (agent_execute(ahead->mount->agent, request))
        fetched(fetch);
}

static struct fetch *free_fetch(struct ahead *ahead, uint32_t window)
{
    INVARIANT(window <= FETCHES);
    for (uint32_t i = 0; i < FETCHES_USUAL || i < window; i++)
        if (!ahead->fetches[i].busy)
            return &ahead->fetches[i];
    return NULL;
}

/* For the files that follow. It is taken from the other end, where read_on looks last. */
static struct fetch *spare_fetch(struct ahead *ahead)
{
    for (uint32_t i = FETCHES; i-- > 0;)
        if (!ahead->fetches[i].busy)
            return &ahead->fetches[i];
    return NULL;
}

void ahead_renew(struct ahead *ahead, uint64_t ino)
{
    struct fetch *fetch = free_fetch(ahead, 1);
    if (fetch && piece_of(ahead, ino, 0) && !fetch_of(ahead, ino, 0))
        start(ahead, fetch, (struct piece){.ino = ino, .length = PIECE});
}

uint64_t ahead_window_bytes(const struct ahead *ahead, uint32_t readers)
{
    const uint64_t own = (uint64_t)read_window_pieces(&ahead->window) * PIECE;
    const uint64_t share = (uint64_t)READ_WINDOW_MOST * PIECE / readers;
    return own < share ? own : share;
}

/* Without a promise, it is validated when its file is opened. */
static bool has_or_awaits(struct ahead *ahead, uint64_t ino, uint64_t index)
{
    const struct known *known = known_of(ahead, ino);
    const struct piece *piece = piece_of(ahead, ino, index);
    return fetch_of(ahead, ino, index) ||
           (known ? is_current(piece, known) : piece && !piece->token.time);
}

uint64_t ahead_prefetch(struct ahead *ahead, const struct planned_file *file, uint64_t offset,
                        uint64_t most)
{
    if (!agent_ready(ahead->mount->agent) || ahead->mount->severed || ahead->mount->closing)
        return 0;
    for (uint64_t index = (offset + PIECE - 1) / PIECE; index * PIECE < file->size; index++) {
        const uint64_t rest = file->size - index * PIECE;
        const uint32_t length = rest < PIECE ? (uint32_t)rest : PIECE;
        if (!has_or_awaits(ahead, file->ino, index)) {
            struct fetch *fetch = spare_fetch(ahead);
            if (!fetch)
                return 0;
            start(ahead, fetch, (struct piece){.ino = file->ino, .index = index, .length = length});
        }
        if (length >= most)
            return 0;
        most -= length;
    }
    return most;
}

/* A3 */
static void read_on(struct ahead *ahead, uint64_t ino, uint64_t next, uint32_t window)
{
    const struct known *known = known_of(ahead, ino);
    if (!known || ahead->mount->severed || ahead->mount->closing)
        return;
    uint64_t first = (next + PIECE - 1) / PIECE, size = known->size;
    for (uint64_t index = first; index < first + window && index * PIECE < size; index++) {
        const struct piece *piece = piece_of(ahead, ino, index);
        struct fetch *fetch = free_fetch(ahead, window);
        if (is_current(piece, known) || fetch_of(ahead, ino, index))
            continue;
        if (!fetch || !agent_ready(ahead->mount->agent))
            return;
        start(ahead, fetch, (struct piece){.ino = ino, .index = index, .length = PIECE});
    }
}

bool ahead_read(struct call *call)
{
    struct ahead *ahead = call->mount->ahead;
    const struct fs_op *op = &call->request.op;
    const uint64_t ino = op->ino, next = op->offset + op->length;
    const struct known *known = known_of(ahead, ino);
    const uint32_t window =
        read_window_read(&ahead->window, op, known ? known->version : 0, now_ns(ahead));
    const bool taken = answer(ahead, call) || await_piece(ahead, call, op->offset / PIECE);
    if (window)
        read_on(ahead, ino, next, window);
    if (known) /* without promises, what is fetched ahead cannot be used */
        siblings_read(ahead->mount, ino, next);
    return taken;
}
