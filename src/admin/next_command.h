/* SPDX-License-Identifier: MIT
 *
 * next_command.h: a command to suggest, built from the one that the user gave.
 *
 * Invariants
 *   NC1  A suggestion differs from the parsed command only as its `struct next_command` says. So it
 *        cannot lose an option that narrows the effect, such as --user or --dry-run.
 *   NC2  Another command gets the arguments, and the options that it takes too. It does not get
 *        those that give consent or choose the output, which were meant for this command only.
 *   NC3  A shell and the parser read the text as exactly those words, in the same home.
 */
#ifndef PACTFS_ADMIN_NEXT_COMMAND_H
#define PACTFS_ADMIN_NEXT_COMMAND_H

#include "admin/admin.h"

#define NEXT_WORDS_MAX   3u
#define NEXT_OPTIONS_MAX 16u
/* In `words`: this argument and all after it are left out. */
#define NO_WORD ""

struct next_option {
    const char *name, *value; /* `value` NULL: it takes none */
};

/* What is zero stays as it was given. */
struct next_command {
    const char *command; /* as in "quota set" */
    const char *words[NEXT_WORDS_MAX];
    struct next_option options[NEXT_OPTIONS_MAX]; /* each replaces those of its name */
    const char *without[3];                       /* options */
    const char *rest;                             /* a placeholder, behind "--" */
};

void next_command_add(struct next_command *next, const char *option, const char *value);
/* "pactfs ...", for a %s of a message. Valid until two more were asked for. */
const char *next_command_text(const struct arguments *arguments, const struct next_command *next);

#define NEXT_COMMAND(arguments, ...) \
    next_command_text(arguments, &(struct next_command){__VA_ARGS__})

#endif
