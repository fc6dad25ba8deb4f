/* SPDX-License-Identifier: MIT
 *
 * op.c: operations of the file service on the wire.
 *
 * What decodes may be given to fs_apply as it is: fs_apply takes any numbers and answers for names
 * and values that are too long. Here only memory is bounded, and the inode number of what is to be
 * made stays behind: one who asks has none to give away.
 */
#include <string.h>

#include "core/fs/snapshots.h"
#include "core/fs/version.h"
#include "core/wire/private.h"

void wire_pack_attr(const struct fs_attr *attr, Pactfs__Wire__Attr *out)
{
    pactfs__wire__attr__init(out);
    out->ino = attr->ino;
    out->mode = attr->mode;
    out->uid = attr->uid;
    out->gid = attr->gid;
    out->nlink = attr->nlink;
    out->size = attr->size;
    out->blocks = attr->blocks;
    out->rdev = attr->rdev;
    out->atime = attr->atime;
    out->mtime = attr->mtime;
    out->ctime = attr->ctime;
    out->btime = attr->btime;
    out->flags = attr->flags;
    out->versioned = attr->version != 0;
    if (!out->versioned)
        return;
    out->version_lead = fs_version_lead(attr->version, attr->ctime);
    out->data_version_lead = fs_version_lead(attr->data_version, attr->mtime);
}

void wire_unpack_attr(const Pactfs__Wire__Attr *attr, struct fs_attr *out)
{
    if (!attr) {
        *out = (struct fs_attr){0};
        return;
    }
    *out = (struct fs_attr){
        .ino = attr->ino,
        .size = attr->size,
        .blocks = attr->blocks,
        .mode = attr->mode,
        .uid = attr->uid,
        .gid = attr->gid,
        .nlink = attr->nlink,
        .rdev = attr->rdev,
        .atime = attr->atime,
        .mtime = attr->mtime,
        .ctime = attr->ctime,
        .btime = attr->btime,
        .flags = attr->flags,
    };
    if (attr->versioned)
        out->version = fs_version_from_lead(attr->version_lead, attr->ctime);
    if (out->version)
        out->data_version = fs_version_from_lead(attr->data_version_lead, attr->mtime);
}

bool wire_attr_is_zero(const struct fs_attr *attr)
{
    static const struct fs_attr zero;
    STATIC_ASSERT(sizeof zero == 11 * 8 + 4 * 4, "no padding to compare");
    return memcmp(attr, &zero, sizeof zero) == 0;
}

static void pack_cred(const struct fs_cred *cred, Pactfs__Wire__Op *out)
{
    out->uid = cred->uid;
    out->gid = cred->gid;
    out->checked = cred->checked;
    out->cap_fsetid = cred->cap_fsetid;
    out->bound = cred->bound;
    out->restricted = cred->restricted;
    out->n_groups = cred->group_count;
    out->groups = (uint32_t *)(uintptr_t)cred->groups;
}

void wire_pack_lock(const struct lock *lock, Pactfs__Wire__Lock *out)
{
    pactfs__wire__lock__init(out);
    out->ino = lock->ino;
    out->owner = lock->owner;
    out->first = lock->first;
    out->last = lock->last;
    out->type = lock->type;
    out->whole = lock->whole;
    out->pid = lock->pid;
}

bool wire_unpack_lock(const Pactfs__Wire__Lock *lock, struct lock *out)
{
    *out = (struct lock){0};
    if (!lock)
        return true;
    if (lock->type > LOCK_EXCLUSIVE)
        return false;
    *out = (struct lock){.ino = lock->ino,
                         .owner = lock->owner,
                         .first = lock->first,
                         .last = lock->last,
                         .type = (enum lock_type)lock->type,
                         .whole = lock->whole != 0,
                         .pid = lock->pid};
    return lock_sound(out);
}

/* --- parameters that the releases send in fields which their operation has no other use for --- */

enum extra {
    EXTRA_NONE,
    EXTRA_VERSION,
    EXTRA_SEEK_VERSION,
    EXTRA_CHANGES,
    EXTRA_LOCK,
    EXTRA_LISTED
};

static enum extra extra_of(const struct fs_op *op)
{
    switch (op->code) {
    case FS_READ:
    case FS_WRITE:
    case FS_FALLOCATE:
    case FS_SETATTR:
    case FS_GETATTR:
        return EXTRA_VERSION;
    case FS_SEEK:
        if (op->flags == FS_SEEK_CHANGES)
            return EXTRA_CHANGES;
        return op->flags == FS_SEEK_VERSION ? EXTRA_SEEK_VERSION : EXTRA_VERSION;
    case FS_LOCK:
        return EXTRA_LOCK;
    case FS_READDIR:
        return op->ino == FS_VERSIONS_INO ? EXTRA_LISTED : EXTRA_NONE;
    default:
        return EXTRA_NONE;
    }
}

