/* SPDX-License-Identifier: MIT
 *
 * guard.c: see guard.h.
 */
#include "node/cell/volumes/guard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/hex.h"
#include "core/cell/edit.h"
#include "core/membership/away.h"
#include "core/replica/group.h"
#include "core/replica/succession.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/registry/manager.h"
#include "node/cell/volumes/clone.h"
#include "node/cell/volumes/loop.h"
#include "node/cell/volumes/trusted.h"
#include "node/cell/volumes/unregistered.h"
#include "node/quarantine.h"

#define AHEAD_TICKS    2u  /* the watch of the registry may lag */
#define RESTART_TICKS  10u /* another replica may yet correct the registry */
#define POLL_TICKS     5u
#define OUTVOTED_POLLS 3u /* after a power cut the others catch up sooner */
#define WIPED_TICKS    5u /* the others usually answer sooner */
#define AGAIN_NS       (200 * CELL_MS)
#define SLOWLY_NS      (10000 * CELL_MS)

enum concern { CONCERN_OVERWRITE, CONCERN_REMOVAL, CONCERN_AHEAD, CONCERN_OUTVOTED };

struct guard {
    struct host *host;
    enum { GUARD_IDLE, GUARD_ASKING, GUARD_CORRECTING, GUARD_PRESERVING } state;
    enum concern concern;
    bool outdated; /* the store was closed or opened since the work began */
    uint64_t next_ns;
    uint32_t ahead_ticks, poll_ticks, outvoted_polls, wiped_ticks;
    struct stamp last; /* of the store, when the work began */
    bool permits;      /* that state may be overwritten */
    enum replica_fate fate;
    struct env_timer timer;
    /* ASKING */
    struct succession *succession;
    struct question {
        struct guard *guard;
        uint32_t node;
    } questions[2 * GROUP_MAX];
    uint32_t waits;
    /* CORRECTING */
    struct edit edit;
    uint64_t view_revision;
    struct view next;
    /* PRESERVING; the job reads nothing else */
    struct env_job job;
    struct record_volume record;
    char clone[QUARANTINE_PATH_MAX];
    uint64_t checkpoints;
    enum err err;
    struct store_error error;
};

static void pause_for(struct guard *guard, uint64_t ns)
{
    guard->state = GUARD_IDLE;
    guard->next_ns = cell_now(guard->host->cell) + ns;
}

static bool has_views(const struct cell_volume *volume)
{
    return !contract_is_lazy(&volume->contract) && !trusts_nobody(volume);
}

/* GU1. A gossip replica asks when it is frozen: its records change no file any more. */
static bool is_unchanged(const struct guard *guard)
{
    const struct host *host = guard->host;
    return !guard->outdated && host->state == HOST_OPEN &&
           (contract_is_lazy(&host->contract) ||
            stamp_equal(guard->last, store_last_stamp(host->store)));
}

/* --- preserving --- */

static void file_clone(struct env_job *job)
{
    struct guard *guard = OWNER(job, struct guard, job);
    const struct quarantine_item item = {QUARANTINE_REPLICA, guard->record.identity.uuid,
                                         guard->record.name,
                                         "it may have changes that the other replicas lack", false};
    if (guard->err == OK)
        guard->err =
            quarantine_put(guard->host->cell->home.path, &item, guard->clone, "", &guard->error);
    if (guard->err != OK)
        quarantine_erase(guard->clone, ERASE_UNFINISHED);
}

static void clone_filed(struct env_job *job)
{
    struct guard *guard = OWNER(job, struct guard, job);
    struct host *host = guard->host;
    INVARIANT(guard->state == GUARD_PRESERVING);
    guard->permits = guard->err == OK;
    pause_for(guard, guard->err == OK || guard->err == ERR_AGAIN ? AGAIN_NS : SLOWLY_NS);
    if (guard->err == OK) {
        host->trouble[0] = '\0';
        journal_error("volume %s: this replica may have changes that the others lack. It is "
                      "repaired, and its former state is kept; see: pactfs quarantine list",
                      guard->record.name);
    } else if (guard->err != ERR_AGAIN) {
        snprintf(host->trouble, sizeof host->trouble,
                 "the replica is not repaired until its former state is in quarantine: %.400s",
                 guard->error.text);
        journal_error("volume %s: %s", guard->record.name, host->trouble);
    }
}

