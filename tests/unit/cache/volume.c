/* SPDX-License-Identifier: MIT
 *
 * volume.c: see volume.h.
 */
#include "volume.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"

static void stamp_blocks(struct file *file, uint64_t from, uint64_t to, uint64_t stamp)
{
    for (uint64_t block = from / FILE_BLOCK; from < to && block * FILE_BLOCK < to; block++)
        file->stamps[block] = stamp;
}

static void zero(struct file *file, uint64_t from, uint64_t to, uint64_t stamp)
{
    memset(file->data + from, 0, to - from);
    for (uint64_t block = from / FILE_BLOCK; from < to && block * FILE_BLOCK < to; block++) {
        bool whole =
            block * FILE_BLOCK >= from && ((block + 1) * FILE_BLOCK <= to || to == file->attr.size);
        file->stamps[block] = whole || !file->stamps[block] ? 0 : stamp;
    }
}

void file_change(struct file *file, const struct fs_op *op, uint64_t stamp)
{
    struct fs_attr *attr = &file->attr;
    if (op->code == FS_WRITE) {
        uint64_t at = op->flags & FS_WRITE_APPEND ? attr->size : op->offset;
        INVARIANT(at + op->value.len <= FILE_MOST);
        memcpy(file->data + at, op->value.data, op->value.len);
        stamp_blocks(file, at, at + op->value.len, stamp);
        attr->size = at + op->value.len > attr->size ? at + op->value.len : attr->size;
    } else if (op->code == FS_FALLOCATE && op->offset < attr->size) {
        uint64_t end = op->offset + op->length;
        zero(file, op->offset, end < attr->size ? end : attr->size, stamp);
    } else if (op->code == FS_SETATTR && (op->set & FS_SET_SIZE)) {
        if (op->attr.size < attr->size)
            zero(file, op->attr.size, attr->size, stamp);
        attr->size = op->attr.size;
    }
    attr->ctime = op->now ? op->now : attr->ctime + 1;
    if (op->code != FS_SETATTR || (op->set & FS_SET_SIZE))
        attr->mtime = attr->ctime;
}

void file_copy(struct file *to, const struct file *from)
{
    memcpy(to->data, from->data, to->attr.size > from->attr.size ? to->attr.size : from->attr.size);
    memcpy(to->stamps, from->stamps, sizeof to->stamps);
    to->attr = from->attr;
}

static void list_blocks(const struct file *file, struct request *request)
{
    size_t size = FILE_BLOCKS * 20;
    uint8_t *entries = arena_alloc(&request->ws.arena, size);
    struct cursor c = cursor_over(entries, size);
    for (uint64_t block = request->op.offset; block < FILE_BLOCKS; block++) {
        if (!file->stamps[block])
            continue;
        put_u64(&c, block);
        put_u32(&c, UINT32_MAX);
        put_u64(&c, file->stamps[block]);
    }
    request->result.value = (struct bytes){entries, size - cursor_left(&c)};
}

static enum err use_file(struct volume *volume, struct file *file, struct request *request)
{
    const struct fs_op *op = &request->op;
    uint64_t left = file->attr.size > op->offset ? file->attr.size - op->offset : 0;
    if (op->code == FS_SEEK) {
        list_blocks(file, request);
        return OK;
    }
    if (op->code == FS_WRITE && volume->refuses_writes)
        return volume->refuses_writes;
    if (op->code == FS_READ && left) {
        request->result.length = op->length < left ? op->length : left;
        memcpy(request->into, file->data + op->offset, request->result.length);
        volume->downloaded += request->result.length;
    } else if (!fs_only_reads(op)) {
        struct fs_op timed = *op;
        timed.now = volume->own_clock ? 0 : op->now;
        file_change(file, &timed, ++volume->clock);
        request->result.length = op->value.len;
        volume->uploaded += op->value.len;
    }
    request->result.attr = file->attr;
    request->keep_ns = op->txn ? 0 : UINT64_C(1000000000);
    return OK;
}

static enum err carry_out(struct volume *volume, struct request *request)
{
    const struct fs_op *op = &request->op;
    request->result = (struct fs_result){0};
    if (op->code == FS_BEGIN) {
        file_copy(&volume->working, &volume->committed);
        volume->base_ctime = volume->committed.attr.ctime;
        volume->txn = op->txn;
        return OK;
    }
    if (op->txn && op->txn != volume->txn)
        return ERR_SNAPSHOT_GONE;
    if (op->code == FS_COMMIT && volume->committed.attr.ctime != volume->base_ctime)
        return ERR_ABORTED;
    if (op->code == FS_COMMIT)
        file_copy(&volume->committed, &volume->working);
    if (op->code != FS_COMMIT && op->code != FS_ROLLBACK)
        return use_file(volume, op->txn ? &volume->working : &volume->committed, request);
    volume->txn = 0;
    return OK;
}

/* The last request first. */
static void answer_later(struct env_timer *timer)
{
    struct volume *volume = OWNER(timer, struct volume, timer);
    while (volume->later) {
        struct request *request = volume->later;
        volume->later = request->next;
        request->err = carry_out(volume, request);
        request->done(request);
    }
}

static bool execute(struct executor *executor, struct request *request)
{
    struct volume *volume = OWNER(executor, struct volume, executor);
    if (!request->op.txn && chance_coin(&volume->chance)) {
        request->err = carry_out(volume, request);
        return true;
    }
    request->next = volume->later;
    volume->later = request;
    volume->env->ops->timer_start(volume->env, &volume->timer, 0);
    return false;
}

static const struct executor_ops volume_ops = {.execute = execute};

struct volume *volume_new(struct env *env, uint64_t seed)
{
    struct volume *volume = zalloc(sizeof *volume);
    volume->executor.ops = &volume_ops;
    volume->env = env;
    chance_seed(&volume->chance, seed);
    volume->timer.fire = answer_later;
    volume->committed.attr = (struct fs_attr){.ino = FILE_INO, .mode = FS_REG | 0644, .nlink = 1};
    return volume;
}

void volume_free(struct volume *volume)
{
    INVARIANT(!volume->later);
    volume->env->ops->timer_stop(volume->env, &volume->timer);
    free(volume);
}
