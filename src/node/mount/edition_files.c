/* SPDX-License-Identifier: MIT
 *
 * edition_files.c: see edition_files.h.
 */
#include "node/mount/edition_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/cache/file_cache.h"
#include "node/journal.h"

#define PARTS_MOST    3u
#define NUMBER_DIGITS 16u
#define CLOSE_BYTES   UINT64_C(8192) /* for the marks that a close appends */

struct log_name {
    char file[NAME_MAX + 1];
    char journal[NAME_MAX + 1];
    uint64_t number;
};

/* --- the store --- */

static void name_log(const struct edition_files *files, uint64_t number, char name[NAME_MAX + 1])
{
    const char *journal = files->journal->name;
    snprintf(name, NAME_MAX + 1, "%.*s.%016" PRIx64 ".open", (int)(strrchr(journal, '.') - journal),
             journal, number);
}

static bool write_parts(int fd, uint64_t at, const struct bytes *parts, uint32_t count)
{
    struct iovec iov[PARTS_MOST];
    size_t len = 0;
    INVARIANT(count <= PARTS_MOST);
    for (uint32_t i = 0; i < count; i++) {
        iov[i] = (struct iovec){(void *)(uintptr_t)parts[i].data, parts[i].len};
        len += parts[i].len;
    }
    errno = ENOSPC;
    return pwritev(fd, iov, (int)count, (off_t)at) == (ssize_t)len &&
           (at > 0 || ftruncate(fd, (off_t)len) == 0);
}

/* Space is allocated ahead, so that a disk that fills up later does not cost a complete log. */
static bool make_room(const struct edition_files *files, int fd, uint64_t size)
{
    struct stat st;
    const uint64_t held = fstat(fd, &st) == 0 ? (uint64_t)st.st_blocks * S_BLKSIZE : 0;
    if (size + CLOSE_BYTES <= held)
        return true;
    if (!unsent_file_has_room(files->journal, size))
        return size <= held;
    (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)size, 2 * CLOSE_BYTES);
    return true;
}

static bool write_log(struct edition_store *store, uint64_t number, uint64_t at,
                      const struct bytes *parts, uint32_t count)
{
    const struct edition_files *files = OWNER(store, struct edition_files, store);
    const int flags = O_WRONLY | O_NOFOLLOW | O_CLOEXEC | (at ? 0 : O_CREAT);
    char name[NAME_MAX + 1];
    uint64_t size = at;
    for (uint32_t i = 0; i < count; i++)
        size += parts[i].len;
    name_log(files, number, name);
    int fd = at || unsent_file_has_room(files->journal, size)
                 ? openat(files->journal->folder, name, flags, 0600)
                 : -1;
    const bool written =
        fd >= 0 && (!at || make_room(files, fd, size)) && write_parts(fd, at, parts, count);
    if (!written && at)
        journal_error("cannot log the changes to an open file in the home: %s. It will fail if the "
                      "mount's process dies before its close",
                      strerror(errno));
    if (fd >= 0)
        close(fd);
    return written;
}

static void end_named(const struct edition_files *files, const char *name, bool keep)
{
    if (keep)
        unsent_file_keep(files->journal, name);
    else
        unlinkat(files->journal->folder, name, 0);
}

static void end_log(struct edition_store *store, uint64_t number, bool keep)
{
    const struct edition_files *files = OWNER(store, struct edition_files, store);
    char name[NAME_MAX + 1];
    name_log(files, number, name);
    end_named(files, name, keep);
}

/* --- the logs of earlier processes --- */

/* False: it is no log of this volume. */
static bool parse(const struct edition_files *files, const char *file, struct log_name *out)
{
    const char *kind = strrchr(file, '.');
    struct unsent_name journal;
    if (!kind || kind - file <= (ptrdiff_t)NUMBER_DIGITS ||
        strspn(kind - NUMBER_DIGITS, "0123456789abcdef") != NUMBER_DIGITS)
        return false;
    snprintf(out->file, sizeof out->file, "%s", file);
    snprintf(out->journal, sizeof out->journal, "%.*sjournal", (int)(kind - NUMBER_DIGITS - file),
             file);
    out->number = strtoull(kind - NUMBER_DIGITS, NULL, 16);
    return strcmp(kind, ".open") == 0 && unsent_name_parse(out->journal, &journal) &&
           strcmp(journal.volume, files->journal->volume) == 0;
}

static bool next_log(const struct edition_files *files, DIR *dir, struct log_name *out)
{
    for (const struct dirent *one; dir && (one = readdir(dir));)
        if (parse(files, one->d_name, out))
            return true;
    return false;
}

/* Returns the descriptor, for unmap; -1: it cannot be read. */
static int map(const struct edition_files *files, const char *name, struct bytes *log)
{
    struct stat st;
    int fd = openat(files->journal->folder, name, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    void *bytes = MAP_FAILED;
    if (fd < 0)
        return -1;
    if (fstat(fd, &st) == 0)
        bytes = st.st_size ? mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : NULL;
    if (bytes == MAP_FAILED) {
        close(fd);
        return -1;
    }
    *log = (struct bytes){bytes, (size_t)st.st_size};
    return fd;
}

static void unmap(int fd, struct bytes log)
{
    if (log.len)
        munmap((void *)(uintptr_t)log.data, log.len);
    close(fd);
}

static bool is_own(const struct edition_files *files, const struct log_name *name)
{
    return strcmp(name->journal, files->journal->name) == 0;
}

/* EF1 */
static bool is_abandoned(const struct edition_files *files, const struct log_name *name)
{
    struct flock whole = {.l_type = F_WRLCK};
    if (is_own(files, name))
        return !files->journal->region.restarts;
    int fd = openat(files->journal->folder, name->journal, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT;
    const bool unlocked = fcntl(fd, F_OFD_GETLK, &whole) == 0 && whole.l_type == F_UNLCK;
    close(fd);
    return unlocked;
}

/* EF2 */
static void settle(const struct edition_files *files, const struct log_name *name)
{
    struct bytes log;
    int fd = map(files, name->file, &log);
    if (fd < 0)
        return;
    const struct edition_log_survey survey = edition_log_survey(log);
    const bool cached =
        files->cache && !survey.inherited && file_cache_has_saved(files->cache, survey.origin);
    end_named(files, name->file, survey.unpublished && !cached);
    unmap(fd, log);
}

struct edition_store *edition_files_open(struct edition_files *files,
                                         const struct unsent_file *journal, struct disk *cache)
{
    if (journal->lock < 0)
        return NULL;
    *files = (struct edition_files){
        .store = {.write = write_log, .end = end_log}, .journal = journal, .cache = cache};
    DIR *dir = opendir(journal->path);
    for (struct log_name name; next_log(files, dir, &name);)
        if (is_abandoned(files, &name))
            settle(files, &name);
    if (dir)
        closedir(dir);
    return &files->store;
}

static void inherit(const struct edition_files *files, const struct log_name *name,
                    struct editions *editions)
{
    struct bytes log;
    int fd = map(files, name->file, &log);
    if (fd < 0)
        return;
    const uint64_t size = editions_inherit(editions, name->number, log);
    if (!size || (size < log.len && ftruncate(fd, (off_t)size) != 0))
        end_named(files, name->file, false);
    unmap(fd, log);
}

void edition_files_inherit(struct edition_files *files, struct editions *editions)
{
    DIR *dir = files->journal && editions ? opendir(files->journal->path) : NULL;
    for (struct log_name name; next_log(files, dir, &name);)
        if (is_own(files, &name))
            inherit(files, &name, editions);
    if (dir)
        closedir(dir);
}
