/* SPDX-License-Identifier: MIT
 *
 * remote.c: an agent of a volume whose replica managers are elsewhere.
 *
 * Definitions
 *   exposed    it was sent once: what it asks for may have happened, or may yet
 *   serves     the primary of the newest view known answers us; else nothing is sent to it but a
 *              question (OPEN, RENEW) from time to time, so that the bulk of what waits does not
 *              travel to be refused
 *   quick      a quarter of timing.retry, the time between two looks at what is due
 *   cautious   the primary refused a change last, maybe while it serves reads: it is tried with one
 *              at a time
 *
 * The law is in remote.h; how it is kept:
 *   R1  A slot is given back before its request's `done` runs, and a reply is taken for the slot
 *       only if session, slot and serial are the ones it was sent with.
 *   R2  A request gets the next serial of its slot when it is first sent. Only a new session makes
 *       it a new request, and only when the old one cannot have had an effect. It names a view, so
 *       that what was sent to the primary of an older one, and comes late, does nothing.
 *   R3  locate_learn takes a view only if its number is greater.
 *   R5  Questions are bounded: to the primary one in `quick`, around one in two; a request without
 *       an answer waits twice as long each time, and the longer the more is on its way.
 *   R6  A question what the kernel knows (HOLDS) is answered when everything that was under way
 *       then has ended: an answer still on its way may make the kernel know an inode.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/cache/policy.h"
#include "core/client/direct/direct.h"
#include "core/client/routing/locate.h"
#include "core/client/session/watcher.h"

#define SLOTS_DEFAULT 64u

/* --- messages --- */

struct message remote_message(const struct remote *remote, enum message_kind kind)
{
    struct message message = {.kind = kind, .number = remote->route.view.number};
    memcpy(message.volume, remote->options.volume, sizeof message.volume);
    memcpy(message.visit.seal, remote->seal, sizeof message.visit.seal);
    message.visit.moves = remote->route.moves;
    return message;
}

/* What does not go out is as good as lost, and asked again in time. */
void remote_say(struct remote *remote, uint32_t to, const struct message *message)
{
    recording_save(remote);
    enum err err = wire_send(remote->net, to, message, NULL, 0, &remote->scratch);
    (void)err;
    arena_reset(&remote->scratch);
}

void remote_tell_primary(struct remote *remote, const struct message *message)
{
    const struct route *route = &remote->route;
    const uint32_t to = route->way ? route->way : route->view.primary;
    if (to)
        remote_say(remote, to, message);
}

/* The cache has all that these changes wrote, so their part of the reply supplies nothing. */
static void answer_followers(struct remote *remote, uint32_t from, const struct message *reply,
                             uint64_t head)
{
    struct message part = *reply;
    part.reply.lease = (struct message_lease){0};
    part.reply.ino_count = 0;
    for (uint32_t i = 1; i <= reply->reply.followers && i < FS_BATCH_MOST; i++) {
        struct slot *slot = batching_follower(remote, reply, head + i);
        if (slot)
            slots_answered(remote, slot, from, &part);
    }
}

static void reply(struct remote *remote, uint32_t from, const struct message *message)
{
    struct slot *slot = slots_find(remote, message);
    if (!slot) {
        causal_wait_reply(remote, from, message);
        return;
    }
    if (message->err == ERR_SESSION) {
        if (remote->route.ops->speaks(remote, from))
            session_lost(remote);
        return;
    }
    if (!position_takes_reply(remote, message))
        return;
    if (stamp_compare(remote->closes.answered, message->reply.stamp) < 0)
        remote->closes.answered = message->reply.stamp;
    const uint64_t sequence = slot->asked.sequence;
    if (direct_takes_reply(remote, slot, from, message) || postpone(remote, slot, from, message))
        return;
    slots_answered(remote, slot, from, message);
    if (sequence && message->err == OK && message->reply.followers)
        answer_followers(remote, from, message, sequence);
}

/* Where each replica answers alone, it numbers its changes alone. */
uint64_t *remote_noted(struct remote *remote, uint32_t node)
{
    struct candidate *one = remote->sight ? candidate_find(&remote->route, node) : NULL;
    return one ? &one->noted : &remote->noted;
}

