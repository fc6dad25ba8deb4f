/* SPDX-License-Identifier: MIT
 *
 * import.c: any bytes as a table, with options from the first byte. The records are text (IM3), and
 * a record that is written as a row is read back as it was.
 */
#include "core/import/import.h"

#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "fuzz.h"

static size_t read_bytes(void *ctx, uint8_t *into, size_t room)
{
    struct bytes *rest = ctx;
    size_t len = rest->len < room ? rest->len : room;
    bytes_copy(&into, (struct bytes){rest->data, len});
    *rest = (struct bytes){rest->data + len, rest->len - len};
    return len;
}

static void check_field(struct bytes field, struct bytes again)
{
    for (size_t at = 0, len; at < field.len; at += len) {
        len = utf8_decode(field.data + at, field.len - at, NULL);
        INVARIANT(len && field.data[at]);
    }
    INVARIANT(field.len == again.len && memcmp(field.data, again.data, field.len) == 0);
}

static void check_record(const struct import_record *record)
{
    struct text line = {0};
    struct csv_row row = {0};
    csv_add_field(&line, record->key, '\t');
    text_add(&line, "\t");
    csv_add_field(&line, record->value, '\t');
    INVARIANT(csv_read((struct bytes){(const uint8_t *)line.data, line.len}, true,
                       (struct csv_dialect){.separator = '\t'}, &row) == CSV_ROW);
    INVARIANT(record->key.len && row.count == 2 && row.len == line.len);
    check_field(record->key, csv_field(&row, 0));
    check_field(record->value, csv_field(&row, 1));
    text_free(&line);
    text_free(&row.storage);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size)
        return 0;
    struct bytes rest = {data + 1, size - 1};
    struct import_record record;
    uint64_t line = 0;
    struct import *import = import_new(&(struct import_options){
        .dialect = {.separator = data[0] & 1 ? ' ' : 0, .no_quotes = data[0] & 2},
        .key = data[0] & 4 ? "id" : NULL,
        .skip = data[0] & 8 ? 1 : 0,
        .header = (enum import_header)(data[0] / 16 % 3),
        .read = read_bytes,
        .ctx = &rest});
    while (import_next(import, &record)) {
        INVARIANT(record.line > line && record.line <= size);
        line = record.line;
        check_record(&record);
    }
    INVARIANT(line || import_fault(import)->text[0]);
    import_free(import);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
#define SEED(text)             \
    {                          \
        text, sizeof(text) - 1 \
    }
    static const struct {
        const char *text;
        size_t len;
    } seeds[] = {
        SEED("\0key,value\r\nbolt,\"a \"\"b\"\"\r\nc\"\r\n,,\r\nnut, 5 ,\r\n"),
        SEED("\4\xef\xbb\xbfsep=;\nn;ID;bin\n1,5;\xc3\xa4;\n2;b;\"\\\"\n\x1a"),
        SEED("\0\xff\xfe"
             "a\0\t\0\x34\xd8\x1e\xdd\r\0\n\0"),
        SEED("\x0btitle\na \"b\nc d\n"),
        SEED("\x20"
             "a|1|2\rb|3|4"),
    };
#undef SEED
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    memcpy(out, seeds[number].text, seeds[number].len);
    return seeds[number].len;
}
