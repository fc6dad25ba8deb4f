/* SPDX-License-Identifier: MIT
 *
 * hosts.c: the replicas of this node: a store and a replica manager for each volume whose record
 * names it.
 *
 *     CLOSED -> OPENING -> [ARRIVING, from another cell ->] OPEN -> STOPPING -> CLOSING -> CLOSED
 *
 * Law
 *   H1  One store is opened at a time: a node with many volumes starts within bounds of memory, and
 *       the first volumes serve while the last still replay.
 *   H2  A store is opened, stopped and replaced only as core/cell/hosting.h decides.
 *   H3  A store is removed or overwritten only as core/cell/guard.h decides.
 *   HD1 Once a replica has met damage in its index, clients hear nothing from it, and so ask again.
 *       It stops in order, and starts with a new index.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/cell/presence.h"
#include "core/client/options.h"
#include "core/contract/traits.h"
#include "core/replica/pbft/liar.h"
#include "core/replica/primary_backup/export.h"
#include "core/replica/primary_backup/planned.h"
#include "core/store/replicate.h"
#include "core/store/salvage.h"
#include "core/store/start.h"
#include "io/json.h"
#include "io/os/memory.h"
#include "io/tls/signer.h"
#include "io/uv/env_uv.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/command_log.h"
#include "node/cell/corrupt.h"
#include "node/cell/machines/clock.h"
#include "node/cell/migration/migration.h"
#include "node/cell/volumes/agreement.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/volumes/flags.h"
#include "node/cell/volumes/guard.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/log_repair.h"
#include "node/cell/volumes/loop.h"
#include "node/cell/volumes/relay.h"
#include "node/cell/volumes/trusted.h"
#include "node/logging.h"

#define ELSEWHERE_MS 3000
#define RELEASE_NS   (2 * CELL_MS)
#define CACHE_LEAST  (UINT64_C(8) << 20)

static void host_step(struct host *host);

/* --- rests --- */

static void rested(struct env_timer *timer)
{
    struct host *host = OWNER(timer, struct host, timer);
    host->hosting.resting = false;
    host_step(host);
}

static void rest(struct host *host, uint64_t ns)
{
    struct env *env = host->cell->env;
    host->timer.fire = rested;
    env->ops->timer_start(env, &host->timer, ns);
}

/* --- closing --- */

static void closed(struct host *host)
{
    host->state = HOST_CLOSED;
    host->store = NULL;
    if (host->cell->stopping)
        hosts_stop(host->cell);
    else
        host_step(host);
}

static void store_closed(void *ctx, enum err err)
{
    struct host *host = ctx;
    if (err != OK)
        journal_error("volume %s: the last checkpoint failed (%s); the next start replays the log",
                      host->volume->record.name, err_text(err));
    closed(host);
}

static void close_store(struct host *host)
{
    if (host_agreement_reads(host, close_store)) {
        host->state = HOST_STOPPING;
        return;
    }
    replica_flags_follow(host);
    host_agreement_end(host);
    guard_reset(host->guard);
    rm_free(host->manager);
    liar_free(host->liar);
    host->manager = NULL;
    host->liar = NULL;
    host->state = HOST_CLOSING;
    store_close(host->store, store_closed, host);
}

static void manager_stopped(void *ctx)
{
    struct host *host = ctx;
    guard_note_stop(host->guard, host->manager, host->store);
    close_store(host);
}

static void stop(struct host *host)
{
    host->contents = replica_contents(host->manager, host->store);
    host->state = HOST_STOPPING;
    host->hosting.restart = false;
    rm_stop(host->manager, manager_stopped, host);
}

static void failed_now(struct env_timer *timer)
{
    struct host *host = OWNER(timer, struct host, failure);
    if (host->state != HOST_OPEN)
        return; /* it is being stopped anyway */
    host_recall(host);
    if (!store_index_is_damaged(host->store))
        rest(host, hosting_rest(&host->hosting));
    stop(host);
}

/* --- from the manager, perhaps on another thread: VL3 --- */

