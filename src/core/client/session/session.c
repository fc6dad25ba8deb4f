/* SPDX-License-Identifier: MIT
 *
 * session.c: the agent's session at the primary, and the inodes that it holds.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/cache/logged_pages.h"
#include "core/client/direct/direct.h"
#include "core/client/remote_private.h"
#include "core/client/routing/locate.h"

#define SPACE_NS UINT64_C(1000000000) /* so old may be what is said of space */

/* Whoever executes takes a number. */
uint64_t session_new_ino(struct executor *executor)
{
    (void)executor;
    return 0;
}

/* --- beginning --- */

static void tell_begun(struct remote *remote, enum err err)
{
    void (*begun)(void *ctx, enum err err) = remote->begun;
    remote->begun = NULL;
    if (begun)
        begun(remote->begun_ctx, err);
}

void remote_begin(struct remote *remote, uint64_t within_ns, void (*done)(void *ctx, enum err err),
                  void *ctx)
{
    INVARIANT(!remote->begun);
    uint64_t now = remote_now(remote);
    remote->begun = done;
    remote->begun_ctx = ctx;
    remote->begin_until = now + within_ns;
    remote->begin_failure = ERR_TIMEOUT;
    if (remote->session && !remote->journal.adopted)
        tell_begun(remote, OK);
    else
        remote_wake(remote, now);
}

static void ask_session(struct remote *remote, uint64_t now)
{
    struct message open = remote_message(remote, MESSAGE_OPEN);
    while (!remote->opening)
        remote->opening = remote->env->ops->random(remote->env);
    open.serial = remote->opening;
    if (!remote->options.stateless)
        open.session = remote->journal.predecessor; /* GP5 of replica/clients/grace_period.c */
    open.open.writes_back = remote->options.behind;
    open.open.position = position_to_tell(remote);
    open.open.lost_offset = remote->position.lost_offset;
    /* Making one is work for all replicas: not as often as a mere question. */
    remote->route.probe_ns = now + remote->timing.retry;
    remote->route.ops->ask(remote, &open);
}

void session_use(struct remote *remote, uint64_t now)
{
    struct message m = remote_message(remote, MESSAGE_RENEW);
    m.session = remote->session;
    m.renew.sent_ns = now;
    m.renew.caches = leases_are_held(remote);
    m.renew.epoch = remote->leases.epoch;
    m.renew.behind = (struct message_behind){.able = remote->write_back.able,
                                             .sequence = remote->write_back.last,
                                             .first = slots_first_unmade(remote),
                                             .released = remote->leases.idle.released};
    if (remote->options.lazy && !write_back_lacks_numbers(remote))
        m.renew.numbers_end = remote->write_back.given.to;
    if (!remote->write_back.able && !remote->write_back.last && !m.renew.numbers_end)
        m.renew.behind.first = 0; /* it has never written back */
    m.renew.resume.incarnation = remote->journal.incarnation;
    m.renew.resume.generation = remote->journal.generation;
    m.renew.position = position_to_tell(remote);
    m.renew.pause_ns = rest_renews(remote, now);
    m.visit.fence = agent_locks_fence(remote);
    reboot_describe(remote, &m.renew);
    remote->renewed_ns = now;
    remote->route.ops->ask(remote, &m);
    host_renew(remote, now);
}

uint64_t remote_session(const struct remote *remote)
{
    return remote->session;
}

void session_probe(struct remote *remote, uint64_t now)
{
    if (route_is_unknown(&remote->route) || now < remote->route.probe_ns)
        return;
    if (!remote->session) {
        ask_session(remote, now);
        return;
    }
    remote->route.probe_ns = now + remote_quick(remote);
    session_use(remote, now);
}

static void take_space(struct remote *remote, const struct message_terms *terms)
{
    remote->space = terms->space;
    range_set_free(&remote->near_trees);
    remote->near_trees_hash = range_set_cover_encoded(&remote->near_trees, terms->near_trees)
                                  ? checksum64(terms->near_trees.data, terms->near_trees.len, 0)
                                  : 0;
}

