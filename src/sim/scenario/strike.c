/* SPDX-License-Identifier: MIT
 *
 * strike.c: strikes as text: KIND VICTIM after [EVENT+]TIME [for TIME] [draw NUMBER], with
 * semicolons between them.
 */
#include <string.h>

#include "sim/scenario/scenario_private.h"

#define X(code, word) word,
static const char *const trigger_words[] = {TRIGGER_TABLE(X) NULL};
static const char *const victim_words[] = {VICTIM_TABLE(X) NULL};
#undef X

static const char syntax[] = "a strike reads: kill primary after reign+5ms for 2s draw 7";

static enum err read_choice(struct reading *r, struct word word, const struct unknown *choices,
                            uint32_t *index)
{
    for (*index = 0; choices->known[*index]; ++*index)
        if (word_is(word, choices->known[*index]))
            return OK;
    return reading_unknown(r, word, choices);
}

/* Takes what precedes the separator from `rest`, and the separator. False: there is none. */
static bool cut_at(struct word *rest, char separator, struct word *before)
{
    const uint8_t *at = rest->text.len ? memchr(rest->text.data, separator, rest->text.len) : NULL;
    if (!at)
        return false;
    const size_t len = (size_t)(at - rest->text.data);
    *before = (struct word){{rest->text.data, len}, rest->column};
    *rest = (struct word){{at + 1, rest->text.len - len - 1}, rest->column + (uint32_t)len + 1};
    return true;
}

static enum err read_moment(struct reading *r, struct word word, struct strike *strike)
{
    static const struct unknown events = {"event", "docs/internals/simulator.md has them all",
                                          trigger_words};
    struct word event;
    uint32_t index = 0;
    if (cut_at(&word, '+', &event)) {
        const enum err err = read_choice(r, event, &events, &index);
        if (err != OK)
            return err;
        strike->after = (enum trigger)(index + 1);
    }
    return read_duration(r, word, (struct limits){0, NS_MAX}, &strike->delay_ns);
}

static enum err read_ending(struct reading *r, struct word rest, struct strike *strike)
{
    struct word next = word_next(&rest);
    uint64_t draw = 0;
    enum err err = OK;
    if (fault_lasts(strike->kind) != word_is(next, "for"))
        return reading_refuse(r, next.column, "a fault '%s' %s", fault_word(strike->kind),
                              fault_lasts(strike->kind) ? "needs a duration, as in: for 2s"
                                                        : "has no duration; leave 'for' out");
    if (word_is(next, "for")) {
        err = read_duration(r, word_next(&rest), (struct limits){1, NS_MAX}, &strike->lasts_ns);
        next = word_next(&rest);
    }
    if (err == OK && word_is(next, "draw")) {
        err = read_number(r, word_next(&rest), (struct limits){0, UINT32_MAX}, &draw);
        next = word_next(&rest);
    }
    strike->draw = (uint32_t)draw;
    return err == OK && next.text.len ? reading_refuse(r, next.column, "%s", syntax) : err;
}

static enum err read_strike(struct reading *r, struct word text)
{
    static const struct unknown victims = {
        "victim", "write any, subject, primary, former, candidate, backup, joiner or holder",
        victim_words};
    struct scenario *s = r->scenario;
    struct strike strike = {0};
    enum fault_kind kind = FAULT_KILL;
    uint32_t victim = 0;
    if (s->strike_count == STRIKES_MAX)
        return reading_refuse(r, text.column, "there are more than %u strikes", STRIKES_MAX);
    enum err err = read_fault_kind(r, word_next(&text), &kind);
    if (err == OK)
        err = read_choice(r, word_next(&text), &victims, &victim);
    if (err != OK)
        return err;
    strike.kind = kind;
    strike.victim = (enum victim)victim;
    const struct word after = word_next(&text);
    if (!word_is(after, "after"))
        return reading_refuse(r, after.column, "%s", syntax);
    err = read_moment(r, word_next(&text), &strike);
    if (err == OK)
        err = read_ending(r, text, &strike);
    if (err == OK)
        s->strikes[s->strike_count++] = strike;
    return err;
}

enum err read_strikes(struct reading *r, struct word value)
{
    struct word one;
    enum err err = OK;
    while (err == OK && cut_at(&value, ';', &one))
        err = read_strike(r, one);
    return err == OK && word_trim(value).text.len ? read_strike(r, value) : err;
}

void print_strikes(const struct scenario *scenario, struct text *text)
{
    for (uint32_t i = 0; i < scenario->strike_count; i++) {
        const struct strike *strike = &scenario->strikes[i];
        text_add(text, "%s%s %s after ", i ? "; " : "", fault_word(strike->kind),
                 victim_words[strike->victim]);
        if (strike->after != TRIGGER_NONE)
            text_add(text, "%s+", trigger_words[strike->after - 1]);
        print_duration(strike->delay_ns, text);
        if (strike->lasts_ns) {
            text_add(text, " for ");
            print_duration(strike->lasts_ns, text);
        }
        if (strike->draw)
            text_add(text, " draw %u", strike->draw);
    }
}

uint64_t scenario_fault_kinds(const struct scenario *scenario)
{
    uint64_t kinds = 0;
    for (uint32_t i = 0; i < scenario->fault_count; i++)
        kinds |= (uint64_t)!scenario->faults[i].off << scenario->faults[i].kind;
    for (uint32_t i = 0; i < scenario->strike_count; i++)
        kinds |= UINT64_C(1) << scenario->strikes[i].kind;
    return kinds;
}

void scenario_keep_strikes(struct scenario *scenario, uint32_t count)
{
    memset(scenario->strikes + count, 0, (STRIKES_MAX - count) * sizeof *scenario->strikes);
    scenario->strike_count = count;
}
