/* SPDX-License-Identifier: MIT
 *
 * apart_names.c: under which name programs here found an inode. What is written to a file, or
 * changed of its attributes, comes without a name; but a version that is to lie beside the file
 * needs one, and so do people who are told of it. A file that a program has open has been looked up
 * before, and its name is mostly still here: there is room for 16,384.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/dir.h"

#define PLACES 16384u /* a power of two */

struct apart_name {
    uint64_t ino, dir;
    uint32_t len;
    uint8_t name[FS_NAME_MAX];
};

static struct apart_name **place_of(const struct apart_agent *a, uint64_t ino)
{
    return &a->names[checksum64(&ino, sizeof ino, 0) & (PLACES - 1)];
}

static void note(struct apart_agent *a, uint64_t ino, uint64_t dir, struct bytes name)
{
    struct apart_name **place;
    if (!ino || !name.len || name.len > FS_NAME_MAX || name_is_dot(name) || name_is_up(name))
        return;
    if (!a->names)
        a->names = zarray(PLACES, sizeof *a->names);
    place = place_of(a, ino);
    struct apart_name *one =
        allocated(realloc(*place, offsetof(struct apart_name, name) + name.len));
    one->ino = ino;
    one->dir = dir;
    one->len = (uint32_t)name.len;
    memcpy(one->name, name.data, name.len);
    *place = one;
}

void names_learn(struct apart_agent *a, const struct request *request)
{
    const struct fs_op *op = &request->op;
    if (request->err != OK || op->txn)
        return;
    switch (op->code) {
    case FS_LOOKUP:
    case FS_MKNOD:
        note(a, request->result.attr.ino, op->ino, op->name);
        break;
    case FS_LINK:
        note(a, op->ino, op->ino2, op->name2);
        break;
    case FS_RENAME:
        note(a, request->result.attr.ino, op->ino2, op->name2);
        break;
    default:
        break;
    }
}

void names_tell(const struct apart_agent *a, struct fs_op *op)
{
    const struct apart_name *one = a->names ? *place_of(a, op->ino) : NULL;
    if (!is_of_inode(op) || !one || one->ino != op->ino)
        return;
    op->ino2 = one->dir;
    op->name2 = (struct bytes){one->name, one->len};
}

void names_drop(struct apart_agent *a)
{
    for (uint32_t i = 0; a->names && i < PLACES; i++)
        free(a->names[i]);
    free(a->names);
    a->names = NULL;
}