static void make_clone(struct env_job *job)
{
    struct guard *guard = OWNER(job, struct guard, job);
    quarantine_erase(guard->clone, ERASE_UNFINISHED);
    guard->err = replica_clone(guard->host->dir, guard->clone, &guard->error);
}

static void clone_made(struct env_job *job)
{
    struct guard *guard = OWNER(job, struct guard, job);
    struct env *env = guard->host->cell->env;
    struct store_status status = {.checkpointing = true};
    host_recall(guard->host);
    if (is_unchanged(guard))
        store_status(guard->host->store, &status);
    if (status.checkpointing || status.checkpoints != guard->checkpoints)
        guard->err = ERR_AGAIN;
    guard->job = (struct env_job){.run = file_clone, .done = clone_filed};
    env->ops->submit(env, &guard->job);
}

static void preserve(struct guard *guard)
{
    struct host *host = guard->host;
    struct store_status status;
    INVARIANT(is_unchanged(guard));
    store_status(host->store, &status);
    if (status.checkpointing || status.pending_bytes)
        return; /* the replica manager asks again */
    guard->state = GUARD_PRESERVING;
    guard->checkpoints = status.checkpoints;
    guard->record = host->volume->record;
    guard->job = (struct env_job){.run = make_clone, .done = clone_made};
    host->cell->env->ops->submit(host->cell->env, &guard->job);
}

/* --- correcting the registry --- */

static enum err correction_make(struct edit *edit)
{
    const struct guard *guard = OWNER(edit, struct guard, edit);
    const struct cell_volume *volume = guard->host->volume;
    struct record_volume record = volume->record;
    char key[REGISTRY_KEY_MAX + 1];
    if (!volume->revision || record.deleted || volume->view_revision != guard->view_revision ||
        volume->view.number >= guard->next.number)
        return ERR_CONFLICT;
    for (uint32_t i = 0; i < guard->next.count && record.replica_count < GROUP_MAX; i++)
        if (!volume_names(volume, guard->next.members[i]))
            record.replicas[record.replica_count++] = guard->next.members[i];
    edit_expect(edit, record_key_uuid(key, "volume", record.identity.uuid), volume->revision);
    if (record.replica_count != volume->record.replica_count)
        edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    edit_expect(edit, record_key_uuid(key, "view", record.identity.uuid), guard->view_revision);
    edit_put(edit, key, record_encode_view(&guard->next, &edit->arena)); /* GU3 */
    return OK;
}

static void corrected(struct edit *edit, enum err err)
{
    struct guard *guard = OWNER(edit, struct guard, edit);
    char text[256];
    INVARIANT(guard->state == GUARD_CORRECTING);
    if (err == OK)
        journal("volume %s: this replica was ahead of the registry, which now has %s",
                guard->host->volume->record.name, view_print(&guard->next, text, sizeof text));
    pause_for(guard, AGAIN_NS);
}

static void correct(struct guard *guard)
{
    INVARIANT(guard->state == GUARD_IDLE && view_sound(&guard->next));
    guard->state = GUARD_CORRECTING;
    guard->edit = (struct edit){.plane = &guard->host->cell->plane,
                                .cell = guard->host->cell,
                                .make = correction_make,
                                .done = corrected};
    edit_begin(&guard->edit);
}

/* --- the verdict --- */

