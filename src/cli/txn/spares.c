/* SPDX-License-Identifier: MIT
 *
 * spares.c: see spares.h.
 */
#include "cli/txn/spares.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/nofollow.h"
#include "jobs/files.h"

void txn_spares_note(struct txn_spares *spares, const char *dir)
{
    const struct fields *noted = &spares->unsynced;
    if (!noted->count || strcmp(noted->list[noted->count - 1].value, dir) != 0)
        fields_add(&spares->unsynced, "dir", dir);
}

/* Appends a component to `path`, which names `dir`, and closes `dir`. */
static int descend(struct txn_spares *spares, int dir, struct text *path, const char *name)
{
    const bool made = mkdirat(dir, name, 0700) == 0;
    const int inner = made || errno == EEXIST ? dir_open(dir, name) : -1;
    if (made)
        txn_spares_note(spares, text_string(path));
    text_add(path, "/%s", name);
    file_close(&dir);
    return inner;
}

static bool is_in_mount_of(int fd, const struct statx *file)
{
    struct statx st;
    return statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_MNT_ID, &st) == 0 &&
           st.stx_dev_major == file->stx_dev_major && st.stx_dev_minor == file->stx_dev_minor &&
           st.stx_mnt_id == file->stx_mnt_id;
}

/* In the directory `path`, to which it appends the name. EACCES: a lower one may do. */
static int open_root(struct txn_spares *spares, const struct statx *file, struct text *path)
{
    int top = open_without_links(AT_FDCWD, path->len ? text_string(path) : "/");
    if (top < 0 || !is_in_mount_of(top, file)) {
        file_close(&top);
        errno = EACCES;
        return -1;
    }
    /* Others see the name once it is in use, and could prepare it elsewhere. */
    struct text whole = {0};
    text_add(&whole, "%s/%s", text_string(path), spares->name);
    const bool is_known = fields_have(&spares->roots, "root", text_string(&whole));
    const bool is_ours = is_known || mkdirat(top, spares->name, 0700) == 0;
    const int root = is_ours ? dir_open(top, spares->name) : -1;
    const int failure = errno == EPERM || errno == EROFS || errno == EEXIST ? EACCES : errno;
    if (is_ours && !is_known) {
        fields_add(&spares->roots, "root", text_string(&whole));
        txn_spares_note(spares, text_string(path));
    }
    text_free(path);
    *path = whole;
    close(top);
    errno = failure;
    return root;
}

static void choose_name(struct txn_spares *spares)
{
    uint32_t noise;
    INVARIANT(getrandom(&noise, sizeof noise, 0) == sizeof noise);
    (void)snprintf(spares->name, sizeof spares->name, ".pactfs-txn-%08x", noise);
}

int txn_spares_open(struct txn_spares *spares, const char *dir)
{
    struct text path = {0};
    struct statx st;
    char rest[PATH_MAX], *position = NULL;
    int fd = -1;
    if (!spares->name[0])
        choose_name(spares);
    if (statx(AT_FDCWD, dir[0] ? dir : "/", AT_STATX_DONT_SYNC, STATX_MNT_ID, &st) != 0)
        return -1;
    for (size_t top = 0;; top += 1 + strcspn(dir + top + 1, "/")) {
        text_clear(&path);
        text_add(&path, "%.*s", (int)top, dir);
        (void)snprintf(rest, sizeof rest, "%s", dir + top);
        fd = open_root(spares, &st, &path);
        if (fd >= 0 || errno != EACCES || !dir[top])
            break;
    }
    for (char *name = strtok_r(rest, "/", &position); name && fd >= 0;
         name = strtok_r(NULL, "/", &position))
        fd = descend(spares, fd, &path, name);
    if (fd >= 0)
        txn_spares_note(spares, text_string(&path));
    text_free(&path);
    return fd;
}

/* A directory that cannot be read, or whose file system has no such call, cannot be synced. */
bool txn_spares_sync(struct txn_spares *spares)
{
    int failure = 0;
    for (uint32_t i = 0; i < spares->unsynced.count; i++) {
        const char *path = spares->unsynced.list[i].value;
        int dir = dir_open(AT_FDCWD, path[0] ? path : "/");
        if (dir >= 0 && fsync(dir) != 0 && errno != EINVAL)
            failure = errno;
        file_close(&dir);
    }
    fields_free(&spares->unsynced);
    errno = failure;
    return !failure;
}

void txn_spares_remove(const struct txn_spares *spares)
{
    for (uint32_t i = 0; i < spares->roots.count; i++) {
        char *above = allocated(strdup(spares->roots.list[i].value));
        strrchr(above, '/')[1] = 0;
        int top = open_without_links(AT_FDCWD, above);
        if (top >= 0)
            (void)tree_remove(top, spares->name);
        file_close(&top);
        free(above);
    }
}
