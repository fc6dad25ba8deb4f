/* SPDX-License-Identifier: MIT
 *
 * clock.c: see clock.h.
 */
#include "node/cell/machines/clock.h"

#include <stdlib.h>
#include <string.h>

#include "core/membership/cell_time.h"
#include "io/json.h"
#include "io/os/clock.h"
#include "io/uv/wall.h"
#include "io/whole_file.h"
#include "node/cell/access/access.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/machines/clock_file.h"

#define START_NS      (3 * CELL_TIME_SECOND) /* for the first answers */
#define START_TICK_NS (CELL_TIME_SECOND / 10)
#define POLL_NS       (30 * CELL_TIME_SECOND)
#define DOUBT_POLL_NS (2 * CELL_TIME_SECOND)
#define SAVE_NS       (600 * CELL_TIME_SECOND)
#define ANSWER_MS     2000u /* bounds the error of a sample */
#define UNDATED_MAX   1024u

struct peer_clock {
    struct cell *cell;
    uint32_t node;
    bool asking;
    int64_t asked_ns, heard_ns, epoch;
};

struct cell_clock {
    struct cell *cell;
    struct env_timer timer;
    struct cell_time time;
    struct peer_clock peers[CELL_NODES_MAX]; /* as cell->catalog->nodes */
    json_t *undated;                         /* [{"volume", "from", "to"}] */
    json_t *checked; /* by UUID: the volumes whose timestamps were checked since the last jump */
    char path[HOME_PATH_MAX + 16];
    struct env_job job;
    char *saving;    /* the job's text; NULL: it does not run */
    int64_t save_ns; /* when the file is due */
};

static int64_t mono(const struct cell *cell)
{
    return (int64_t)cell_now(cell);
}

static int64_t system_ns(void)
{
    return (int64_t)clock_ns(CLOCK_REALTIME);
}

/* --- clock.json; without it, the first time that is chosen counts as settled --- */

static void load(struct cell_clock *clock)
{
    char *text = whole_file_read(clock->path, NULL);
    clock->undated = clock_file_decode(bytes_from(text ? text : ""), &clock->time);
    free(text);
}

/* After a failure the older file stays, which only delays expiry. */
static void write_file(struct env_job *job)
{
    const struct cell_clock *clock = OWNER(job, struct cell_clock, job);
    struct store_error error;
    (void)whole_file_write(clock->path, bytes_from(clock->saving), 0600, &error);
}

static void written(struct env_job *job)
{
    struct cell_clock *clock = OWNER(job, struct cell_clock, job);
    free(clock->saving);
    clock->saving = NULL;
}

static void save(struct cell_clock *clock)
{
    struct env *env = clock->cell->env;
    INVARIANT(!clock->saving);
    clock->save_ns = mono(clock->cell) + SAVE_NS;
    clock->saving = clock_file_encode(&clock->time, clock->undated);
    clock->job = (struct env_job){.run = write_file, .done = written};
    env->ops->submit(env, &clock->job);
}

/* --- undated periods --- */

/* The time of the replica's last timestamp, if that is in the future; else 0. */
static int64_t future_stamp(const struct cell *cell, struct store *store)
{
    int64_t last = store ? (int64_t)stamp_wall_ns(store_last_stamp(store)) : 0;
    return last > cell_wall(cell) + 2 * CELL_TIME_TOLERANCE ? last : 0;
}

static json_t *periods_of(const struct cell_clock *clock, const char *uuid)
{
    json_t *periods = json_array();
    for (size_t i = 0; i < json_array_size(clock->undated); i++) {
        json_t *period = json_array_get(clock->undated, i);
        const char *volume = json_get_string(period, "volume");
        if (volume && strcmp(volume, uuid) == 0)
            json_array_append(periods, period);
    }
    return periods;
}

/* The volume's periods. One that no jump explains is not stored: this clock may be the one that is
 * behind. */
