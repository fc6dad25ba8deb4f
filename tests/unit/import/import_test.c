/* SPDX-License-Identifier: MIT
 *
 * import_test.c: every usual spelling of a table gives the same records, and a table that cannot be
 * read names its line and the cause.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <unistr.h>

#include "core/base/same_bytes.h"
#include "core/base/utf8.h"
#include "core/import/export.h"
#include "core/import/import.h"

static size_t read_bytes(void *ctx, uint8_t *into, size_t room)
{
    struct bytes *rest = ctx;
    size_t len = rest->len < room ? rest->len : room;
    bytes_copy(&into, (struct bytes){rest->data, len});
    *rest = (struct bytes){rest->data + len, rest->len - len};
    return len;
}

/* Adds "KEY=VALUE;" for each record, or else "LINE: fault". */
static void load(struct bytes table, struct import_options options, struct text *out)
{
    struct import_record record;
    options.read = read_bytes;
    options.ctx = &table;
    struct import *import = import_new(&options);
    text_clear(out);
    while (import_next(import, &record))
        text_add(out, "%.*s=%.*s;", (int)record.key.len, (const char *)record.key.data,
                 (int)record.value.len, (const char *)record.value.data);
    const struct import_fault *fault = import_fault(import);
    if (fault->text[0]) {
        text_clear(out);
        text_add(out, "%llu: %s", (unsigned long long)fault->line, fault->text);
    }
    import_free(import);
}

static struct bytes bytes_in(const struct text *text)
{
    return (struct bytes){(const uint8_t *)text->data, text->len};
}

/* --- spellings --- */

/* A bit for each habit. */
enum {
    QUOTE_ALL = 1,
    SPACES = 2,
    TRAILING = 4,
    EMPTY_ROWS = 8,
    NO_LAST_END = 16,
    SEP_LINE = 32,
    HEADER = 64,
    HABITS = 128
};

static void spell(struct text *out, char separator, unsigned habits)
{
    static const char *const rows[][2] = {
        {"Key", "VALUE"},       {"007", "1e3"},          {"Müller, Anna", "a;b|c\td"},
        {"5\" nail", "\"hi\""}, {"two\nlines", " pad "}, {"empty", ""}};
    text_clear(out);
    if (habits & SEP_LINE)
        text_add(out, "sep=%c\n", separator);
    for (size_t row = habits & HEADER ? 0 : 1; row < sizeof rows / sizeof *rows; row++) {
        if (habits & EMPTY_ROWS)
            text_add(out, "\n%c%c\n \n", separator, separator);
        for (size_t column = 0; column < 2; column++) {
            const char *field = rows[row][column];
            bool forced = habits & QUOTE_ALL;
            if (column)
                text_add(out, "%c%s", separator, habits & SPACES ? " " : "");
            if (!forced)
                csv_add_field(out, bytes_from(field), (uint8_t)separator);
            text_add(out, "%s", forced ? "\"" : "");
            for (; forced && *field; field++)
                text_add(out, "%c%s", *field, *field == '"' ? "\"" : "");
            text_add(out, "%s", forced ? "\"" : "");
        }
        text_add(out, "%.*s\n", habits & TRAILING ? 1 : 0, &separator);
    }
    out->len -= habits & NO_LAST_END ? 1 : 0;
}

enum encoding { PLAIN, UTF8_MARKED, UTF16_LITTLE, UTF16_BIG, ENCODINGS };

static void add_character(struct text *out, uint32_t code, enum encoding encoding)
{
    uint8_t bytes[UTF8_MAX] = {0};
    bytes[encoding == UTF16_BIG] = (uint8_t)code;
    bytes[encoding != UTF16_BIG] = (uint8_t)(code >> 8);
    text_add_bytes(out, bytes,
                   encoding < UTF16_LITTLE ? (size_t)u8_uctomb(bytes, code, UTF8_MAX) : 2);
}

static void save(struct text *out, const struct text *plain, enum encoding encoding,
                 const char *line_end)
{
    uint32_t code = 0;
    text_clear(out);
    if (encoding != PLAIN)
        add_character(out, 0xfeff, encoding);
    for (size_t at = 0; at < plain->len;) {
        at += utf8_decode(plain->data + at, plain->len - at, &code);
        if (code != '\n')
            add_character(out, code, encoding);
        for (const char *c = line_end; code == '\n' && *c; c++)
            add_character(out, (uint8_t)*c, encoding);
    }
}

