/* SPDX-License-Identifier: MIT
 *
 * byzantine.c: what replicas that may lie are sent: charters, letters, votes, certificates,
 * batches, answers, bundles; and what a volume has of locks and write leases.
 */
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/replica/pbft/batch.h"
#include "core/replica/pbft/letter.h"
#include "core/replica/pbft/locks.h"
#include "core/replica/pbft/vote.h"
#include "core/replica/pbft/write_lease.h"
#include "sim/signer.h"

enum { CHARTER, LETTER, VOTES, BATCH, ANSWER, LOCKS, BUNDLE, OUTCOME, LEASES, KINDS };

static struct signer *signer(void)
{
    static struct signer *one;
    if (!one)
        one = sim_signer_new(1, 1);
    return one;
}

static void look_at_batch(struct bytes bytes)
{
    static struct batch batch;
    struct sheet *sheet = sheet_new(signer(), bytes);
    uint64_t sum = 0;
    if (batch_read(sheet, &batch) == OK)
        for (uint32_t i = 0; i < batch.count; i++)
            for (size_t k = 0; k < batch.items[i].bytes.len; k++)
                sum += batch.items[i].bytes.data[k];
    INVARIANT(sum < UINT64_MAX);
    sheet_unref(sheet);
}

static void look_at_votes(struct bytes bytes)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct certificate certificate;
    struct vote vote;
    if (!vote_get(&c, &vote))
        return;
    INVARIANT(vote.kind && vote.kind < VOTE_KINDS && vote.member < GROUP_MAX);
    if (certificate_get(&c, &certificate))
        INVARIANT(certificate.count <= GROUP_MAX);
}

/* What is decoded is encoded as it was. The last byte says how long a bundle's payload is. */
static void look_at_write_leases(unsigned kind, struct bytes bytes)
{
    static struct lease_table table;
    static struct lease_outcome outcome;
    static struct lease_bundle bundle;
    struct bytes again = bytes, data;
    struct arena arena;
    arena_init(&arena);
    if (kind == BUNDLE) {
        const size_t len = bytes.len ? bytes.data[bytes.len - 1] % bytes.len : 0;
        const struct bytes payload = {bytes.data + bytes.len - len, len};
        again.len = bytes.len -= len;
        if (lease_bundle_decode(bytes, payload, &bundle) == OK)
            lease_bundle_encode(&bundle, &arena, &again, &data);
    } else if (kind == OUTCOME && lease_outcome_decode(bytes, &outcome) == OK) {
        again = lease_outcome_encode(&outcome, &arena);
    } else if (kind == LEASES && lease_table_decode(bytes, &table) == OK) {
        again = lease_table_encode(&table, &arena);
    }
    INVARIANT(again.len == bytes.len && memcmp(again.data, bytes.data, bytes.len) == 0);
    arena_free(&arena);
}

/* The first byte chooses. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct charter charter;
    struct letter letter;
    struct testimony testimony;
    if (size == 0)
        return 0;
    struct bytes bytes = {data + 1, size - 1};
    switch (data[0] % KINDS) {
    case CHARTER:
        if (charter_decode(bytes, &charter) == OK)
            INVARIANT(charter_sound(&charter) &&
                      charter.has_keys == (charter_keyless(bytes).len < bytes.len));
        break;
    case LETTER:
        if (letter_read(bytes, &letter) == OK)
            INVARIANT(letter.request.data + letter.request.len == bytes.data + bytes.len);
        break;
    case VOTES:
        look_at_votes(bytes);
        break;
    case BATCH:
        look_at_batch(bytes);
        break;
    case LOCKS:
        locks_read(bytes);
        break;
    case BUNDLE:
    case OUTCOME:
    case LEASES:
        look_at_write_leases(data[0] % KINDS, bytes);
        break;
    default:
        testimony_read(bytes, &testimony);
    }
    return 0;
}

static size_t seed_charter(uint8_t *out)
{
    struct charter charter = {.count = 4};
    uint8_t bytes[CHARTER_BYTES];
    for (uint32_t i = 0; i < 4; i++)
        charter.members[i] = (struct charter_member){i + 1, {(uint8_t)(i + 1)}};
    struct bytes record = charter_encode(&charter, bytes);
    /* epoch 1: node 5, with another key, in the third place; and a signature */
    static const uint8_t amendment[10 + SIGN_KEY + SIGN_SIGNATURE] = {1, 0, 0, 0, 1, 2,
                                                                      5, 0, 0, 0, 5};
    memcpy(out, record.data, record.len);
    memcpy(out + record.len, amendment, sizeof amendment);
    /* its second part: no rotation, a client with a key of zeros and the name "a"; a signature */
    static const uint8_t keys[4 + SIGN_KEY + SIGN_SIGNATURE] = {0, 1, [2 + SIGN_KEY] = 1, 'a'};
    memcpy(out + record.len + sizeof amendment, keys, sizeof keys);
    return record.len + sizeof amendment + sizeof keys;
}

