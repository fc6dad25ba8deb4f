/* SPDX-License-Identifier: MIT
 *
 * import.c: see import.h.
 */
#include "core/import/import.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/same_bytes.h"
#include "core/base/saved.h"
#include "core/import/export.h"
#include "core/import/private.h"

#define PIECE  65536u
#define WINDOW (1u << 20)     /* bytes in which a row is looked for at first */
#define BOM    "\xef\xbb\xbf" /* a byte-order mark inside, where files were concatenated */

struct import {
    struct import_options options;
    struct import_fault fault;
    struct saved saved;
    struct text plain; /* read and decoded, but from `at` on not parsed yet */
    size_t at;
    size_t window; /* it grows for a long row, up to IMPORT_ROW_MAX */
    uint64_t line; /* at `at` */
    bool begun, ended, any;
    struct csv_row row, header; /* header.count 0: there is none */
    uint64_t row_line, doubtful_line;
    uint32_t width, key;
    struct text value;
    uint8_t raw[PIECE], decoded[SAVED_ROOM(PIECE)];
};

__attribute__((format(printf, 3, 4))) static bool fail(struct import *im, uint64_t line,
                                                       const char *format, ...)
{
    va_list arguments;
    if (im->fault.text[0])
        return false;
    im->fault.line = line;
    va_start(arguments, format);
    vsnprintf(im->fault.text, sizeof im->fault.text, format, arguments);
    va_end(arguments);
    return false;
}

/* --- text --- */

static struct bytes unparsed(const struct import *im)
{
    return (struct bytes){(const uint8_t *)text_string(&im->plain) + im->at,
                          im->plain.len - im->at};
}

static bool begins(struct bytes text, const char *prefix)
{
    return text.len >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

/* Afterwards a whole window lies in the buffer. */
static void fill(struct import *im)
{
    if (im->ended || im->plain.len - im->at > im->window)
        return;
    if (im->at)
        memmove(im->plain.data, im->plain.data + im->at, im->plain.len - im->at);
    im->plain.len -= im->at;
    im->at = 0;
    while (!im->ended && im->plain.len <= im->window + WINDOW) {
        size_t len = im->options.read(im->options.ctx, im->raw, PIECE);
        text_add_bytes(&im->plain, im->decoded,
                       saved_decode(&im->saved, im->raw, len, im->decoded));
        im->ended = len < PIECE;
    }
    INVARIANT(im->plain.len <= (size_t)IMPORT_ROW_MAX + WINDOW + sizeof im->decoded); /* IM4 */
    if (im->ended && !saved_whole(&im->saved))
        fail(im, 0, "the table ends in the middle of a UTF-16 character; save it again");
    if (im->ended && im->plain.len && im->plain.data[im->plain.len - 1] == '\x1a')
        im->plain.len--; /* MS-DOS's end of file */
}

static void pass(struct import *im, size_t len)
{
    const struct bytes text = unparsed(im);
    for (size_t i = 0; i < len; i++) /* CR LF counts at its LF */
        im->line +=
            text.data[i] <= '\r' && csv_line_end((struct bytes){text.data + i, text.len - i}) == 1;
    im->at += len;
}

/* --- rows --- */

static bool row_fault(struct import *im, enum csv_result result)
{
    if (result == CSV_OPEN_QUOTE || result == CSV_MORE)
        return fail(im, result == CSV_MORE ? im->row_line : im->line,
                    "a quote is never closed%s; if quotes are ordinary text, add --no-quotes",
                    result == CSV_MORE ? ", or the row is longer than 130 MiB" : "");
    if (result == CSV_AFTER_QUOTE)
        return fail(im, im->line,
                    "text follows a closing quote; double each quote inside a quoted field, or add "
                    "--no-quotes");
    return fail(im, im->row_line, "the row has more than %u fields", CSV_FIELDS_MAX);
}

/* Reads the row at `at`, with as large a window as it needs. */
static enum csv_result read_window(struct import *im, struct csv_row *row)
{
    for (;; fill(im)) {
        struct bytes text = unparsed(im);
        bool last = im->ended && text.len <= im->window;
        text.len = text.len < im->window ? text.len : im->window;
        enum csv_result result = csv_read(text, last, im->options.dialect, row);
        if (result != CSV_MORE || im->window == IMPORT_ROW_MAX) {
            im->window = WINDOW;
            return result;
        }
        im->window = 2 * im->window < IMPORT_ROW_MAX ? 2 * im->window : IMPORT_ROW_MAX;
    }
}

/* The next that is not empty. */
static bool read_row(struct import *im, struct csv_row *row)
{
    do {
        fill(im);
        if (begins(unparsed(im), BOM))
            im->at += strlen(BOM);
        if (!unparsed(im).len || im->fault.text[0])
            return false;
        enum csv_result result = read_window(im, row);
        const struct bytes text = unparsed(im);
        size_t good = export_text_length((struct bytes){text.data, row->len});
        im->row_line = im->line;
        pass(im, good);
        if (good < row->len && result != CSV_MORE && !text.data[good])
            return fail(im, im->line, "there is a zero byte; " SAVED_ZERO_ADVICE);
        if (good < row->len && result != CSV_MORE)
            return fail(im, im->line,
                        "byte 0x%02x is not UTF-8 or UTF-16 text; save the table as UTF-8, or "
                        "convert it, as with: iconv -f WINDOWS-1252 -t UTF-8",
                        text.data[good]);
        if (result != CSV_ROW)
            return row_fault(im, result);
    } while (!row->filled);
    return true;
}

static const char *separator_name(uint8_t separator, char name[4])
{
    snprintf(name, 4, "'%c'", separator);
    return separator == '\t' ? "tab" : name;
}

static bool check_width(struct import *im, const struct csv_row *row)
{
    char name[4];
    const char *separator = separator_name(im->options.dialect.separator, name);
    if (row->count == 1)
        return fail(im, im->row_line,
                    "the row has no separator (%s), so it has no value; name another one with "
                    "--separator, or leave out lines above the table with --skip",
                    separator);
    if (row->count < im->width || row->filled > im->width)
        return fail(im, im->row_line,
                    "the row has %u fields, and the table has %u columns; put fields that contain "
                    "the separator (%s) in quotes",
                    row->count < im->width ? row->count : row->filled, im->width, separator);
    return true;
}

/* --- the beginning --- */

static void skip_lines(struct import *im)
{
    for (fill(im); im->line <= im->options.skip && unparsed(im).len; fill(im)) {
        struct bytes text = unparsed(im);
        size_t len = 0, end = 0;
        while (len < text.len && len < WINDOW - 1 &&
               !(end = csv_line_end((struct bytes){text.data + len, text.len - len})))
            len++;
        pass(im, len + end);
    }
    struct bytes text = unparsed(im);
    if (!begins(text, "sep=") || text.len <= 5 || csv_line_end((struct bytes){text.data + 4, 1}))
        return;
    size_t end = csv_line_end((struct bytes){text.data + 5, text.len - 5});
    if (end) {
        if (!im->options.dialect.separator) /* Excel's way to name it */
            im->options.dialect.separator = text.data[4];
        pass(im, 5 + end);
    }
}

static uint8_t lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? c | 0x20 : c;
}

