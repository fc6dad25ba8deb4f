/* SPDX-License-Identifier: MIT
 *
 * whole_file.c: see whole_file.h.
 */
#include "io/whole_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"

#define ROOM_LEAST  4096u
#define DRAFT_BYTES (PATH_MAX + 32)

char *whole_file_read(const char *path, size_t *len)
{
    size_t used = 0, room = ROOM_LEAST;
    ssize_t got = -1;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (len)
        *len = 0;
    if (fd < 0)
        return NULL;
    char *text = allocated(malloc(room + 1));
    while (used <= WHOLE_FILE_MAX && (got = read(fd, text + used, room - used)) != 0) {
        if (got < 0 && errno != EINTR)
            break;
        used += got > 0 ? (size_t)got : 0;
        if (used == room)
            text = allocated(realloc(text, (room *= 2) + 1));
    }
    int number = got < 0 ? errno : EFBIG;
    close(fd);
    text[used] = '\0';
    if (len && got == 0) /* a file in /proc can fail after its first bytes */
        *len = used;
    if (got == 0)
        return text;
    free(text);
    errno = number;
    return NULL;
}

static bool write_all(int fd, struct bytes data)
{
    while (data.len > 0) {
        ssize_t n = write(fd, data.data, data.len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return false;
        data = (struct bytes){data.data + n, data.len - (size_t)n};
    }
    return fsync(fd) == 0;
}

static bool sync_above(const char *path)
{
    char above[PATH_MAX];
    snprintf(above, sizeof above, "%.*s", (int)(strrchr(path, '/') - path), path);
    int fd = open(above, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool good = fd >= 0 && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return good;
}

/* Locks the draft, and empties it. False: another writer has it, or has just renamed it. */
static bool claim_draft(int fd, const char *name)
{
    struct stat opened, named;
    return flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &opened) == 0 &&
           lstat(name, &named) == 0 && opened.st_ino == named.st_ino && ftruncate(fd, 0) == 0;
}

/* The usual name lets the next writer reuse a draft that a crash has left. */
static int open_draft(const char *path, mode_t mode, char name[DRAFT_BYTES])
{
    const int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC;
    snprintf(name, DRAFT_BYTES, "%s.new", path);
    int fd = open(name, flags, mode);
    if (fd < 0 || claim_draft(fd, name))
        return fd;
    close(fd);
    snprintf(name, DRAFT_BYTES, "%s.%ld.new", path, (long)gettid());
    return open(name, flags | O_TRUNC, mode);
}

enum err whole_file_write(const char *path, struct bytes data, mode_t mode,
                          struct store_error *error)
{
    char draft[DRAFT_BYTES];
    int fd = open_draft(path, mode, draft);
    bool renamed =
        fd >= 0 && fchmod(fd, mode) == 0 && write_all(fd, data) && rename(draft, path) == 0;
    bool durable = renamed && sync_above(path);
    int number = errno;
    if (fd >= 0 && !renamed)
        unlink(draft);
    if (fd >= 0)
        close(fd);
    if (durable)
        return OK;
    return err_say(error, err_from_errno(number), "cannot write %.300s: %s.", path,
                   strerror(number));
}
