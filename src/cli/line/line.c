/* SPDX-License-Identifier: MIT
 *
 * line.c: see line.h.
 */
#include "cli/line/line.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/resolve.h"
#include "core/base/assert.h"

static int count_of(char *const *argv)
{
    int count = 0;
    while (argv[count])
        count++;
    return count;
}

/* Moves argv[index] before the others, and returns those. */
static char **pull_out(char **argv, int index)
{
    char *word = argv[index];
    memmove(argv + 1, argv, (size_t)index * sizeof *argv);
    argv[0] = word;
    return argv + 1;
}

static bool is_same_path(const char *one, const char *other)
{
    char a[HOME_PATH_MAX], b[HOME_PATH_MAX];
    struct store_error error;
    return resolve_path(one, a, &error) == OK && resolve_path(other, b, &error) == OK &&
           strcmp(a, b) == 0;
}

static int pass_home(struct line *line)
{
    struct arguments *arguments = &line->arguments;
    enum home_use use = verb_row(line->verb)->home;
    const char *home = option_value(arguments, "--home");
    if (!home || use == HOME_AS_OPTION || use == HOME_NOT_NEEDED)
        return EXIT_DONE;
    const char *other = use == HOME_AS_DIR ? option_value(arguments, "--dir") : arguments->words[0];
    if (other && !is_same_path(home, other)) {
        complain("two homes are given, %s and %s; name only one", other, home);
        return EXIT_USAGE;
    }
    if (other)
        return EXIT_DONE;
    if (use == HOME_AS_WORD) {
        arguments->words[arguments->word_count++] = home;
        return EXIT_DONE;
    }
    for (unsigned i = 0; i < arguments->given_count; i++)
        if (strcmp(arguments->given[i].option->name, "--home") == 0)
            arguments->given[i].option = syntax_option(&line->syntax, "--dir");
    return EXIT_DONE;
}

/* `argv`: without the noun and the verb. */
static int parse_verb(struct line *line, char **argv)
{
    syntax_of_verb(line->noun, line->verb, &line->syntax);
    int code = parse_arguments(&line->syntax.command, count_of(argv), argv, &line->arguments);
    line->asks_help = code == EXIT_DONE && option_given(&line->arguments, "--help");
    if (code != EXIT_DONE || line->asks_help)
        return code;
    if (line->verb->same)
        line->arguments.command = line->verb->same;
    return pass_home(line);
}

/* --home and --json may stand before the command. */
static int command_index(char *const *argv)
{
    int i = 0;
    while (argv[i] && (strcmp(argv[i], "--json") == 0 || strncmp(argv[i], "--home=", 7) == 0 ||
                       strcmp(argv[i], "--home") == 0))
        i += strcmp(argv[i], "--home") == 0 && argv[i + 1] ? 2 : 1;
    return argv[i] ? i : 0;
}

/* `plain`: the one-word command of the same name, as `mount` has; or NULL. */
static int parse_noun(struct line *line, const struct verb *plain, char **argv)
{
    syntax_of_noun(line->noun, plain, &line->syntax);
    const struct scan scan = syntax_scan(&line->syntax, argv, NULL);
    const char *word = scan.first < 0 ? NULL : argv[scan.first];
    line->verb = word ? verb_named(line->noun, word) : NULL;
    if (line->verb)
        return parse_verb(line, pull_out(argv, scan.first));
    if (plain && (plain->words || !word)) {
        line->noun = NULL;
        line->verb = plain;
        return parse_verb(line, argv);
    }
    line->asks_help = scan.help;
    /* The first word counts, because one behind an option may be that option's value. */
    return scan.help ? EXIT_DONE : unknown_verb(line->noun, argv[command_index(argv)]);
}

int line_parse(char **argv, struct line *line)
{
    INVARIANT(argv[0]);
    char **rest = pull_out(argv, command_index(argv));
    const struct verb *plain = plain_named(argv[0]);
    memset(line, 0, sizeof *line);
    line->noun = noun_named(argv[0]);
    if (line->noun)
        return parse_noun(line, plain, rest);
    line->verb = plain;
    return plain ? parse_verb(line, rest) : unknown_command(argv[0]);
}

