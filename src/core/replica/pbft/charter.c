/* SPDX-License-Identifier: MIT
 *
 * charter.c: see charter.h. Little endian: format 1, administrator, salt 8, created 8, uid 4, gid
 * 4, count 1, of each member node 4 and key. An amendment: epoch 4, count 1, of each member that is
 * another place 1, node 4 and key; the signature of a digest of all that is before it.
 * Its second part: count 1, of each rotation key and signature; count 1, of each client key, length
 * 1 and name; again a signature of all that is before it.
 */
#include "core/replica/pbft/charter.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/base/mutants_byzantine.h"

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

static bool keys_sound(const struct charter *charter)
{
    if (!charter->has_keys)
        return !charter->rotation_count && !charter->client_count;
    if (!charter->epoch || charter->rotation_count > CHARTER_ROTATIONS ||
        charter->client_count > CHARTER_CLIENTS)
        return false;
    for (uint32_t i = 0; i < charter->client_count; i++)
        if (!charter->clients[i].name[0] || charter->clients[i].name[CHARTER_NAME - 1])
            return false;
    return true;
}

bool charter_sound(const struct charter *charter)
{
    if (charter->count < 4 || charter->count > GROUP_MAX || charter->count % 3 != 1)
        return false;
    if (charter->created < 0 || charter->created > CREATED_MOST || !keys_sound(charter))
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

static void get_copy(struct cursor *c, void *into, size_t len)
{
    const uint8_t *from = get_bytes(c, len);
    if (from)
        memcpy(into, from, len);
}

static void get_key(struct cursor *c, uint8_t key[SIGN_KEY])
{
    get_copy(c, key, SIGN_KEY);
}

static bool get_keys(struct cursor *c, struct charter *charter)
{
    charter->has_keys = true;
    charter->rotation_count = get_u8(c);
    for (uint32_t i = 0; i < charter->rotation_count && i < CHARTER_ROTATIONS; i++) {
        get_key(c, charter->rotations[i].key);
        get_copy(c, charter->rotations[i].signature, SIGN_SIGNATURE);
    }
    charter->client_count = get_u8(c);
    for (uint32_t i = 0; i < charter->client_count && i < CHARTER_CLIENTS; i++) {
        get_key(c, charter->clients[i].key);
        size_t len = get_u8(c);
        if (len >= CHARTER_NAME)
            return false;
        get_copy(c, charter->clients[i].name, len);
    }
    return get_bytes(c, SIGN_SIGNATURE) != NULL;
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
        (cursor_left(&c) && !get_amendment(&c, &charter)) ||
        (cursor_left(&c) && !get_keys(&c, &charter)))
        return ERR_DECODE;
    if (c.bad || cursor_left(&c) || !charter_sound(&charter) || bytes.len > CHARTER_AMENDED_BYTES)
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

struct bytes charter_keyless(struct bytes charter)
{
    size_t len = charter_first(charter).len + 5;
    if (len <= charter.len)
        len += (size_t)charter.data[len - 1] * (1 + MEMBER) + SIGN_SIGNATURE;
    return (struct bytes){charter.data, len < charter.len ? len : charter.len};
}

/* --- signatures --- */

/* What an owner signs begins with one of these, so that none is taken for another or for a pass. */
#define MEMBERS_WORD  "pactfs charter amendment"
#define KEYS_WORD     "pactfs charter keys"
#define ROTATION_WORD "pactfs charter rotation"

static struct bytes part_text(struct signer *signer, const char *word, struct bytes before,
                              uint8_t digest[SIGN_DIGEST])
{
    const struct bytes pieces[] = {bytes_from(word), before};
    signer->ops->digest(signer, pieces, 2, digest);
    return (struct bytes){digest, SIGN_DIGEST};
}

/* `part` ends with a signature of the rest. */
static bool part_holds(struct signer *signer, const uint8_t key[SIGN_KEY], const char *word,
                       struct bytes part)
{
    uint8_t digest[SIGN_DIGEST];
    INVARIANT(part.len > SIGN_SIGNATURE);
    struct bytes before = {part.data, part.len - SIGN_SIGNATURE};
    return signer->ops->verify(signer, key, part_text(signer, word, before, digest),
                               before.data + before.len);
}

static void put_signature(struct cursor *c, struct signer *owner, const char *word,
                          const uint8_t *start)
{
    uint8_t digest[SIGN_DIGEST], signature[SIGN_SIGNATURE];
    struct bytes before = {start, (size_t)(c->at - start)};
    owner->ops->sign(owner, part_text(owner, word, before, digest), signature);
    put_bytes(c, signature, sizeof signature);
}

static struct bytes rotation_text(struct signer *signer, const uint8_t volume[16], uint32_t number,
                                  const uint8_t key[SIGN_KEY], uint8_t digest[SIGN_DIGEST])
{
    const uint8_t place = (uint8_t)number;
    const struct bytes pieces[] = {
        bytes_from(ROTATION_WORD), {volume, 16}, {&place, 1}, {key, SIGN_KEY}};
    signer->ops->digest(signer, pieces, 4, digest);
    return (struct bytes){digest, SIGN_DIGEST};
}

static const uint8_t *owner_after(const struct charter *charter, uint32_t rotations)
{
    INVARIANT(rotations <= charter->rotation_count);
    return rotations ? charter->rotations[rotations - 1].key : charter->administrator;
}

static bool rotations_hold(struct signer *signer, const struct charter *charter,
                           const uint8_t volume[16])
{
    uint8_t digest[SIGN_DIGEST];
    for (uint32_t i = 0; i < charter->rotation_count; i++) {
        const struct charter_rotation *rotation = &charter->rotations[i];
        if (!signer->ops->verify(signer, owner_after(charter, i),
                                 rotation_text(signer, volume, i, rotation->key, digest),
                                 rotation->signature))
            return false;
    }
    return true;
}

bool charter_authentic(struct signer *signer, struct bytes charter)
{
    struct charter read;
    uint8_t volume[16];
    if (charter_decode(charter, &read) != OK)
        return false;
    charter_uuid(signer, charter, volume);
    const uint8_t *owner = charter_owner(&read);
    return !read.epoch || (rotations_hold(signer, &read, volume) &&
                           part_holds(signer, owner, MEMBERS_WORD, charter_keyless(charter)) &&
                           (!read.has_keys || part_holds(signer, owner, KEYS_WORD, charter)));
}

/* --- amending --- */

bool charter_same_member(const struct charter_member *a, const struct charter_member *b)
{
    return a->node == b->node && memcmp(a->key, b->key, SIGN_KEY) == 0;
}

static void put_members(struct cursor *c, const struct charter *first, const struct charter *next)
{
    uint8_t others = 0;
    for (uint32_t i = 0; i < first->count; i++)
        if (!charter_same_member(&first->members[i], &next->members[i]))
            others++;
    put_u32(c, next->epoch);
    put_u8(c, others);
    for (uint32_t i = 0; i < first->count; i++) {
        if (charter_same_member(&first->members[i], &next->members[i]))
            continue;
        put_u8(c, (uint8_t)i);
        put_u32(c, next->members[i].node);
        put_bytes(c, next->members[i].key, SIGN_KEY);
    }
}

static void put_keys(struct cursor *c, const struct charter *next)
{
    put_u8(c, (uint8_t)next->rotation_count);
    for (uint32_t i = 0; i < next->rotation_count; i++) {
        put_bytes(c, next->rotations[i].key, SIGN_KEY);
        put_bytes(c, next->rotations[i].signature, SIGN_SIGNATURE);
    }
    put_u8(c, (uint8_t)next->client_count);
    for (uint32_t i = 0; i < next->client_count; i++) {
        struct bytes name = bytes_from(next->clients[i].name);
        put_bytes(c, next->clients[i].key, SIGN_KEY);
        put_u8(c, (uint8_t)name.len);
        put_bytes(c, name.data, name.len);
    }
}

struct bytes charter_amend(struct signer *administrator, struct bytes charter,
                           const struct charter *next, uint8_t into[CHARTER_AMENDED_BYTES])
{
    struct cursor c =
        cursor_over(into, next->has_keys ? CHARTER_AMENDED_BYTES : CHARTER_KEYLESS_BYTES);
    struct bytes bytes = charter_first(charter);
    struct charter first;
    enum err err = charter_decode(bytes, &first);
    INVARIANT(err == OK && charter_sound(next) && next->epoch && next->count == first.count);
    put_bytes(&c, bytes.data, bytes.len);
    put_members(&c, &first, next);
    put_signature(&c, administrator, MEMBERS_WORD, into);
    if (next->has_keys) {
        put_keys(&c, next);
        put_signature(&c, administrator, KEYS_WORD, into);
    }
    return c.bad ? (struct bytes){NULL, 0} : (struct bytes){into, (size_t)(c.at - into)};
}

bool charter_rotate(struct charter *charter, struct signer *owner, const uint8_t volume[16],
                    const uint8_t key[SIGN_KEY])
{
    uint8_t digest[SIGN_DIGEST];
    uint32_t number = charter->rotation_count;
    INVARIANT(memcmp(owner->key, charter_owner(charter), SIGN_KEY) == 0);
    if (number == CHARTER_ROTATIONS)
        return false;
    struct charter_rotation *rotation = &charter->rotations[charter->rotation_count++];
    memcpy(rotation->key, key, SIGN_KEY);
    owner->ops->sign(owner, rotation_text(owner, volume, number, key, digest), rotation->signature);
    charter->has_keys = true;
    return true;
}

/* --- succession --- */

/* Anybody can cut the second part off an amendment: what is left succeeds none that has one. */
bool charter_succeeds(const struct charter *next, const struct charter *known)
{
    if (MUTANT(former_owner_amends))
        return next->epoch > known->epoch;
    if (next->rotation_count < known->rotation_count)
        return false;
    for (uint32_t i = 0; i < known->rotation_count; i++)
        if (memcmp(next->rotations[i].key, known->rotations[i].key, SIGN_KEY) != 0)
            return false;
    if (next->rotation_count > known->rotation_count)
        return true;
    if (next->has_keys != known->has_keys)
        return next->has_keys && next->epoch >= known->epoch;
    return next->epoch > known->epoch;
}

enum charter_verdict charter_take(struct charter_record *known, struct signer *signer,
                                  const uint8_t volume[16], struct bytes offered)
{
    struct charter before, next;
    uint8_t uuid[16];
    if (known->len && known->len == offered.len &&
        memcmp(known->bytes, offered.data, offered.len) == 0)
        return CHARTER_KNOWN;
    if (charter_decode(offered, &next) != OK)
        return CHARTER_FORGED;
    charter_uuid(signer, offered, uuid);
    if (memcmp(uuid, volume, sizeof uuid) != 0 || !charter_authentic(signer, offered))
        return CHARTER_FORGED;
    if (charter_decode(charter_bytes(known), &before) == OK && !charter_succeeds(&next, &before))
        return CHARTER_SUPERSEDED;
    INVARIANT(offered.len <= sizeof known->bytes);
    memcpy(known->bytes, offered.data, offered.len);
    known->len = offered.len;
    return CHARTER_TAKEN;
}

/* --- who is in it --- */

const uint8_t *charter_owner(const struct charter *charter)
{
    return owner_after(charter, charter->rotation_count);
}

bool charter_has_key(const struct charter *charter, const uint8_t key[SIGN_KEY])
{
    for (uint32_t i = 0; i < charter->client_count; i++)
        if (memcmp(charter->clients[i].key, key, SIGN_KEY) == 0)
            return true;
    return memcmp(charter_owner(charter), key, SIGN_KEY) == 0;
}

bool charter_was_owner(const struct charter *charter, const uint8_t key[SIGN_KEY])
{
    for (uint32_t i = 0; i < charter->rotation_count; i++)
        if (memcmp(owner_after(charter, i), key, SIGN_KEY) == 0)
            return true;
    return false;
}

uint32_t charter_find(const struct charter *charter, uint32_t node)
{
    for (uint32_t i = 0; i < charter->count; i++)
        if (charter->members[i].node == node)
            return i;
    return CHARTER_NOBODY;
}
