/* SPDX-License-Identifier: MIT
 *
 * ldif.c: see ldif.h.
 */
#include "core/labels/ldif.h"
#include "core/base/base64.h"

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

void ldif_add(struct text *ldif, const char *name, const char *value)
{
    if (is_safe(bytes_from(value))) {
        text_add(ldif, "%s: %s\n", name, value);
        return;
    }
    text_add(ldif, "%s:: ", name);
    base64_add(ldif, value, strlen(value));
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
    struct bytes decoded;
    struct arena arena;
    arena_init(&arena);
    const bool valid = base64_read(text, strlen(text), &arena, &decoded);
    if (valid)
        text_add_bytes(value, decoded.data, decoded.len);
    arena_free(&arena);
    return valid;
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