static size_t seed_votes(uint8_t *out)
{
    struct certificate certificate = {.count = 2};
    struct vote vote = {.kind = VOTE_COMMIT, .height = 3, .member = 1};
    struct cursor c = cursor_over(out, 4 * VOTE_BYTES);
    certificate.votes[0] = certificate.votes[1] = vote;
    vote_put(&c, &vote);
    certificate_put(&c, &certificate);
    return 4 * VOTE_BYTES - cursor_left(&c);
}

static size_t seed_batch(uint8_t *out)
{
    static struct batch batch = {.height = 3, .time = 5, .count = 2};
    batch.items[0] = (struct batch_item){ITEM_LETTER, bytes_from("one letter")};
    batch.items[1] = (struct batch_item){ITEM_PROOF, bytes_from("a proof")};
    struct sheet *sheet = sheet_of(signer(), &batch);
    size_t len = sheet->len;
    memcpy(out, sheet->bytes, len);
    sheet_unref(sheet);
    return len;
}

/* One client has a lock, and waits for another on the same file. */
static size_t seed_locks(uint8_t *out)
{
    struct cursor c = cursor_over(out, 256);
    put_u64(&c, 7); /* session, era, time; one of each */
    put_u64(&c, 1);
    put_u64(&c, 1000);
    put_u32(&c, 1);
    put_u32(&c, 1);
    for (uint64_t i = 0; i < 2; i++) {
        put_u64(&c, 5); /* inode, owner, first, last, flags, pid */
        put_u64(&c, i);
        put_u64(&c, 0);
        put_u64(&c, 9);
        put_u8(&c, LOCK_EXCLUSIVE);
        put_u32(&c, 1);
    }
    put_u64(&c, 3); /* number, place */
    put_u64(&c, 4);
    return 256 - cursor_left(&c);
}

static size_t seed_write_leases(unsigned kind, uint8_t *out)
{
    static const struct lease_table table = {3, 1, {{.term = 7, .count = 2, .inos = {1, 9}}}};
    static const struct lease_outcome outcome = {.turn = 4, .orphan_count = 1, .orphans = {9}};
    static struct lease_bundle bundle = {.first = 1, .count = 1};
    struct bytes body, payload = {0};
    struct arena arena;
    uint8_t *at = out;
    arena_init(&arena);
    bundle.changes[0] = (struct bundled){bytes_from("a head"), bytes_from("ab\3")};
    if (kind == BUNDLE)
        lease_bundle_encode(&bundle, &arena, &body, &payload);
    else if (kind == OUTCOME)
        body = lease_outcome_encode(&outcome, &arena);
    else
        body = lease_table_encode(&table, &arena);
    bytes_copy(&at, body);
    bytes_copy(&at, payload);
    arena_free(&arena);
    return (size_t)(at - out);
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    out[0] = (uint8_t)number;
    switch (number) {
    case CHARTER:
        return 1 + seed_charter(out + 1);
    case LETTER:
        memset(out + 1, 7, 300);
        return 301;
    case VOTES:
        return 1 + seed_votes(out + 1);
    case BATCH:
        return 1 + seed_batch(out + 1);
    case ANSWER:
        memset(out + 1, 1, TESTIMONY_BYTES);
        return 1 + TESTIMONY_BYTES;
    case LOCKS:
        return 1 + seed_locks(out + 1);
    case BUNDLE:
    case OUTCOME:
    case LEASES:
        return 1 + seed_write_leases(number, out + 1);
    default:
        return 0;
    }
}
