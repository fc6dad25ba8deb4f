/* SPDX-License-Identifier: MIT
 *
 * lines.c: see lines.h. A table of the lines that were seen gives them their numbers.
 */
#include "core/merge/lines.h"

#include "core/base/hash_table.h"

static size_t count_lines(struct bytes text)
{
    size_t count = 0;
    for (const uint8_t *at = text.data, *end = at + text.len; text.len && at < end; count++) {
        const uint8_t *feed = memchr(at, '\n', (size_t)(end - at));
        at = feed ? feed + 1 : end;
    }
    return count;
}

/* From 1 on. */
static uint32_t number_of(struct hash_table *seen, struct bytes line)
{
    const struct bytes *entry =
        hash_add(seen, (struct hash_shape){HASH_TEXT, sizeof line}, &line, NULL);
    return (uint32_t)(entry - (const struct bytes *)seen->entries) + 1;
}

static void read_one(struct arena *arena, struct hash_table *seen, struct bytes text,
                     struct lines *out)
{
    size_t count = count_lines(text);
    struct bytes *lines = ARENA_ARRAY(arena, struct bytes, count + 1);
    uint32_t *numbers = ARENA_ARRAY(arena, uint32_t, count + 1);
    const uint8_t *at = text.data, *end = at + text.len;
    for (size_t i = 0; i < count; i++) {
        const uint8_t *feed = memchr(at, '\n', (size_t)(end - at));
        const uint8_t *next = feed ? feed + 1 : end;
        lines[i] = (struct bytes){at, (size_t)(next - at)};
        numbers[i] = number_of(seen, lines[i]);
        at = next;
    }
    *out = (struct lines){lines, {numbers, (uint32_t)count}};
}

void lines_read(struct arena *arena, const struct bytes *texts, struct lines *out, unsigned count)
{
    struct hash_table seen = {0};
    for (unsigned i = 0; i < count; i++)
        read_one(arena, &seen, texts[i], &out[i]);
    hash_free(&seen);
}
