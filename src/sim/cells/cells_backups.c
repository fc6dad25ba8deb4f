/* SPDX-License-Identifier: MIT
 *
 * cells_backups.c: the job chooses its base as production does (core/backup/base.h). The oracle
 * knows nothing of timelines: it notes each commit of any store with the record before it.
 *
 * Invariants
 *   CB1  An increment's base is a record in the history of its state, and so is each backup that it
 *        lets expire.
 *   CB2  If the last backup is in that history, the next is an increment, unless the ancestry has
 *        forgotten timelines.
 */
#include "sim/cells/cells_backups.h"

#include <stdlib.h>

#include "core/backup/base.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mutants_timeline.h"
#include "core/replica/ancestry.h"
#include "core/replica/group.h"
#include "core/store/observer.h"
#include "sim/cells/cells.h"

struct commit {
    struct stamp stamp, parent;
};

struct commit_observer {
    struct store_observer observer;
    struct cells_backups *backups;
    struct store *store;
    struct stamp before;
};

struct cells_backups {
    struct cells *cells;
    struct commit_observer observers[SCENARIO_NODES_MAX];
    struct commit *commits; /* each after its parent */
    uint32_t count, room;
    struct saved {
        struct backup_begin begin; /* number 0: there is none */
        struct stamp state;
    } last[CELLS_MAX]; /* of each cell */
    uint32_t made;
};

/* --- the true history --- */

static void before_commit(struct store_observer *observer, const struct write_set *writes)
{
    struct commit_observer *o = OWNER(observer, struct commit_observer, observer);
    (void)writes;
    o->before = store_last_stamp(o->store);
}

static void after_commit(struct store_observer *observer)
{
    const struct commit_observer *o = OWNER(observer, struct commit_observer, observer);
    struct cells_backups *b = o->backups;
    b->commits = grow(b->commits, b->count, &b->room, sizeof *b->commits);
    b->commits[b->count++] = (struct commit){store_last_stamp(o->store), o->before};
}

void cells_backups_observe(struct cells_backups *b, const struct cluster_node *node)
{
    if (!b)
        return;
    struct commit_observer *o = &b->observers[node->number - CLUSTER_FIRST];
    *o = (struct commit_observer){{before_commit, after_commit}, b, node->base.store, STAMP_ZERO};
    store_observe(node->base.store, NULL);
    store_observe(node->base.store, &o->observer);
}

static bool is_in_history(const struct cells_backups *b, struct stamp record, struct stamp state)
{
    for (uint32_t i = b->count; i-- > 0 && stamp_less(record, state);)
        if (stamp_compare(b->commits[i].stamp, state) == 0)
            state = b->commits[i].parent;
    return stamp_compare(record, state) == 0;
}

/* --- the job --- */

static void judge(struct cells_backups *b, const struct saved *last, const struct saved *next,
                  uint64_t lapse)
{
    struct run *run = b->cells->system.run;
    const struct backup_begin *base = &last->begin, *made = &next->begin;
    const enum backup_choice choice = backup_choose(base, made, (struct backup_reading){0});
    const bool is_ancestor = is_in_history(b, last->state, next->state);
    bool increments = choice == CHOICE_INCREMENT || choice == CHOICE_RENEWAL;
    if (MUTANT(backup_compares_views))
        increments = made->at >= base->at && lapse <= base->view;
    if (!is_ancestor && (increments || backup_supersedes(made, base))) /* CB1 */
        run_broken(run, "backup", "backup %u builds on %u, of another history", made->number,
                   base->number);
    if (is_ancestor && choice != CHOICE_INCREMENT && made->ancestry.count <= ANCESTRY_MAX / 2)
        run_broken(run, "backup", "backup %u is full without need", made->number); /* CB2 */
}

/* After each commit and view change. With another schedule, the last backup of any cell could be
 * the target's newest, so each is tried as the base. */
static void back_up(struct cells_backups *b, uint32_t cell)
{
    const struct cluster_node *primary = cluster_primary(b->cells->clusters[cell]);
    const struct backup_begin *own = &b->last[cell].begin;
    struct rm_status status;
    if (!primary)
        return;
    rm_status(primary->base.manager, &status);
    if (!status.committed.time ||
        (status.committed.time == own->at && status.view.number == own->view))
        return;
    struct saved next = {
        {.number = ++b->made, .at = status.committed.time, .view = status.view.number},
        status.committed};
    memcpy(next.begin.id, &b->made, sizeof b->made);
    ancestry_of_store(primary->base.store, &next.begin.ancestry);
    for (uint32_t i = 0; i < b->cells->count; i++)
        if (b->last[i].begin.number)
            judge(b, &b->last[i], &next, status.view.lapse);
    b->last[cell] = next;
}

void cells_backups_stepped(struct cells_backups *b)
{
    for (uint32_t i = 0; b && i < b->cells->count; i++)
        back_up(b, i);
}

struct cells_backups *cells_backups_new(struct cells *cells)
{
    if (scenario_option_number(cells->system.run->scenario, "watchers-ms", 0))
        return NULL;
    struct cells_backups *b = zalloc(sizeof *b);
    b->cells = cells;
    return b;
}

void cells_backups_free(struct cells_backups *b)
{
    if (b)
        free(b->commits);
    free(b);
}
