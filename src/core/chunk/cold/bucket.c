/* SPDX-License-Identifier: MIT
 *
 * bucket.c: see bucket.h.
 */
#include "core/chunk/cold/bucket.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/chunk/copy_file.h"

#define PREFIX_LEN 33u

void bucket_prefix(const uint8_t volume[16], char out[BUCKET_KEY_MAX])
{
    struct cursor c = cursor_over(volume, 16);
    uint64_t high = get_u64_be(&c), low = get_u64_be(&c);
    snprintf(out, BUCKET_KEY_MAX, "%016" PRIx64 "%016" PRIx64 "/", high, low);
}

void bucket_key(const uint8_t volume[16], struct chunk_name name, char out[BUCKET_KEY_MAX])
{
    bucket_prefix(volume, out);
    if (name.chunk == BUCKET_MARKER)
        snprintf(out + PREFIX_LEN, BUCKET_KEY_MAX - PREFIX_LEN, "0-%016" PRIx64 "/marker",
                 name.copy);
    else
        snprintf(out + PREFIX_LEN, BUCKET_KEY_MAX - PREFIX_LEN, "%016" PRIx64 "-%016" PRIx64,
                 name.chunk, name.copy);
}

static bool marker_parse(const uint8_t volume[16], const char *key, struct chunk_name *out)
{
    char expected[BUCKET_KEY_MAX];
    *out = (struct chunk_name){BUCKET_MARKER, 0};
    for (const char *digit = key + PREFIX_LEN + 2; hex_digit(*digit) >= 0; digit++)
        out->copy = out->copy << 4 | (uint64_t)hex_digit(*digit);
    bucket_key(volume, *out, expected);
    return out->copy && strcmp(key, expected) == 0;
}

bool bucket_key_parse(const uint8_t volume[16], const char *key, struct chunk_name *out)
{
    char prefix[BUCKET_KEY_MAX];
    bucket_prefix(volume, prefix);
    if (strncmp(key, prefix, PREFIX_LEN) != 0)
        return false;
    if (strncmp(key + PREFIX_LEN, "0-", 2) == 0)
        return marker_parse(volume, key, out);
    return copy_name_parse(key + PREFIX_LEN, out) && out->chunk != BUCKET_MARKER;
}

const char *bucket_next_key(struct bytes *keys)
{
    const char *key = (const char *)keys->data;
    if (!keys->len)
        return NULL;
    size_t size = strnlen(key, keys->len) + 1;
    INVARIANT(size <= keys->len);
    *keys = (struct bytes){keys->data + size, keys->len - size};
    return key;
}
