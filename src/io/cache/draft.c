/* SPDX-License-Identifier: MIT
 *
 * draft.c: see draft.h. The log, little endian:
 *
 *     header   "PFDRAFT1", inode (8), size (8), mtime (8), length of the name (1), name
 *     record   type (1), two numbers (8 each)
 */
#include "io/cache/draft.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/fs/fs.h"

#define MAGIC       "PFDRAFT1"
#define MAGIC_SIZE  8u
#define HEADER_MAX  (MAGIC_SIZE + 25u + FS_NAME_MAX)
#define RECORD_SIZE 17u
#define RANGES_MOST 65536u
#define SLACK       (16u << 10) /* partial blocks at both ends of a write, and its record */
#define FILE_NAME   16u
#define ERRNO_MOST  4095u

enum record_type { RECORD_WRITE = 1, RECORD_RESIZE, RECORD_OVERFLOW, RECORD_FAILED };

struct record {
    uint8_t type;
    struct range range; /* RESIZE: `to` is the size. FAILED: `cut_short`, and the errno */
};

/* --- the log --- */

/* DR1. False: the record is invalid. */
static bool replay(struct draft_contents *contents, struct record record)
{
    uint64_t end = record.range.to;
    if (record.range.from > end || end > FS_FILE_MAX)
        return false;
    switch (record.type) {
    case RECORD_WRITE:
        ranges_add(&contents->written, record.range);
        contents->size = end > contents->size ? end : contents->size;
        return true;
    case RECORD_RESIZE:
        ranges_truncate(&contents->written, end);
        contents->kept = end < contents->kept ? end : contents->kept;
        contents->size = end;
        return true;
    case RECORD_OVERFLOW:
        ranges_free(&contents->written);
        contents->overflowed = true;
        return true;
    case RECORD_FAILED:
        if (end > ERRNO_MOST)
            return false;
        contents->failure = (int)end;
        contents->cut_short = record.range.from != 0;
        return true;
    default:
        return false;
    }
}

bool draft_decode(struct bytes log, struct draft_contents *out)
{
    struct cursor c = cursor_over(log.data, log.len);
    const uint8_t *magic = get_bytes(&c, MAGIC_SIZE);
    *out = (struct draft_contents){0};
    out->base.ino = get_u64(&c);
    out->base.size = out->kept = out->size = get_u64(&c);
    out->base.mtime = (int64_t)get_u64(&c);
    uint8_t length = get_u8(&c);
    const uint8_t *name = get_bytes(&c, length);
    if (c.bad || memcmp(magic, MAGIC, MAGIC_SIZE) != 0 || out->size > FS_FILE_MAX)
        return false;
    memcpy(out->base.name, name, length);
    for (bool valid = true; valid && cursor_left(&c) >= RECORD_SIZE;) {
        struct record record = {.type = get_u8(&c)};
        record.range.from = get_u64(&c);
        record.range.to = get_u64(&c);
        valid = replay(out, record);
    }
    return true;
}

static enum err append(struct draft *draft, const uint8_t *bytes, size_t length)
{
    enum err err = disk_write_all(draft->log, (struct bytes){bytes, length}, draft->log_size);
    if (err == OK)
        draft->log_size += length;
    return err;
}

static enum err append_header(struct draft *draft)
{
    const struct draft_base *base = &draft->contents.base;
    uint8_t header[HEADER_MAX] = {0};
    struct cursor c = cursor_over(header, sizeof header);
    size_t length = strlen(base->name);
    put_bytes(&c, MAGIC, MAGIC_SIZE);
    put_u64(&c, base->ino);
    put_u64(&c, base->size);
    put_u64(&c, (uint64_t)base->mtime);
    put_u8(&c, (uint8_t)length);
    put_bytes(&c, base->name, length);
    return append(draft, header, sizeof header - cursor_left(&c));
}

static enum err append_record(struct draft *draft, enum record_type type, struct range range)
{
    uint8_t bytes[RECORD_SIZE] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    put_u8(&c, (uint8_t)type);
    put_u64(&c, range.from);
    put_u64(&c, range.to);
    enum err err = append(draft, bytes, sizeof bytes);
    if (err == OK)
        INVARIANT(replay(&draft->contents, (struct record){(uint8_t)type, range}));
    return err;
}

/* --- files --- */

static int open_part(const struct draft *draft, const char *suffix, int flags)
{
    char name[FILE_NAME];
    snprintf(name, sizeof name, "%s.%s", draft->id, suffix);
    return openat(disk_drafts(draft->disk), name, flags | O_RDWR | O_NOFOLLOW | O_CLOEXEC, 0600);
}