struct notice {
    struct host *host;
    enum err err;
    const char *line;
    const struct activity_event *event;
    uint32_t who;
    char name[ACTIVITY_NAME]; /* of `who` */
};

static void note_failure(void *ctx)
{
    const struct notice *notice = ctx;
    struct host *host = notice->host;
    struct env *env = host->cell->env;
    snprintf(host->trouble, sizeof host->trouble, "the replica stopped: %s; restarting it",
             err_text(notice->err));
    journal_error("volume %s: %s", host->volume->record.name, host->trouble);
    host->failure.fire = failed_now;
    env->ops->timer_start(env, &host->failure, 0);
}

static void manager_failed(void *ctx, enum err err)
{
    host_call(ctx, note_failure, &(struct notice){.host = ctx, .err = err});
}

static void note_use(void *ctx)
{
    const struct host *host = ctx;
    enum err err = replica_flag_set(host, FLAG_USED, true);
    if (err != OK)
        journal_error("volume %s: cannot record that it has data: %s", host->name, err_text(err));
}

static void manager_used(void *ctx)
{
    host_call(ctx, note_use, ctx);
}

static void note_index_damage(void *ctx)
{
    struct host *host = ctx;
    host->hosting.recovery = RECOVER_REBUILD;
    journal_error("volume %s: the index is damaged; it is rebuilt from the log",
                  host->volume->record.name);
    note_failure(&(struct notice){.host = host, .err = ERR_INDEX});
}

/* HD1 */
static void index_damaged(void *ctx)
{
    host_mute_clients(ctx, true);
    host_call(ctx, note_index_damage, ctx);
}

static void note_line(void *ctx)
{
    const struct notice *notice = ctx;
    journal("volume %s: %s", notice->host->volume->record.name, notice->line);
}

static void manager_says(void *ctx, const char *line)
{
    host_call(ctx, note_line, &(struct notice){.host = ctx, .line = line});
}

static void find_name(void *ctx)
{
    struct notice *notice = ctx;
    const struct identity *identity = transport_who(notice->host->cell->transport, notice->who);
    const struct cell_node *node = catalog_node(notice->host->cell->catalog, notice->who);
    snprintf(notice->name, sizeof notice->name, "%.60s",
             identity ? identity->name
             : node   ? node->record.name
                      : "(a disconnected client)");
}

static void machine(void *ctx, uint32_t who, char name[ACTIVITY_NAME])
{
    struct notice notice = {.host = ctx, .who = who};
    host_call(ctx, find_name, &notice);
    memcpy(name, notice.name, ACTIVITY_NAME);
}

static void note_command(void *ctx)
{
    struct notice *notice = ctx;
    find_name(notice);
    command_log_operation(notice->host->volume->record.name, notice->name, notice->event->op);
}

static void served(void *ctx, const struct activity_event *event)
{
    struct host *host = ctx;
    host->slow_ns = logging_slow_ns();
    activity_note(&host->activity, event);
    if (command_log_wants(event))
        host_call(host, note_command,
                  &(struct notice){.host = host, .event = event, .who = event->who});
}

static void note_slow(void *ctx)
{
    struct notice *notice = ctx;
    find_name(notice);
    logging_slow(notice->host->volume->record.name, notice->name, notice->event);
}

static void slow(void *ctx, const struct activity_event *event)
{
    host_call(ctx, note_slow, &(struct notice){.host = ctx, .event = event, .who = event->who});
}

/* --- opening --- */

struct elsewhere {
    struct cell *cell;
    uint8_t uuid[16];
};

static void elsewhere_answered(void *ctx, enum err err, json_t *answer)
{
    struct elsewhere *asked = ctx;
    struct cell_volume *volume = volume_of(asked->cell, asked->uuid);
    if (err == OK && volume && volume->host)
        volume->host->hosting.spared =
            json_get_true(answer, "ok") && json_get_true(answer, "writes");
    free(asked);
}