/* PBFT believes no single replica, so the others cannot take back from it what they have lost. */
static void note_outvoted(struct guard *guard, bool outvoted)
{
    struct host *host = guard->host;
    if (!outvoted && guard->outvoted_polls >= OUTVOTED_POLLS)
        host->trouble[0] = '\0';
    guard->outvoted_polls = outvoted ? guard->outvoted_polls + 1 : 0;
    if (guard->outvoted_polls != OUTVOTED_POLLS)
        return;
    snprintf(host->trouble, sizeof host->trouble,
             "the replica on %s has changes that most others have lost; stop that node, and copy "
             "the files out with pactfs salvage",
             host->cell->file.self);
    journal_error("volume %s: %s", host->volume->record.name, host->trouble);
}

static enum succession_verdict judge(struct guard *guard)
{
    const struct succession *s = guard->succession;
    const struct host *host = guard->host;
    bool removal = guard->concern == CONCERN_REMOVAL;
    if (guard->outdated || host->cell->stopping ||
        (guard->concern == CONCERN_OVERWRITE && !is_unchanged(guard)))
        return SUCCESSION_WAIT;
    if (guard->concern == CONCERN_OUTVOTED) {
        note_outvoted(guard, succession_is_outvoted(s));
        return SUCCESSION_WAIT;
    }
    if (guard->concern == CONCERN_AHEAD)
        return lineage_is_ahead(s->own, &s->view) ? succession_ahead(s, &guard->next)
                                                  : SUCCESSION_WAIT;
    if (removal && host->contents == CONTENTS_UNKNOWN)
        return SUCCESSION_PRESERVE;
    /* A gossip replica is closed only when it has sent all its changes. */
    if (removal && (host->contents == CONTENTS_PARTIAL || contract_is_lazy(&host->contract)))
        return s->count ? SUCCESSION_REDUNDANT : SUCCESSION_WAIT;
    return has_views(host->volume) ? succession_superseded(s, &guard->next)
                                   : succession_without_views(s);
}

static void conclude(struct guard *guard)
{
    const struct host *host = guard->host;
    INVARIANT(guard->state == GUARD_ASKING);
    host_recall(guard->host);
    enum succession_verdict verdict = judge(guard);
    bool registered = guard->succession->view.number == host->volume->view.number; /* GU3 */
    bool due = cell_now(host->cell) - host->unwanted_ns > (uint64_t)CELL_LEFT_S * (1000 * CELL_MS);
    free(guard->succession);
    guard->succession = NULL;
    pause_for(guard, guard->concern == CONCERN_REMOVAL ? SLOWLY_NS : AGAIN_NS);
    if (verdict == SUCCESSION_NEW_VIEW && registered)
        correct(guard);
    else if (guard->concern == CONCERN_OVERWRITE && verdict == SUCCESSION_PRESERVE)
        preserve(guard);
    else if (guard->concern == CONCERN_OVERWRITE)
        guard->permits = verdict == SUCCESSION_REDUNDANT;
    else if (due && verdict == SUCCESSION_REDUNDANT)
        guard->fate = REPLICA_REDUNDANT;
    else if (due && verdict == SUCCESSION_PRESERVE)
        guard->fate = REPLICA_SUPERSEDED;
    if (guard->permits) /* an earlier failure to preserve it no longer matters */
        guard->host->trouble[0] = '\0';
}

/* --- asking --- */

void request_replica_lineage(struct ask *ask)
{
    uint8_t bytes[LINEAGE_BYTES];
    char text[2 * LINEAGE_BYTES + 1];
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (!host_manager(volume) || host_contents(volume->host) != CONTENTS_WHOLE) {
        ask_finish(ask, json_pack("{s:b, s:b}", "ok", 1, "whole", 0));
        return;
    }
    struct bytes encoded = lineage_encode(&volume->host->lineage, bytes);
    ask_finish(ask, json_pack("{s:b, s:b, s:s}", "ok", 1, "whole", 1, "lineage",
                              hex_print(encoded.data, encoded.len, text)));
}

