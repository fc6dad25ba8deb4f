/* SPDX-License-Identifier: MIT
 *
 * chunked.c: see chunked.h.
 */
#include "core/store/store_private.h"

bool store_has_chunks(const struct store *store)
{
    return store->chunked.used;
}

bool store_shares_chunks(const struct store *store)
{
    return store->chunked.shared;
}

void store_set_chunk_reader(struct store *store, struct chunk_reader *reader)
{
    store->chunked.reader = reader;
}

struct chunk_reader *store_chunk_reader(const struct store *store)
{
    return store->chunked.reader;
}

void store_set_chunk_bytes(struct store *store, uint64_t bytes)
{
    store->chunked.bytes = bytes;
}

/* Above CHUNK_SHARED_SUB, and below the keys of core/chunk/issued.c. */
struct object_key chunk_arrival_key(const uint8_t cell[16])
{
    return chunk_key(CHUNK_HEAD_INO, CHUNK_SHARED_SUB + 1 + (checksum64(cell, 16, 0) >> 8));
}

void store_set_cell(struct store *store, const uint8_t cell[16])
{
    store->chunked.arrival_sub = chunk_arrival_key(cell).sub;
    store->chunked.arrival_known = false;
}

enum err store_arrival(struct store *store, struct stamp *out)
{
    struct chunked *c = &store->chunked;
    struct object_version mark;
    if (c->arrival_sub && !c->arrival_known) {
        enum err err =
            store_get(store, chunk_key(CHUNK_HEAD_INO, c->arrival_sub), STAMP_MAX, &mark);
        if (err != OK)
            return err;
        c->arrival = mark.present ? mark.stamp : STAMP_ZERO;
        c->arrival_known = true;
    }
    *out = c->arrival;
    return OK;
}

void chunked_noted(struct store *store, const struct object_key *key)
{
    bool shares = key->ino == CHUNK_HEAD_INO && key->sub == CHUNK_SHARED_SUB;
    if (key->ino == CHUNK_HEAD_INO && key->sub == store->chunked.arrival_sub)
        store->chunked.arrival_known = false;
    if (shares ? store->chunked.shared : store->chunked.used)
        return;
    store->chunked.used = true;
    store->chunked.shared |= shares;
    identity_mark(store);
}

static bool has_head(struct store *store, uint64_t sub)
{
    struct object_version head;
    return store_get(store, chunk_key(CHUNK_HEAD_INO, sub), STAMP_MAX, &head) == OK && head.present;
}

/* The format is raised in the background, so a crash may have come first. */
void chunked_load(struct store *store)
{
    const uint32_t format = store->identity.format;
    store->chunked.used |=
        format == FORMAT_CHUNKS || format == FORMAT_SHARED_CHUNKS || has_head(store, 0);
    store->chunked.shared |= format == FORMAT_SHARED_CHUNKS ||
                             (store->chunked.used && has_head(store, CHUNK_SHARED_SUB));
    if (store->chunked.used)
        identity_mark(store);
}
