/* SPDX-License-Identifier: MIT
 *
 * check_chunks.c: the part of the structural check that recounts X1 to X3 of extent.h.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/fs/check_private.h"
#include "core/fs/extent.h"

/* What one object says of a chunk. Sums of these are compared at the end. */
struct fs_check_claim {
    uint64_t chunk;
    int64_t pages;         /* of an extent; or minus the live ones of a record */
    int32_t dead, sparse;  /* 1 for a mark; -1 for a record that should have one */
    uint32_t record_count; /* 1 for a record */
};

static void claim(struct fs_check *check, struct fs_check_claim one)
{
    check->claims = grow(check->claims, check->claim_count, &check->claim_room, sizeof one);
    check->claims[check->claim_count++] = one;
}

void check_extent(struct fs_check *check, const struct object_key *key, struct bytes value)
{
    struct extent extent;
    uint64_t ino = key->ino & ~EXTENT_BIT;
    node *n = check_find(check, ino);
    if (extent_decode(key, value, &extent) != OK || !n || (n->mode & FS_TYPE) != FS_REG) {
        check_report(check, "extent %" PRIu64 "/%" PRIu64 " is damaged, or belongs to no file", ino,
                     key->sub);
        return;
    }
    if (key->sub * PAGE_BYTES >= n->size)
        check_report(check, "extent %" PRIu64 "/%" PRIu64 " has data behind the end of the file",
                     ino, key->sub);
    if (check->last_extent.ino == key->ino && check->last_extent.sub >= extent.first)
        check_report(check, "extent %" PRIu64 "/%" PRIu64 " overlaps the one before it", ino,
                     key->sub);
    check->last_extent = *key;
    check->pages += extent.pages;
    n->found_pages += extent.pages;
    claim(check, (struct fs_check_claim){.chunk = extent.chunk, .pages = extent.pages});
}

void check_chunk(struct fs_check *check, const struct object_key *key, struct bytes value)
{
    struct fs_check_claim one = {.chunk = key->sub,
                                 .dead = key->ino == CHUNK_TOMBSTONE_INO,
                                 .sparse = key->ino == CHUNK_SPARSE_INO};
    struct chunk_record record;
    if (key->ino == CHUNK_HEAD_INO)
        return;
    if (key->ino == CHUNK_RECORD_INO) {
        if (chunk_record_decode(key->sub, value, &record) != OK) {
            check_report(check, "the record of chunk %" PRIx64 " cannot be decoded", key->sub);
            return;
        }
        one.pages = -(int64_t)record.live;
        one.dead = record.live ? 0 : -1;
        one.sparse = chunk_is_sparse(&record) ? -1 : 0;
        one.record_count = 1;
    }
    claim(check, one);
}

static int by_chunk(const void *a, const void *b)
{
    const struct fs_check_claim *x = a, *y = b;
    return x->chunk < y->chunk ? -1 : x->chunk > y->chunk;
}

static void judge(struct fs_check *check, const struct fs_check_claim *sum)
{
    if (!sum->record_count)
        check_report(check, "chunk %" PRIx64 " has an extent or a mark, and no record", sum->chunk);
    else if (sum->pages)
        check_report(check,
                     "chunk %" PRIx64 ": its extents and its record differ by %" PRId64 " pages",
                     sum->chunk, sum->pages);
    else if (sum->dead || sum->sparse)
        check_report(check, "chunk %" PRIx64 ": its marks do not agree with its record",
                     sum->chunk);
}

void check_chunks_end(struct fs_check *check)
{
    if (check->claim_count)
        qsort(check->claims, check->claim_count, sizeof *check->claims, by_chunk);
    for (uint32_t i = 0; i < check->claim_count;) {
        struct fs_check_claim sum = {.chunk = check->claims[i].chunk};
        for (; i < check->claim_count && check->claims[i].chunk == sum.chunk; i++) {
            sum.pages += check->claims[i].pages;
            sum.dead += check->claims[i].dead;
            sum.sparse += check->claims[i].sparse;
            sum.record_count += check->claims[i].record_count;
        }
        judge(check, &sum);
    }
    free(check->claims);
    check->claims = NULL;
    check->claim_count = check->claim_room = 0;
}
