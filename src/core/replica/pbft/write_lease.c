/* SPDX-License-Identifier: MIT
 *
 * write_lease.c: see write_lease.h. All numbers are little endian.
 */
#include "core/replica/pbft/write_lease.h"

#include "core/base/assert.h"

#define BUNDLE_HEAD  (1u + 8u + 8u + 4u)
#define OUTCOME_HEAD (8u + 8u + 1u + 4u)
#define TABLE_HEAD   (8u + 4u)
#define LEASE_HEAD   (5 * 8u + 1u + 1u + 4u)

STATIC_ASSERT(TABLE_HEAD + WRITE_LEASES * (LEASE_HEAD + 8 * WRITE_LEASE_INODES) <= OBJECT_VALUE_MAX,
              "the table is one object");

enum lease_verb lease_verb_of(const struct message *letter)
{
    const bool known = letter->body.len && letter->body.data[0] < LEASE_VERBS;
    return known ? (enum lease_verb)letter->body.data[0] : LEASE_NONE;
}

struct bytes lease_body(enum lease_verb verb)
{
    static const uint8_t verbs[LEASE_VERBS] = {LEASE_NONE,    LEASE_PING,   LEASE_TAKE,
                                               LEASE_CONFIRM, LEASE_BUNDLE, LEASE_RETURN};
    INVARIANT(verb < LEASE_VERBS && verb != LEASE_BUNDLE);
    return (struct bytes){&verbs[verb], verb != LEASE_NONE};
}

static struct cursor room_for(struct arena *arena, size_t len, struct bytes *out)
{
    uint8_t *bytes = arena_alloc(arena, len);
    *out = (struct bytes){bytes, len};
    return cursor_over(bytes, len);
}

static bool is_whole(const struct cursor *c)
{
    return !c->bad && cursor_left(c) == 0;
}

/* --- bundles --- */

void lease_bundle_encode(const struct lease_bundle *bundle, struct arena *arena, struct bytes *body,
                         struct bytes *payload)
{
    size_t heads = BUNDLE_HEAD, data = 0;
    for (uint32_t i = 0; i < bundle->count; i++) {
        heads += 8 + bundle->changes[i].head.len;
        data += bundle->changes[i].data.len;
    }
    struct cursor c = room_for(arena, heads, body), d = room_for(arena, data, payload);
    put_u8(&c, LEASE_BUNDLE);
    put_u64(&c, bundle->numbers);
    put_u64(&c, bundle->first);
    put_u32(&c, bundle->count);
    for (const struct bundled *one = bundle->changes; one < bundle->changes + bundle->count;
         one++) {
        put_u32(&c, (uint32_t)one->head.len);
        put_u32(&c, (uint32_t)one->data.len);
        put_bytes(&c, one->head.data, one->head.len);
        if (one->data.len)
            put_bytes(&d, one->data.data, one->data.len);
    }
    INVARIANT(is_whole(&c) && is_whole(&d));
}

enum err lease_bundle_decode(struct bytes body, struct bytes payload, struct lease_bundle *out)
{
    struct cursor c = cursor_over(body.data, body.len), d = cursor_over(payload.data, payload.len);
    const uint8_t verb = get_u8(&c);
    out->numbers = get_u64(&c);
    out->first = get_u64(&c);
    out->count = get_u32(&c);
    if (verb != LEASE_BUNDLE || out->count > BUNDLE_CHANGES || !out->first ||
        out->first > UINT64_MAX / 2)
        return ERR_DECODE;
    for (struct bundled *one = out->changes; one < out->changes + out->count; one++) {
        one->head.len = get_u32(&c);
        one->data.len = get_u32(&c);
        one->head.data = get_bytes(&c, one->head.len);
        one->data.data = one->data.len ? get_bytes(&d, one->data.len) : NULL;
    }
    return is_whole(&c) && is_whole(&d) ? OK : ERR_DECODE;
}

/* --- outcomes --- */

struct bytes lease_outcome_encode(const struct lease_outcome *outcome, struct arena *arena)
{
    struct bytes value;
    struct cursor c = room_for(arena, OUTCOME_HEAD + 8 * (size_t)outcome->orphan_count, &value);
    put_u64(&c, outcome->numbers);
    put_u64(&c, outcome->turn);
    put_u8(&c, (uint8_t)outcome->failure);
    put_u32(&c, outcome->orphan_count);
    for (uint32_t i = 0; i < outcome->orphan_count; i++)
        put_u64(&c, outcome->orphans[i]);
    INVARIANT(is_whole(&c));
    return value;
}

enum err lease_outcome_decode(struct bytes value, struct lease_outcome *out)
{
    struct cursor c = cursor_over(value.data, value.len);
    out->numbers = get_u64(&c);
    out->turn = get_u64(&c);
    const uint8_t failure = get_u8(&c);
    out->orphan_count = get_u32(&c);
    if (failure >= FAILURES || out->orphan_count > BUNDLE_CHANGES)
        return ERR_DECODE;
    out->failure = (enum lease_failure)failure;
    for (uint32_t i = 0; i < out->orphan_count; i++)
        out->orphans[i] = get_u64(&c);
    return is_whole(&c) ? OK : ERR_DECODE;
}

/* --- the table --- */

struct bytes lease_table_encode(const struct lease_table *table, struct arena *arena)
{
    struct bytes value;
    size_t len = TABLE_HEAD;
    for (uint32_t i = 0; i < table->count; i++)
        len += LEASE_HEAD + 8 * (size_t)table->leases[i].count;
    struct cursor c = room_for(arena, len, &value);
    put_u64(&c, table->taken);
    put_u32(&c, table->count);
    for (const struct write_lease *one = table->leases; one < table->leases + table->count; one++) {
        put_u64(&c, one->term);
        put_u64(&c, one->numbers);
        put_u64(&c, one->turn);
        put_u64(&c, (uint64_t)one->heard);
        put_u64(&c, (uint64_t)one->noticed);
        put_u8(&c, (uint8_t)one->failure);
        put_u8(&c, one->ended);
        put_u32(&c, one->count);
        for (uint32_t i = 0; i < one->count; i++)
            put_u64(&c, one->inos[i]);
    }
    INVARIANT(is_whole(&c));
    return value;
}

static bool get_lease(struct cursor *c, struct write_lease *out)
{
    out->term = get_u64(c);
    out->numbers = get_u64(c);
    out->turn = get_u64(c);
    out->heard = (int64_t)get_u64(c);
    out->noticed = (int64_t)get_u64(c);
    const uint8_t failure = get_u8(c), ended = get_u8(c);
    out->count = get_u32(c);
    if (failure >= FAILURES || ended > 1 || out->count > WRITE_LEASE_INODES)
        return false;
    out->failure = (enum lease_failure)failure;
    out->ended = ended;
    for (uint32_t i = 0; i < out->count; i++)
        out->inos[i] = get_u64(c);
    return true;
}

enum err lease_table_decode(struct bytes value, struct lease_table *out)
{
    struct cursor c = cursor_over(value.data, value.len);
    out->taken = get_u64(&c);
    out->count = get_u32(&c);
    bool good = out->count <= WRITE_LEASES;
    for (uint32_t i = 0; good && i < out->count; i++)
        good = get_lease(&c, &out->leases[i]);
    return good && is_whole(&c) ? OK : ERR_DECODE;
}

bool write_lease_holds(const struct write_lease *lease, uint64_t ino)
{
    if (lease->ended)
        return false;
    for (uint32_t i = 0; i < lease->count; i++)
        if (lease->inos[i] == ino)
            return true;
    return ino - lease->numbers < WRITE_LEASE_NUMBERS;
}
