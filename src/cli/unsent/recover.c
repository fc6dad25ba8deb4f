/* SPDX-License-Identifier: MIT
 *
 * recover.c: writes a set of unsent changes into a new directory. The volume is only read.
 *
 *     DIR/files/PATH   each written file: what the volume has now, with the writes on top
 *     DIR/changes      every change in order, one JSON object on each line
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/unsent/unsent.h"
#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/fs/inode.h"
#include "io/json_name.h"
#include "io/nofollow.h"
#include "io/os/volume_inode.h"

/* --- files. Each of these returns false with errno. --- */

static bool write_at(int fd, struct bytes data, uint64_t offset)
{
    for (size_t done = 0; done < data.len;) {
        ssize_t wrote = pwrite(fd, data.data + done, data.len - done, (off_t)(offset + done));
        if (wrote <= 0)
            return false;
        done += (size_t)wrote;
    }
    return true;
}

/* Holes stay holes. */
static bool copy_data(int from, int to)
{
    uint8_t buffer[1u << 17];
    for (off_t at = 0; (at = lseek(from, at, SEEK_DATA)) >= 0;) {
        ssize_t got = pread(from, buffer, sizeof buffer, at);
        if (got <= 0)
            return got == 0;
        if (!write_at(to, (struct bytes){buffer, (size_t)got}, (uint64_t)at))
            return false;
        at += got;
    }
    return errno == ENXIO;
}

static bool copy_base(const struct set *set, const struct set_inode *inode, int to, uint64_t *size)
{
    char path[2 * HOME_PATH_MAX];
    struct stat st = {0};
    snprintf(path, sizeof path, "%s/%s", set->mount, inode->now);
    int from = open_named(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0);
    if (from < 0)
        return false;
    errno = ESTALE;
    bool copied = volume_fstat(from, &st) == 0 && st.st_ino == inode->ino && copy_data(from, to);
    *size = (uint64_t)st.st_size;
    close(from);
    return copied;
}

static uint64_t offset_of(const struct set_change *change)
{
    const struct fs_op *op = &change->op;
    return op->flags & FS_WRITE_APPEND ? change->kept.change.size_after - op->value.len
                                       : op->offset;
}

static bool allocate(const struct set_change *change, int fd)
{
    const struct fs_op *op = &change->op;
    const bool zeroes = op->flags & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE);
    return ftruncate(fd, (off_t)change->kept.change.size_after) == 0 &&
           (!zeroes || fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)op->offset,
                                 (off_t)op->length) == 0);
}

static bool apply(const struct set_change *change, int fd)
{
    const bool writes = change->op.code == FS_WRITE;
    if (change->op.code == FS_FALLOCATE)
        return allocate(change, fd);
    if (!writes && !(change->op.set & FS_SET_SIZE))
        return true;
    const bool has_size = !writes || change->kept.change.size_after; /* a mapping's page has none */
    return (!has_size || ftruncate(fd, (off_t)change->kept.change.size_after) == 0) &&
           (!writes || write_at(fd, change->op.value, offset_of(change)));
}

/* --- gaps: bytes that only a lost history had, or that a program has skipped --- */

struct span {
    uint64_t from, to;
};

static int by_start(const void *a, const void *b)
{
    const struct span *x = a, *y = b;
    return x->from < y->from ? -1 : x->from > y->from;
}

/* The bytes whose contents the change decides. */
static struct span span_of(const struct set_change *change)
{
    if (change->op.code == FS_WRITE)
        return (struct span){offset_of(change), offset_of(change) + change->op.value.len};
    if (change->op.set & FS_SET_SIZE)
        return (struct span){change->op.attr.size, UINT64_MAX};
    return (struct span){0, 0};
}

/* `whole`: from the end of the volume's file to the end of the recovered one. */
static void warn_of_gaps(const struct set *set, uint64_t ino, const char *path, struct span whole)
{
    struct span *spans = zarray(set->count + 1, sizeof *spans);
    uint64_t missing = 0, first = 0, at = whole.from;
    size_t count = 0;
    for (uint32_t i = 0; i < set->count; i++)
        if (set_subject(&set->changes[i]) == ino)
            spans[count++] = span_of(&set->changes[i]);
    spans[count++] = (struct span){whole.to, UINT64_MAX};
    qsort(spans, count, sizeof *spans, by_start);
    for (size_t i = 0; i < count; i++) {
        if (spans[i].from > at) {
            first = missing ? first : at;
            missing += spans[i].from - at;
        }
        at = spans[i].to > at ? spans[i].to : at;
    }
    free(spans);
    if (missing)
        (void)complain("%s has gaps: %" PRIu64 " bytes, the first at offset %" PRIu64
                       ", are zeros, because neither the volume nor these changes have them",
                       path, missing, first);
}

/* --- a file --- */

/* Two files may have had the same name in turn. */
static int create(int files, uint64_t ino, char path[HOME_PATH_MAX])
{
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    for (char *slash = path; (slash = strchr(slash, '/')); *slash++ = '/') {
        *slash = 0;
        mkdirat(files, path, 0700);
    }
    int fd = openat(files, path, flags, 0600);
    if (fd >= 0)
        return fd;
    snprintf(path, HOME_PATH_MAX, "inode-%" PRIu64, ino);
    return openat(files, path, flags, 0600);
}

