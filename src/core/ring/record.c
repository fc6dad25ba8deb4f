/* SPDX-License-Identifier: MIT
 *
 * record.c: see record.h.
 */
#include "core/ring/record.h"

#include "core/base/assert.h"
#include "core/registry/invitation.h"

#define MAGIC     "PFRING\1"
#define MAGIC_LEN (sizeof MAGIC - 1)

static uint64_t position(struct signer *signer, const char *purpose,
                         const uint8_t authority[SIGN_KEY], struct bytes more)
{
    const struct bytes pieces[] = {bytes_from(purpose), {authority, SIGN_KEY}, more};
    uint8_t digest[SIGN_DIGEST];
    signer->ops->digest(signer, pieces, 3, digest);
    struct cursor cursor = cursor_over(digest, sizeof digest);
    return get_u64_be(&cursor);
}

uint64_t ring_key(struct signer *signer, const uint8_t authority[SIGN_KEY],
                  const uint8_t subject[16])
{
    return position(signer, "ring key", authority, (struct bytes){subject, 16}); /* RR1 */
}

uint64_t ring_member(struct signer *signer, const uint8_t authority[SIGN_KEY])
{
    return position(signer, "ring member", authority, bytes_from(""));
}

/* --- writing --- */

static void put_text(struct cursor *cursor, const char *text)
{
    put_u8(cursor, (uint8_t)strlen(text));
    put_bytes(cursor, text, strlen(text));
}

void ring_record_sign(struct signer *authority, const struct ring_location *location,
                      struct ring_record *out)
{
    uint8_t bytes[RING_RECORD_MAX] = {0};
    struct cursor cursor = cursor_over(bytes, sizeof bytes - SIGN_SIGNATURE);
    put_bytes(&cursor, MAGIC, MAGIC_LEN);
    put_bytes(&cursor, authority->key, SIGN_KEY);
    put_bytes(&cursor, location->subject, sizeof location->subject);
    put_bytes(&cursor, location->cell, sizeof location->cell);
    put_bytes(&cursor, location->fingerprint, sizeof location->fingerprint);
    put_u64(&cursor, location->number);
    put_u64(&cursor, (uint64_t)location->expires);
    put_text(&cursor, location->name);
    uint8_t *count = cursor.at;
    put_u8(&cursor, 0);
    while (*count < location->address_count &&
           strlen(location->addresses[*count]) < cursor_left(&cursor))
        put_text(&cursor, location->addresses[(*count)++]);
    size_t len = (size_t)(cursor.at - bytes);
    authority->ops->sign(authority, (struct bytes){bytes, len}, bytes + len);
    enum err err = ring_record_read(authority, (struct bytes){bytes, len + SIGN_SIGNATURE}, out);
    INVARIANT(!cursor.bad && err == OK);
}

void ring_record_put(struct cursor *cursor, const struct ring_record *record)
{
    put_u16(cursor, record->len);
    put_bytes(cursor, record->bytes, record->len);
}

/* --- reading --- */

static void get_into(struct cursor *cursor, void *out, size_t len)
{
    const uint8_t *bytes = get_bytes(cursor, len);
    if (bytes)
        memcpy(out, bytes, len);
}

/* `out` is zeroed. */
static bool get_text(struct cursor *cursor, char *out, size_t size)
{
    size_t len = get_u8(cursor);
    if (len < size)
        get_into(cursor, out, len);
    return strlen(out) == len;
}

static bool parse(struct bytes body, struct ring_location *out)
{
    struct cursor cursor = cursor_over(body.data, body.len);
    const uint8_t *head = get_bytes(&cursor, MAGIC_LEN + SIGN_KEY);
    memset(out, 0, sizeof *out);
    get_into(&cursor, out->subject, sizeof out->subject);
    get_into(&cursor, out->cell, sizeof out->cell);
    get_into(&cursor, out->fingerprint, sizeof out->fingerprint);
    out->number = get_u64(&cursor);
    out->expires = (int64_t)get_u64(&cursor);
    bool valid = get_text(&cursor, out->name, sizeof out->name) && record_name_sound(out->name);
    out->address_count = get_u8(&cursor);
    valid = valid && out->address_count >= 1 && out->address_count <= RING_ADDRESSES;
    for (uint32_t i = 0; valid && i < out->address_count; i++)
        valid = get_text(&cursor, out->addresses[i], RECORD_ADDR_MAX) &&
                invitation_address_sound(out->addresses[i]);
    return valid && head && memcmp(head, MAGIC, MAGIC_LEN) == 0 && !cursor.bad &&
           cursor_left(&cursor) == 0;
}

enum err ring_record_read(struct signer *signer, struct bytes bytes, struct ring_record *out)
{
    struct ring_location location;
    memset(out, 0, sizeof *out);
    if (bytes.len <= SIGN_SIGNATURE || bytes.len > RING_RECORD_MAX)
        return ERR_DECODE;
    const struct bytes body = {bytes.data, bytes.len - SIGN_SIGNATURE};
    const uint8_t *authority = bytes.data + MAGIC_LEN;
    if (!parse(body, &location))
        return ERR_DECODE;
    if (!signer->ops->verify(signer, authority, body, body.data + body.len)) /* RR2 */
        return ERR_CERTIFICATE;
    out->key = ring_key(signer, authority, location.subject);
    out->member = ring_member(signer, authority);
    out->number = location.number;
    out->expires = location.expires;
    out->of_cell = memcmp(location.subject, location.cell, sizeof location.cell) == 0;
    out->len = (uint16_t)bytes.len;
    memcpy(out->bytes, bytes.data, bytes.len);
    return OK;
}

void ring_record_location(const struct ring_record *record, struct ring_location *out)
{
    INVARIANT(record->len > SIGN_SIGNATURE);
    bool valid = parse((struct bytes){record->bytes, record->len - SIGN_SIGNATURE}, out);
    INVARIANT(valid); /* RR2 */
}

const uint8_t *ring_record_authority(const struct ring_record *record)
{
    return record->bytes + MAGIC_LEN;
}

void ring_record_get(struct signer *signer, struct cursor *cursor, struct ring_record *out)
{
    size_t len = get_u16(cursor);
    const uint8_t *bytes = get_bytes(cursor, len);
    memset(out, 0, sizeof *out);
    if (len && !cursor->bad && ring_record_read(signer, (struct bytes){bytes, len}, out) != OK)
        cursor->bad = true;
}
