/* SPDX-License-Identifier: MIT
 *
 * judge.c: see judge.h. The deeds are looked at in their order; each transaction is tried beside
 * those that stay.
 *
 * An edge that leads back in that order begins at a transaction, with something that it has read.
 * So when a new one closes a circle, that begins with such an edge. Of the edges of OJ1 only those
 * are followed from which the others result: to the next version of what a deed wrote; to those who
 * have read its version; and to the version behind the one that it has read itself.
 */
#include "core/replica/gossip/optimistic/judge.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

enum { READS = 1, WRITES = 2 };
#define NONE UINT32_MAX

/* That a deed has read or written something. Those of one name follow one another, by the order of
 * the deeds. All links are places of accesses, or NONE. */
struct access {
    uint64_t name;
    uint32_t who, how, thing;
    uint32_t before, next; /* WRITES: the version before it, and behind it, of deeds that stay; or,
                              when it goes, `before` is another one that goes */
    uint32_t version;      /* READS: the version that was read; NONE: it was there before all */
    uint32_t readers;      /* of this version, the last one */
    uint32_t reader;       /* of the same version, another one */
};

/* What has a name. */
struct thing {
    uint32_t first, last; /* versions */
    uint32_t gone;        /* the last one that was undone */
    uint32_t readers;     /* of what was there before all */
};

struct hearing {
    struct deed *const *deeds;
    uint32_t count;
    struct access *accesses;
    uint32_t access_count;
    struct thing *things;
    uint32_t *own, *own_from; /* places of a deed's accesses; where its own begin */
    uint32_t *queue, *seen;   /* of a search: seen in which round */
    uint32_t queued, round;
};

/* --- who has read and written what --- */

static int by_name(const void *a, const void *b)
{
    const struct access *x = a, *y = b;
    if (x->name != y->name)
        return x->name < y->name ? -1 : 1;
    return x->who < y->who ? -1 : x->who > y->who;
}

static void add(struct hearing *h, uint32_t who, const uint64_t *names, uint32_t count,
                uint32_t how)
{
    for (uint32_t i = 0; i < count; i++)
        h->accesses[h->access_count++] = (struct access){.name = names[i],
                                                         .who = who,
                                                         .how = how,
                                                         .before = NONE,
                                                         .next = NONE,
                                                         .version = NONE,
                                                         .readers = NONE,
                                                         .reader = NONE};
}

/* What was both read and written is one access. */
static void merge(struct hearing *h)
{
    uint32_t kept = 0, things = 0;
    if (h->access_count)
        qsort(h->accesses, h->access_count, sizeof *h->accesses, by_name);
    for (uint32_t i = 0; i < h->access_count; i++) {
        struct access *last = kept ? &h->accesses[kept - 1] : NULL;
        bool same = last && last->name == h->accesses[i].name;
        if (same && last->who == h->accesses[i].who) {
            last->how |= h->accesses[i].how;
            continue;
        }
        things += !same;
        h->accesses[kept] = h->accesses[i];
        h->accesses[kept++].thing = things - 1;
    }
    h->access_count = kept;
    h->things = zarray(things, sizeof *h->things);
    for (uint32_t i = 0; i < things; i++)
        h->things[i] = (struct thing){NONE, NONE, NONE, NONE};
}

static void find_own(struct hearing *h)
{
    h->own = zarray(h->access_count, sizeof *h->own);
    h->own_from = zarray(h->count + 2u, sizeof *h->own_from);
    for (uint32_t i = 0; i < h->access_count; i++)
        h->own_from[h->accesses[i].who + 2]++;
    for (uint32_t i = 2; i < h->count + 2; i++)
        h->own_from[i] += h->own_from[i - 1];
    for (uint32_t i = 0; i < h->access_count; i++) /* own_from[who + 1] grows to where it belongs */
        h->own[h->own_from[h->accesses[i].who + 1]++] = i;
}

static void begin(struct hearing *h)
{
    size_t room = 0;
    for (uint32_t i = 0; i < h->count; i++)
        room += (size_t)h->deeds[i]->read_count + h->deeds[i]->write_count;
    h->accesses = zarray(room, sizeof *h->accesses);
    for (uint32_t i = 0; i < h->count; i++) {
        const struct deed *deed = h->deeds[i];
        if (deed->transaction)
            add(h, i, deed->reads, deed->read_count, READS);
        add(h, i, deed->writes, deed->write_count, WRITES);
    }
    merge(h);
    find_own(h);
    h->queue = zarray(h->count + 1u, sizeof *h->queue);
    h->seen = zarray(h->count, sizeof *h->seen);
}

static void end(struct hearing *h)
{
    free(h->accesses);
    free(h->things);
    free(h->own);
    free(h->own_from);
    free(h->queue);
    free(h->seen);
}

/* --- versions --- */

static bool had(const struct hearing *h, uint32_t who, const struct access *other)
{
    return past_has(&h->deeds[who]->past, h->deeds[other->who]->id);
}

static uint32_t *readers_of(struct hearing *h, const struct access *access)
{
    return access->version == NONE ? &h->things[access->thing].readers
                                   : &h->accesses[access->version].readers;
}

static uint32_t next_version(const struct hearing *h, const struct access *access)
{
    return access->version == NONE ? h->things[access->thing].first
                                   : h->accesses[access->version].next;
}

/* The deed stays: it is the last one until now. False: others have written anew what it has read,
 * without its knowing. */
