/* SPDX-License-Identifier: MIT
 *
 * charter.c: see charter.h. Little endian: format 1, administrator, salt 8, created 8, uid 4, gid
 * 4, count 1, of each member node 4 and key.
 */
#include "core/replica/pbft/charter.h"

#include <string.h>

#include "core/base/assert.h"

#define FORMAT       1u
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
        if (member->node <= (i ? member[-1].node : 0) || has_key(charter, i, member->key))
            return false;
    }
    return true;
}

struct bytes charter_encode(const struct charter *charter, uint8_t into[CHARTER_BYTES])
{
    struct cursor c = cursor_over(into, CHARTER_BYTES);
    INVARIANT(charter_sound(charter));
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
    if (c.bad || cursor_left(&c) || format != FORMAT || !charter_sound(&charter))
        return ERR_DECODE;
    *out = charter;
    return OK;
}

void charter_uuid(struct signer *signer, struct bytes charter, uint8_t uuid[16])
{
    uint8_t digest[SIGN_DIGEST];
    signer->ops->digest(signer, &charter, 1, digest);
    memcpy(uuid, digest, 16);
}

uint32_t charter_find(const struct charter *charter, uint32_t node)
{
    for (uint32_t i = 0; i < charter->count; i++)
        if (charter->members[i].node == node)
            return i;
    return CHARTER_NOBODY;
}
