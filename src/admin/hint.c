/* SPDX-License-Identifier: MIT
 *
 * hint.c: see hint.h.
 */
#include "admin/hint.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/admin.h"
#include "admin/format.h"
#include "core/base/assert.h"
#include "core/metrics/shown.h"

static struct {
    const char *option, *only; /* of this command; NULL: of all that have the option */
    char value[HOME_PATH_MAX]; /* empty: nothing is added */
} told[] = {{"--home", NULL, ""}, {"--dir", "demo", ""}};
static bool invites_here;
static const struct hint_table *commands; /* NULL: no hint is completed */
static char *const *command_line;

void hint_begin(const struct hint_table *table, char *const *argv)
{
    commands = table;
    command_line = argv;
}

const struct hint_table *hint_table(void)
{
    INVARIANT(commands);
    return commands;
}

const char *shell_word(const char *word)
{
    static struct text words[8];
    static unsigned next;
    struct text *text = &words[next++ % 8];
    text_clear(text);
    text_add_shell(text, word);
    return text_string(text);
}

void hint_home(const char *home, bool invites)
{
    char usual[HOME_PATH_MAX];
    struct store_error error;
    bool same = resolve_new_home(NULL, usual, &error) == OK && strcmp(usual, home) == 0;
    snprintf(told[0].value, sizeof told[0].value, "%s", same ? "" : home);
    invites_here = invites;
}

void hint_demo(const char *dir)
{
    snprintf(told[1].value, sizeof told[1].value, "%s", dir);
}

static bool begins_with_any(const char *words, const char *const *names)
{
    for (; *names; names++)
        if (strncmp(words, *names, strlen(*names)) == 0)
            return true;
    return false;
}

/* For another machine, with a home of its own. */
static bool is_elsewhere(const char *words)
{
    static const char *const always[] = {"join",       "cell join", "node join",
                                         "key create", "key show",  NULL};
    static const char *const invites[] = {"invite", "cell invite", "invitation create",
                                          "node create", NULL};
    return begins_with_any(words, always) || (begins_with_any(words, invites) && !invites_here);
}

/* What is missing behind the command's name at `word`, of `len` letters. */
static void add_told(const char *word, size_t len, struct text *text)
{
    char name[32];
    snprintf(name, sizeof name, "%.*s", (int)len, word);
    const char *option = commands ? commands->home_option(name) : NULL;
    if (!option || is_elsewhere(word))
        return;
    size_t line = strcspn(word, "\n");
    for (size_t i = 0; i < sizeof told / sizeof *told; i++)
        if (told[i].value[0] && strcmp(option, told[i].option) == 0 &&
            (!told[i].only || strcmp(told[i].only, name) == 0) &&
            !memmem(word, line, told[i].option, strlen(told[i].option)))
            text_add(text, " %s %s", told[i].option, shell_word(told[i].value));
}

/* Are these words part of a name that the user gave: an argument, a home, the working directory? */
static bool is_in_name(const char *words, size_t len)
{
    char cwd[HOME_PATH_MAX];
    for (char *const *word = command_line; word && *word; word++)
        if (memmem(*word, strlen(*word), words, len))
            return true;
    for (size_t i = 0; i < sizeof told / sizeof *told; i++)
        if (memmem(told[i].value, strlen(told[i].value), words, len))
            return true;
    return getcwd(cwd, sizeof cwd) && memmem(cwd, strlen(cwd), words, len);
}

static void complete(const char *sentence, bool has_names, struct text *text)
{
    static const char program[] = "pactfs ";
    const char *from = sentence, *at;
    while ((at = strstr(from, program))) {
        const char *word = at + strlen(program);
        size_t len = strspn(word, "abcdefghijklmnopqrstuvwxyz-");
        bool in_name = has_names && ((at > sentence && !strchr(" ('", at[-1])) ||
                                     is_in_name(at, strlen(program) + len));
        text_add_bytes(text, from, (size_t)(word + len - from));
        if (!in_name)
            add_told(word, len, text);
        from = word + len;
    }
    text_add(text, "%s", from);
}

void hint_complete(const char *words, struct text *text)
{
    complete(words, false, text);
}

void hint_received(const char *sentence, struct text *text)
{
    struct text escaped = {0};
    text_add_shown(&escaped, bytes_from(sentence));
    complete(text_string(&escaped), true, text);
    text_free(&escaped);
}

const char *hint_sentence(const char *sentence)
{
    static struct text text;
    text_clear(&text);
    hint_received(sentence, &text);
    return text_string(&text);
}

void hint_format(struct text *text, const char *format, va_list arguments)
{
    if (strcmp(format, "%s") == 0)
        hint_received(va_arg(arguments, const char *), text);
    else
        format_escaped(text, hint_complete, format, arguments);
}

void hint_print(char *buf, size_t size, const char *format, ...)
{
    struct text whole = {0};
    va_list arguments;
    va_start(arguments, format);
    format_escaped(&whole, hint_complete, format, arguments);
    va_end(arguments);
    snprintf(buf, size, "%s", text_string(&whole));
    text_free(&whole);
}

void say_hint(const char *format, ...)
{
    struct text whole = {0};
    va_list arguments;
    va_start(arguments, format);
    format_escaped(&whole, hint_complete, format, arguments);
    va_end(arguments);
    fputs(text_string(&whole), stdout);
    text_free(&whole);
}
