/* SPDX-License-Identifier: MIT
 *
 * blocks.c: which blocks of a file hold data, and since when: what a backup copies of a large file
 * of which little has changed.
 */
#include "core/fs/data.h"
#include "core/fs/perm.h"

#define ENTRY 20u
#define MOST  (FS_XATTR_MAX / ENTRY) /* as long as a value may be */

static struct bytes encode(struct arena *arena, const struct ws_scan *scan)
{
    size_t len = (size_t)scan->count * ENTRY;
    uint8_t *out = arena_alloc(arena, len);
    struct cursor c = cursor_over(out, len);
    for (uint32_t i = 0; i < scan->count; i++) {
        put_u64(&c, scan->found[i].key.sub);
        put_u32(&c, scan->found[i].version.pages);
        put_u64(&c, scan->found[i].version.stamp.time);
    }
    return (struct bytes){out, len};
}

enum err fs_seek_blocks(struct fs_call *call)
{
    const struct fs_op *op = call->op;
    const uint64_t last = FS_FILE_MAX / BLOCK_SIZE;
    struct inode inode;
    struct ws_scan scan;
    enum err err = inode_get(call, op->ino, ERR_STALE, &inode);
    if (err == OK)
        err = data_has(&inode);
    if (err == OK)
        err = perm_use(call, &inode, PERM_R);
    if (err == OK && op->first_block > last)
        err = ERR_INVAL;
    if (err == OK)
        err =
            ws_scan(call->ws,
                    &(struct ws_range){OBJECT_BLOCK, op->ino, op->first_block, last, MOST}, &scan);
    if (err != OK)
        return err;
    call->result->value = encode(&call->ws->arena, &scan);
    call->result->next_block = scan.more && scan.count ? scan.found[scan.count - 1].key.sub + 1 : 0;
    return OK;
}
