/* SPDX-License-Identifier: MIT
 *
 * causal_token.c: causality tokens, as text and, so that the checksum is no barrier, as the bytes
 * before it. An accepted token is printed as one that means the same.
 */
#include "core/client/routing/causal_token.h"

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "fuzz.h"

static void parse(struct bytes text, struct arena *arena)
{
    struct causal_token token, again;
    if (!causal_token_parse(text, arena, &token))
        return;
    INVARIANT(causal_token_parse(bytes_from(causal_token_print(&token, arena)), arena, &again));
    INVARIANT(again.volume == token.volume && again.past.floor == token.past.floor);
    INVARIANT(past_covers(&again.past, &token.past) && past_covers(&token.past, &again.past));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    uint8_t sum[4] = {0};
    struct cursor cursor = cursor_over(sum, sizeof sum);
    arena_init(&arena);
    parse((struct bytes){data, size}, &arena);
    char *text = arena_alloc(&arena, 2 * size + 16);
    put_u32(&cursor, checksum32(data, size));
    memcpy(text, "pt1-", 5);
    hex_print(data, size, text + 4);
    hex_print(sum, sizeof sum, text + 4 + 2 * size);
    parse(bytes_from(text), &arena);
    arena_free(&arena);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct stamp last[] = {{50, 1}, {70, 2}, {60, 65539}};
    const struct causal_token token = {5, {40, number % 4, last}};
    struct cursor cursor = cursor_over(out, FUZZ_INPUT_MAX);
    struct arena arena;
    arena_init(&arena);
    if (number < 4) {
        struct bytes text = bytes_from(causal_token_print(&token, &arena));
        put_bytes(&cursor, text.data, text.len);
    } else if (number < 8) {
        put_u64(&cursor, token.volume);
        put_past(&cursor, &token.past);
    }
    arena_free(&arena);
    return FUZZ_INPUT_MAX - cursor_left(&cursor);
}
