/* SPDX-License-Identifier: MIT
 *
 * syntax.c: see syntax.h.
 */
#include "cli/line/syntax.h"

#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"

const char *spelling_of(const struct noun *noun, const struct verb *verb, char out[SPELLING_MAX])
{
    snprintf(out, SPELLING_MAX, "%.*s%s%.*s", noun ? first_name(noun->name) : 0,
             noun ? noun->name : "", noun ? " " : "", first_name(verb->name), verb->name);
    return out;
}

static const char *next_token(const char *text)
{
    text += strcspn(text, " ");
    return text + strspn(text, " ");
}

bool next_placeholder(const char **words, struct placeholder *out)
{
    const char *at = *words ? *words : "";
    while (strncmp(at, "--", 2) == 0 && at[2] != ' ')
        at = next_token(next_token(at)); /* a required option, and its value */
    if (!*at || strncmp(at, "-- ", 3) == 0 || strncmp(at, "[-- ", 4) == 0)
        return false;
    size_t len = strcspn(at, " ");
    *words = next_token(at);
    out->repeats = len > 3 && strncmp(at + len - 3, "...", 3) == 0;
    len -= out->repeats ? 3 : 0;
    out->optional = at[0] == '[' && at[len - 1] == ']';
    if (out->optional)
        snprintf(out->name, sizeof out->name, "%.*s", (int)len - 2, at + 1);
    else
        snprintf(out->name, sizeof out->name, "%.*s", (int)len, at);
    return true;
}

const struct option *syntax_option(const struct syntax *syntax, const char *argument)
{
    size_t len = strcspn(argument, "=");
    for (const struct option *option = syntax->options; option->name; option++)
        if (strlen(option->name) == len && strncmp(option->name, argument, len) == 0)
            return option;
    return NULL;
}

static void add_option(struct syntax *syntax, const struct flag *flag)
{
    if (syntax_option(syntax, flag->name))
        return;
    INVARIANT(syntax->option_count < OPTIONS_MAX);
    syntax->options[syntax->option_count++] =
        (struct option){.name = flag->name, .example = flag->value, .repeats = flag->repeats};
}

static void add_common(struct syntax *syntax)
{
    const struct flag *common =
        FLAGS(HIDDEN("--home", "HOME"), HIDDEN("--json", NULL), HIDDEN("--help", NULL));
    for (; common->name; common++)
        add_option(syntax, common);
}

void syntax_of_verb(const struct noun *noun, const struct verb *verb, struct syntax *out)
{
    const struct verb *row = verb_row(verb);
    const char *words = row->words ? row->words : "";
    struct placeholder word;
    memset(out, 0, sizeof *out);
    snprintf(out->synopsis, sizeof out->synopsis, "%s%s%s", spelling_of(noun, verb, out->name),
             *words ? " " : "", words);
    out->command = (struct command){.name = out->name,
                                    .synopsis = out->synopsis,
                                    .options = out->options,
                                    .takes_data = row->takes_data};
    for (const struct flag *flag = row->flags; flag && flag->name; flag++)
        add_option(out, flag);
    if (strstr(words, "-- COMMAND"))
        add_option(out, &(struct flag)HIDDEN("--", "COMMAND"));
    add_common(out);
    INVARIANT(!row->asks == !syntax_option(out, "--yes"));
    bool repeats = false;
    while (next_placeholder(&words, &word)) {
        out->command.least_words += !word.optional;
        out->command.most_words++;
        repeats = repeats || word.repeats;
    }
    if (repeats || row->most_words)
        out->command.most_words = row->most_words ? row->most_words : WORDS_MAX - 1;
}

static void add_valued(struct syntax *syntax, const struct verb *row)
{
    for (const struct flag *flag = row->flags; flag && flag->name; flag++)
        if (flag->value)
            add_option(syntax, flag);
}

void syntax_of_noun(const struct noun *noun, const struct verb *plain, struct syntax *out)
{
    memset(out, 0, sizeof *out);
    for (const struct verb *verb = noun->verbs; verb->name; verb++)
        add_valued(out, verb_row(verb));
    if (plain)
        add_valued(out, plain);
    add_common(out);
}

/* The option at argv[0]. Returns how many words it takes behind that. */
static int scan_option(const struct syntax *syntax, char *const *argv, struct scan *scan,
                       struct arguments *seen)
{
    const struct option *option =
        syntax_option(syntax, strcmp(argv[0], "-h") == 0 ? "--help" : argv[0]);
    if (!option) {
        scan->unknown = argv[0];
        return 0;
    }
    const char *equals = strchr(argv[0], '=');
    bool takes_next = option->example && !equals && argv[1];
    scan->help = scan->help || strcmp(option->name, "--help") == 0;
    if (seen && seen->given_count < GIVEN_MAX) {
        seen->given[seen->given_count].option = option;
        seen->given[seen->given_count++].value = takes_next ? argv[1] : equals ? equals + 1 : NULL;
    }
    return takes_next;
}

struct scan syntax_scan(const struct syntax *syntax, char *const *argv, struct arguments *seen)
{
    struct scan scan = {.first = -1};
    bool only_words = false;
    if (seen)
        *seen = (struct arguments){.command = syntax->name};
    for (int i = 0; argv[i]; i++) {
        if (!only_words && strcmp(argv[i], "--") == 0) {
            only_words = true;
            if (syntax_option(syntax, "--"))
                break;
        } else if (!only_words && argv[i][0] == '-' && argv[i][1]) {
            i += scan_option(syntax, argv + i, &scan, seen);
        } else {
            if (scan.word_count++ == 0)
                scan.first = i;
            if (seen && seen->word_count < WORDS_MAX - 1)
                seen->words[seen->word_count++] = argv[i];
        }
    }
    return scan;
}
