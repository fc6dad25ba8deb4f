/* SPDX-License-Identifier: MIT
 *
 * load.c: pactfs records load. The table is first read, checked and sorted in a temporary database
 * on this machine. So a bad table leaves the record file untouched, a slow input holds no lock, and
 * each page of the record file is visited once.
 */
#include <errno.h>
#include <string.h>

#include "admin/dry_run.h"
#include "cli/records/private.h"
#include "core/import/import.h"

#define SORTED "SELECT key, value, line FROM staged ORDER BY key, line"

struct loading {
    const char *name; /* of the table */
    FILE *input;
    int read_error;
    struct import_options options;
    sqlite3 *staging;
    sqlite3_stmt *sorted;
    uint64_t count; /* of distinct keys */
    uint64_t doubtful_line;
    uint32_t named_key; /* see import_named_key */
};

/* --- the command line --- */

static size_t read_input(void *ctx, uint8_t *into, size_t room)
{
    struct loading *l = ctx;
    size_t len = fread(into, 1, room, l->input);
    if (ferror(l->input))
        l->read_error = errno;
    return len;
}

static int take_options(struct loading *l, const struct arguments *arguments)
{
    static const struct option_range skip = {"--skip", 0, UINT32_MAX};
    const char *separator = option_value(arguments, "--separator");
    struct import_options *options = &l->options;
    *options = (struct import_options){.dialect.no_quotes = option_given(arguments, "--no-quotes"),
                                       .key = option_value(arguments, "--key"),
                                       .read = read_input,
                                       .ctx = l};
    if (option_given(arguments, "--header") || options->key)
        options->header = IMPORT_HEADER_YES;
    if (option_given(arguments, "--no-header") && options->header) {
        complain("--no-header contradicts --header and --key");
        return EXIT_USAGE;
    }
    if (option_given(arguments, "--no-header"))
        options->header = IMPORT_HEADER_NO;
    if (separator && (strcmp(separator, "tab") == 0 || strcmp(separator, "\\t") == 0))
        separator = "\t";
    if (separator && (separator[1] || separator[0] & 0x80 || strchr("\"\r\n", separator[0]))) {
        complain("--separator takes one ASCII character or 'tab', not '%s'", separator);
        return EXIT_USAGE;
    }
    options->dialect.separator = separator ? (uint8_t)separator[0] : 0;
    return option_number(arguments, &skip, &options->skip) ? EXIT_DONE : EXIT_USAGE;
}

static int open_input(struct loading *l, const char *word)
{
    bool standard = !word || strcmp(word, "-") == 0;
    l->name = standard ? "standard input" : word;
    l->input = standard ? stdin : fopen(word, "re");
    return l->input ? EXIT_DONE : complain("%s cannot be read: %s", word, strerror(errno));
}

/* --- staging --- */

static int staging_failed(const struct loading *l)
{
    return complain("the table cannot be sorted in a temporary file: %s; set TMPDIR to a directory "
                    "with free space. Nothing has changed",
                    sqlite3_errmsg(l->staging));
}

static int say_fault(const struct loading *l, const struct import_fault *fault)
{
    if (l->read_error)
        return complain("%s cannot be read: %s", l->name, strerror(l->read_error));
    if (!fault->text[0])
        return EXIT_DONE;
    return fault->line ? complain("%s, line %llu: %s. Nothing has changed", l->name,
                                  (unsigned long long)fault->line, fault->text)
                       : complain("%s: %s. Nothing has changed", l->name, fault->text);
}

static bool store(sqlite3_stmt *insert, struct bytes key, struct bytes value)
{
    sqlite3_bind_text(insert, 1, (const char *)key.data, (int)key.len, SQLITE_STATIC);
    records_bind(insert, 2, value);
    return sqlite3_step(insert) == SQLITE_DONE && sqlite3_reset(insert) == SQLITE_OK;
}

static int stage(struct loading *l)
{
    sqlite3_stmt *insert = NULL;
    struct import_record record;
    bool stored =
        sqlite3_open_v2("", &l->staging, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL) ==
            SQLITE_OK &&
        sqlite3_exec(l->staging,
                     "PRAGMA journal_mode = OFF; BEGIN; CREATE TABLE staged (key, value, line)",
                     NULL, NULL, NULL) == SQLITE_OK &&
        sqlite3_prepare_v2(l->staging, "INSERT INTO staged VALUES (?1, ?2, ?3)", -1, &insert,
                           NULL) == SQLITE_OK;
    struct import *import = import_new(&l->options);
    while (stored && import_next(import, &record)) {
        sqlite3_bind_int64(insert, 3, (sqlite3_int64)record.line);
        stored = store(insert, record.key, record.value);
    }
    int code = stored ? say_fault(l, import_fault(import)) : staging_failed(l);
    l->doubtful_line = import_doubtful_line(import);
    l->named_key = import_named_key(import);
    import_free(import);
    sqlite3_finalize(insert);
    if (code == EXIT_DONE &&
        (sqlite3_exec(l->staging, "CREATE INDEX sorted ON staged (key, line, value)", NULL, NULL,
                      NULL) != SQLITE_OK ||
         sqlite3_prepare_v2(l->staging, SORTED, -1, &l->sorted, NULL) != SQLITE_OK))
        code = staging_failed(l);
    return code;
}

