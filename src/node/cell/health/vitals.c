/* SPDX-License-Identifier: MIT
 *
 * vitals.c: see vitals.h.
 */
#include "node/cell/health/vitals.h"

#include <stdlib.h>

#include "core/cell/health_watch.h"
#include "core/cell/stop_lock.h"
#include "core/cell/voters.h"
#include "io/json.h"
#include "node/cell/commands.h"
#include "node/cell/health/disk_use.h"
#include "node/cell/registry/manager.h"
#include "node/cell/volumes/host.h"

struct vitals {
    struct link {
        uint32_t node;
        struct condition down;
    } links[CELL_NODES_MAX]; /* in the order of the cell's nodes */
    struct condition registry_lost;
    struct disk_use disk;
    struct stop_lock stop_lock;
};

/* --- replicas and links --- */

/* True: one of them has run out of space. */
static bool watch_replicas(struct cell *cell)
{
    bool full = false;
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        struct rm_status status;
        struct store_status store;
        if (!host_manager(v)) {
            if (v->host)
                v->host->watch = (struct replica_watch){.count = 0};
            continue;
        }
        rm_status(host_manager(v), &status);
        store_status(host_store(v), &store);
        replica_watch_note(&v->host->watch, cell_now(cell), status.committed, store.sync_took);
        full |= store.full;
        for (uint32_t i = 0; i < status.full_count; i++)
            full |= status.full[i] == cell->file.node;
    }
    return full;
}

/* Greetings keep a connection to every node, and keepalives notice when one is lost. */
static void watch_links(struct cell *cell)
{
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        struct link *link = &cell->vitals->links[i];
        uint32_t node = cell->catalog->nodes[i].record.number;
        if (link->node != node)
            *link = (struct link){.node = node};
        condition_note(&link->down,
                       node != cell->file.node && node_alive(cell, node) &&
                           transport_trouble(cell->transport, node)[0],
                       cell_now(cell));
    }
}

/* To the node at this place of the cell's table. */
static bool link_is_cut(const struct cell *cell, uint32_t at)
{
    const struct link *link = &cell->vitals->links[at];
    return link->node == cell->catalog->nodes[at].record.number &&
           condition_lasts(&link->down, cell_now(cell));
}

/* --- the registry --- */

static enum link_state link_state(const struct cell *cell, uint32_t at)
{
    if (link_is_cut(cell, at))
        return LINK_IS_CUT;
    const char *trouble =
        transport_trouble(cell->transport, cell->catalog->nodes[at].record.number);
    return trouble[0] ? LINK_JUST_BROKE : LINK_WORKS;
}

struct registry_facts vitals_registry(const struct cell *cell)
{
    struct registry_facts facts = {
        .unreachable = condition_lasts(&cell->vitals->registry_lost, cell_now(cell))};
    enum link_state links[CELL_NODES_MAX] = {LINK_WORKS};
    if (cell->file.registry == CELL_REGISTRY_EXTERNAL || !cell->catalog->filled)
        return facts;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++)
        links[i] = link_state(cell, i);
    voters_assess(cell->catalog, links, cell->file.url_count, &facts);
    return facts;
}

/* --- stopping safely --- */

struct locking {
    struct stop_claim claim; /* first */
    struct ask *ask;
};

static void locked(struct edit *edit, enum err err)
{
    struct locking *locking = (struct locking *)edit;
    stop_lock_end(&locking->claim, err);
    if (err == OK)
        ask_done(locking->ask);
    else if (err == ERR_BUSY)
        ask_fail(locking->ask, err, "%s", locking->claim.why.text);
    else
        ask_fail(locking->ask, err, "the registry is unreachable");
    free(locking);
}

void request_stop_lock(struct ask *ask)
{
    struct stop_lock *lock = &ask->cell->vitals->stop_lock;
    if (json_get_true(ask->json, "release")) {
        stop_lock_release(lock, &ask->cell->plane);
        ask_done(ask);
        return;
    }
    struct locking *locking = ask_edit(sizeof *locking, ask, stop_lock_make, locked);
    locking->ask = ask;
    locking->claim.lock = lock;
    edit_begin(&locking->claim.edit);
}

/* --- --- */

/* Of the nodes with a replica of `volume`, or of all if that is NULL. */
static node_rows cut_links(const struct cell *cell, const struct cell_volume *volume,
                           struct arena *arena)
{
    node_rows nodes = {.known = false};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const uint32_t node = cell->catalog->nodes[i].record.number;
        if (link_is_cut(cell, i) && (!volume || volume_names(volume, node)))
            *ADD_ROW(arena, nodes) = node;
    }
    return nodes;
}

static struct held_space short_space(const struct disk_use *disk)
{
    return disk->is_short ? (struct held_space){true, disk->use}
                          : (struct held_space){.known = false};
}

void vitals_of_node(const struct cell *cell, struct arena *arena, struct status_report *status)
{
    status->unreachable = cut_links(cell, NULL, arena);
    status->disk_use = short_space(&cell->vitals->disk);
}

void vitals_of_volume(const struct cell *cell, const struct cell_volume *volume,
                      struct arena *arena, struct volume_report *report)
{
    report->unreachable = cut_links(cell, volume, arena);
    report->disk_use = short_space(&cell->vitals->disk);
    if (!host_manager(volume))
        return;
    const struct disk_stalls stalls = replica_watch_stalls(&volume->host->watch);
    report->stalls = (struct stalls_report){true, count_of(stalls.count), count_of(stalls.ms)};
}

void vitals_tick(struct cell *cell)
{
    struct vitals *vitals = cell->vitals;
    disk_use_tick(cell, &vitals->disk, watch_replicas(cell));
    watch_links(cell);
    stop_lock_tick(&vitals->stop_lock, &cell->plane);
    condition_note(&vitals->registry_lost, registry_trouble(cell)[0], cell_now(cell));
}

void vitals_begin(struct cell *cell)
{
    cell->vitals = zalloc(sizeof *cell->vitals);
}
