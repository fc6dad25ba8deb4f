/* SPDX-License-Identifier: MIT
 *
 * departure.c: see departure.h; the invariants are in migration.h.
 */
#include "core/migration/departure.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/membership/unseen.h"
#include "core/migration/packet.h"
#include "core/migration/states.h"
#include "core/replica/group.h"
#include "core/replica/primary_backup/export.h"

#define IDLE_NS      UINT64_C(50000000)  /* between two ticks while no replica manager runs */
#define STANDBY_NS   UINT64_C(250000000) /* likewise while a standby only copies */
#define BACKOFF_MOST 4u                  /* the pause between two freezes doubles so often */

/* A target replica, as its reports show it. */
struct target {
    struct migration_packet report; /* the last one */
    uint64_t heard;                 /* when; 0: never */
    uint64_t had_point;             /* when it last reported a recovery point; 0: never */
    /* What was committed at `marked`; and how long the mark before that took to be durable. */
    struct stamp mark;
    uint64_t marked, lag;
    uint64_t credited; /* of report.received, what writers have been granted their share of */
};

struct departure {
    struct departure_options options;
    struct migration record;
    uint64_t revision;
    struct env_timer timer;
    struct timing timing;
    struct target targets[GROUP_MAX]; /* as record.replicas */
    enum departure_phase phase;
    uint64_t since;      /* the phase began, or the primary froze */
    uint64_t progressed; /* draining: the slowest replica last received something */
    uint64_t next_freeze, next_swap;
    uint32_t failures;
    const char *obstacle;
    struct export_point point;
    uint64_t attempt; /* 0: the primary is not frozen */
    struct migration_swap swap;
    bool swapping;
    uint64_t swap_attempt; /* for which `swap` was sent */
    bool unsure;           /* a decision of this attempt may have been written, or may be yet */
    struct migration_import import;
    uint64_t import_heard, import_progressed;
    uint64_t reported;                 /* when a report came, or this node was not the primary */
    uint64_t watched;                  /* since when this node could have had reports */
    struct migration_packet promotion; /* SB5: the report of a forced one, or zeros */
    struct migration_packet unjudged;  /* SB9: a report that waits for the records, or zeros */
};

static uint64_t now_of(const struct departure *d)
{
    return d->options.env->ops->mono_ns(d->options.env);
}

static struct replica_manager *manager_of(struct departure *d)
{
    return d->options.manager(d->options.ctx, &d->timing);
}

static void enter(struct departure *d, enum departure_phase phase)
{
    if (d->phase != phase)
        d->since = d->progressed = now_of(d);
    d->phase = phase;
    if (phase < DEPARTURE_FREEZING) {
        d->attempt = 0;
        d->unsure = false;
    }
}

/* --- the target's replicas --- */

static bool is_heard(const struct departure *d, const struct target *target)
{
    return target->heard && now_of(d) - target->heard < d->timing.suspect;
}

/* What it lacks now will be durable there in a quarter of `failover`, if it goes on as before. */
static bool is_close(const struct departure *d, const struct target *target)
{
    uint64_t most = d->timing.failover / 4;
    return target->lag <= most && now_of(d) - target->marked <= most;
}

static bool has_copied(const struct departure *d, const struct target *target)
{
    return is_heard(d, target) && target->report.copied;
}

static bool has_voted(const struct departure *d, const struct target *target)
{
    return d->attempt && target->report.attempt == d->attempt &&
           stamp_equal(target->report.stamp, d->point.stamp);
}

static bool all(const struct departure *d,
                bool (*is)(const struct departure *d, const struct target *target))
{
    for (uint32_t i = 0; i < d->record.count; i++)
        if (!is(d, &d->targets[i]))
            return false;
    return true;
}

static bool is_content(const struct departure *d, const struct target *target)
{
    return !is_heard(d, target) || !target->report.promotes;
}

/* SB4 */
static bool wants_switch(const struct departure *d)
{
    return d->record.purpose == MIGRATION_MOVE || !all(d, is_content);
}