static void remove_part(const struct draft *draft, const char *suffix)
{
    char name[FILE_NAME];
    snprintf(name, sizeof name, "%s.%s", draft->id, suffix);
    unlinkat(disk_drafts(draft->disk), name, 0);
}

static uint64_t space_of(int fd)
{
    struct stat st;
    return fd >= 0 && fstat(fd, &st) == 0 ? (uint64_t)st.st_blocks * 512 : 0;
}

/* Charges the cache with the draft's present size, and gives up its lock. */
static void unlock(struct draft *draft)
{
    uint64_t before = draft->charged;
    draft->charged = space_of(draft->data) + space_of(draft->log);
    disk_unlock(draft->disk, (int64_t)draft->charged - (int64_t)before);
}

/* The draft has shrunk. If the lock is not to be had, the next scan notices. */
static void recharge(struct draft *draft)
{
    if (disk_lock(draft->disk, 0) == OK)
        unlock(draft);
}

static enum err resize(int fd, uint64_t size)
{
    return ftruncate(fd, (off_t)size) == 0 ? OK : err_from_errno(errno);
}

static struct draft *draft_new(struct disk *disk)
{
    struct draft *draft = zalloc(sizeof *draft);
    draft->disk = disk;
    draft->data = draft->log = -1;
    return draft;
}

void draft_close(struct draft *draft)
{
    if (draft->data >= 0)
        close(draft->data);
    if (draft->log >= 0)
        close(draft->log);
    ranges_free(&draft->contents.written);
    free(draft);
}

void draft_discard(struct draft *draft)
{
    draft_published(draft);
    bool locked = disk_lock(draft->disk, 0) == OK;
    remove_part(draft, "data");
    remove_part(draft, "log");
    if (locked)
        disk_unlock(draft->disk, -(int64_t)draft->charged);
    draft_close(draft);
}

/* Under the cache's lock, so that nobody takes the new log for garbage. */
static enum err create_parts(struct draft *draft, uint32_t random)
{
    do {
        snprintf(draft->id, sizeof draft->id, "%08x", random++);
        draft->log = open_part(draft, "log", O_CREAT | O_EXCL);
    } while (draft->log < 0 && errno == EEXIST);
    if (draft->log < 0 || flock(draft->log, LOCK_EX) != 0)
        return err_from_errno(errno);
    draft->data = open_part(draft, "data", O_CREAT | O_TRUNC);
    return draft->data < 0 ? err_from_errno(errno) : append_header(draft);
}

enum err draft_create(struct disk *disk, const struct draft_base *base, uint32_t random,
                      struct draft **out)
{
    enum err err = disk_lock(disk, SLACK);
    if (err != OK)
        return err;
    struct draft *draft = draft_new(disk);
    draft->contents =
        (struct draft_contents){.base = *base, .kept = base->size, .size = base->size};
    err = create_parts(draft, random);
    unlock(draft);
    if (err == OK)
        *out = draft;
    else if (draft->log >= 0)
        draft_discard(draft);
    else
        draft_close(draft);
    return err;
}

/* --- changes --- */

enum err draft_write(struct draft *draft, uint64_t offset, struct bytes data)
{
    struct range range = {offset, offset + data.len};
    INVARIANT(!draft->contents.overflowed && !draft->contents.failure);
    if (draft->contents.written.count >= RANGES_MOST)
        return ERR_LIMIT;
    enum err err = disk_lock(draft->disk, data.len + SLACK);
    if (err != OK)
        return err;
    err = disk_write_all(draft->data, data, offset);
    if (err == OK && !ranges_cover(&draft->contents.written, range)) /* DR2 */
        err = append_record(draft, RECORD_WRITE, range);
    unlock(draft);
    return err;
}

enum err draft_reshape(struct draft *draft, uint64_t size, struct range zeros)
{
    enum err err = disk_lock(draft->disk, SLACK);
    if (err != OK)
        return err;
    err = append_record(draft, RECORD_RESIZE, (struct range){0, size});
    if (err == OK)
        err = resize(draft->data, size);
    if (err == OK && zeros.from < zeros.to) {
        err = fallocate(draft->data, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)zeros.from,
                        (off_t)(zeros.to - zeros.from)) == 0
                  ? append_record(draft, RECORD_WRITE, zeros)
                  : err_from_errno(errno);
    }
    unlock(draft);
    return err;
}