static void every_spelling_loads_the_same(void **state)
{
    static const char *const line_ends[] = {"\n", "\r\n", "\r"};
    char records[128];
    struct text plain = {0}, saved = {0}, got = {0};
    (void)state;
    for (const char *separator = ",;\t|"; *separator; separator++)
        for (unsigned habits = 0; habits < HABITS; habits++)
            for (unsigned form = 0; form < 3 * ENCODINGS; form++) {
                snprintf(records, sizeof records,
                         "007=1e3;Müller, Anna=a;b|c\td;5\" nail=\"hi\";two%slines= pad ;empty=;",
                         line_ends[form % 3]);
                spell(&plain, *separator, habits);
                save(&saved, &plain, (enum encoding)(form / 3), line_ends[form % 3]);
                load(bytes_in(&saved), (struct import_options){0}, &got);
                if (strcmp(got.data, records) != 0)
                    fail_msg("form %u of\n%s\ngives %s", form, plain.data, got.data);
            }
    text_free(&plain);
    text_free(&saved);
    text_free(&got);
}

/* --- by example: each outcome begins as is shown --- */

static void tables_and_faults(void **state)
{
    static const struct {
        const char *table, *outcome;
        struct import_options options;
    } samples[] = {
        {"bolt;1,5\nnut;2,25\n", "bolt=1,5;nut=2,25;", {.skip = 0}},
        {"a,b\t1,5\nc,d\t2,5\n", "a,b=1,5;c,d=2,5;", {.skip = 0}},
        {"a,\"x;y\"\nb,\"z;w\"\n", "a=x;y;b=z;w;", {.skip = 0}},
        {"a\t5\" x,y\nb\tz,w\n", "a=5\" x,y;b=z,w;", {.skip = 0}},
        {"a,\"x\ty\"\nb,\"z\tw\"\n", "a=x\ty;b=z\tw;", {.skip = 0}},
        {"a,\"1\r\"\r\nb,\"\r\n2\"\r", "a=1\r;b=\r\n2;", {.skip = 0}},
        {"title\r\nmore\rsep=:\r\na:1\r\n", "a=1;", {.skip = 2}},
        {"a\thex\"41\"\n", "a=hex\"41\";", {.skip = 0}},
        {"a,\nb,\n", "a=;b=;", {.skip = 0}},
        {"anna,Oslo\n", "anna=Oslo;", {.skip = 0}},
        {"name,city\nanna,Oslo\n", "1: this row looks like a header", {.skip = 0}},
        {"name,city\nanna,Oslo\n", "anna=Oslo;", {.header = IMPORT_HEADER_YES}},
        {"a,1\n\xef\xbb\xbf\"b\",2\n\x1a", "a=1;b=2;", {.skip = 0}},
        {"a,1,\nb,2,\"\"\"\\\n\"\n", "a=[\"1\",\"\"];b=[\"2\",\"\\\"\\\\\\u000a\"];", {.skip = 0}},
        {"value,key\n1,a\n", "a=1;", {.skip = 0}},
        {"key,value\na,1\n", "key=value;a=1;", {.header = IMPORT_HEADER_NO}},
        {"part,count\na,1\n", "a=1;", {.header = IMPORT_HEADER_YES}},
        {"n,Part,bin\n1,a,\n", "a={\"n\":\"1\",\"bin\":\"\"};", {.key = "part"}},
        {"Stock, by \"part\n\na:1\n", "a=1;", {.dialect.separator = ':', .skip = 1}},
        {"a\t\"b\" c\n", "a=\"b\" c;", {.dialect.no_quotes = true}},
        {"", "0: the table has no records", {.skip = 0}},
        {"key,value\n\n", "0: the table has no records", {.skip = 0}},
        {"PK\3\4", "0: this is a workbook", {.skip = 0}},
        {"\xff\xfe"
         "a",
         "0: the table ends in the middle",
         {.skip = 0}},
        {"\npart,count\na,1\nb,2\n", "2: this row looks like a header", {.skip = 0}},
        {"part,count\na,1\n", "1: the header has no column 'id'", {.key = "id"}},
        {"Smith, A;5\nJones, B;6\n", "1: both ',' and ';' could be the separator", {.skip = 0}},
        {"Stock\na;1\nb;2\n", "1: the row has no separator (';')", {.skip = 0}},
        {"a\t1,5\nb\t2,5\nc 3,5\n", "3: the row has no separator (tab)", {.skip = 0}},
        {"a,1\nb,1,5\n", "1: the row has 2 fields, and the table has 3", {.skip = 0}},
        {"key,value\n\"a\n\",1\nb,1,5\n",
         "4: the row has 3 fields, and the table has 2",
         {.skip = 0}},
        {"Stock,\n,\npart,bin\na,A\n",
         "1: this row looks like a title",
         {.header = IMPORT_HEADER_YES}},
        {"Stock,2026\nkey,value\na,A\n", "2: this row looks like a header", {.skip = 0}},
        {"id,n,n\na,1,2\n", "1: columns 2 and 3 have the same name", {.header = IMPORT_HEADER_YES}},
        {"a,\nb,1\n", "a=;b=1;", {.header = IMPORT_HEADER_NO}},
        {"a,1\n,2\n", "2: the key, in column 1, is empty", {.skip = 0}},
        {"a,1\nb,\"2\nc,3\n", "2: a quote is never closed", {.skip = 0}},
        {"a,1\nb,\"2\n\"x\n", "3: text follows a closing quote", {.skip = 0}},
        {"a,1\r\nM\xfcller,2\r\n", "2: byte 0xfc is not UTF-8", {.skip = 0}},
    };
    struct text got = {0};
    unsigned wrong = 0;
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        const char *outcome = samples[i].outcome;
        load(bytes_from(samples[i].table), samples[i].options, &got);
        if (strncmp(got.data, outcome, strlen(outcome) + (strchr(outcome, '=') != NULL)) != 0) {
            print_error("%s\ngives %s\n", samples[i].table, got.data);
            wrong++;
        }
    }
    text_free(&got);
    assert_int_equal(wrong, 0);
}