/* Do the others go on without the replica here? */
static void ask_elsewhere(struct host *host)
{
    struct cell *cell = host->cell;
    const struct cell_volume *volume = host->volume;
    if (cell->stopping || !hosting_asks_primary(&host->hosting, volume, cell->file.node))
        return;
    struct elsewhere *asked = malloc(sizeof *asked);
    INVARIANT(asked != NULL);
    asked->cell = cell;
    memcpy(asked->uuid, volume->record.identity.uuid, sizeof asked->uuid);
    call_volume_state(cell, volume->view.primary, asked->uuid,
                      &(struct call_options){
                          .timeout_ms = ELSEWHERE_MS, .done = elsewhere_answered, .ctx = asked});
}

static void try_later(struct host *host, bool repaired)
{
    rest(host, hosting_retry(&host->hosting, repaired));
    ask_elsewhere(host);
    closed(host);
}

static void open_failed(struct host *host, enum err err)
{
    const char *why = host->error.text[0] ? host->error.text : err_text(err);
    snprintf(host->trouble, sizeof host->trouble, "%s", why);
    journal_error("volume %s: cannot open the replica: %s", host->volume->record.name, why);
    if (hosting_open_failed(&host->hosting, &host->volume->contract, err))
        log_repair(host, try_later);
    else
        try_later(host, false);
}

static void tell_places(struct host *host, const struct cell_volume *volume)
{
    struct rm_place places[GROUP_MAX];
    rm_assigned(host->manager, places, places_of(&host->cell->plane, volume, places));
}

/* Only what nodes of a demo say can be made a lie. */
static struct net *speaks_by(struct host *host)
{
    struct cell *cell = host->cell;
    struct liar_options options = {.env = host_env(host),
                                   .net = host_net(host),
                                   .signer = host->signer,
                                   .charter = &host->charter};
    if (charter_decode(host->volume->record.charter, &host->charter) != OK || !corrupt_may(cell))
        return host_net(host);
    memcpy(options.volume, host->volume->record.identity.uuid, sizeof options.volume);
    host->liar = liar_new(&options);
    corrupt_host(host);
    return host->liar;
}

static enum err start_manager(struct host *host)
{
    struct cell *cell = host->cell;
    struct cell_volume *volume = host->volume;
    const uint8_t *uuid = store_identity(host->store)->uuid;
    if (memcmp(uuid, volume->record.identity.uuid, 16) != 0)
        return err_say(&host->error, ERR_NOT_A_STORE, "%.400s holds a store of another volume",
                       host->dir);
    host->keep_log = 0;
    host_keep_log(host);
    host->contract = volume->contract;
    store_set_most(host->store, volume->contract.size_bytes);
    host->repair_rate.bytes_per_s = volume->contract.repair_rate;
    struct chunk_site chunks = cell_chunks_site(host);
    struct rm_options options = {.env = host_env(host),
                                 .net = host_net(host),
                                 .registry = relay_registry(host->relay),
                                 .identity = &volume->record.identity,
                                 .contract = &host->contract,
                                 .uid = volume->record.root_uid,
                                 .gid = volume->record.root_gid,
                                 .name = cell->file.self,
                                 .say = manager_says,
                                 .failed = manager_failed,
                                 .served = served,
                                 .machine = machine,
                                 .guard = guard_attach(host->guard, host->store),
                                 .chunks = &chunks,
                                 .repair_rate = &host->repair_rate,
                                 .memory = memory_budget(),
                                 .ctx = host};
    enum err err = OK;
    if (contract_traits(&host->contract)->byzantine) {
        err = trusted_check(cell, &volume->record, &host->error);
        if (err == OK && !host->signer)
            host->signer = allocated(signer_copy(cell->hosts.signer));
        options.net = err == OK ? speaks_by(host) : NULL;
        options.signer = host->signer;
        options.used = manager_used;
        options.was_used = replica_flag(host, FLAG_USED);
        options.charter = volume->record.charter;
    }
    if (err == OK)
        err = rm_new(&options, host->store, &host->manager);
    if (err != OK)
        return err;
    host_mute_clients(host, false);
    store_on_index_damage(host->store, index_damaged, host);
    tell_places(host, volume);
    migration_hold(cell, volume);
    return OK;
}

