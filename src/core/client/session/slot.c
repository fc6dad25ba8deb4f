/* SPDX-License-Identifier: MIT
 *
 * slot.c: the phases of a slot; see slot.h. slots.c decides when they change.
 */
#include "core/client/session/slot.h"

#include "core/base/assert.h"
#include "core/client/remote_private.h"

/* PH1: [from][to] */
static const bool allowed[SLOT_PHASES][SLOT_PHASES] = {
    [SLOT_FREE] = {[SLOT_RESERVED] = true, [SLOT_NEW] = true},
    [SLOT_RESERVED] = {[SLOT_FREE] = true, [SLOT_NEW] = true},
    [SLOT_NEW] = {[SLOT_FREE] = true, [SLOT_ENCODED] = true},
    [SLOT_ENCODED] = {[SLOT_FREE] = true, [SLOT_NEW] = true, [SLOT_SENT] = true},
    [SLOT_SENT] = {[SLOT_ENCODED] = true},
};

/* --- the totals: PH3 --- */

static void flip_free_bit(struct remote *remote, const struct slot *slot)
{
    const size_t i = (size_t)(slot - remote->slots);
    remote->free_slots[i / 64] ^= UINT64_C(1) << i % 64;
}

static void subtract_from_totals(struct remote *remote, const struct slot *slot)
{
    INVARIANT(remote->busy >= slot_is_busy(slot));
    remote->busy -= slot_is_busy(slot);
    if (slot->phase == SLOT_FREE) {
        flip_free_bit(remote, slot);
    } else if (slot->phase == SLOT_RESERVED) {
        INVARIANT(remote->journal.reserved > 0 && remote->leases.unsure > 0);
        remote->journal.reserved--;
        remote->leases.unsure--;
    } else if (slot->phase == SLOT_SENT) {
        INVARIANT(remote->on_way >= slot->message.payload.len);
        drain_account(&remote->drain, remote->on_way, remote_now(remote));
        remote->on_way -= slot->message.payload.len;
    }
}

static void add_to_totals(struct remote *remote, const struct slot *slot)
{
    remote->busy += slot_is_busy(slot);
    if (slot->phase == SLOT_FREE) {
        flip_free_bit(remote, slot);
    } else if (slot->phase == SLOT_RESERVED) {
        remote->journal.reserved++;
        remote->leases.unsure++;
    } else if (slot->phase == SLOT_SENT) {
        drain_account(&remote->drain, remote->on_way, remote_now(remote));
        remote->on_way += slot->message.payload.len;
    }
}

/* --- transitions --- */

/* PH2. Direct I/O and the cache have given back what they held for the request. */
static void forget_request(struct slot *slot)
{
    INVARIANT(slot->direct.state != DIRECT_UPLOAD && slot->direct.state != DIRECT_DOWNLOAD);
    INVARIANT(!slot->cache.exposed);
    *slot = (struct slot){.phase = slot->phase,
                          .serial = slot->serial,
                          .arena = slot->arena,
                          .cache.astray = slot->cache.astray};
}

void slot_enter(struct remote *remote, struct slot *slot, enum slot_phase next)
{
    const bool had_message = slot_has_message(slot);
    const uint64_t not_before_ns = slot_is_unsent(slot) ? slot->not_before_ns : 0;
    INVARIANT(allowed[slot->phase][next]); /* PH1 */
    subtract_from_totals(remote, slot);
    slot->phase = next;
    if (had_message && !slot_has_message(slot)) {
        arena_reset(&slot->arena);
        slot->message = (struct slot_message){0};
    }
    switch (next) {
    case SLOT_RESERVED:
        slot->reserved = NULL;
        break;
    case SLOT_NEW:
    case SLOT_ENCODED:
        slot->not_before_ns = not_before_ns;
        break;
    case SLOT_SENT:
        INVARIANT(remote->session != 0 && slot->message.head.data);
        slot->flight = (struct slot_flight){0};
        break;
    default:
        forget_request(slot);
    }
    add_to_totals(remote, slot);
}

void slot_take_back(struct remote *remote, struct slot *slot)
{
    if (slot->phase == SLOT_SENT)
        slot_enter(remote, slot, SLOT_ENCODED);
}

void slot_drop_message(struct remote *remote, struct slot *slot)
{
    if (slot_has_message(slot))
        slot_enter(remote, slot, SLOT_NEW);
}

/* --- within a phase --- */

void slot_outdate(struct slot *slot)
{
    slot->message.outdated = slot_has_message(slot);
}

void slot_defer(struct slot *slot, uint64_t at_ns)
{
    INVARIANT(slot_is_busy(slot));
    if (slot->phase == SLOT_SENT)
        slot->flight.timeout_ns = at_ns;
    else
        slot->not_before_ns = at_ns;
}

void slot_route_to_primary(struct slot *slot)
{
    INVARIANT(slot_is_busy(slot));
    slot->route = slot_is_leased(slot) ? SLOT_TO_LEASED_PRIMARY : SLOT_TO_PRIMARY;
}

/* --- checks --- */

uint64_t slot_message_sum(const struct slot_message *message)
{
    return checksum64(message->head.data, message->head.len, message->payload.len);
}

static void check(const struct remote *remote, const struct slot *slot)
{
    INVARIANT(slot_is_busy(slot) == (slot->asked.request != NULL)); /* PH2 */
    INVARIANT(slot_has_message(slot) == (slot->message.head.data != NULL));
    INVARIANT(slot->phase != SLOT_RESERVED || slot->reserved);
    INVARIANT(!slot_is_leased(slot) || slot->read);
    if (!slot_has_message(slot))
        return;
    INVARIANT(slot->serial > 0 && remote->session != 0);
    INVARIANT(slot->message.sum == slot_message_sum(&slot->message)); /* PH6 */
}

void slot_check_all(const struct remote *remote)
{
    uint32_t busy = 0, reserved = 0;
    uint64_t on_way = 0;
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        const struct slot *slot = &remote->slots[i];
        const bool is_marked = remote->free_slots[i / 64] >> i % 64 & 1;
        check(remote, slot);
        INVARIANT(is_marked == (slot->phase == SLOT_FREE)); /* PH3 */
        busy += slot_is_busy(slot);
        reserved += slot->phase == SLOT_RESERVED;
        on_way += slot->phase == SLOT_SENT ? slot->message.payload.len : 0;
    }
    INVARIANT(busy == remote->busy && reserved == remote->journal.reserved);
    INVARIANT(on_way == remote->on_way);
}
