/* SPDX-License-Identifier: MIT
 *
 * pair.c: the versions of a file that two machines changed. The list names the one from which both
 * began, or else the state of the volume that the machine had seen when it was cut off. An earlier
 * snapshot will not do: lines that were added since, and that one side deleted, would come back.
 *
 * What is merged takes the place of both in one transaction, or else as editors save a file, and
 * first looks whether they are what was merged: that may have taken a person an hour.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/conflicts/conflicts.h"
#include "core/base/assert.h"

static struct request *prepare(struct conflicts *c, enum fs_code code, uint64_t ino, uint64_t txn)
{
    struct request *request = errand_request(c->errand);
    request->op.code = code;
    request->op.ino = ino;
    request->op.txn = txn;
    return request;
}

static struct fs_op *ask(struct conflicts *c, enum fs_code code, uint64_t ino, uint64_t txn)
{
    return &prepare(c, code, ino, txn)->op;
}

/* That nobody else uses. */
static uint64_t new_txn(void)
{
    uint64_t number = 0;
    INVARIANT(getrandom(&number, sizeof number, 0) == sizeof number);
    return number >> 1 | 1;
}

/* --- the state before --- */

static void close_state(struct conflicts *c)
{
    if (c->state) {
        ask(c, FS_ROLLBACK, 0, c->state_txn);
        errand_do(c->errand);
    }
    c->state = 0;
}

/* False: nobody has it any more. */
static bool open_state(struct conflicts *c, uint64_t state)
{
    if (!state || c->state == state)
        return state != 0;
    close_state(c);
    c->state_txn = new_txn();
    struct fs_op *op = ask(c, FS_BEGIN, 0, c->state_txn);
    op->flags = FS_BEGIN_AT;
    op->state_time = state;
    if (errand_do(c->errand) != OK)
        return false;
    c->state = state;
    return true;
}

/* --- reading --- */

static enum err read_file(struct conflicts *c, uint64_t ino, uint64_t txn, struct text *out)
{
    text_clear(out);
    ask(c, FS_GETATTR, ino, txn);
    enum err err = errand_do(c->errand);
    const struct fs_attr attr = errand_result(c->errand)->attr;
    if (err == OK && S_ISDIR(attr.mode))
        return ERR_ISDIR;
    if (err != OK || !S_ISREG(attr.mode))
        return err == OK || err == ERR_STALE ? ERR_NOENT : err;
    if (attr.size > MERGE_BYTES_MOST)
        return ERR_FBIG;
    uint8_t *part = zalloc(FS_IO_MAX);
    uint64_t length = 1;
    for (uint64_t at = 0; err == OK && length && at < attr.size; at += length) {
        struct request *request = prepare(c, FS_READ, ino, txn);
        request->op.offset = at;
        request->op.length = attr.size - at < FS_IO_MAX ? attr.size - at : FS_IO_MAX;
        request->into = part;
        err = errand_do(c->errand);
        length = errand_result(c->errand)->length;
        if (err == OK)
            text_add_bytes(out, part, length);
    }
    free(part);
    return err;
}

/* The inode may be a new one: programs save a file by putting another in its place. */
static bool read_before(struct conflicts *c, const struct conflict *one, struct pair *v)
{
    struct text *before = &v->texts[MERGED_BEFORE];
    if (one->began && one->began < 2 * APART_INO) /* no time is that early */
        return read_file(c, one->began, 0, before) == OK;
    if (!open_state(c, one->began))
        return false;
    if (read_file(c, v->named, c->state_txn, before) == OK ||
        read_file(c, v->beside, c->state_txn, before) == OK)
        return true;
    ask(c, FS_LOOKUP, one->dir, c->state_txn)->name = v->name;
    return errand_do(c->errand) == OK &&
           read_file(c, errand_result(c->errand)->attr.ino, c->state_txn, before) == OK;
}

static enum err look_up(struct conflicts *c, uint64_t dir, struct bytes name, uint64_t *ino)
{
    ask(c, FS_LOOKUP, dir, 0)->name = name;
    enum err err = errand_do(c->errand);
    *ino = errand_result(c->errand)->attr.ino;
    return err == ERR_STALE ? ERR_NOENT : err;
}

