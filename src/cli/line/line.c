/* SPDX-License-Identifier: MIT
 *
 * line.c: see line.h.
 */
#include "cli/line/line.h"

#include <stdio.h>
#include <string.h>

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

/* --- The arguments as the function expects them (L2) --- */

static int add_given(struct line *line, const char *name, const char *value)
{
    struct arguments *arguments = &line->arguments;
    const struct option *option = syntax_option(&line->target, name);
    INVARIANT(option);
    if (arguments->given_count == GIVEN_MAX) {
        complain("there are more than %u options", GIVEN_MAX);
        return EXIT_USAGE;
    }
    arguments->given[arguments->given_count].option = option;
    arguments->given[arguments->given_count++].value = value;
    return EXIT_DONE;
}

static void add_word(struct arguments *arguments, const char *word)
{
    INVARIANT(arguments->word_count < WORDS_MAX - 1);
    if (word)
        arguments->words[arguments->word_count++] = word;
}

/* Replaces the words by those of the template `as`. */
static int translate(struct line *line, const char *as)
{
    const char *typed[WORDS_MAX];
    unsigned used = 0;
    int code = EXIT_DONE;
    char *rest = NULL;
    memcpy(typed, line->arguments.words, sizeof typed);
    memset(line->arguments.words, 0, sizeof typed);
    line->arguments.word_count = 0;
    INVARIANT(strlen(as) < sizeof line->template);
    snprintf(line->template, sizeof line->template, "%s", as + first_name(as));
    for (char *token = strtok_r(line->template, " ", &rest); token && code == EXIT_DONE;
         token = strtok_r(NULL, " ", &rest)) {
        const char *dollar = strchr(token, '$');
        unsigned number = dollar && dollar[1] != '*' ? (unsigned)(dollar[1] - '0') : 0;
        const char *value = number ? typed[number - 1] : NULL;
        used = number > used ? number : used;
        if (token[0] == '-')
            code = add_given(line, token, value);
        else if (dollar && !number)
            while (typed[used])
                add_word(&line->arguments, typed[used++]);
        else
            add_word(&line->arguments, dollar ? value : token);
    }
    return code;
}

static void rename_options(struct line *line)
{
    for (unsigned i = 0; i < line->arguments.given_count; i++) {
        const struct option **option = &line->arguments.given[i].option;
        const char *as = line->typed.about[*option - line->typed.options].as;
        if (as)
            *option = syntax_option(&line->typed, as);
    }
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
    enum home_use use = line->function->home;
    const char *home = option_value(arguments, "--home");
    if (!home || use == HOME_AS_OPTION || use == HOME_NOT_NEEDED)
        return EXIT_DONE;
    const char *other = use == HOME_AS_DIR ? option_value(arguments, "--dir") : arguments->words[0];
    if (other && !is_same_path(home, other)) {
        complain("two homes are given, %s and %s; name only one", other, home);
        return EXIT_USAGE;
    }
    if (use == HOME_AS_DIR)
        return add_given(line, "--dir", home);
    if (!other)
        add_word(arguments, home);
    return EXIT_DONE;
}

static int parse_typed(struct line *line, char **argv)
{
    int code = parse_arguments(&line->typed.command, count_of(argv), argv, &line->arguments);
    if (code != EXIT_DONE)
        return code;
    line->asks_help = option_given(&line->arguments, "--help");
    rename_options(line);
    return EXIT_DONE;
}

/* --- The two kinds of spelling --- */

/* `argv`: without the noun and the verb. */
static int parse_verb(struct line *line, char **argv)
{
    const struct verb *row = verb_row(line->verb);
    const struct released *target = verb_target(row);
    syntax_of_verb(line->noun, line->verb, &line->typed);
    int code = parse_typed(line, argv);
    if (code != EXIT_DONE || line->asks_help)
        return code;
    if (target)
        syntax_of_released(target, &line->target);
    else
        syntax_of_verb(line->verb->same ? NULL : line->noun, row, &line->target);
    line->function = target ? &target->form : row;
    line->arguments.command = line->target.name;
    code = target ? translate(line, row->as) : EXIT_DONE;
    return code == EXIT_DONE ? pass_home(line) : code;
}

static void warn_of_verbs(const struct released *released, const struct arguments *arguments)
{
    const struct noun *noun = released->noun ? noun_named(released->noun) : NULL;
    if (!noun || !arguments->words[0] || among_names(arguments->words[0], released->verbs))
        return;
    for (unsigned i = 0; i < 2 && arguments->words[i]; i++)
        if (verb_named(noun, arguments->words[i]))
            warn_of_verb(noun, arguments->words[i]);
}

static int parse_released(struct line *line, const struct released *released, char **argv)
{
    syntax_of_released(released, &line->typed);
    syntax_of_released(released, &line->target);
    int code = parse_typed(line, argv);
    if (code != EXIT_DONE)
        return code;
    if (line->asks_help) {
        line->verb = plain_named(released->form.name);
        line->noun = line->verb ? NULL : noun_named(released->noun);
        return EXIT_DONE;
    }
    line->function = &released->form;
    warn_of_verbs(released, &line->arguments);
    return pass_home(line);
}

/* The line begins with a verb that `released` did not have. Is that word a name all the same (L1)?
 * Uses the syntaxes and arguments of `line` as scratch space. */
