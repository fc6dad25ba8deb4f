/* SPDX-License-Identifier: MIT
 *
 * ship.c: records that another replica made. Nothing in them is believed: they come from a peer,
 * which may be faulty.
 */
#include <string.h>

#include "core/store/ship.h"

#include "core/base/shared_sums.h"
#include "core/store/elsewhere.h"

#define ENTRIES_AT_FIRST 16u

struct parsing {
    struct shipment *shipment;
    struct arena *arena;
    uint32_t room;
};

static void keep_entry(void *ctx, const struct entry *entry)
{
    struct parsing *parsing = ctx;
    struct shipment *s = parsing->shipment;
    if (s->count == parsing->room) {
        parsing->room = parsing->room ? parsing->room * 2 : ENTRIES_AT_FIRST;
        struct entry *more = arena_alloc(parsing->arena, sizeof *more * parsing->room);
        if (s->count)
            memcpy(more, s->entries, sizeof *more * s->count);
        s->entries = more;
    }
    s->entries[s->count++] = *entry;
}

/* The checksums of an entry's bytes, which begin at `data`. */
static bool intact(const struct entry *entry, const uint8_t *data, const struct shared *owner)
{
    for (uint32_t i = 0; i < entry_pages(entry); i++) {
        uint32_t offset = i * PAGE_BYTES, rest = entry->length - offset;
        if (shared_checksum(owner, data + offset, rest < PAGE_BYTES ? rest : PAGE_BYTES) !=
            entry->sums[i])
            return false;
    }
    return true;
}

enum err shipment_open_lossy(struct store *store, const struct store_shipped *shipped,
                             uint32_t flags, struct shipment *out)
{
    uint64_t most = store->limits.segment_bytes, at = 0;
    struct parsing parsing = {.shipment = out, .arena = &store->arena};
    *out = (struct shipment){.count = 0};
    if (shipped->head.len > most || shipped->payload.len > most)
        return ERR_LIMIT;
    struct record_in in = {.frame = {.head_len = (uint32_t)shipped->head.len,
                                     .payload_len = (uint32_t)shipped->payload.len,
                                     .flags = flags},
                           .head = shipped->head.data};
    enum err err = record_stamp(shipped->head, &out->stamp);
    err = err ? err : record_decode(&in, &store->arena, keep_entry, &parsing);
    for (uint32_t i = 0; i < out->count && !err; i++) {
        const struct entry *entry = &out->entries[i];
        if (!object_kind_is_shared(entry->key.kind))
            return ERR_DECODE;
        if (entry->action != WRITE_PAGES)
            continue;
        if (!intact(entry, shipped->payload.data + at, shipped->owner) &&
            !MUTANT(ship_payload_unchecked))
            return ERR_CORRUPT;
        at += entry->length;
    }
    return err;
}

enum err shipment_open(struct store *store, const struct store_shipped *shipped, uint32_t flags,
                       struct shipment *out)
{
    enum err err = shipment_open_lossy(store, shipped, flags, out);
    for (uint32_t i = 0; i < out->count && !err; i++)
        if (out->entries[i].action == WRITE_ELSEWHERE && !store_is_hoard(store))
            err = ERR_DECODE;
    return err;
}

static void entry_leave_elsewhere(struct entry *entry)
{
    INVARIANT(entry->action == WRITE_PAGES && entry->key.kind == OBJECT_BLOCK);
    entry->length = entry_pages(entry);
    entry->action = WRITE_ELSEWHERE;
    entry->sums = NULL;
}

bool store_omit_contents(struct bytes *head, uint32_t payload_len, struct arena *arena)
{
    const struct record_in in = {
        .frame = {.head_len = (uint32_t)head->len, .payload_len = payload_len}, .head = head->data};
    struct shipment s = {.count = 0};
    struct parsing parsing = {.shipment = &s, .arena = arena};
    if (record_stamp(*head, &s.stamp) != OK || record_scan(&in, arena, keep_entry, &parsing) != OK)
        return false;
    for (uint32_t i = 0; i < s.count; i++) {
        if (s.entries[i].action != WRITE_PAGES)
            continue;
        if (s.entries[i].key.kind != OBJECT_BLOCK)
            return false;
        entry_leave_elsewhere(&s.entries[i]);
    }
    const struct record_out out = {.entries = s.entries, .count = s.count, .stamp = s.stamp};
    void *packed;
    const size_t len =
        record_measure(&out, arena, ARENA_ARRAY(arena, uint32_t, s.count + 1), &packed);
    uint8_t *bytes = arena_alloc(arena, len + 1);
    record_encode(packed, bytes);
    *head = (struct bytes){bytes, len};
    return true;
}

static void tell_names(const struct store *store, const struct shipment *s)
{
    const struct store_keeper *keeper = store->keeper;
    for (uint32_t i = 0; i < s->count; i++)
        if (s->entries[i].key.kind == OBJECT_DIRENT && s->entries[i].action == WRITE_PUT)
            keeper->named(keeper->ctx, s->entries[i].key.ino, s->entries[i].value);
}