static void note_report(struct departure *d, const struct migration_packet *report)
{
    uint64_t now = now_of(d);
    uint32_t at = 0;
    while (at < d->record.count && d->record.replicas[at] != report->node)
        at++;
    if (at == d->record.count)
        return;
    struct target *target = &d->targets[at];
    if (!target->heard || !stamp_less(report->stamp, target->mark)) {
        target->lag = target->heard ? now - target->marked : UINT64_MAX;
        target->mark = d->point.stamp;
        target->marked = now;
    }
    if (report->received < target->credited)
        target->credited = report->received; /* it has restarted */
    target->report = *report;
    target->heard = d->reported = now;
    if (report->as_of)
        target->had_point = now;
}

/* --- the registry --- */

static void step(struct departure *d);

static void give_up(struct departure *d, struct replica_manager *rm, const char *why)
{
    uint32_t doublings = d->failures < BACKOFF_MOST ? d->failures : BACKOFF_MOST;
    INVARIANT(!d->unsure || MUTANT(move_thaws_in_doubt)); /* MG2 */
    if (rm)
        export_thaw(rm);
    d->failures++;
    d->obstacle = why;
    d->next_freeze = now_of(d) + (d->timing.failover << doublings);
    enter(d, DEPARTURE_COPYING);
    d->options.say(d->options.ctx, why);
}

static void swapped(struct registry_change *change)
{
    struct departure *d = change->ctx;
    d->swapping = false;
    d->next_swap = now_of(d) + d->timing.retry;
    if (change->err == OK) {
        const struct migration next = d->swap.next;
        d->next_swap = 0;
        departure_update(d, &next, change->revision);
    } else if (d->phase != DEPARTURE_DECIDING || d->swap_attempt != d->attempt) {
        return;
    } else if ((change->err == ERR_REGISTRY && !d->unsure) || MUTANT(move_thaws_in_doubt)) {
        give_up(d, manager_of(d), "the registry could not be reached for the decision");
    } else {
        d->unsure = true; /* it stays frozen until the view or the record has changed */
    }
}

static enum move_state state_after(const struct departure *d, enum move_event event)
{
    return move_after(out_state(&d->record), d->record.purpose, event);
}

static void swap(struct departure *d, enum move_event event)
{
    INVARIANT(!d->swapping);
    d->swapping = true;
    d->swap_attempt = d->attempt;
    d->swap.change = (struct registry_change){.done = swapped, .ctx = d};
    d->swap.direction = MIGRATION_OUT;
    move_enter(&d->swap.next, state_after(d, event));
    d->swap.next.changed = (int64_t)d->options.env->ops->wall_ns(d->options.env);
    migration_swap(d->options.registry, &d->swap);
}

static void decide(struct departure *d)
{
    const struct export_point *point = &d->point;
    if (d->swapping || now_of(d) < d->next_swap)
        return;
    INVARIANT(d->attempt != 0 && point->revision != 0); /* MG1 */
    d->swap =
        (struct migration_swap){.revision = MUTANT(move_ignores_cancel) ? 0 : d->revision, /* MG3 */
                                .next = d->record,
                                .view = view_away(point->view.number + 1, point->view.lapse),
                                .view_revision = MUTANT(move_ignores_view) ? 0 : point->revision};
    d->swap.next.other.number = d->swap.view.number; /* MG5 */
    d->swap.next.stamp = point->stamp;
    d->swap.next.lapse = point->view.lapse;
    swap(d, EVENT_ALL_VOTED);
}

static void finish(struct departure *d)
{
    if (d->swapping || now_of(d) < d->next_swap)
        return;
    d->swap = (struct migration_swap){.revision = d->revision, .next = d->record};
    swap(d, EVENT_TARGET_SERVES);
}

/* --- after a forced promotion, or a rescue beside a promoted cell: SB5, SB6 --- */

/* This node's record may be late, and the volume back already. */
static void halt_before(struct replica_manager *rm, uint64_t view)
{
    struct rm_status status;
    rm_status(rm, &status);
    if (status.view.number < view && !MUTANT(promotion_unheeded))
        export_halt(rm);
}

/* The away view is far beyond any of this cell, so it replaces whichever is here.
 *
 * A standby that serves by this cell's decision, while the record still says that it copies, has
 * two explanations. If this node's record is late, the swap fails. Otherwise the whole cell was
 * restored to a time before the decision, and has gone on like a rescued one (SB7). Its stamps may
 * then be earlier than the report's, although the other cell lacks their records. */