static json_t *check_stamps(struct cell_clock *clock, const struct cell_volume *volume)
{
    char uuid[33];
    record_uuid_print(volume->record.identity.uuid, uuid);
    json_t *periods = periods_of(clock, uuid);
    const json_t *newest = json_array_get(periods, json_array_size(periods) - 1);
    int64_t future = future_stamp(clock->cell, host_store(volume));
    if (future <= clock_time_in(newest, "to"))
        return periods;
    int64_t from = future > clock->time.last ? cell_time_before_jump(&clock->time, future) : 0;
    json_t *period = clock_period_json(from, future + CELL_TIME_TOLERANCE);
    if (from) {
        journal_error("volume %s: a wrong clock has left timestamps in the future; until then, "
                      "--at takes snapshots only",
                      volume->record.name);
        json_object_set_new(period, "volume", json_string(uuid));
        if (json_array_size(clock->undated) >= UNDATED_MAX)
            json_array_remove(clock->undated, 0);
        json_array_append(clock->undated, period);
        clock->save_ns = 0;
    }
    json_array_append_new(periods, period);
    return periods;
}

static void check_volumes(struct cell_clock *clock)
{
    char uuid[33];
    for (const struct cell_volume *v = clock->cell->catalog->volumes; v; v = v->next) {
        if (!v->host)
            continue;
        record_uuid_print(v->record.identity.uuid, uuid);
        if (json_object_get(clock->checked, uuid) || !host_store(v))
            continue;
        json_object_set_new(clock->checked, uuid, json_true());
        json_decref(check_stamps(clock, v));
    }
    if (json_object_size(clock->checked) > CELL_VOLUMES_MAX)
        json_object_clear(clock->checked);
}

void request_volume_undated(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct cell_volume *volume = volume_to_mount(cell, json_get_string(ask->json, "volume"));
    if (!volume || !access_shows(ask, volume))
        volume = ask_volume(ask);
    if (!volume)
        return;
    uint32_t primary = volume->view.primary;
    bool here = primary == cell->file.node || (volume->host && contract_is_lazy(&volume->contract));
    if (!here && node_alive(cell, primary) && !json_object_get(ask->json, "forwarded"))
        ask_forward(ask, primary, CELL_ANSWER_MS);
    else
        ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "periods",
                                  check_stamps(cell->machines.clock, volume)));
}

/* --- the other nodes' clocks --- */

void request_clock(struct ask *ask)
{
    ask_finish(ask, json_pack("{s:b, s:I}", "ok", 1, "system_ns", (json_int_t)system_ns()));
}

static void answered(void *ctx, enum err err, json_t *answer)
{
    struct peer_clock *peer = ctx;
    int64_t now = mono(peer->cell), round_trip = now - peer->asked_ns;
    INVARIANT(peer->asking);
    peer->asking = false;
    if (err != OK || !clock_time_in(answer, "system_ns") ||
        round_trip > (int64_t)(ANSWER_MS * CELL_MS))
        return;
    peer->heard_ns = now;
    peer->epoch = clock_time_in(answer, "system_ns") - (now - round_trip / 2);
}

static void poll_peers(struct cell_clock *clock)
{
    struct cell *cell = clock->cell;
    int64_t now = mono(cell);
    int64_t interval = !clock->time.mono                     ? 0
                       : clock->time.verdict == CLOCK_AGREED ? POLL_NS
                                                             : DOUBT_POLL_NS;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        struct peer_clock *peer = &clock->peers[i];
        uint32_t node = cell->catalog->nodes[i].record.number;
        if (node == cell->file.node || peer->asking)
            continue;
        if (peer->node != node)
            *peer = (struct peer_clock){.cell = cell, .node = node};
        else if (now - peer->asked_ns < interval)
            continue;
        peer->asking = true;
        peer->asked_ns = now;
        call_node(cell, node,
                  &(struct call_options){.json = json_pack("{s:s}", "request", "clock"),
                                         .timeout_ms = ANSWER_MS,
                                         .done = answered,
                                         .ctx = peer});
    }
}

/* Samples last for an hour: a clock that jumps far ahead takes the others' certificates for
 * expired, and the node hears them no more. */