/* --- Running --- */

bool line_wants_json(const struct line *line)
{
    INVARIANT(!line->asks_help);
    const struct verb *row = verb_row(line->verb);
    return option_given(&line->arguments, "--json") &&
           !(row->writes_data && row->writes_data(&line->arguments));
}

static int run_in_cell(const struct verb *row, const struct arguments *arguments)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    const int code = home ? row->in_cell(arguments, home) : EXIT_FAILED;
    free(home);
    return code;
}

static int run_on_volume(const struct verb *row, const struct arguments *arguments)
{
    struct arguments resolved = *arguments;
    struct volume_ref ref;
    int code = volume_resolve(arguments, arguments->words[0],
                              RESOLVE_ANY_STATE | (row->never_path ? RESOLVE_NAME_ONLY : 0), &ref);
    if (code != EXIT_DONE)
        return code;
    resolved.words[0] = volume_key(&ref.id);
    resolved.typed = arguments;
    code = row->on_volume(&resolved, ref.cell);
    volume_ref_free(&ref);
    return code;
}

int line_run(struct line *line, const char *program)
{
    INVARIANT(!line->asks_help);
    const struct verb *row = verb_row(line->verb);
    struct arguments *arguments = &line->arguments;
    unsigned kept = 0;
    for (unsigned i = 0; i < arguments->given_count; i++)
        if (!row->prints_text || strcmp(arguments->given[i].option->name, "--json") != 0)
            arguments->given[kept++] = arguments->given[i];
    arguments->given_count = kept;
    arguments->program = program;
    arguments->asks = row->asks != NULL;
    if (row->in_cell)
        return run_in_cell(row, arguments);
    return row->on_volume ? run_on_volume(row, arguments) : row->run(arguments);
}

int run_command(const struct arguments *outer, const char *home, const char *const *words)
{
    const char *argv[WORDS_MAX] = {"--home", home};
    unsigned count = home ? 2 : 0;
    for (; *words; words++) {
        INVARIANT(count + 1 < WORDS_MAX);
        argv[count++] = *words;
    }
    argv[count] = NULL;
    struct line *line = allocated(malloc(sizeof *line));
    int code = line_parse((char **)(uintptr_t)argv, line);
    if (code == EXIT_DONE)
        code = line_run(line, outer->program);
    free(line);
    return code;
}

/* --- Hints --- */

/* A hint names the home if any verb of its noun needs it. */
static enum home_use home_use_of(const struct noun *noun)
{
    for (const struct verb *verb = noun->verbs; verb->name; verb++)
        if (verb_row(verb)->home == HOME_AS_OPTION)
            return HOME_AS_OPTION;
    return HOME_NOT_NEEDED;
}

static const char *home_option(const char *word)
{
    const struct verb *plain = plain_named(word);
    const struct noun *noun = noun_named(word);
    const enum home_use use = plain ? plain->home : noun ? home_use_of(noun) : HOME_NOT_NEEDED;
    return use == HOME_AS_OPTION ? "--home" : use == HOME_AS_DIR ? "--dir" : NULL;
}

static bool takes(const char *command, const char *option)
{
    char first[SPELLING_MAX];
    struct syntax syntax;
    const char *second = strchr(command, ' ');
    snprintf(first, sizeof first, "%.*s", first_name(command), command);
    const struct noun *noun = second ? noun_named(first) : NULL;
    const struct verb *verb = noun ? verb_named(noun, second + 1) : plain_named(command);
    INVARIANT(verb);
    syntax_of_verb(noun, verb, &syntax);
    return syntax_option(&syntax, option) != NULL;
}

static bool is_verb(const char *command, const char *word)
{
    const struct noun *noun = noun_named(command);
    return noun && verb_named(noun, word);
}

const struct hint_table line_hint_table = {home_option, takes, is_verb};
