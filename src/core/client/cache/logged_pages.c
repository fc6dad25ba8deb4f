/* SPDX-License-Identifier: MIT
 *
 * logged_pages.c: see logged_pages.h. A block has one place in the table, and displaces another.
 */
#include "core/client/cache/logged_pages.h"

#include "core/base/assert.h"
#include "core/client/direct/direct.h"
#include "core/client/remote_private.h"

#define BLOCKS    256u
#define LOGGED_NS UINT64_C(10000000000) /* LP1 */

struct logged_block {
    uint64_t ino, block;
    uint64_t order, since_ns; /* of the first of these writes */
    uint32_t pages;           /* bits */
};

struct logged_pages {
    uint32_t direct_least;
    struct logged_block blocks[BLOCKS];
};

void logged_pages_offered(struct remote *remote, const struct message *message)
{
    struct write_back *back = &remote->write_back;
    if (back->logged || !message->terms.direct_least)
        return;
    back->logged = zalloc(sizeof *back->logged);
    back->logged->direct_least = message->terms.direct_least;
}

static struct logged_block *place_of(const struct remote *remote, uint64_t ino, uint64_t block)
{
    uint64_t start = ino * UINT64_C(0x9e3779b97f4a7c15) >> 32;
    return &remote->write_back.logged->blocks[(start + block) % BLOCKS];
}

/* LP1, LP2 */
static uint32_t pages_of(const struct remote *remote, uint64_t ino, uint64_t block)
{
    const struct logged_block *known = place_of(remote, ino, block);
    bool counts = known->ino == ino && known->block == block &&
                  remote_now(remote) - known->since_ns < LOGGED_NS &&
                  cache_is_kept_since(&remote->leases.cache, ino, known->order);
    return counts ? known->pages : 0;
}

/* The bits of those of the file's pages [first, end) that are in the block. */
static uint32_t mask_in(uint64_t block, uint64_t first, uint64_t end)
{
    uint64_t base = block * BLOCK_PAGES;
    uint64_t from = first > base ? first : base;
    uint64_t to = end < base + BLOCK_PAGES ? end : base + BLOCK_PAGES;
    if (from >= to)
        return 0;
    return (uint32_t)((UINT64_C(1) << (to - base)) - (UINT64_C(1) << (from - base)));
}

/* The request is the write `op`, or its last part. */
static void note_write(struct remote *remote, const struct request *request, const struct fs_op *op,
                       uint64_t order)
{
    const uint64_t length = op->value.len;
    uint64_t from = op->flags & FS_WRITE_APPEND ? request->result.attr.size - length : op->offset;
    if ((op->flags & FS_WRITE_CHANGES) || !length ||
        request->result.length != request->op.value.len || from > FS_FILE_MAX)
        return;
    const uint64_t to = from + length;
    const bool large = request->op.value.len >= remote->write_back.logged->direct_least ||
                       direct_dirty_limit(remote, op);
    for (uint64_t block = from / (uint64_t)BLOCK_SIZE; block * (uint64_t)BLOCK_SIZE < to; block++) {
        struct logged_block *known = place_of(remote, op->ino, block);
        uint32_t written = mask_in(block, from / PAGE_BYTES, (to + PAGE_BYTES - 1) / PAGE_BYTES);
        uint32_t whole = mask_in(block, (from + PAGE_BYTES - 1) / PAGE_BYTES, to / PAGE_BYTES);
        uint32_t before = pages_of(remote, op->ino, block);
        uint32_t after = (before | written) & ~(large ? whole : 0);
        if (before)
            known->pages = after;
        else if (after)
            *known = (struct logged_block){op->ino, block, order, remote_now(remote), after};
    }
}

void logged_pages_answered(struct remote *remote, const struct request *request,
                           const struct fs_op *sent)
{
    if (remote->write_back.logged && request->op.code == FS_WRITE)
        note_write(remote, request, sent, remote->order);
}

void logged_pages_replied(struct remote *remote, const struct slot *slot)
{
    struct logged_pages *all = remote->write_back.logged;
    const struct request *request = slot->asked.request;
    if (!all || slot->read || slot->asked.sequence || request->op.txn)
        return;
    if (request->op.code == FS_WRITE && request->err == OK)
        note_write(remote, request, &request->op, slot->asked.order);
    for (uint32_t i = 0; request->op.ino2 && i < BLOCKS; i++)
        if (all->blocks[i].ino == request->op.ino2) /* the target of a copy */
            all->blocks[i].pages = 0;
}

bool logged_pages_lack(const struct remote *remote, const struct workspace *ws)
{
    for (uint32_t i = 0; remote->write_back.logged && i < ws->need_count; i++) {
        const struct ws_need *need = &ws->needs[i];
        if (need->type == WS_NEED_PAGES && (mask_in(0, need->first, need->first + need->count) &
                                            ~pages_of(remote, need->key.ino, need->key.sub)))
            return true;
    }
    return false;
}