void remote_deliver(struct remote *remote, uint32_t from, const struct message *message)
{
    if (direct_deliver(remote, from, message))
        return;
    if ((remote->journal.kernel_unknown || reboot_is_pending(remote)) &&
        (message->kind == MESSAGE_HOLDS || message->kind == MESSAGE_RECALL ||
         message->kind == MESSAGE_EXECUTES))
        return; /* it comes again */
    if (remote->postponed)
        postponed_go_on(remote);
    grantor_hear(remote, from, message);
    if (remote->route.ops->speaks(remote, from)) {
        remote->route.heard_ns = remote_now(remote);
        if (message->kind == MESSAGE_OPENED || message->kind == MESSAGE_RENEWED ||
            message->kind == MESSAGE_REPLY)
            remote->route.refusing_ns = 0;
    }
    if (message->kind == MESSAGE_OPENED || message->kind == MESSAGE_RENEWED)
        remote->primary_version = message->version;
    uint64_t *noted = remote_noted(remote, from);
    if (*noted < message->visit.noted)
        *noted = message->visit.noted;
    switch (message->kind) {
    case MESSAGE_MOVED:
        locate_moved(remote, from, message);
        causal_wait_moved(remote, from, message);
        break;
    case MESSAGE_OPENED:
        session_opened(remote, from, message);
        break;
    case MESSAGE_RENEWED:
        session_renewed(remote, from, message);
        break;
    case MESSAGE_REPLY:
        remote->space.near_quota |= message->reply.near_quota; /* all of them come with RENEWED */
        if (message->reply.near_quota && message->reply.near_trees_hash != remote->near_trees_hash)
            remote->near_trees_hash = 0;
        reply(remote, from, message);
        break;
    case MESSAGE_HOLDS:
        session_holds(remote, from, message);
        break;
    case MESSAGE_EXECUTES:
        programs_list(remote, from, message);
        break;
    case MESSAGE_RECALL:
        leases_recall(remote, from, message);
        break;
    case MESSAGE_CLAIM:
        agent_locks_claim(remote, from, message);
        break;
    case MESSAGE_GRANTED:
        agent_locks_granted(remote, message);
        break;
    case MESSAGE_EVENTS:
        watchers_deliver(remote, message);
        break;
    case MESSAGE_CLOSES_NOTED:
        closes_noted(remote, message);
        break;
    default:
        break;
    }
    restart_go_on(remote);
    unstable_go_on(remote);
}

void remote_lost(struct remote *remote, uint32_t node)
{
    direct_lost(remote, node);
    slots_unsend(remote, node);
    remote->route.ops->lost(remote, node);
    slots_send(remote);
}

void remote_nodes(struct remote *remote, const uint32_t *nodes, uint32_t count)
{
    remote->route.node_count = count < GROUP_MAX ? count : GROUP_MAX;
    memcpy(remote->route.nodes, nodes, sizeof *nodes * remote->route.node_count);
}

/* --- time --- */

void remote_wake(struct remote *remote, uint64_t at_ns)
{
    if (remote->timer_at <= at_ns)
        return;
    uint64_t now = remote_now(remote);
    remote->timer_at = at_ns;
    remote->env->ops->timer_start(remote->env, &remote->timer, at_ns > now ? at_ns - now : 0);
}

static void fire(struct env_timer *timer)
{
    struct remote *remote = OWNER(timer, struct remote, timer);
    uint64_t now = remote_now(remote);
    remote->timer_at = UINT64_MAX;
    remote->full = false;
    if (remote->postponed)
        postponed_go_on(remote);
    rest_tick(remote, now);
    remote->route.ops->tick(remote);
    session_tick(remote, now);
    direct_tick(remote);
    slots_tick(remote, now);
    leases_tick(remote, now);
    agent_locks_tick(remote, now);
    promises_tick(remote, now);
    fencing_tick(remote, now);
    restart_go_on(remote);
    unstable_go_on(remote);
    bool waits = remote->busy || !remote->session || !remote->route.serves;
    remote_wake(remote, now + (waits ? remote_quick(remote) : session_pause(remote)));
}

/* --- making and ending --- */

static const struct executor_ops remote_ops = {
    .execute = agent_locks_execute,
    .sync = syncs_begin,
    .has_room = slots_has_room,
    .on_room = slots_on_room,
    .new_ino = session_new_ino,
    .cancel = agent_locks_cancel,
    .lock_lost = agent_locks_lost,
};

