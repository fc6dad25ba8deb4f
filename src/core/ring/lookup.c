/* SPDX-License-Identifier: MIT
 *
 * lookup.c: see lookup.h.
 */
#include "core/ring/lookup.h"

#include "core/base/assert.h"

void ring_lookup_begin(struct ring_lookup *lookup, enum ring_kind goal, uint64_t key)
{
    INVARIANT(goal == RING_FIND || goal == RING_GET || goal == RING_PUT);
    memset(lookup, 0, sizeof *lookup);
    lookup->goal = goal;
    lookup->key = key;
}

void ring_lookup_skip(struct ring_lookup *lookup, uint64_t member)
{
    INVARIANT(lookup->skipped_count <= RING_QUERIES);
    lookup->skipped[lookup->skipped_count++] = member;
}

static bool is_skipped(const struct ring_lookup *lookup, uint64_t member)
{
    for (uint32_t i = 0; i < lookup->skipped_count; i++)
        if (lookup->skipped[i] == member)
            return true;
    return false;
}

/* A member at the key itself owns it, and so is the farthest before it. */
static uint64_t distance(const struct ring_lookup *lookup, const struct ring_record *member)
{
    return lookup->key - member->member - 1;
}

static bool is_closer(const struct ring_lookup *lookup, const struct ring_record *member)
{
    return !lookup->predecessor.len ||
           distance(lookup, member) < distance(lookup, &lookup->predecessor);
}

/* RL2 */
static void consider(struct ring_lookup *lookup, const struct ring_record *record)
{
    if (lookup->goal == RING_GET && record->len && record->key == lookup->key &&
        (!lookup->record.len || record->number > lookup->record.number))
        lookup->record = *record;
}

void ring_lookup_add(struct ring_lookup *lookup, const struct ring_record *member)
{
    struct ring_record *farthest = &lookup->candidates[0];
    consider(lookup, member);
    if (!is_closer(lookup, member) || is_skipped(lookup, member->member))
        return;
    for (uint32_t i = 0; i < lookup->candidate_count; i++) {
        struct ring_record *known = &lookup->candidates[i];
        if (known->member == member->member) {
            if (member->number > known->number)
                *known = *member;
            return;
        }
        if (distance(lookup, known) > distance(lookup, farthest))
            farthest = known;
    }
    if (lookup->candidate_count < RING_CANDIDATES)
        lookup->candidates[lookup->candidate_count++] = *member;
    else if (distance(lookup, member) < distance(lookup, farthest))
        *farthest = *member;
}

void ring_lookup_add_reply(struct ring_lookup *lookup, const struct ring_record *member,
                           const struct ring_message *reply)
{
    INVARIANT(is_closer(lookup, member)); /* RL1 */
    lookup->predecessor = *member;
    lookup->owner_count = 0;
    for (uint32_t i = 0; i < reply->successor_count; i++) {
        const struct ring_record *successor = &reply->successors[i];
        ring_lookup_add(lookup, successor);
        if (!is_closer(lookup, successor) && !is_skipped(lookup, successor->member))
            lookup->owners[lookup->owner_count++] = *successor;
    }
    if (reply->successor_count < RING_SUCCESSORS) /* a small ring comes round to the member */
        lookup->owners[lookup->owner_count++] = *member;
    for (uint32_t i = 0; i < reply->closer_count; i++)
        ring_lookup_add(lookup, &reply->closer[i]);
}

/* Moves the closest candidate to `asked`, if it is closer than the best answer. */
static bool take_candidate(struct ring_lookup *lookup)
{
    struct ring_record *closest = &lookup->candidates[0];
    for (uint32_t i = 1; i < lookup->candidate_count; i++)
        if (distance(lookup, &lookup->candidates[i]) < distance(lookup, closest))
            closest = &lookup->candidates[i];
    if (!lookup->candidate_count || lookup->hops == RING_QUERIES || !is_closer(lookup, closest))
        return false;
    lookup->asked = *closest;
    memmove(closest, &lookup->candidates[--lookup->candidate_count], sizeof *closest);
    lookup->hops++;
    return true;
}

const struct ring_record *ring_lookup_next(struct ring_lookup *lookup, struct ring_message *request)
{
    if (take_candidate(lookup)) {
        ring_message_init(request, RING_FIND);
    } else if (lookup->goal != RING_FIND && lookup->replicas < RING_REPLICAS &&
               lookup->owners_asked < lookup->owner_count) {
        lookup->asked = lookup->owners[lookup->owners_asked++];
        ring_message_init(request, lookup->goal);
        if (lookup->goal == RING_PUT)
            request->record = lookup->record;
    } else {
        return NULL;
    }
    request->key = lookup->key;
    return &lookup->asked;
}

void ring_lookup_reply(struct ring_lookup *lookup, const struct ring_message *reply)
{
    bool ok = reply && reply->kind == RING_OK;
    if (ok && lookup->owners_asked) {
        lookup->replicas++;
        consider(lookup, &reply->record);
    } else if (ok) {
        ring_lookup_add_reply(lookup, &lookup->asked, reply);
    } else if (!lookup->owners_asked) {
        ring_lookup_skip(lookup, lookup->asked.member);
    }
}
