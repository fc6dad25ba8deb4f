/* SPDX-License-Identifier: MIT
 *
 * fields.c: see fields.h.
 */
#include "core/jobs/fields.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define KEY_LETTERS "abcdefghijklmnopqrstuvwxyz"

void fields_add(struct fields *fields, const char *key, const char *value)
{
    size_t key_size = strlen(key) + 1, value_size = strlen(value) + 1;
    INVARIANT(key[0] && !key[strspn(key, KEY_LETTERS)]);
    char *both = zalloc(key_size + value_size);
    memcpy(both, key, key_size);
    memcpy(both + key_size, value, value_size);
    fields->list = grow(fields->list, fields->count, &fields->room, sizeof *fields->list);
    fields->list[fields->count++] = (struct field){both, both + key_size};
}

void fields_add_number(struct fields *fields, const char *key, uint64_t number)
{
    char digits[24];
    snprintf(digits, sizeof digits, "%llu", (unsigned long long)number);
    fields_add(fields, key, digits);
}

void fields_keep(struct fields *fields, uint32_t count)
{
    while (fields->count > count)
        free(fields->list[--fields->count].key);
}

void fields_free(struct fields *fields)
{
    fields_keep(fields, 0);
    free(fields->list);
    *fields = (struct fields){0};
}

const char *fields_next(const struct fields *fields, const char *key, uint32_t *at)
{
    while (*at < fields->count)
        if (strcmp(fields->list[(*at)++].key, key) == 0)
            return fields->list[*at - 1].value;
    return NULL;
}

const char *fields_get(const struct fields *fields, const char *key)
{
    const char *value = fields_next(fields, key, &(uint32_t){0});
    return value ? value : "";
}

uint64_t fields_number(const struct fields *fields, const char *key)
{
    return strtoull(fields_get(fields, key), NULL, 10);
}

bool fields_have(const struct fields *fields, const char *key, const char *value)
{
    uint32_t at = 0;
    for (const char *one; (one = fields_next(fields, key, &at));)
        if (strcmp(one, value) == 0)
            return true;
    return false;
}

void fields_encode(const struct fields *fields, struct text *out)
{
    for (uint32_t i = 0; i < fields->count; i++) {
        text_add(out, "%s ", fields->list[i].key);
        for (const char *at = fields->list[i].value; *at;) {
            size_t plain = strcspn(at, "\n\\");
            text_add_bytes(out, at, plain);
            at += plain;
            if (*at)
                text_add_bytes(out, *at++ == '\n' ? "\\n" : "\\\\", 2);
        }
        text_add_bytes(out, "\n", 1);
    }
}

/* In place. */
static bool decode_line(char *line, struct fields *out)
{
    size_t key_len = strspn(line, KEY_LETTERS);
    if (!key_len || line[key_len] != ' ')
        return false;
    char *value = line + key_len + 1, *to = value;
    line[key_len] = 0;
    for (const char *from = value; *from; from++) {
        bool escaped = *from == '\\';
        from += escaped;
        if (escaped && *from != 'n' && *from != '\\')
            return false;
        *to++ = (char)(escaped && *from == 'n' ? '\n' : *from);
    }
    *to = 0;
    fields_add(out, line, value);
    return true;
}

bool fields_decode(struct bytes text, struct fields *out)
{
    *out = (struct fields){0};
    if (!text.len || text.len > FIELDS_BYTES_MAX || memchr(text.data, 0, text.len))
        return text.len == 0;
    char *copy = memcpy(zalloc(text.len + 1), text.data, text.len), *line = copy;
    for (char *end; (end = strchr(line, '\n')); line = end + 1) {
        *end = 0;
        if (!decode_line(line, out))
            break;
    }
    bool whole = line == copy + text.len;
    free(copy);
    if (!whole)
        fields_free(out);
    return whole;
}
