/* SPDX-License-Identifier: MIT
 *
 * read.c: see archive.h.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/backup/private.h"

#define INPUT_ROOM  (128u << 10)
#define PLAIN_LEAST (32u << 10) /* many small backups may be open */
#define BOX_MAX     (ARCHIVE_FRAME_MAX + (ARCHIVE_FRAME_MAX >> 6))
#define ZSTD_START  UINT32_C(0xfd2fb528)
#define LENGTH_MAX  (UINT64_C(1) << 32) /* of a frame */

/* Bytes that are read into; `at` to `len` are not used yet. */
struct buffer {
    uint8_t *data;
    size_t at, len, room;
};

struct archive {
    int fd;
    struct archive_input *input; /* in place of `fd`; or NULL */
    uint64_t input_at;
    bool sealed, ended, again;
    bool interrupted; /* it has no END, and ends with its last indexed frame */
    uint8_t head[SEAL_HEAD];
    struct seal seal;
    ZSTD_DCtx *zstd;
    struct buffer in, box, frame, plain;
    struct bytes left; /* of the plain text of a frame */
    uint64_t number;   /* of the next frame */
    struct arena arena;
    struct backup_record last;
    struct backup_begin begin;
    char name[BACKUP_NAME_MAX + 1];
    uint8_t *settings;        /* of `begin`, and behind them its `seen` */
    uint64_t *offsets, *inos; /* the index: offsets[frame_count] is that of AGAIN */
    uint32_t frame_count, offset_room, ino_room;
    bool *damaged; /* for each frame; NULL: none is known to be */
    uint64_t *again_inos;
    uint32_t again_count, again_room;
};

/* --- bytes --- */

static void make_room(struct buffer *buffer, size_t room)
{
    if (buffer->room >= room)
        return;
    buffer->data = allocated(realloc(buffer->data, room));
    buffer->room = room;
}

/* Up to *len bytes; at the end *len is 0. */
static enum err read_some(struct archive *a, uint8_t *into, size_t *len)
{
    ssize_t n = 0;
    if (a->input && a->input_at < a->input->size) {
        enum err err = a->input->read(a->input, a->input_at, into, len);
        a->input_at += err == OK ? *len : 0;
        return err;
    }
    while (!a->input && (n = read(a->fd, into, *len)) < 0)
        if (errno != EINTR)
            return err_from_errno(errno);
    *len = (size_t)n;
    return OK;
}

/* As many as are there, `least` if there are so many. */
static enum err fill(struct archive *a, size_t least)
{
    struct buffer *in = &a->in;
    make_room(in, INPUT_ROOM);
    if (in->len - in->at >= least)
        return OK;
    memmove(in->data, in->data + in->at, in->len - in->at);
    in->len -= in->at;
    in->at = 0;
    while (in->len < least) {
        size_t len = in->room - in->len;
        enum err err = read_some(a, in->data + in->len, &len);
        if (err != OK || len == 0)
            return err;
        in->len += len;
    }
    return OK;
}

/* CORRUPT: there are fewer. */
static enum err take(struct archive *a, uint8_t *out, size_t len)
{
    while (len) {
        enum err err = fill(a, 1);
        size_t n = a->in.len - a->in.at;
        if (err != OK || n == 0)
            return err != OK ? err : ERR_CORRUPT;
        n = n < len ? n : len;
        memcpy(out, a->in.data + a->in.at, n);
        a->in.at += n;
        out += n;
        len -= n;
    }
    return OK;
}

/* --- frames --- */

/* Unpacks from `in` until the frame ends, or `in` does. *rest: 0: it has ended. */
static enum err unpack(struct archive *a, struct buffer *in, size_t *rest)
{
    ZSTD_inBuffer from = {in->data, in->len, in->at};
    do {
        if (a->plain.len == ARCHIVE_FRAME_MAX)
            return ERR_CORRUPT;
        if (a->plain.len == a->plain.room)
            make_room(&a->plain, a->plain.room ? 2 * a->plain.room : PLAIN_LEAST);
        ZSTD_outBuffer to = {a->plain.data, a->plain.room, a->plain.len};
        *rest = ZSTD_decompressStream(a->zstd, &to, &from);
        a->plain.len = to.pos;
        if (ZSTD_isError(*rest))
            return ERR_CORRUPT;
    } while (*rest && (from.pos < from.size || a->plain.len == a->plain.room));
    in->at = from.pos;
    return OK;
}