/* Rows, characters and line ends lie across the pieces that are read. */
static void a_large_table(void **state)
{
    struct text table = {0}, wanted = {0}, got = {0};
    (void)state;
    for (unsigned i = 0; i < 200000; i++) {
        text_add(&table, "ä%u;\"€\r\n%u\"\r\n", i, i % 7);
        text_add(&wanted, "ä%u=€\r\n%u;", i, i % 7);
    }
    load(bytes_in(&table), (struct import_options){0}, &got);
    assert_true(strcmp(got.data, wanted.data) == 0);
    text_add(&table, "a;\"%*s", (int)IMPORT_ROW_MAX, "");
    load(bytes_in(&table), (struct import_options){0}, &got);
    assert_non_null(strstr(got.data, "400001: a quote is never closed, or the row is longer"));
    text_free(&table);
    text_free(&wanted);
    text_free(&got);
}

static void comes_back(struct bytes key, struct bytes value)
{
    struct text row = {0};
    struct import_record record;
    export_add_row(&row, key, value);
    struct bytes table = bytes_in(&row);
    struct import *import = import_new(
        &(struct import_options){.header = IMPORT_HEADER_NO, .read = read_bytes, .ctx = &table});
    if (!import_next(import, &record) || !same_bytes(record.key, key) ||
        !same_bytes(record.value, value))
        fail_msg("%.200s: %s", row.data, import_fault(import)->text);
    assert_false(import_next(import, &record));
    import_free(import);
    text_free(&row);
}

/* EX1. A table of one row gives the detection of the separator the least to go by. */
static void an_export_loads_the_same(void **state)
{
    static const char *const pieces[] = {"",       "a",      "1",        " ",      ",",
                                         ";",      "|",      "\t",       "\"",     "\r",
                                         "\n",     "\x1a",   "sep=",     "PK\3\4", "\xef\xbb\xbf",
                                         ",\"b\"", ";\"b\"", "hex\"ff\""};
    const size_t n = sizeof pieces / sizeof *pieces;
    struct text key = {0}, value = {0};
    (void)state;
    for (size_t i = 0; i < n * n * n * n; i++) {
        text_clear(&key);
        text_clear(&value);
        text_add(&key, "%s%s", pieces[i % n], pieces[i / n % n]);
        text_add(&value, "%s%s", pieces[i / n / n % n], pieces[i / n / n / n]);
        if (key.len)
            comes_back(bytes_in(&key), bytes_in(&value));
    }
    comes_back(bytes_from("k"), (struct bytes){(const uint8_t *)"\0\xff\r", 3});
    text_add(&value, "%*s,\r", 5 << 20, "");
    comes_back(bytes_from("k"), bytes_in(&value));
    text_free(&key);
    text_free(&value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_spelling_loads_the_same),
        cmocka_unit_test(tables_and_faults),
        cmocka_unit_test(a_large_table),
        cmocka_unit_test(an_export_loads_the_same),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
