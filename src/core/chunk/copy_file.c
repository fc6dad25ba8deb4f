/* SPDX-License-Identifier: MIT
 *
 * copy_file.c: see copy_file.h.
 */
#include "core/chunk/copy_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mark.h"

#define VERSION      1u
#define RESERVE_MOST (UINT64_C(2) << 30)
#define LARGE_APPEND (1u << 20)
#define LIST_ENOUGH  4096u
#define HEX_DIGITS   "0123456789abcdef"

/* --- names --- */

enum depth { DEPTH_DISK, DEPTH_ROOT, DEPTH_VOLUME, DEPTH_SHARD };

/* Ids are times, whose low bits are mostly zeros. */
static uint32_t shard_of(uint64_t chunk)
{
    return (uint32_t)(chunk * UINT64_C(0x9e3779b97f4a7c15) >> 56);
}

static size_t directory(const struct copy_files *files, enum depth depth, uint32_t shard,
                        char out[COPY_PATH_MAX])
{
    struct cursor c = cursor_over(files->volume, sizeof files->volume);
    uint64_t high = get_u64_be(&c), low = get_u64_be(&c);
    const char *disk = depth > DEPTH_DISK && strcmp(files->disk, "/") == 0 ? "" : files->disk;
    INVARIANT(strlen(disk) < COPY_ROOT_MAX);
    int n = snprintf(out, COPY_PATH_MAX, "%s%s", disk, depth >= DEPTH_ROOT ? "/chunks" : "");
    if (depth >= DEPTH_VOLUME)
        n += snprintf(out + n, COPY_PATH_MAX - (size_t)n, "/%016" PRIx64 "%016" PRIx64, high, low);
    if (depth >= DEPTH_SHARD)
        n += snprintf(out + n, COPY_PATH_MAX - (size_t)n, "/%02x", shard);
    return (size_t)n;
}

void copy_path(const struct copy_files *files, struct chunk_name name, char out[COPY_PATH_MAX])
{
    size_t n = directory(files, DEPTH_SHARD, shard_of(name.chunk), out);
    snprintf(out + n, COPY_PATH_MAX - n, "/%016" PRIx64 "-%016" PRIx64, name.chunk, name.copy);
}

bool copy_name_parse(const char *text, struct chunk_name *out)
{
    if (strspn(text, HEX_DIGITS) != 16 || text[16] != '-' || strspn(text + 17, HEX_DIGITS) != 16 ||
        text[33])
        return false;
    *out = (struct chunk_name){strtoull(text, NULL, 16), strtoull(text + 17, NULL, 16)};
    return true;
}

void copy_label_path(const struct copy_files *files, char out[COPY_PATH_MAX])
{
    size_t n = directory(files, DEPTH_ROOT, 0, out);
    INVARIANT(files->number != 0);
    snprintf(out + n, COPY_PATH_MAX - n, "/disk-%08" PRIx32, files->number);
}

static enum err opens(struct env *env, const char *path)
{
    struct env_file *file;
    enum err err = env->ops->file_open(env, path, ENV_READ, &file);
    if (err == OK)
        env->ops->file_close(file);
    return err;
}

enum err copy_disk_present(const struct copy_files *files)
{
    char path[COPY_PATH_MAX];
    if (!files->number || MUTANT(chunk_unmounted_is_empty))
        return OK;
    copy_label_path(files, path);
    return opens(files->env, path) == OK ? OK : ERR_IO;
}

/* --- writing --- */

struct env_space copy_space_within(struct env_space disk)
{
    uint64_t reserve = disk.total / 10 < RESERVE_MOST ? disk.total / 10 : RESERVE_MOST;
    uint64_t available = disk.available < disk.total ? disk.available : disk.total;
    disk.total -= reserve;
    disk.available = available > reserve ? available - reserve : 0;
    return disk;
}

enum err copy_space(const struct copy_files *files, struct env_space *out)
{
    enum err err = files->env->ops->dir_space(files->env, files->disk, out);
    if (err == OK)
        *out = copy_space_within(*out);
    return err;
}