static bool begins_with_name(struct line *line, const struct released *released, char **argv)
{
    syntax_of_released(released, &line->target);
    syntax_of_verb(line->noun, line->verb, &line->typed);
    struct arguments *arguments = &line->arguments;
    struct scan old = syntax_scan(&line->target, argv, arguments);
    struct scan new = syntax_scan(&line->typed, argv, NULL);
    if (old.unknown || old.word_count > released->most_words)
        return false;
    if (old.selected && new.unknown)
        return true;
    if (old.word_count > released->name_words)
        return false;
    enum existence found = released->name_exists(arguments);
    if (found != IS_UNKNOWN)
        return found == IS_PRESENT;
    if (new.unknown || new.word_count - 1 < line->typed.command.least_words)
        return true;
    fprintf(stderr,
            "pactfs: warning: the cell does not answer, so '%s' is taken as a verb, and not as "
            "the name of a volume\n",
            arguments->words[0]);
    return false;
}

/* As in `backup delete DIR`: a usual verb that this noun lacks, and that names nothing. */
static bool is_missing_verb(struct line *line, const struct released *released, char **argv)
{
    syntax_of_released(released, &line->target);
    struct scan scan = syntax_scan(&line->target, argv, &line->arguments);
    return scan.word_count &&
           among_names(line->arguments.words[0], "create delete remove rm set") &&
           released->name_exists(&line->arguments) == IS_ABSENT;
}

static int parse_without_verb(struct line *line, const struct released *released, char **argv,
                              struct scan scan)
{
    const char *word = scan.first < 0 ? NULL : argv[scan.first];
    bool takes_name = released && (released->name_words || scan.selected);
    if (word && !scan.help &&
        (!takes_name || (!scan.selected && is_missing_verb(line, released, argv))))
        return unknown_verb(line->noun, word);
    if (released && (word || scan.help || scan.unknown || scan.selected || !released->least_words))
        return parse_released(line, released, argv);
    line->asks_help = scan.help;
    if (scan.help)
        return EXIT_DONE;
    /* A noun alone lists, if that needs no argument. `volume` alone has always been an error. */
    line->verb = released ? NULL : verb_named(line->noun, "list");
    if (line->verb)
        syntax_of_verb(line->noun, line->verb, &line->typed);
    if (line->verb && line->typed.command.least_words == 0)
        return parse_verb(line, argv);
    return unknown_verb(line->noun, scan.unknown);
}

static int parse_noun(struct line *line, const struct released *released, char **argv)
{
    syntax_of_noun(line->noun, released, &line->typed);
    struct scan scan = syntax_scan(&line->typed, argv, NULL);
    line->verb = scan.first < 0 ? NULL : verb_named(line->noun, argv[scan.first]);
    if (!line->verb)
        return parse_without_verb(line, released, argv, scan);
    line->asks_help = scan.help && released && among_names(argv[scan.first], released->verbs);
    if (line->asks_help)
        return EXIT_DONE;
    if (released && !scan.help &&
        (among_names(argv[scan.first], released->verbs) || begins_with_name(line, released, argv)))
        return parse_released(line, released, argv);
    return parse_verb(line, pull_out(argv, scan.first));
}

/* `record` is a command, and the singular of `records`; only the command has --workload. */
static bool is_noun_here(struct line *line, const struct verb *plain, char **argv)
{
    syntax_of_noun(line->noun, NULL, &line->typed);
    struct scan scan = syntax_scan(&line->typed, argv, NULL);
    const struct verb *verb = scan.first < 0 ? NULL : verb_named(line->noun, argv[scan.first]);
    syntax_of_verb(NULL, plain, &line->target);
    syntax_scan(&line->target, argv, &line->arguments);
    return verb && !option_given(&line->arguments, "--workload");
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

int line_parse(char **argv, struct line *line)
{
    INVARIANT(argv[0]);
    char **rest = pull_out(argv, command_index(argv));
    const struct released *released = released_named(argv[0]);
    const struct verb *plain = plain_named(argv[0]);
    memset(line, 0, sizeof *line);
    line->noun = noun_named(argv[0]);
    if (line->noun && (released || !plain || is_noun_here(line, plain, rest)))
        return parse_noun(line, released, rest);
    line->noun = NULL;
    line->verb = plain;
    if (released)
        return parse_released(line, released, rest);
    return plain ? parse_verb(line, rest) : unknown_command(argv[0]);
}

bool line_wants_json(const struct line *line)
{
    INVARIANT(!line->asks_help);
    return option_given(&line->arguments, "--json") &&
           !(line->function->writes_data && line->function->writes_data(&line->arguments));
}

int line_run(struct line *line, const char *program)
{
    struct arguments *arguments = &line->arguments;
    unsigned kept = 0;
    INVARIANT(line->function && !line->asks_help);
    for (unsigned i = 0; i < arguments->given_count; i++)
        if (!line->function->prints_text || strcmp(arguments->given[i].option->name, "--json") != 0)
            arguments->given[kept++] = arguments->given[i];
    arguments->given_count = kept;
    arguments->program = program;
    return line->function->run(arguments);
}

const struct command *line_hinted_command(const char *name)
{
    static const struct option with_home[] = {{"--home", "HOME"}, {NULL, NULL}};
    static const struct option with_dir[] = {{"--dir", "DIR"}, {NULL, NULL}};
    static const struct option with_none[] = {{NULL, NULL}};
    static struct command command;
    const struct released *released = released_named(name);
    const struct verb *function = released ? &released->form : plain_named(name);
    if (!function && !noun_named(name))
        return NULL;
    enum home_use use = function ? function->home : HOME_AS_OPTION;
    command.options = use == HOME_AS_OPTION ? with_home : use == HOME_AS_DIR ? with_dir : with_none;
    return &command;
}

const struct command *find_command(const char *name)
{
    static struct syntax syntax;
    const struct released *released = released_named(name);
    const struct verb *plain = plain_named(name);
    if (released)
        syntax_of_released(released, &syntax);
    else if (plain)
        syntax_of_verb(NULL, plain, &syntax);
    return released || plain ? &syntax.command : NULL;
}