static enum err read_open_frame(struct archive *a)
{
    size_t rest = 0;
    do {
        enum err err = fill(a, 1);
        if (err == OK && a->in.len == a->in.at)
            err = rest ? ERR_CORRUPT : ERR_NOENT;
        if (err == OK)
            err = unpack(a, &a->in, &rest);
        if (err != OK)
            return err;
    } while (rest);
    return OK;
}

static enum err read_box(struct archive *a)
{
    uint8_t length[BOX_LENGTH];
    size_t rest;
    enum err err = take(a, length, sizeof length);
    struct cursor c = cursor_over(length, sizeof length);
    uint32_t len = get_u32(&c);
    if (err == OK && (len <= SEAL_TAG || len > BOX_MAX))
        err = ERR_CORRUPT;
    if (err != OK)
        return err;
    make_room(&a->box, len);
    make_room(&a->frame, len);
    err = take(a, a->box.data, len);
    if (err == OK)
        err = seal_open_box(&a->seal, a->number, (struct bytes){a->box.data, len}, a->frame.data);
    a->frame.at = 0;
    a->frame.len = len - SEAL_TAG;
    if (err == OK)
        err = unpack(a, &a->frame, &rest);
    return err == OK && rest ? ERR_CORRUPT : err;
}

static enum err next_frame(struct archive *a)
{
    a->plain.len = 0;
    ZSTD_DCtx_reset(a->zstd, ZSTD_reset_session_only);
    enum err err = a->sealed ? read_box(a) : read_open_frame(a);
    a->left = (struct bytes){a->plain.data, err == OK ? a->plain.len : 0};
    a->number++;
    return err;
}

/* --- records --- */

enum err archive_next(struct archive *a, struct backup_record *record)
{
    enum err err = OK;
    if (a->again) {
        a->again = false;
        *record = a->last;
        return OK;
    }
    if (a->ended || (a->interrupted && !a->left.len && a->number >= a->frame_count))
        return ERR_NOENT;
    do {
        while (err == OK && !a->left.len)
            err = next_frame(a);
        arena_reset(&a->arena);
        if (err == OK)
            err = backup_decode(&a->left, &a->arena, &a->last);
    } while (err == OK && a->last.kind == BACKUP_UNKNOWN);
    if (err == ERR_NOENT || err == ERR_DECODE) /* END is missing */
        err = ERR_CORRUPT;
    if (err != OK)
        return err;
    a->ended = a->last.kind == BACKUP_END;
    *record = a->last;
    return OK;
}

void archive_back(struct archive *a)
{
    INVARIANT(!a->again);
    a->again = true;
}

/* --- beginning and ending --- */

static enum err read_begin(struct archive *a)
{
    struct backup_record record;
    enum err err = archive_next(a, &record);
    if (err == OK && record.kind != BACKUP_BEGIN)
        err = ERR_NOT_A_STORE;
    if (err != OK)
        return err;
    a->begin = record.begin;
    memcpy(a->name, record.begin.name.data, record.begin.name.len);
    a->begin.name.data = (const uint8_t *)a->name;
    uint8_t *at = a->settings = zalloc(record.begin.settings.len + 1 + record.begin.seen.len);
    a->begin.settings = bytes_copy(&at, record.begin.settings);
    at++; /* the settings end with a NUL */
    a->begin.seen = bytes_copy(&at, record.begin.seen);
    return OK;
}

static enum err look(struct archive *a, struct seal_secret *secret)
{
    enum err err = fill(a, SEAL_HEAD);
    struct cursor c = cursor_over(a->in.data, a->in.len);
    if (err != OK)
        return err;
    a->sealed = a->in.len >= SEAL_HEAD && seal_is_head(a->in.data);
    if (!a->sealed && get_u32(&c) != ZSTD_START)
        return ERR_NOT_A_STORE;
    if (!a->sealed)
        return secret ? ERR_PERM : read_begin(a);
    memcpy(a->head, a->in.data, SEAL_HEAD);
    a->in.at = SEAL_HEAD;
    err = secret ? seal_open(secret, a->head, &a->seal) : ERR_ACCES;
    return err == OK ? read_begin(a) : err;
}

static enum err open_either(int fd, struct archive_input *input, struct seal_secret *secret,
                            struct archive **out)
{
    struct archive *a = zalloc(sizeof *a);
    a->fd = fd;
    a->input = input;
    a->zstd = allocated(ZSTD_createDCtx());
    arena_init(&a->arena);
    enum err err = look(a, secret);
    if (err == OK)
        *out = a;
    else
        archive_free(a);
    return err;
}

enum err archive_open(int fd, struct seal_secret *secret, struct archive **out)
{
    return open_either(fd, NULL, secret, out);
}

