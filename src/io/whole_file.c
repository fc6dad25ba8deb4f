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
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"

#define ROOM_LEAST 4096u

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

enum err whole_file_write(const char *path, struct bytes data, mode_t mode,
                          struct store_error *error)
{
    char fresh[PATH_MAX + 8];
    snprintf(fresh, sizeof fresh, "%s.new", path);
    int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode);
    bool written = fd >= 0 && fchmod(fd, mode) == 0 && write_all(fd, data);
    int number = errno;
    if (fd >= 0)
        close(fd);
    if (written && rename(fresh, path) == 0 && sync_above(path))
        return OK;
    number = written ? errno : number;
    if (fd >= 0)
        unlink(fresh);
    return err_say(error, err_from_errno(number), "cannot write %.300s: %s.", path,
                   strerror(number));
}