void shipment_thin(struct store *store, const struct store_shipped *shipped, struct shipment *s)
{
    const uint8_t *at = shipped->payload.data;
    bool thins = false;
    if (!store->keeper)
        return;
    tell_names(store, s);
    const uint8_t **payloads = ARENA_ARRAY(&store->arena, const uint8_t *, s->count + 1);
    for (uint32_t i = 0; i < s->count; i++) {
        struct entry *entry = &s->entries[i];
        payloads[i] = at;
        if (entry->action == WRITE_ELSEWHERE)
            store->keeper->lacks(store->keeper->ctx, &entry->key);
        if (entry->action != WRITE_PAGES)
            continue;
        at += entry->length;
        if (store_wants_bytes(store, &entry->key))
            continue;
        entry_leave_elsewhere(entry);
        thins = true;
    }
    s->payloads = thins ? payloads : NULL;
}

struct append shipment_append(const struct store_shipped *shipped, const struct shipment *s)
{
    struct append append = {.entries = s->entries, .count = s->count, .payloads = s->payloads};
    if (!s->payloads) {
        append.payload = shipped->payload;
        append.owner = shipped->owner;
    }
    return append;
}

/* What gives space back may use the last of it; the primary knew whether it did, here it is
 * guessed. */
static bool gives_back(const struct shipment *shipment, const struct store_shipped *shipped)
{
    bool some = false;
    for (uint32_t i = 0; i < shipment->count && !some; i++) {
        const struct entry *entry = &shipment->entries[i];
        some = entry->action == WRITE_DELETE || entry->action == WRITE_PUNCH ||
               entry->key.kind == OBJECT_ORPHAN;
    }
    return some && shipped->payload.len == 0;
}

enum err store_commit_record(struct store *store, const struct store_shipped *shipped)
{
    struct shipment s;
    if (store->read_only)
        return ERR_READ_ONLY;
    INVARIANT(!store->closing);
    arena_reset(&store->arena);
    enum err err = shipment_open(store, shipped, 0, &s);
    if (err)
        return err;
    if (stamp_compare(s.stamp, store->last_stamp) <= 0 || s.stamp.time == UINT64_MAX)
        return ERR_DECODE;
    shipment_thin(store, shipped, &s);
    struct append append = shipment_append(shipped, &s);
    append.stamp = s.stamp;
    append.claim = gives_back(&s, shipped) ? CLAIM_FREES : CLAIM_SHIPPED;
    if (!s.payloads)
        append.head = shipped->head;
    err = store_abolish(store, s.entries, s.count, s.stamp);
    err = err ? err : log_append(store, &append);
    err = err ? err : store_apply(store, s.entries, s.count);
    if (err)
        return err;
    struct env_iov piece = {(void *)(uintptr_t)shipped->payload.data, shipped->payload.len};
    struct store_record record = {.before = store->last_stamp,
                                  .stamp = s.stamp,
                                  .head = append.head,
                                  .payload = &piece,
                                  .payload_count = piece.len > 0,
                                  .payload_len = piece.len,
                                  .owner = shipped->owner};
    if (store->on_record)
        store->on_record(store->on_record_ctx, &record);
    store_committed(store, s.stamp);
    return OK;
}

struct deletion {
    struct object_key key; /* sub: any */
    bool found;
};

static void look_for_deletion(void *ctx, const struct entry *entry)
{
    struct deletion *deletion = ctx;
    deletion->found |= entry->action == WRITE_DELETE && entry->key.kind == deletion->key.kind &&
                       entry->key.ino == deletion->key.ino;
}

bool store_shipped_deletes(const struct store_shipped *shipped, enum object_kind kind, uint64_t ino)
{
    const struct record_in record = {.frame = {.head_len = (uint32_t)shipped->head.len,
                                               .payload_len = (uint32_t)shipped->payload.len},
                                     .head = shipped->head.data};
    struct deletion deletion = {.key = {.kind = (uint8_t)kind, .ino = ino}};
    struct arena arena;
    arena_init(&arena);
    enum err err = record_scan(&record, &arena, look_for_deletion, &deletion);
    arena_free(&arena);
    return err == OK && deletion.found;
}

struct omission_search {
    bool (*matches)(void *ctx, uint64_t ino);
    void *ctx;
    bool found;
};

static void look_for_omission(void *ctx, const struct entry *entry)
{
    struct omission_search *search = ctx;
    search->found = search->found || (entry->action == WRITE_ELSEWHERE &&
                                      search->matches(search->ctx, entry->key.ino));
}

bool store_head_omits(struct bytes head, bool (*matches)(void *ctx, uint64_t ino), void *ctx)
{
    const struct record_in record = {.frame = {.head_len = (uint32_t)head.len}, .head = head.data};
    struct omission_search search = {.matches = matches, .ctx = ctx};
    struct arena arena;
    arena_init(&arena);
    enum err err = record_scan(&record, &arena, look_for_omission, &search);
    arena_free(&arena);
    return err != OK || search.found;
}

struct key_search {
    bool (*matches)(const struct object_key *key);
    bool found;
};

static void look_for_key(void *ctx, const struct entry *entry)
{
    struct key_search *search = ctx;
    search->found = search->found || search->matches(&entry->key);
}

bool store_record_writes(const struct store_record *record,
                         bool (*matches)(const struct object_key *key))
{
    const struct record_in in = {.frame = {.head_len = (uint32_t)record->head.len,
                                           .payload_len = (uint32_t)record->payload_len},
                                 .head = record->head.data};
    struct key_search search = {.matches = matches};
    struct object_key first;
    struct arena arena;
    arena_init(&arena);
    search.found = record_first_key(record->head, &arena, &first) && matches(&first);
    enum err err = search.found ? OK : record_scan(&in, &arena, look_for_key, &search);
    arena_free(&arena);
    return err != OK || search.found;
}