static void answered(void *ctx, enum err err, json_t *answer)
{
    const struct question *question = ctx;
    struct succession *s = question->guard->succession;
    if (err == OK && (json_get_true(answer, "whole") || refusal_is_unknown(answer))) {
        uint8_t bytes[LINEAGE_BYTES];
        const char *text = json_get_string(answer, "lineage");
        size_t len = text ? strlen(text) / 2 : 0;
        struct succession_peer *peer = &s->peers[s->count++];
        peer->node = question->node;
        if (len && len <= sizeof bytes && hex_read(text, bytes, len))
            lineage_decode((struct bytes){bytes, len}, &peer->lineage);
    }
    if (--question->guard->waits == 0)
        conclude(question->guard);
}

static void ask_replica(struct guard *guard, uint32_t node)
{
    struct cell *cell = guard->host->cell;
    char uuid[33];
    bool dead = cell->catalog->known && !node_alive(cell, node);
    if (node == cell->file.node || (dead && !view_has(&guard->succession->view, node)))
        return;
    INVARIANT(guard->waits < 2 * GROUP_MAX);
    struct question *question = &guard->questions[guard->waits++];
    *question = (struct question){guard, node};
    record_uuid_print(guard->host->volume->record.identity.uuid, uuid);
    call_node(cell, node,
              &(struct call_options){
                  .json = json_pack("{s:s, s:s}", "request", "replica-lineage", "volume", uuid),
                  .timeout_ms = dead ? CELL_ANSWER_MS / 5 : CELL_ANSWER_MS,
                  .done = answered,
                  .ctx = question});
}

static void ask_replicas(struct env_timer *timer)
{
    struct guard *guard = OWNER(timer, struct guard, timer);
    struct host *host = guard->host;
    const struct cell_volume *volume = host->volume;
    struct rm_status status = {.view = volume->view};
    struct succession *s = guard->succession = zalloc(sizeof *s);
    if (guard->concern == CONCERN_OVERWRITE && host_manager(volume))
        rm_status(host->manager, &status);
    guard->view_revision = volume->view_revision;
    s->self = host->cell->file.node;
    s->own = &host->lineage;
    s->view = status.view;
    s->writable =
        contract_traits(&volume->contract)->quorum || s->view.count >= volume->contract.least;
    for (uint32_t i = 0; i < s->view.count && !host->cell->stopping; i++)
        ask_replica(guard, s->view.members[i]);
    for (uint32_t i = 0; i < volume->record.replica_count && !host->cell->stopping; i++)
        if (!view_has(&s->view, volume->record.replicas[i]))
            ask_replica(guard, volume->record.replicas[i]);
    if (guard->waits == 0)
        conclude(guard);
}

static bool may_begin(const struct guard *guard)
{
    return !guard_busy(guard) && cell_now(guard->host->cell) >= guard->next_ns;
}

static void begin(struct guard *guard, enum concern concern)
{
    struct host *host = guard->host;
    if (!may_begin(guard))
        return;
    guard->concern = concern;
    guard->outdated = guard->permits = false;
    if (concern == CONCERN_OVERWRITE)
        guard->last = store_last_stamp(host->store);
    if (concern == CONCERN_OVERWRITE && contract_is_lazy(&host->contract)) {
        preserve(guard); /* there, no state transfer over a whole store is routine */
        return;
    }
    guard->state = GUARD_ASKING;
    host->cell->env->ops->timer_start(host->cell->env, &guard->timer, 0);
}

bool guard_may_overwrite(struct guard *guard)
{
    if (guard->permits && is_unchanged(guard))
        return true;
    if (guard->host->state == HOST_OPEN)
        begin(guard, CONCERN_OVERWRITE);
    return false;
}

/* --- watching the registry --- */