enum err pair_read(struct conflicts *c, const struct conflict *one, struct pair *out)
{
    *out = (struct pair){.name = bytes_from(one->first ? one->first : "")};
    enum err err =
        one->first ? look_up(c, one->dir, bytes_from(one->name), &out->beside) : ERR_NOENT;
    if (err == OK && out->beside != one->ino)
        err = ERR_NOENT;
    if (err == OK)
        err = look_up(c, one->dir, out->name, &out->named);
    if (err == OK)
        err = read_file(c, out->named, 0, &out->texts[MERGED_NAMED]);
    if (err == OK)
        err = read_file(c, out->beside, 0, &out->texts[MERGED_BESIDE]);
    if (err == OK)
        out->known = read_before(c, one, out);
    if (!out->known) /* a part may have been read */
        text_clear(&out->texts[MERGED_BEFORE]);
    return err;
}

void pair_free(struct pair *pair)
{
    for (size_t i = 0; i < sizeof pair->texts / sizeof *pair->texts; i++)
        text_free(&pair->texts[i]);
}

/* --- replacing --- */

static enum err is_as_read(struct conflicts *c, uint64_t ino, uint64_t txn, const struct text *read)
{
    struct text now = {0};
    enum err err = read_file(c, ino, txn, &now);
    if (err == OK && (now.len != read->len || (now.len && memcmp(now.data, read->data, now.len))))
        err = ERR_ABORTED;
    text_free(&now);
    return err == ERR_NOENT || err == ERR_FBIG ? ERR_ABORTED : err;
}

static enum err write_file(struct conflicts *c, uint64_t ino, uint64_t txn, struct bytes bytes)
{
    struct fs_op *op = ask(c, FS_SETATTR, ino, txn);
    op->set = FS_SET_SIZE;
    enum err err = errand_do(c->errand);
    while (err == OK && bytes.len) {
        size_t length = bytes.len < FS_IO_MAX ? bytes.len : FS_IO_MAX;
        op = ask(c, FS_WRITE, ino, txn);
        op->flags = FS_WRITE_APPEND;
        op->value = (struct bytes){bytes.data, length};
        err = errand_do(c->errand);
        bytes = (struct bytes){bytes.data + length, bytes.len - length};
    }
    return err;
}

/* Are both what was merged? */
static enum err look_again(struct conflicts *c, const struct pair *v, uint64_t txn)
{
    enum err err = is_as_read(c, v->named, txn, &v->texts[MERGED_NAMED]);
    return err == OK ? is_as_read(c, v->beside, txn, &v->texts[MERGED_BESIDE]) : err;
}

static enum err replace(struct conflicts *c, const struct pair *v, struct bytes merged,
                        uint64_t txn)
{
    enum err err = look_again(c, v, txn);
    return err == OK ? write_file(c, v->named, txn, merged) : err;
}

static enum err remove_name(struct conflicts *c, uint64_t dir, const char *name, uint64_t txn)
{
    ask(c, FS_UNLINK, dir, txn)->name = bytes_from(name);
    return errand_do(c->errand);
}

/* Access control lists are among them. The mode follows from those, so they come last. */
static enum err copy_attributes(struct conflicts *c, uint64_t from, uint64_t to)
{
    static const uint8_t no_list[] = {2, 0, 0, 0}; /* takes away what the directory has given */
    struct text names = {0}, value = {0};
    struct fs_op *op = ask(c, FS_SETXATTR, to, 0);
    op->name = bytes_from("system.posix_acl_access");
    op->value = (struct bytes){no_list, sizeof no_list};
    enum err err = errand_do(c->errand);
    ask(c, FS_LISTXATTR, from, 0);
    if (err == OK && (err = errand_do(c->errand)) == OK)
        text_add_bytes(&names, errand_result(c->errand)->value.data,
                       errand_result(c->errand)->value.len);
    for (size_t at = 0; err == OK && at < names.len; at += strlen(names.data + at) + 1) {
        if (!strcmp(names.data + at, "security.capability")) /* as with any write */
            continue;
        ask(c, FS_GETXATTR, from, 0)->name = bytes_from(names.data + at);
        if ((err = errand_do(c->errand)) != OK)
            break;
        text_clear(&value);
        text_add_bytes(&value, errand_result(c->errand)->value.data,
                       errand_result(c->errand)->value.len);
        op = ask(c, FS_SETXATTR, to, 0);
        op->name = bytes_from(names.data + at);
        op->value = (struct bytes){(const uint8_t *)text_string(&value), value.len};
        err = errand_do(c->errand);
    }
    text_free(&names);
    text_free(&value);
    return err;
}

