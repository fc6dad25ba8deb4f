/* SPDX-License-Identifier: MIT
 *
 * charter.c: see charter.h. Little endian: format 1, administrator, salt 8, created 8, uid 4, gid
 * 4, count 1, of each member node 4 and key. An amendment: epoch 4, count 1, of each member that is
 * another place 1, node 4 and key; the signature of a digest of all that is before it.
 */
#include "core/replica/pbft/charter.h"

#include <string.h>

#include "core/base/assert.h"

#define FORMAT       1u
#define HEAD         (1u + SIGN_KEY + 8 + 8 + 4 + 4 + 1)
#define MEMBER       (4u + SIGN_KEY)
#define CREATED_MOST (INT64_MAX / 2) /* the year 2116: the volume's time only grows from there */

static bool has_key(const struct charter *charter, uint32_t before, const uint8_t key[SIGN_KEY])
{
    for (uint32_t i = 0; i < before; i++)
        if (memcmp(charter->members[i].key, key, SIGN_KEY) == 0)
            return true;
    return false;
}

bool charter_sound(const struct charter *charter)
{
    if (charter->count < 4 || charter->count > GROUP_MAX || charter->count % 3 != 1)
        return false;
    if (charter->created < 0 || charter->created > CREATED_MOST)
        return false;
    for (uint32_t i = 0; i < charter->count; i++) {
        const struct charter_member *member = &charter->members[i];
        bool ordered = charter->epoch || !i || member->node > member[-1].node;
        if (!member->node || !ordered || charter_find(charter, member->node) != i ||
            has_key(charter, i, member->key))
            return false;
    }
    return true;
}

struct bytes charter_encode(const struct charter *charter, uint8_t into[CHARTER_BYTES])
{
    struct cursor c = cursor_over(into, CHARTER_BYTES);
    INVARIANT(charter_sound(charter) && !charter->epoch);
    put_u8(&c, FORMAT);
    put_bytes(&c, charter->administrator, SIGN_KEY);
    put_u64(&c, charter->salt);
    put_u64(&c, (uint64_t)charter->created);
    put_u32(&c, charter->uid);
    put_u32(&c, charter->gid);
    put_u8(&c, (uint8_t)charter->count);
    for (uint32_t i = 0; i < charter->count; i++) {
        put_u32(&c, charter->members[i].node);
        put_bytes(&c, charter->members[i].key, SIGN_KEY);
    }
    INVARIANT(!c.bad);
    return (struct bytes){into, CHARTER_BYTES - cursor_left(&c)};
}

static void get_key(struct cursor *c, uint8_t key[SIGN_KEY])
{
    const uint8_t *from = get_bytes(c, SIGN_KEY);
    if (from)
        memcpy(key, from, SIGN_KEY);
}

static bool get_amendment(struct cursor *c, struct charter *charter)
{
    charter->epoch = get_u32(c);
    for (uint32_t left = get_u8(c); left > 0; left--) {
        uint32_t place = get_u8(c);
        if (place >= charter->count)
            return false;
        charter->members[place].node = get_u32(c);
        get_key(c, charter->members[place].key);
    }
    return get_bytes(c, SIGN_SIGNATURE) && charter->epoch > 0;
}

enum err charter_decode(struct bytes bytes, struct charter *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct charter charter = {0};
    uint8_t format = get_u8(&c);
    get_key(&c, charter.administrator);
    charter.salt = get_u64(&c);
    charter.created = (int64_t)get_u64(&c);
    charter.uid = get_u32(&c);
    charter.gid = get_u32(&c);
    charter.count = get_u8(&c);
    for (uint32_t i = 0; i < charter.count && i < GROUP_MAX; i++) {
        charter.members[i].node = get_u32(&c);
        get_key(&c, charter.members[i].key);
    }
    if (c.bad || format != FORMAT || !charter_sound(&charter) ||
        (cursor_left(&c) && !get_amendment(&c, &charter)))
        return ERR_DECODE;
    if (c.bad || cursor_left(&c) || !charter_sound(&charter))
        return ERR_DECODE;
    *out = charter;
    return OK;
}

void charter_uuid(struct signer *signer, struct bytes charter, uint8_t uuid[16])
{
    uint8_t digest[SIGN_DIGEST];
    struct bytes first = charter_first(charter);
    signer->ops->digest(signer, &first, 1, digest);
    memcpy(uuid, digest, 16);
}

struct bytes charter_first(struct bytes charter)
{
    size_t len = charter.len < HEAD ? HEAD : HEAD + (size_t)charter.data[HEAD - 1] * MEMBER;
    return (struct bytes){charter.data, len < charter.len ? len : charter.len};
}

/* What the administrator signs; the words keep it from being taken for a pass. */
static struct bytes amendment_text(struct signer *signer, struct bytes all,
                                   uint8_t digest[SIGN_DIGEST])
{
    const struct bytes pieces[] = {bytes_from("pactfs charter amendment"), all};
    signer->ops->digest(signer, pieces, 2, digest);
    return (struct bytes){digest, SIGN_DIGEST};
}

bool charter_authentic(struct signer *signer, struct bytes charter)
{
    struct charter read;
    uint8_t digest[SIGN_DIGEST];
    if (charter_decode(charter, &read) != OK)
        return false;
    struct bytes all = {charter.data, charter.len - SIGN_SIGNATURE};
    return !read.epoch ||
           signer->ops->verify(signer, read.administrator, amendment_text(signer, all, digest),
                               all.data + all.len);
}

static bool same_member(const struct charter_member *a, const struct charter_member *b)
{
    return a->node == b->node && memcmp(a->key, b->key, SIGN_KEY) == 0;
}

struct bytes charter_amend(struct signer *administrator, struct bytes charter,
                           const struct charter *next, uint8_t into[CHARTER_AMENDED_BYTES])
{
    struct cursor c = cursor_over(into, CHARTER_AMENDED_BYTES - SIGN_SIGNATURE);
    struct bytes bytes = charter_first(charter);
    struct charter first;
    uint8_t digest[SIGN_DIGEST], others = 0;
    enum err err = charter_decode(bytes, &first);
    INVARIANT(err == OK && charter_sound(next) && next->epoch && next->count == first.count);
    for (uint32_t i = 0; i < first.count; i++)
        if (!same_member(&first.members[i], &next->members[i]))
            others++;
    put_bytes(&c, bytes.data, bytes.len);
    put_u32(&c, next->epoch);
    put_u8(&c, others);
    for (uint32_t i = 0; i < first.count; i++) {
        if (same_member(&first.members[i], &next->members[i]))
            continue;
        put_u8(&c, (uint8_t)i);
        put_u32(&c, next->members[i].node);
        put_bytes(&c, next->members[i].key, SIGN_KEY);
    }
    if (c.bad)
        return (struct bytes){NULL, 0};
    struct bytes all = {into, CHARTER_AMENDED_BYTES - SIGN_SIGNATURE - cursor_left(&c)};
    administrator->ops->sign(administrator, amendment_text(administrator, all, digest),
                             into + all.len);
    return (struct bytes){into, all.len + SIGN_SIGNATURE};
}

uint32_t charter_find(const struct charter *charter, uint32_t node)
{
    for (uint32_t i = 0; i < charter->count; i++)
        if (charter->members[i].node == node)
            return i;
    return CHARTER_NOBODY;
}