/* Errors that pass; the others are final. */
static bool passes(enum err err)
{
    return err == ERR_AGAIN || err == ERR_MOVED || err == ERR_NO_VIEW || err == ERR_BUSY ||
           err == ERR_REGISTRY || err == ERR_SESSION || err == ERR_TIMEOUT;
}

void session_opened(struct remote *remote, uint32_t from, const struct message *message)
{
    uint64_t now = remote_now(remote);
    if (!remote->opening || message->serial != remote->opening)
        return;
    locate_learn(remote, &message->terms.view);
    if (message->err != OK || message->session == 0) {
        if (message->err == ERR_NOSPC) /* that primary hands over as soon as the others suffice */
            remote->begin_failure = ERR_NOSPC;
        else if (!remote->session && message->err != OK && !passes(message->err))
            tell_begun(remote, message->err);
        return;
    }
    if (remote->session)
        return;
    /* The journal records the session with its position, and must get all of it at once. */
    remote->session = message->session;
    memcpy(remote->seal, message->visit.seal, sizeof remote->seal);
    write_back_begin(remote, &message->terms.numbers);
    if (!position_takes_terms(remote, message))
        return;
    take_space(remote, &message->terms);
    own_user_told(remote, message);
    direct_offered(remote, message);
    logged_pages_offered(remote, message);
    remote->renewed_ns = now;
    remote->route.probe_ns = 0;
    remote->status.sessions_begun++;
    if (remote->status.sessions_begun > 1 && remote->options.renewed &&
        !remote->position.session_has_ended)
        remote->options.renewed(remote->options.ctx);
    remote->position.session_has_ended = false;
    remote->position.lost_offset = 0;
    remote->route.ops->opened(remote, from);
    tell_begun(remote, OK);
}

/* --- going on --- */

void session_renewed(struct remote *remote, uint32_t from, const struct message *message)
{
    uint64_t now = remote_now(remote);
    const bool refuses_inquiry = /* JB1 of journal/reboot.c */
        reboot_is_pending(remote) && !message->session && message->err == ERR_SESSION;
    if (!remote->session || (message->session != remote->session && !refuses_inquiry))
        return;
    locate_learn(remote, &message->terms.view);
    if (!position_takes_terms(remote, message) || reboot_takes_answer(remote, message) ||
        !remote->route.ops->renewed(remote, from, message->terms.sent_ns) ||
        !replay_renewed(remote, message))
        return;
    restart_renewed(remote);
    if (message->terms.space.total)
        take_space(remote, &message->terms);
    direct_offered(remote, message);
    logged_pages_offered(remote, message);
    agent_locks_renewed(remote, message);
    write_back_take_numbers(remote, &message->terms.numbers);
    rest_renewed(remote, &message->terms);
    own_user_told(remote, message);
    if (message->err == OK && message->terms.sent_ns <= now &&
        grantor_speaks(remote, from, message))
        leases_promised(remote, &message->terms.lease, message->terms.sent_ns);
    if (message->err == ERR_SESSION)
        session_lost(remote);
    else if (!remote->route.serves)
        locate_serves(remote);
}

bool remote_has_quotas(const struct remote *remote)
{
    return remote->space.has_quotas;
}

bool remote_space(struct remote *remote, struct env_space *out)
{
    uint64_t now = remote_now(remote);
    if (remote->session && now - remote->renewed_ns > SPACE_NS)
        session_probe(remote, now); /* for the next time */
    *out = (struct env_space){remote->space.total, remote->space.left};
    return remote->space.total > 0;
}

void session_lost(struct remote *remote)
{
    if (leaving_confirmed(remote)) /* LV1 of leaving.h */
        return;
    write_back_lose(remote);
    remote->session = remote->opening = 0;
    remote->write_back.able = false;
    restart_session_lost(remote);
    remote->route.probe_ns = 0;
    remote->route.cautious = false;
    free(remote->holds.inos);
    remote->holds = (struct holds){0};
    leases_new_session(remote);
    locate_doubt(remote);
    session_probe(remote, remote_now(remote));
    agent_locks_session_lost(remote);
    slots_new_session(remote);
}

