/* SPDX-License-Identifier: MIT
 *
 * tracking.c: the facts and effects of the node's tracker (core/cell/tracker.h), and its part
 * of a hello.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/registry/manager_private.h"
#include "node/saved_registry.h"
#include "node/volume_health.h"

static struct tracker_facts look(void *ctx)
{
    const struct registry_manager *manager = ctx;
    if (manager->embedded)
        return (struct tracker_facts){.backend = BACKEND_EMBEDDED, .answers = true};
    return (struct tracker_facts){.backend = manager->cell->file.registry == CELL_REGISTRY_EXTERNAL
                                                 ? BACKEND_EXTERNAL
                                                 : BACKEND_MEMBERS,
                                  .has_member = manager->child != NULL,
                                  .answers = !registry_etcd_trouble(manager->etcd)[0]};
}

static void look_elsewhere(void *ctx)
{
    registry_etcd_look_elsewhere(((struct registry_manager *)ctx)->etcd);
}

static void supersede(void *ctx, const struct registry_state *copy)
{
    local_copy_supersede(((struct registry_manager *)ctx)->cell, copy);
}

static void say(void *ctx, const char *line)
{
    (void)ctx;
    journal_error("%s", line);
}

void tracking_begin(struct registry_manager *manager)
{
    static const struct tracker_ops ops = {look, look_elsewhere, supersede, say};
    struct cell *cell = manager->cell;
    manager->tracker = tracker_new(&(struct tracker_options){.env = cell->env,
                                                             .backend = manager->board,
                                                             .self = cell->file.node,
                                                             .saved = local_copy_last(cell),
                                                             .ops = &ops,
                                                             .ctx = manager});
}

/* --- hellos --- */

void registry_answer_hello(struct cell *cell, json_t *answer)
{
    struct hello_report report;
    if (!cell->registry_manager->tracker)
        return;
    tracker_report(cell->registry_manager->tracker, &report);
    LOCAL_ARENA(arena);
    json_object_set_new(answer, "history", json_string(saved_history_text(&report, &arena)));
    json_object_set_new(answer, "registry", cell_registry_json(&cell->file));
}

static void follow(struct cell *cell, const json_t *registry)
{
    struct cell_file *found = zalloc(sizeof *found);
    if (cell_registry_read(registry, found) && found->registry == CELL_REGISTRY_ETCD) {
        const bool adds = lost_add_urls(cell, found);
        if (cell->registry_manager->embedded)
            registry_leave_embedded(cell);
        else if (adds)
            registry_new_urls(cell);
    }
    free(found);
}

static void shared(void *ctx, enum err err, const struct store_error *error)
{
    (void)ctx, (void)err, (void)error; /* the next hello tries again */
}

void registry_hear_hello(struct cell *cell, uint32_t node, const json_t *answer)
{
    struct registry_manager *manager = cell->registry_manager;
    struct hello_report report;
    if (!manager->tracker || !saved_history_read(json_get_string(answer, "history"), &report))
        return;
    const enum hello_advice advice = tracker_hear(manager->tracker, node, &report);
    if (advice == HELLO_FOLLOW && !manager->growing)
        follow(cell, json_object_get(answer, "registry"));
    else if (advice == HELLO_SHARE && !manager->growing)
        registry_share(cell, shared, NULL);
}

bool registry_hello_is_due(const struct cell *cell, uint32_t node, const struct hello_link *link)
{
    return tracker_hello_is_due(cell->registry_manager->tracker, node, link);
}

bool registry_is_displaced(const struct cell *cell)
{
    const struct tracker *tracker = cell->registry_manager->tracker;
    return tracker && tracker_verdict(tracker) == ACCEPTANCE_DISPLACED;
}

uint32_t registry_least_node(const struct cell *cell)
{
    const struct tracker *tracker = cell->registry_manager->tracker;
    return tracker ? tracker_next_node(tracker) : 0;
}

/* --- for reports --- */

/* An administrator ends the report by deleting the superseded copy. */
static struct writeback_report written_back(const struct cell *cell, struct arena *arena)
{
    char key[REGISTRY_KEY_MAX + 1], path[HOME_PATH_MAX + 32];
    struct writeback_note note;
    record_key_number(key, "merged", cell->file.node);
    snprintf(path, sizeof path, "%s/" SAVED_REGISTRY_SUPERSEDED, cell->home.path);
    if (!writeback_note_decode(catalog_key(cell->catalog, key), &note) || access(path, F_OK) != 0)
        return (struct writeback_report){.known = false};
    return (struct writeback_report){.known = true,
                                     .changes = count_of(note.written),
                                     .conflicts = count_of(note.conflicts),
                                     .conflict_keys = report_text(arena, "%s", note.conflict_keys),
                                     .copy = report_text(arena, "%s", path)};
}

void registry_report_history(const struct cell *cell, struct arena *arena,
                             struct status_report *status)
{
    const struct tracker *tracker = cell->registry_manager->tracker;
    const enum acceptance verdict = tracker ? tracker_verdict(tracker) : ACCEPTANCE_ACCEPT;
    status->written_back = written_back(cell, arena);
    status->saved_registry = local_copy_report(cell);
    if (tracker) {
        struct hello_report report;
        tracker_report(tracker, &report);
        status->saved_registry.history = saved_history_text(&report, arena);
    }
    if (verdict == ACCEPTANCE_INCOMPLETE ||
        (cell->catalog->known && !catalog_is_own(cell->catalog))) /* catalog.h, CT3 */
        status->unregistered = true;
    else if (acceptance_text(verdict)[0])
        status->registry_refused = acceptance_text(verdict);
    status->registry_displaced = verdict == ACCEPTANCE_DISPLACED;
}
