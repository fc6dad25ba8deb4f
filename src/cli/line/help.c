/* SPDX-License-Identifier: MIT
 *
 * help.c: what --help says. The help of a verb or a noun fits a screen of 24 lines.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "cli/line/line.h"
#include "core/base/text.h"

#define WIDTH 96u

/* Prints `text` from `column` on. Later lines begin at `indent`. */
static void print_flowed(size_t column, size_t indent, const char *text)
{
    bool fresh = true;
    while (*text) {
        size_t len = strcspn(text, " \n");
        if (!fresh && column + 1 + len > WIDTH) {
            printf("\n%*s", (int)indent, "");
            column = indent;
            fresh = true;
        }
        printf("%s%.*s", fresh ? "" : " ", (int)len, text);
        column += len + !fresh;
        fresh = false;
        text += len;
        if (*text == '\n')
            column = WIDTH;
        text += strspn(text, " \n");
    }
    putchar('\n');
}

static void print_row(const char *left, size_t width, const char *right)
{
    size_t len = strlen(left) > width ? strlen(left) : width;
    printf("  %-*s  ", (int)width, left);
    print_flowed(len + 4, width + 4, right);
}

static void print_description(const char *summary, const char *more)
{
    struct text text = {0};
    text_add(&text, "%c%s. %s", toupper((unsigned char)summary[0]), summary + 1, more ? more : "");
    print_flowed(0, 0, text_string(&text));
    text_free(&text);
}

/* --- A verb --- */

static void print_flags(const struct verb *row)
{
    const size_t width = 20;
    char left[64];
    for (const struct flag *flag = row->flags; flag && flag->name; flag++) {
        snprintf(left, sizeof left, "%s%s%s", flag->name, flag->value ? " " : "",
                 flag->value ? flag->value : "");
        if (flag->help)
            print_row(left, width, flag->help);
    }
    print_row("--home HOME, --json", width,
              row->home == HOME_NOT_NEEDED ? "no home is needed here; print JSON"
              : row->home == HOME_AS_DIR
                  ? "the same as --dir; print JSON"
                  : "this machine's home (default: $PACTFS_HOME); print JSON");
}

/* A row that has several spellings shows the one that was asked for. */
static void print_examples(const struct verb *row, const char *same, const char *spelling)
{
    char own[SPELLING_MAX + 8];
    size_t own_len = (size_t)snprintf(own, sizeof own, "pactfs %s", same ? same : spelling);
    for (const char *at = row->examples; *at;) {
        size_t len = strcspn(at, "\n");
        bool begins = strncmp(at, own, own_len) == 0 && (len == own_len || at[own_len] == ' ');
        if (begins)
            printf("  pactfs %s%.*s\n", spelling, (int)(len - own_len), at + own_len);
        else
            printf("  %.*s\n", (int)len, at);
        at += len + (at[len] == '\n');
    }
}

static void print_verb_names(const struct noun *noun)
{
    struct text text = {0};
    text_add(&text, "Verbs (pactfs %.*s VERB --help):", first_name(noun->name), noun->name);
    for (const struct verb *verb = noun->verbs; verb->name; verb++)
        text_add(&text, "%s %.*s", verb == noun->verbs ? "" : ",", first_name(verb->name),
                 verb->name);
    print_flowed(0, 2, text_string(&text));
    text_free(&text);
}

static void print_verb(const struct noun *noun, const struct verb *verb)
{
    const struct verb *row = verb_row(verb);
    char spelling[SPELLING_MAX];
    spelling_of(noun, verb, spelling);
    printf("Usage: pactfs %s%s%s\n\n", spelling, row->words ? " " : "",
           row->words ? row->words : "");
    if (!row->summary) {
        print_flowed(0, 0, row->text);
        return;
    }
    print_description(row->summary, row->text);
    putchar('\n');
    print_flags(row);
    putchar('\n');
    print_examples(row, verb->same, spelling);
    if (!noun && is_also_noun(verb))
        print_verb_names(noun_named(spelling));
}

/* --- A noun --- */

