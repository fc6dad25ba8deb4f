/* SPDX-License-Identifier: MIT
 *
 * verified.c: see verified.h.
 */
#include "backup/verified.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "io/nofollow.h"

#define NAME     "verified"
#define PERIOD_S (INT64_C(30) * 24 * 3600)

void verified_load(int folder, struct verified *out)
{
    const struct iovec parts[] = {{out->head, sizeof out->head},
                                  {out->loaded.list, sizeof out->loaded.list}};
    memset(out, 0, sizeof *out);
    int fd = openat(folder, NAME, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return;
    ssize_t len = readv(fd, parts, 2);
    if (len > (ssize_t)SEAL_HEAD)
        out->loaded.count = (uint32_t)(((size_t)len - SEAL_HEAD) / sizeof *out->loaded.list);
    close(fd);
}

void verified_save(int folder, const char *draft, const struct verified *verified)
{
    size_t len = verified->confirmed.count * sizeof *verified->confirmed.list;
    int fd = create_anew(folder, draft, 0600);
    if (fd < 0)
        return;
    bool written = write(fd, verified->head, SEAL_HEAD) == (ssize_t)SEAL_HEAD &&
                   write(fd, verified->confirmed.list, len) == (ssize_t)len;
    if (close(fd) != 0 || !written || renameat(folder, draft, folder, NAME) != 0)
        unlinkat(folder, draft, 0);
}

/* VF1. Inode numbers are left out: FAT assigns them anew at each mount. */
static uint64_t fingerprint(const struct backup_begin *begin, const struct stat *st)
{
    const int64_t facts[] = {st->st_size,         st->st_mtim.tv_sec,
                             st->st_mtim.tv_nsec, st->st_ctim.tv_sec,
                             st->st_ctim.tv_nsec, (time(NULL) - st->st_mtim.tv_sec) / PERIOD_S};
    return checksum64(facts, sizeof facts, checksum64(begin->id, sizeof begin->id, 0));
}

static bool contains(const struct fingerprints *set, uint64_t wanted)
{
    for (uint32_t i = 0; i < set->count; i++)
        if (set->list[i] == wanted)
            return true;
    return false;
}

void verified_add(struct verified *verified, const struct backup_begin *begin,
                  const struct stat *st)
{
    struct fingerprints *set = &verified->confirmed;
    uint64_t one = fingerprint(begin, st);
    if (set->count < VERIFIED_MAX && !contains(set, one))
        set->list[set->count++] = one;
}

bool verified_has(const struct verified *verified, const struct backup_begin *begin,
                  const struct stat *st)
{
    uint64_t one = fingerprint(begin, st);
    return contains(&verified->confirmed, one) || contains(&verified->loaded, one);
}
