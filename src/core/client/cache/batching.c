/* SPDX-License-Identifier: MIT
 *
 * batching.c: see batching.h.
 */
#include "core/base/assert.h"
#include "core/client/remote_private.h"

#define HELD_NS          UINT64_C(2000000)
#define SYNCING_NS       UINT64_C(10000000)
#define SYNCED_LATELY_NS UINT64_C(100000000)
#define GROWING_NS       UINT64_C(20000000)
#define LOCK_NS          UINT64_C(50000000)

/* A held slot may have been sent already, and even have another request by now. */
static bool is_unsent_change(const struct slot *slot)
{
    return slot->phase == SLOT_NEW && slot->asked.sequence && slot->direct.state != DIRECT_UPLOAD;
}

/* BA3 */
static bool follows(const struct slot *slot, const struct slot *next)
{
    if (!is_unsent_change(slot) || !is_unsent_change(next) ||
        next->asked.sequence != slot->asked.sequence + 1)
        return false;
    const enum fs_batch kind = write_back_batch_of(slot->asked.request);
    return kind != FS_BATCH_NEVER && kind == write_back_batch_of(next->asked.request);
}

void batching_send(struct remote *remote)
{
    struct batching *batching = &remote->write_back.batching;
    const uint32_t count = batching->count;
    batching->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct slot *slot = batching->held[i];
        slot->cache.followed = i + 1 < count && follows(slot, batching->held[i + 1]);
        slots_try(remote, slot);
        slot->cache.followed = false; /* BA2 */
    }
}

/* BA1 */
static bool keeps_growing(const struct remote *remote)
{
    const struct batching *batching = &remote->write_back.batching;
    const uint64_t now = remote_now(remote), grown_ns = remote->write_back.joining.grown_ns;
    return grown_ns && now - grown_ns < HELD_NS && batching_last(remote) &&
           now + HELD_NS <= batching->held[0]->asked.at_ns + GROWING_NS;
}

static void held_long_enough(struct env_timer *timer)
{
    struct remote *remote = OWNER(timer, struct remote, write_back.batching.timer);
    if (keeps_growing(remote))
        remote->env->ops->timer_start(remote->env, timer, HELD_NS);
    else
        batching_send(remote);
}

static bool is_large(const struct slot *slot)
{
    return slot->asked.request->op.value.len > FS_BATCH_VALUE;
}

/* BA1. A change that has waited for its slot has been held so long already. */
static uint64_t hold_ns(const struct remote *remote, const struct asked *asked)
{
    const uint64_t now = remote_now(remote), synced_ns = remote->write_back.synced_ns;
    const uint64_t most = remote->options.sync != SYNC_ALWAYS               ? LOCK_NS
                          : synced_ns && now - synced_ns < SYNCED_LATELY_NS ? SYNCING_NS
                                                                            : HELD_NS;
    return asked->at_ns + most > now ? asked->at_ns + most - now : 0;
}

void batching_add(struct remote *remote, struct slot *slot)
{
    struct batching *batching = &remote->write_back.batching;
    const struct asked *asked = &slot->asked;
    if (batching->count && is_unsent_change(batching->held[batching->count - 1]) &&
        is_large(batching->held[batching->count - 1]))
        batching_send(remote); /* BA4 */
    INVARIANT(batching->count < FS_BATCH_MOST);
    batching->held[batching->count++] = slot;
    if (!asked->sequence || asked->durable || remote->sync_count ||
        (is_large(slot) && !joining_may_grow(remote, &asked->request->op)) ||
        batching->count == FS_BATCH_MOST) {
        batching_send(remote);
    } else if (batching->count == 1) {
        batching->timer.fire = held_long_enough;
        remote->env->ops->timer_start(remote->env, &batching->timer, hold_ns(remote, asked));
    }
}

struct slot *batching_last(const struct remote *remote)
{
    const struct batching *batching = &remote->write_back.batching;
    struct slot *slot = batching->count ? batching->held[batching->count - 1] : NULL;
    return slot && is_unsent_change(slot) && slot->asked.sequence == remote->write_back.last ? slot
                                                                                             : NULL;
}

struct slot *batching_follower(struct remote *remote, const struct message *reply,
                               uint64_t sequence)
{
    if (reply->session != remote->session)
        return NULL;
    for (struct slot *slot = remote->slots; slot < remote->slots + remote->slot_count; slot++)
        if (slot_has_message(slot) && slot->asked.sequence == sequence)
            return slot;
    return NULL;
}
