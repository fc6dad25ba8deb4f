/* SPDX-License-Identifier: MIT
 *
 * ledger.c: what the primary keeps of the chunk records in memory, so that a disk's failure costs a
 * look at that disk's records only. The first census of a reign enters them, and the commits that
 * follow keep it exact. Nothing of it is stored, so it needs no format, and no other replica.
 *
 * Invariants
 *   LG1  The sums, and each disk's count and set of chunks, are those of the entered records.
 *   LG2  An entered chunk is in `suspects` from each change of its record until a census finds it
 *        whole. So a chunk that needs work is there, or on a disk that has changed since.
 */
#include <stdlib.h>

#include "core/chunk/private.h"

static void add(uint64_t *sum, uint64_t amount, bool enters)
{
    INVARIANT(enters || *sum >= amount); /* LG1 */
    *sum = enters ? *sum + amount : *sum - amount;
}

static void tally(struct chunk_keeper *k, const struct chunk_record *record, bool enters)
{
    struct chunk_counts *n = &k->repair.census.counting;
    add(&n->chunks, record->length > 0, enters);
    add(&n->bytes, record->length, enters);
    add(&n->coded_bytes, record->encoding == CHUNK_CODED ? record->length : 0, enters);
    add(&n->origin_bytes, record->encoding == CHUNK_IN_ORIGIN ? record->length : 0, enters);
    add(&n->s3_bytes, record->encoding == CHUNK_IN_S3 ? record->length : 0, enters);
    for (uint32_t i = 0; i < record->copy_count; i++) {
        struct chunk_peer *peer = keeper_disk(k, &record->copies[i]);
        add(&peer->counting.copies, 1, enters);
        add(&peer->counting.bytes, (uint64_t)chunk_copy_pages(record) * PAGE_BYTES, enters);
        if (!peer->chunks)
            peer->chunks = zalloc(sizeof *peer->chunks);
        (enters ? id_set_add : id_set_remove)(peer->chunks, record->id);
    }
}

void ledger_enter(struct chunk_keeper *k, const struct chunk_record *record)
{
    INVARIANT(!k->repair.ledger.complete);
    tally(k, record, true);
}

void ledger_clear(struct chunk_keeper *k)
{
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        struct chunk_peer *peer = &k->client.peers[i];
        if (peer->chunks)
            id_set_clear(peer->chunks);
        free(peer->chunks);
        peer->chunks = NULL;
        peer->counting = (struct disk_count){0};
    }
    id_set_clear(&k->repair.ledger.suspects);
    k->repair.ledger.complete = false;
    k->repair.census.counting = (struct chunk_counts){0};
}

/* --- following the commits --- */

static bool is_entered(const struct chunk_keeper *k, uint64_t chunk)
{
    const struct record_scan *first = &k->repair.census.scan;
    return k->repair.ledger.complete || (first->runs && chunk < first->from);
}

/* Does the ledger have at least what this record would take out of it? */
static bool has(struct chunk_keeper *k, const struct chunk_record *record)
{
    const struct chunk_counts *n = &k->repair.census.counting;
    for (uint32_t i = 0; i < record->copy_count; i++) {
        const struct id_set *chunks = keeper_disk(k, &record->copies[i])->chunks;
        if (!chunks || id_set_next(chunks, record->id) != record->id)
            return false;
    }
    return n->bytes >= record->length;
}

/* `from` and `to` are NULL where there is no record. False: the ledger does not fit the store. */
static bool replace(struct chunk_keeper *k, uint64_t chunk, const struct chunk_record *from,
                    const struct chunk_record *to)
{
    if (from && !has(k, from))
        return false;
    if (from)
        tally(k, from, false);
    if (to)
        tally(k, to, true);
    (to ? id_set_add : id_set_remove)(&k->repair.ledger.suspects, chunk); /* LG2 */
    return true;
}

static bool follow(struct chunk_keeper *k, const struct write *write, bool undoes)
{
    const uint64_t chunk = write->key.sub;
    struct chunk_record stored, written;
    enum err err = chunk_record_get(k->options.store, chunk, &stored);
    bool puts = write->action == WRITE_PUT;
    if ((err != OK && err != ERR_NOENT) ||
        (puts && chunk_record_decode(chunk, write->value, &written) != OK))
        return false;
    const struct chunk_record *before = err == OK ? &stored : NULL, *after = puts ? &written : NULL;
    return undoes ? replace(k, chunk, after, before) : replace(k, chunk, before, after);
}

/* The store does not have the writes. After damage to its records they are all counted anew. */
static void follow_all(struct chunk_keeper *k, const struct write_set *writes, bool undoes)
{
    for (size_t i = 0; i < writes->count; i++) {
        const struct write *write = &writes->items[i];
        if (object_is_of_chunk(&write->key) && write->key.ino == CHUNK_RECORD_INO &&
            is_entered(k, write->key.sub) && !follow(k, write, undoes))
            census_anew(k);
    }
}

enum err chunk_keeper_commit(struct chunk_keeper *k, const struct write_set *writes,
                             struct stamp stamp, bool frees)
{
    uint64_t lsn;
    follow_all(k, writes, false);
    enum err err = store_commit(k->options.store, writes, stamp, frees, &lsn);
    if (err != OK)
        follow_all(k, writes, true);
    return err;
}