static bool equals(const struct text *text, struct bytes bytes)
{
    return text->len == bytes.len && memcmp(text_string(text), bytes.data, bytes.len) == 0;
}

/* Of two values for one key, one would be lost without notice. */
static int check_keys(struct loading *l)
{
    struct text key = {0}, value = {0};
    long long first_line = 0;
    int code = EXIT_DONE, step = SQLITE_DONE;
    while (code == EXIT_DONE && (step = sqlite3_step(l->sorted)) == SQLITE_ROW) {
        struct bytes next_key = records_column(l->sorted, 0);
        struct bytes next_value = records_column(l->sorted, 1);
        long long line = sqlite3_column_int64(l->sorted, 2);
        if (!equals(&key, next_key)) {
            text_clear(&key);
            text_clear(&value);
            text_add_bytes(&key, next_key.data, next_key.len);
            text_add_bytes(&value, next_value.data, next_value.len);
            first_line = line;
            l->count++;
        } else if (!equals(&value, next_value)) {
            code = complain("%s, line %lld: the key '%.200s' has another value in line %lld; "
                            "remove one of the rows. Nothing has changed",
                            l->name, line, key.data, first_line);
        }
    }
    if (code == EXIT_DONE && step != SQLITE_DONE)
        code = staging_failed(l);
    sqlite3_reset(l->sorted);
    text_free(&key);
    text_free(&value);
    return code;
}

/* --- the record file --- */

static int copy_sorted(const struct loading *l, const struct records *file)
{
    int step;
    while ((step = sqlite3_step(l->sorted)) == SQLITE_ROW)
        if (!store(file->statement, records_column(l->sorted, 0), records_column(l->sorted, 1)))
            return records_failed(file);
    return step == SQLITE_DONE ? EXIT_DONE : staging_failed(l);
}

int records_load(const struct arguments *arguments)
{
    struct loading l = {0};
    struct records file;
    int code = take_options(&l, arguments);
    if (code != EXIT_DONE)
        return code;
    code = records_find(&file, arguments, RECORDS_CREATE);
    if (code == EXIT_DONE)
        code = open_input(&l, arguments->words[1]);
    if (code == EXIT_DONE)
        code = stage(&l);
    if (code == EXIT_DONE)
        code = check_keys(&l);
    if (code == EXIT_DONE && !dry_run(arguments)) {
        code = records_begin(&file, RECORDS_PUT);
        code = records_end(&file, code == EXIT_DONE ? copy_sorted(&l, &file) : code);
    }
    sqlite3_finalize(l.sorted);
    sqlite3_close(l.staging);
    if (l.input && l.input != stdin)
        fclose(l.input);
    if (code == EXIT_DONE && l.named_key)
        complain("note: the keys are taken from column %u, which is named 'key', and not from the "
                 "first; --key COLUMN chooses the column and omits this note",
                 l.named_key);
    if (code == EXIT_DONE && dry_run(arguments))
        return dry_run_report(arguments, NULL,
                              "load %llu records into %s, replacing those with the same keys",
                              (unsigned long long)l.count, file.name);
    if (code == EXIT_DONE && l.doubtful_line && !option_given(arguments, "--json"))
        complain("note: line %llu was loaded as a record. If it is a header, delete that record, "
                 "and use --header; --no-header omits this note",
                 (unsigned long long)l.doubtful_line);
    if (code == EXIT_DONE && option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:I, s:o*, s:o*}", "ok", 1, "loaded", (json_int_t)l.count,
                             "key_column", l.named_key ? json_integer(l.named_key) : NULL,
                             "possible_header_line",
                             l.doubtful_line ? json_integer((json_int_t)l.doubtful_line) : NULL));
    else if (code == EXIT_DONE)
        printf("Loaded %llu record%s into %s\n", (unsigned long long)l.count,
               l.count == 1 ? "" : "s", file.name);
    return code;
}
