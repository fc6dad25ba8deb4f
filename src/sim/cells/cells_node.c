/* SPDX-License-Identifier: MIT
 *
 * cells_node.c: a node of the system "cells". It does what node/cell/migration and hosts.c do in
 * production: it feeds the registry's records to a departure and an arrival, and gives the store to
 * the arrival or to a replica manager. To its cluster it is a replica manager itself.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "core/migration/arrival.h"
#include "core/migration/departure.h"
#include "core/migration/packet.h"
#include "core/registry/records.h"
#include "core/replica/primary_backup/export.h"
#include "sim/cells/cells.h"

#define FOREIGN   (RECORD_NODE_LAST + 1) /* a node of another cell is a client here */
#define SETTLE_NS UINT64_C(2000000)

struct cell_host {
    struct replica_manager face; /* comes first */
    struct net net;              /* for the source's side: it knows the foreign numbers */
    struct rm_options options;
    struct cells *cells;
    struct cluster_node *node;
    struct store *store;
    struct registry_watch watch;
    struct env_timer timer;
    struct replica_manager *inner; /* or NULL */
    bool stopping_inner, inner_stopped, lent;
    struct departure *departure;
    enum departure_phase phase;
    struct arrival *arrival;
    struct migration in;
    uint8_t anchor[sizeof(uint64_t) + ANCESTRY_BYTES]; /* MIGRATION_ANCHOR */
    size_t anchor_len;
    uint64_t in_revision, out_revision;
    void (*stopped)(void *ctx);
    void *stopped_ctx;
    bool stopping;
};

static struct cell_host *host_of(const struct replica_manager *rm)
{
    return (struct cell_host *)(uintptr_t)rm;
}

struct arrival *cells_arrival(const struct cluster_node *node)
{
    const struct cell_host *host = host_of(node->base.manager);
    return host && host->lent ? host->arrival : NULL;
}

static void step(struct cell_host *host, enum cells_step taken)
{
    moves_step(host->cells, host->node, taken);
}

/* --- the network --- */

static enum err net_send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    struct net *real = OWNER(net, struct cell_host, net)->options.net;
    return real->ops->send(real, to >= FOREIGN ? to - FOREIGN : to, pieces, count);
}

static struct net_flow net_flow(struct net *net, uint32_t peer)
{
    struct net *real = OWNER(net, struct cell_host, net)->options.net;
    return peer == VIEW_AWAY ? (struct net_flow){0}
                             : net_flow_of(real, peer >= FOREIGN ? peer - FOREIGN : peer);
}

static const struct net_ops net_ops = {.send = net_send, .flow = net_flow};

/* --- who has the store --- */

static void start_inner(struct cell_host *host, uint64_t founded)
{
    struct rm_options options = host->options;
    struct rm_place places[GROUP_MAX];
    options.net = &host->net;
    options.guard = guard_attach(host->node->home.guard, host->store);
    enum err err = rm_new(&options, host->store, &host->inner);
    INVARIANT(err == OK || sim_crashed(options.env));
    if (err != OK)
        return;
    for (uint32_t i = 0; i < host->cells->nodes; i++)
        places[i] = places_at(host->node->cluster, i);
    rm_assigned(host->inner, places, host->cells->nodes);
    if (founded)
        export_founded(host->inner, founded);
}

static void inner_stopped(void *ctx)
{
    struct cell_host *host = ctx;
    host->inner_stopped = true;
    host->options.env->ops->timer_start(host->options.env, &host->timer, 0);
}

static void say(void *ctx, const char *line)
{
    const struct cell_host *host = ctx;
    host->options.say(host->options.ctx, line);
}

static void failed(void *ctx, enum err err)
{
    const struct cell_host *host = ctx;
    host->options.failed(host->options.ctx, err);
}

static bool preserve_beyond(void *ctx, struct stamp copied)
{
    const struct cell_host *host = ctx;
    return guard_preserves(host->node->home.guard, host->store, copied);
}

static bool preserve(void *ctx)
{
    return preserve_beyond(ctx, STAMP_ZERO);
}

static struct transfer records_of(const struct cell_host *host)
{
    struct transfer t = {
        .in = host->in, .in_revision = host->in_revision, .out_revision = host->out_revision};
    if (host->departure)
        t.out = *departure_record(host->departure);
    return t;
}

