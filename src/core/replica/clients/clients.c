/* SPDX-License-Identifier: MIT
 *
 * clients.c: the clients' part as a whole: its beginning and end, what a reign brings and takes
 * away, and which file takes which message.
 */
#include "core/replica/clients/clients.h"

#include <stdlib.h>

#include "core/contract/traits.h"
#include "core/replica/clients/private.h"
#include "core/replica/usage.h"

/* --- making and ending --- */

static void extend(struct clients *c, const struct clients_options *options)
{
    c->host = options->host;
    c->replay = options->replay;
    c->cache_hints = options->cache_hints;
    if (c->host)
        c->hosting =
            c->host->make(&(struct clients_context){.clients = c,
                                                    .group = c->group,
                                                    .env = c->env,
                                                    .store = c->store,
                                                    .replica = c->replica,
                                                    .timing = &c->timing,
                                                    .replay = c->replay,
                                                    .transactions = &c->transactions,
                                                    .parked = &c->parked,
                                                    .record_bytes = c->record_bytes,
                                                    .transaction_bytes = c->transaction_bytes});
}

struct clients *clients_new(const struct clients_options *options)
{
    const struct rm_options *manager = options->manager;
    struct clients *c = calloc(1, sizeof *c);
    INVARIANT(c != NULL);
    c->group = options->group;
    c->env = manager->env;
    c->registry = manager->registry;
    c->store = options->store;
    c->replica = options->replica;
    replica_set_group(c->replica, c->group);
    c->contract = *manager->contract;
    c->server = c->contract.server == SERVER_STATELESS ? &server_stateless : &server_stateful;
    c->timing = *options->timing;
    c->record_bytes = manager->record_bytes ? manager->record_bytes : TRANSACTION_RECORD;
    c->spill_bytes = manager->record_bytes ? manager->record_bytes : SPILL_BYTES;
    c->transaction_bytes =
        manager->transaction_bytes ? manager->transaction_bytes : TRANSACTION_MEMORY;
    c->served = manager->served;
    c->aborted = manager->aborted;
    c->machine = manager->machine;
    c->served_ctx = manager->ctx;
    RB_INIT(&c->sessions);
    c->lessees.soft = contract_traits(&c->contract)->independent;
    c->answers.most = manager->answers ? manager->answers : ANSWERS_MAX;
    c->watchers.events = manager->feed_events;
    c->leases.most = manager->leases ? manager->leases : GRANTS_FIXED;
    c->leases.most_all = 2 * c->leases.most;
    c->leases.memory.budget = manager->memory;
    client_leases_resize(c);
    answers_free(c);
    arena_init(&c->replies);
    extend(c, options);
    return c;
}

/* All that is known of clients as who leads. */
static void forget_all(struct clients *c)
{
    session_forget_all(c);
    lessees_forget_all(c);
    snapshot_reads_end(c, 0);
    clients_let_go(c);
    INVARIANT(!c->away_count && !c->missing_count && !c->leases.due &&
              !c->leases.grants.count);                            /* J4, H1 */
    INVARIANT(!c->transactions.count && !c->snapshot_reads.count); /* T4, A3 */
    answers_free(c);
    client_leases_resize(c);
    orphans_reset(c);
    counting_end(c);
    paths_end(c);
    watchers_end(c);
    trim_end(&c->trim);
    c->trim = (struct trim){0};
    locks_end(c);
    prepared_end_all(c);
    elsewhere_end_all(c);
}

void clients_free(struct clients *c)
{
    calls_abandon(c);
    forget_all(c);
    if (c->host)
        c->host->destroy(c->hosting);
    schedule_free(c);
    grants_free(&c->leases.grants);
    arena_free(&c->replies);
    free(c);
}

void clients_abandon(struct clients *c)
{
    c->transactions.abandoned = true;
    clients_free(c);
}

enum err clients_found(struct clients *c)
{
    return c->server->found(c);
}

/* --- reigns --- */

void clients_begin_term(struct clients *c)
{
    c->term_began = store_last_stamp(c->store);
    lessees_forget_all(c);
    hash_free(&c->paths.coverings);
    c->server->load(c);
    client_leases_reign(c);
    locks_begin(c);
}

void clients_end_term(struct clients *c)
{
    clients_turn_away(c);
    forget_all(c);
}

/* Removes traces that no offline client needs any more, one step with each tick. */
static void trimming_tick(struct clients *c)
{
    if (!c->contract.apart || !serves(c) || !has_least(c) || c->group->yields ||
        !store_has_room(c->store) || !c->group->ops->has_room(c->group))
        return;
    if (trim_step(&c->trim, c->replica, c->contract.away_ns))
        c->group->ops->recorded(c->group);
}

void clients_tick(struct clients *c)
{
    clients_release(c);
    clients_go_on(c);
    write_back_tick(c);
    grace_tick(c);
    footprints_tick(c);
    schedule_tick(c);
    prepared_tick(c);
    deadlock_tick(c);
    lessees_tick(c);
    penalties_tick(c);
    bound_tick(c);
    client_leases_tick(c);
    c->server->tick(c);
    orphans_tick(c);
    counting_tick(c);
    keeping_tick(c);
    trimming_tick(c);
    confinement_tick(c);
    locks_tick(c);
    watchers_tick(c);
}

