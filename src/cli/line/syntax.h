/* SPDX-License-Identifier: MIT
 *
 * syntax.h: what the parser (admin/arguments.c) needs of a command, derived from the table.
 */
#ifndef PACTFS_CLI_LINE_SYNTAX_H
#define PACTFS_CLI_LINE_SYNTAX_H

#include "cli/commands/table.h"

#define SPELLING_MAX 48u

/* It points into itself, so it cannot be copied. */
struct syntax {
    struct command command;
    struct option options[OPTIONS_MAX + 1];
    unsigned option_count;
    char name[SPELLING_MAX], synopsis[200];
};

/* "snapshot create", or "status" if `noun` is NULL. Returns `out`. */
const char *spelling_of(const struct noun *noun, const struct verb *verb, char out[SPELLING_MAX]);
void syntax_of_verb(const struct noun *noun, const struct verb *verb, struct syntax *out);
/* Only the options with a value, of all verbs of the noun and of `plain`, which may be NULL. That
 * is enough to find the verb in a line. */
void syntax_of_noun(const struct noun *noun, const struct verb *plain, struct syntax *out);
/* The option that "--name" or "--name=value" means, or NULL. */
const struct option *syntax_option(const struct syntax *syntax, const char *argument);

/* A look at a line that complains of nothing. */
struct scan {
    unsigned word_count;
    int first;           /* the index of the first word, or -1 */
    const char *unknown; /* the last option that is not in the syntax, or NULL */
    bool help;
};
/* `seen`, unless NULL, gets the words and the known options, as far as they fit. */
struct scan syntax_scan(const struct syntax *syntax, char *const *argv, struct arguments *seen);

/* Steps through a verb's `words`, without its options and what is behind "--". False at the end. */
struct placeholder {
    char name[40]; /* "DIR|VOLUME" */
    bool optional, repeats;
};
bool next_placeholder(const char **words, struct placeholder *out);

#endif