/* `founded`: see export_founded. */
static void use_store(struct host *host, enum err err, uint64_t founded)
{
    host->arrival = err == OK ? migration_arrival(host->volume, host->cell) : NULL;
    if (host->arrival)
        arrival_lend(host->arrival, host->store);
    else if (err == OK)
        err = start_manager(host);
    if (err == OK && !host->arrival && founded)
        export_founded(host->manager, founded);
    if (err == OK) {
        host->state = host->arrival ? HOST_ARRIVING : HOST_OPEN;
        hosting_opened(&host->hosting);
        host->trouble[0] = '\0';
        host_step(host);
    } else if (host->store) {
        snprintf(host->trouble, sizeof host->trouble, "%s",
                 host->error.text[0] ? host->error.text : err_text(err));
        rest(host, hosting_rest(&host->hosting));
        host->state = HOST_CLOSING;
        store_close(host->store, store_closed, host);
    } else {
        open_failed(host, err);
    }
}

static void store_opened(struct env_job *job)
{
    struct host *host = OWNER(job, struct host, job);
    struct cell *cell = host->cell;
    INVARIANT(cell->hosts.opening == host); /* H1 */
    cell->hosts.opening = NULL;
    if (host->store)
        store_start(host->store);
    if (host->store && store_losses(host->store).records)
        journal_error(
            "volume %s: damaged records were skipped, and this replica lacks their changes; "
            "run: pactfs scrub %s",
            host->volume->record.name, host->volume->record.name);
    use_store(host, host->job_err, 0);
    for (struct host *other = cell->hosts.first; other && !cell->hosts.opening; other = other->next)
        host_step(other);
}

static struct version_policy policy_of(const struct contract *contract)
{
    return volume_options(contract, CLIENT_FILES, NULL).versions;
}

static void open_store(struct host *host)
{
    struct cell *cell = host->cell;
    uint64_t cache = (cell->options.cache ? cell->options.cache : CELL_CACHE) / cell->hosts.count;
    INVARIANT(!cell->hosts.opening && !host->store); /* H1 */
    cell->hosts.opening = host;
    host->state = HOST_OPENING;
    host->examined = true;
    host->contents = CONTENTS_UNKNOWN;
    guard_reset(host->guard);
    host->error.text[0] = '\0';
    host->identity = host->volume->record.identity;
    memcpy(host->name, host->volume->record.name, sizeof host->name);
    host->policy = policy_of(&host->volume->contract);
    env_uv_cache(cell->env, (size_t)(cache < CACHE_LEAST ? CACHE_LEAST : cache));
    host->job = (struct env_job){.run = host_open_job, .done = store_opened};
    cell->env->ops->submit(cell->env, &host->job);
}

/* --- arriving from another cell --- */

static void step_again(struct env_timer *timer)
{
    host_step(OWNER(timer, struct host, failure));
}

void host_arrival_failed(struct host *host, enum err err)
{
    struct env *env = host->cell->env;
    snprintf(host->trouble, sizeof host->trouble, "the replica stopped: %s; restarting it",
             err_text(err));
    journal_error("volume %s: %s", host->volume->record.name, host->trouble);
    host->arrival_failed = true;
    host->failure.fire = step_again;
    env->ops->timer_start(env, &host->failure, 0);
}

/* The store stays open for the replica manager, because programs wait for that. */
static void end_arrival(struct host *host, bool want)
{
    struct env *env = host->cell->env;
    uint64_t founded = 0;
    if (!arrival_release(host->arrival, &founded)) {
        host->failure.fire = step_again;
        env->ops->timer_start(env, &host->failure, RELEASE_NS);
        return;
    }
    host->arrival = NULL;
    if (want && !host->arrival_failed) {
        use_store(host, OK, founded);
        return;
    }
    if (host->arrival_failed)
        rest(host, hosting_rest(&host->hosting));
    host->arrival_failed = false;
    close_store(host);
}

/* --- the founder --- */

static void founded(void *ctx, enum err err)
{
    struct host *host = ctx;
    host->founding = false;
    if (err != OK && err != ERR_EXIST)
        journal_error("volume %s: cannot start yet: %s", host->volume->record.name, err_text(err));
}