/* Its index, or CSV_FIELDS_MAX. */
static uint32_t column_named(const struct csv_row *row, const char *name)
{
    for (uint32_t i = 0; i < row->filled; i++) {
        struct bytes field = csv_field(row, i);
        size_t same = 0;
        while (same < field.len && lower(field.data[same]) == lower((uint8_t)name[same]))
            same++;
        if (same == field.len && !name[same])
            return i;
    }
    return CSV_FIELDS_MAX;
}

static bool names_key_and_value(const struct csv_row *row)
{
    return column_named(row, "key") < CSV_FIELDS_MAX && column_named(row, "value") < CSV_FIELDS_MAX;
}

static bool has_column_name(const struct csv_row *row)
{
    static const char *const usual[] = {"key",  "value", "id",         "name",
                                        "code", "title", "description"};
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        if (column_named(row, usual[i]) < CSV_FIELDS_MAX)
            return true;
    return false;
}

/* The other columns become a JSON object, in which a repeated name would hide a value. */
static bool check_names(struct import *im)
{
    for (uint32_t i = 0; i < im->width && im->width > 2; i++) {
        struct bytes name = csv_field(&im->header, i);
        for (uint32_t k = 0; k < i && i != im->key; k++) {
            struct bytes other = csv_field(&im->header, k);
            if (k != im->key && same_bytes(name, other))
                return fail(im, im->row_line,
                            "columns %u and %u have the same name; rename one of them", k + 1,
                            i + 1);
        }
    }
    return true;
}

/* The first row is in im->header. It stays there, or is left to be read again. */
static bool choose_header(struct import *im, const struct survey *survey, size_t first_at)
{
    const struct import_options *options = &im->options;
    uint32_t key = column_named(&im->header, options->key ? options->key : "key");
    bool named = names_key_and_value(&im->header);
    bool unknown = options->header == IMPORT_HEADER_UNKNOWN;
    if (options->header != IMPORT_HEADER_NO && survey->title_likely && check_width(im, &im->header))
        return fail(im, im->row_line,
                    "this row looks like a title; leave out lines above the table with --skip, or "
                    "add --no-header if it is a record");
    if (options->key && key == CSV_FIELDS_MAX)
        return fail(im, im->row_line, "the header has no column '%.100s'", options->key);
    if (options->header == IMPORT_HEADER_YES || options->key || (unknown && named)) {
        im->key = key < CSV_FIELDS_MAX ? key : 0;
        im->width = im->header.filled > 2 ? im->header.filled : 2;
        return check_width(im, &im->header) && check_names(im);
    }
    bool likely = survey->header_likely ||
                  (survey->rows > 1 && !survey->first_digit && has_column_name(&im->header));
    if (unknown && likely && check_width(im, &im->header))
        return fail(im, im->row_line,
                    "this row looks like a header; add --header if it is one, or else --no-header");
    if (unknown && survey->rows > 1 && !survey->first_number)
        im->doubtful_line = im->row_line;
    im->header.count = 0;
    im->at = first_at;
    im->line = im->row_line;
    return true;
}

