/* SPDX-License-Identifier: MIT
 *
 * disk.c: see disk.h. A piece's mtime is the time of its last use. A scan of the directory recounts
 * the space and finds the oldest pieces, which then are evicted one by one as room is needed.
 */
#include "io/cache/disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/nofollow.h"

#define UNIT         (32u << 10) /* bytes under one checksum */
#define UNITS        (PIECE_SIZE / UNIT)
#define PAGE         4096u
#define ENTRY_COST   128u        /* of a name in a directory */
#define OVERHEAD     (64u << 10) /* the directories and `state` */
#define RESERVE_MOST (UINT64_C(1) << 30)
#define INODES_MOST  (UINT64_C(1) << 16) /* that are left free */
#define VICTIMS      8192u               /* remembered from one scan */
#define NAME_SIZE    56u
#define LOCK_MS      3000u
#define STATE_MAGIC  UINT64_C(0x3145484341434650) /* "PFCACHE1" */

/* The file `state`, in this machine's byte order. A bad checksum costs a recount. */
struct state {
    uint64_t limit, pieces, drafts;
    char volume[DISK_NAME_MAX];
    uint64_t sum;
};

struct victim {
    int64_t used_ns;
    char name[NAME_SIZE];
};

struct disk {
    char path[PATH_MAX];
    char volume[DISK_NAME_MAX]; /* to be recorded, as is `limit`; "" and 0: nothing */
    uint64_t limit;
    int blocks; /* atomic; -1, or always the same number */
    pthread_mutex_t mutex;
    /* under `mutex` */
    int state_fd, drafts;
    struct state state;
    struct victim *victims; /* oldest first, from `next_victim` on */
    uint32_t victim_count, next_victim;
    uint64_t available, reserve;    /* of the disk */
    uint64_t inodes, inode_reserve; /* likewise */
    pthread_mutex_t usage_mutex;
    struct disk_usage usage;
};

static enum err last_error(void)
{
    return err_from_errno(errno);
}

static uint64_t less(uint64_t from, uint64_t amount)
{
    return from > amount ? from - amount : 0;
}

/* --- files --- */

enum err disk_write_all(int fd, struct bytes data, uint64_t offset)
{
    for (size_t done = 0; done < data.len;) {
        ssize_t n = pwrite(fd, data.data + done, data.len - done, (off_t)(offset + done));
        if (n < 0 && errno != EINTR)
            return last_error();
        done += n > 0 ? (size_t)n : 0;
    }
    return OK;
}

enum err disk_read_all(int fd, struct env_iov into, uint64_t offset)
{
    for (size_t done = 0; done < into.len;) {
        ssize_t n = pread(fd, (uint8_t *)into.data + done, into.len - done, (off_t)(offset + done));
        if (n == 0)
            return ERR_CORRUPT;
        if (n < 0 && errno != EINTR)
            return last_error();
        done += n > 0 ? (size_t)n : 0;
    }
    return OK;
}

enum err disk_each_name(int dir, void (*each)(void *ctx, const char *name), void *ctx)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return last_error();
    DIR *listing = allocated(fdopendir(fd));
    for (const struct dirent *entry; (entry = readdir(listing));)
        if (entry->d_name[0] != '.')
            each(ctx, entry->d_name);
    closedir(listing);
    return OK;
}

/* --- opening --- */

/* CD4. -1 with errno. */
static int private_directory(int above, const char *name)
{
    struct stat st;
    if (mkdirat(above, name, 0700) != 0 && errno != EEXIST)
        return -1;
    int fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return -1;
    if (fstat(fd, &st) == 0 && st.st_uid == geteuid() &&
        ((st.st_mode & 077) == 0 || fchmod(fd, 0700) == 0))
        return fd;
    close(fd);
    errno = EACCES;
    return -1;
}

/* Other threads may be using the descriptor, so it keeps its number. */
static enum err replace_descriptor(int *place, int fd)
{
    int old = __atomic_load_n(place, __ATOMIC_ACQUIRE);
    if (fd < 0)
        return last_error();
    if (old < 0) {
        __atomic_store_n(place, fd, __ATOMIC_RELEASE);
        return OK;
    }
    enum err err = dup3(fd, old, O_CLOEXEC) < 0 ? last_error() : OK;
    close(fd);
    return err;
}

