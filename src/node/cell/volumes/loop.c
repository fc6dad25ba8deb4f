/* SPDX-License-Identifier: MIT
 *
 * loop.c: see loop.h.
 */
#include "node/cell/volumes/loop.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/replica/primary_backup/users.h"
#include "node/cell/migration/migration.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/loop_net.h"
#include "node/cell/volumes/relay.h"

#define WORKERS      4u
#define WAITING_MOST (32u << 20)       /* bytes of messages: VL4 */
#define BUSY_PERCENT 2u                /* of the time, in its callbacks */
#define LATELY_NS    (10000 * CELL_MS) /* a volume counts as in use, or keeps its thread */

enum policy { WHEN_BUSY, ALWAYS, NEVER, UNKNOWN };

struct host_loop {
    struct host *host;
    struct loop_net net;
    atomic_uint parcels; /* that wait, or are being delivered */
    struct arena arena;  /* of the one that is */
    /* the main loop's */
    struct env_timer leave;
    bool wants_thread, asked, was_slow, busy;
    uint64_t delivering_ns;                /* in all, in host_loop_deliver */
    uint64_t looked_ns, busy_ns;           /* at the last tick */
    uint64_t in_use_until, contends_until; /* by cell_now */
};

struct env *host_env(const struct host *host)
{
    return strand_env(host->strand);
}

struct net *host_net(const struct host *host)
{
    return &host->loop->net.net;
}

void host_mute_clients(const struct host *host, bool mute)
{
    host->loop->net.mutes_clients = mute;
}

void host_call(const struct host *host, void (*run)(void *ctx), void *ctx)
{
    strand_call_main(host->strand, run, ctx);
}

/* --- where it runs --- */

static enum policy policy(void)
{
    const char *value = getenv(VOLUME_LOOPS_VARIABLE);
    if (!value || !value[0] || strcasecmp(value, "auto") == 0)
        return WHEN_BUSY;
    if (strcasecmp(value, "always") == 0)
        return ALWAYS;
    return strcasecmp(value, "never") == 0 ? NEVER : UNKNOWN;
}

enum err host_loops_check(struct store_error *error)
{
    return policy() != UNKNOWN
               ? OK
               : err_say(error, ERR_USAGE, "%s is '%.40s'. Set it to auto, always or never.",
                         VOLUME_LOOPS_VARIABLE, getenv(VOLUME_LOOPS_VARIABLE));
}

/* VL2 */
static bool must_stay(const struct host *host)
{
    return host->state != HOST_OPEN || host->cell->stopping || host->founding || host->hand_overs ||
           host_scrubs(host) || host->cleans || host->agreement ||
           migration_switches(host->cell, host->volume);
}

static void leave(struct env_timer *timer)
{
    const struct host_loop *loop = OWNER(timer, struct host_loop, leave);
    if (loop->wants_thread && !must_stay(loop->host))
        strand_detach(loop->host->strand, "volume-loop");
}

static void leave_later(struct host_loop *loop)
{
    struct env *env = loop->host->cell->env;
    if (loop->wants_thread)
        env->ops->timer_start(env, &loop->leave, 0); /* VL1 */
}

void host_recall(struct host *host)
{
    strand_recall(host->strand);
    leave_later(host->loop);
}

static void measure(struct host_loop *loop, uint64_t now)
{
    uint64_t busy_ns = strand_busy_ns(loop->host->strand) + loop->delivering_ns;
    INVARIANT(busy_ns >= loop->busy_ns);
    const bool slow = (busy_ns - loop->busy_ns) * 100 > (now - loop->looked_ns) * BUSY_PERCENT;
    /* An idle volume is slow once when the node loses its processor during a heartbeat. */
    loop->busy = slow && (loop->asked || loop->was_slow);
    loop->was_slow = slow;
    if (loop->busy || loop->asked)
        loop->in_use_until = now + LATELY_NS;
    loop->asked = false;
    loop->busy_ns = busy_ns;
    loop->looked_ns = now;
}

void host_loops_tick(struct cell *cell)
{
    enum policy wanted = policy();
    uint64_t now = cell_now(cell);
    uint32_t in_use = 0;
    for (struct host *host = cell->hosts.first; host; host = host->next) {
        measure(host->loop, now);
        in_use += now < host->loop->in_use_until;
    }
    for (struct host *host = cell->hosts.first; host; host = host->next) {
        struct host_loop *loop = host->loop;
        if (loop->busy && in_use > 1)
            loop->contends_until = now + LATELY_NS;
        bool wants = wanted == ALWAYS || (wanted == WHEN_BUSY && now < loop->contends_until);
        if (wants != loop->wants_thread)
            journal_debug("volume %s: %s", host->volume->record.name,
                          wants ? "gets a thread of its own" : "returns to the main loop");
        loop->wants_thread = wants;
        host_recall(host);
        relay_tidy(host->relay);
    }
}

/* --- messages --- */

