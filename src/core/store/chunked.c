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

void chunked_noted(struct store *store, const struct object_key *key)
{
    bool shares = key->ino == CHUNK_HEAD_INO && key->sub == CHUNK_SHARED_SUB;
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
