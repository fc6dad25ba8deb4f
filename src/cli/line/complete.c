/* SPDX-License-Identifier: MIT
 *
 * complete.c: what a shell offers for a word of a line. The shell picks those that begin alike.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "cli/line/line.h"

/* What is known about the word that is being typed. */
struct typing {
    const char *home; /* of --home, or NULL */
    bool is_path;     /* it begins like one */
};

static void offer(const char *names, const char *description)
{
    printf("%.*s\t%s\n", first_name(names), names, description ? description : "");
}

/* One alternative of a placeholder: a kind of name in capitals, or a word itself. */
static void offer_kind(const char *name, const struct typing *typing)
{
    static const struct {
        const char *placeholders, *kind, *shell;
    } kinds[] = {
        {"VOLUME", "volumes", NULL},
        {"NODE NODES NEW", "nodes", NULL},
        {"MOUNT", "mounts", ":directories"},
        {"PRESET", "presets", NULL},
        {"KEY=VALUE", "keys", NULL},
        {"SCENARIO", "scenarios", NULL},
        {"USER USERS", NULL, ":users"},
        {"GROUP", NULL, ":groups"},
        {"DIR HOME DISK QUEUE TARGET", NULL, ":directories"},
        {"FILE PATH TABLE RULE HISTORY", NULL, ":files"},
    };
    if (islower((unsigned char)name[0]))
        offer(name, NULL);
    if (typing->is_path && strcmp(name, "VOLUME") == 0)
        puts(":directories");
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (!among_names(name, kinds[i].placeholders))
            continue;
        if (kinds[i].shell)
            puts(kinds[i].shell);
        if (kinds[i].kind)
            complete_names(kinds[i].kind, typing->home);
    }
}

static void offer_placeholder(const char *alternatives, const struct typing *typing)
{
    char name[40];
    for (const char *at = alternatives; *at;) {
        size_t len = strcspn(at, "|");
        snprintf(name, sizeof name, "%.*s", (int)len, at);
        offer_kind(name, typing);
        at += len + (at[len] == '|');
    }
}

static void offer_commands(void)
{
    for (const struct noun *const *noun = nouns; *noun; noun++)
        offer((*noun)->name, (*noun)->summary);
    for (const struct verb *const *list = plain_commands; *list; list++)
        for (const struct verb *verb = *list; verb->name; verb++)
            if (verb->summary && !is_also_noun(verb))
                offer(verb->name, verb->summary);
}

static void offer_verbs(const struct noun *noun)
{
    for (const struct verb *verb = noun->verbs; verb->name; verb++)
        offer(verb->name, verb_row(verb)->summary);
}

static void offer_options(const struct syntax *syntax, const struct verb *row)
{
    for (const struct option *option = syntax->options; option->name; option++) {
        const char *help = NULL;
        for (const struct flag *flag = row->flags; flag && flag->name; flag++)
            if (strcmp(flag->name, option->name) == 0)
                help = flag->help;
        if (!among_names(option->name, "-- --ready-fd"))
            offer(option->name, help);
    }
}

/* The argument of `row` that has `index` others before it. */
static void offer_argument(const struct verb *row, unsigned index, const struct typing *typing)
{
    const char *words = row->words;
    struct placeholder word;
    for (unsigned i = 0; next_placeholder(&words, &word); i++)
        if (i == index || (i < index && word.repeats))
            offer_placeholder(word.name, typing);
}

/* `argv`: the words between the first one and `last`. */
static void complete_command(const char *first, char **argv, const char *last)
{
    static struct syntax syntax;
    struct arguments seen;
    const struct noun *noun = noun_named(first);
    const struct verb *verb = NULL, *plain = plain_named(first);
    if (noun) {
        syntax_of_noun(noun, plain, &syntax);
        syntax_scan(&syntax, argv, &seen);
        verb = seen.word_count ? verb_named(noun, seen.words[0]) : NULL;
    }
    if (verb || plain)
        syntax_of_verb(verb ? noun : NULL, verb ? verb : plain, &syntax);
    else if (!noun)
        return;
    syntax_scan(&syntax, argv, &seen);
    const struct verb *row = verb ? verb_row(verb) : plain;
    const struct typing *typing =
        &(struct typing){option_value(&seen, "--home"), last[0] == '.' || strchr(last, '/')};
    const struct option *open = seen.given_count ? seen.given[seen.given_count - 1].option : NULL;
    if (open && open->example && !seen.given[seen.given_count - 1].value) {
        offer_placeholder(open->example, typing);
    } else if (last[0] == '-' && row) {
        offer_options(&syntax, row);
    } else {
        if (noun && !seen.word_count)
            offer_verbs(noun);
        if (row)
            offer_argument(row, seen.word_count - (verb != NULL), typing);
    }
}

void complete_line(char **argv)
{
    unsigned count = 0;
    bool behind_dashes = false;
    for (; argv[count]; count++)
        behind_dashes = behind_dashes || (argv[count + 1] && strcmp(argv[count], "--") == 0);
    bool helps = count > 1 && strcmp(argv[0], "help") == 0 && argv[count - 1][0] != '-';
    if (behind_dashes) {
        puts(":files");
    } else if (count <= 1 || (helps && count == 2)) {
        offer_commands();
    } else if (helps && count == 3 && noun_named(argv[1])) {
        offer_verbs(noun_named(argv[1]));
    } else {
        const char *last = argv[count - 1];
        argv[count - 1] = NULL;
        complete_command(argv[0], argv + 1, last);
    }
}
