/* SPDX-License-Identifier: MIT
 *
 * confirm.c: see confirm.h.
 */
#include "admin/confirm.h"

#include <string.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "core/base/assert.h"

bool needs_no_question(const struct arguments *arguments)
{
    return option_given(arguments, "--yes") || dry_run(arguments);
}

/* The question goes to stderr, because stdout may be a pipe, or held back for --json. */
static bool answers_yes(const char *loss)
{
    char line[16] = "";
    (fprintf)(stderr, "pactfs: %s.\nType yes to go on: ", loss); /* it is escaped already */
    return fgets(line, sizeof line, stdin) && strcmp(line, "yes\n") == 0;
}

bool confirmed(const struct arguments *arguments, const char *format, ...)
{
    struct text loss = {0};
    va_list values;
    INVARIANT(arguments->asks);
    if (needs_no_question(arguments))
        return true;
    va_start(values, format);
    hint_format(&loss, format, values);
    va_end(values);
    fflush(stdout);
    const bool can_ask = isatty(STDIN_FILENO);
    const bool yes = can_ask && answers_yes(text_string(&loss));
    if (!can_ask) {
        text_add(&loss, ". That needs confirmation: run it on a terminal, or add --yes");
        output_error(text_string(&loss));
    } else if (!yes) {
        complain("nothing is changed");
    }
    text_free(&loss);
    return yes;
}