static int recover_file(const struct set *set, const struct set_inode *inode, int files)
{
    char path[HOME_PATH_MAX];
    set_path(set, inode->ino, path);
    int fd = create(files, inode->ino, path);
    uint64_t base_size = 0;
    struct stat st = {0};
    bool good = fd >= 0 && (!inode->now || copy_base(set, inode, fd, &base_size));
    for (uint32_t i = 0; i < set->count && good; i++)
        good = set_subject(&set->changes[i]) != inode->ino || apply(&set->changes[i], fd);
    good = good && fsync(fd) == 0 && fstat(fd, &st) == 0;
    if ((fd >= 0 && close(fd) != 0) || !good)
        return complain("cannot recover %s: %s", path, open_error(errno));
    if (inode->gone)
        printf("%s %s, so it has only the unsent writes\n", path,
               inode->former_parent ? "is not in the volume under this name"
                                    : "was deleted in the volume");
    if (!inode->created && (inode->now || inode->gone))
        warn_of_gaps(set, inode->ino, path, (struct span){base_size, (uint64_t)st.st_size});
    if (inode->now || inode->created || inode->gone)
        return EXIT_DONE;
    return complain(
        "%s has only the unsent writes, with holes between: %s", path,
        set->mount[0]
            ? "it was not found in time, or a directory is unreadable. Look for it with find -inum"
            : "mount the volume for the rest of it");
}

/* Of the files that had one name in turn, the last is the one that a program saved: it comes first,
 * and so gets the name. */
static bool recover_files(const struct set *set, int files)
{
    const struct set_inode *all = set->inodes.entries;
    bool good = true;
    for (uint32_t i = set->count; i-- > 0;) {
        const struct set_inode *inode = set_inode_of(set, &set->changes[i]);
        if (inode->has_data && inode->named_by == &set->changes[i])
            good = recover_file(set, inode, files) == EXIT_DONE && good;
    }
    for (uint32_t i = 0; i < set->inodes.count; i++)
        if (all[i].has_data && !all[i].named_by)
            good = recover_file(set, &all[i], files) == EXIT_DONE && good;
    return good;
}

/* --- the list --- */

static void put_number(json_t *line, const char *key, uint64_t number)
{
    json_object_set_new(line, key, json_integer((json_int_t)number));
}

static void put_text(json_t *line, const char *key, struct bytes bytes, bool in_hex)
{
    struct text text = {0};
    for (size_t i = 0; i < bytes.len; i++)
        text_add(&text, in_hex ? "%02x" : "%c", bytes.data[i]);
    if (bytes.len)
        json_object_set_new(line, key, json_name(text_string(&text)));
    text_free(&text);
}

static void put_attributes(json_t *line, const struct fs_op *op)
{
    const bool makes = fs_makes_inode(op->code);
    if (makes || (op->set & FS_SET_MODE))
        put_number(line, "mode", makes ? op->mode & ~op->umask : op->attr.mode);
    if (makes || (op->set & FS_SET_UID))
        put_number(line, "uid", makes ? op->cred.uid : op->attr.uid);
    if (makes || (op->set & FS_SET_GID))
        put_number(line, "gid", makes ? op->cred.gid : op->attr.gid);
    if (op->set & FS_SET_SIZE)
        put_number(line, "size", op->attr.size);
    if (op->set & FS_SET_MTIME)
        put_number(line, "mtime_ns", (uint64_t)op->attr.mtime);
    if (op->rdev)
        put_number(line, "rdev", op->rdev);
}

static json_t *describe(const struct set *set, const struct set_change *change)
{
    const struct fs_op *op = &change->op;
    char path[HOME_PATH_MAX];
    set_path(set, op->ino, path);
    json_t *line =
        json_pack("{s:s, s:o}", "change", fs_code_name(op->code), "path", json_name(path));
    put_text(line, "name", op->name, false);
    if (op->name2.len) {
        set_path(set, op->ino2, path);
        json_object_set_new(line, "new_path", json_name(path));
        put_text(line, "new_name", op->name2, false);
    }
    if (op->code == FS_WRITE) {
        put_number(line, "offset", offset_of(change));
        put_number(line, "length", op->value.len);
    } else {
        put_text(line, op->code == FS_SYMLINK ? "target" : "hex", op->value,
                 op->code != FS_SYMLINK);
    }
    put_attributes(line, op);
    put_number(line, "inode", set_subject(change));
    put_number(line, "time_ns", (uint64_t)op->now);
    return line;
}

static bool write_list(const struct set *set, int top)
{
    int fd = create_anew(top, "changes", 0600);
    if (fd < 0)
        return false;
    FILE *list = allocated(fdopen(fd, "w"));
    bool good = true;
    for (uint32_t i = 0; i < set->count && good; i++) {
        json_t *line = describe(set, &set->changes[i]);
        good = json_dumpf(line, list, 0) == 0 && fputc('\n', list) != EOF;
        json_decref(line);
    }
    good = good && fflush(list) == 0 && fsync(fd) == 0 && fsync(top) == 0;
    return fclose(list) == 0 && good;
}

static int fill(const struct set *set, int top, const char *dir)
{
    int code = EXIT_DONE, files = -1;
    if (mkdirat(top, "files", 0700) == 0)
        files = openat(top, "files", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (files >= 0 && !recover_files(set, files))
        code = EXIT_FAILED;
    if (files < 0 || !write_list(set, top))
        code = complain("cannot write into %s: %s", dir, open_error(errno));
    if (files >= 0)
        close(files);
    return code;
}

int set_recover(const struct set *set, const char *dir)
{
    bool created = false;
    int top = open_named_directory(dir, &created);
    if (top < 0)
        return complain("cannot create %s: %s", dir, open_error(errno));
    int code = created ? fill(set, top, dir) : complain("%s exists; name a new directory", dir);
    close(top);
    return code;
}
