/* SPDX-License-Identifier: MIT
 *
 * scan.c: pactfs records get and scan. Both release the file's lock before they print, so that a
 * slow reader of their output keeps no writer waiting.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "admin/output_list.h"
#include "cli/records/private.h"
#include "core/import/export.h"
#include "core/metrics/shown.h"

/* --- output --- */

/* Bytes that are not text come as NAME_hex. */
static void set_bytes(json_t *object, const char *name, struct bytes bytes)
{
    struct text hex = {0}, key = {0};
    bool text = records_is_text(bytes);
    for (size_t i = 0; !text && i < bytes.len; i++)
        text_add(&hex, "%02x", bytes.data[i]);
    text_add(&key, "%s%s", name, text ? "" : "_hex");
    json_object_set_new(object, key.data,
                        text ? json_stringn((const char *)bytes.data, bytes.len)
                             : json_string(hex.data));
    text_free(&hex);
    text_free(&key);
}

static json_t *with_record(json_t *object, struct bytes key, struct bytes value)
{
    set_bytes(object, "key", key);
    set_bytes(object, "value", value);
    return object;
}

static int flush_output(void)
{
    return fflush(stdout) == 0 && !ferror(stdout)
               ? EXIT_DONE
               : complain("the output cannot be written: %s", strerror(errno));
}

/* --- get --- */

int records_missing(const struct records *file, const char *key)
{
    return complain("%s has no record '%s'", file->name, key);
}

static int fetch(const struct records *file, const char *key, struct text *value)
{
    if (file->empty)
        return records_missing(file, key);
    records_bind(file->statement, 1, bytes_from(key));
    int step = sqlite3_step(file->statement);
    if (step != SQLITE_ROW)
        return step == SQLITE_DONE ? records_missing(file, key) : records_failed(file);
    struct bytes found = records_column(file->statement, 0);
    text_add_bytes(value, found.data, found.len);
    return EXIT_DONE;
}

static int print_value(const struct arguments *arguments, struct bytes value)
{
    struct text shown = {0};
    if (option_given(arguments, "--json")) {
        print_json(
            with_record(json_pack("{s:b}", "ok", 1), bytes_from(arguments->words[1]), value));
        return EXIT_DONE;
    }
    bool raw = option_given(arguments, "--raw");
    if (!raw && isatty(STDOUT_FILENO)) {
        text_add_shown(&shown, value);
        value = bytes_from(text_string(&shown));
    }
    fwrite(value.data, 1, value.len, stdout);
    if (!raw)
        putchar('\n');
    text_free(&shown);
    return flush_output();
}

int records_get(const struct arguments *arguments)
{
    struct records file;
    struct text value = {0};
    int code = records_find(&file, arguments, RECORDS_READ);
    if (code == EXIT_DONE)
        code = records_begin(&file, "SELECT value FROM records WHERE key = ?1");
    if (code == EXIT_DONE)
        code = fetch(&file, arguments->words[1], &value);
    code = records_end(&file, code);
    if (code == EXIT_DONE)
        code = print_value(arguments, (struct bytes){(uint8_t *)value.data, value.len});
    text_free(&value);
    return code;
}

/* --- scan --- */

struct listing {
    FILE *spool;
    bool json, terminal;
    struct text line;
};

static void list_record(struct listing *listing, struct bytes key, struct bytes value)
{
    if (listing->json) {
        output_list_add(listing->spool, with_record(json_object(), key, value));
        return;
    }
    text_clear(&listing->line);
    for (int i = 0; listing->terminal && i < 2; i++) {
        text_add_shown(&listing->line, i ? value : key);
        text_add_bytes(&listing->line, i ? "\n" : "\t", 1);
    }
    if (!listing->terminal)
        export_add_row(&listing->line, key, value);
    fwrite(listing->line.data, 1, listing->line.len, listing->spool);
}

/* Both bounds are included. No UTF-8 has the byte 0xff, so that ends the keys with a prefix. */
static int list_range(const struct records *file, const struct arguments *arguments, uint64_t limit,
                      struct listing *listing)
{
    const char *from = option_value(arguments, "--from"), *to = option_value(arguments, "--to");
    const char *prefix = option_value(arguments, "--prefix");
    struct text end = {0};
    int step;
    text_add(&end, "%s\xff", prefix ? prefix : "");
    if (prefix && (!from || strcmp(from, prefix) < 0))
        from = prefix;
    if (prefix && (!to || strcmp(to, end.data) > 0))
        to = end.data;
    sqlite3_bind_text(file->statement, 1, from ? from : "", -1, SQLITE_STATIC);
    if (to)
        sqlite3_bind_text(file->statement, 2, to, -1, SQLITE_STATIC);
    else /* another program may have stored keys as blobs, which come last */
        sqlite3_bind_blob(file->statement, 2, "\xff\xff\xff\xff", 4, SQLITE_STATIC);
    sqlite3_bind_int64(file->statement, 3, (sqlite3_int64)limit);
    while ((step = sqlite3_step(file->statement)) == SQLITE_ROW)
        list_record(listing, records_column(file->statement, 0),
                    records_column(file->statement, 1));
    text_free(&end);
    return step == SQLITE_DONE ? EXIT_DONE : records_failed(file);
}

static int spool_failed(void)
{
    return complain("the records cannot be kept in a temporary file: %s", strerror(errno));
}

static int print_listing(const struct listing *listing)
{
    char piece[65536];
    if (ferror(listing->spool) || fseek(listing->spool, 0, SEEK_SET) != 0)
        return spool_failed();
    if (listing->json)
        return output_list_print("records", listing->spool) ? EXIT_DONE : spool_failed();
    for (size_t len; !ferror(stdout) && (len = fread(piece, 1, sizeof piece, listing->spool));)
        fwrite(piece, 1, len, stdout);
    return ferror(listing->spool) ? spool_failed() : flush_output();
}

int records_scan(const struct arguments *arguments)
{
    static const struct option_range range = {"--limit", 1, INT64_MAX};
    uint64_t limit = INT64_MAX;
    struct records file;
    struct listing listing = {.json = option_given(arguments, "--json"),
                              .terminal = isatty(STDOUT_FILENO)};
    if (!option_number(arguments, &range, &limit))
        return EXIT_USAGE;
    if (!(listing.spool = tmpfile()))
        return complain("no temporary file can be made: %s", strerror(errno));
    int code = records_find(&file, arguments, RECORDS_READ);
    if (code == EXIT_DONE)
        code = records_begin(&file, "SELECT key, value FROM records WHERE key BETWEEN ?1 AND ?2 "
                                    "ORDER BY key LIMIT ?3");
    if (code == EXIT_DONE && !file.empty)
        code = list_range(&file, arguments, limit, &listing);
    code = records_end(&file, code);
    if (code == EXIT_DONE)
        code = print_listing(&listing);
    fclose(listing.spool);
    text_free(&listing.line);
    return code;
}
