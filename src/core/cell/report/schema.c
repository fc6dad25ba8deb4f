/* SPDX-License-Identifier: MIT
 *
 * schema.c: see schema.h.
 */
#include "core/cell/report/schema.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"

/* The rows have room up to the next power of two. */
void *rows_add(struct arena *arena, any_rows *rows, size_t size)
{
    INVARIANT(rows->known || !rows->count); /* RS2 */
    if ((rows->count & (rows->count - 1)) == 0) {
        void *larger = arena_alloc(arena, size * (rows->count ? 2 * rows->count : 1));
        if (rows->count)
            memcpy(larger, rows->at, size * rows->count);
        rows->at = larger;
    }
    rows->known = true;
    return memset((char *)rows->at + size * rows->count++, 0, size);
}

bool nodes_have(node_rows nodes, uint32_t node)
{
    EACH_ROW (one, nodes)
        if (*one == node)
            return true;
    return false;
}

node_rows nodes_of_array(struct arena *arena, const uint32_t *nodes, uint32_t count)
{
    node_rows rows = {.known = true};
    for (uint32_t i = 0; i < count; i++)
        *ADD_ROW(arena, rows) = nodes[i];
    return rows;
}

const char *report_vtext(struct arena *arena, const char *format, va_list arguments)
{
    va_list again;
    va_copy(again, arguments);
    const int length = vsnprintf(NULL, 0, format, again);
    va_end(again);
    INVARIANT(length >= 0);
    char *text = arena_alloc(arena, (size_t)length + 1);
    vsnprintf(text, (size_t)length + 1, format, arguments);
    return text;
}

const char *report_text(struct arena *arena, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const char *text = report_vtext(arena, format, arguments);
    va_end(arguments);
    return text;
}

void word_complete(const char *const *words, struct any_word *word)
{
    for (unsigned i = 0; words[i]; i++)
        if (word->text ? strcmp(word->text, words[i]) == 0 : word->is == i)
            *word = (struct any_word){i, words[i]};
    INVARIANT(word->text); /* RS3 */
}

void report_complete(const struct report_schema *schema, void *report)
{
    for (const struct report_member *m = schema->members; m < schema->members + schema->count;
         m++) {
        void *at = (char *)report + m->offset;
        const any_rows *rows = at;
        if (m->kind == HOLDS_NAME)
            *(const char **)at = or_empty(*(const char **)at);
        else if (m->kind == HOLDS_WORD)
            word_complete(m->words, at);
        else if (m->kind == HOLDS_PART || m->kind == HOLDS_PART_OR_NULL)
            report_complete(m->of(), at);
        for (size_t i = 0; m->kind == HOLDS_ROWS && i < rows->count; i++)
            report_complete(m->of(), (char *)rows->at + i * m->of()->size);
    }
}