/* True: the replica knows a view that the registry lacks. */
static bool watch_view(struct guard *guard)
{
    struct host *host = guard->host;
    const struct cell_volume *volume = host->volume;
    struct rm_status status = {.leads = false};
    bool votes = contract_traits(&volume->contract)->quorum;
    if (host->state == HOST_OPEN)
        rm_status(host->manager, &status);
    bool ahead = !votes && lineage_is_ahead(&host->lineage, &volume->view);
    bool heard_more = status.view.number > volume->view.number;
    guard->ahead_ticks = ahead || heard_more ? guard->ahead_ticks + 1 : 0;
    if (guard->ahead_ticks < AHEAD_TICKS || !may_begin(guard))
        return ahead;
    if (ahead) {
        begin(guard, CONCERN_AHEAD);
    } else if (votes && status.writes && status.view.lapse >= volume->view.lapse) {
        guard->next = status.view; /* an election needs no judge */
        guard->view_revision = volume->view_revision;
        correct(guard);
    } else if (!votes && guard->ahead_ticks % RESTART_TICKS == 0) {
        host->restart = true; /* it forgets the view, of which it was no member */
        host->restart_ns = 0;
    }
    return ahead;
}

/* BA7 of core/replica/pbft/private.h */
static void watch_wiped(struct guard *guard)
{
    struct host *host = guard->host;
    struct rm_status status;
    rm_status(host->manager, &status);
    bool wiped = strcmp(status.part, "wiped") == 0;
    if (!wiped && guard->wiped_ticks >= WIPED_TICKS)
        host->trouble[0] = '\0';
    guard->wiped_ticks = wiped ? guard->wiped_ticks + 1 : 0;
    if (guard->wiped_ticks != WIPED_TICKS)
        return;
    snprintf(host->trouble, sizeof host->trouble,
             "the replica on %s was wiped, and too few others have the data; start them, or copy "
             "the files out of a remaining one with pactfs salvage",
             host->cell->file.self);
    journal_error("volume %s: %s", host->volume->record.name, host->trouble);
}

static bool is_replaced(const struct host *host)
{
    const struct cell_volume *volume = host->volume;
    uint32_t self = host->cell->file.node;
    return host->state == HOST_CLOSED && !volume_names(volume, self) && volume->view.number &&
           !view_has(&volume->view, self);
}

enum replica_fate guard_tick(struct guard *guard)
{
    struct host *host = guard->host;
    const struct cell_volume *volume = host->volume;
    enum replica_fate fate = guard->fate;
    guard->fate = REPLICA_STAYS; /* GU2: evidence does not keep */
    if (trusts_nobody(volume) && host->state == HOST_OPEN)
        watch_wiped(guard);
    if (trusts_nobody(volume) && host->state == HOST_OPEN &&
        ++guard->poll_ticks % POLL_TICKS == 0 && host_contents(host) == CONTENTS_WHOLE)
        begin(guard, CONCERN_OUTVOTED);
    if (!host->cell->catalog->known || registry_trouble(host->cell)[0])
        return REPLICA_STAYS;
    if (volume->gone)
        return volume->record.deleted ? REPLICA_PURGED : unregistered_tick(host);
    if (!volume->revision || !volume->sound || volume->record.deleted ||
        view_is_away(&volume->view) || (has_views(volume) && watch_view(guard)) ||
        !is_replaced(host))
        return REPLICA_STAYS;
    if (fate == REPLICA_STAYS)
        begin(guard, CONCERN_REMOVAL);
    return fate;
}

/* --- beginning and end --- */

struct guard *guard_new(struct host *host)
{
    struct guard *guard = zalloc(sizeof *guard);
    guard->host = host;
    guard->timer.fire = ask_replicas;
    snprintf(guard->clone, sizeof guard->clone, "%s/clone.new", host->dir);
    return guard;
}

void guard_reset(struct guard *guard)
{
    guard->outdated = true;
    guard->next_ns = guard->outvoted_polls = guard->wiped_ticks = 0;
    guard->fate = REPLICA_STAYS;
}

bool guard_busy(const struct guard *guard)
{
    return guard->state != GUARD_IDLE || guard->host->unregistered.busy;
}

void guard_free(struct guard *guard)
{
    struct env *env = guard->host->cell->env;
    INVARIANT(!guard_busy(guard));
    env->ops->timer_stop(env, &guard->timer);
    free(guard);
}
