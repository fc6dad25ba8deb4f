/* SPDX-License-Identifier: MIT
 *
 * routing.c: fingers, which shorten lookups, and contacts, through which a member joins and finds
 * a ring that has split from its own. See ring.h.
 */
#include "core/base/assert.h"
#include "core/ring/private.h"

#define EXPLORE_MS       15000u
#define EXPLORE_SOON_MS  250u /* while fingers are out of date */
#define EXPLORE_ALONE_MS 2000u
#define CONTACT_KEPT_MS  (UINT64_C(24) * 3600 * 1000)

/* --- what is known of other members --- */

static void exchange(struct ring_record *known, struct ring_record *member)
{
    if (!known->len || known->key != member->key)
        return;
    if (known->number < member->number)
        *known = *member;
    else if (known->number > member->number)
        *member = *known;
}

void routing_learn(struct ring *ring, struct ring_record *member)
{
    for (uint32_t i = 0; i < ring->contact_count; i++)
        exchange(&ring->contacts[i].record, member);
    exchange(&ring->predecessor, member);
    for (uint32_t i = 0; i < ring->successor_count; i++)
        exchange(&ring->successors[i], member);
    for (uint32_t i = 0; i < RING_FINGERS; i++)
        exchange(&ring->fingers[i], member);
}

static struct ring_contact *contact_of(struct ring *ring, const struct ring_record *member)
{
    for (uint32_t i = 0; i < ring->contact_count; i++)
        if (ring->contacts[i].record.member == member->member)
            return &ring->contacts[i];
    return NULL;
}

/* Half of the contacts yield to a live member at once. The others wait for a day, because they may
 * be on the other side of a network partition. */
static struct ring_contact *free_contact(struct ring *ring)
{
    if (ring->contact_count < RING_CONTACTS)
        return &ring->contacts[ring->contact_count++];
    for (uint32_t i = 0; i < RING_CONTACTS; i++)
        if (ring->contacts[i].silent &&
            (i % 2 || ring->now_ms - ring->contacts[i].silent_ms >= CONTACT_KEPT_MS))
            return &ring->contacts[i];
    return NULL;
}

void routing_heard(struct ring *ring, const struct ring_record *member, bool answered)
{
    struct ring_contact *contact = contact_of(ring, member);
    if (answered && !contact && (contact = free_contact(ring)))
        contact->record = *member;
    if (contact && !contact->silent)
        contact->silent_ms = ring->now_ms;
    if (contact)
        contact->silent = !answered;
    for (uint32_t i = 0; i < RING_FINGERS && !answered; i++)
        if (ring->fingers[i].len && ring->fingers[i].member == member->member)
            ring->fingers[i] = (struct ring_record){0};
}

void ring_introduce(struct ring *ring, const struct ring_record *member)
{
    struct ring_record newest = *member;
    if (!member->of_cell || member->member == ring->self.member)
        return;
    struct ring_contact *contact = contact_of(ring, member);
    if (contact && contact->record.number >= member->number)
        return;
    if (!contact && !(contact = free_contact(ring)))
        contact = &ring->contacts[RING_CONTACTS - 1];
    routing_learn(ring, &newest);
    *contact = (struct ring_contact){.record = newest};
    ring->probed = (uint32_t)(contact - ring->contacts);
    ring->explore_ms = 0;
}

/* --- lookups --- */

void routing_answer(const struct ring *ring, uint64_t key, struct ring_message *reply)
{
    INVARIANT(ring->successor_count <= RING_SUCCESSORS); /* RG1 */
    reply->successor_count = ring->successor_count;
    memcpy(reply->successors, ring->successors, ring->successor_count * sizeof *ring->successors);
    for (uint32_t i = 0; i < RING_FINGERS && reply->closer_count < RING_CLOSER; i++)
        if (ring->fingers[i].len && ring_between(ring->self.member, ring->fingers[i].member, key))
            reply->closer[reply->closer_count++] = ring->fingers[i];
}

