/* SPDX-License-Identifier: MIT
 *
 * hint.h: commands in what is said to people, so that they do what they say when they are pasted.
 * Whatever names a path quotes it; where the command that runs was told another home (or the demo
 * another place) than the usual one, those that it names are told the same.
 *
 * Hints are completed in the program's own words, before names are inserted (format.h), so a file
 * that is called "pactfs status" keeps its name.
 */
#ifndef PACTFS_ADMIN_HINT_H
#define PACTFS_ADMIN_HINT_H

#include <stdarg.h>
#include <stdbool.h>

#include "core/base/text.h"

/* What hints need of the table of commands. A `command` is a name such as "quota set". */
struct hint_table {
    /* "--home" or "--dir", by which the commands with this first word take a home; or NULL. */
    const char *(*home_option)(const char *word);
    bool (*takes)(const char *command, const char *option);
    /* Is `command` also a noun, with this verb? */
    bool (*is_verb)(const char *command, const char *word);
};

/* Both have to stay valid. */
void hint_begin(const struct hint_table *table, char *const *argv);
const struct hint_table *hint_table(void);

/* The word for a shell: as it is, or in quotes. Valid until 8 more were asked for. */
const char *shell_word(const char *word);

/* From here on "pactfs volume list" is said as "pactfs volume --home HOME list", unless HOME is
 * what the command takes by itself. `invites`: "pactfs invite", too, or another machine does that.
 * hint_demo: the same for "pactfs demo" and --dir. */
void hint_home(const char *home, bool invites);
void hint_demo(const char *dir);

/* Adds words of the program, which contain no names, with their commands completed. */
void hint_complete(const char *words, struct text *text);
/* Adds a sentence that a node or a library has made, escaped. Its names are in it already: what
 * looks like a command inside of a path, or of a name that the user gave, is left as it is. */
void hint_received(const char *sentence, struct text *text);
/* The same as a string, to be an argument of a longer sentence. Valid until the next call. */
const char *hint_sentence(const char *sentence);
/* As format_escaped, with hints completed. The format "%s" stands for a received sentence. */
__attribute__((format(printf, 2, 0))) void hint_format(struct text *text, const char *format,
                                                       va_list arguments);

/* snprintf and printf for sentences with commands. */
__attribute__((format(printf, 3, 4))) void hint_print(char *buf, size_t size, const char *format,
                                                      ...);
__attribute__((format(printf, 1, 2))) void say_hint(const char *format, ...);

#endif