/* A decoded message points into memory that is not the volume's, so it is decoded again. */
struct parcel {
    struct loop_task task;
    struct host_loop *loop;
    uint32_t from;
    struct gate_peer peer;
    struct gate_user user;
    struct bytes message; /* empty: the connection was lost */
    struct shared *owner; /* of the message; NULL: it lies in `bytes` */
    uint8_t bytes[];      /* the message, then the peer's scopes */
};

static void deliver_parcel(struct loop_task *task)
{
    struct parcel *parcel = OWNER(task, struct parcel, task);
    struct host_loop *loop = parcel->loop;
    struct replica_manager *manager = loop->host->manager;
    struct message message;
    if (manager && !parcel->message.len) {
        rm_lost(manager, parcel->from);
    } else if (manager) {
        arena_reset(&loop->arena);
        enum err err = wire_decode(parcel->message, &loop->arena, &message);
        INVARIANT(err == OK);
        message.owner = parcel->owner;
        enum gate_verdict verdict = gate_message(&parcel->peer, &message);
        INVARIANT(verdict == GATE_PASS);
        rm_deliver(manager, parcel->from, &message);
    }
    shared_unref(parcel->owner);
    free(parcel);
    atomic_fetch_sub(&loop->parcels, 1);
}

static struct parcel *parcel_new(struct host_loop *loop, uint32_t from, size_t len)
{
    struct parcel *parcel = allocated(malloc(sizeof *parcel + len));
    *parcel = (struct parcel){
        .task = {.run = deliver_parcel, .bytes = sizeof *parcel + len}, .loop = loop, .from = from};
    atomic_fetch_add(&loop->parcels, 1);
    return parcel;
}

/* VL4 */
static bool must_queue(const struct host *host)
{
    return strand_is_detached(host->strand) || atomic_load(&host->loop->parcels) > 0;
}

bool host_loop_takes(struct cell *cell, const struct inbound *inbound,
                     const struct message *message)
{
    const struct cell_volume *volume = volume_of(cell, message->volume);
    struct host *host = volume ? volume->host : NULL;
    if (!host || !host->manager)
        return false;
    host->loop->asked |= message->kind == MESSAGE_REQUEST || message->kind == MESSAGE_RECORD;
    if (!must_queue(host) || strand_bytes(host->strand) > WAITING_MOST)
        return false;
    const struct bytes scopes = inbound->peer->scopes;
    const size_t copied = message->owner ? 0 : inbound->bytes.len;
    struct parcel *parcel = parcel_new(host->loop, inbound->from, copied + scopes.len);
    uint8_t *at = parcel->bytes;
    parcel->owner = shared_ref(message->owner);
    parcel->message = copied ? bytes_copy(&at, inbound->bytes) : inbound->bytes;
    parcel->task.bytes += inbound->bytes.len - copied;
    parcel->peer = *inbound->peer;
    parcel->peer.scopes = bytes_copy(&at, scopes);
    if (inbound->peer->user) {
        parcel->user = *inbound->peer->user;
        parcel->peer.user = &parcel->user;
    }
    strand_post(host->strand, &parcel->task);
    return true;
}

static void catch_up(struct host *host)
{
    host_recall(host);
    if (must_queue(host))
        strand_drain(host->strand);
    INVARIANT(!must_queue(host));
}

static struct fs_cred current_user(void *cell, uint32_t uid)
{
    return gate_user_cred(uid, user_of(cell, uid));
}

/* Messages that wait have passed the gate with the former groups, so they come first. */
bool hosts_follow_users(struct cell *cell)
{
    bool done = true;
    for (struct host *host = cell->hosts.first; host; host = host->next) {
        if (host->manager)
            catch_up(host);
        if (host->manager) /* one of those messages may have closed it */
            done &= rm_follow_users(host->manager, current_user, cell);
    }
    return done;
}

/* With a full queue this is the back-pressure: the node reads nothing until the queue is empty. */
void host_loop_deliver(struct host *host, uint32_t from, const struct message *message)
{
    catch_up(host);
    uint64_t began = uv_hrtime();
    if (host->manager)
        rm_deliver(host->manager, from, message);
    host->loop->delivering_ns += uv_hrtime() - began;
}

void host_loop_lost(struct host *host, uint32_t peer)
{
    if (must_queue(host))
        strand_post(host->strand, &parcel_new(host->loop, peer, 0)->task);
    else
        rm_lost(host->manager, peer);
}

/* --- beginning and end --- */

void host_loop_new(struct host *host)
{
    struct host_loop *loop = host->loop = zalloc(sizeof *loop);
    host->strand = strand_new(host->cell->env, WORKERS);
    host->relay = relay_new(host);
    loop->host = host;
    loop->leave.fire = leave;
    loop->looked_ns = cell_now(host->cell);
    loop->wants_thread = policy() == ALWAYS;
    loop_net_open(&loop->net, host->strand, &host->cell->versions.net);
    arena_init(&loop->arena);
}

void host_loop_free(struct host *host)
{
    struct env *env = host->cell->env;
    INVARIANT(!host->manager && !must_queue(host));
    env->ops->timer_stop(env, &host->loop->leave);
    relay_free(host->relay);
    strand_free(host->strand);
    loop_net_close(&host->loop->net);
    arena_free(&host->loop->arena);
    free(host->loop);
}