void routing_begin(struct ring *ring, struct ring_lookup *lookup, enum ring_kind goal, uint64_t key)
{
    struct ring_message own;
    ring_message_init(&own, RING_OK);
    routing_answer(ring, key, &own);
    ring_lookup_begin(lookup, goal, key);
    ring_lookup_add_reply(lookup, &ring->self, &own);
}

/* --- exploring --- */

static uint64_t finger_key(const struct ring *ring, uint32_t i)
{
    return ring->self.member + (UINT64_C(1) << (63 - i));
}

/* The successor list does not reach that far. */
static bool finger_needed(const struct ring *ring, uint32_t i)
{
    return ring->successor_count == RING_SUCCESSORS &&
           ring_between(ring->self.member, ring->successors[RING_SUCCESSORS - 1].member,
                        finger_key(ring, i));
}

static void finger_found(struct ring *ring, const struct ring_record *owner)
{
    INVARIANT(ring->finger < RING_FINGERS && ring->exploration == RING_FINGER);
    struct ring_record *finger = &ring->fingers[ring->finger];
    if (owner->member == ring->self.member)
        return;
    ring->finger_changed = !finger->len || finger->member != owner->member;
    *finger = *owner;
    if (ring->finger_changed)
        ring_hasten(ring, &ring->explore_ms, EXPLORE_SOON_MS);
}

/* `owner` follows this member's position in the contact's ring. If it is not the first successor
 * here, either this member has missed it, or that ring has missed this member. */
static void probe_found(struct ring *ring, const struct ring_record *owner)
{
    if (ring_improves(ring, owner)) {
        ring->candidate = *owner;
        ring->stabilise_ms = 0;
    } else if (owner->member != ring->successors[0].member) {
        ring->exploration = RING_INTRODUCE;
        ring_call_as_self(ring, RING_EXPLORING, owner, RING_NOTIFY);
    }
}

static void continue_exploring(struct ring *ring)
{
    struct ring_message request;
    const struct ring_record *to = ring_lookup_next(&ring->exploring, &request);
    if (to)
        ring_call(ring, RING_EXPLORING, to, &request);
    else if (ring->exploring.owner_count && ring->exploration == RING_FINGER)
        finger_found(ring, &ring->exploring.owners[0]);
    else if (ring->exploring.owner_count)
        probe_found(ring, &ring->exploring.owners[0]);
}

static void begin_finger(struct ring *ring)
{
    ring->finger = (ring->finger + 1) % RING_FINGERS;
    if (!finger_needed(ring, ring->finger)) {
        memset(&ring->fingers[ring->finger], 0,
               (RING_FINGERS - ring->finger) * sizeof *ring->fingers);
        ring->finger = 0;
    }
    ring->exploration = RING_FINGER;
    routing_begin(ring, &ring->exploring, RING_FIND, finger_key(ring, ring->finger));
}

static void begin_probe(struct ring *ring)
{
    ring->exploration = RING_PROBE;
    ring_lookup_begin(&ring->exploring, RING_FIND, ring->self.member);
    ring_lookup_skip(&ring->exploring, ring->self.member);
    if (!ring->contact_count)
        return;
    ring->probed %= ring->contact_count;
    ring_lookup_add(&ring->exploring, &ring->contacts[ring->probed++].record);
}

/* Fingers and probes take turns, but one wrong finger suggests more. */
void routing_tick(struct ring *ring)
{
    if (ring->calls[RING_EXPLORING].waiting || ring->now_ms < ring->explore_ms)
        return;
    bool turn = ring->exploration != RING_FINGER || ring->finger_changed;
    ring->finger_changed = false;
    ring->explore_ms = ring_after(ring, ring->successor_count ? EXPLORE_MS : EXPLORE_ALONE_MS);
    if (turn && finger_needed(ring, 0))
        begin_finger(ring);
    else
        begin_probe(ring);
    continue_exploring(ring);
}

void routing_reply(struct ring *ring, const struct ring_message *reply)
{
    INVARIANT(ring->joined);
    if (ring->exploration == RING_INTRODUCE)
        return;
    ring_lookup_reply(&ring->exploring, reply);
    continue_exploring(ring);
}
