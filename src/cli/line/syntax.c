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

/* Returns its index. `name` may go on with " " or "=". */
static unsigned add_option(struct syntax *syntax, const char *name, const char *value)
{
    char alone[sizeof syntax->about[0].name];
    size_t len = strcspn(name, " =");
    INVARIANT(len < sizeof alone);
    snprintf(alone, sizeof alone, "%.*s", (int)len, name);
    const struct option *known = syntax_option(syntax, alone);
    if (known)
        return (unsigned)(known - syntax->options);
    unsigned index = syntax->option_count++;
    INVARIANT(index < OPTIONS_MAX);
    memcpy(syntax->about[index].name, alone, len + 1);
    syntax->options[index] = (struct option){syntax->about[index].name, value};
    return index;
}

static void add_flags(struct syntax *syntax, const struct verb *row)
{
    for (const struct flag *flag = row->flags; flag && flag->name; flag++) {
        syntax->about[add_option(syntax, flag->name, flag->value)].as = flag->as;
        if (flag->as)
            add_option(syntax, flag->as, flag->value);
    }
    if (row->words && strstr(row->words, "-- COMMAND"))
        add_option(syntax, "--", "COMMAND");
}

static void add_common(struct syntax *syntax)
{
    add_option(syntax, "--home", "HOME");
    add_option(syntax, "--json", NULL);
    add_option(syntax, "--help", NULL);
}

static void begin(struct syntax *syntax, const char *name, const struct verb *row)
{
    const char *words = row->words ? row->words : "";
    memset(syntax, 0, sizeof *syntax);
    snprintf(syntax->name, sizeof syntax->name, "%s", name);
    snprintf(syntax->synopsis, sizeof syntax->synopsis, "%s%s%.*s", name, *words ? " " : "",
             (int)strcspn(words, "\n"), words);
    syntax->command = (struct command){.name = syntax->name,
                                       .synopsis = syntax->synopsis,
                                       .options = syntax->options,
                                       .takes_data = row->takes_data,
                                       .run = row->run};
}

void syntax_of_verb(const struct noun *noun, const struct verb *verb, struct syntax *out)
{
    const struct verb *row = verb_row(verb);
    const char *words = row->words;
    char name[SPELLING_MAX];
    struct placeholder word;
    bool repeats = false;
    begin(out, spelling_of(noun, verb, name), row);
    add_flags(out, row);
    add_common(out);
    while (next_placeholder(&words, &word)) {
        out->command.least_words += !word.optional;
        out->command.most_words++;
        repeats = repeats || word.repeats;
    }
    if (repeats) /* the translation of `as` can add a verb */
        out->command.most_words = row->as ? WORDS_MAX - 2 : WORDS_MAX - 1;
    if (row->most_words)
        out->command.most_words = row->most_words;
}

/* The options of the verbs that are translated into `released`, and those that their `as` adds. */
static void add_sources(struct syntax *syntax, const struct released *released,
                        const struct verb *verbs)
{
    for (const struct verb *verb = verbs; verb->name; verb++) {
        if (verb_target(verb) != released)
            continue;
        add_flags(syntax, verb);
        for (const char *token = verb->as; *token; token = next_token(token)) {
            const char *value = token[strcspn(token, " =")] == '=' ? "VALUE" : NULL;
            if (strncmp(token, "--", 2) == 0)
                syntax->about[add_option(syntax, token, value)].selects = true;
        }
    }
}

static void add_released(struct syntax *syntax, const struct released *released)
{
    for (const struct verb *const *list = plain_commands; *list; list++)
        add_sources(syntax, released, *list);
    for (const struct noun *const *noun = nouns; *noun; noun++)
        add_sources(syntax, released, (*noun)->verbs);
}

void syntax_of_released(const struct released *released, struct syntax *out)
{
    begin(out, released->form.name, &released->form);
    add_released(out, released);
    add_common(out);
    out->command.least_words = released->least_words;
    out->command.most_words = released->most_words;
}

void syntax_of_noun(const struct noun *noun, const struct released *released, struct syntax *out)
{
    memset(out, 0, sizeof *out);
    if (released)
        add_released(out, released);
    /* To find the verb, only the options with a value matter; all would be too many. */
    for (const struct verb *verb = noun->verbs; verb->name; verb++)
        for (const struct flag *flag = verb_row(verb)->flags; flag && flag->name; flag++)
            if (flag->value)
                add_option(out, flag->name, flag->value);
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
    scan->selected = scan->selected || syntax->about[option - syntax->options].selects;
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
