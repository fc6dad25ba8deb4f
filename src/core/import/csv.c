/* SPDX-License-Identifier: MIT
 *
 * csv.c: see csv.h.
 */
#include "core/import/csv.h"

struct reader {
    struct bytes text;
    size_t at;
    struct csv_dialect dialect;
    struct csv_row *row;
};

static int peek(const struct reader *r)
{
    return r->at < r->text.len ? r->text.data[r->at] : -1;
}

static bool ends_field(const struct reader *r)
{
    return peek(r) < 0 || peek(r) == '\n' || peek(r) == '\r' || peek(r) == r->dialect.separator;
}

static void skip_spaces(struct reader *r)
{
    while (peek(r) == ' ' && !ends_field(r))
        r->at++;
}

static void read_bare(struct reader *r)
{
    size_t from = r->at, to = r->at;
    for (; !ends_field(r); r->at++) {
        r->row->stray_quote |= peek(r) == '"';
        if (peek(r) != ' ')
            to = r->at + 1;
    }
    text_add_bytes(&r->row->storage, r->text.data + from, to - from);
}

static enum csv_result read_quoted(struct reader *r)
{
    const size_t opening = r->at;
    for (bool doubled = true; doubled;) {
        const uint8_t *from = r->text.data + r->at + 1;
        const uint8_t *quote = memchr(from, '"', r->text.len - r->at - 1);
        if (!quote) {
            r->at = opening;
            return CSV_OPEN_QUOTE;
        }
        r->at = (size_t)(quote - r->text.data) + 1;
        doubled = peek(r) == '"';
        text_add_bytes(&r->row->storage, from, (size_t)(quote - from) + doubled);
    }
    skip_spaces(r);
    return ends_field(r) ? CSV_ROW : CSV_AFTER_QUOTE;
}

static enum csv_result read_field(struct reader *r)
{
    struct csv_row *row = r->row;
    const size_t before = row->storage.len;
    enum csv_result result = CSV_ROW;
    skip_spaces(r);
    if (peek(r) == '"' && !r->dialect.no_quotes)
        result = read_quoted(r);
    else
        read_bare(r);
    if (row->count == 0)
        row->stray_first = row->stray_quote;
    if (row->count == CSV_FIELDS_MAX)
        return row->storage.len > before ? CSV_TOO_WIDE : result;
    row->ends[row->count++] = (uint32_t)row->storage.len;
    if (row->storage.len > before)
        row->filled = row->count;
    return result;
}

size_t csv_line_end(struct bytes text)
{
    if (!text.len || (text.data[0] != '\r' && text.data[0] != '\n'))
        return 0;
    return text.data[0] == '\r' && text.len > 1 && text.data[1] == '\n' ? 2 : 1;
}

enum csv_result csv_read(struct bytes text, bool last, struct csv_dialect dialect,
                         struct csv_row *row)
{
    struct reader r = {.text = text, .dialect = dialect, .row = row};
    enum csv_result result;
    text_clear(&row->storage);
    row->count = row->filled = 0;
    row->stray_quote = false;
    while ((result = read_field(&r)) == CSV_ROW && peek(&r) == dialect.separator)
        r.at++;
    const struct bytes rest = {text.data + r.at, text.len - r.at};
    row->len = r.at + (result == CSV_ROW ? csv_line_end(rest) : 0);
    bool open = result == CSV_OPEN_QUOTE || rest.len == 0 || (rest.len == 1 && peek(&r) == '\r');
    return !last && open ? CSV_MORE : result;
}

struct bytes csv_field(const struct csv_row *row, uint32_t index)
{
    const uint8_t *storage = (const uint8_t *)text_string(&row->storage);
    if (index >= row->count)
        return (struct bytes){storage, 0};
    uint32_t from = index ? row->ends[index - 1] : 0;
    return (struct bytes){storage + from, row->ends[index] - from};
}

void csv_add_field(struct text *out, struct bytes field, uint8_t separator)
{
    bool quoted =
        field.len && (field.data[0] == ' ' || field.data[field.len - 1] == ' ' ||
                      field.data[0] == '"' || memchr(field.data, separator, field.len) ||
                      memchr(field.data, '\n', field.len) || memchr(field.data, '\r', field.len));
    if (quoted)
        csv_add_quoted(out, field);
    else
        text_add_bytes(out, field.data, field.len);
}

void csv_add_quoted(struct text *out, struct bytes field)
{
    text_add_bytes(out, "\"", 1);
    for (size_t i = 0; i < field.len; i++) {
        text_add_bytes(out, field.data + i, 1);
        if (field.data[i] == '"')
            text_add_bytes(out, "\"", 1);
    }
    text_add_bytes(out, "\"", 1);
}
