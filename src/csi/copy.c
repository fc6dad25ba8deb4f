/* SPDX-License-Identifier: MIT
 *
 * copy.c: see copy.h. A directory gets its attributes after its entries, so that they inherit no
 * default ACL or group, and change no time.
 */
#include "csi/copy.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "csi/claim.h"

#define LISTED 256u /* entries of one request */
/* What a copy takes beside the blocks of its files. */
#define NAME_BYTES  512u /* for an inode and its entry, without the name itself */
#define INDEX_PART  256u /* of the data */
#define WRITE_BYTES (UINT64_C(2) * FS_IO_MAX) /* a write needs room for its worst case */

struct pair {
    struct fs_attr from;
    uint64_t to;
};

struct link {
    uint64_t from, to;
};

struct copy {
    struct errand *from, *to;
    uint64_t txn;
    uint8_t *buffer;       /* FS_IO_MAX bytes */
    struct pair *unlisted; /* directories that are still empty */
    uint32_t unlisted_count, unlisted_room;
    void *links; /* of files with several names; a tree of tsearch(3) */
};

static enum err ask(struct copy *copy, struct fs_op op)
{
    op.txn = copy->txn;
    return claim_do(copy->from, &op, op.code == FS_READ ? copy->buffer : NULL);
}

static enum err change(struct copy *copy, struct fs_op op)
{
    INVARIANT(op.txn == 0);
    return claim_do(copy->to, &op, NULL);
}

/* --- one inode --- */

static enum err copy_range(struct copy *copy, const struct pair *file, uint64_t at, uint64_t end)
{
    while (at < end) {
        const uint64_t wanted = end - at < FS_IO_MAX ? end - at : FS_IO_MAX;
        enum err err = ask(
            copy,
            (struct fs_op){.code = FS_READ, .ino = file->from.ino, .offset = at, .length = wanted});
        const struct bytes data = {copy->buffer, errand_result(copy->from)->length};
        if (err == OK)
            err = change(copy, (struct fs_op){
                                   .code = FS_WRITE, .ino = file->to, .offset = at, .value = data});
        if (err != OK)
            return err;
        if (errand_result(copy->to)->length == 0)
            return ERR_IO;
        at += errand_result(copy->to)->length;
    }
    return OK;
}

static enum err seek(struct copy *copy, const struct pair *file, uint32_t whence, uint64_t *at)
{
    const enum err err =
        ask(copy,
            (struct fs_op){.code = FS_SEEK, .ino = file->from.ino, .offset = *at, .flags = whence});
    *at = err == OK ? errand_result(copy->from)->offset : file->from.size;
    return err == ERR_NXIO ? OK : err;
}

static enum err copy_data(struct copy *copy, const struct pair *file)
{
    const uint64_t size = file->from.size;
    enum err err = OK;
    if (size <= FS_IO_MAX && file->from.blocks * 512 >= size)
        return copy_range(copy, file, 0, size);
    for (uint64_t data = 0, hole; err == OK && data < size; data = hole) {
        err = seek(copy, file, SEEK_DATA, &data);
        hole = data;
        if (err == OK && data < size)
            err = seek(copy, file, SEEK_HOLE, &hole);
        if (err == OK)
            err = copy_range(copy, file, data, hole);
    }
    const struct fs_op extend = {
        .code = FS_SETATTR, .ino = file->to, .set = FS_SET_SIZE, .attr.size = size};
    return err == OK ? change(copy, extend) : err;
}

static enum err copy_xattrs(struct copy *copy, const struct pair *inode)
{
    enum err err = ask(copy, (struct fs_op){.code = FS_LISTXATTR, .ino = inode->from.ino});
    const struct bytes list = errand_result(copy->from)->value;
    if (err != OK || list.len == 0)
        return err;
    char *names = memcpy(zalloc(list.len + 1), list.data, list.len);
    for (const char *name = names; err == OK && name < names + list.len; name += strlen(name) + 1) {
        err = ask(copy, (struct fs_op){
                            .code = FS_GETXATTR, .ino = inode->from.ino, .name = bytes_from(name)});
        if (err == OK)
            err = change(copy, (struct fs_op){.code = FS_SETXATTR,
                                              .ino = inode->to,
                                              .name = bytes_from(name),
                                              .value = errand_result(copy->from)->value});
    }
    free(names);
    return err;
}

