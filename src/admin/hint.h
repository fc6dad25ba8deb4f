/* SPDX-License-Identifier: MIT
 *
 * hint.h: commands in what is said to people, so that they do what they say when they are pasted.
 * Whatever names a path quotes it; where the command that runs was told another home (or the demo
 * another place) than the usual one, those that it names are told the same.
 */
#ifndef PACTFS_CLI_HINT_H
#define PACTFS_CLI_HINT_H

#include <stdbool.h>

#include "core/base/text.h"

/* The word for a shell: as it is, or in quotes. Valid until 8 more were asked for. */
const char *shell_word(const char *word);

/* From here on "pactfs volume list" is said as "pactfs volume --home HOME list", unless HOME is
 * what the command takes by itself. `invites`: "pactfs invite", too, or another machine does that.
 * hint_demo: the same for "pactfs demo" and --dir. */
void hint_home(const char *home, bool invites);
void hint_demo(const char *dir);

/* Adds the sentence with its commands completed. */
void hint_complete(const char *sentence, struct text *text);

/* printf for sentences with commands. */
__attribute__((format(printf, 1, 2))) void say_hint(const char *format, ...);

#endif