static void pack_extra(const struct fs_op *op, Pactfs__Wire__Op *out)
{
    switch (extra_of(op)) {
    case EXTRA_VERSION:
        out->offset2 = op->version.time;
        out->mask = op->version.node;
        break;
    case EXTRA_SEEK_VERSION:
        out->offset2 = op->version.time;
        out->offset = op->version.node;
        break;
    case EXTRA_CHANGES:
        out->mask = op->changes.kind;
        out->length = op->changes.nameless;
        out->offset = op->changes.since;
        out->offset2 = op->changes.block;
        break;
    case EXTRA_LOCK:
        out->offset2 = op->lock_number;
        break;
    case EXTRA_LISTED:
        out->offset2 = op->listed.limit;
        out->rdev = op->listed.until_ns;
        break;
    case EXTRA_NONE:
        out->offset2 = op->offset2;
    }
}

static void unpack_extra(const Pactfs__Wire__Op *op, struct fs_op *out)
{
    switch (extra_of(out)) {
    case EXTRA_VERSION:
        out->version = (struct stamp){op->offset2, op->mask};
        out->mask = 0;
        break;
    case EXTRA_SEEK_VERSION:
        out->version = (struct stamp){op->offset2, (uint32_t)op->offset};
        out->offset = 0;
        break;
    case EXTRA_CHANGES:
        out->changes = (struct fs_changes){op->mask, op->length == 1, op->offset, op->offset2};
        out->offset = out->length = out->mask = 0;
        break;
    case EXTRA_LOCK:
        out->lock_number = op->offset2;
        break;
    case EXTRA_LISTED:
        out->listed = (struct fs_listed){op->offset2, op->rdev};
        out->rdev = 0;
        break;
    case EXTRA_NONE:
        out->offset2 = op->offset2;
    }
}

/* --- the whole --- */

void wire_pack_op(const struct fs_op *op, struct arena *arena, Pactfs__Wire__Op *out)
{
    pactfs__wire__op__init(out);
    pack_cred(&op->cred, out);
    out->code = (uint32_t)op->code;
    out->now = op->now;
    out->ino = op->ino;
    out->ino2 = op->ino2;
    out->name = wire_binary(op->name);
    out->name2 = wire_binary(op->name2);
    if (op->code != FS_WRITE)
        out->value = wire_binary(op->value);
    out->offset = op->offset;
    out->length = op->length;
    out->rdev = op->rdev;
    out->mode = op->mode;
    out->umask = op->umask;
    out->mask = op->mask;
    out->flags = op->flags;
    out->set = op->set;
    if (op->code == FS_LOCK) {
        out->lock = arena_alloc(arena, sizeof *out->lock);
        wire_pack_lock(&op->lock, out->lock);
        out->lock->ino = 0;
    }
    out->handle = wire_pack_handle(&op->handle, arena);
    out->txn = op->txn;
    out->new_ino = op->new_ino;
    out->life = op->life;
    pack_extra(op, out);
    if (wire_attr_is_zero(&op->attr))
        return;
    out->attr = arena_alloc(arena, sizeof *out->attr);
    wire_pack_attr(&op->attr, out->attr);
}

/* The value of a write is the payload, of anything else it is in the head. */
static bool unpack_value(const Pactfs__Wire__Op *op, struct bytes payload, struct fs_op *out)
{
    if (op->code == FS_WRITE) {
        out->value = payload;
        return op->value.len == 0 && payload.len <= FS_IO_MAX;
    }
    out->value = wire_bytes(op->value);
    return op->value.len <= FS_XATTR_MAX && payload.len == 0;
}

bool wire_unpack_op(const Pactfs__Wire__Op *op, struct bytes payload, struct fs_op *out)
{
    if (op->code == 0 || op->code >= FS_CODE_COUNT || op->n_groups > WIRE_GROUPS_MAX ||
        op->name.len > WIRE_NAME_MAX || op->name2.len > WIRE_NAME_MAX)
        return false;
    *out = (struct fs_op){.code = (enum fs_code)op->code};
    out->cred = (struct fs_cred){
        .uid = op->uid,
        .gid = op->gid,
        .groups = op->n_groups ? op->groups : NULL,
        .group_count = (uint32_t)op->n_groups,
        .checked = op->checked != 0,
        .cap_fsetid = op->cap_fsetid != 0,
        .bound = op->bound != 0,
        .restricted = op->restricted != 0,
    };
    out->now = op->now;
    out->ino = op->ino;
    out->ino2 = op->ino2;
    out->name = wire_bytes(op->name);
    out->name2 = wire_bytes(op->name2);
    out->offset = op->offset;
    out->length = op->length;
    out->rdev = op->rdev;
    out->mode = op->mode;
    out->umask = op->umask;
    out->mask = op->mask;
    out->flags = op->flags;
    out->set = op->set;
    out->txn = op->txn;
    out->new_ino = op->new_ino;
    out->life = op->life;
    unpack_extra(op, out);
    wire_unpack_attr(op->attr, &out->attr);
    if (op->code == FS_LOCK) {
        if (!wire_unpack_lock(op->lock, &out->lock))
            return false;
        out->lock.ino = op->ino;
    }
    return wire_unpack_handle(op->handle, &out->handle) && unpack_value(op, payload, out);
}