/* The owner first: changing it clears set-ID bits and file capabilities. */
static enum err copy_attributes(struct copy *copy, const struct pair *inode)
{
    struct fs_op op = {
        .code = FS_SETATTR, .ino = inode->to, .set = FS_SET_UID | FS_SET_GID, .attr = inode->from};
    op.attr.mode &= ~FS_TYPE;
    enum err err = op.attr.uid || op.attr.gid ? change(copy, op) : OK;
    if (err == OK)
        err = copy_xattrs(copy, inode);
    op.set = FS_SET_ATIME | FS_SET_MTIME | FS_SET_BTIME;
    if ((inode->from.mode & FS_TYPE) != FS_LNK)
        op.set |= FS_SET_MODE;
    if (inode->from.flags & FS_ATTR_SEALED)
        op.set |= FS_SET_SEALED;
    return err == OK ? change(copy, op) : err;
}

/* --- one name --- */

static enum err create(struct copy *copy, uint64_t dir, const struct fs_entry *entry, uint64_t *ino)
{
    const uint32_t type = entry->attr.mode & FS_TYPE;
    struct fs_op op = {.code = FS_MKNOD,
                       .ino = dir,
                       .name = entry->name,
                       .mode = type | 0600,
                       .rdev = entry->attr.rdev};
    enum err err = OK;
    if (type == FS_DIR) {
        op.code = FS_MKDIR;
        op.mode = 0700;
    } else if (type == FS_LNK) {
        err = ask(copy, (struct fs_op){.code = FS_READLINK, .ino = entry->attr.ino});
        op.code = FS_SYMLINK;
        op.value = errand_result(copy->from)->value;
    }
    if (err == OK)
        err = change(copy, op);
    *ino = errand_result(copy->to)->attr.ino;
    return err;
}

static int by_source(const void *a, const void *b)
{
    const uint64_t x = ((const struct link *)a)->from, y = ((const struct link *)b)->from;
    return (x > y) - (x < y);
}

static void note_link(struct copy *copy, const struct pair *file)
{
    struct link *link = zalloc(sizeof *link);
    *link = (struct link){file->from.ino, file->to};
    allocated(tsearch(link, &copy->links, by_source));
}

static void postpone(struct copy *copy, const struct pair *dir)
{
    copy->unlisted = grow(copy->unlisted, copy->unlisted_count, &copy->unlisted_room, sizeof *dir);
    copy->unlisted[copy->unlisted_count++] = *dir;
}

static enum err copy_entry(struct copy *copy, uint64_t dir, const struct fs_entry *entry)
{
    struct pair inode = {.from = entry->attr};
    const uint32_t type = entry->attr.mode & FS_TYPE;
    struct link *const *known =
        tfind(&(struct link){.from = entry->attr.ino}, &copy->links, by_source);
    if (known)
        return change(copy,
                      (struct fs_op){
                          .code = FS_LINK, .ino = (*known)->to, .ino2 = dir, .name2 = entry->name});
    enum err err = create(copy, dir, entry, &inode.to);
    if (err != OK)
        return err;
    if (type == FS_DIR) {
        postpone(copy, &inode);
        return OK;
    }
    if (entry->attr.nlink > 1)
        note_link(copy, &inode);
    if (type == FS_REG)
        err = copy_data(copy, &inode);
    return err == OK ? copy_attributes(copy, &inode) : err;
}

/* --- directories --- */