static enum err make_directories(const struct copy_files *files, uint32_t shard)
{
    char path[COPY_PATH_MAX];
    for (enum depth depth = DEPTH_ROOT; depth <= DEPTH_SHARD; depth++) {
        directory(files, depth, shard, path);
        enum err err = files->env->ops->dir_make(files->env, path);
        if (err != OK && err != ERR_EXIST)
            return err;
    }
    return OK;
}

/* All of them: a process that was killed may have made one and not synced it. */
static enum err sync_directories(const struct copy_files *files, uint32_t shard)
{
    char path[COPY_PATH_MAX];
    enum err err = OK;
    for (enum depth depth = DEPTH_DISK; depth <= DEPTH_SHARD && err == OK; depth++) {
        directory(files, depth, shard, path);
        err = files->env->ops->dir_sync(files->env, path);
    }
    return err;
}

static void make_header(const struct copy_files *files, const struct chunk_packet *request,
                        uint8_t out[COPY_HEADER])
{
    struct cursor c = cursor_over(out, COPY_HEADER);
    put_bytes(&c, "PFSCHUNK", 8);
    put_u32(&c, VERSION);
    put_bytes(&c, files->volume, sizeof files->volume);
    put_u64(&c, request->name.chunk);
    put_u64(&c, request->name.copy);
    put_u64(&c, request->ino);
    put_u32(&c, request->form.pages << 16 | request->form.data << 8 | request->form.fragment);
    put_u64(&c, checksum64(out, COPY_HEADER - 8, 0));
    INVARIANT(!c.bad && cursor_left(&c) == 0);
}

uint64_t copy_offset(uint32_t page)
{
    return COPY_HEADER + (uint64_t)(page % CHUNK_PAGES_MAX) * CHUNK_FRAME;
}

static bool is_first(const struct chunk_packet *request)
{
    return copy_offset(request->page) == COPY_HEADER;
}

bool copy_continues(const struct chunk_packet *before, const struct chunk_packet *request)
{
    return request->name.chunk == before->name.chunk && request->name.copy == before->name.copy &&
           request->page == before->page + before->pages && !is_first(request);
}

/* The env writes into preallocated space without the page cache. The write reports errors. */
static void preallocate(struct env *env, struct env_file *file, const struct chunk_packet *first,
                        const struct chunk_packet *last)
{
    uint64_t end = copy_offset(last->page) + last->payload.len;
    if (end - copy_offset(first->page) >= LARGE_APPEND)
        (void)env->ops->file_reserve(file, end);
}

/* PERM: the file has another intact frame in the place of one of the request's. */
static enum err check_unchanged(const struct copy_files *files, struct env_file *file,
                                const struct chunk_packet *request, uint64_t size)
{
    uint8_t stored[CHUNK_FRAME];
    for (uint32_t i = 0; i < request->pages && copy_offset(request->page + i) < size; i++) {
        const struct chunk_place place = {files->volume, request->name.chunk, request->page + i};
        size_t got = 0;
        if (files->env->ops->file_read(file, copy_offset(place.page), stored, sizeof stored,
                                       &got) == OK &&
            got == sizeof stored &&
            memcmp(stored, request->payload.data + (size_t)i * CHUNK_FRAME, got) != 0 &&
            chunk_frames_verify(&place, (struct bytes){stored, got}))
            return ERR_PERM;
    }
    return OK;
}

/* S8 of server.h. An append behind the file's end reads nothing. */
static enum err check_appends(const struct copy_files *files, struct env_file *file,
                              const struct chunk_packet *requests, uint32_t count)
{
    uint64_t size = 0;
    enum err err = files->env->ops->file_size(file, &size);
    for (uint32_t i = 0; i < count && err == OK; i++)
        if (requests[i].op == CHUNK_APPEND)
            err = check_unchanged(files, file, &requests[i], size);
    return err;
}