enum err draft_overlay(const struct draft *draft, uint64_t offset, struct env_iov into)
{
    const struct ranges *written = &draft->contents.written;
    uint64_t end = offset + into.len;
    enum err err = OK;
    for (uint32_t i = ranges_find(written, offset);
         err == OK && i < written->count && written->all[i].from < end; i++) {
        uint64_t from = written->all[i].from > offset ? written->all[i].from : offset;
        uint64_t to = written->all[i].to < end ? written->all[i].to : end;
        struct env_iov part = {(uint8_t *)into.data + (from - offset), to - from};
        err = disk_read_all(draft->data, part, from);
    }
    return err;
}

void draft_overflow(struct draft *draft)
{
    if (append_record(draft, RECORD_OVERFLOW, (struct range){0, 0}) != OK)
        draft_published(draft); /* no report is better than a wrong one */
    draft_release(draft, 0);
}

void draft_published(struct draft *draft)
{
    if (resize(draft->log, 0) != OK)
        remove_part(draft, "log");
}

void draft_release(struct draft *draft, uint64_t offset)
{
    ranges_truncate(&draft->contents.written, offset);
    if (resize(draft->data, offset) == OK)
        recharge(draft);
}

/* --- saved drafts --- */

/* DECODE: it is no log. */
static enum err read_log(struct draft *draft)
{
    struct stat st;
    if (fstat(draft->log, &st) != 0)
        return err_from_errno(errno);
    draft->log_size = (uint64_t)st.st_size;
    if (draft->log_size == 0)
        return ERR_DECODE;
    void *log = mmap(NULL, draft->log_size, PROT_READ, MAP_PRIVATE, draft->log, 0);
    if (log == MAP_FAILED)
        return err_from_errno(errno);
    bool valid = draft_decode((struct bytes){log, draft->log_size}, &draft->contents);
    munmap(log, draft->log_size);
    return valid ? OK : ERR_DECODE;
}

/* DR3. `lock`: LOCK_SH or LOCK_EX. */
static enum err open_saved(struct draft *draft, int lock)
{
    draft->log = open_part(draft, "log", 0);
    if (draft->log < 0)
        return err_from_errno(errno);
    if (flock(draft->log, lock | LOCK_NB) != 0)
        return ERR_BUSY;
    draft->data = open_part(draft, "data", 0);
    draft->charged = space_of(draft->data) + space_of(draft->log);
    return read_log(draft);
}

static bool take_id(struct draft *draft, const char *text, const char *suffix)
{
    if (strspn(text, "0123456789abcdef") != DRAFT_ID_SIZE - 1 ||
        strcmp(text + DRAFT_ID_SIZE - 1, suffix) != 0)
        return false;
    memcpy(draft->id, text, DRAFT_ID_SIZE - 1);
    return true;
}

enum err draft_open(struct disk *disk, const char *id, struct draft **out)
{
    struct draft *draft = draft_new(disk);
    enum err err = take_id(draft, id, "") ? open_saved(draft, LOCK_EX) : ERR_NOENT;
    if (err == OK)
        *out = draft;
    else
        draft_close(draft);
    return err == ERR_DECODE ? ERR_NOENT : err;
}