/* A session's changes are ordered, so it keeps to one way to the primary. */
static const struct route_ops *route_of(const struct remote_options *options)
{
    if (options->lazy)
        return &route_near;
    if (options->any && options->stateless)
        return &route_any;
    return options->any || options->stateless ? &route_relay : &route_primary;
}

static const struct cache_policy *policy_of(const struct remote_options *options)
{
    bool remembers = options->alone || options->tokens;
    INVARIANT(!options->lazy || !remembers);
    if (options->lazy)
        return &policy_gossip;
    return remembers || options->hosted ? &policy_nearby : &policy_primary;
}

enum err remote_new(const struct remote_options *options, struct remote **out)
{
    uint32_t slot_count = options->slots ? options->slots : SLOTS_DEFAULT;
    /* A request may wait for the recall of this client's own lease, and so for its write-back.
     * Or it waits for the resending of unsynced changes. */
    if ((options->behind || options->synced) && slot_count == 1)
        slot_count = 2;
    INVARIANT(slot_count <= REMOTE_SLOTS_MAX && options->node_count > 0);
    INVARIANT(!options->caches || !options->stateless || options->lazy);
    INVARIANT(!options->tokens || (options->behind && options->read_one));
    INVARIANT(!options->lazy || options->stateless);
    struct remote *remote = calloc(1, sizeof *remote);
    if (!remote)
        return ERR_NOMEM;
    remote->executor = (struct executor){.ops = &remote_ops, .reclaims = true};
    remote->options = *options;
    remote->options.nodes = NULL;
    remote->env = options->env;
    remote->net = options->net;
    remote->timing = options->timing;
    remote->route.ops = route_of(options);
    remote->policy = policy_of(options);
    if (options->lazy) {
        remote->sight = zalloc(sizeof *remote->sight);
        seen_init(remote->sight);
        seen_add(remote->sight, options->seen);
    }
    remote->options.seen = (struct bytes){NULL, 0};
    remote->timer.fire = fire;
    remote->timer_at = UINT64_MAX;
    arena_init(&remote->scratch);
    leases_init(remote);
    agent_locks_init(remote);
    remote_nodes(remote, options->nodes, options->node_count);
    remote->slot_count = slot_count;
    restart_open(remote);
    remote->slots = zalloc(sizeof *remote->slots * remote->slot_count);
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        arena_init(&remote->slots[i].arena);
        remote->free_slots[i / 64] |= UINT64_C(1) << i % 64;
    }
    restart_begin(remote);
    *out = remote;
    return OK;
}

void remote_abandon(struct remote *remote)
{
    INVARIANT(!remote->watchers);
    closes_free(remote);
    direct_free(remote);
    remote->env->ops->timer_stop(remote->env, &remote->timer);
    for (uint32_t i = 0; i < remote->slot_count; i++)
        arena_free(&remote->slots[i].arena);
    arena_free(&remote->scratch);
    leases_free(remote);
    own_user_free(remote);
    memo_free(&remote->memo);
    acquired_free(&remote->acquired);
    free(remote->sight);
    causal_wait_free(&remote->route.causal_waits);
    free(remote->hosts.all);
    agent_locks_free(remote);
    write_back_free(remote);
    unstable_free(remote);
    postponed_free(remote);
    free(remote->holds.inos);
    range_set_free(&remote->near_trees);
    free(remote->slots);
    free(remote->waiting);
    free(remote->syncs);
    fencing_free(&remote->journal.fencing);
    free(remote->journal.file);
    free(remote);
}

void remote_free(struct remote *remote)
{
    if (!remote)
        return;
    if ((remote_is_recovering(remote) && remote_owes(remote)) || reboot_is_pending(remote)) {
        remote_abandon(remote); /* the journal has them for the next mount */
        return;
    }
    if (remote->unstable.resending)
        remote_give_up(remote);
    promises_end(remote);
    INVARIANT(remote->busy == 0 && remote->waiting_count == 0 && remote->sync_count == 0);
    closes_flush(remote);
    direct_close(remote);
    session_close(remote);
    remote_abandon(remote);
}

struct executor *remote_executor(struct remote *remote)
{
    return &remote->executor;
}

