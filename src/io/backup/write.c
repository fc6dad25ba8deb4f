/* SPDX-License-Identifier: MIT
 *
 * write.c: see archive.h.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/backup/private.h"

#define LEVEL       3 /* of zstd: its own choice between speed and size */
#define PROBE_LEVEL 1 /* gives up on random data much sooner, and still codes the entropy */

struct archive_out {
    int fd;
    enum err (*write)(void *ctx, int fd, struct bytes bytes);
    void *ctx;
    enum err err;
    bool sealed, is_transient, in_data, in_end;
    bool was_random; /* the last frame has not shrunk */
    struct seal seal;
    ZSTD_CCtx *zstd;
    struct arena arena;
    uint8_t *plain, *packed;
    size_t used, room, packed_room;
    uint64_t written, number, end_at, end_number;
    struct backup_reached put, reached; /* of all data; of that in written frames */
    uint64_t *lengths, *inos;
    uint32_t frame_count, length_room, ino_room;
};

static enum err write_here(void *ctx, int fd, struct bytes bytes)
{
    (void)ctx;
    while (bytes.len) {
        ssize_t n = write(fd, bytes.data, bytes.len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_from_errno(errno);
        bytes = (struct bytes){bytes.data + n, bytes.len - (size_t)n};
    }
    return OK;
}

static enum err write_all(struct archive_out *out, const uint8_t *data, size_t len)
{
    out->written += len;
    return out->write(out->ctx, out->fd, (struct bytes){data, len});
}

enum err archive_create(const struct archive_out_options *options, struct archive_out **result)
{
    uint8_t head[SEAL_HEAD];
    struct archive_out *out = zalloc(sizeof *out);
    out->fd = options->fd;
    out->write = options->write ? options->write : write_here;
    out->ctx = options->ctx;
    out->sealed = options->secret != NULL;
    out->is_transient = options->is_transient;
    arena_init(&out->arena);
    out->zstd = allocated(ZSTD_createCCtx());
    ZSTD_CCtx_setParameter(out->zstd, ZSTD_c_checksumFlag, 1);
    enum err err = OK;
    if (options->secret)
        err = seal_make(options->secret, options->like, head, &out->seal);
    if (options->secret && err == OK)
        err = write_all(out, head, sizeof head);
    if (err == OK)
        *result = out;
    else
        archive_out_free(out);
    return err;
}

void archive_out_free(struct archive_out *out)
{
    if (!out)
        return;
    ZSTD_freeCCtx(out->zstd);
    arena_free(&out->arena);
    OPENSSL_cleanse(&out->seal, sizeof out->seal);
    free(out->plain);
    free(out->packed);
    free(out->lengths);
    free(out->inos);
    free(out);
}

uint64_t archive_size(const struct archive_out *out)
{
    return out->written;
}

struct backup_reached archive_reached(const struct archive_out *out)
{
    return out->reached;
}

static void add_frame(struct archive_out *out, uint64_t length, uint64_t ino)
{
    out->lengths = grow(out->lengths, out->frame_count, &out->length_room, sizeof *out->lengths);
    out->inos = grow(out->inos, out->frame_count, &out->ino_room, sizeof *out->inos);
    out->lengths[out->frame_count] = length;
    out->inos[out->frame_count++] = ino;
}

static void note_frame(struct archive_out *out, uint64_t length)
{
    if (out->in_end)
        return;
    add_frame(out, length, out->put.ino);
    out->reached = out->put;
}

/* Into `packed`. Returns the length, or an error of zstd. */
static size_t compress_at(struct archive_out *out, struct bytes plain, int level)
{
    ZSTD_CCtx_setParameter(out->zstd, ZSTD_c_compressionLevel, level);
    const size_t len = ZSTD_compress2(out->zstd, out->packed, ZSTD_compressBound(plain.len),
                                      plain.data, plain.len);
    out->was_random = len >= plain.len - plain.len / 256;
    return len;
}

/* Data that is compressed or encrypted already comes in long runs. */
static size_t compress(struct archive_out *out, struct bytes plain)
{
    if (out->is_transient)
        return compress_at(out, plain, ZSTD_minCLevel());
    const size_t len = out->was_random ? compress_at(out, plain, PROBE_LEVEL) : 0;
    return out->was_random ? len : compress_at(out, plain, LEVEL);
}

/* Behind what was compressed there is room for its box. */
static enum err write_plain(struct archive_out *out, struct bytes plain)
{
    size_t most = ZSTD_compressBound(plain.len), need = 2 * most + BOX_LENGTH + SEAL_TAG;
    uint64_t before = out->written;
    if (out->packed_room < need) {
        free(out->packed);
        out->packed = allocated(malloc(need));
        out->packed_room = need;
    }
    uint8_t *frame = out->packed, *box = frame + most + BOX_LENGTH;
    size_t len = compress(out, plain);
    enum err err = ZSTD_isError(len) ? ERR_IO : OK;
    if (err == OK && !out->sealed)
        err = write_all(out, frame, len);
    if (err == OK && out->sealed) {
        struct cursor c = cursor_over(box - BOX_LENGTH, BOX_LENGTH);
        err = seal_close_box(&out->seal, out->number, (struct bytes){frame, len}, box);
        put_u32(&c, (uint32_t)(len + SEAL_TAG));
        if (err == OK)
            err = write_all(out, box - BOX_LENGTH, BOX_LENGTH + len + SEAL_TAG);
    }
    out->number++;
    note_frame(out, out->written - before);
    return err;
}

static enum err write_frame(struct archive_out *out)
{
    const struct bytes plain = {out->plain, out->used};
    out->used = 0;
    return plain.len ? write_plain(out, plain) : OK;
}

static enum err add(struct archive_out *out, const struct backup_record *record)
{
    arena_reset(&out->arena);
    struct bytes bytes = backup_encode(record, &out->arena);
    if (!out->used && bytes.len >= ARCHIVE_FRAME) /* a frame by itself needs no copy */
        return write_plain(out, bytes);
    if (out->room < out->used + bytes.len) {
        out->room = 2 * (out->used + bytes.len);
        out->plain = allocated(realloc(out->plain, out->room));
    }
    memcpy(out->plain + out->used, bytes.data, bytes.len);
    out->used += bytes.len;
    return out->used >= ARCHIVE_FRAME ? write_frame(out) : OK;
}

/* Data and what is not data lie in frames of their own. */
static enum err turn(struct archive_out *out, enum backup_kind kind)
{
    bool data = kind == BACKUP_DATA, end = kind >= BACKUP_AGAIN;
    if (data == out->in_data && end == out->in_end)
        return OK;
    enum err err = write_frame(out);
    out->in_data = data;
    if (end) {
        out->in_end = true;
        out->end_at = out->written;
        out->end_number = out->number;
    }
    return err;
}

enum err archive_put(struct archive_out *out, const struct backup_record *record)
{
    if (out->err == OK)
        out->err = turn(out, record->kind);
    if (record->kind == BACKUP_DATA)
        out->put = (struct backup_reached){record->ino, record->offset + record->data.len,
                                           out->put.bytes + record->data.len};
    if (out->err == OK)
        out->err = add(out, record);
    return out->err;
}

enum err archive_put_again(struct archive_out *out, const uint64_t *inos, uint32_t count)
{
    for (uint32_t i = 0; i < count && out->err == OK; i += BACKUP_LIST_MAX)
        archive_put(out, &(struct backup_record){
                             .kind = BACKUP_AGAIN,
                             .numbers = inos + i,
                             .count = count - i < BACKUP_LIST_MAX ? count - i : BACKUP_LIST_MAX});
    return out->err;
}

static enum err put_frames(struct archive_out *out)
{
    uint64_t before = 0;
    for (uint32_t i = 0; i < out->frame_count; i++) {
        uint64_t ino = out->inos[i];
        out->inos[i] = ino - before;
        before = ino;
    }
    for (uint32_t i = 0; i < out->frame_count && out->err == OK; i += BACKUP_LIST_MAX) {
        uint32_t left = out->frame_count - i;
        struct backup_record record = {.kind = BACKUP_FRAMES,
                                       .numbers = out->lengths + i,
                                       .inos = out->inos + i,
                                       .count = left < BACKUP_LIST_MAX ? left : BACKUP_LIST_MAX};
        out->err = add(out, &record);
    }
    return out->err;
}

enum err archive_finish(struct archive_out *out, uint64_t items, uint64_t bytes)
{
    uint8_t trailer[ARCHIVE_TRAILER] = {0};
    struct cursor c = cursor_over(trailer, sizeof trailer);
    if (out->err == OK)
        out->err = turn(out, BACKUP_FRAMES);
    if (out->err == OK)
        out->err = put_frames(out);
    if (out->err == OK)
        out->err =
            add(out, &(struct backup_record){.kind = BACKUP_END, .items = items, .bytes = bytes});
    if (out->err == OK)
        out->err = write_frame(out);
    put_u32(&c, TRAILER_MAGIC);
    put_u32(&c, ARCHIVE_TRAILER - 8);
    put_u64(&c, out->end_at);
    put_u64(&c, out->end_number);
    if (out->err == OK)
        out->err = write_all(out, trailer, sizeof trailer);
    return out->err;
}

enum err archive_finish_checkpoint(struct archive_out *out, const struct archive_out *of)
{
    INVARIANT(out->sealed == of->sealed);
    if (out->err == OK)
        out->err = turn(out, BACKUP_FRAMES);
    out->frame_count = 0;
    for (uint32_t i = 0; i < of->frame_count; i++)
        add_frame(out, of->lengths[i], of->inos[i]);
    return archive_finish(out, 0, 0);
}