/* PERM: the caller cannot give it that owner, and nobody else shall become the owner. */
static enum err copy_rights(struct conflicts *c, uint64_t from, uint64_t to)
{
    ask(c, FS_GETATTR, from, 0);
    enum err err = errand_do(c->errand);
    const struct fs_attr like = errand_result(c->errand)->attr;
    if (err == OK)
        err = copy_attributes(c, from, to);
    if (err != OK)
        return err;
    struct fs_op *op = ask(c, FS_SETATTR, to, 0);
    op->set = FS_SET_UID | FS_SET_GID | FS_SET_MODE;
    op->attr = like;
    return errand_do(c->errand);
}

/* Private, until it has the file's rights. */
static enum err make_draft(struct conflicts *c, uint64_t dir, const char *name, uint64_t *ino)
{
    struct fs_op *op = ask(c, FS_MKNOD, dir, 0);
    op->name = bytes_from(name);
    op->mode = S_IFREG | 0600;
    enum err err = errand_do(c->errand);
    *ino = err == OK ? errand_result(c->errand)->attr.ino : 0;
    return err;
}

/* A new file could not have its other names, or its owner. */
static bool must_stay(struct conflicts *c, uint64_t ino)
{
    ask(c, FS_GETATTR, ino, 0);
    const struct fs_attr *attr =
        errand_do(c->errand) == OK ? &errand_result(c->errand)->attr : NULL;
    return attr && (attr->nlink > 1 || (geteuid() != 0 && attr->uid != geteuid()));
}

/* Where there are no transactions: as editors save a file. */
static enum err replace_by_name(struct conflicts *c, const struct conflict *one,
                                const struct pair *v, struct bytes merged)
{
    char draft[40];
    uint64_t ino = 0;
    snprintf(draft, sizeof draft, ".merged-%016llx", (unsigned long long)new_txn());
    if (must_stay(c, v->named)) {
        enum err written = replace(c, v, merged, 0);
        return written == OK ? remove_name(c, one->dir, one->name, 0) : written;
    }
    enum err err = make_draft(c, one->dir, draft, &ino);
    if (err == OK)
        err = write_file(c, ino, 0, merged);
    if (err == OK)
        err = copy_rights(c, v->named, ino);
    if (err == OK)
        err = look_again(c, v, 0);
    if (err == OK) {
        struct fs_op *op = ask(c, FS_RENAME, one->dir, 0);
        op->name = bytes_from(draft);
        op->ino2 = one->dir;
        op->name2 = v->name;
        err = errand_do(c->errand);
    }
    if (err == OK)
        return remove_name(c, one->dir, one->name, 0);
    if (ino)
        remove_name(c, one->dir, draft, 0);
    return err;
}

enum err pair_replace(struct conflicts *c, const struct conflict *one, const struct pair *pair,
                      struct bytes merged)
{
    uint64_t txn = new_txn();
    ask(c, FS_BEGIN, 0, txn);
    enum err err = errand_do(c->errand);
    if (err == ERR_NOTSUP)
        return replace_by_name(c, one, pair, merged);
    if (err != OK)
        return err;
    err = replace(c, pair, merged, txn);
    if (err == OK)
        err = remove_name(c, one->dir, one->name, txn);
    ask(c, err == OK ? FS_COMMIT : FS_ROLLBACK, 0, txn);
    enum err ended = errand_do(c->errand);
    if (err == OK)
        err = ended;
    return err == ERR_SNAPSHOT_GONE ? ERR_ABORTED : err;
}
