/* SPDX-License-Identifier: MIT
 *
 * text.c: a string that grows.
 */
#include "core/base/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/utf8.h"

static void need(struct text *text, size_t more)
{
    size_t wanted = text->len + more + 1;
    INVARIANT(wanted > more);
    if (wanted <= text->room)
        return;
    text->room = wanted < 256 ? 256 : wanted + wanted / 2;
    text->data = allocated(realloc(text->data, text->room));
}

void text_add(struct text *text, const char *format, ...)
{
    va_list arguments, again;
    INVARIANT(format != NULL);
    va_start(arguments, format);
    va_copy(again, arguments);
    int len = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    INVARIANT(len >= 0);
    need(text, (size_t)len);
    vsnprintf(text->data + text->len, (size_t)len + 1, format, again);
    va_end(again);
    text->len += (size_t)len;
}

void text_add_bytes(struct text *text, const void *data, size_t len)
{
    need(text, len);
    if (len)
        memcpy(text->data + text->len, data, len);
    text->len += len;
    text->data[text->len] = 0;
}

/* $'...', in which a terminal meets nothing that it would obey. */
static void add_escaped(struct text *text, const char *word)
{
    text_add(text, "$'");
    while (*word) {
        size_t len = *word == '\'' || *word == '\\' ? 0 : utf8_printable(word, UTF8_MAX);
        if (len)
            text_add_bytes(text, word, len);
        else
            text_add(text, "\\x%02x", (unsigned)(unsigned char)*word);
        word += len ? len : 1;
    }
    text_add(text, "'");
}

void text_add_shell(struct text *text, const char *word)
{
    static const char plain[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789@%+=:,./-_";
    if (*word && !word[strspn(word, plain)]) {
        text_add_bytes(text, word, strlen(word));
        return;
    }
    for (size_t at = 0, len; word[at]; at += len)
        if ((len = utf8_printable(word + at, UTF8_MAX)) == 0) {
            add_escaped(text, word);
            return;
        }
    text_add_bytes(text, "'", 1);
    for (; *word; word++)
        text_add_bytes(text, *word == '\'' ? "'\\''" : word, *word == '\'' ? 4 : 1);
    text_add_bytes(text, "'", 1);
}

void text_clear(struct text *text)
{
    text->len = 0;
    if (text->data)
        text->data[0] = 0;
}

void text_free(struct text *text)
{
    free(text->data);
    *text = (struct text){0};
}

const char *text_string(const struct text *text)
{
    return text->data ? text->data : "";
}