/* The sample has a whole line, and a whole first row of TSV, however long that is. */
static struct sample take_sample(struct import *im)
{
    const struct csv_dialect given = im->options.dialect;
    if (!given.separator)
        im->options.dialect.separator = '\t';
    read_window(im, &im->row);
    im->options.dialect = given;
    return (struct sample){unparsed(im), im->ended, &im->row};
}

static bool begin(struct import *im)
{
    uint8_t rival = 0;
    im->begun = true;
    skip_lines(im);
    const struct sample sample = take_sample(im);
    if (begins(sample.text, "PK\3\4") || begins(sample.text, "\xd0\xcf\x11\xe0"))
        return fail(im, 0, "this is a workbook or an archive; save the table as CSV");
    struct csv_dialect *dialect = &im->options.dialect;
    struct survey survey = dialect->separator ? survey_with(&sample, *dialect)
                                              : survey_detect(&sample, dialect->no_quotes, &rival);
    *dialect = survey.dialect;
    im->width = survey.width > 2 ? survey.width : 2;
    if (!read_row(im, &im->header))
        return false;
    if (rival)
        return fail(im, im->row_line,
                    "both '%c' and '%c' could be the separator; name it with --separator",
                    dialect->separator, rival);
    return choose_header(im, &survey, im->at - im->header.len) && !im->fault.text[0];
}

/* --- records --- */

static void add_json_string(struct text *out, struct bytes text)
{
    size_t from = 0;
    text_add_bytes(out, "\"", 1);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c >= ' ' && c != '"' && c != '\\')
            continue;
        text_add_bytes(out, text.data + from, i - from);
        text_add(out, c < ' ' ? "\\u%04x" : "\\%c", c);
        from = i + 1;
    }
    text_add_bytes(out, text.data + from, text.len - from);
    text_add_bytes(out, "\"", 1);
}

static struct bytes join_columns(struct import *im)
{
    struct text *out = &im->value;
    bool named = im->header.count > 0;
    text_clear(out);
    for (uint32_t i = 0; i < im->width; i++) {
        if (i == im->key)
            continue;
        text_add_bytes(out, out->len ? "," : named ? "{" : "[", 1);
        if (named) {
            add_json_string(out, csv_field(&im->header, i));
            text_add_bytes(out, ":", 1);
        }
        add_json_string(out, csv_field(&im->row, i));
    }
    text_add_bytes(out, named ? "}" : "]", 1);
    return (struct bytes){(const uint8_t *)out->data, out->len};
}

bool import_next(struct import *im, struct import_record *out)
{
    if ((!im->begun && !begin(im)) || !read_row(im, &im->row))
        return im->any ? false : fail(im, 0, "the table has no records");
    if (!check_width(im, &im->row))
        return false;
    if (im->options.header != IMPORT_HEADER_NO && names_key_and_value(&im->row))
        return fail(im, im->row_line,
                    "this row looks like a header; leave out lines above it with --skip, remove "
                    "it, or add --no-header if all rows are records");
    *out = (struct import_record){.key = csv_field(&im->row, im->key), .line = im->row_line};
    if (!out->key.len)
        return fail(im, im->row_line, "the key, in column %u, is empty", im->key + 1);
    out->value = im->width == 2 ? csv_field(&im->row, 1 - im->key) : join_columns(im);
    if (im->width == 2 && im->row.stray_quote && !im->row.stray_first &&
        !im->options.dialect.no_quotes && export_decode(out->value, &im->value))
        out->value = (struct bytes){(const uint8_t *)im->value.data, im->value.len};
    INVARIANT(export_text_length(out->key) == out->key.len && !im->fault.text[0]); /* IM2, IM3 */
    im->any = true;
    return true;
}

struct import *import_new(const struct import_options *options)
{
    struct import *im = allocated(malloc(sizeof *im));
    memset(im, 0, offsetof(struct import, raw));
    im->options = *options;
    im->saved.keeps_returns = true;
    im->window = WINDOW;
    im->line = 1;
    return im;
}

const struct import_fault *import_fault(const struct import *im)
{
    return &im->fault;
}

uint64_t import_doubtful_line(const struct import *im)
{
    return im->doubtful_line;
}

uint32_t import_named_key(const struct import *im)
{
    return !im->options.key && im->key ? im->key + 1 : 0;
}

void import_free(struct import *im)
{
    text_free(&im->plain);
    text_free(&im->row.storage);
    text_free(&im->header.storage);
    text_free(&im->value);
    free(im);
}