static void concede(struct departure *d, const struct migration_packet *report)
{
    struct replica_manager *rm = manager_of(d);
    struct migration next = d->record;
    const bool may_be_late = out_state(&d->record) == OUT_COPYING && !report->forced;
    move_enter(&next, state_after(d, EVENT_TARGET_SERVES));
    INVARIANT(out_state(&next) == OUT_OVERRULED);
    next.other.number = report->view;
    next.stamp = may_be_late ? STAMP_ZERO : report->stamp;
    if (may_be_late)
        next.lapse = report->view + 1;
    const struct view away = view_away(migration_away_number(&next), 0);
    if (!may_be_late)
        enter(d, DEPARTURE_WAITING);
    if (!may_be_late && rm)
        halt_before(rm, away.number);
    if (d->swapping || now_of(d) < d->next_swap)
        return;
    d->swap = (struct migration_swap){.revision = d->revision, .next = next, .view = away};
    swap(d, EVENT_TARGET_SERVES);
}

/* Is this node's view later than the away view with which its record answers the promotion? */
static bool is_view_ahead(const struct departure *d, const struct replica_manager *rm,
                          const struct migration_packet *report)
{
    const struct migration *record = &d->record;
    const uint64_t away = migration_decided(record)          ? migration_away_number(record)
                          : out_state(record) == OUT_RESCUED ? view_beyond_unseen(record->lapse)
                                                             : report->view;
    struct rm_status status;
    rm_status(rm, &status);
    return status.view.number > away;
}

static bool has_returned(const struct departure *d)
{
    return migration_decided(&d->record) &&
           !migration_forwards(&d->record, d->options.incoming(d->options.ctx));
}

/* SB9 */
static void judge(struct departure *d)
{
    struct replica_manager *rm = manager_of(d);
    INVARIANT(d->unjudged.serving && out_state(&d->record) != OUT_CANCELLED);
    if (!rm || !is_view_ahead(d, rm, &d->unjudged)) {
        d->unjudged.serving = false;
    } else if (has_returned(d)) {
        d->unjudged.serving = false;
        export_thaw(rm);
    } else {
        export_halt(rm);
        d->options.env->ops->timer_start(d->options.env, &d->timer, STANDBY_NS);
    }
}

/* What any report of the present move changes, however it has come. */
static void heed(struct departure *d, const struct migration_packet *report)
{
    const enum move_state state = out_state(&d->record);
    const enum move_state next = report->serving ? state_after(d, EVENT_TARGET_SERVES) : MOVE_NONE;
    if (report->standby) /* SB6 */
        d->import_heard = now_of(d);
    if (report->standby && report->serving && state != OUT_CANCELLED &&
        (state != OUT_COPYING || report->forced)) {
        d->unjudged = *report;
        judge(d);
    }
    if (next == OUT_LEFT)
        finish(d);
    if (next != OUT_OVERRULED || !report->standby ||
        (state == OUT_RESCUED && MUTANT(rescue_outlasts_report)))
        return;
    if (state == OUT_COPYING && report->forced)
        d->promotion = *report; /* each step tries again */
    concede(d, report);
}

/* False: not yet. If the volume returns first, SB3 takes over. */
static bool preserve_diverged(struct departure *d)
{
    const struct replica_manager *rm = manager_of(d);
    struct rm_status status = {.whole = false};
    if (rm)
        rm_status(rm, &status);
    const uint64_t away = migration_away_number(&d->record);
    if (status.view.number != away)
        return status.view.number > away;
    return !status.whole || d->options.preserve(d->options.ctx, d->record.stamp);
}

/* --- the phases, at the primary --- */

/* Writers get half of what the slowest replica receives, so its backlog shrinks. A replica that
 * receives nothing holds nobody up. */
static void drain(struct departure *d, struct replica_manager *rm)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; i < d->record.count; i++) {
        const struct target *target = &d->targets[i];
        if (!is_close(d, target) && target->report.received - target->credited < least)
            least = target->report.received - target->credited;
    }
    for (uint32_t i = 0; i < d->record.count; i++) {
        struct target *target = &d->targets[i];
        target->credited = is_close(d, target) ? target->report.received : target->credited + least;
    }
    if (least)
        d->progressed = now_of(d);
    if (now_of(d) - d->progressed < d->timing.failover / 4)
        export_throttle(rm, least / 2);
    else
        export_unthrottle(rm);
}

