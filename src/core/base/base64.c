/* SPDX-License-Identifier: MIT
 *
 * base64.c: see base64.h.
 */
#include "core/base/base64.h"

#include <sodium/utils.h>
#include <stdlib.h>

#include "core/base/assert.h"

#define VARIANT sodium_base64_VARIANT_ORIGINAL

void base64_add(struct text *out, const void *data, size_t len)
{
    const size_t room = sodium_base64_encoded_len(len, VARIANT);
    char *encoded = allocated(malloc(room));
    text_add_bytes(out, sodium_bin2base64(encoded, room, data, len, VARIANT), room - 1);
    free(encoded);
}

bool base64_read(const char *text, size_t len, struct arena *arena, struct bytes *out)
{
    const size_t room = len / 4 * 3;
    uint8_t *bytes = arena_alloc(arena, room + 1);
    size_t used = 0;
    if (sodium_base642bin(bytes, room, text, len, NULL, &used, NULL, VARIANT) != 0)
        return false;
    bytes[used] = 0;
    *out = (struct bytes){bytes, used};
    return true;
}