static void found(struct host *host)
{
    host->founding = true;
    rm_found(host->manager, founded, host);
}

/* --- handing over --- */

struct hand_over {
    struct host *host;
    rm_done *done;
    void *ctx;
};

static void handed_over(void *ctx, enum err err)
{
    struct hand_over asked = *(struct hand_over *)ctx;
    free(ctx);
    INVARIANT(asked.host->hand_overs > 0);
    asked.host->hand_overs--;
    asked.done(asked.ctx, err);
}

void host_hand_over(struct host *host, uint32_t to, enum successor_history successor, rm_done *done,
                    void *ctx)
{
    struct hand_over *asked = allocated(malloc(sizeof *asked));
    *asked = (struct hand_over){host, done, ctx};
    host->hand_overs++; /* VL2 */
    planned_hand_over(host_manager(host->volume), to, successor, handed_over, asked);
}

/* --- what the registry says --- */

enum err host_unfence(struct host *host)
{
    host_recall(host);
    enum err err = guard_unfence(host->guard) ? OK : ERR_IO;
    if (err == OK && host->state == HOST_OPEN)
        stop(host); /* after any start, its lineage allows for records that it lacks */
    return err;
}

static void host_free(struct host *host)
{
    struct cell *cell = host->cell;
    struct host **link = &cell->hosts.first;
    INVARIANT(host->state == HOST_CLOSED && !host->store && !host->manager);
    cell->env->ops->timer_stop(cell->env, &host->timer);
    cell->env->ops->timer_stop(cell->env, &host->failure);
    while (*link != host)
        link = &(*link)->next;
    *link = host->next;
    cell->hosts.count--;
    host->volume->host = NULL;
    guard_free(host->guard);
    host_scrub_free(host);
    host_loop_free(host);
    signer_free(host->signer);
    activity_free(&host->activity);
    free(host);
}

static void host_step(struct host *host)
{
    struct cell *cell = host->cell;
    host_recall(host);
    const struct arrival *arrival = migration_arrival(host->volume, host->cell);
    const struct hosting_facts facts = {.replica = host_facts(host),
                                        .is_delayed =
                                            cell->hosts.opening || cell_clock_pending(cell),
                                        .arrives = arrival != NULL,
                                        .has_view = host->lineage.view.number != 0};
    bool want = replica_is_wanted(&facts.replica);
    enum hosting_action action = hosting_step(&host->hosting, &cell->plane, host->volume, &facts);
    if (host->state == HOST_ARRIVING && (!want || host->arrival_failed || arrival != host->arrival))
        end_arrival(host, want);
    else if (action == HOSTING_OPEN)
        open_store(host);
    else if (action == HOSTING_STOP)
        stop(host);
    else if (action == HOSTING_FOUND && !host->founding)
        found(host);
}

struct host *host_new(struct cell *cell, struct cell_volume *volume)
{
    char uuid[33];
    struct host *host = zalloc(sizeof *host);
    record_uuid_print(volume->record.identity.uuid, uuid);
    snprintf(host->dir, sizeof host->dir, "%s/volumes/%s", cell->home.path, uuid);
    host->cell = cell;
    host->volume = volume;
    if (cell->options.rebuild_index && access(host->dir, F_OK) == 0)
        hosting_request_rebuild(&host->hosting);
    host->activity.name = machine;
    logging_watch(&host->activity, slow, host);
    host->activity.slow_ns = &host->slow_ns;
    host->guard = host_guard_new(host);
    host_loop_new(host);
    host->next = cell->hosts.first;
    cell->hosts.first = host;
    cell->hosts.count++;
    volume->host = host;
    return host;
}

/* The keys of EFFECT_AT_ONCE. */
static void follow_contract(struct host *host)
{
    rm_follow(host->manager, &host->volume->contract);
    store_set_most(host->store, host->volume->contract.size_bytes);
    host->repair_rate.bytes_per_s = host->volume->contract.repair_rate;
    struct version_policy policy = policy_of(&host->volume->contract);
    if (host->policy.keep_ns != policy.keep_ns || host->policy.last != policy.last)
        store_set_policy(host->store, policy);
    host->policy = policy;
}

