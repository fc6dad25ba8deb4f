/* SPDX-License-Identifier: MIT
 *
 * names.c: texts and keys as numbers.
 *
 * Law
 *   N1  Value v is entry v - 1 of `values`; VALUE_NONE is "nil" and not in the table.
 *   N2  Key k is entry k of `keys`, and history->keys[k].
 */
#include "check/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/arena.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/hash_table.h"

static const struct hash_shape by_text = {HASH_TEXT, sizeof(struct bytes)};
static const struct hash_shape by_pair = {2 * sizeof(uint32_t), 2 * sizeof(uint32_t)};

struct history_names {
    struct arena arena; /* of the texts, which end with NUL */
    struct hash_table values, keys;
};

struct history_names *names_new(void)
{
    struct history_names *names = allocated(calloc(1, sizeof *names));
    arena_init(&names->arena);
    return names;
}

void names_free(struct history_names *names)
{
    hash_free(&names->values);
    hash_free(&names->keys);
    arena_free(&names->arena);
    free(names);
}

uint32_t history_value(struct history *history, const char *text, size_t len)
{
    struct history_names *names = history->names;
    bool fresh;
    struct bytes *entry =
        hash_add(&names->values, by_text, &(struct bytes){(const uint8_t *)text, len}, &fresh);
    if (fresh)
        entry->data = (const uint8_t *)arena_copy(&names->arena, text, len);
    return (uint32_t)(entry - (struct bytes *)names->values.entries) + 1;
}

uint32_t history_number(struct history *history, int64_t number)
{
    char text[24];
    int len = snprintf(text, sizeof text, "%lld", (long long)number);
    return history_value(history, text, (size_t)len);
}

uint32_t history_values(const struct history *history)
{
    return history->names->values.count + 1;
}

const char *history_text(const struct history *history, uint32_t value)
{
    const struct bytes *texts = history->names->values.entries;
    INVARIANT(value < history_values(history));
    return value == VALUE_NONE ? "nil" : (const char *)texts[value - 1].data;
}

bool history_integer(const struct history *history, uint32_t value, int64_t *number)
{
    const char *text = history_text(history, value);
    bool negative = *text == '-';
    const char *digit = text + negative;
    int64_t sum = 0;
    if (value == VALUE_NONE || *digit < '0' || *digit > '9')
        return false;
    for (; *digit >= '0' && *digit <= '9'; digit++) {
        if (sum > (INT64_MAX - (*digit - '0')) / 10)
            return false;
        sum = sum * 10 + (*digit - '0');
    }
    *number = negative ? -sum : sum;
    return true;
}

/* --- keys --- */

enum err history_key(struct history *history, uint32_t volume, uint32_t name,
                     enum history_model model, uint32_t *key)
{
    struct hash_table *keys = &history->names->keys;
    bool fresh;
    const uint32_t *entry = hash_add(keys, by_pair, (uint32_t[]){volume, name}, &fresh);
    *key = (uint32_t)((entry - (const uint32_t *)keys->entries) / 2);
    if (!fresh)
        return history->keys[*key].model == model ? OK : ERR_CONFLICT;
    history->keys =
        grow(history->keys, history->key_count, &history->key_room, sizeof *history->keys);
    history->key_count++;
    INVARIANT(history->key_count == keys->count); /* N2 */
    history->keys[*key] =
        (struct history_key){.model = (uint8_t)model, .name = name, .volume = volume};
    return OK;
}

const char *history_key_text(const struct history *history, uint32_t key)
{
    INVARIANT(key < history->key_count);
    return history_text(history, history->keys[key].name);
}