static void copy(struct departure *d, struct replica_manager *rm)
{
    if (!wants_switch(d)) {
        d->failures = 0;
        d->obstacle = NULL;
    }
    bool copied = wants_switch(d) && all(d, has_copied), close = copied && all(d, is_close);
    if (close && now_of(d) >= d->next_freeze && !d->swapping &&
        (!d->options.may_switch || d->options.may_switch(d->options.ctx)) &&
        export_freeze(rm, d->record.other.cell)) {
        enter(d, DEPARTURE_FREEZING);
    } else if (copied && !close) {
        for (uint32_t i = 0; i < d->record.count && d->phase != DEPARTURE_DRAINING; i++)
            d->targets[i].credited = d->targets[i].report.received;
        enter(d, DEPARTURE_DRAINING);
        if (now_of(d) - d->since > d->timing.failover) /* they do not catch up by themselves */
            drain(d, rm);
    } else {
        enter(d, all(d, is_heard) ? DEPARTURE_COPYING : DEPARTURE_WAITING);
        export_unthrottle(rm);
    }
}

static void freeze(struct departure *d, struct replica_manager *rm, enum export_stage stage)
{
    if (stage == EXPORT_FROZEN && !d->attempt) {
        d->attempt = d->options.env->ops->random(d->options.env) | 1;
        d->since = now_of(d);
    }
    uint64_t waited = now_of(d) - d->since;
    if (!wants_switch(d)) /* SB4 */
        give_up(d, rm, "the promotion is no longer requested");
    else if (stage == EXPORT_BLOCKED)
        give_up(d, rm, "a transaction did not end in time");
    else if (stage == EXPORT_QUIESCING && waited > d->timing.failover)
        give_up(d, rm, "requests did not end in time");
    else if (stage == EXPORT_FROZEN && (all(d, has_voted) || MUTANT(move_without_votes)))
        enter(d, DEPARTURE_DECIDING);
    else if (stage == EXPORT_FROZEN && waited > d->timing.failover * 3 / 4)
        give_up(d, rm, "the new cell did not confirm the last changes in time");
}

/* Returns the primary's stage after the step. */
static enum export_stage advance(struct departure *d)
{
    struct replica_manager *rm = manager_of(d);
    INVARIANT(d->record.state == MIGRATION_COPYING);
    if (d->promotion.forced) {
        concede(d, &d->promotion);
        return EXPORT_UNABLE;
    }
    if (rm)
        export_open(rm, true);
    else /* the target would take this node for the primary that it once was */
        d->point.view = (struct view){.number = 0};
    enum export_stage stage = rm ? export_step(rm, &d->point) : EXPORT_UNABLE;
    if (stage == EXPORT_UNABLE || (stage == EXPORT_SERVING && d->phase >= DEPARTURE_FREEZING))
        enter(d, DEPARTURE_WAITING); /* MG1: the view has changed */
    if (stage == EXPORT_UNABLE)
        d->reported = d->watched = now_of(d);
    if (stage == EXPORT_SERVING)
        copy(d, rm);
    else if (d->phase == DEPARTURE_FREEZING)
        freeze(d, rm, stage);
    if (d->phase == DEPARTURE_DECIDING) {
        INVARIANT(stage == EXPORT_FROZEN); /* MG2 */
        decide(d);
    }
    return stage;
}

static void tick(struct env_timer *timer)
{
    step(OWNER(timer, struct departure, timer));
}

static void step(struct departure *d)
{
    struct env *env = d->options.env;
    if (d->unjudged.serving)
        judge(d);
    if (migration_decided(&d->record) && d->record.forced && !preserve_diverged(d))
        env->ops->timer_start(env, &d->timer, STANDBY_NS);
    if (d->record.state != MIGRATION_COPYING)
        return;
    advance(d);
    const uint64_t busy = d->timing.heartbeat ? d->timing.heartbeat / 8 : IDLE_NS;
    const bool rests = !wants_switch(d) && d->phase < DEPARTURE_DRAINING && !d->promotion.forced;
    env->ops->timer_start(env, &d->timer, rests ? STANDBY_NS : busy);
}