/* Only the first append makes the file, so a late one does not bring a deleted copy back. */
static enum err write_frames(const struct copy_files *files, const struct chunk_packet *requests,
                             uint32_t count)
{
    const struct env_ops *ops = files->env->ops;
    char path[COPY_PATH_MAX];
    uint8_t header[COPY_HEADER] = {0};
    struct env_file *file;
    struct env_iov iov[1 + COPY_APPENDS_MAX] = {{header, sizeof header}};
    bool first = is_first(requests);
    for (uint32_t i = 0; i < count; i++)
        iov[1 + i] =
            (struct env_iov){(void *)(uintptr_t)requests[i].payload.data, requests[i].payload.len};
    copy_path(files, requests->name, path);
    enum err err = ops->file_open(files->env, path, first ? ENV_CREATE_OR_OPEN : ENV_WRITE, &file);
    if (err != OK)
        return err;
    err = check_appends(files, file, requests, count);
    if (err != OK) {
        ops->file_close(file);
        return err;
    }
    make_header(files, requests, header);
    preallocate(files->env, file, requests, &requests[count - 1]);
    err = first ? ops->file_write(file, 0, iov, 1 + (int)count)
                : ops->file_write(file, copy_offset(requests->page), &iov[1], (int)count);
    if (err == OK && !MUTANT(chunk_not_synced))
        err = ops->file_sync(file);
    ops->file_close(file);
    return err;
}

enum err copy_append(const struct copy_files *files, const struct chunk_packet *requests,
                     uint32_t count)
{
    uint32_t shard = shard_of(requests->name.chunk);
    struct env_space space;
    uint64_t bytes = 0;
    INVARIANT(count > 0 && count <= COPY_APPENDS_MAX);
    for (const struct chunk_packet *one = requests; one < requests + count; one++) {
        struct chunk_place place = {files->volume, one->name.chunk, one->page};
        INVARIANT(one->pages > 0 && one->payload.len == (size_t)one->pages * CHUNK_FRAME);
        INVARIANT(one == requests || copy_continues(one - 1, one));
        if (!chunk_frames_verify(&place, one->payload))
            return ERR_CORRUPT;
        bytes += one->payload.len;
    }
    enum err err = copy_space(files, &space);
    if (err == OK && space.available < bytes)
        err = ERR_NOSPC;
    if (err == OK && is_first(requests))
        err = make_directories(files, shard);
    if (err == OK)
        err = write_frames(files, requests, count);
    if (err == OK && is_first(requests) && !MUTANT(chunk_name_not_synced))
        err = sync_directories(files, shard);
    return err;
}

/* --- reading, deleting, listing --- */

enum err copy_read(const struct copy_files *files, const struct chunk_packet *request,
                   uint8_t *into)
{
    const struct env_ops *ops = files->env->ops;
    struct chunk_place place = {files->volume, request->name.chunk, request->page};
    size_t len = (size_t)request->pages * CHUNK_FRAME, got = 0;
    char path[COPY_PATH_MAX];
    struct env_file *file;
    copy_path(files, request->name, path);
    enum err err = ops->file_open(files->env, path, ENV_READ, &file);
    if (err != OK)
        return err;
    err = ops->file_read(file, copy_offset(request->page), into, len, &got);
    ops->file_close(file);
    if (err != OK)
        return err;
    return got == len && chunk_frames_verify(&place, (struct bytes){into, len}) ? OK : ERR_CORRUPT;
}

enum err copy_exists(const struct copy_files *files, struct chunk_name name)
{
    char path[COPY_PATH_MAX];
    copy_path(files, name, path);
    return opens(files->env, path);
}

/* Not synced: a copy that a crash brings back is a stray, which the inventory finds. */
enum err copy_delete(const struct copy_files *files, struct chunk_name name)
{
    char path[COPY_PATH_MAX];
    copy_path(files, name, path);
    enum err err = files->env->ops->file_remove(files->env, path);
    return err == ERR_NOENT ? OK : err;
}

enum err copy_move(const struct copy_files *from, const struct copy_files *to,
                   struct chunk_name name)
{
    char source[COPY_PATH_MAX], target[COPY_PATH_MAX];
    copy_path(from, name, source);
    copy_path(to, name, target);
    INVARIANT(strcmp(source, target) != 0);
    enum err err = opens(from->env, source);
    if (err != OK)
        return err;
    if (make_directories(to, shard_of(name.chunk)) != OK ||
        sync_directories(to, shard_of(name.chunk)) != OK ||
        to->env->ops->file_rename(to->env, source, target) != OK)
        return ERR_IO;
    return sync_directories(to, shard_of(name.chunk));
}

