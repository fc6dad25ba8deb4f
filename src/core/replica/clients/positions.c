/* SPDX-License-Identifier: MIT
 *
 * positions.c: see positions.h.
 */
#include "core/replica/clients/positions.h"

#include "core/contract/traits.h"
#include "core/replica/clients/private.h"

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Of a term's records, only the first changes it (AN2 of replica/ancestry.h). */
static const struct ancestry *current_ancestry(struct clients *c)
{
    struct positions *p = &c->positions;
    const struct stamp read_at = p->known.read_at.last;
    const uint64_t term = leads(c) ? c->group->term : 0;
    if ((!term || term != p->fixed_in) && ancestry_refresh(&p->known, c->store)) {
        const bool has_written = term == p->read_in && stamp_less(read_at, p->known.read_at.last);
        p->fixed_in = has_written ? term : 0;
        p->read_in = term;
    }
    return &p->known.ancestry;
}

static uint64_t timeline_at(struct clients *c, uint64_t offset)
{
    return timeline_of((struct timeline_position){current_ancestry(c), offset});
}

bool positions_admit(struct clients *c, const struct message_seen *asked)
{
    if (!asked->timeline) /* PS4 */
        return true;
    if (asked->offset > store_last_stamp(c->store).time)
        return !leads(c);
    const uint64_t timeline = timeline_at(c, asked->offset);
    return timeline == asked->timeline || (!timeline && !leads(c));
}

struct message_seen positions_confirm(struct clients *c, const struct message_seen *asked)
{
    if (!leads(c) || !asked->timeline)
        return (struct message_seen){0};
    if (positions_admit(c, asked))
        return (struct message_seen){.timeline = asked->timeline,
                                     .offset = asked->offset,
                                     .stable = least(c->group->stable.time, asked->offset)};
    return (struct message_seen){.offset = store_last_stamp(c->store).time,
                                 .ancestry =
                                     ancestry_encode(current_ancestry(c), c->positions.encoded)};
}

void positions_hear_loss(struct clients *c, const struct message_open *open)
{
    struct rm_guard *guard = c->group->guard;
    if (!open->lost_offset || !leads(c) || c->positions.reported_in == c->group->term)
        return;
    c->positions.reported_in = c->group->term;
    if (guard && guard->note_loss)
        guard->note_loss(guard, open->lost_offset);
}

static uint64_t newest_of(const struct ws_found *objects, uint32_t count)
{
    uint64_t newest = 0;
    for (uint32_t i = 0; i < count; i++)
        newest = most(newest, objects[i].version.stamp.time);
    return newest;
}

/* A client shows leased objects later, without asking. */
static uint64_t offset_of(const struct clients *c, const struct message_reply *reply)
{
    const struct message_prefetch *prefetch = reply->lease.prefetch;
    uint64_t offset = newest_of(reply->lease.objects, reply->lease.object_count);
    if (prefetch)
        offset = most(offset, newest_of(prefetch->objects, prefetch->object_count));
    offset = most(offset, most(reply->seen.time, reply->before.time));
    return most(reply->stamp.time, least(offset, c->group->committed.time));
}

struct message_seen positions_of_reply(const struct call *call, const struct message_reply *reply)
{
    struct clients *c = call->clients;
    const struct message_seen *asked = &call->position;
    if (contract_is_lazy(&c->contract)) /* each replica has a history of its own */
        return (struct message_seen){0};
    struct message_seen told = {.offset = offset_of(c, reply)};
    told.timeline = timeline_at(c, told.offset);
    told.stable = least(c->group->stable.time, most(told.offset, asked->offset));
    if (told.timeline && told.timeline != asked->timeline && told.offset >= asked->offset)
        told.ancestry = ancestry_encode(current_ancestry(c), c->positions.encoded);
    return told;
}