/* The listing is copied, because the next request frees it. */
static enum err copy_listed(struct copy *copy, uint64_t dir, uint64_t *cookie)
{
    const struct fs_result *listing = errand_result(copy->from);
    const uint32_t count = listing->entry_count;
    struct arena arena;
    enum err err = OK;
    arena_init(&arena);
    struct fs_entry *entries = ARENA_ARRAY(&arena, struct fs_entry, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        entries[i] = listing->entries[i];
        entries[i].name.data = arena_copy(&arena, entries[i].name.data, entries[i].name.len);
        *cookie = entries[i].cookie;
    }
    for (uint32_t i = 0; err == OK && i < count; i++)
        if (!name_is_dot(entries[i].name) && !name_is_up(entries[i].name))
            err = copy_entry(copy, dir, &entries[i]);
    arena_free(&arena);
    return err;
}

static enum err list(struct copy *copy, uint64_t dir, uint64_t cookie)
{
    return ask(copy, (struct fs_op){.code = FS_READDIR,
                                    .ino = dir,
                                    .offset = cookie,
                                    .length = LISTED,
                                    .flags = FS_READDIR_PLUS});
}

static enum err copy_directory(struct copy *copy, struct pair dir)
{
    uint64_t cookie = 0;
    enum err err = OK;
    for (bool end = false; err == OK && !end;) {
        err = list(copy, dir.from.ino, cookie);
        end = errand_result(copy->from)->end;
        if (err == OK)
            err = copy_listed(copy, dir.to, &cookie);
    }
    return err == OK ? copy_attributes(copy, &dir) : err;
}

enum err snapshot_copy(struct errand *from, uint64_t state, struct errand *to)
{
    struct copy copy = {
        .from = from, .to = to, .txn = FS_TXN_SNAPSHOT | state, .buffer = zalloc(FS_IO_MAX)};
    enum err err = ask(&copy, (struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO});
    postpone(&copy, &(struct pair){errand_result(from)->attr, FS_ROOT_INO});
    while (err == OK && copy.unlisted_count)
        err = copy_directory(&copy, copy.unlisted[--copy.unlisted_count]);
    tdestroy(copy.links, free);
    free(copy.unlisted);
    free(copy.buffer);
    return err;
}

/* --- measuring --- */

/* Each hard link counts its share of the file. */
static uint64_t measure_entry(struct copy *copy, const struct fs_entry *entry)
{
    const struct fs_attr *attr = &entry->attr;
    if (name_is_dot(entry->name) || name_is_up(entry->name))
        return 0;
    if ((attr->mode & FS_TYPE) == FS_DIR)
        postpone(copy, &(struct pair){.from = *attr});
    const uint32_t type = attr->mode & FS_TYPE;
    const uint64_t data = type == FS_REG ? attr->blocks * 512 : type == FS_LNK ? attr->size : 0;
    return NAME_BYTES + entry->name.len +
           (data + data / INDEX_PART) / (attr->nlink ? attr->nlink : 1);
}

static enum err measure_directory(struct copy *copy, uint64_t dir, uint64_t *bytes)
{
    uint64_t cookie = 0;
    for (bool end = false; !end;) {
        const enum err err = list(copy, dir, cookie);
        const struct fs_result *listing = errand_result(copy->from);
        if (err != OK)
            return err;
        for (uint32_t i = 0; i < listing->entry_count; i++) {
            *bytes += measure_entry(copy, &listing->entries[i]);
            cookie = listing->entries[i].cookie;
        }
        end = listing->end;
    }
    return OK;
}

enum err snapshot_measure(struct errand *from, uint64_t state, uint64_t *bytes)
{
    struct copy copy = {.from = from, .txn = FS_TXN_SNAPSHOT | state};
    *bytes = WRITE_BYTES;
    enum err err = measure_directory(&copy, FS_ROOT_INO, bytes);
    while (err == OK && copy.unlisted_count)
        err = measure_directory(&copy, copy.unlisted[--copy.unlisted_count].from.ino, bytes);
    free(copy.unlisted);
    return err;
}