static uint64_t awaiting(void *ctx)
{
    const struct transfer t = records_of(ctx);
    return migration_awaiting(&t.out).number;
}

static struct bytes anchor(void *ctx)
{
    const struct cell_host *host = ctx;
    return (struct bytes){host->anchor, host->anchor_len};
}

static void new_arrival(struct cell_host *host)
{
    const struct cluster *source = host->cells->clusters[host->in.other.cell[0]];
    const struct arrival_options options = {.env = host->options.env,
                                            .net = host->options.net,
                                            .registry = host->options.registry,
                                            .self = host->node->number,
                                            .sources = source->assigned,
                                            .source_count = source->node_count,
                                            .timing = contract_timing(host->options.contract),
                                            .say = say,
                                            .failed = failed,
                                            .preserve = preserve,
                                            .awaiting = awaiting,
                                            .anchor = anchor,
                                            .ctx = host};
    host->arrival = arrival_new(&options, &host->in, host->in_revision);
}

static bool arrival_is_current(const struct cell_host *host)
{
    return host->arrival && arrival_record(host->arrival)->serial == host->in.serial;
}

/* False: it has to be tried again. */
static bool settle(struct cell_host *host)
{
    uint64_t founded = 0;
    if (arrival_is_current(host))
        arrival_update(host->arrival, &host->in, host->in_revision);
    bool arrives = host->in_revision && !host->stopping &&
                   (arrival_is_current(host) ? arrival_record(host->arrival) : &host->in)->state ==
                       MIGRATION_COPYING;
    if (host->lent && !(arrives && arrival_is_current(host))) {
        if (!arrival_release(host->arrival, &founded))
            return false;
        host->lent = false;
    }
    const struct transfer t = records_of(host);
    const bool is_spent =
        migration_promoted(&t.in) && t.in.state == MIGRATION_DONE && !transfer_announces(&t);
    if (is_spent || !arrival_is_current(host)) {
        arrival_free(host->arrival);
        host->arrival = NULL;
    }
    if (host->in_revision && !is_spent && !host->arrival)
        new_arrival(host);
    if (host->inner && (arrives || host->stopping) && !host->stopping_inner) {
        host->stopping_inner = true;
        rm_stop(host->inner, inner_stopped, host);
    }
    if (host->inner_stopped) {
        rm_free(host->inner);
        host->inner = NULL;
        host->stopping_inner = host->inner_stopped = false;
    }
    if (host->inner || host->lent || host->stopping)
        return true;
    host->lent = arrives;
    if (arrives)
        arrival_lend(host->arrival, host->store);
    else
        start_inner(host, founded);
    return true;
}

static void settle_due(struct env_timer *timer)
{
    struct cell_host *host = OWNER(timer, struct cell_host, timer);
    if (!settle(host))
        host->options.env->ops->timer_start(host->options.env, timer, SETTLE_NS);
    else if (host->stopping && !host->inner)
        host->stopped(host->stopped_ctx); /* frees it */
}

/* --- the registry --- */

static struct replica_manager *running_inner(void *ctx, struct timing *timing)
{
    const struct cell_host *host = ctx;
    *timing = contract_timing(host->options.contract);
    return host->stopping_inner ? NULL : host->inner;
}

static const struct migration *incoming(void *ctx)
{
    const struct cell_host *host = ctx;
    return host->in_revision ? &host->in : NULL;
}

