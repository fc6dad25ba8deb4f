/* SPDX-License-Identifier: MIT
 *
 * ldif.c: see ldif.h.
 */
#include "core/labels/ldif.h"

static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

static int folded(char letter)
{
    return letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : (uint8_t)letter;
}

int ldif_compare(const char *a, const char *b)
{
    for (; *a && folded(*a) == folded(*b); a++)
        b++;
    return folded(*a) - folded(*b);
}

/* --- writing --- */

static bool is_safe(struct bytes value)
{
    for (size_t i = 0; i < value.len; i++)
        if (value.data[i] < ' ' || value.data[i] > '~')
            return false;
    return value.len == 0 || (!strchr(" :<", value.data[0]) && value.data[value.len - 1] != ' ');
}

static void add_base64(struct text *ldif, struct bytes value)
{
    for (size_t at = 0; at < value.len; at += 3) {
        char group[4];
        uint32_t bits = 0;
        for (size_t i = 0; i < 3; i++)
            bits = bits << 8 | (at + i < value.len ? value.data[at + i] : 0u);
        for (size_t i = 0; i < 4; i++)
            group[i] = (char)(at + i <= value.len ? base64[bits >> (18 - 6 * i) & 63] : '=');
        text_add_bytes(ldif, group, sizeof group);
    }
}

void ldif_add(struct text *ldif, const char *name, const char *value)
{
    if (is_safe(bytes_from(value))) {
        text_add(ldif, "%s: %s\n", name, value);
        return;
    }
    text_add(ldif, "%s:: ", name);
    add_base64(ldif, bytes_from(value));
    text_add(ldif, "\n");
}

/* --- reading --- */

/* One line, joined with its continuation lines, which begin with a blank. */
static void take_line(struct bytes *rest, struct text *line)
{
    text_clear(line);
    for (size_t skip = 0; rest->len && (!skip || rest->data[0] == ' '); skip = 1) {
        const uint8_t *end = memchr(rest->data, '\n', rest->len);
        size_t len = end ? (size_t)(end - rest->data) : rest->len, used = len + (end != NULL);
        text_add_bytes(line, rest->data + skip, len - skip);
        *rest = (struct bytes){rest->data + used, rest->len - used};
    }
}

static bool take_base64(const char *text, struct text *value)
{
    uint32_t bits = 0, held = 0;
    for (; *text && *text != '='; text++) {
        const char *digit = strchr(base64, *text);
        if (!digit)
            return false;
        bits = (bits << 6 | (uint32_t)(digit - base64)) & 0xffff;
        held += 6;
        if (held >= 8) {
            held -= 8;
            text_add_bytes(value, &(uint8_t){(uint8_t)(bits >> held)}, 1);
        }
    }
    return true;
}

static bool take_attribute(const char *line, struct ldif_reader *reader)
{
    const char *colon = strchr(line, ':');
    if (!colon || colon == line || line[0] == '#' || colon[1] == '<')
        return false;
    bool encoded = colon[1] == ':';
    const char *value = colon + 1 + encoded;
    value += strspn(value, " ");
    text_clear(&reader->name);
    text_clear(&reader->value);
    text_add_bytes(&reader->name, line, (size_t)(colon - line));
    if (encoded)
        return take_base64(value, &reader->value);
    text_add(&reader->value, "%s", value);
    return true;
}

bool ldif_next(struct ldif_reader *reader)
{
    struct text line = {0};
    bool found = false;
    while (!found && reader->rest.len) {
        take_line(&reader->rest, &line);
        found = take_attribute(text_string(&line), reader);
    }
    text_free(&line);
    if (!found) {
        text_free(&reader->name);
        text_free(&reader->value);
    }
    return found;
}
