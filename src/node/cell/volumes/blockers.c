/* SPDX-License-Identifier: MIT
 *
 * blockers.c: see blockers.h.
 */
#include "node/cell/volumes/blockers.h"

#include "core/base/text.h"
#include "core/cell/assignment.h"
#include "core/replica/primary_backup/planned.h"
#include "io/json.h"
#include "node/cell/cell_private.h"

struct gathering {
    const struct cell *cell;
    json_t *machines;
};

static const char *cause_of(const struct move_blocker *blocker)
{
    static const char *const causes[BLOCKER_KINDS] = {
        [BLOCKER_TRANSACTION] = "a transaction is open",
        [BLOCKER_LARGE_WRITE] = "open files have more than 64 MiB of unpublished changes",
        [BLOCKER_OVERWRITTEN] = "an open file has been overwritten since it was opened",
        [BLOCKER_EARLIER_STATE] = "a backup or a mount reads an earlier state of the volume"};
    INVARIANT(blocker->kind < BLOCKER_KINDS);
    if (blocker->kind == BLOCKER_TRANSACTION &&
        !wire_has(blocker->version, WIRE_FEATURE_PLANNED_MOVES))
        return "a transaction or a file is open";
    return causes[blocker->kind];
}

static void add_blocker(void *ctx, const struct move_blocker *blocker)
{
    const struct gathering *gathering = ctx;
    const struct identity *who = transport_who(gathering->cell->transport, blocker->peer);
    json_t *row = json_pack("{s:s, s:s}", "machine", who ? who->name : "a disconnected client",
                            "why", cause_of(blocker));
    bool known = false;
    for (size_t i = 0; i < json_array_size(gathering->machines); i++)
        known = known || json_equal(json_array_get(gathering->machines, i), row);
    if (!known)
        json_array_append(gathering->machines, row);
    json_decref(row);
}

json_t *blockers_describe(const struct cell_volume *volume, json_t *machines, uint64_t waited_ns,
                          const char *remedy)
{
    const json_t *first = json_array_get(machines, 0);
    uint64_t deadline = assignment_deadline_ns(&volume->contract);
    struct text text = {0};
    INVARIANT(first != NULL);
    text_add(&text, "%s: %s", json_get_string(first, "machine"), json_get_string(first, "why"));
    if (json_array_size(machines) > 1)
        text_add(&text, " (and %zu more)", json_array_size(machines) - 1);
    json_t *json = json_pack("{s:o, s:s, s:s, s:b}", "machines", machines, "text", text.data,
                             "remedy", remedy, "overdue", waited_ns >= deadline);
    text_free(&text);
    return json;
}

json_t *blockers_json(const struct cell *cell, const struct cell_volume *volume, uint64_t age_ns)
{
    struct replica_manager *manager = host_manager(volume);
    struct gathering gathering = {cell, json_array()};
    uint64_t waited_ns = manager ? planned_blockers(manager, add_blocker, &gathering) : 0;
    if (json_array_size(gathering.machines))
        return blockers_describe(volume, gathering.machines,
                                 waited_ns < age_ns ? waited_ns : age_ns,
                                 "Close the files or end the programs there.");
    json_decref(gathering.machines);
    return NULL;
}

static uint64_t leave_age_ns(struct cell *cell)
{
    struct cell_node *self = cell_node(cell, cell->file.node);
    if (!self || !self->record.leaving)
        return 0;
    if (!self->leave_seen_ns)
        self->leave_seen_ns = cell_now(cell);
    return cell_now(cell) - self->leave_seen_ns;
}

void request_move_blockers(struct ask *ask)
{
    const uint64_t age_ns = leave_age_ns(ask->cell);
    for (const struct cell_volume *v = ask->cell->catalog->volumes; v; v = v->next) {
        bool leads = v->view.primary == ask->cell->file.node;
        json_t *blocked = leads ? blockers_json(ask->cell, v, age_ns) : NULL;
        if (blocked) {
            ask_finish(ask, json_pack("{s:b, s:s, s:o}", "ok", 1, "volume", v->record.name,
                                      "blocked", blocked));
            return;
        }
    }
    ask_done(ask);
}
