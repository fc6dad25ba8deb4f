/* SPDX-License-Identifier: MIT
 *
 * restore_journal.c: see restore_journal.h.
 */
#include "backup/restore_journal.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"

#define BUFFER     ((size_t)1 << 20)
#define OPEN_FLAGS (O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

/* --- the file --- */

static uint64_t id_of(const struct chain *chain)
{
    const struct tree *tree = &chain->tree;
    const struct backup_begin *begin = archive_begin(chain->archives[0]);
    const struct tree_node *top = tree->dir_count    ? tree->dirs[0]
                                  : tree->file_count ? tree->files[0]
                                                     : NULL;
    return checksum64(begin->volume, sizeof begin->volume, top ? top->item.attr.ino : 0);
}

/* The name says whether the destination was empty, because a crash may lose all contents. */
static const char *name_journal(uint64_t id, bool began_empty, char out[RESTORE_JOURNAL_NAME_MAX])
{
    snprintf(out, RESTORE_JOURNAL_NAME_MAX, RESTORE_PREFIX "%s-%016llx",
             began_empty ? "unfinished" : "merging", (unsigned long long)id);
    return out;
}

static bool has_journal(int top, uint64_t id, bool began_empty)
{
    char name[RESTORE_JOURNAL_NAME_MAX];
    struct stat st;
    return fstatat(top, name_journal(id, began_empty, name), &st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* AV2 */
static bool is_credible(int fd, struct stat *st)
{
    return fstat(fd, st) == 0 && S_ISREG(st->st_mode) && st->st_nlink == 1 &&
           (geteuid() != 0 || st->st_uid == 0);
}

static void read_records(struct restore_journal *j)
{
    for (ssize_t len; (len = pread(j->fd, j->buffer, BUFFER, j->end)) >= RECEIPT_SIZE;)
        for (ssize_t at = 0; at + RECEIPT_SIZE <= len; at += RECEIPT_SIZE) {
            receipts_add(&j->earlier, j->buffer + at);
            j->end += RECEIPT_SIZE;
        }
}

static void stop_noting(struct restore_journal *j)
{
    if (j->fd >= 0)
        close(j->fd);
    j->fd = -1;
}

bool restore_journal_open(struct restore_journal *j, int top, const struct chain *chain,
                          bool writes)
{
    char name[RESTORE_JOURNAL_NAME_MAX];
    struct stat st;
    *j = (struct restore_journal){.id = id_of(chain), .fd = -1};
    j->began_empty = has_journal(top, j->id, true);
    j->exists = j->began_empty || has_journal(top, j->id, false);
    if (!j->exists)
        return true;
    j->buffer = allocated(malloc(BUFFER));
    name_journal(j->id, j->began_empty, name);
    j->fd = writes ? openat(top, name, O_RDWR | OPEN_FLAGS) : -1;
    if (j->fd < 0) /* a volume may keep closed files immutable */
        j->fd = openat(top, name, O_RDONLY | OPEN_FLAGS);
    if (j->fd < 0 || !is_credible(j->fd, &st)) {
        stop_noting(j);
        return true;
    }
    if (flock(j->fd, (writes ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return false;
    read_records(j);
    return true;
}

void restore_journal_create(struct restore_journal *j, int top)
{
    char name[RESTORE_JOURNAL_NAME_MAX];
    if (j->exists)
        return;
    j->fd = openat(top, name_journal(j->id, j->began_empty, name),
                   O_RDWR | O_CREAT | O_EXCL | OPEN_FLAGS, 0600);
    j->exists = j->fd >= 0;
    if (j->exists)
        flock(j->fd, LOCK_EX | LOCK_NB);
}

void restore_journal_remove(struct restore_journal *j, int top)
{
    char name[RESTORE_JOURNAL_NAME_MAX];
    stop_noting(j); /* NFS would keep an open file under another name */
    if (j->exists)
        unlinkat(top, name_journal(j->id, j->began_empty, name), 0);
    j->exists = false;
}

void restore_journal_close(struct restore_journal *j)
{
    stop_noting(j);
    receipts_free(&j->earlier);
    free(j->buffer);
    j->buffer = NULL;
}

bool restore_journal_began_empty(int top, const struct chain *chain)
{
    return has_journal(top, id_of(chain), true);
}

bool restore_journal_note(struct restore_journal *j, const struct receipt *record)
{
    uint8_t bytes[RECEIPT_SIZE];
    if (j->fd < 0)
        return true;
    receipt_encode(record, bytes);
    errno = ENOSPC; /* of a short write */
    if (pwrite(j->fd, bytes, sizeof bytes, j->end) != sizeof bytes)
        return false;
    j->end += RECEIPT_SIZE;
    return true;
}

/* --- what identifies a file --- */

uint64_t restore_journal_version(const struct chain *chain, const struct tree_node *node)
{
    return checksum64(archive_begin(chain->archives[node->age])->id, BACKUP_ID,
                      node->item.attr.ino);
}

static uint64_t sum_attributes(int dir, const char *name)
{
    static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
    char path[64 + FS_NAME_MAX];
    uint64_t sum = 0;
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir, name);
    const ssize_t len = llistxattr(path, names, sizeof names);
    for (const char *one = names; one - names < len; one += strlen(one) + 1) {
        const ssize_t size = lgetxattr(path, one, value, sizeof value);
        sum += checksum64(value, size > 0 ? (size_t)size : 0, checksum64(one, strlen(one), 0));
    }
    return sum;
}

uint64_t restore_journal_metadata(int dir, const char *name, const struct stat *st)
{
    char target[PATH_MAX];
    const ssize_t len = S_ISLNK(st->st_mode) ? readlinkat(dir, name, target, sizeof target) : 0;
    const uint64_t fields[] = {st->st_mode,
                               st->st_uid,
                               st->st_gid,
                               st->st_rdev,
                               (uint64_t)st->st_size,
                               (uint64_t)st->st_mtim.tv_sec,
                               (uint64_t)st->st_mtim.tv_nsec,
                               len > 0 ? checksum64(target, (size_t)len, 0) : 0};
    return checksum64(fields, sizeof fields, sum_attributes(dir, name));
}

uint64_t restore_journal_ctime(const struct stat *st)
{
    return (uint64_t)st->st_ctim.tv_sec * 1000000000 + (uint64_t)st->st_ctim.tv_nsec;
}

/* --- checking --- */

static bool sum_range(const struct restore_journal *j, int fd, struct span range, uint64_t *sum)
{
    *sum = 0;
    for (uint64_t at = range.from; at < range.to;) {
        const off_t data = lseek(fd, (off_t)at, SEEK_DATA);
        if (data < 0 ? errno == ENXIO : (uint64_t)data >= range.to)
            return true;
        if (data > 0)
            at = (uint64_t)data / BACKUP_UNIT * BACKUP_UNIT;
        const size_t len = range.to - at < BUFFER ? (size_t)(range.to - at) : BUFFER;
        if (pread(fd, j->buffer, len, (off_t)at) != (ssize_t)len)
            return false;
        *sum += receipt_sum(at, (struct bytes){j->buffer, len});
        at += len;
    }
    return true;
}

static bool sum_file(struct restore_journal *j, int dir, const char *name, const struct stat *st)
{
    if (j->summed.st_nlink > 1 && j->summed.st_dev == st->st_dev && j->summed.st_ino == st->st_ino)
        return true;
    int fd = openat(dir, name, O_RDONLY | O_NOATIME | OPEN_FLAGS);
    if (fd < 0)
        fd = openat(dir, name, O_RDONLY | OPEN_FLAGS);
    const bool good = fd >= 0 && sum_range(j, fd, (struct span){0, (uint64_t)st->st_size}, &j->sum);
    if (fd >= 0)
        close(fd);
    j->summed = good ? *st : (struct stat){0};
    return good;
}

enum arrival restore_journal_check(struct restore_journal *j, const struct receipt *record, int dir,
                                   const char *name, const struct stat *st)
{
    if (restore_journal_metadata(dir, name, st) != record->metadata)
        return ARRIVAL_CHANGED;
    if (!S_ISREG(st->st_mode) || (sum_file(j, dir, name, st) && j->sum == record->contents))
        return ARRIVAL_INTACT; /* AV1 */
    return !record->ctime || record->ctime == restore_journal_ctime(st) ? ARRIVAL_LOST
                                                                        : ARRIVAL_CHANGED;
}

/* --- a large file that has arrived in part --- */

void restore_journal_part_name(const struct restore_journal *j, uint64_t key,
                               char out[RESTORE_JOURNAL_NAME_MAX])
{
    snprintf(out, RESTORE_JOURNAL_NAME_MAX, RESTORE_PREFIX "part-%016llx-%016llx",
             (unsigned long long)j->id, (unsigned long long)key);
}

bool restore_journal_is_stale_part(const struct restore_journal *j, const char *name)
{
    char last[RESTORE_JOURNAL_NAME_MAX];
    restore_journal_part_name(j, j->earlier.range_count ? j->earlier.ranges[0].key : 0, last);
    return strncmp(name, last, (size_t)(strrchr(last, '-') - last)) == 0 && strcmp(name, last) != 0;
}

uint32_t restore_journal_check_part(struct restore_journal *j, const struct receipt *wanted, int fd,
                                    uint64_t size)
{
    const struct receipt *ranges = j->earlier.ranges;
    struct stat st;
    uint32_t count = 0;
    if (!j->earlier.range_count || ranges[0].key != wanted->key ||
        ranges[0].version != wanted->version || !is_credible(fd, &st) ||
        (uint64_t)st.st_size != size)
        return 0;
    for (uint64_t sum; count < j->earlier.range_count && ranges[count].range.to <= size &&
                       sum_range(j, fd, ranges[count].range, &sum) &&
                       sum == ranges[count].contents;) /* AV1 */
        count++;
    return count;
}