/* A copy with a damaged header can still prove to be a replica. */
static struct chunk_form form_in_header(struct env *env, struct env_file *file)
{
    uint8_t header[COPY_HEADER] = {0};
    size_t got = 0;
    enum err err = env->ops->file_read(file, 0, header, sizeof header, &got);
    struct cursor c = cursor_over(header + COPY_HEADER - 12, 12);
    uint32_t word = get_u32(&c);
    struct chunk_form form = {word >> 16, word >> 8 & 0xff, word & 0xff};
    bool intact = err == OK && get_u64(&c) == checksum64(header, COPY_HEADER - 8, 0);
    return intact && chunk_form_is_sound(form) ? form : (struct chunk_form){0};
}

static uint32_t good_pages(struct env *env, struct env_file *file, struct chunk_place place)
{
    uint8_t frame[CHUNK_FRAME];
    uint32_t count = 0;
    INVARIANT(place.page % CHUNK_PAGES_MAX == 0);
    for (size_t got = 0; count < CHUNK_PAGES_MAX; count++, place.page++)
        if (env->ops->file_read(file, copy_offset(count), frame, sizeof frame, &got) != OK ||
            got != sizeof frame || !chunk_frames_verify(&place, (struct bytes){frame, got}))
            break;
    return count;
}

enum err copy_identify(const struct copy_files *files, struct chunk_name name,
                       struct chunk_form *out)
{
    char path[COPY_PATH_MAX];
    struct env_file *file;
    copy_path(files, name, path);
    enum err err = files->env->ops->file_open(files->env, path, ENV_READ, &file);
    if (err != OK)
        return err;
    *out = form_in_header(files->env, file);
    uint32_t base = out->data ? (out->fragment + 1) * CHUNK_PAGES_MAX : 0;
    uint32_t good =
        good_pages(files->env, file, (struct chunk_place){files->volume, name.chunk, base});
    files->env->ops->file_close(file);
    if (!out->data)
        out->pages = good;
    return good && (!out->data || good * out->data >= out->pages) ? OK : ERR_CORRUPT;
}

struct successor {
    struct chunk_name after;
    uint64_t least;
};

static bool note_successor(void *ctx, const char *text)
{
    struct successor *s = ctx;
    struct chunk_name name;
    if (copy_name_parse(text, &name) && name.chunk == s->after.chunk && name.copy > s->after.copy &&
        name.copy < s->least)
        s->least = name.copy;
    return true;
}

uint64_t copy_next(const struct copy_files *files, struct chunk_name after)
{
    struct successor s = {after, UINT64_MAX};
    char path[COPY_PATH_MAX];
    directory(files, DEPTH_SHARD, shard_of(after.chunk), path);
    (void)files->env->ops->dir_list(files->env, path, note_successor, &s);
    return s.least;
}

static bool note_shard(void *ctx, const char *name)
{
    bool *exists = ctx;
    if (strspn(name, HEX_DIGITS) == 2 && !name[2])
        exists[strtoul(name, NULL, 16)] = true;
    return true;
}

static bool note_copy(void *ctx, const char *text)
{
    struct copy_list *list = ctx;
    struct chunk_name name;
    if (copy_name_parse(text, &name)) {
        list->names = grow(list->names, list->count, &list->room, sizeof name);
        list->names[list->count++] = name;
    }
    return list->count < CHUNK_NAMES_MAX;
}

enum err copy_list(const struct copy_files *files, struct copy_list *list)
{
    const struct env_ops *ops = files->env->ops;
    bool exists[CHUNK_SHARDS] = {false};
    char path[COPY_PATH_MAX];
    INVARIANT(list->shard < CHUNK_SHARDS);
    directory(files, DEPTH_VOLUME, 0, path);
    enum err err = ops->dir_list(files->env, path, note_shard, exists);
    if (err == ERR_NOENT)
        err = OK;
    for (; err == OK && list->shard < CHUNK_SHARDS && list->count < LIST_ENOUGH; list->shard++) {
        if (!exists[list->shard])
            continue;
        directory(files, DEPTH_SHARD, list->shard, path);
        err = ops->dir_list(files->env, path, note_copy, list);
    }
    list->shard %= CHUNK_SHARDS;
    return err;
}
