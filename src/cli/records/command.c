/* SPDX-License-Identifier: MIT
 *
 * command.c: pactfs records: its verbs, and of them put and delete.
 */
#include <errno.h>
#include <string.h>

#include "admin/dry_run.h"
#include "admin/next_command.h"
#include "cli/records/private.h"
#include "core/base/text.h"

#define VALUE_MAX (64u << 20)

/* --- put and delete --- */

static int read_value(struct text *value)
{
    char piece[65536];
    for (size_t len; value->len <= VALUE_MAX && (len = fread(piece, 1, sizeof piece, stdin));)
        text_add_bytes(value, piece, len);
    if (ferror(stdin))
        return complain("standard input cannot be read: %s", strerror(errno));
    return value->len <= VALUE_MAX
               ? EXIT_DONE
               : complain("a value has at most %u MiB; keep larger ones in files", VALUE_MAX >> 20);
}

static int say_changed(const struct arguments *arguments, int code)
{
    if (code == EXIT_DONE && option_given(arguments, "--json"))
        print_json(json_pack("{s:b}", "ok", 1));
    return code;
}

int records_put(const struct arguments *arguments)
{
    const char *key = arguments->words[1], *word = arguments->words[2];
    struct records file;
    struct text value = {0};
    if (!word != option_given(arguments, "--stdin")) {
        complain("give either a value or --stdin: %s",
                 NEXT_COMMAND(arguments, .words = {[2] = word ? NULL : "VALUE"},
                              .without = {"--stdin"}));
        return EXIT_USAGE;
    }
    if (!records_is_text(bytes_from(key)))
        return complain("the key '%s' is not UTF-8", key);
    text_add(&value, "%s", word ? word : "");
    int code = records_find(&file, arguments, RECORDS_CREATE);
    if (code == EXIT_DONE && !word)
        code = read_value(&value);
    if (code == EXIT_DONE)
        code = records_begin(&file, RECORDS_PUT);
    if (code == EXIT_DONE) {
        records_bind(file.statement, 1, bytes_from(key));
        records_bind(file.statement, 2, (struct bytes){(uint8_t *)value.data, value.len});
        code = sqlite3_step(file.statement) == SQLITE_DONE ? EXIT_DONE : records_failed(&file);
    }
    code = records_end(&file, code);
    text_free(&value);
    return say_changed(arguments, code);
}

static int delete_one(const struct records *file, const char *key)
{
    if (file->empty)
        return records_missing(file, key);
    sqlite3_reset(file->statement);
    records_bind(file->statement, 1, bytes_from(key));
    if (sqlite3_step(file->statement) != SQLITE_DONE)
        return records_failed(file);
    return sqlite3_changes(file->db) ? EXIT_DONE : records_missing(file, key);
}

static int preview_delete(const struct arguments *arguments)
{
    const char *key = arguments->words[1];
    struct records file;
    int code = records_find(&file, arguments, RECORDS_CHANGE), step = SQLITE_DONE;
    file.access = RECORDS_READ;
    if (code == EXIT_DONE)
        code = records_begin(&file, "SELECT value FROM records WHERE key = ?1");
    if (code == EXIT_DONE && !file.empty) {
        records_bind(file.statement, 1, bytes_from(key));
        step = sqlite3_step(file.statement);
    }
    if (step == SQLITE_ROW)
        code = dry_run_report(arguments, NULL, "delete '%s' (%zu bytes) from %s", key,
                              records_column(file.statement, 0).len, file.name);
    else if (code == EXIT_DONE)
        code = step == SQLITE_DONE ? records_missing(&file, key) : records_failed(&file);
    return records_end(&file, code);
}

int records_delete(const struct arguments *arguments)
{
    struct records file;
    if (dry_run(arguments))
        return preview_delete(arguments);
    int code = records_find(&file, arguments, RECORDS_CHANGE);
    if (code == EXIT_DONE)
        code = records_begin(&file, "DELETE FROM records WHERE key = ?1");
    if (code == EXIT_DONE)
        code = delete_one(&file, arguments->words[1]);
    return say_changed(arguments, records_end(&file, code));
}
