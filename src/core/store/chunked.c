/* SPDX-License-Identifier: MIT
 *
 * chunked.c: see chunked.h.
 */
#include "core/store/store_private.h"

bool store_has_chunks(const struct store *store)
{
    return store->chunked.used;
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

void chunked_noted(struct store *store)
{
    if (store->chunked.used)
        return;
    store->chunked.used = true;
    identity_mark(store);
}

/* The format is raised in the background, so a crash may have come first. */
void chunked_load(struct store *store)
{
    struct object_version head;
    enum err err = store_get(store, chunk_key(CHUNK_HEAD_INO, 0), STAMP_MAX, &head);
    store->chunked.used |= store->identity.format == FORMAT_CHUNKS || (err == OK && head.present);
    if (store->chunked.used)
        identity_mark(store);
}