/* --- reports --- */

/* SB3. `buffer` holds the order's ancestry. */
static void order_timelines(struct departure *d, const struct migration_packet *report,
                            struct migration_packet *order, uint8_t buffer[ANCESTRY_BYTES])
{
    struct ancestry ancestry;
    export_ancestry(manager_of(d), &ancestry);
    order->timeline = ancestry.count ? ancestry.timelines[0].id : 0;
    if (order->timeline != report->timeline)
        order->ancestry = ancestry_encode(&ancestry, buffer);
}

static void order_copying(struct departure *d, const struct migration_packet *report,
                          struct migration_packet *order, struct message *message)
{
    order->standby = d->record.purpose == MIGRATION_STANDBY;
    note_report(d, report);
    enum export_stage stage = advance(d);
    if (d->point.view.number)
        message->migration.view = d->point.view;
    order->word = d->attempt                ? MIGRATION_ORDER_FREEZE
                  : stage == EXPORT_SERVING ? MIGRATION_ORDER_COPY
                                            : MIGRATION_ORDER_WAIT;
    order->attempt = d->attempt;
    order->stamp = d->point.stamp;
    order->live_bytes = order->standby ? d->point.live_bytes : 0;
    order->promotes = order->standby && stage != EXPORT_UNABLE && wants_switch(d);
    order->as_of = (int64_t)d->options.env->ops->wall_ns(d->options.env);
}

static void note_import(struct departure *d, const struct migration_import *import)
{
    d->import_heard = now_of(d);
    if (import->stage != IMPORT_COUNTED)
        return;
    if (import->left_bytes != d->import.left_bytes)
        d->import_progressed = d->import_heard;
    d->import = *import;
}

static void forget_import(struct departure *d)
{
    d->import = (struct migration_import){.stage = IMPORT_UNCOUNTED};
    d->import_heard = d->import_progressed = now_of(d);
}

struct departure_import departure_import(const struct departure *d)
{
    return (struct departure_import){d->import, now_of(d) - d->import_heard,
                                     now_of(d) - d->import_progressed};
}

/* A standby that has served, and reports that it copies, is late or was restored from images. */
static void order_decided(struct departure *d, const struct migration_packet *report,
                          struct migration_packet *order)
{
    const bool has_served =
        d->record.forced || (report->standby && out_state(&d->record) == OUT_LEFT);
    if (has_served && !report->serving) {
        order->word = MIGRATION_ORDER_WAIT; /* its own registry will tell it, or an administrator */
    } else if (!report->serving || out_state(&d->record) != OUT_LEFT) {
        order->word = MIGRATION_ORDER_SERVE;
        order->stamp = d->record.stamp;
        order->view = d->record.other.number;
        order->lapse = d->record.lapse;
        note_import(d, &report->import);
    }
}

void departure_deliver(struct departure *d, uint32_t from, const struct message *message)
{
    struct migration_packet report;
    uint8_t ancestry[ANCESTRY_BYTES];
    if (migration_packet_decode(message->payload, &report) != OK ||
        report.word != MIGRATION_REPORT || report.ticket > d->record.ticket)
        return;
    struct message answer = {.number = 0};
    struct migration_packet order = {
        .word = MIGRATION_ORDER_OVER, .ticket = report.ticket, .serial = report.serial};
    /* A later move began only after this one was cancelled, or the volume had come back. */
    const bool current = report.ticket == d->record.ticket;
    const enum move_state state = current ? out_state(&d->record) : OUT_CANCELLED;
    const bool promoted = report.standby && report.serving;
    memcpy(answer.volume, d->record.other.subject, sizeof answer.volume);
    if (current)
        heed(d, &report);
    if (state == OUT_COPYING)
        order_copying(d, &report, &order, &answer);
    else if (state == OUT_RESCUED && promoted && !MUTANT(rescue_outlasts_report))
        order.word = MIGRATION_ORDER_WAIT;
    else if (state == OUT_RESCUED || state == OUT_CANCELLED)
        order.taken_back = promoted || (current && report.import.stage != IMPORT_NONE);
    else
        order_decided(d, &report, &order);
    if (order.standby && order.word == MIGRATION_ORDER_COPY)
        order_timelines(d, &report, &order, ancestry);
    migration_packet_send(d->options.net, from, &answer, &order);
}

