/* SPDX-License-Identifier: MIT
 *
 * plane_host.c: see plane_host.h.
 */
#include "node/cell/plane_host.h"

#include <stdlib.h>

#include "io/json.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/chunks/drain.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/leave.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/volumes/host.h"

/* --- facts and effects --- */

static void log_line(struct plane *plane, enum plane_level level, const char *line)
{
    (void)plane;
    if (level == PLANE_ERROR)
        journal_error("%s", line);
    else
        journal("%s", line);
}

static int64_t earliest(const struct plane *plane)
{
    return cell_clock_earliest(plane->cell);
}

static int64_t latest(const struct plane *plane)
{
    return cell_clock_latest(plane->cell);
}

static bool status(struct plane *plane, const struct cell_volume *volume, struct rm_status *out)
{
    const struct replica_manager *manager = host_manager(volume);
    (void)plane;
    if (manager)
        rm_status(manager, out);
    return manager != NULL;
}

static uint64_t live_bytes(struct plane *plane, const struct cell_volume *volume)
{
    struct store_status store;
    (void)plane;
    store_status(host_store(volume), &store);
    return store.live_bytes;
}

static bool is_held_up(struct plane *plane, const struct cell_volume *volume, uint64_t age_ns,
                       struct store_error *what)
{
    LOCAL_ARENA(arena);
    const struct blocked_report blocked = blockers_of(plane->cell, volume, age_ns, &arena);
    if (blocked.known)
        err_say(what, ERR_HELD, "%s", blocked.text);
    return blocked.overdue.yes;
}

static bool drain(struct plane *plane, const struct cell_volume *volume,
                  const struct rm_removal *removal)
{
    (void)plane;
    return rm_drain(host_manager(volume), removal);
}

struct handing {
    struct plane *plane;
    uint8_t uuid[16];
};

static void handed_over(void *ctx, enum err err)
{
    struct handing *handing = ctx;
    plane_handed_over(handing->plane, handing->uuid, err);
    free(handing);
}

static void hand_over(struct plane *plane, struct cell_volume *volume, uint32_t to,
                      enum successor_history successor)
{
    struct handing *handing = zalloc(sizeof *handing);
    handing->plane = plane;
    memcpy(handing->uuid, volume->record.identity.uuid, sizeof handing->uuid);
    host_hand_over(volume->host, to, successor, handed_over, handing);
}

static struct env_space fullest_disk(struct plane *plane, const struct cell_volume *volume)
{
    return disks_fullest(plane->cell, volume);
}

static bool has_disk_ahead(const struct plane *plane)
{
    return disks_are_ahead(plane->cell);
}

static struct buckets *buckets(struct plane *plane)
{
    return cell_s3_buckets(plane->cell);
}

/* --- the catalog's events --- */

static void tell_renamed(void *ctx, uint32_t peer)
{
    const struct bytes text = bytes_from("{\"renamed\":true}");
    cell_send(ctx, peer, &(struct message){.kind = MESSAGE_CALL, .call.text = text});
}

static void tell_amended(void *ctx, uint32_t peer)
{
    const struct bytes text = bytes_from("{\"amended\":true}");
    cell_send(ctx, peer, &(struct message){.kind = MESSAGE_CALL, .call.text = text});
}

static void volume_changed(void *ctx, struct cell_volume *volume, struct volume_change change)
{
    struct cell *cell = ctx;
    if (change.renamed)
        transport_clients(cell->transport, tell_renamed, cell);
    if (change.reworded || (change.redefined && trusted_epoch(volume->record.charter)))
        transport_clients(cell->transport, tell_amended, cell);
    if (change.vanished && volume->record.deleted)
        cell_chunks_purge(cell, volume);
    if (change.redefined && volume->host && trusts_nobody(volume)) {
        hosting_restart(&volume->host->hosting); /* all at once: they have to agree on it */
    }
    if (volume->host || !change.vanished)
        host_follow(cell, volume);
}

static void complain(void *ctx, const char *line)
{
    (void)ctx;
    journal_error("%s", line);
}

/* A founder waits for the whole listing. */
static void follow_all(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    for (struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        host_follow(cell, v);
}

static void restore(void *ctx, const struct registry_item *item)
{
    catalog_restore(ctx, item);
}

void plane_host_open(struct cell *cell)
{
    static const struct plane_ops ops = {.log = log_line,
                                         .earliest = earliest,
                                         .latest = latest,
                                         .status = status,
                                         .live_bytes = live_bytes,
                                         .is_held_up = is_held_up,
                                         .drain = drain,
                                         .hand_over = hand_over,
                                         .chunks_left = cell_chunks_left,
                                         .count_chunks = drain_ask_primary,
                                         .has_disk_ahead = has_disk_ahead,
                                         .fullest_disk = fullest_disk,
                                         .buckets = buckets,
                                         .retire = leave_retire};
    plane_init(&cell->plane, &(struct plane_options){.env = cell->env,
                                                     .registry = cell->registry,
                                                     .ops = &ops,
                                                     .events = {.node_changed = nodes_changed,
                                                                .node_left = nodes_left,
                                                                .volume_changed = volume_changed,
                                                                .complain = complain,
                                                                .ctx = cell},
                                                     .cell = cell,
                                                     .self = cell->file.node});
}

void plane_host_begin(struct cell *cell)
{
    local_copy_restore(cell, "", restore, cell->catalog);
    cell_watch(cell, (struct registry_watch){.prefix = "view/", .caught_up = follow_all});
    plane_begin(&cell->plane);
}
