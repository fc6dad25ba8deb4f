/* SPDX-License-Identifier: MIT
 *
 * hint.c: see hint.h.
 */
#include "admin/hint.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/admin.h"
#include "cli/cli.h"
#include "core/base/assert.h"

static struct {
    const char *option, *only; /* of this command; NULL: of all that have the option */
    char value[HOME_PATH_MAX]; /* empty: nothing is added */
} told[] = {{"--home", NULL, ""}, {"--dir", "demo", ""}};
static bool invites_here;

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
    bool same = resolve_home(NULL, usual, &error) == OK && strcmp(usual, home) == 0;
    snprintf(told[0].value, sizeof told[0].value, "%s", same ? "" : home);
    invites_here = invites;
}

void hint_demo(const char *dir)
{
    snprintf(told[1].value, sizeof told[1].value, "%s", dir);
}

static bool takes(const struct command *command, const char *name)
{
    const struct option *option = command->options;
    while (option->name && strcmp(option->name, name) != 0)
        option++;
    return option->name != NULL;
}

/* For another machine, with a home of its own. */
static bool is_elsewhere(const char *name)
{
    return strcmp(name, "join") == 0 || (strcmp(name, "invite") == 0 && !invites_here);
}

/* What is missing behind the command's name at `word`, of `len` letters. */
static void add_told(const char *word, size_t len, struct text *text)
{
    char name[32];
    snprintf(name, sizeof name, "%.*s", (int)len, word);
    const struct command *command = find_command(name);
    size_t line = strcspn(word, "\n");
    for (size_t i = 0; command && !is_elsewhere(name) && i < sizeof told / sizeof *told; i++)
        if (told[i].value[0] && takes(command, told[i].option) &&
            (!told[i].only || strcmp(told[i].only, name) == 0) &&
            !memmem(word, line, told[i].option, strlen(told[i].option)))
            text_add(text, " %s %s", told[i].option, shell_word(told[i].value));
}

void hint_complete(const char *sentence, struct text *text)
{
    static const char program[] = "pactfs ";
    const char *at;
    while ((at = strstr(sentence, program))) {
        const char *word = at + strlen(program);
        size_t len = strspn(word, "abcdefghijklmnopqrstuvwxyz-");
        text_add_bytes(text, sentence, (size_t)(word + len - sentence));
        add_told(word, len, text);
        sentence = word + len;
    }
    text_add(text, "%s", sentence);
}

void say_hint(const char *format, ...)
{
    struct text whole = {0};
    char *sentence = NULL;
    va_list arguments;
    va_start(arguments, format);
    int len = vasprintf(&sentence, format, arguments);
    va_end(arguments);
    INVARIANT(len >= 0);
    hint_complete(sentence, &whole);
    fputs(text_string(&whole), stdout);
    text_free(&whole);
    free(sentence);
}