void clients_keep(struct clients *c)
{
    if (c->host)
        c->host->tick(c->hosting);
}

/* After a change to access = remote, mounts that lag still have leases, which a successor must
 * respect. */
void clients_follow(struct clients *c, const struct contract *contract)
{
    c->contract.least = contract->least;
    c->contract.versions = contract->versions;
    if (contract->access != ACCESS_REMOTE)
        c->contract.access = contract->access;
}

void clients_let_go(struct clients *c)
{
    if (c->host)
        c->host->end_all(c->hosting);
    calls_turn_away_near(c);
}

/* --- what clients say --- */

/* As the session that it is. */
static bool says_who(enum message_kind kind)
{
    return kind == MESSAGE_CLOSE || kind == MESSAGE_RENEW || kind == MESSAGE_REQUEST ||
           kind == MESSAGE_HELD || kind == MESSAGE_CLAIMED || kind == MESSAGE_RECALLED ||
           kind == MESSAGE_EXECUTED;
}

static void opens(struct clients *c, uint32_t from, const struct message *m)
{
    positions_hear_loss(c, &m->open);
    c->server->open(c, from, m);
}

static void renews(struct clients *c, uint32_t from, const struct message *m)
{
    c->server->renew(c, from, m);
}

static void closes(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *session = session_find(c, m->session);
    (void)from;
    if (session && c->contract.lease_ns)
        session->promised_until = 0; /* its client has let go: client_leases.c, HL2 */
    session_end(c, m->session);
    lessees_close(c, m->session);
}

static void (*const handlers[])(struct clients *c, uint32_t from, const struct message *m) = {
    [MESSAGE_WHERE] = clients_moved,
    [MESSAGE_OPEN] = opens,
    [MESSAGE_CLOSE] = closes,
    [MESSAGE_RENEW] = renews,
    [MESSAGE_REQUEST] = serve_request,
    [MESSAGE_HELD] = orphans_held,
    [MESSAGE_RECALLED] = client_leases_returned,
    [MESSAGE_CLAIMED] = locks_claimed,
    [MESSAGE_WATCH] = watchers_asked,
    [MESSAGE_CLOSES] = watchers_closes,
    [MESSAGE_EXECUTED] = programs_listed,
    [MESSAGE_INQUIRE] = prepared_asked,
    [MESSAGE_INFORM] = prepared_told,
    [MESSAGE_PROBE] = deadlock_arrived,
};

void clients_deliver(struct clients *c, uint32_t from, const struct message *m)
{
    if (m->guest) {
        guests_deliver(c, from, m);
        return;
    }
    if (m->kind == MESSAGE_RENEW && m->renew.resume.inquires) {
        write_back_inquired(c, from, m);
        return;
    }
    if (says_who(m->kind) && !c->server->hears(c, from, m))
        return;
    if (!MESSAGE_TAKEN(handlers, c, from, m) && !(c->host && c->host->deliver(c->hosting, from, m)))
        c->ignored++;
}

/* --- looking at it --- */

uint64_t clients_requests(const struct clients *c)
{
    return c->requests;
}

struct clients_latency clients_latency(const struct clients *c)
{
    return (struct clients_latency){c->answered, c->answered_ns, clients_calls(c)};
}

bool clients_have_prepared(const struct clients *c)
{
    return c->preparations.first != NULL;
}

bool clients_calls(const struct clients *c)
{
    return c->call_count > c->guests.count; /* guests put nobody off */
}

bool clients_execute(const struct clients *c)
{
    return c->executing > 0;
}

bool clients_wait(const struct clients *c)
{
    return c->waiting.first != NULL;
}

void clients_usage(struct clients *c, const struct rm_usage *usage)
{
    struct session *session;
    if (!leads(c))
        return;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        const struct usage_session listed = {.id = session->id,
                                             .machine = session->footprint.machine,
                                             .silent_ns = now_ns(c) - session->heard,
                                             .unclaimed = locks_unclaimed(session)};
        usage_list(usage, &listed, c->locks.table);
    }
    delegated_list(c, usage);
}

void clients_status(const struct clients *c, struct rm_status *out)
{
    out->requests = c->requests;
    out->repeated = c->repeated;
    out->refused = c->refused;
    out->ignored += c->ignored;
    out->sessions = c->session_count;
    out->leases = c->leases.grants.count;
    out->locks = c->locks.table ? lock_count_all(c->locks.table) : 0;
    out->prepared = prepared_count(c);
    out->recalled = c->leases.recalled;
    for (const struct call *call = c->waiting.first; call; call = call->wait_next)
        out->waiting++;
    for (const struct call *call = c->calls; call; call = call->next)
        out->awaits[call->request.waited.now]++;
}

void clients_check(const struct clients *c)
{
    uint32_t calls = 0;
    for (const struct call *call = c->calls; call; call = call->next)
        calls++;
    INVARIANT(calls == c->call_count && c->executing <= calls);
    grants_check(&c->leases.grants);
    schedule_check(c);
    two_phase_check(&c->preparations.locks);
    for (const struct call *call = c->waiting.first; call && call->wait_next;
         call = call->wait_next)
        INVARIANT(!stamp_less(call->wait_next->need, call->need));
}
