/* SPDX-License-Identifier: MIT
 *
 * loop_read.c: see loop_read.h.
 */
#include "core/chunk/loop_read.h"

#include <bsd/sys/queue.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

#define PAGES_MOST  14u /* their frames lie within 64 KiB of the file's pages */
#define READS_MOST  64u
#define RECENT_BITS 12u
#define RECENT_NS   UINT64_C(10000000000)

struct recent_chunk {
    uint64_t id, until_ns;
};

/* It reads whole pages of the file, by which the env recognises a random read. */
struct loop_read {
    struct env_read io;
    LIST_ENTRY(loop_read) link;
    struct loop_reader *reader;
    struct chunk_place place;
    size_t start, end; /* of the frames in io.buf */
    void *ctx;
};

struct loop_reader {
    struct env *env;
    void (*done)(void *ctx, uint8_t *frames);
    LIST_HEAD(, loop_read) reads;
    uint32_t count;
    struct recent_chunk recent[1u << RECENT_BITS]; /* a chunk displaces another */
};

static struct recent_chunk *slot_of(struct loop_reader *reader, uint64_t chunk)
{
    return &reader->recent[chunk * UINT64_C(0x9e3779b97f4a7c15) >> (64 - RECENT_BITS)];
}

void loop_reader_note(struct loop_reader *reader, uint64_t chunk)
{
    *slot_of(reader, chunk) =
        (struct recent_chunk){chunk, reader->env->ops->mono_ns(reader->env) + RECENT_NS};
}

/* LO1, LO3 */
static bool suits(struct loop_reader *reader, const struct chunk_packet *request)
{
    const struct recent_chunk *recent = slot_of(reader, request->name.chunk);
    return request->pages <= PAGES_MOST && reader->count < READS_MOST &&
           recent->id == request->name.chunk &&
           reader->env->ops->mono_ns(reader->env) < recent->until_ns;
}

static bool is_complete(const struct loop_read *read)
{
    return read->io.err == OK && read->io.got >= read->end;
}

/* LO2. Frees the buffer, or returns it with the frames at its start. */
static uint8_t *take_frames(const struct loop_read *read)
{
    uint8_t *buffer = read->io.buf;
    const struct bytes frames = {buffer + read->start, read->end - read->start};
    if (is_complete(read) && chunk_frames_verify(&read->place, frames))
        return memmove(buffer, frames.data, frames.len);
    free(buffer);
    return NULL;
}

static void finish(struct env_read *io)
{
    struct loop_read *read = OWNER(io, struct loop_read, io);
    struct loop_reader *reader = read->reader;
    INVARIANT(reader->count > 0 && reader->count <= READS_MOST); /* LO3 */
    reader->count--;
    LIST_REMOVE(read, link);
    reader->env->ops->file_close(io->file);
    reader->done(read->ctx, take_frames(read));
    free(read);
}

static void fetch(struct loop_read *read)
{
    struct env *env = read->reader->env;
    struct env_read *io = &read->io;
    io->len = (size_t)chunk_pages_over(0, (uint32_t)read->end) * PAGE_BYTES;
    io->buf = allocated(malloc(io->len));
    io->err = env->ops->file_read_now(io->file, io->offset, io->buf, io->len, &io->got);
    if (is_complete(read))
        finish(io);
    else
        env->ops->file_read_later(env, io);
}

bool loop_read_begin(struct loop_reader *reader, const struct copy_files *files,
                     const struct chunk_packet *request, void *ctx)
{
    const uint64_t offset = copy_offset(request->page), start = offset % PAGE_BYTES;
    char path[COPY_PATH_MAX];
    struct env_file *file;
    INVARIANT(request->op == CHUNK_READ && request->pages > 0);
    if (!suits(reader, request))
        return false;
    copy_path(files, request->name, path);
    if (reader->env->ops->file_open(reader->env, path, ENV_READ, &file) != OK)
        return false;
    struct loop_read *read = zalloc(sizeof *read);
    *read = (struct loop_read){.io = {.file = file, .offset = offset - start, .done = finish},
                               .reader = reader,
                               .place = {files->volume, request->name.chunk, request->page},
                               .start = start,
                               .end = start + (size_t)request->pages * CHUNK_FRAME,
                               .ctx = ctx};
    LIST_INSERT_HEAD(&reader->reads, read, link);
    reader->count++;
    fetch(read);
    return true;
}

struct loop_reader *loop_reader_new(struct env *env, void (*done)(void *ctx, uint8_t *frames))
{
    struct loop_reader *reader = zalloc(sizeof *reader);
    reader->env = env;
    reader->done = done;
    return reader;
}

void loop_reader_free(struct loop_reader *reader)
{
    if (!reader)
        return;
    for (struct loop_read *read = LIST_FIRST(&reader->reads), *next; read; read = next) {
        next = LIST_NEXT(read, link);
        read->io.err = ERR_IO;
        finish(&read->io);
    }
    free(reader);
}
