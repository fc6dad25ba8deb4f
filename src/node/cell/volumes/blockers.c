/* SPDX-License-Identifier: MIT
 *
 * blockers.c: see blockers.h.
 */
#include "node/cell/volumes/blockers.h"

#include <string.h>

#include "core/cell/assignment.h"
#include "core/replica/primary_backup/planned.h"
#include "io/json.h"
#include "node/cell/cell_private.h"

struct gathering {
    const struct cell *cell;
    struct arena *arena;
    struct blocked_report blocked;
};

static const char *cause_of(const struct move_blocker *blocker)
{
    static const char *const causes[BLOCKER_KINDS] = {
        [BLOCKER_TRANSACTION] = "a transaction is open",
        [BLOCKER_LARGE_WRITE] = "open files have more than 64 MiB of unpublished changes",
        [BLOCKER_OVERWRITTEN] = "an open file has been overwritten since it was opened",
        [BLOCKER_EARLIER_STATE] = "a backup or a mount reads an earlier state of the volume"};
    INVARIANT(blocker->kind < BLOCKER_KINDS);
    return causes[blocker->kind];
}

static void add_blocker(void *ctx, const struct move_blocker *blocker)
{
    struct gathering *gathering = ctx;
    const struct identity *who = transport_who(gathering->cell->transport, blocker->peer);
    const struct blocker_report row = {true, who ? who->name : "a disconnected client",
                                       cause_of(blocker)};
    EACH_ROW (other, gathering->blocked.machines)
        if (strcmp(other->machine, row.machine) == 0 && strcmp(other->why, row.why) == 0)
            return;
    *ADD_ROW(gathering->arena, gathering->blocked.machines) = row;
}

struct blocked_report blockers_describe(const struct cell_volume *volume,
                                        struct blocked_report blocked, uint64_t waited_ns,
                                        struct arena *arena)
{
    const size_t count = blocked.machines.count;
    INVARIANT(count > 0 && blocked.remedy);
    blocked.known = true;
    blocked.text =
        report_text(arena, "%s: %s%s", blocked.machines.at->machine, blocked.machines.at->why,
                    count > 1 ? report_text(arena, " (and %zu more)", count - 1) : "");
    blocked.overdue = flag_of(waited_ns >= assignment_deadline_ns(&volume->contract));
    return blocked;
}

struct blocked_report blockers_of(const struct cell *cell, const struct cell_volume *volume,
                                  uint64_t age_ns, struct arena *arena)
{
    struct replica_manager *manager = host_manager(volume);
    struct gathering gathering = {
        cell, arena, {.remedy = "Close the files or end the programs there."}};
    uint64_t waited_ns = manager ? planned_blockers(manager, add_blocker, &gathering) : 0;
    return gathering.blocked.machines.count
               ? blockers_describe(volume, gathering.blocked,
                                   waited_ns < age_ns ? waited_ns : age_ns, arena)
               : (struct blocked_report){.known = false};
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
        LOCAL_ARENA(arena);
        if (v->view.primary != ask->cell->file.node)
            continue;
        const struct blocked_report blocked = blockers_of(ask->cell, v, age_ns, &arena);
        if (blocked.known) {
            ask_finish(ask, json_pack("{s:b, s:s, s:o}", "ok", 1, "volume", v->record.name,
                                      "blocked", REPORT_WRITE(blocked_report, &blocked)));
            return;
        }
    }
    ask_done(ask);
}
