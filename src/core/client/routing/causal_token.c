/* SPDX-License-Identifier: MIT
 *
 * causal_token.c: see causal_token.h. A token is "pt1-" and, in hexadecimal, the volume's hash, the
 * vector clock, and a checksum of both.
 */
#include "core/client/routing/causal_token.h"

#include "core/base/assert.h"
#include "core/base/hex.h"

#define PREFIX     "pt1-"
#define PREFIX_LEN (sizeof PREFIX - 1)
#define SUM_BYTES  4u

STATIC_ASSERT(sizeof CAUSAL_AWAIT_PREFIX - 1 + CAUSAL_TOKEN_LEN(CAUSAL_AWAIT_AUTHORS) <= 255,
              "Linux allows 255 bytes in the name of an attribute");

uint64_t causal_token_volume(const uint8_t uuid[16])
{
    return checksum64(uuid, 16, 0);
}

const char *causal_token_print(const struct causal_token *token, struct arena *arena)
{
    size_t text_len = CAUSAL_TOKEN_LEN(token->past.count), len = (text_len - PREFIX_LEN) / 2;
    uint8_t *bytes = arena_alloc(arena, len);
    char *text = arena_alloc(arena, text_len + 1);
    struct cursor cursor = cursor_over(bytes, len);
    put_u64(&cursor, token->volume);
    put_past(&cursor, &token->past);
    put_u32(&cursor, checksum32(bytes, len - SUM_BYTES));
    INVARIANT(!cursor.bad && cursor_left(&cursor) == 0);
    memcpy(text, PREFIX, sizeof PREFIX);
    hex_print(bytes, len, text + PREFIX_LEN);
    return text;
}

/* A C program may pass the string's NUL along. */
static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r' || byte == 0;
}

bool causal_token_parse(struct bytes text, struct arena *arena, struct causal_token *out)
{
    while (text.len && is_blank(text.data[0]))
        text = (struct bytes){text.data + 1, text.len - 1};
    while (text.len && is_blank(text.data[text.len - 1]))
        text.len--;
    if (text.len < CAUSAL_TOKEN_LEN(0) || text.len > CAUSAL_TOKEN_LEN(PAST_MOST) || text.len % 2 ||
        memcmp(text.data, PREFIX, PREFIX_LEN) != 0)
        return false;
    size_t len = (text.len - PREFIX_LEN) / 2;
    uint8_t *bytes = arena_alloc(arena, len);
    for (size_t i = 0; i < len; i++) {
        const uint8_t *digits = text.data + PREFIX_LEN + 2 * i;
        int high = hex_digit(digits[0]), low = hex_digit(digits[1]);
        if (high < 0 || low < 0)
            return false;
        bytes[i] = (uint8_t)(high << 4 | low);
    }
    struct cursor cursor = cursor_over(bytes, len);
    out->volume = get_u64(&cursor);
    out->past = get_past(&cursor, arena);
    return get_u32(&cursor) == checksum32(bytes, len - SUM_BYTES) && !cursor.bad &&
           cursor_left(&cursor) == 0;
}
