/* SPDX-License-Identifier: MIT
 *
 * closed.c: see closed.h for the law.
 */
#include "core/fs/closed.h"

#include "core/fs/dir.h"

#define SAVED_MOST  2u /* versions that an editor makes of a new file before it renames it */
#define NUMBER_MOST (UINT64_C(1) << 48)

enum err closed_note(struct fs_call *call, struct inode *inode)
{
    const struct fs_op *op = call->op;
    struct inode_closed *closed = &inode->closed;
    uint64_t last = closed->number, began = op->length ? op->length - 1 : last;
    bool instead = !last && op->ino2 && op->ino2 != inode->ino; /* V3 */
    if (instead)
        last = op->base_version > began ? op->base_version : began;
    if (op->name.len > CLOSED_BY_MAX || name_valid(op->name) != OK || began > last ||
        (instead && last > NUMBER_MOST))
        return ERR_INVAL;
    *closed = (struct inode_closed){.number = last + 1,
                                    .began = began,
                                    .before = instead ? op->ino2 : 0,
                                    .at = op->now,
                                    .by = op->name};
    call->result->version_number = closed->number;
    return OK;
}

void closed_replaces(const struct fs_call *call, struct inode *moved, struct inode *other)
{
    struct inode_closed *closed = &moved->closed;
    uint64_t last = other->closed.number;
    if (!last || closed->number > SAVED_MOST || !inode_is_file(moved))
        return;
    *closed = (struct inode_closed){.number = (closed->number > last ? closed->number : last) + 1,
                                    .began = last,
                                    .before = other->ino,
                                    .at = call->op->now,
                                    .by = closed->by};
    if (other->nlink == 1)
        other->closed.next = moved->ino;
}

bool closed_number(struct bytes value, struct store_number *out)
{
    struct arena arena;
    struct inode inode;
    arena_init(&arena);
    bool is = inode_decode(&arena, 0, value, &inode) == OK && inode_is_file(&inode);
    if (is)
        *out = (struct store_number){inode.closed.number, inode.closed.next, !inode.nlink};
    arena_free(&arena);
    return is;
}
