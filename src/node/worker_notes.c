/* SPDX-License-Identifier: MIT
 *
 * worker_notes.c: see worker_notes.h.
 */
#include "node/worker_notes.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/nofollow.h"

static int open_notes(const char *home, bool make)
{
    struct stat st;
    int top = open(home, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (top < 0)
        return -1;
    /* Root's directory would keep the home's owner from removing the home. */
    if (make && mkdirat(top, "workers", 0700) == 0 && fstat(top, &st) == 0)
        (void)!fchownat(top, "workers", st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW);
    int dir = openat(top, "workers", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    close(top);
    return dir;
}

void worker_notes_write(const char *home, const char *worker, const json_t *note, int *held)
{
    char fresh[256];
    int dir = open_notes(home, true);
    if (dir < 0)
        return;
    snprintf(fresh, sizeof fresh, ".%s", worker);
    int fd = create_anew(dir, fresh, 0644), unused = fd;
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && json_dumpfd(note, fd, 0) == 0 &&
        renameat(dir, fresh, dir, worker) == 0) {
        unused = *held;
        *held = fd;
    }
    if (unused >= 0)
        close(unused);
    close(dir);
}

static json_t *read_note(int dir, const char *name)
{
    struct stat st;
    json_t *note = NULL;
    int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    /* One without a name was replaced just now, by a worker that lives. */
    if (flock(fd, LOCK_SH | LOCK_NB) != 0 || (fstat(fd, &st) == 0 && st.st_nlink == 0))
        note = json_loadfd(fd, 0, NULL);
    else
        unlinkat(dir, name, 0);
    close(fd);
    return note;
}

json_t *worker_notes_read(const char *home)
{
    json_t *list = json_array();
    int dir = open_notes(home, false);
    DIR *stream = dir < 0 ? NULL : fdopendir(dir);
    for (struct dirent *entry; stream && (entry = readdir(stream));)
        if (entry->d_name[0] != '.')
            json_array_append_new(list, read_note(dir, entry->d_name));
    if (stream)
        closedir(stream);
    return list;
}