/* It takes no lock, which would keep a restarting mount from opening its draft. */
static bool is_empty_log(const struct disk *disk, const char *name)
{
    struct stat st;
    return strstr(name, ".log") &&
           fstatat(disk_drafts(disk), name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_size == 0;
}

/* A log is also empty just after its creation: that is over once the cache's lock is free. */
static void delete_if_garbage(void *ctx, const char *name)
{
    struct disk *disk = ctx;
    if (!is_empty_log(disk, name) || disk_lock(disk, 0) != OK)
        return;
    struct draft *draft = draft_new(disk);
    bool garbage = take_id(draft, name, ".log") && open_saved(draft, LOCK_EX) == ERR_DECODE &&
                   draft->log_size == 0;
    if (garbage) {
        remove_part(draft, "data");
        remove_part(draft, "log");
    }
    disk_unlock(disk, garbage ? -(int64_t)draft->charged : 0);
    draft_close(draft);
}

void draft_collect_garbage(struct disk *disk)
{
    disk_each_name(disk_drafts(disk), delete_if_garbage, disk);
}

struct listing {
    struct disk *disk;
    void (*each)(void *ctx, const struct draft *draft);
    void *ctx;
};

static void list_one(void *ctx, const char *name)
{
    const struct listing *listing = ctx;
    struct draft *draft = draft_new(listing->disk);
    enum err err = take_id(draft, name, ".log") ? open_saved(draft, LOCK_SH) : ERR_NOENT;
    if (err == OK)
        listing->each(listing->ctx, draft);
    draft_close(draft);
    if (err == ERR_DECODE)
        delete_if_garbage(listing->disk, name);
}

void draft_each(struct disk *disk, void (*each)(void *ctx, const struct draft *draft), void *ctx)
{
    disk_each_name(disk_drafts(disk), list_one, &(struct listing){disk, each, ctx});
}

uint64_t draft_time(const struct draft *draft)
{
    struct stat st;
    if (fstat(draft->data >= 0 ? draft->data : draft->log, &st) != 0)
        return 0;
    return (uint64_t)st.st_mtim.tv_sec * 1000000000 + (uint64_t)st.st_mtim.tv_nsec;
}

/* --- DR4 --- */

struct failed_draft {
    char id[DRAFT_ID_SIZE];
    uint64_t time;
};

struct census {
    struct failed_draft *failed;
    uint32_t count, room;
    uint64_t bytes; /* of all saved drafts */
};

static void count_saved(void *ctx, const struct draft *draft)
{
    struct census *census = ctx;
    census->bytes += draft->charged;
    if (!draft->contents.failure)
        return;
    census->failed = grow(census->failed, census->count, &census->room, sizeof *census->failed);
    struct failed_draft *failed = &census->failed[census->count++];
    memcpy(failed->id, draft->id, DRAFT_ID_SIZE);
    failed->time = draft_time(draft);
}

static int by_time(const void *a, const void *b)
{
    uint64_t first = ((const struct failed_draft *)a)->time;
    uint64_t second = ((const struct failed_draft *)b)->time;
    return (first > second) - (first < second);
}

/* `newest` is in use, and so is not listed. */
static uint32_t delete_oldest_failed(const struct draft *newest, uint64_t keep_bytes)
{
    struct census census = {.bytes = newest->charged};
    uint32_t deleted = 0;
    draft_each(newest->disk, count_saved, &census);
    if (census.count)
        qsort(census.failed, census.count, sizeof *census.failed, by_time);
    for (uint32_t i = 0; i < census.count && census.bytes > keep_bytes; i++) {
        struct draft *old;
        if (draft_open(newest->disk, census.failed[i].id, &old) != OK)
            continue; /* the user is recovering it */
        census.bytes -= old->charged < census.bytes ? old->charged : census.bytes;
        draft_discard(old);
        deleted++;
    }
    free(census.failed);
    return deleted;
}

uint32_t draft_fail(struct draft *draft, int number, bool cut_short)
{
    INVARIANT(number > 0 && !draft->contents.overflowed);
    /* Without the record it is kept like the draft of a crash. */
    append_record(draft, RECORD_FAILED, (struct range){cut_short, (uint64_t)number});
    recharge(draft);
    struct disk_usage usage = disk_usage(draft->disk);
    return usage.drafts > usage.limit / 2 ? delete_oldest_failed(draft, usage.limit / 4) : 0;
}

bool draft_is_complete(const struct draft_contents *contents)
{
    return ranges_cover(&contents->written, (struct range){0, contents->kept});
}

static enum err copy_range(const struct draft *draft, struct range range, int fd, uint8_t *buffer)
{
    enum err err = OK;
    for (uint64_t at = range.from; err == OK && at < range.to; at += PIECE_SIZE) {
        size_t length = range.to - at < PIECE_SIZE ? range.to - at : PIECE_SIZE;
        err = disk_read_all(draft->data, (struct env_iov){buffer, length}, at);
        if (err == OK)
            err = disk_write_all(fd, (struct bytes){buffer, length}, at);
    }
    return err;
}

/* A power failure may have kept records whose data is missing: `fd` is not touched then. */
static bool has_all_data(const struct draft *draft)
{
    const struct ranges *written = &draft->contents.written;
    struct stat st;
    return written->count == 0 || (draft->data >= 0 && fstat(draft->data, &st) == 0 &&
                                   (uint64_t)st.st_size >= written->all[written->count - 1].to);
}

enum err draft_apply(const struct draft *draft, int fd)
{
    const struct draft_contents *contents = &draft->contents;
    INVARIANT(!contents->overflowed);
    if (!has_all_data(draft))
        return ERR_CORRUPT;
    uint8_t *buffer = allocated(malloc(PIECE_SIZE));
    enum err err = resize(fd, contents->kept);
    for (uint32_t i = 0; err == OK && i < contents->written.count; i++)
        err = copy_range(draft, contents->written.all[i], fd, buffer);
    free(buffer);
    return err == OK ? resize(fd, contents->size) : err;
}