static enum err open_parts(struct disk *disk, int dir)
{
    enum err err = replace_descriptor(&disk->blocks, private_directory(dir, "blocks"));
    if (err == OK)
        err = replace_descriptor(&disk->drafts, private_directory(dir, "unpublished"));
    if (err == OK)
        err = replace_descriptor(
            &disk->state_fd, openat(dir, "state", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    return err;
}

/* HOME/cache may be a symbolic link to another disk. */
static enum err open_directory(struct disk *disk)
{
    char above[PATH_MAX];
    bool created;
    const char *uuid = strrchr(disk->path, '/') + 1;
    snprintf(above, sizeof above, "%.*s", (int)(uuid - 1 - disk->path), disk->path);
    int top = open_named_directory(above, &created);
    if (top < 0)
        return last_error();
    int dir = private_directory(top, uuid);
    enum err err = dir < 0 ? last_error() : open_parts(disk, dir);
    if (dir >= 0)
        close(dir);
    close(top);
    return err;
}

static bool exists(int fd)
{
    struct stat st;
    return fd >= 0 && fstat(fd, &st) == 0 && st.st_nlink > 0;
}

/* --- counting --- */

static uint64_t cost_of(uint64_t stored_bytes)
{
    return (stored_bytes + PAGE - 1) / PAGE * PAGE + ENTRY_COST;
}

static uint32_t units_in(uint32_t length)
{
    return (length + UNIT - 1) / UNIT;
}

static uint64_t piece_cost(uint32_t length)
{
    return length ? cost_of(length + units_in(length) * sizeof(uint64_t)) : 0;
}

uint64_t disk_cost(uint64_t file_size)
{
    return file_size / PIECE_SIZE * piece_cost(PIECE_SIZE) +
           piece_cost((uint32_t)(file_size % PIECE_SIZE));
}

static int64_t used_ns(const struct stat *st)
{
    return (int64_t)((uint64_t)st->st_mtim.tv_sec * 1000000000 + (uint64_t)st->st_mtim.tv_nsec);
}

static int by_age(const void *a, const void *b)
{
    int64_t first = ((const struct victim *)a)->used_ns;
    int64_t second = ((const struct victim *)b)->used_ns;
    return (first > second) - (first < second);
}

static void keep_oldest(struct disk *disk)
{
    qsort(disk->victims, disk->victim_count, sizeof *disk->victims, by_age);
    if (disk->victim_count > VICTIMS)
        disk->victim_count = VICTIMS;
}

static void count_piece(void *ctx, const char *name)
{
    struct disk *disk = ctx;
    struct stat st;
    size_t length = strlen(name);
    if (length >= NAME_SIZE || fstatat(disk->blocks, name, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
        S_ISDIR(st.st_mode))
        return;
    disk->state.pieces += cost_of((uint64_t)st.st_size);
    if (disk->victim_count == 2 * VICTIMS)
        keep_oldest(disk);
    struct victim *victim = &disk->victims[disk->victim_count++];
    victim->used_ns = used_ns(&st);
    memcpy(victim->name, name, length + 1);
}

static void count_draft(void *ctx, const char *name)
{
    struct disk *disk = ctx;
    struct stat st;
    if (fstatat(disk->drafts, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
        disk->state.drafts += (uint64_t)st.st_blocks * 512;
}

static enum err scan(struct disk *disk)
{
    struct state before = disk->state;
    disk->state.pieces = disk->state.drafts = 0;
    disk->victim_count = disk->next_victim = 0;
    enum err err = disk_each_name(disk->blocks, count_piece, disk);
    if (err == OK)
        err = disk_each_name(disk->drafts, count_draft, disk);
    keep_oldest(disk);
    if (err != OK)
        disk->state = before;
    return err;
}

/* --- the lock --- */

static uint64_t state_sum(const struct state *state)
{
    return checksum64(state, offsetof(struct state, sum), STATE_MAGIC);
}

static enum err read_state(struct disk *disk)
{
    struct state *state = &disk->state;
    struct statvfs space;
    enum err err = OK;
    if (disk_read_all(disk->state_fd, (struct env_iov){state, sizeof *state}, 0) != OK ||
        state->sum != state_sum(state)) {
        *state = (struct state){.limit = disk->usage.limit};
        memcpy(state->volume, disk->usage.volume, sizeof state->volume);
        err = scan(disk);
    }
    if (disk->limit || !state->limit)
        state->limit = disk->limit ? disk->limit : DISK_LIMIT_DEFAULT;
    if (disk->volume[0])
        memcpy(state->volume, disk->volume, sizeof state->volume);
    state->volume[DISK_NAME_MAX - 1] = 0;
    if (err == OK && fstatvfs(disk->blocks, &space) != 0)
        return last_error();
    if (err != OK)
        return err;
    uint64_t total = (uint64_t)space.f_blocks * space.f_frsize;
    disk->reserve = total / 20 < RESERVE_MOST ? total / 20 : RESERVE_MOST;
    disk->available = total ? (uint64_t)space.f_bavail * space.f_frsize : UINT64_MAX / 2;
    disk->inode_reserve = space.f_files / 20 < INODES_MOST ? space.f_files / 20 : INODES_MOST;
    disk->inodes = space.f_files ? space.f_favail : UINT64_MAX / 2; /* Btrfs counts none */
    return OK;
}

static enum err write_state(struct disk *disk)
{
    struct state *state = &disk->state;
    uint64_t sum = state_sum(state);
    enum err err = OK;
    if (sum != state->sum) {
        state->sum = sum;
        err = disk_write_all(disk->state_fd, (struct bytes){(uint8_t *)state, sizeof *state}, 0);
    }
    if (err == OK) { /* a mount that starts later may set others */
        disk->limit = 0;
        disk->volume[0] = 0;
    }
    return err;
}

static void publish_usage(struct disk *disk)
{
    const struct state *state = &disk->state;
    uint64_t by_limit = less(state->limit, state->drafts + OVERHEAD);
    uint64_t by_disk = less(state->pieces + disk->available, disk->reserve);
    struct disk_usage usage = {.limit = state->limit,
                               .pieces = state->pieces,
                               .drafts = state->drafts,
                               .capacity = by_limit < by_disk ? by_limit : by_disk,
                               .short_of_space =
                                   disk->available < disk->reserve + 2 * piece_cost(PIECE_SIZE) ||
                                   disk->inodes < disk->inode_reserve + 2};
    memcpy(usage.volume, state->volume, sizeof usage.volume);
    pthread_mutex_lock(&disk->usage_mutex);
    disk->usage = usage;
    pthread_mutex_unlock(&disk->usage_mutex);
}

/* Another mount may be stopped while it holds the lock. */
static enum err lock_file(int fd)
{
    for (uint32_t ms = 0; flock(fd, LOCK_EX | LOCK_NB) != 0; ms++) {
        if (errno != EWOULDBLOCK && errno != EINTR)
            return last_error();
        if (ms == LOCK_MS)
            return ERR_LOCKED;
        poll(NULL, 0, 1);
    }
    return OK;
}

static enum err lock(struct disk *disk)
{
    pthread_mutex_lock(&disk->mutex);
    bool intact = exists(disk->state_fd) && exists(disk->blocks) && exists(disk->drafts);
    enum err err = intact ? OK : open_directory(disk);
    if (err == OK)
        err = lock_file(disk->state_fd);
    if (err == OK) {
        err = read_state(disk);
        if (err != OK)
            flock(disk->state_fd, LOCK_UN);
    }
    if (err != OK)
        pthread_mutex_unlock(&disk->mutex);
    return err;
}

/* Returns `err`, or else the error of recording the state. */
static enum err unlock(struct disk *disk, enum err err)
{
    enum err written = write_state(disk);
    publish_usage(disk);
    flock(disk->state_fd, LOCK_UN);
    pthread_mutex_unlock(&disk->mutex);
    return err != OK ? err : written;
}

/* --- eviction --- */

static void remove_piece(struct disk *disk, const char *name, const struct stat *st)
{
    if (unlinkat(disk->blocks, name, 0) != 0)
        return;
    disk->state.pieces = less(disk->state.pieces, cost_of((uint64_t)st->st_size));
    disk->available += cost_of((uint64_t)st->st_size);
    disk->inodes++;
}

/* Unless it was used after the scan. */
static void evict_next(struct disk *disk)
{
    const struct victim *victim = &disk->victims[disk->next_victim++];
    struct stat st;
    if (fstatat(disk->blocks, victim->name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        used_ns(&st) == victim->used_ns)
        remove_piece(disk, victim->name, &st);
}

static enum err shortage(const struct disk *disk, uint64_t bytes)
{
    if (disk->available < disk->reserve + bytes || disk->inodes < disk->inode_reserve + (bytes > 0))
        return ERR_NOSPC;
    const struct state *state = &disk->state;
    return state->pieces + state->drafts + OVERHEAD + bytes > state->limit ? ERR_LIMIT : OK;
}

/* CD2, CD3. Each scan after the first must follow an eviction, so it ends. */
static enum err make_room(struct disk *disk, uint64_t bytes)
{
    uint64_t scanned = UINT64_MAX;
    enum err err;
    while ((err = shortage(disk, bytes)) != OK) {
        if (disk->next_victim < disk->victim_count) {
            evict_next(disk);
            continue;
        }
        if (disk->state.pieces >= scanned || scan(disk) != OK)
            return err;
        scanned = disk->state.pieces;
    }
    return OK;
}

enum err disk_lock(struct disk *disk, uint64_t bytes)
{
    enum err err = lock(disk);
    if (err != OK || bytes == 0)
        return err;
    err = make_room(disk, bytes);
    return err == OK ? OK : unlock(disk, err);
}

void disk_unlock(struct disk *disk, int64_t grown)
{
    uint64_t drafts = disk->state.drafts;
    disk->state.drafts = grown < 0 ? less(drafts, (uint64_t)-grown) : drafts + (uint64_t)grown;
    unlock(disk, OK); /* the next scan corrects a count that was not recorded */
}

enum err disk_open(struct disk *disk)
{
    enum err err = lock(disk);
    return err == OK ? unlock(disk, OK) : err;
}

enum err disk_trim(struct disk *disk, bool recount)
{
    enum err err = lock(disk);
    if (err != OK)
        return err;
    err = recount ? scan(disk) : OK;
    return unlock(disk, err == OK ? make_room(disk, 0) : err);
}

static void remove_named(void *ctx, const char *name)
{
    struct disk *disk = ctx;
    struct stat st;
    if (fstatat(disk->blocks, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
        remove_piece(disk, name, &st);
}

enum err disk_clear(struct disk *disk)
{
    enum err err = lock(disk);
    if (err != OK)
        return err;
    err = disk_each_name(disk->blocks, remove_named, disk);
    if (err == OK)
        err = scan(disk);
    return unlock(disk, err == OK && disk->state.pieces ? ERR_IO : err);
}

/* --- pieces --- */

static void name_of(const struct piece_key *key, char name[NAME_SIZE])
{
    snprintf(name, NAME_SIZE, "%" PRIx64 "-%" PRIx64 "-%016" PRIx64, key->ino, key->index,
             key->version);
}

/* CD1. `data` is the start of unit number `unit`. */
static uint64_t unit_sum(const struct piece_key *key, uint32_t unit, const uint8_t *data)
{
    const uint64_t name[] = {key->ino, key->index, key->version, unit};
    uint32_t left = key->length - unit * UNIT;
    return checksum64(data, left < UNIT ? left : UNIT, checksum64(name, sizeof name, 0));
}

static enum err read_verified(int fd, const struct piece_key *key, uint32_t offset,
                              struct env_iov into)
{
    uint64_t sums[UNITS] = {0};
    uint32_t first = offset / UNIT, end = units_in(offset + (uint32_t)into.len);
    uint32_t from = first * UNIT, to = end * UNIT < key->length ? end * UNIT : key->length;
    bool aligned = to - from == into.len;
    uint8_t *data = aligned ? into.data : allocated(malloc(to - from));
    enum err err = disk_read_all(fd, (struct env_iov){data, to - from}, from);
    if (err == OK)
        err = disk_read_all(fd, (struct env_iov){sums, (end - first) * sizeof *sums},
                            key->length + first * sizeof *sums);
    for (uint32_t i = 0; err == OK && i < end - first; i++)
        if (sums[i] != unit_sum(key, first + i, data + (size_t)i * UNIT))
            err = ERR_CORRUPT;
    if (err == OK && !aligned)
        memcpy(into.data, data + (offset - from), into.len);
    if (!aligned)
        free(data);
    return err == OK ? OK : ERR_CORRUPT;
}

enum err disk_load(struct disk *disk, const struct piece_key *key, uint32_t offset,
                   struct env_iov into)
{
    char name[NAME_SIZE];
    INVARIANT(key->length <= PIECE_SIZE && offset + into.len <= key->length);
    name_of(key, name);
    int fd = openat(__atomic_load_n(&disk->blocks, __ATOMIC_ACQUIRE), name,
                    O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return ERR_NOENT;
    enum err err = into.len ? read_verified(fd, key, offset, into) : OK;
    if (err == OK)
        futimens(fd, NULL);
    close(fd);
    return err;
}

static enum err write_piece(int blocks, const struct piece_key *key, const uint8_t *data)
{
    uint64_t sums[UNITS];
    uint32_t units = units_in(key->length);
    for (uint32_t i = 0; i < units; i++)
        sums[i] = unit_sum(key, i, data + (size_t)i * UNIT);
    int fd = create_anew(blocks, "new", 0600);
    if (fd < 0)
        return last_error();
    enum err err = disk_write_all(fd, (struct bytes){data, key->length}, 0);
    if (err == OK)
        err =
            disk_write_all(fd, (struct bytes){(uint8_t *)sums, units * sizeof *sums}, key->length);
    return close(fd) != 0 && err == OK ? last_error() : err;
}

enum err disk_store(struct disk *disk, const struct piece_key *key, const uint8_t *data)
{
    char name[NAME_SIZE];
    struct stat st;
    INVARIANT(key->length > 0 && key->length <= PIECE_SIZE);
    name_of(key, name);
    enum err err = lock(disk);
    if (err != OK)
        return err;
    if (fstatat(disk->blocks, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
        remove_piece(disk, name, &st);
    uint64_t cost = piece_cost(key->length);
    err = make_room(disk, cost);
    if (err == OK)
        err = write_piece(disk->blocks, key, data);
    if (err == OK && renameat(disk->blocks, "new", disk->blocks, name) != 0)
        err = last_error();
    if (err == OK) {
        disk->state.pieces += cost;
        disk->available -= cost;
    } else {
        unlinkat(disk->blocks, "new", 0);
    }
    return unlock(disk, err);
}

/* --- life cycle --- */

struct disk *disk_new(const struct disk_place *place)
{
    struct disk *disk = zalloc(sizeof *disk);
    snprintf(disk->path, sizeof disk->path, "%.*s/cache/%.32s", PATH_MAX - 48, place->home,
             place->uuid);
    snprintf(disk->volume, sizeof disk->volume, "%s", place->volume ? place->volume : "");
    disk->limit = place->limit;
    disk->blocks = disk->drafts = disk->state_fd = -1;
    disk->victims = zarray((size_t)2 * VICTIMS, sizeof *disk->victims);
    pthread_mutex_init(&disk->mutex, NULL);
    pthread_mutex_init(&disk->usage_mutex, NULL);
    return disk;
}

void disk_free(struct disk *disk)
{
    const int fds[] = {disk->blocks, disk->drafts, disk->state_fd};
    for (size_t i = 0; i < sizeof fds / sizeof *fds; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    pthread_mutex_destroy(&disk->mutex);
    pthread_mutex_destroy(&disk->usage_mutex);
    free(disk->victims);
    free(disk);
}

const char *disk_path(const struct disk *disk)
{
    return disk->path;
}

int disk_drafts(const struct disk *disk)
{
    return __atomic_load_n(&disk->drafts, __ATOMIC_ACQUIRE);
}

struct disk_usage disk_usage(struct disk *disk)
{
    pthread_mutex_lock(&disk->usage_mutex);
    struct disk_usage usage = disk->usage;
    pthread_mutex_unlock(&disk->usage_mutex);
    return usage;
}
