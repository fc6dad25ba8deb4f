/* SPDX-License-Identifier: MIT
 *
 * suggest.c: what to tell a user who has guessed wrong.
 */
#include <stdio.h>
#include <string.h>

#include "cli/line/line.h"
#include "core/base/assert.h"
#include "core/base/text.h"

#define NAMES_MAX 128u

/* For complain_unknown. */
struct names {
    char text[NAMES_MAX][SPELLING_MAX];
    const char *list[NAMES_MAX + 1];
    unsigned count;
};

static void add_name(struct names *names, const char *name)
{
    INVARIANT(names->count < NAMES_MAX);
    snprintf(names->text[names->count], SPELLING_MAX, "%.*s", first_name(name), name);
    names->list[names->count] = names->text[names->count];
    names->count++;
}

/* As in `pactfs create volume`: the nouns that have this verb. */
static bool suggest_nouns(const char *word)
{
    struct text found = {0};
    for (const struct noun *const *noun = nouns; *noun; noun++)
        if (verb_named(*noun, word))
            text_add(&found, "%s%.*s", found.len ? ", " : "", first_name((*noun)->name),
                     (*noun)->name);
    bool any = found.len > 0;
    if (any)
        complain("there is no command '%s'; the noun comes first: pactfs NOUN %s, where NOUN is "
                 "one of: %s",
                 word, word, text_string(&found));
    text_free(&found);
    return any;
}

int unknown_command(const char *word)
{
    struct names names = {.count = 0};
    if (suggest_nouns(word))
        return EXIT_USAGE;
    for (const struct verb *const *list = plain_commands; *list; list++)
        for (const struct verb *verb = *list; verb->name; verb++)
            if (verb->summary)
                add_name(&names, verb->name);
    for (const struct noun *const *noun = nouns; *noun; noun++)
        add_name(&names, (*noun)->name);
    return complain_unknown("command '", word, names.list, "see: pactfs --help");
}

int unknown_verb(const struct noun *noun, const char *word)
{
    struct names names = {.count = 0};
    struct text advice = {0};
    char what[SPELLING_MAX];
    int len = first_name(noun->name);
    text_add(&advice, "the verbs are");
    for (const struct verb *verb = noun->verbs; verb->name; verb++) {
        add_name(&names, verb->name);
        text_add(&advice, "%s %.*s", verb == noun->verbs ? "" : ",", first_name(verb->name),
                 verb->name);
    }
    text_add(&advice, ". See: pactfs %.*s --help", len, noun->name);
    snprintf(what, sizeof what, "'pactfs %.*s ", len, noun->name);
    if (word && word[0] != '-')
        complain_unknown(what, word, names.list, text_string(&advice));
    else
        complain("something is missing%s%s: pactfs %.*s VERB; %s", word ? " before " : "",
                 word ? word : "", len, noun->name, text_string(&advice));
    text_free(&advice);
    return EXIT_USAGE;
}