static void take_out(struct cell_host *host, const struct migration *record, uint64_t revision)
{
    const struct departure_options options = {.env = host->options.env,
                                              .net = &host->net,
                                              .registry = host->options.registry,
                                              .manager = running_inner,
                                              .preserve = preserve_beyond,
                                              .incoming = incoming,
                                              .say = say,
                                              .ctx = host};
    if (!host->departure) {
        host->departure = departure_new(&options, record, revision);
        return;
    }
    departure_update(host->departure, record, revision);
    if (migration_decided(record))
        step(host, record->state == MIGRATION_DONE ? STEP_DONE : STEP_DECIDED);
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct cell_host *host = watch->ctx;
    struct migration record;
    if (key_begins(item->key, MIGRATION_ANCHOR) && item->value.data) {
        INVARIANT(item->value.len <= sizeof host->anchor);
        host->anchor_len = item->value.len;
        memcpy(host->anchor, item->value.data, item->value.len);
    }
    if (!key_begins(item->key, MIGRATION_OUT) && !key_begins(item->key, MIGRATION_IN))
        return;
    enum err err = migration_decode(item->value, &record);
    INVARIANT(err == OK);
    if (strncmp(item->key, MIGRATION_OUT, strlen(MIGRATION_OUT)) == 0) {
        take_out(host, &record, item->revision);
        host->out_revision = item->revision;
        if (migration_promoted(&host->in)) /* its announcements may end */
            host->options.env->ops->timer_start(host->options.env, &host->timer, 0);
    } else if (item->revision > host->in_revision) {
        if (host->lent && migration_decided(&record))
            step(host, STEP_ARRIVED);
        host->in = record;
        host->in_revision = item->revision;
        host->options.env->ops->timer_start(host->options.env, &host->timer, 0);
    }
}

/* --- messages --- */

/* A run writes too little for the log to outrun a follower. So the primary is told that the
 * follower cannot use the log. */
static void from_follower(struct cell_host *host, uint32_t from, struct message message)
{
    uint64_t *outrun = &host->cells->standby.outrun;
    if (message.kind == MESSAGE_DIGEST)
        *outrun &= ~(UINT64_C(1) << from);
    if ((*outrun >> from & 1) && message.kind == MESSAGE_JOIN)
        message.position.whole = false;
    rm_deliver(host->inner, from + FOREIGN, &message);
}

static bool has_to_stop(const struct cell_host *host, const struct migration_packet *report)
{
    const struct migration *out = departure_record(host->departure);
    return !host->stopping_inner &&
           (out_state(out) == OUT_RESCUED ? report->serving
                                          : report->forced && migration_stands_by(out));
}

static void take_report(struct cell_host *host, uint32_t from, const struct message *message)
{
    struct migration_packet report;
    departure_deliver(host->departure, from + FOREIGN, message);
    if (migration_packet_decode(message->payload, &report) == OK &&
        report.ticket == departure_record(host->departure)->ticket && has_to_stop(host, &report))
        standby_heard(host->cells, host->node);
}

void cells_hear_promotion(const struct cluster_node *node, uint64_t serial,
                          const struct migration_packet *report)
{
    const struct cell_host *host = host_of(node->base.manager);
    if (!host || !host->departure)
        return;
    departure_hear_promotion(host->departure, serial, report);
    if (serial == departure_record(host->departure)->serial && has_to_stop(host, report))
        standby_heard(host->cells, node);
}

static void from_target(struct cell_host *host, uint32_t from, const struct message *message)
{
    static const enum cells_step steps[] = {[DEPARTURE_COPYING] = STEP_COPYING,
                                            [DEPARTURE_DRAINING] = STEP_DRAINING,
                                            [DEPARTURE_FREEZING] = STEP_QUIESCING,
                                            [DEPARTURE_DECIDING] = STEP_DECIDING};
    struct departure_progress progress;
    if (!host->departure)
        return;
    if (message->kind == MESSAGE_MIGRATION)
        take_report(host, from, message);
    else if (host->inner && departure_record(host->departure)->state == MIGRATION_COPYING)
        from_follower(host, from, *message);
    departure_progress(host->departure, &progress);
    if (progress.phase != host->phase && progress.phase != DEPARTURE_WAITING)
        step(host, steps[progress.phase]);
    if (progress.frozen)
        step(host, STEP_FROZEN);
    host->phase = progress.phase;
}

static void from_source(struct cell_host *host, uint32_t from, const struct message *message)
{
    struct migration_packet order;
    if (!host->arrival ||
        cell_of_node(host->cells, from) != arrival_record(host->arrival)->other.cell[0])
        return;
    arrival_deliver(host->arrival, from, message);
    if (!host->lent || message->kind != MESSAGE_MIGRATION ||
        migration_packet_decode(message->payload, &order) != OK)
        return;
    if (order.word == MIGRATION_ORDER_FREEZE || order.word == MIGRATION_ORDER_SERVE)
        step(host, order.word == MIGRATION_ORDER_FREEZE ? STEP_VOTING : STEP_TOLD);
}

