/* SPDX-License-Identifier: MIT
 *
 * oral.c: the agreement as one member carries it out; see oral.h.
 *
 * What was told lies in an array with a place for each path. In round r a member passes on what
 * came in round r - 1, to those who have not seen it yet; in the end it decides from the longest
 * paths backwards. What comes early, from a member that is a round ahead, is kept; what comes late
 * is nothing (the paper's assumption A3: who says nothing is noticed).
 */
#include "core/agreement/oral.h"

#include "core/base/assert.h"
#include "core/base/mark.h"

uint32_t oral_faults(uint32_t count)
{
    return count ? (count - 1) / 3 : 0;
}

uint32_t oral_rounds(uint32_t count)
{
    uint32_t rounds = oral_faults(count) + 1;
    return rounds < 2 && count > 2 ? 2 : rounds;
}

static size_t place_of(const struct oral_path *path)
{
    static const size_t first[ORAL_ROUNDS] = {0, ORAL_MOST, ORAL_MOST + ORAL_MOST * ORAL_MOST};
    size_t place = 0;
    for (uint32_t i = 0; i < path->length; i++)
        place = place * ORAL_MOST + path->by[i];
    return first[path->length - 1] + place;
}

static bool has(const struct oral_path *path, uint32_t member)
{
    for (uint32_t i = 0; i < path->length; i++)
        if (path->by[i] == member)
            return true;
    return false;
}

static struct oral_path longer(const struct oral_path *path, uint32_t member)
{
    struct oral_path next = *path;
    next.by[next.length++] = (uint8_t)member;
    return next;
}

uint64_t oral_heard(const struct oral *o, const struct oral_path *path)
{
    return o->told[place_of(path)];
}

void oral_begin(struct oral *o, uint32_t count, uint32_t self, uint64_t own)
{
    INVARIANT(count >= 2 && count <= ORAL_MOST && self < count);
    *o = (struct oral){.count = count, .self = self, .round = 1, .own = own};
}

struct telling {
    const struct oral *o;
    uint32_t to, count;
    struct oral_said *out;
};

/* All paths of the last round that neither of the two is in. */
static void pass_on(struct telling *t, const struct oral_path *path)
{
    const struct oral *o = t->o;
    if (path->length + 1 == o->round) {
        INVARIANT(t->count < ORAL_SAID);
        t->out[t->count++] =
            (struct oral_said){longer(path, o->self), path->length ? oral_heard(o, path) : o->own};
        return;
    }
    for (uint32_t i = 0; i < o->count; i++) {
        struct oral_path next = longer(path, i);
        if (i != o->self && i != t->to && !has(path, i))
            pass_on(t, &next);
    }
}

uint32_t oral_tell(const struct oral *o, uint32_t to, struct oral_said out[ORAL_SAID])
{
    struct telling t = {.o = o, .to = to, .out = out};
    struct oral_path none = {0};
    if (to != o->self && o->round)
        pass_on(&t, &none);
    return t.count;
}

static bool is_path(const struct oral *o, const struct oral_path *path)
{
    struct oral_path seen = {0};
    if (path->length == 0 || path->length > oral_rounds(o->count))
        return false;
    for (uint32_t i = 0; i < path->length; i++) {
        if (path->by[i] >= o->count || path->by[i] == o->self || has(&seen, path->by[i]))
            return false;
        seen = longer(&seen, path->by[i]);
    }
    return true;
}

bool oral_hear(struct oral *o, uint32_t from, const struct oral_said *said)
{
    const struct oral_path *path = &said->path;
    bool late = path->length < o->round && !MUTANT(oral_late_counts);
    if (!o->round || late || !is_path(o, path) || path->by[path->length - 1] != from)
        return false;
    uint64_t *told = &o->told[place_of(path)];
    if (*told == ORAL_NOTHING) /* the first word counts */
        *told = said->value;
    return true;
}

/* Is there anything by all paths of the round that begin with this one? */
static bool complete_behind(const struct oral *o, const struct oral_path *path)
{
    if (path->length == o->round)
        return oral_heard(o, path) != ORAL_NOTHING;
    for (uint32_t i = 0; i < o->count; i++) {
        struct oral_path next = longer(path, i);
        if (i != o->self && !has(path, i) && !complete_behind(o, &next))
            return false;
    }
    return true;
}

bool oral_complete(const struct oral *o)
{
    struct oral_path none = {0};
    return complete_behind(o, &none);
}

bool oral_next(struct oral *o)
{
    o->round = o->round < oral_rounds(o->count) ? o->round + 1 : 0;
    return o->round != 0;
}

/* The value that more than half have given; else nothing. */
static uint64_t majority(const uint64_t *votes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t alike = 0;
        for (uint32_t j = 0; j < count; j++)
            alike += votes[i] == votes[j];
        if (2 * alike > count)
            return votes[i];
    }
    return ORAL_NOTHING;
}

/* What the last of the path has said: as this member heard it, and as each other passes it on. */
static uint64_t decide(const struct oral *o, const struct oral_path *path)
{
    uint64_t votes[ORAL_MOST];
    uint32_t count = 0;
    votes[count++] = oral_heard(o, path);
    if (path->length == oral_rounds(o->count) || MUTANT(oral_commander_believed))
        return votes[0];
    for (uint32_t i = 0; i < o->count; i++) {
        struct oral_path next = longer(path, i);
        if (i != o->self && !has(path, i))
            votes[count++] = decide(o, &next);
    }
    return majority(votes, count);
}

uint64_t oral_decide(const struct oral *o, uint32_t member)
{
    struct oral_path path = {.length = 1, .by = {(uint8_t)member}};
    return member == o->self ? o->own : decide(o, &path);
}