static void vote(struct cell_clock *clock, int64_t now)
{
    const struct cell *cell = clock->cell;
    int64_t epochs[CELL_NODES_MAX + 1] = {system_ns() - now};
    uint32_t count = 1, nodes = 1;
    enum clock_verdict before = clock->time.verdict;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct peer_clock *peer = &clock->peers[i];
        uint32_t node = cell->catalog->nodes[i].record.number;
        nodes += node != cell->file.node;
        if (peer->node == node && peer->heard_ns && now - peer->heard_ns < CELL_TIME_HOUR)
            epochs[count++] = peer->epoch;
    }
    cell_time_vote(&clock->time, now, epochs, count, nodes);
    if (clock->time.verdict == CLOCK_OUTVOTED && before != CLOCK_OUTVOTED)
        journal_error("this machine's clock is wrong by %+lld s; the node uses the cell's time",
                      (long long)((epochs[0] - clock->time.epoch) / CELL_TIME_SECOND));
}

/* --- the time in use --- */

static void tick(struct env_timer *timer)
{
    struct cell_clock *clock = OWNER(timer, struct cell_clock, timer);
    struct cell *cell = clock->cell;
    struct cell_time *time = &clock->time;
    int64_t now = mono(cell);
    bool was_pending = cell_clock_pending(cell);
    vote(clock, now);
    bool undecided = time->verdict == CLOCK_UNCONFIRMED || time->verdict == CLOCK_DISPUTED;
    bool starting = !time->mono && undecided && now - (int64_t)cell->started_ns < START_NS;
    if (!starting && cell_time_advance(time, now)) {
        json_object_clear(clock->checked);
        clock->save_ns = 0;
    }
    wall_steer(time->epoch, time->settled - now + (starting ? CELL_TIME_HOUR : 0));
    poll_peers(clock);
    cell->env->ops->timer_start(cell->env, timer, starting ? START_TICK_NS : CELL_TIME_SECOND);
    if (starting)
        return;
    if (was_pending && cell->hosts.first)
        hosts_tidy(cell); /* opens them */
    check_volumes(clock);
    if (now >= clock->save_ns && !clock->saving)
        save(clock);
}

void cell_clock_begin(struct cell *cell)
{
    INVARIANT(!cell->machines.clock && !cell->hosts.first);
    struct cell_clock *clock = cell->machines.clock = zalloc(sizeof *clock);
    clock->cell = cell;
    clock->checked = json_object();
    clock->timer.fire = tick;
    snprintf(clock->path, sizeof clock->path, "%s/clock.json", cell->home.path);
    load(clock);
    tick(&clock->timer);
}

void cell_clock_end(struct cell *cell)
{
    struct cell_clock *clock = cell->machines.clock;
    cell->env->ops->timer_stop(cell->env, &clock->timer);
    if (clock->saving || !clock->time.mono)
        return;
    cell_time_advance(&clock->time, mono(cell));
    clock->saving = clock_file_encode(&clock->time, clock->undated);
    write_file(&clock->job); /* the process would not wait for a job */
    written(&clock->job);
}

bool cell_clock_pending(const struct cell *cell)
{
    const struct cell_time *time = &cell->machines.clock->time;
    return !time->mono && time->last && llabs(system_ns() - time->last) > SAVE_NS;
}

int64_t cell_clock_earliest(const struct cell *cell)
{
    return (int64_t)env_expiry_ns(cell->env);
}

int64_t cell_clock_latest(const struct cell *cell)
{
    int64_t now = cell_wall(cell), settled = cell->machines.clock->time.settled;
    return now > settled ? now : settled;
}

struct clock_report cell_clock_report(const struct cell *cell)
{
    static const enum clock_word states[] = {[CLOCK_UNCONFIRMED] = TIME_UNCONFIRMED,
                                             [CLOCK_ALONE] = TIME_ALONE,
                                             [CLOCK_AGREED] = TIME_AGREED,
                                             [CLOCK_OUTVOTED] = TIME_OUTVOTED,
                                             [CLOCK_DISPUTED] = TIME_DISPUTED};
    const struct cell_time *time = &cell->machines.clock->time;
    int64_t own = system_ns(), lag = time->last > time->settled ? time->last - time->settled : 0;
    return (struct clock_report){.known = true,
                                 .state.is = states[time->verdict],
                                 .system_ms = offset_of(own / 1000000),
                                 .skew_ms = offset_of((own - cell_wall(cell)) / 1000000),
                                 .expiry_lag_s = count_of((uint64_t)(lag / CELL_TIME_SECOND))};
}