void departure_hear_promotion(struct departure *d, uint64_t serial,
                              const struct migration_packet *report)
{
    INVARIANT(report->standby && report->serving && report->view);
    if (serial == d->record.serial)
        heed(d, report);
}

/* --- life --- */

void departure_update(struct departure *d, const struct migration *record, uint64_t revision)
{
    if (revision <= d->revision)
        return;
    struct replica_manager *rm = manager_of(d);
    bool same = record->ticket == d->record.ticket;
    INVARIANT(!same || record->state > d->record.state || record->purpose != d->record.purpose ||
              record->lapse > record->other.number || MUTANT(move_ignores_cancel)); /* MG3, SB7 */
    if (rm && same && record->state == MIGRATION_CANCELLED)
        export_thaw(rm);
    else if (rm && same && record->forced && migration_decided(record))
        halt_before(rm, migration_away_number(record));
    else if (rm && !same)
        export_abandon(rm); /* MG2: this node has missed how the move before ended */
    if (rm)
        export_open(rm, record->state == MIGRATION_COPYING);
    if (!same) {
        memset(d->targets, 0, sizeof d->targets);
        d->failures = 0;
        d->next_freeze = 0;
        d->obstacle = NULL;
    }
    d->record = *record;
    d->revision = revision;
    d->promotion.forced = false;
    d->reported = d->watched = now_of(d);
    forget_import(d);
    enter(d, DEPARTURE_WAITING);
    const struct migration_packet unjudged = d->unjudged;
    if (!same || record->state == MIGRATION_CANCELLED)
        d->unjudged.serving = false;
    if (same && unjudged.serving && out_state(record) == OUT_RESCUED)
        heed(d, &unjudged); /* SB9: it came after the rescue */
    d->options.env->ops->timer_start(d->options.env, &d->timer, 0);
}

struct departure *departure_new(const struct departure_options *options,
                                const struct migration *record, uint64_t revision)
{
    struct departure *d = zalloc(sizeof *d);
    INVARIANT(revision != 0);
    d->options = *options;
    d->record = *record;
    d->revision = revision;
    d->timer.fire = tick;
    d->reported = d->watched = now_of(d);
    forget_import(d);
    options->env->ops->timer_start(options->env, &d->timer, 0);
    return d;
}

void departure_free(struct departure *d)
{
    if (!d)
        return;
    d->options.env->ops->timer_stop(d->options.env, &d->timer);
    d->options.registry->ops->forget(d->options.registry, d);
    free(d);
}

const struct migration *departure_record(const struct departure *d)
{
    return &d->record;
}

void departure_progress(const struct departure *d, struct departure_progress *out)
{
    *out =
        (struct departure_progress){.phase = d->phase,
                                    .frozen = d->attempt != 0,
                                    .bytes = d->point.live_bytes,
                                    .live_bytes = d->point.live_bytes,
                                    .failures = d->failures,
                                    .obstacle = d->obstacle,
                                    .switches = wants_switch(d) || d->phase >= DEPARTURE_FREEZING,
                                    .silent_ns = now_of(d) - d->reported};
    for (uint32_t i = 0; i < d->record.count; i++) {
        const struct target *target = &d->targets[i];
        out->heard += is_heard(d, target);
        out->whole += is_heard(d, target) && target->report.as_of;
        const uint64_t since = target->had_point > d->watched ? target->had_point : d->watched;
        if (now_of(d) - since > out->lacking_ns)
            out->lacking_ns = now_of(d) - since;
        out->received += target->report.received;
        if (target->report.as_of > out->as_of)
            out->as_of = target->report.as_of;
        if (target->report.live_bytes < out->bytes)
            out->bytes = target->report.live_bytes;
        if (is_heard(d, target) && target->report.full)
            out->obstacle = "a disk in the new cell is full";
    }
    if (d->unsure)
        out->obstacle =
            "the registry has not confirmed the decision, and the volume is not served meanwhile";
}