void remote_give_up(struct remote *remote)
{
    remote_refuse(remote, ERR_TIMEOUT);
}

void remote_refuse(struct remote *remote, enum err err)
{
    write_back_lose(remote);
    remote->given_up = err;
    agent_locks_give_up(remote);
    slots_give_up(remote);
}

void remote_hope(struct remote *remote)
{
    remote->given_up = OK;
    remote->write_back.handed_over = false;
}

void remote_limit(struct remote *remote, struct remote_limits limits)
{
    remote->limits = limits;
}

/* --- looking --- */

uint32_t remote_unanswered(const struct remote *remote, struct remote_identity *out, uint32_t most)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < remote->slot_count && count < most; i++) {
        const struct slot *slot = &remote->slots[i];
        if (slot_is_busy(slot) && slot->attempts.count > 0 && !slot->read)
            out[count++] = (struct remote_identity){slot->asked.request, remote->session,
                                                    slot->serial, i, slot->identity.seen};
    }
    return count;
}

struct bytes remote_sent(const struct remote *remote, uint64_t session, uint32_t slot,
                         uint64_t serial)
{
    const struct slot *one = slot < remote->slot_count ? &remote->slots[slot] : NULL;
    bool is_it =
        one && session == remote->session && slot_has_message(one) && one->serial == serial;
    return is_it ? one->message.payload : (struct bytes){NULL, 0};
}

bool remote_strays(const struct remote *remote)
{
    return remote->leases.stray_count > 0;
}

uint64_t remote_unheard(const struct remote *remote)
{
    const struct route *route = &remote->route;
    if (remote->rest.is_quiet) /* RS3 of rest.h */
        return 0;
    return remote_now(remote) - (route->refusing_ns ? route->refusing_ns : route->heard_ns);
}

void remote_give_locks(struct remote *remote, void (*each)(void *ctx, const struct lock *lock),
                       void *ctx)
{
    if (!remote->journal.adopted || remote->journal.resumed) /* else their owners are gone */
        lock_each(remote->locks.table, 0, each, ctx);
    lock_drop_session(remote->locks.table, 0);
    held_locks_save(remote);
}

void remote_lose_lock(struct remote *remote, const struct lock *lock)
{
    agent_locks_lose(remote, lock);
    held_locks_save(remote);
}

struct bytes remote_seen(const struct remote *remote)
{
    return remote->sight ? seen_bytes(remote->sight) : (struct bytes){NULL, 0};
}

uint64_t remote_silent(const struct remote *remote)
{
    return remote_silence(remote, remote_now(remote));
}

void remote_status(struct remote *remote, struct remote_status *out)
{
    *out = remote->status;
    out->view = remote->route.view;
    out->serves = remote->route.serves;
    out->session = remote->session;
    out->pause_ns = remote->rest.pause_ns;
    out->idle_ns = remote->rest.used_ns ? remote_now(remote) - remote->rest.used_ns : 0;
    out->in_flight = remote->busy + remote->waiting_count;
    out->silent_ns = remote_silence(remote, remote_now(remote));
    out->answered = remote->leases.answered + remote->memo.answered;
    out->recalled = remote->leases.recalled;
    out->cached = remote->leases.cache.inodes.count;
    out->cached_bytes = remote->leases.cache.bytes;
    remote->status.longest_ns = 0;
}

void remote_check(const struct remote *remote)
{
    const uint32_t busy = remote->busy;
    slot_check_all(remote);
    INVARIANT(remote->waiting_count == 0 || remote_is_recovering(remote) ||
              busy + remote->journal.reserved + slots_reserve(remote) +
                      (remote->favoured_txn != 0) >=
                  remote->slot_count);
    INVARIANT(busy == 0 || remote->timer_at != UINT64_MAX);
    INVARIANT(remote->route.view.number == 0 || view_sound(&remote->route.view));
    cache_check(&remote->leases.cache);
}

bool remote_each_cached(const struct remote *remote,
                        bool (*each)(void *ctx, const struct ws_found *object), void *ctx)
{
    const struct leases *leases = &remote->leases;
    if (remote_now(remote) >= leases->until || leases->unsure || leases->stray_count)
        return true;
    return cache_each(&leases->cache, each, ctx);
}
