/* SPDX-License-Identifier: MIT
 *
 * health.c: judges the copies of one chunk by the state of their disks; see repair.h.
 */
#include <stdlib.h>

#include "core/chunk/private.h"

bool health_applies(const struct chunk_record *record)
{
    return record->encoding == CHUNK_REPLICATED && !record->open && record->length;
}

bool health_judges(const struct chunk_record *record)
{
    return health_applies(record) || record->encoding == CHUNK_CODED;
}

uint32_t health_wanted(const struct chunk_keeper *k, const struct chunk_record *record)
{
    return record->encoding == CHUNK_CODED ? record->copy_count : k->copies;
}

uint32_t health_needed(const struct chunk_record *record)
{
    return record->encoding == CHUNK_CODED ? record->data : 1;
}

uint32_t health_pages(const struct chunk_record *record)
{
    INVARIANT(health_judges(record));
    return chunk_copy_pages(record);
}

uint32_t health_bit(const struct chunk_record *record, const struct chunk_copy *copy)
{
    for (uint32_t i = 0; i < record->copy_count; i++) {
        const struct chunk_copy *one = &record->copies[i];
        if (one->id == copy->id && one->node == copy->node && one->disk == copy->disk)
            return 1u << i;
    }
    return 0;
}

void health_keep(struct chunk_record *record, uint32_t bits)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < record->copy_count; i++)
        if (bits >> i & 1)
            record->copies[kept++] = record->copies[i];
    INVARIANT(kept > 0 && health_applies(record));
    record->copy_count = kept;
}

/* Counts the candidates whose domains are still free. */
static void count_copies(struct health *health, uint32_t candidates, const uint64_t *domains)
{
    for (uint32_t i = 0; candidates >> i && health->lacking; i++) {
        bool counts = candidates >> i & 1;
        for (uint32_t j = 0; counts && health->counted >> j; j++)
            counts = !(health->counted >> j & 1) || domains[j] != domains[i];
        if (counts) {
            health->counted |= 1u << i;
            health->lacking--;
        }
    }
}

struct health health_of(struct chunk_keeper *k, const struct chunk_record *record, uint32_t without)
{
    struct health health = {.lacking = health_wanted(k, record)};
    uint64_t domains[CHUNK_COPIES_MAX] = {0};
    uint32_t staying = 0;
    INVARIANT(health_judges(record));
    for (uint32_t i = 0; i < record->copy_count; i++) {
        const struct chunk_copy *copy = &record->copies[i];
        const struct chunk_peer *peer = keeper_disk(k, copy);
        uint32_t bit = 1u << i & ~without;
        domains[i] = peer->domain;
        if (copy->pending) {
            health.pending |= bit;
            continue;
        }
        health.sources |= peer->reach == DISK_UP ? bit : 0;
        if (copy->damaged)
            health.damaged |= bit;
        else if (peer->eligible && peer->reach != DISK_LOST)
            staying |= bit;
    }
    health.readable = health.sources & ~health.damaged;
    count_copies(&health, staying & health.readable, domains);
    count_copies(&health, staying & ~health.readable, domains);
    return health;
}

bool health_is_whole(struct chunk_keeper *k, const struct chunk_record *record)
{
    struct health health = health_of(k, record, 0);
    return !health.lacking && bits_in(health.readable & health.counted) == record->copy_count;
}

bool health_is_unreadable(struct chunk_keeper *k, const struct chunk_record *record)
{
    if (record->encoding == CHUNK_IN_ORIGIN)
        return record->length && !k->origin.keeps;
    if (!health_judges(record))
        return record->object_lost;
    return bits_in(health_of(k, record, 0).readable) < health_needed(record);
}

uint64_t disk_fullness(const struct chunk_peer *peer, int64_t more)
{
    int64_t used = (int64_t)((peer->total - peer->available) / PAGE_BYTES) +
                   ((int64_t)peer->incoming + more) / (int64_t)PAGE_BYTES;
    INVARIANT(peer->available <= peer->total);
    return used > 0 ? (uint64_t)used * FULL / (peer->total / PAGE_BYTES + 1) : 0;
}

/* --- scanning the records --- */

struct scanning {
    struct chunk_keeper *keeper;
    struct record_scan *scan;
    bool (*each)(struct chunk_keeper *k, const struct chunk_record *record, void *ctx);
    void *ctx;
    uint32_t count;
    bool stopped;
    struct stamp arrival;
};

/* A record that cannot be decoded is for the structural check to report. */
static bool scan_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct scanning *s = ctx;
    struct chunk_record record;
    s->scan->from = key->sub + 1;
    s->stopped = ++s->count == SCAN_STEP;
    if (chunk_record_read(key->sub, version, s->arrival, &record) == OK)
        s->stopped |= !s->each(s->keeper, &record, s->ctx);
    return !s->stopped;
}

bool record_scan_step(struct chunk_keeper *k, struct record_scan *scan,
                      bool (*each)(struct chunk_keeper *k, const struct chunk_record *, void *ctx),
                      void *ctx)
{
    struct scanning s = {.keeper = k, .scan = scan, .each = each, .ctx = ctx};
    INVARIANT(scan->runs);
    if (store_arrival(k->options.store, &s.arrival) != OK)
        return false;
    enum err err = store_scan(k->options.store, OBJECT_SESSION, CHUNK_RECORD_INO, scan->from,
                              UINT64_MAX, STAMP_MAX, scan_one, &s);
    if (err == OK && !s.stopped)
        *scan = (struct record_scan){0};
    return !scan->runs;
}

/* The next id of one set. */
struct head {
    const struct id_set *set;
    uint64_t id;
};

static uint32_t find_heads(const struct chunk_keeper *k, struct record_choice choice, uint64_t from,
                           struct head *heads)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        if (peer->chunks && choice.disk(peer))
            heads[count++] = (struct head){peer->chunks, id_set_next(peer->chunks, from)};
    }
    if (choice.also)
        heads[count++] = (struct head){choice.also, id_set_next(choice.also, from)};
    return count;
}

static uint64_t next_of(struct head *heads, uint32_t count, uint64_t from)
{
    uint64_t next = ID_NONE;
    for (struct head *head = heads; head < heads + count; head++) {
        if (head->id < from)
            head->id = id_set_next(head->set, from);
        next = head->id < next ? head->id : next;
    }
    return next;
}

bool record_choice_step(
    struct chunk_keeper *k, struct record_scan *scan, struct record_choice choice,
    bool (*each)(struct chunk_keeper *k, const struct chunk_record *, void *ctx), void *ctx)
{
    if (!k->repair.ledger.complete)
        return record_scan_step(k, scan, each, ctx);
    struct scanning s = {.keeper = k, .scan = scan, .each = each, .ctx = ctx};
    if (store_arrival(k->options.store, &s.arrival) != OK)
        return false;
    struct head *heads = zalloc((k->client.peer_count + 1) * sizeof *heads);
    uint32_t count = find_heads(k, choice, scan->from, heads);
    INVARIANT(scan->runs);
    while (scan->runs && !s.stopped) {
        struct object_key key = chunk_key(CHUNK_RECORD_INO, next_of(heads, count, scan->from));
        struct object_version version;
        if (key.sub == ID_NONE)
            *scan = (struct record_scan){0};
        else if (store_get(k->options.store, key, STAMP_MAX, &version) != OK)
            break;
        else if (version.present)
            scan_one(&s, &key, &version);
        else
            scan->from = key.sub + 1;
    }
    free(heads);
    return !scan->runs;
}
