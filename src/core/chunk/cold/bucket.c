/* SPDX-License-Identifier: MIT
 *
 * bucket.c: see bucket.h.
 */
#include "core/chunk/cold/bucket.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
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
    snprintf(out + PREFIX_LEN, BUCKET_KEY_MAX - PREFIX_LEN, "%016" PRIx64 "-%016" PRIx64,
             name.chunk, name.copy);
}

bool bucket_key_parse(const uint8_t volume[16], const char *key, struct chunk_name *out)
{
    char prefix[BUCKET_KEY_MAX];
    bucket_prefix(volume, prefix);
    return strncmp(key, prefix, PREFIX_LEN) == 0 && copy_name_parse(key + PREFIX_LEN, out);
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
