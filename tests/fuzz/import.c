/* SPDX-License-Identifier: MIT
 *
 * import.c: any bytes as a table, with options from the first byte. The keys are text (IM3), and
 * a record that is written as a row is read back as it was (EX1).
 */
#include "core/import/import.h"

#include "core/base/assert.h"
#include "core/base/same_bytes.h"
#include "core/import/export.h"
#include "fuzz.h"

static size_t read_bytes(void *ctx, uint8_t *into, size_t room)
{
    struct bytes *rest = ctx;
    size_t len = rest->len < room ? rest->len : room;
    bytes_copy(&into, (struct bytes){rest->data, len});
    *rest = (struct bytes){rest->data + len, rest->len - len};
    return len;
}

static void check_record(const struct import_record *record)
{
    struct text line = {0};
    struct import_record again;
    INVARIANT(record->key.len && export_text_length(record->key) == record->key.len);
    export_add_row(&line, record->key, record->value);
    struct bytes rest = {(const uint8_t *)line.data, line.len};
    struct import *import = import_new(
        &(struct import_options){.header = IMPORT_HEADER_NO, .read = read_bytes, .ctx = &rest});
    INVARIANT(import_next(import, &again));
    INVARIANT(same_bytes(record->key, again.key) && same_bytes(record->value, again.value));
    import_free(import);
    text_free(&line);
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
        SEED("\0k\thex\"00ff\"\n"),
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