/* If the list would exceed a screen, the verbs that are also plain commands share a row. */
static void print_verbs(const struct noun *noun)
{
    const size_t rows_most = 17, indent = (size_t)first_name(noun->name) + 16;
    char spelling[SPELLING_MAX], left[SPELLING_MAX + 8];
    struct text shared = {0};
    size_t count = 0;
    while (noun->verbs[count].name)
        count++;
    for (const struct verb *verb = noun->verbs; verb->name; verb++) {
        snprintf(left, sizeof left, "pactfs %s", spelling_of(noun, verb, spelling));
        if (count > rows_most && verb->same)
            text_add(&shared, "%s%s", shared.len ? ", " : "", left);
        else
            print_row(left, indent, verb_row(verb)->summary);
    }
    if (shared.len)
        printf("  also: %s\n", shared.data);
    text_free(&shared);
}

static void print_noun(const struct noun *noun)
{
    int len = first_name(noun->name);
    printf("Usage: pactfs %.*s VERB [ARGUMENT]... [--home HOME] [--json]\n\n", len, noun->name);
    print_description(noun->summary, noun->text);
    putchar('\n');
    print_verbs(noun);
    printf("\nArguments, options and examples: pactfs %.*s VERB --help\n", len, noun->name);
    printf("Guide: %s/doc/pactfs/docs/%s\n", PACTFS_DATADIR, noun->guide);
}

/* --- The overview --- */

static void print_entry(const char *spelling, int len, const char *summary)
{
    printf("  pactfs %-16.*s %s\n", len, spelling, summary);
}

static void print_daily(const char *spelling)
{
    char first[SPELLING_MAX];
    int len = first_name(spelling);
    snprintf(first, sizeof first, "%.*s", len, spelling);
    const struct verb *verb =
        spelling[len] ? verb_named(noun_named(first), spelling + len + 1) : plain_named(first);
    print_entry(spelling, (int)strlen(spelling), verb_row(verb)->summary);
}

static void print_topic(const struct topic *topic)
{
    printf("\n%s:\n", topic->title);
    for (const char *at = topic->names; *at; at += strspn(at, " ")) {
        char name[SPELLING_MAX];
        int len = first_name(at);
        snprintf(name, sizeof name, "%.*s", len, at);
        const struct noun *noun = noun_named(name);
        /* `record` is a command, and also the second name of the noun `records`. */
        bool is_noun = noun && first_name(noun->name) == len;
        print_entry(name, len, is_noun ? noun->summary : plain_named(name)->summary);
        at += len;
    }
}

static void print_overview(void)
{
    printf("PactFS: a distributed file system in which each volume declares its guarantees.\n"
           "\nDaily use:\n");
    for (const char *const *daily = daily_commands; *daily; daily++)
        print_daily(*daily);
    printf("\nTo begin: pactfs up (one machine), pactfs cell create (several), or pactfs demo.\n"
           "Manage objects with pactfs NOUN VERB; most have list, show, create, set and delete.\n");
    for (const struct topic *topic = topics; topic->title; topic++)
        print_topic(topic);
    printf("\nEvery command takes --help, --json and --home HOME. HOME is this machine's state\n"
           "directory: by default $PACTFS_HOME, $XDG_DATA_HOME/pactfs or ~/.local/share/pactfs.\n"
           "Exit codes: 0 done, 1 failed, 2 usage error, 3 not running, 4 damage was found,\n"
           "5 a guarantee is violated, 6 undecided. pactfs --version prints the version.\n");
}

void print_help(const struct noun *noun, const struct verb *verb)
{
    if (verb)
        print_verb(noun, verb);
    else if (noun)
        print_noun(noun);
    else
        print_overview();
}

int command_help(const struct arguments *arguments)
{
    const char *first = arguments->words[0], *second = arguments->words[1];
    if (!first) {
        print_overview();
        return EXIT_DONE;
    }
    const struct noun *noun = noun_named(first);
    const struct verb *verb = second && noun ? verb_named(noun, second) : plain_named(first);
    if (!noun && !verb)
        return unknown_command(first);
    if (second && noun && !verb)
        return unknown_verb(noun, second);
    print_help(second || !verb ? noun : NULL, verb);
    return EXIT_DONE;
}