void session_close(struct remote *remote)
{
    struct message close = remote_message(remote, MESSAGE_CLOSE);
    close.session = remote->session;
    uint32_t grantor = remote->leases.grantor.node;
    if (remote->session)
        remote_say(remote, grantor ? grantor : locate_primary(remote), &close);
}

/* Whoever holds locks, or is in the middle of a commit, and is silent is soon taken for dead. */
uint64_t session_pause(const struct remote *remote)
{
    if (remote->rest.is_quiet)
        return remote->rest.pause_ns;
    uint64_t since = remote_now(remote) - remote->transaction_ns;
    bool commits = remote->transaction_ns && since < 4 * remote->timing.failover;
    return agent_locks_in_use(remote) || commits ? remote->timing.failover / 4
                                                 : remote->timing.failover;
}

void session_tick(struct remote *remote, uint64_t now)
{
    if (remote->begun && now >= remote->begin_until)
        tell_begun(remote, remote->begin_failure);
    leaving_tick(remote, now);
    if (remote->session && now >= remote->renewed_ns + session_pause(remote))
        session_probe(remote, now);
}

/* --- what the kernel knows --- */

static struct bytes references(const struct remote *remote, uint8_t out[RANGE_SET_BYTES])
{
    struct range_set inodes = {0};
    if (remote->options.references)
        remote->options.references(remote->options.ctx, &inodes);
    const struct bytes encoded = range_set_encode(&inodes, out);
    range_set_free(&inodes);
    return encoded;
}

static void answer_holds(struct remote *remote)
{
    struct holds holds = remote->holds;
    struct message held = remote_message(remote, MESSAGE_HELD);
    uint8_t encoded[RANGE_SET_BYTES];
    uint32_t kept = 0;
    remote->holds = (struct holds){0};
    if (holds.all_references)
        held.holds.references = references(remote, encoded);
    else if (remote->options.holds)
        kept = remote->options.holds(remote->options.ctx, holds.inos, holds.count);
    INVARIANT(kept <= holds.count);
    held.session = remote->session;
    held.serial = holds.serial;
    held.holds.inos = holds.inos;
    held.holds.ino_count = kept;
    remote_say(remote, holds.from, &held);
    free(holds.inos);
}

void session_settle(struct remote *remote)
{
    if (remote->holds.waiting > 0 && --remote->holds.waiting == 0)
        answer_holds(remote);
}

/* It is repeated, so it yields to a question about unlinked files. */
static void report_references(struct remote *remote, uint32_t from, uint64_t serial)
{
    if (remote->holds.inos || (remote->options.holds && !remote->options.references))
        return;
    remote->holds = (struct holds){.all_references = true,
                                   .from = from,
                                   .serial = serial,
                                   .waiting = slots_mark_asked(remote)};
    if (remote->holds.waiting == 0)
        answer_holds(remote);
}

void session_holds(struct remote *remote, uint32_t from, const struct message *message)
{
    struct holds *holds = &remote->holds;
    if (!remote->session || message->session != remote->session)
        return;
    if (message->holds.all_references)
        report_references(remote, from, message->serial);
    if (message->holds.ino_count == 0 || message->holds.ino_count > WIRE_ENTRIES_MAX)
        return;
    if (holds->inos && holds->serial == message->serial && holds->from == from)
        return; /* the same again; the answer is due */
    uint64_t *inos = malloc(sizeof *inos * message->holds.ino_count);
    if (!inos)
        return;
    memcpy(inos, message->holds.inos, sizeof *inos * message->holds.ino_count);
    free(holds->inos);
    *holds = (struct holds){.inos = inos,
                            .count = message->holds.ino_count,
                            .from = from,
                            .serial = message->serial,
                            .waiting = slots_mark_asked(remote)};
    if (holds->waiting == 0)
        answer_holds(remote);
}
