/* SPDX-License-Identifier: MIT
 *
 * line.h: from a command line to the function that carries it out.
 *
 * Invariants
 *   L1  What a line means depends only on its words and on the table, never on what exists. A word
 *       in the place of a verb that is one of the noun's verbs is that verb.
 *   L2  Every command takes --home, --json and --help. A verb takes no option of another verb.
 *   L3  No value of an option is dropped: the function reads all, or the line is refused.
 */
#ifndef PACTFS_CLI_LINE_LINE_H
#define PACTFS_CLI_LINE_LINE_H

#include "admin/hint.h"
#include "cli/line/syntax.h"

/* It points into itself and into the words, so it cannot be copied. */
struct line {
    const struct noun *noun; /* as typed; either may be NULL */
    const struct verb *verb;
    bool asks_help; /* on these two; then the rest is not set */
    struct arguments arguments;
    struct syntax syntax;
};

/* `argv`: the words behind "pactfs", at least one, ended by NULL; they may be reordered. Runs
 * nothing. EXIT_DONE, or EXIT_USAGE after saying what is wrong. */
int line_parse(char **argv, struct line *line);
/* Does standard output get one JSON document? */
bool line_wants_json(const struct line *line);
/* Runs the function of a parsed line, and returns its exit code. `program`: as it was called. */
int line_run(struct line *line, const char *program);
extern const struct hint_table line_hint_table;

/* help.c. Both NULL: the overview. */
void print_help(const struct noun *noun, const struct verb *verb);
/* suggest.c: these complain, and return EXIT_USAGE. */
int unknown_command(const char *word);
int unknown_verb(const struct noun *noun, const char *word); /* NULL or an option: it is missing */

/* complete.c: prints what can stand for the last of `argv`, as WORD, a tab and a description on
 * each line. The lines ":files" and ":directories" ask the shell to add those. */
void complete_line(char **argv);
/* command_complete.c: prints the names of a kind, such as "volumes". `home` may be NULL. */
void complete_names(const char *kind, const char *home);
/* export.c: the table, and the meaning of a line, as JSON. */
int export_table(void);
int export_line(char **argv);

#endif
