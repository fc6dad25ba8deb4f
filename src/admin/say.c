/* SPDX-License-Identifier: MIT
 *
 * say.c: printing for people. Colour and progress only on a terminal.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/admin.h"
#include "admin/hint.h"
#include "core/base/roughly.h"
#include "core/contract/nearest.h"

#define COLUMNS 80u

int complain(const char *format, ...)
{
    struct text whole = {0};
    va_list arguments;
    va_start(arguments, format);
    hint_format(&whole, format, arguments);
    va_end(arguments);
    output_error(text_string(&whole));
    text_free(&whole);
    return EXIT_FAILED;
}

int complain_unknown(const char *what, const char *word, const char *const *names,
                     const char *otherwise)
{
    const char *near = nearest_word(word, names);
    if (near)
        complain("there is no %s%s'; did you mean %s%s'?", what, word, strchr(what, '\''), near);
    else
        complain("there is no %s%s'; %s", what, word, otherwise);
    return EXIT_USAGE;
}

int complain_error(const struct store_error *error, enum err err)
{
    if (err != OK)
        output_code(err_name(err));
    return complain("%s", error->text[0] ? error->text : err_text(err));
}

bool on_terminal(void)
{
    const char *term = getenv("TERM");
    return isatty(STDOUT_FILENO) && !getenv("NO_COLOR") && term && strcmp(term, "dumb") != 0;
}

void print_heading(const char *text)
{
    if (on_terminal())
        printf("\033[1m%s\033[0m\n", text);
    else
        printf("%s\n", text);
}

void print_wrapped(const char *indent, const char *sentence)
{
    size_t column = strlen(indent);
    fputs(indent, stdout);
    for (const char *word = sentence; *word;) {
        size_t len = strcspn(word, " ");
        if (column > strlen(indent) && column + 1 + len > COLUMNS) {
            printf("\n%s", indent);
            column = strlen(indent);
        } else if (word != sentence) {
            putchar(' ');
            column++;
        }
        printf("%.*s", (int)len, word);
        column += len;
        word += len;
        word += strspn(word, " ");
    }
    putchar('\n');
}

const char *print_bytes(uint64_t bytes, char *buf, size_t size)
{
    return bytes_roughly(bytes, buf, size);
}
