/* SPDX-License-Identifier: MIT
 *
 * leader.c: what belongs to the cell as a whole is looked after by one node, the lowest that runs
 * and stays; and the question `leave`. Two leaders at once (one of them behind the times) do no
 * harm: what they do is conditional on what they know.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/membership/away.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/drain.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/clock.h"
#include "node/cell/maintenance.h"
#include "node/cell/registry/edit.h"
#include "node/cell/registry/manager.h"
#include "node/cell/requests.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"

#define LEAVE_STEP    (300 * CELL_MS)
#define LEAVE_MS      (60u * 60 * 1000) /* on the control socket */
#define LEAVE_CALL_MS 20000u

/* --- a node that has nothing left leaves --- */

struct farewell {
    struct edit edit;
    uint32_t node;
    bool unreplaced;                /* it is dead, and leaves before its replicas have successors */
    struct certificate_list issued; /* to it */
};

static enum err farewell_make(struct edit *edit)
{
    struct farewell *farewell = (struct farewell *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell_node *node = cell_node(edit->cell, farewell->node);
    if (!node || !node->revision || !node->record.leaving ||
        (!farewell->unreplaced && replicas_of(edit->cell, farewell->node) != 0))
        return OK;
    record_key_number(key, "node", farewell->node);
    edit_expect(edit, key, node->revision);
    if (!farewell->issued.more) /* else the next tick goes on */
        edit_delete(edit, key);
    for (uint32_t i = 0; i < farewell->issued.count; i++)
        edit_put(edit, record_key_number(key, "revoked", farewell->issued.serials[i]),
                 bytes_from("left"));
    return OK;
}

static void farewell_done(struct edit *edit, enum err err)
{
    struct farewell *farewell = (struct farewell *)edit;
    if (err == OK && !farewell->issued.more)
        journal("node %u has left the cell", farewell->node);
    else if (err != OK)
        journal_error("node %u cannot leave yet: %s", farewell->node, err_text(err));
    edit->cell->farewell = 0;
    free(farewell);
}

static void certificates_known(void *ctx, enum err err)
{
    struct farewell *farewell = ctx;
    if (err != OK) {
        farewell_done(&farewell->edit, err);
        return;
    }
    edit_begin(&farewell->edit);
}

static void expelled(void *ctx, enum err err, const struct store_error *error)
{
    struct farewell *farewell = ctx;
    struct cell *cell = farewell->edit.cell;
    char *trouble = cell->farewell_trouble;
    if (err != OK && strncmp(trouble, error->text, sizeof cell->farewell_trouble - 1) != 0)
        journal_error("node %u cannot leave yet: %s", farewell->node, error->text);
    snprintf(trouble, sizeof cell->farewell_trouble, "%.159s", err != OK ? error->text : "");
    if (err != OK) {
        cell->farewell = 0;
        free(farewell);
        return;
    }
    certificates_of_node(cell, &farewell->issued, farewell->node, certificates_known, farewell);
}

static void begin_farewell(struct cell *cell, uint32_t node, bool unreplaced)
{
    struct farewell *farewell = edit_new(sizeof *farewell, cell, farewell_make, farewell_done);
    INVARIANT(!cell->farewell);
    farewell->node = cell->farewell = node;
    farewell->unreplaced = unreplaced;
    registry_expel(cell, node, expelled, farewell);
}

static void say_farewell(struct cell *cell)
{
    for (uint32_t i = 0; i < cell->node_count && !cell->farewell; i++) {
        const struct cell_node *node = &cell->nodes[i];
        if (!node->record.leaving || !node->revision || !cell->volumes_known ||
            replicas_of(cell, node->record.number) != 0 ||
            !drain_look(cell, node->record.number, DRAIN_NODE).empty)
            continue;
        begin_farewell(cell, node->record.number, false);
    }
}

/* --- deleted volumes --- */

struct purge {
    struct edit edit;
    uint8_t uuid[16];
    struct ask *ask; /* NULL: its time is over */
};

static bool overdue(const struct cell *cell, const struct cell_volume *volume)
{
    return volume->revision && volume->record.deleted &&
           cell_clock_earliest(cell) - volume->record.deleted >
               INT64_C(1000000000) * CELL_DELETED_S;
}

static enum err purge_make(struct edit *edit)
{
    struct purge *purge = (struct purge *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell_volume *volume = volume_of(edit->cell, purge->uuid);
    if (!volume || !volume->revision || (!purge->ask && !overdue(edit->cell, volume)))
        return OK;
    record_key_uuid(key, "volume", purge->uuid);
    edit_expect(edit, key, volume->revision);
    if (!volume->record.deleted)
        return ERR_BUSY;
    if (purge->ask && purge->ask->dry_run)
        return OK;
    edit_delete(edit, key);
    edit_put_text(edit, record_key_uuid(key, "purged", purge->uuid), "1");
    if (!view_is_away(&volume->view)) /* else transactions in doubt may still ask for it */
        edit_delete(edit, record_key_uuid(key, "view", purge->uuid));
    edit_delete(edit, record_key_uuid(key, "on", purge->uuid));
    cell_s3_purge(edit, volume, purge->ask != NULL);
    return OK;
}

static void purged(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    edit->cell->purging = false;
    free(edit);
}

/* A registry that was rescued meanwhile tells the returning members of the old one within seconds
 * (registry/lost.c). Their expired volumes may have been restored there. */
static bool may_be_superseded(const struct cell *cell)
{
    const uint64_t notice_ns = 15000 * CELL_MS;
    return cell->node_count > 1 && cell_now(cell) - cell->started_ns < notice_ns;
}

static void purge_volumes(struct cell *cell)
{
    if (may_be_superseded(cell))
        return;
    for (const struct cell_volume *v = cell->volumes; v && !cell->purging; v = v->next) {
        if (!overdue(cell, v))
            continue;
        struct purge *purge = edit_new(sizeof *purge, cell, purge_make, purged);
        memcpy(purge->uuid, v->record.identity.uuid, sizeof purge->uuid);
        cell->purging = true;
        edit_begin(&purge->edit);
    }
}

static void purged_on_request(struct edit *edit, enum err err)
{
    struct purge *purge = (struct purge *)edit;
    const char *name = json_get_string(purge->ask->json, "volume");
    char uuid[33];
    record_uuid_print(purge->uuid, uuid);
    if (err == OK)
        ask_finish(purge->ask, json_pack("{s:b, s:s}", "ok", 1, "uuid", uuid));
    else if (err == ERR_BUSY)
        ask_fail(purge->ask, ERR_INVAL, "The volume '%s' is not deleted, so it cannot be purged.",
                 name);
    else
        ask_fail_registry(purge->ask, err);
    free(purge);
}

void request_volume_purge(struct ask *ask)
{
    const struct cell_volume *volume = ask_deleted_volume(ask);
    if (!volume)
        return;
    struct purge *purge = edit_new_awaited(sizeof *purge, ask->cell, purge_make, purged_on_request);
    memcpy(purge->uuid, volume->record.identity.uuid, sizeof purge->uuid);
    purge->ask = ask;
    edit_begin(&purge->edit);
}

void leader_tick(struct cell *cell)
{
    say_farewell(cell);
    purge_volumes(cell);
    certificates_tidy(cell);
}

/* --- leave --- */

struct leave {
    struct edit edit;
    struct ask *ask;
    struct env_timer timer;
    LIST_ENTRY(leave) link;
    uint32_t node, told;
    bool told_trouble;
    uint64_t until_ns;
    bool asking;      /* the node, what its primaries wait for; then `ask` may become NULL */
    json_t *blockers; /* its last answer: volumes/blockers.h */
};

static enum err leave_make(struct edit *edit)
{
    struct leave *leave = (struct leave *)edit;
    const struct cell_node *node = cell_node(edit->cell, leave->node);
    if (!node || !node->revision || node->record.leaving)
        return OK;
    struct record_node record = node->record;
    record.leaving = true;
    edit_put_node(edit, &record, node->revision);
    return OK;
}

static void answer_leave(struct leave *leave, json_t *answer)
{
    struct env *env = leave->ask->cell->env;
    env->ops->timer_stop(env, &leave->timer);
    ask_finish(leave->ask, answer);
    LIST_REMOVE(leave, link);
    json_decref(leave->blockers);
    leave->ask = NULL;
    if (!leave->asking)
        free(leave);
}

static void blockers_told(void *ctx, enum err err, json_t *answer)
{
    struct leave *leave = ctx;
    leave->asking = false;
    if (!leave->ask) {
        free(leave);
        return;
    }
    const json_t *blocked = err == OK ? json_object_get(answer, "blocked") : NULL;
    bool sound = json_get_string(blocked, "text") && json_get_string(blocked, "remedy") &&
                 json_get_string(answer, "volume");
    json_decref(leave->blockers);
    leave->blockers = sound ? json_incref(answer) : NULL;
}

static void ask_for_blockers(struct leave *leave)
{
    if (leave->asking || !node_alive(leave->ask->cell, leave->node))
        return;
    leave->asking = true;
    call_node(leave->ask->cell, leave->node,
              &(struct call_options){.json = json_pack("{s:s}", "request", "move-blockers"),
                                     .timeout_ms = CELL_ANSWER_MS,
                                     .done = blockers_told,
                                     .ctx = leave});
}

static json_t *leave_progress(const struct leave *leave, const struct drained *drained)
{
    json_t *progress = drain_progress(drained);
    const json_t *blocked = json_object_get(leave->blockers, "blocked");
    if (blocked)
        json_object_set_new(progress, "waits_for",
                            json_sprintf("the primary of '%s' cannot move yet because of %s",
                                         json_get_string(leave->blockers, "volume"),
                                         json_get_string(blocked, "text")));
    return progress;
}

static json_t *leave_overdue(const struct leave *leave)
{
    const json_t *blocked = json_object_get(leave->blockers, "blocked");
    return refusal_new(ERR_CONFLICT,
                       "The node has not left: the primary of '%s' cannot move because of %s. %s "
                       "Keep the node running, and then repeat: pactfs leave %u",
                       json_get_string(leave->blockers, "volume"), json_get_string(blocked, "text"),
                       json_get_string(blocked, "remedy"), leave->node);
}

void leave_over(struct cell *cell)
{
    for (struct leave *leave = LIST_FIRST(&cell->leaves), *next; leave; leave = next) {
        next = LIST_NEXT(leave, link);
        if (leave->node == cell->file.node)
            answer_leave(leave, json_pack("{s:b, s:b}", "ok", 1, "left", 1));
    }
}

/* A dead node for which the running ones have no successor, or whose volume has another dead
 * replica. Waiting would protect nothing, and it would keep its vote in the registry. */
static bool leaves_unreplaced(const struct cell *cell, uint32_t dead)
{
    bool too_few = false;
    if (!cell->alive_known || !cell->volumes_known || node_alive(cell, dead))
        return false;
    for (const struct cell_volume *v = cell->volumes; v; v = v->next) {
        uint32_t running = 0, fragments = v->contract.cold.data + v->contract.cold.parity;
        if (v->record.deleted || !v->sound || !(volume_names(v, dead) || cell_has_chunks(v)))
            continue;
        if (trusts_nobody(v))
            return false;
        for (const struct cell_node *n = cell->nodes; n < cell->nodes + cell->node_count; n++)
            running += !n->record.leaving && node_alive(cell, n->record.number) &&
                       placement_allows(&v->on, n->record.number);
        too_few |= running < v->contract.replicas || running < fragments;
        for (uint32_t i = 0; i < v->record.replica_count; i++)
            too_few |= v->record.replicas[i] != dead && !node_alive(cell, v->record.replicas[i]);
    }
    return too_few;
}

/* A volume below `least` cannot count its chunks. The dead node's disks can be adopted later. */
static bool spares_chunks(const struct cell *cell, const struct drained *drained)
{
    bool uncountable = false;
    for (const struct cell_volume *v = cell->volumes; v; v = v->next)
        uncountable |=
            cell_has_chunks(v) && !v->record.deleted && v->view.count < v->contract.least;
    return !drained->irreplaceable && (drained->counted || uncountable);
}

static void watch_leaving(struct env_timer *timer)
{
    struct leave *leave = OWNER(timer, struct leave, timer);
    struct cell *cell = leave->ask->cell;
    uint32_t left = replicas_of(cell, leave->node);
    struct drained drained = drain_look(cell, leave->node, DRAIN_NODE);
    if (!cell_node(cell, leave->node)) {
        answer_leave(leave,
                     json_pack("{s:b, s:b, s:i}", "ok", 1, "left", 1, "replicas", (int)left));
    } else if (json_get_true(json_object_get(leave->blockers, "blocked"), "overdue")) {
        answer_leave(leave, leave_overdue(leave));
    } else if (cell_now(cell) >= leave->until_ns) {
        answer_leave(leave, json_pack("{s:b, s:b, s:i, s:o}", "ok", 1, "left", 0, "replicas",
                                      (int)left, "progress", leave_progress(leave, &drained)));
    } else {
        if (!cell->farewell && !cell->stopping && leaves_unreplaced(cell, leave->node) &&
            spares_chunks(cell, &drained))
            begin_farewell(cell, leave->node, true);
        if (left != leave->told)
            ask_progress(leave->ask, json_pack("{s:{s:s, s:i}}", "progress", "text",
                                               "replicas are moved elsewhere", "left", (int)left));
        leave->told = left;
        if (drained.bytes_most || drained.waits_for[0] || leave->blockers)
            ask_progress(leave->ask,
                         json_pack("{s:o}", "progress", leave_progress(leave, &drained)));
        ask_for_blockers(leave);
        if (left == 0 && cell->farewell_trouble[0] && !leave->told_trouble) {
            leave->told_trouble = true;
            ask_progress(leave->ask,
                         json_pack("{s:{s:s}}", "progress", "text", cell->farewell_trouble));
        }
        leave->timer.fire = watch_leaving;
        cell->env->ops->timer_start(cell->env, &leave->timer, LEAVE_STEP);
    }
}

static void leave_begun(struct edit *edit, enum err err)
{
    struct leave *leave = (struct leave *)edit;
    if (err != OK) {
        ask_fail_registry(leave->ask, err);
        free(leave);
        return;
    }
    uint32_t ms = leave->ask->control ? LEAVE_MS : LEAVE_CALL_MS;
    leave->until_ns = cell_now(edit->cell) + ms * CELL_MS;
    leave->told = UINT32_MAX;
    LIST_INSERT_HEAD(&edit->cell->leaves, leave, link);
    watch_leaving(&leave->timer);
}

/* A volume that the other nodes cannot keep as its contract says, without this one; NULL: none. */
static const struct cell_volume *held_back(const struct cell *cell, uint32_t leaving)
{
    for (const struct cell_volume *v = cell->volumes; v; v = v->next) {
        uint32_t others = 0;
        for (uint32_t i = 0; i < cell->node_count; i++) {
            const struct record_node *node = &cell->nodes[i].record;
            others +=
                node->number != leaving && !node->leaving && placement_allows(&v->on, node->number);
        }
        if (!v->record.deleted && v->sound && volume_names(v, leaving) &&
            v->contract.replicas > others)
            return v;
    }
    return NULL;
}

static void begin_leave(struct ask *ask)
{
    struct cell *cell = ask->cell;
    struct cell_node *node = ask_node(ask, "node");
    if (!node)
        return;
    bool unreplaced = leaves_unreplaced(cell, node->record.number);
    const struct cell_volume *held = unreplaced ? NULL : held_back(cell, node->record.number);
    if (cell->node_count == 1) {
        ask_fail(ask, ERR_USAGE,
                 "This is the cell's only node, so it cannot leave. To delete the cell, stop the "
                 "node and remove its home.");
        return;
    }
    if (held && trusts_nobody(held)) {
        ask_fail(ask, ERR_NO_VIEW,
                 "Node %s has a replica of '%s', which only the volume's owner can replace, "
                 "because it tolerates Byzantine faults. Name the nodes that stay and a new one, "
                 "from the home with its key: pactfs volume set %s --on NODE,NODE...",
                 node->record.name, held->record.name, held->record.name);
        return;
    }
    if (held && held->on.count) {
        ask_fail(ask, ERR_NO_VIEW,
                 "The replicas of the volume '%s' are pinned to certain nodes, %s among them, and "
                 "without it there are too few. Name others first, or unpin them: pactfs volume "
                 "set %s --on NODE,NODE... (or any)",
                 held->record.name, node->record.name, held->record.name);
        return;
    }
    if (held) {
        ask_fail(ask, ERR_NO_VIEW,
                 "The volume '%s' needs %u replicas, and without %s there are too few nodes. Add a "
                 "node first, or: pactfs volume set %s replicas=%u",
                 held->record.name, held->contract.replicas, node->record.name, held->record.name,
                 held->contract.replicas - 1);
        return;
    }
    struct store_error why;
    if (!unreplaced && drain_possible(cell, node->record.number, &why) != OK) {
        ask_fail(ask, ERR_NO_VIEW, "%s", why.text);
        return;
    }
    if (ask->dry_run) {
        ask_finish(ask, json_pack("{s:b, s:i, s:b}", "ok", 1, "replicas",
                                  (int)replicas_of(cell, node->record.number), "unreplaced",
                                  unreplaced));
        return;
    }
    struct leave *leave = edit_new(sizeof *leave, cell, leave_make, leave_begun);
    leave->edit.repeatable = true;
    leave->ask = ask;
    leave->node = node->record.number;
    edit_begin(&leave->edit);
}

void request_leave(struct ask *ask)
{
    const struct cell_node *node = ask_node(ask, "node");
    if (node && !(ask->cell->alive_known && ask->cell->volumes_known && ask->cell->views_known))
        ask_fail_registry(ask, ERR_REGISTRY);
    else if (node)
        survey_before_leave(ask, node->record.number, begin_leave);
}
