/* SPDX-License-Identifier: MIT
 *
 * clone.c: see clone.h.
 */
#include "node/cell/volumes/clone.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE 4096u /* bytes; also of a segment's header */

struct pair {
    int from, to;
};

static bool finish(struct pair pair, bool good)
{
    good = good && fsync(pair.to) == 0;
    int number = errno;
    if (pair.from >= 0)
        close(pair.from);
    if (pair.to >= 0)
        close(pair.to);
    errno = number;
    return good;
}

/* Zeros become holes. *filled: it has data after its first piece. */
static bool copy_file(struct pair dirs, const char *name, bool *filled)
{
    static const uint8_t zeros[PIECE];
    uint8_t piece[PIECE];
    struct pair file = {openat(dirs.from, name, O_RDONLY | O_CLOEXEC), -1};
    off_t at = 0;
    ssize_t got = -1;
    if (file.from >= 0)
        file.to = openat(dirs.to, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    for (; file.to >= 0 && (got = pread(file.from, piece, PIECE, at)) > 0; at += got) {
        if (memcmp(piece, zeros, (size_t)got) == 0)
            continue;
        *filled = *filled || at > 0;
        errno = ENOSPC; /* of a short write */
        if (pwrite(file.to, piece, (size_t)got, at) != got)
            break;
    }
    return finish(file, got == 0 && ftruncate(file.to, at) == 0);
}

static struct pair enter(struct pair dirs, const char *from, const char *to)
{
    const int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
    struct pair inner = {openat(dirs.from, from, flags), -1};
    if (inner.from >= 0 && mkdirat(dirs.to, to, 0700) == 0)
        inner.to = openat(dirs.to, to, flags);
    return inner;
}

static int is_segment(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

/* Newest first: the spares and the last segment with records will still change. */
static bool copy_log(struct pair store)
{
    struct pair log = enter(store, "seg", "seg");
    struct dirent **names = NULL;
    int count = log.to >= 0 ? scandirat(log.from, ".", &names, is_segment, alphasort) : -1;
    bool good = count >= 0, sealed = false;
    while (count-- > 0) {
        const char *name = names[count]->d_name;
        good = good && ((sealed && linkat(log.from, name, log.to, name, 0) == 0) ||
                        copy_file(log, name, &sealed));
        free(names[count]);
    }
    free(names);
    return finish(log, good);
}

static bool copy_index(struct pair store)
{
    struct pair index = enter(store, "index", "index");
    return finish(index, index.to >= 0 && copy_file(index, "data.mdb", &(bool){false}));
}

static bool copy_store(struct pair replica)
{
    struct pair store = enter(replica, "store", "store");
    return finish(store, store.to >= 0 && copy_file(store, "format", &(bool){false}) &&
                             copy_index(store) && copy_log(store));
}

enum err replica_clone(const char *from, const char *to, struct store_error *error)
{
    struct pair replica = enter((struct pair){AT_FDCWD, AT_FDCWD}, from, to);
    if (finish(replica, replica.to >= 0 && copy_file(replica, "record", &(bool){false}) &&
                            copy_store(replica)))
        return OK;
    int number = errno;
    return err_say(error, err_from_errno(number), "cannot copy %.300s: %s.", from,
                   strerror(number));
}
