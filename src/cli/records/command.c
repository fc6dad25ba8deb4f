/* SPDX-License-Identifier: MIT
 *
 * command.c: pactfs records: its verbs, and of them put and delete.
 */
#include <errno.h>
#include <string.h>

#include "admin/dry_run.h"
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

static int records_put(const struct arguments *arguments)
{
    const char *key = arguments->words[2], *word = arguments->words[3];
    struct records file;
    struct text value = {0};
    if (!word != option_given(arguments, "--stdin")) {
        complain("give either a value or --stdin: pactfs records put FILE KEY VALUE");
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
    const char *key = arguments->words[2];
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

static int records_delete(const struct arguments *arguments)
{
    struct records file;
    if (dry_run(arguments))
        return preview_delete(arguments);
    int code = records_find(&file, arguments, RECORDS_CHANGE);
    if (code == EXIT_DONE)
        code = records_begin(&file, "DELETE FROM records WHERE key = ?1");
    if (code == EXIT_DONE)
        code = delete_one(&file, arguments->words[2]);
    return say_changed(arguments, records_end(&file, code));
}

/* --- the verbs --- */

static const struct verb {
    const char *name, *words;
    unsigned least, most; /* words behind it */
    const char *options;  /* each between blanks */
    int (*run)(const struct arguments *arguments);
} verbs[] = {
    {"put", "FILE KEY VALUE", 2, 3, " --stdin ", records_put},
    {"get", "FILE KEY", 2, 2, " --raw ", records_get},
    {"delete", "FILE KEY", 2, 2, " --dry-run ", records_delete},
    {"scan", "FILE", 1, 1, " --from --to --prefix --limit ", records_scan},
    {"load", "FILE [TABLE]", 1, 2,
     " --header --no-header --key --separator --no-quotes --skip --dry-run ", records_load},
};
#define VERBS (sizeof verbs / sizeof *verbs)

static int run_verb(const struct verb *verb, const struct arguments *arguments)
{
    char spaced[32];
    for (unsigned i = 0; i < arguments->given_count; i++) {
        snprintf(spaced, sizeof spaced, " %s ", arguments->given[i].option->name);
        if (!strstr(" --timeout --json --home ", spaced) && !strstr(verb->options, spaced)) {
            complain("there is no option%sfor 'records %s'; see: pactfs records --help", spaced,
                     verb->name);
            return EXIT_USAGE;
        }
    }
    if (arguments->word_count > verb->least && arguments->word_count <= verb->most + 1)
        return verb->run(arguments);
    complain("%s: pactfs records %s %s",
             arguments->word_count > verb->least ? "there are too many arguments"
                                                 : "something is missing",
             verb->name, verb->words);
    return EXIT_USAGE;
}

int command_records(const struct arguments *arguments)
{
    const char *names[VERBS + 1] = {NULL};
    for (size_t i = 0; i < VERBS; i++) {
        if (strcmp(arguments->words[0], verbs[i].name) == 0)
            return run_verb(&verbs[i], arguments);
        names[i] = verbs[i].name;
    }
    return complain_unknown("'pactfs records ", arguments->words[0], names,
                            "see: pactfs records --help");
}