enum err archive_open_input(struct archive_input *input, struct seal_secret *secret,
                            struct archive **out)
{
    return open_either(-1, input, secret, out);
}

void archive_free(struct archive *a)
{
    if (!a)
        return;
    if (a->input)
        a->input->close(a->input);
    else
        close(a->fd);
    ZSTD_freeDCtx(a->zstd);
    arena_free(&a->arena);
    OPENSSL_cleanse(&a->seal, sizeof a->seal);
    free(a->in.data);
    free(a->box.data);
    free(a->frame.data);
    free(a->plain.data);
    free(a->settings);
    free(a->offsets);
    free(a->inos);
    free(a->damaged);
    free(a->again_inos);
    free(a);
}

const struct backup_begin *archive_begin(const struct archive *a)
{
    return &a->begin;
}

const uint8_t *archive_head(const struct archive *a)
{
    return a->sealed ? a->head : NULL;
}

/* --- not in order --- */

static enum err go_to(struct archive *a, uint64_t offset, uint64_t number)
{
    if (offset > INT64_MAX)
        return ERR_CORRUPT;
    a->input_at = offset;
    if (!a->input && lseek(a->fd, (off_t)offset, SEEK_SET) < 0)
        return err_from_errno(errno);
    a->in.at = a->in.len = 0;
    a->left.len = 0;
    a->again = a->ended = false;
    a->number = number;
    return OK;
}

enum err archive_seek_end(struct archive *a)
{
    uint8_t trailer[ARCHIVE_TRAILER];
    off_t size = a->input ? (off_t)a->input->size : lseek(a->fd, 0, SEEK_END);
    if (size < 0)
        return ERR_NOTSUP;
    if (size < (off_t)sizeof trailer)
        return ERR_CORRUPT;
    enum err err = go_to(a, (uint64_t)size - sizeof trailer, 0);
    if (err == OK)
        err = take(a, trailer, sizeof trailer);
    struct cursor c = cursor_over(trailer, sizeof trailer);
    if (err == OK && (get_u32(&c) != TRAILER_MAGIC || get_u32(&c) != ARCHIVE_TRAILER - 8))
        err = ERR_CORRUPT;
    uint64_t offset = get_u64(&c), number = get_u64(&c);
    if (err == OK && offset >= (uint64_t)size)
        err = ERR_CORRUPT;
    return err == OK ? go_to(a, offset, number) : err;
}

static enum err add_frames(struct archive *a, const struct backup_record *record)
{
    for (uint32_t i = 0; i < record->count; i++) {
        uint32_t at = a->frame_count;
        a->offsets = grow(a->offsets, at + 1, &a->offset_room, sizeof *a->offsets);
        a->inos = grow(a->inos, at, &a->ino_room, sizeof *a->inos);
        if (record->numbers[i] > LENGTH_MAX)
            return ERR_CORRUPT;
        a->offsets[at + 1] = a->offsets[at] + record->numbers[i];
        a->inos[at] = (at ? a->inos[at - 1] : 0) + record->inos[i];
        a->frame_count++;
    }
    return OK;
}

