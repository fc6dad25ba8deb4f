/* SPDX-License-Identifier: MIT
 *
 * oral_blame.c: who may have lied, from what all members report; see oral.h.
 *
 * An honest member tells everybody the same, and that is what it has been told itself. So each
 * thing that somebody said is a small equation between reports. A set of members explains the
 * reports when every equation without them holds. The true liars are such a set, if they are no
 * more than supposed: so whoever is in each of these sets is one of them (M3).
 *
 * To say nothing is no lie: a message may have been late. So nothing contradicts nothing.
 */
#include "core/agreement/oral.h"

#include "core/base/mark.h"

static bool is_in(uint32_t set, uint32_t member)
{
    return set >> member & 1;
}

static uint32_t size_of(uint32_t set)
{
    return (uint32_t)__builtin_popcount(set);
}

/* Something that a member had said to others, while `liars` are supposed. */
struct saying {
    const struct oral_reports *reports;
    uint32_t liars;
    struct oral_path path; /* its last member is the one who said it */
};

static uint32_t members_of(const struct oral_path *path)
{
    uint32_t set = 0;
    for (uint32_t i = 0; i < path->length; i++)
        set |= UINT32_C(1) << path->by[i];
    return set;
}

/* Do all who are not supposed to lie say the same of what this honest member has told them? */
static bool is_told_alike(const struct saying *saying)
{
    const struct oral_reports *reports = saying->reports;
    struct oral_path before = saying->path;
    uint32_t by = before.by[--before.length];
    const struct oral *speaker = reports->of[by];
    bool known = speaker != NULL;
    uint64_t value = ORAL_NOTHING;
    if (speaker)
        value = before.length ? oral_heard(speaker, &before) : speaker->own;
    for (uint32_t i = 0; i < reports->count; i++) {
        if (!reports->of[i] || is_in(saying->liars | members_of(&saying->path), i))
            continue;
        uint64_t heard = oral_heard(reports->of[i], &saying->path);
        if (heard != ORAL_NOTHING && known && heard != value)
            return false;
        known = known || heard != ORAL_NOTHING;
        value = heard != ORAL_NOTHING ? heard : value;
    }
    return true;
}

/* This saying, and all that begin with it. */
static bool holds(const struct saying *saying)
{
    const struct oral_path *path = &saying->path;
    uint32_t count = saying->reports->count;
    if (path->length && !is_in(saying->liars, path->by[path->length - 1]) && !is_told_alike(saying))
        return false;
    for (uint32_t i = 0; i < count && path->length < oral_rounds(count); i++) {
        struct saying next = *saying;
        next.path.by[next.path.length++] = (uint8_t)i;
        if (!is_in(members_of(path), i) && !holds(&next))
            return false;
    }
    return true;
}

/* Was somebody told anything by this member itself? */
static bool was_heard(const struct oral_reports *reports, uint32_t member)
{
    struct oral_path path = {.length = 1, .by = {(uint8_t)member}};
    for (uint32_t i = 0; i < reports->count; i++)
        if (i != member && reports->of[i] && oral_heard(reports->of[i], &path) != ORAL_NOTHING)
            return true;
    return false;
}

struct oral_blame oral_blame(const struct oral_reports *reports, uint32_t most)
{
    struct oral_blame blame = {.lied = (UINT32_C(1) << reports->count) - 1};
    uint32_t fewest[UINT32_C(1) << ORAL_MOST], found = 0, any = 0;
    for (uint32_t size = 0; size <= most; size++)
        for (uint32_t set = 0; set < UINT32_C(1) << reports->count; set++) {
            struct saying first = {.reports = reports, .liars = set};
            bool more = false; /* than needed: a part of it suffices */
            for (uint32_t i = 0; i < found; i++)
                more = more || (fewest[i] & ~set) == 0;
            if (size_of(set) != size || more || !holds(&first))
                continue;
            if (!found || !MUTANT(oral_blames_first))
                blame.lied &= set;
            fewest[found++] = set;
            any |= set;
        }
    blame.explained = found > 0;
    blame.lied = found ? blame.lied : 0;
    blame.suspects = any & ~blame.lied;
    for (uint32_t i = 0; i < reports->count; i++)
        blame.silent |= was_heard(reports, i) ? 0 : UINT32_C(1) << i;
    return blame;
}

uint64_t oral_settled(const struct oral_reports *reports, uint32_t member)
{
    uint64_t best = ORAL_NOTHING;
    uint32_t most = 0;
    for (uint32_t i = 0; i < reports->count; i++) {
        uint32_t alike = 0;
        uint64_t value = reports->of[i] ? oral_decide(reports->of[i], member) : ORAL_NOTHING;
        for (uint32_t j = 0; reports->of[i] && j < reports->count; j++)
            alike += reports->of[j] && oral_decide(reports->of[j], member) == value;
        if (alike > most) {
            most = alike;
            best = value;
        }
    }
    return best;
}
