/* SPDX-License-Identifier: MIT
 *
 * deferred.c: see deferred.h.
 *
 * Invariants
 *   DV1  No entry is shown before its leaf and the path to it have passed V1 to V3 of verify.c.
 *        Pages beyond the last one at the start are of this process, and count as verified.
 *   DV2  A step to another leaf counts only if searches from the root find the two entries side by
 *        side. A damaged child pointer can lead to a sound leaf, and so hide the right one.
 *   DV3  Damage that a read has met is remembered on the disk: the next start would not meet it.
 */
#include "io/lmdb/deferred.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/lmdb/verify.h"

struct lmdb_deferred {
    int fd;
    uint32_t page_size;
    uint64_t last_page;
    uint8_t *verified; /* one bit for each page */
};

struct lmdb_deferred *lmdb_deferred_new(int fd, const struct lmdb_header *header)
{
    struct lmdb_deferred *deferred = zalloc(sizeof *deferred);
    *deferred = (struct lmdb_deferred){.fd = fd,
                                       .page_size = header->page_size,
                                       .last_page = header->last_page,
                                       .verified = zalloc(header->last_page / 8 + 1)};
    return deferred;
}

void lmdb_deferred_free(struct lmdb_deferred *deferred)
{
    if (deferred)
        free(deferred->verified);
    free(deferred);
}

static bool is_verified(const struct lmdb_deferred *deferred, uint64_t page)
{
    return page > deferred->last_page || (deferred->verified[page / 8] >> (page % 8) & 1);
}

/* The kernel reads nothing ahead in a large index, where neighbours in the file are seldom those in
 * the tree. A scan shows by the leaves before this one. */
static void read_ahead(const struct lmdb_deferred *deferred, const struct lmdb_leaf *leaf)
{
    if (leaf->place % (LMDB_LEAVES_AFTER / 2) != LMDB_LEAVES_BEFORE)
        return;
    for (uint32_t i = 0; i < LMDB_LEAVES_BEFORE; i++)
        if (!is_verified(deferred, leaf->before[i]))
            return;
    for (uint32_t i = 0; i < LMDB_LEAVES_AFTER && leaf->after[i]; i++)
        if (!is_verified(deferred, leaf->after[i]))
            (void)posix_fadvise(deferred->fd, (off_t)(leaf->after[i] * deferred->page_size),
                                deferred->page_size, POSIX_FADV_WILLNEED);
}

/* The number of the key's leaf; 0: the path is damaged. */
static uint64_t verify_leaf(struct lmdb_deferred *deferred, MDB_txn *reader, MDB_val key)
{
    uint8_t copy[LMDB_GUARD_LEN]; /* a fault of the map must not strike while memory is owned */
    struct lmdb_header header;
    struct lmdb_leaf leaf;
    INVARIANT(key.mv_size > 0 && key.mv_size <= sizeof copy);
    memcpy(copy, key.mv_data, key.mv_size);
    if (lmdb_header_at(deferred->fd, deferred->page_size, mdb_txn_id(reader), &header) != OK ||
        lmdb_verify_leaf(deferred->fd, &header, (struct bytes){copy, key.mv_size}, &leaf) != OK)
        return 0;
    if (leaf.page <= deferred->last_page)
        deferred->verified[leaf.page / 8] |= (uint8_t)(1u << (leaf.page % 8));
    read_ahead(deferred, &leaf);
    return leaf.page;
}

bool lmdb_deferred_finds(struct lmdb_deferred *deferred, MDB_txn *reader, MDB_val key)
{
    return verify_leaf(deferred, reader, key) != 0;
}

static uint64_t page_of(const struct lmdb_deferred *deferred, const uint8_t *map, MDB_val key)
{
    return ((uintptr_t)key.mv_data - (uintptr_t)map) / deferred->page_size;
}

/* A cursor that is not renewed would search its own leaf first. */
static bool leads(MDB_cursor *cursor, MDB_val from, MDB_cursor_op op, MDB_val to)
{
    MDB_val key = from, value;
    if (mdb_cursor_renew(mdb_cursor_txn(cursor), cursor) != 0 ||
        mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE) != 0 || key.mv_data != from.mv_data)
        return false;
    const int rc = mdb_cursor_get(cursor, &key, &value, op);
    return to.mv_size ? rc == 0 && key.mv_data == to.mv_data : rc == MDB_NOTFOUND;
}

static bool is_in_order(const struct lmdb_move *move)
{
    const int order =
        mdb_cmp(mdb_cursor_txn(move->cursor), mdb_cursor_dbi(move->cursor), &move->from, &move->to);
    return move->op == MDB_NEXT ? order < 0 : order > 0;
}

bool lmdb_deferred_accepts(struct lmdb_deferred *deferred, const struct lmdb_move *move)
{
    const bool steps = move->from.mv_size && (move->op == MDB_NEXT || move->op == MDB_PREV);
    if (!move->to.mv_size)
        return !steps || leads(move->cursor, move->from, move->op, move->to); /* DV2 */
    const uint64_t page = page_of(deferred, move->map, move->to);
    if (!move->map || (!is_verified(deferred, page) &&
                       verify_leaf(deferred, mdb_cursor_txn(move->cursor), move->to) != page))
        return false; /* DV1 */
    if (!steps)
        return true;
    if (page == page_of(deferred, move->map, move->from))
        return is_in_order(move); /* a branch may name one leaf twice */
    return leads(move->cursor, move->to, move->op == MDB_NEXT ? MDB_PREV : MDB_NEXT, move->from) &&
           leads(move->cursor, move->from, move->op, move->to); /* DV2 */
}

/* --- DV3 --- */

static bool mark_in(const char *directory, char path[PATH_MAX])
{
    const int length = snprintf(path, PATH_MAX, "%s/" LMDB_SUSPECTED, directory);
    return length > 0 && length < PATH_MAX;
}

void lmdb_suspect(const char *directory)
{
    char path[PATH_MAX];
    const int fd = mark_in(directory, path) ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd >= 0)
        close(fd);
}

bool lmdb_is_suspected(const char *directory)
{
    char path[PATH_MAX];
    return mark_in(directory, path) && access(path, F_OK) == 0;
}
