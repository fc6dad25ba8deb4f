/* SPDX-License-Identifier: MIT
 *
 * discarded.c: see discarded.h.
 */
#include "core/replica/gossip/discarded.h"

#include "core/replica/gossip/private.h"

/* --- the list --- */

void put_discarded(struct cursor *c, const struct discarded *discarded)
{
    put_u64(c, discarded->since);
    put_u64(c, discarded->until);
    put_u8(c, (uint8_t)discarded->count);
    for (uint32_t i = 0; i < discarded->count; i++) {
        put_u32(c, discarded->last[i].node);
        put_u64(c, discarded->last[i].time);
    }
}

struct discarded get_discarded(struct cursor *c)
{
    struct discarded discarded = {.since = get_u64(c)};
    discarded.until = get_u64(c);
    discarded.count = get_u8(c);
    c->bad |= discarded.count > DISCARDED_MAX || discarded.since > discarded.until;
    for (uint32_t i = 0; i < discarded.count && !c->bad; i++) {
        discarded.last[i].node = get_u32(c);
        discarded.last[i].time = get_u64(c);
        c->bad |= discarded.last[i].time > discarded.until;
    }
    return c->bad ? (struct discarded){0} : discarded;
}

/* The author's place in the list, or its length. */
static uint32_t place_of(const struct discarded *discarded, uint32_t author)
{
    uint32_t at = 0;
    while (at < discarded->count && discarded->last[at].node != author)
        at++;
    return at;
}

static void drop_oldest(struct discarded *discarded)
{
    struct stamp *oldest = discarded->last;
    for (uint32_t i = 1; i < discarded->count; i++)
        if (discarded->last[i].time < oldest->time)
            oldest = &discarded->last[i];
    if (discarded->since < oldest->time)
        discarded->since = oldest->time;
    *oldest = discarded->last[--discarded->count];
}

static void add(struct discarded *discarded, struct stamp id)
{
    if (id.time <= discarded->since || id.time > discarded->until)
        return;
    if (place_of(discarded, id.node) == DISCARDED_MAX)
        drop_oldest(discarded);
    uint32_t at = place_of(discarded, id.node);
    if (at == discarded->count)
        discarded->last[discarded->count++] = id;
    else if (discarded->last[at].time < id.time)
        discarded->last[at] = id;
}

/* DU1: does the floor cover an update that its replica never had? */
static bool is_foreign(const struct discarded *discarded, const struct past *clock, struct stamp id)
{
    const struct past named = {discarded->since, clock->count, clock->last};
    if (id.time > discarded->until || past_has(&named, id))
        return false;
    uint32_t at = place_of(discarded, id.node);
    return at == discarded->count || discarded->last[at].time < id.time;
}

bool discarded_is_covered(const struct discarded *discarded, const struct past *clock)
{
    for (uint32_t i = 0; i < discarded->count; i++)
        if (!past_has(clock, discarded->last[i]))
            return false;
    return true;
}

/* --- a journal's --- */

static struct object_key key_of_list(void)
{
    return blob_key(BLOB_STATE, 1);
}

const struct discarded *journal_discarded(const struct journal *j)
{
    return &j->state.discarded;
}

bool journal_has_had(const struct journal *j, const struct past *updates)
{
    for (uint32_t i = 0; i < updates->count; i++)
        if (is_foreign(&j->state.discarded, &j->state.past, updates->last[i]))
            return false;
    return past_covers(&j->state.past, updates);
}

enum err discarded_load(struct journal *j, struct workspace *ws)
{
    struct object_version version;
    const uint64_t floor = j->state.past.floor;
    enum err err = ws_get(ws, key_of_list(), &version);
    if (err != OK)
        return err;
    struct cursor c = cursor_over(version.value.data, version.present ? version.value.len : 0);
    j->state.discarded = get_discarded(&c);
    if (j->state.discarded.until != floor) /* DU2: an older release has raised the floor */
        j->state.discarded = (struct discarded){.since = floor, .until = floor};
    return version.present && c.bad ? ERR_CORRUPT : OK;
}

void discarded_store(const struct journal *j, struct workspace *ws)
{
    const struct discarded *planned = &j->plan.discarded;
    INVARIANT(planned->until == j->plan.past.floor); /* DU1 */
    if (planned->until == j->state.discarded.until)
        return;
    size_t room = DISCARDED_BYTES(planned->count);
    struct cursor c = cursor_over(arena_alloc(&ws->arena, room), room);
    const struct bytes value = {c.at, room};
    put_discarded(&c, planned);
    ws_put(ws, key_of_list(), value);
}

/* So many records, from the first on, include all up to this time: LZ7 of journal.h. */
static uint32_t records_until(const struct journal *j, uint64_t time)
{
    uint32_t count = 0;
    while (count < j->count &&
           (j->records[count]->plan.number || j->records[count]->id.time <= time))
        count++;
    return count;
}

void discarded_extend(struct journal *j)
{
    struct discarded *planned = &j->plan.discarded;
    INVARIANT(planned->until < j->plan.past.floor);
    planned->until = j->plan.past.floor;
    for (uint32_t i = 0; i < j->plan.past.count; i++)
        add(planned, j->plan.past.last[i]);
    for (uint32_t i = 0; i < j->omitted_plan.clock.count; i++)
        add(planned, j->omitted_plan.clock.last[i]);
    for (uint32_t i = 0, count = records_until(j, planned->until); i < count; i++)
        add(planned, j->records[i]->id);
}

uint64_t journal_fork(const struct journal *j, const struct past *clock,
                      const struct discarded *discarded)
{
    const struct past *own = &j->state.past;
    uint64_t first = UINT64_MAX;
    if (discarded->until <= own->floor)
        return 0;
    for (uint32_t i = 0, count = records_until(j, discarded->until); i < count; i++) {
        const struct stamp id = j->records[i]->id;
        if (id.time > own->floor && id.time < first && is_foreign(discarded, clock, id))
            first = id.time;
    }
    for (uint32_t i = 0; i < own->count; i++) /* omitted and absorbed updates have no record */
        if (own->last[i].time < first && is_foreign(discarded, clock, own->last[i]))
            first = own->last[i].time;
    return first == UINT64_MAX ? 0 : first;
}

/* A floor does not wait for a replica that leaves, nor for decisions. */
static bool is_waited_for(const struct journal *j, uint32_t author)
{
    return node_list_has(&j->members, author >> 16);
}

bool discarded_admits(const struct journal *j, const struct update *update)
{
    const struct discarded *discarded = &j->plan.discarded;
    for (uint32_t i = 0; i < update->past.count; i++) {
        const struct stamp cause = update->past.last[i];
        if (is_foreign(discarded, &j->plan.past, cause) && is_waited_for(j, cause.node))
            return false;
    }
    return !is_waited_for(j, update->id.node) || discarded_is_covered(discarded, &update->past);
}
