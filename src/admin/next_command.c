/* SPDX-License-Identifier: MIT
 *
 * next_command.c: see next_command.h.
 */
#include "admin/next_command.h"

#include <string.h>

#include "admin/hint.h"
#include "core/base/assert.h"

static bool is_among(const char *name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count && names[i]; i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

void next_command_add(struct next_command *next, const char *option, const char *value)
{
    unsigned count = 0;
    while (next->options[count].name)
        count++;
    INVARIANT(count + 1 < NEXT_OPTIONS_MAX);
    next->options[count] = (struct next_option){option, value};
}

static bool keeps(const struct next_command *next, const char *option)
{
    static const char *const for_one_command[] = {"--yes", "--force", "--overwrite", "--json"};
    for (const struct next_option *added = next->options; added->name; added++)
        if (strcmp(added->name, option) == 0)
            return false;
    if (is_among(option, next->without, sizeof next->without / sizeof *next->without))
        return false;
    if (!next->command) /* NC1 */
        return true;
    return hint_table()->takes(next->command, option) && /* NC2 */
           !is_among(option, for_one_command, sizeof for_one_command / sizeof *for_one_command);
}

static void add_word(struct text *text, const char *word)
{
    text_add(text, " ");
    text_add_shell(text, word);
}

static void add_option(struct text *text, struct next_option option)
{
    add_word(text, option.name);
    if (option.value)
        add_word(text, option.value);
}

/* Returns whether --home is among them. */
static bool add_options(struct text *text, const struct arguments *given,
                        const struct next_command *next)
{
    bool has_home = false;
    for (unsigned i = 0; i < given->given_count; i++) {
        const char *name = given->given[i].option->name;
        if (!keeps(next, name))
            continue;
        add_option(text, (struct next_option){name, given->given[i].value});
        has_home |= strcmp(name, "--home") == 0;
    }
    for (const struct next_option *added = next->options; added->name; added++) {
        add_option(text, *added);
        has_home |= strcmp(added->name, "--home") == 0;
    }
    return has_home;
}

/* NULL behind the last. */
static const char *word_at(const struct arguments *given, const struct next_command *next,
                           unsigned i)
{
    if (i < NEXT_WORDS_MAX && next->words[i])
        return next->words[i][0] ? next->words[i] : NULL;
    return i < given->word_count ? given->words[i] : NULL;
}

/* Returns whether the parser would take one of them for an option. */
static bool add_words(struct text *text, const struct arguments *given,
                      const struct next_command *next)
{
    bool has_dash = false;
    const char *word;
    for (unsigned i = 0; (word = word_at(given, next, i)); i++) {
        add_word(text, word);
        has_dash |= word[0] == '-' && word[1];
    }
    return has_dash;
}

static void add_rest(struct text *text, const struct arguments *given,
                     const struct next_command *next)
{
    if (next->rest) {
        text_add(text, " -- %s", next->rest);
    } else if (given->rest && !next->command) {
        text_add(text, " --");
        for (char **word = given->rest; *word; word++)
            add_word(text, *word);
    }
}

/* `pactfs mount list DIR` would be the verb `list`. */
static void add_name(struct text *text, const char *command, const char *first_word)
{
    text_add(text, "pactfs %s", command);
    if (first_word && hint_table()->is_verb(command, first_word))
        text_add(text, " create");
}

const char *next_command_text(const struct arguments *arguments, const struct next_command *next)
{
    static struct text texts[3];
    static unsigned turn;
    struct text *text = &texts[turn++ % 3], name = {0}, words = {0}, options = {0};
    const struct arguments *given = arguments->typed ? arguments->typed : arguments;
    INVARIANT(!next->options[NEXT_OPTIONS_MAX - 1].name);
    add_name(&name, next->command ? next->command : given->command, word_at(given, next, 0));
    const bool has_dash = add_words(&words, given, next);
    text_clear(text);
    if (add_options(&options, given, next))
        text_add(text, "%s", name.data);
    else
        hint_complete(name.data, text); /* NC3 */
    if (has_dash)
        text_add(text, "%s --%s", text_string(&options), text_string(&words));
    else
        text_add(text, "%s%s", text_string(&words), text_string(&options));
    add_rest(text, given, next);
    text_free(&name);
    text_free(&words);
    text_free(&options);
    return text_string(text);
}