static bool place(struct hearing *h, uint32_t who)
{
    bool newest = true;
    for (uint32_t i = h->own_from[who]; i < h->own_from[who + 1]; i++) {
        struct access *access = &h->accesses[h->own[i]];
        struct thing *thing = &h->things[access->thing];
        if (access->how & READS) {
            access->version = thing->last;
            while (access->version != NONE && !had(h, who, &h->accesses[access->version]))
                access->version = h->accesses[access->version].before;
            newest &= access->version == thing->last;
            uint32_t *readers = readers_of(h, access);
            access->reader = *readers;
            *readers = h->own[i];
        }
        if (!(access->how & WRITES))
            continue;
        access->before = thing->last;
        *(thing->last == NONE ? &thing->first : &h->accesses[thing->last].next) = h->own[i];
        thing->last = h->own[i];
    }
    return newest;
}

/* OJ6 */
static bool has_gap(const struct hearing *h, uint32_t who)
{
    for (uint32_t i = h->own_from[who]; i < h->own_from[who + 1]; i++) {
        const struct access *own = &h->accesses[h->own[i]];
        uint32_t at = own->how & READS ? own->version : NONE;
        for (; at != NONE; at = h->accesses[at].before)
            if (!had(h, who, &h->accesses[at]))
                return true;
    }
    return false;
}

/* The last one that has a place goes. */
static void displace(struct hearing *h, uint32_t who)
{
    for (uint32_t i = h->own_from[who]; i < h->own_from[who + 1]; i++) {
        struct access *access = &h->accesses[h->own[i]];
        struct thing *thing = &h->things[access->thing];
        if (access->how & WRITES) {
            thing->last = access->before;
            *(thing->last == NONE ? &thing->first : &h->accesses[thing->last].next) = NONE;
        }
        if (access->how & READS)
            *readers_of(h, access) = access->reader;
    }
}

/* --- does a transaction fit: OJ3 --- */

static void reach(struct hearing *h, uint32_t access)
{
    uint32_t who = access == NONE ? NONE : h->accesses[access].who;
    if (who == NONE || h->seen[who] == h->round)
        return;
    h->seen[who] = h->round;
    h->queue[h->queued++] = who;
}

static void follow(struct hearing *h, const struct access *from)
{
    uint32_t next = from->how & READS ? next_version(h, from) : NONE;
    if (next != NONE && h->accesses[next].who != from->who)
        reach(h, next);
    if (!(from->how & WRITES))
        return;
    reach(h, from->next);
    for (uint32_t reader = from->readers; reader != NONE; reader = h->accesses[reader].reader)
        reach(h, reader);
}

/* Does it precede itself? */
static bool closes_circle(struct hearing *h, uint32_t who)
{
    h->round++;
    h->queue[0] = who;
    h->queued = 1;
    for (uint32_t next = 0; next < h->queued && h->seen[who] != h->round; next++) {
        uint32_t at = h->queue[next];
        for (uint32_t i = h->own_from[at]; i < h->own_from[at + 1]; i++)
            follow(h, &h->accesses[h->own[i]]);
    }
    return h->seen[who] == h->round;
}

/* --- has it read what is not there any more: OJ4 --- */

static bool was_undone(const struct deed *deed, struct stamp id)
{
    uint32_t low = 0, high = deed->undone_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (stamp_compare(deed->undone[middle], id) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < deed->undone_count && stamp_compare(deed->undone[low], id) == 0;
}

/* It is known here, and is not undone any more. */
static bool stays(const struct hearing *h, struct stamp id)
{
    uint32_t low = 0, high = h->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (stamp_compare(h->deeds[middle]->id, id) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < h->count && stamp_compare(h->deeds[low]->id, id) == 0 && !h->deeds[low]->goes;
}

static bool is_outdated(const struct hearing *h, uint32_t who)
{
    const struct deed *deed = h->deeds[who];
    uint64_t floor = MUTANT(judge_goes_by_forgotten) ? 0 : deed->past.floor;
    if (MUTANT(judge_forgets_readers))
        return false;
    for (uint32_t i = 0; i < deed->undone_count; i++)
        if (deed->undone[i].time > floor && stays(h, deed->undone[i]))
            return true;
    for (uint32_t i = h->own_from[who]; i < h->own_from[who + 1]; i++) {
        const struct access *own = &h->accesses[h->own[i]];
        uint32_t at = own->how & READS ? h->things[own->thing].gone : NONE;
        for (; at != NONE; at = h->accesses[at].before) {
            struct stamp id = h->deeds[h->accesses[at].who]->id;
            if (id.time > floor && past_has(&deed->past, id) && !was_undone(deed, id))
                return true;
        }
    }
    return false;
}

static void note_gone(struct hearing *h, uint32_t who)
{
    for (uint32_t i = h->own_from[who]; i < h->own_from[who + 1]; i++) {
        struct access *access = &h->accesses[h->own[i]];
        if (!(access->how & WRITES))
            continue;
        access->before = h->things[access->thing].gone;
        h->things[access->thing].gone = h->own[i];
    }
}

static bool fits(struct hearing *h, uint32_t who)
{
    if (is_outdated(h, who))
        return false;
    bool newest = place(h, who);
    if (!has_gap(h, who) && (newest || !closes_circle(h, who) || MUTANT(judge_overlooks_circle)))
        return true;
    displace(h, who);
    return false;
}

void judge(struct deed *const *deeds, uint32_t count)
{
    struct hearing h = {.deeds = deeds, .count = count};
    begin(&h);
    for (uint32_t i = 0; i < count; i++) {
        deeds[i]->goes = deeds[i]->transaction && !fits(&h, i);
        if (deeds[i]->goes)
            note_gone(&h, i);
        else if (!deeds[i]->transaction)
            place(&h, i);
    }
    end(&h);
}
