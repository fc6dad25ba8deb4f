/* SPDX-License-Identifier: MIT
 *
 * suggestion.c: see suggestion.h.
 */
#include "core/contract/suggestion.h"

#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/duration.h"
#include "core/contract/nearest.h"

#define LEGAL_MAX 16u

static const char *const negations[] = {"no",       "none",  "off", "false", "disable",
                                        "disabled", "never", "0",   "n",     NULL};
static const char *const affirmations[] = {"yes",     "on", "true", "enable",
                                           "enabled", "1",  "y",    NULL};

static bool is_among(const char *word, const char *const *words)
{
    while (*words && strcmp(*words, word) != 0)
        words++;
    return *words != NULL;
}

bool suggest_duration(const char *typed, char out[SUGGESTION_MAX])
{
    /* A unit is known by its beginning; the first that fits counts. */
    static const struct {
        const char *stem;
        uint64_t ns;
    } units[] = {{"ms", DURATION_MS}, {"mil", DURATION_MS},  {"mo", 30 * DURATION_D},
                 {"s", DURATION_S},   {"m", DURATION_M},     {"h", DURATION_H},
                 {"d", DURATION_D},   {"w", 7 * DURATION_D}, {"y", 365 * DURATION_D}};
    uint64_t number;
    const char *unit = number_parse(typed, &number);
    for (size_t i = 0; unit && number && i < sizeof units / sizeof *units; i++) {
        if (strncmp(unit + strspn(unit, " "), units[i].stem, strlen(units[i].stem)) != 0)
            continue;
        const bool fits = number <= DURATION_MAX / units[i].ns;
        char text[DURATION_TEXT_MAX];
        snprintf(out, SUGGESTION_MAX, "%s",
                 duration_print_days(fits ? number * units[i].ns : DURATION_MAX, text));
        return true;
    }
    return false;
}

/* "write(30d)" for "30d", if write(7d) is an example. */
static bool wrap_duration(const char *typed, const char *const *legal, char out[SUGGESTION_MAX])
{
    char time[SUGGESTION_MAX], example[SUGGESTION_MAX];
    if (!suggest_duration(typed, time))
        return false;
    for (; *legal; legal++) {
        const int name = (int)strcspn(*legal, "(");
        if (!(*legal)[name] || !suggest_duration(*legal + name + 1, example))
            continue;
        snprintf(out, SUGGESTION_MAX, "%.*s(%.24s)", name, *legal, time);
        return true;
    }
    return false;
}

static const char *by_spelling(const char *typed, const char *const *legal)
{
    for (const char *const *value = legal; *value; value++)
        if (strlen(typed) > 2 && strncmp(*value, typed, strlen(typed)) == 0)
            return *value;
    return nearest_word(typed, legal);
}

static const char *by_meaning(const char *typed, const char *const *legal)
{
    const char *on[LEGAL_MAX + 1] = {NULL}, *off = NULL;
    size_t count = 0;
    for (const char *const *value = legal; *value; value++) {
        INVARIANT(count < LEGAL_MAX);
        if (is_among(*value, negations))
            off = *value;
        else
            on[count++] = *value;
    }
    if (is_among(typed, negations))
        return off;
    if (off && is_among(typed, affirmations))
        return on[0];
    return by_spelling(typed, legal);
}

bool suggest_value(const char *typed, const char *const *legal, char out[SUGGESTION_MAX])
{
    INVARIANT(legal[0] != NULL);
    if (wrap_duration(typed, legal, out))
        return true;
    const char *value = legal[1] ? by_meaning(typed, legal) : legal[0];
    if (value)
        snprintf(out, SUGGESTION_MAX, "%s", value);
    return value != NULL;
}