static void deliver(struct replica_manager *rm, uint32_t from, const struct message *message)
{
    struct cell_host *host = host_of(rm);
    uint32_t cell = cell_of_node(host->cells, from);
    bool foreign =
        cell < host->cells->count && cell != cell_of_node(host->cells, host->node->number);
    const bool is_of_source = foreign && !migration_target_sends(message);
    if (foreign && !contact_link_reaches(host->cells, is_of_source ? from : host->node->number))
        return;
    if (is_of_source)
        from_source(host, from, message);
    else if (foreign &&
             cell == (cell_of_node(host->cells, host->node->number) + 1) % host->cells->count)
        from_target(host, from, message);
    else if (!foreign && host->inner)
        rm_deliver(host->inner, from, message);
}

/* --- as a replica manager --- */

static enum err make(const struct rm_options *options, struct store *store,
                     struct replica_manager **out)
{
    struct cell_host *host = zalloc(sizeof *host);
    host->face.ops = &cells_node;
    host->net = (struct net){.ops = &net_ops, .self = options->net->self};
    host->options = *options;
    host->node = options->ctx;
    host->cells = host->node->cluster->place.owner;
    host->store = store;
    cells_backups_observe(host->cells->backups, host->node);
    host->timer.fire = settle_due;
    start_inner(host, 0);
    host->watch = (struct registry_watch){.prefix = "migration/", .changed = changed, .ctx = host};
    options->registry->ops->watch(options->registry, &host->watch);
    *out = &host->face;
    return OK;
}

static void found(struct replica_manager *rm, rm_done *done, void *ctx)
{
    rm_found(host_of(rm)->inner, done, ctx);
}

static void lost(struct replica_manager *rm, uint32_t peer)
{
    if (host_of(rm)->inner)
        rm_lost(host_of(rm)->inner, peer);
}

static void assigned(struct replica_manager *rm, const struct rm_place *places, uint32_t count)
{
    if (host_of(rm)->inner)
        rm_assigned(host_of(rm)->inner, places, count);
}

static void stands(struct replica_manager *rm, enum fence_cause cause)
{
    if (host_of(rm)->inner)
        rm_stands(host_of(rm)->inner, cause);
}

static void hand_over(struct replica_manager *rm, uint32_t to, rm_done *done, void *ctx)
{
    rm_hand_over(host_of(rm)->inner, to, done, ctx); /* only the primary is asked */
}

static void scrub(struct replica_manager *rm, struct rm_scrub *s)
{
    rm_scrub(host_of(rm)->inner, s); /* only at rest */
}

static void status(const struct replica_manager *rm, struct rm_status *out)
{
    if (host_of(rm)->inner)
        rm_status(host_of(rm)->inner, out);
    else
        *out = (struct rm_status){.part = "arriving"};
}

static void check(const struct replica_manager *rm)
{
    if (host_of(rm)->inner)
        rm_check(host_of(rm)->inner);
}

static void stop(struct replica_manager *rm, void (*done)(void *ctx), void *ctx)
{
    struct cell_host *host = host_of(rm);
    host->stopping = true;
    host->stopped = done;
    host->stopped_ctx = ctx;
    host->options.env->ops->timer_start(host->options.env, &host->timer, 0);
}

static void end(struct replica_manager *rm)
{
    struct cell_host *host = host_of(rm);
    INVARIANT(!host->inner && !host->lent);
    host->options.env->ops->timer_stop(host->options.env, &host->timer);
    host->options.registry->ops->unwatch(host->options.registry, &host->watch);
    departure_free(host->departure);
    arrival_free(host->arrival);
    free(host);
}

static void abandon(struct replica_manager *rm)
{
    struct cell_host *host = host_of(rm);
    host->options.registry->ops->unwatch(host->options.registry, &host->watch);
    if (host->inner)
        rm_abandon(host->inner);
    departure_free(host->departure);
    arrival_abandon(host->arrival);
    free(host);
}

const struct rm_ops cells_node = {
    .make = make,
    .found = found,
    .deliver = deliver,
    .lost = lost,
    .assigned = assigned,
    .stands = stands,
    .hand_over = hand_over,
    .scrub = scrub,
    .status = status,
    .check = check,
    .stop = stop,
    .free = end,
    .abandon = abandon,
};