void host_follow(struct cell *cell, struct cell_volume *volume)
{
    if (!volume->host && (cell->stopping || !hosting_is_due(cell->catalog, volume)))
        return;
    struct host *host = volume->host ? volume->host : host_new(cell, volume);
    host_recall(host);
    host->was_registered |= volume->revision != 0;
    if (volume->revision && volume->revision != host->saved_revision &&
        host_save_record(host) == OK)
        host->saved_revision = volume->revision;
    if (host->state == HOST_OPEN && host->manager) {
        if (volume->revision)
            tell_places(host, volume);
        if (volume->sound)
            follow_contract(host);
        hosting_follow(&host->hosting, &cell->plane, volume, &host->contract);
        guard_follow(host->guard);
    }
    host_step(host);
}

/* --- messages --- */

static void answer_where(struct cell *cell, uint32_t from, const struct message *message,
                         const struct cell_volume *volume)
{
    struct message moved = {.kind = MESSAGE_MOVED, .moved.view = volume->view};
    memcpy(moved.volume, message->volume, sizeof moved.volume);
    moved.number = volume->view.number;
    message_echo(&moved, message);
    moved.visit.asker = 0; /* a replica that relays is to learn the view itself */
    cell_send(cell, from, &moved);
}

void host_deliver(struct cell *cell, uint32_t from, const struct message *message)
{
    struct cell_volume *volume = volume_of(cell, message->volume);
    if (!volume)
        return;
    if (volume->host && volume->host->manager)
        host_loop_deliver(volume->host, from, message);
    else if (volume->view.number &&
             (message->kind == MESSAGE_WHERE || message->kind == MESSAGE_REQUEST ||
              message->kind == MESSAGE_RENEW))
        answer_where(cell, from, message, volume);
}

void hosts_lost(struct cell *cell, uint32_t peer)
{
    for (struct host *host = cell->hosts.first; host; host = host->next)
        if (host->manager)
            host_loop_lost(host, peer);
}

/* --- looking after them --- */

static void fit_store(struct host *host)
{
    struct rm_status status;
    if (host->state != HOST_OPEN || !contract_traits(&host->contract)->quorum)
        return;
    rm_status(host->manager, &status);
    hosting_fit(&host->hosting, &status);
}

void hosts_tidy(struct cell *cell)
{
    for (struct host *host = cell->hosts.first, *next; host; host = next) {
        struct cell_volume *volume = host->volume;
        next = host->next;
        host_recall(host);
        fit_store(host);
        if (host->state == HOST_OPEN) {
            host_keep_log(host);
            replica_flags_follow(host);
        }
        host_step(host);
        enum replica_fate fate = guard_tick(host->guard);
        if (fate == REPLICA_STAYS || host_scrubs(host) || !strand_is_idle(host->strand) ||
            !host_dispose(host, fate))
            continue;
        host_free(host);
        if (volume->gone)
            catalog_volume_drop(cell->catalog, volume);
    }
}

void hosts_stop(struct cell *cell)
{
    bool all = !cell->hosts.opening;
    for (struct host *host = cell->hosts.first; host; host = host->next) {
        host_step(host);
        all = all && host->state == HOST_CLOSED;
    }
    if (all && !cell->hosts.stopped) {
        cell->hosts.stopped = true;
        cell_chunks_stop(cell);
        stop_further(cell);
    }
}

/* VL1 */
static bool recall_open(const struct cell_volume *volume)
{
    if (!volume->host || volume->host->state != HOST_OPEN)
        return false;
    host_recall(volume->host);
    return true;
}

struct replica_manager *host_manager(const struct cell_volume *volume)
{
    return recall_open(volume) ? volume->host->manager : NULL;
}

struct store *host_store(const struct cell_volume *volume)
{
    return recall_open(volume) ? volume->host->store : NULL;
}

const char *host_trouble(const struct cell_volume *volume)
{
    return volume->host ? volume->host->trouble : "";
}