/* The first frame of which the last data is of this inode or a later one. */
static uint32_t frame_of(const struct archive *a, uint64_t ino)
{
    uint32_t low = 0, high = a->frame_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (a->inos[middle] < ino)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void add_again(struct archive *a, const struct backup_record *record)
{
    for (uint32_t i = 0; i < record->count; i++) {
        a->again_inos = grow(a->again_inos, a->again_count, &a->again_room, sizeof *a->again_inos);
        a->again_inos[a->again_count++] = record->numbers[i];
    }
}

static int compare_ino(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Each once: something may go wrong with one more than once. */
static void sort_again(struct archive *a)
{
    uint32_t kept = 0;
    if (a->again_count)
        qsort(a->again_inos, a->again_count, sizeof *a->again_inos, compare_ino);
    for (uint32_t i = 0; i < a->again_count; i++)
        if (!kept || a->again_inos[kept - 1] != a->again_inos[i])
            a->again_inos[kept++] = a->again_inos[i];
    a->again_count = kept;
}

const uint64_t *archive_again(const struct archive *a, uint32_t *count)
{
    *count = a->again_count;
    return a->again_inos;
}

enum err archive_index(struct archive *a)
{
    struct backup_record record = {.kind = BACKUP_AGAIN};
    enum err err = archive_seek_end(a);
    a->frame_count = a->again_count = 0;
    free(a->damaged);
    a->damaged = NULL;
    a->offsets = grow(a->offsets, 0, &a->offset_room, sizeof *a->offsets);
    a->offsets[0] = a->sealed ? SEAL_HEAD : 0;
    while (err == OK && record.kind != BACKUP_END) {
        err = archive_next(a, &record);
        if (err == OK && record.kind < BACKUP_AGAIN)
            err = ERR_CORRUPT;
        if (err == OK && record.kind == BACKUP_FRAMES)
            err = add_frames(a, &record);
        if (err == OK && record.kind == BACKUP_AGAIN)
            add_again(a, &record);
    }
    sort_again(a);
    uint32_t first = frame_of(a, 1);
    return err == OK ? go_to(a, a->offsets[first], first) : err;
}

enum err archive_rewind(struct archive *a)
{
    return go_to(a, a->offsets[0], 0);
}

bool archive_is_past_metadata(const struct archive *a)
{
    return a->offsets && !a->again && !a->left.len && a->number >= frame_of(a, 1);
}

enum err archive_index_by(struct archive *a, struct archive *checkpoint)
{
    INVARIANT(a->input && !a->offsets);
    enum err err = archive_index(checkpoint);
    if (err != OK)
        return err;
    if (!checkpoint->begin.reached.ino ||
        memcmp(checkpoint->begin.id, a->begin.id, BACKUP_ID) != 0 ||
        checkpoint->offsets[checkpoint->frame_count] != a->input->size)
        return ERR_CORRUPT;
    a->interrupted = true;
    a->offsets = checkpoint->offsets;
    a->inos = checkpoint->inos;
    a->frame_count = checkpoint->frame_count;
    checkpoint->offsets = checkpoint->inos = NULL;
    checkpoint->frame_count = checkpoint->offset_room = checkpoint->ino_room = 0;
    const uint32_t first = frame_of(a, 1);
    return go_to(a, a->offsets[first], first);
}

enum err archive_skip_to(struct archive *a, uint64_t ino)
{
    uint32_t frame = frame_of(a, ino);
    if (!a->offsets || frame < a->number || a->ended)
        return OK;
    return go_to(a, a->offsets[frame], frame);
}

/* The offset of the frame's first data. CORRUPT also if that is not of this inode. */
static enum err probe(struct archive *a, uint32_t frame, uint64_t ino, uint64_t *offset)
{
    struct backup_record record;
    enum err err = go_to(a, a->offsets[frame], frame);
    if (err == OK)
        err = archive_next(a, &record);
    if (err != OK)
        return err;
    archive_back(a);
    *offset = record.offset;
    return record.kind == BACKUP_DATA && record.ino == ino ? OK : ERR_CORRUPT;
}

/* The index has no offsets. A frame of a file without holes has ARCHIVE_FRAME bytes of it, so the
 * first guess is right; otherwise this bisects. */
enum err archive_skip_within(struct archive *a, uint64_t ino, uint64_t offset)
{
    uint32_t low = frame_of(a, ino), high = frame_of(a, ino + 1), probed = 0;
    for (uint64_t low_at = 0; high > low + 1 && offset - low_at >= 2 * (uint64_t)ARCHIVE_FRAME;) {
        const uint64_t guess = low + (offset - low_at) / ARCHIVE_FRAME;
        uint64_t at = 0;
        probed = guess < high ? (uint32_t)guess : low + (high - low) / 2;
        const enum err err = probe(a, probed, ino, &at);
        if (err == ERR_FAILED)
            return err;
        if (err == OK && at <= offset) {
            low = probed;
            low_at = at;
        } else {
            high = probed;
        }
    }
    if (!probed)
        return archive_skip_to(a, ino);
    return probed == low ? OK : go_to(a, a->offsets[low], low);
}

enum err archive_pass_damage(struct archive *a)
{
    if (!a->offsets || a->number > a->frame_count)
        return ERR_CORRUPT;
    if (!a->damaged)
        a->damaged = zarray(a->frame_count + 1, sizeof *a->damaged);
    if (a->number)
        a->damaged[a->number - 1] = true;
    return go_to(a, a->offsets[a->number], a->number);
}

bool archive_lost_data(const struct archive *a, uint64_t ino)
{
    for (uint32_t i = frame_of(a, ino); a->damaged && i < a->frame_count; i++) {
        if (a->damaged[i])
            return true;
        if (a->inos[i] > ino)
            break;
    }
    return false;
}

bool archive_is_cut_off(struct archive *a)
{
    return fill(a, 1) != OK || a->in.len == a->in.at;
}

bool archive_has_more(struct archive *a)
{
    INVARIANT(a->ended);
    return fill(a, ARCHIVE_TRAILER + 1) == OK && a->in.len - a->in.at > ARCHIVE_TRAILER;
}
