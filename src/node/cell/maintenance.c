/* SPDX-License-Identifier: MIT
 *
 * maintenance.c: see maintenance.h.
 */
#include "node/cell/maintenance.h"
#include "node/cell/access/access.h"

#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/health/home_disk.h"
#include "node/cell/health/vitals.h"
#include "node/cell/labels/ldap.h"
#include "node/cell/machines/announce.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/clones.h"
#include "node/cell/machines/departed.h"
#include "node/cell/machines/hello.h"
#include "node/cell/machines/lost.h"
#include "node/cell/machines/revoked.h"
#include "node/cell/migration/migration.h"
#include "node/cell/overview/overview.h"
#include "node/cell/quarantined.h"
#include "node/cell/registry/manager.h"
#include "node/cell/registry/writeback.h"
#include "node/cell/ring/ring.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/loop.h"

#define ANNOUNCE_NS    (60000 * CELL_MS) /* the figures of the disk */
#define RENEWAL_TICKS  600u
#define STARTING_TICKS 60u
#define RETRY_TICKS    10u

struct maintenance {
    struct env_timer timer;
    struct cell *cell;
    uint64_t announced_ns, ticks;
    bool refreshing;
};

/* --- this node's record --- */

static bool current(const struct cell *cell, const struct cell_node *self)
{
    return self->record.wire_version == wire_version() &&
           strcmp(self->record.release, PACTFS_VERSION) == 0 &&
           strcmp(self->record.address, cell->file.listen) == 0;
}

static enum err refresh_make(struct edit *edit)
{
    struct cell *cell = edit->cell;
    const struct cell_node *self = cell_node(cell, cell->file.node);
    if (!self || !self->revision || current(cell, self))
        return OK;
    struct record_node record = self->record;
    record.wire_version = wire_version();
    memcpy(record.release, PACTFS_VERSION, sizeof PACTFS_VERSION);
    memcpy(record.address, cell->file.listen, sizeof record.address);
    edit_put_node(edit, &record, self->revision);
    return OK;
}

static void refreshed(struct edit *edit, enum err err)
{
    (void)err;
    edit->cell->maintenance->refreshing = false;
    free(edit);
}

void maintenance_refresh(struct cell *cell)
{
    const struct cell_node *self = cell_node(cell, cell->file.node);
    if (!self || !self->revision || current(cell, self) || cell->maintenance->refreshing)
        return;
    struct edit *edit = edit_new(sizeof *edit, &cell->plane, refresh_make, refreshed);
    cell->maintenance->refreshing = true;
    edit_begin(edit);
}

/* --- --- */

static void announce(struct cell *cell)
{
    struct maintenance *maintenance = cell->maintenance;
    const struct cell_node *self = cell_node(cell, cell->file.node);
    uint64_t now = cell_now(cell);
    bool old = now - maintenance->announced_ns > ANNOUNCE_NS;
    if (self && cell->catalog->known && (self->alive_revision == 0 || old)) {
        maintenance->announced_ns = now;
        nodes_announce(cell);
    }
}

static void tick(struct env_timer *timer)
{
    struct cell *cell = ((struct maintenance *)timer)->cell;
    if (cell->stopping)
        return;
    announce(cell);
    maintenance_refresh(cell);
    cell_greet(cell);
    hello_tick(cell);
    revoked_tick(cell);
    registry_tick(cell);
    lost_tick(cell->lost);
    announce_tick(cell->announce);
    ldap_sync_tick(cell->ldap);
    plane_tick(&cell->plane);
    migration_tick(cell);
    cell_s3_tick(cell);
    host_loops_tick(cell);
    writeback_tick(cell);
    hosts_tidy(cell);
    home_disk_tick(cell);
    quarantined_tick(cell);
    disks_tick(cell);
    cell_return_tick(cell, cell->maintenance->ticks);
    overview_tick(cell->overview);
    vitals_tick(cell);
    if (leads_cell(cell))
        certificates_tidy(cell);
    renewal_list(cell);
    departed_tick(cell, cell->maintenance->ticks);
    authority_key_tick(cell, cell->maintenance->ticks);
    uint64_t ticks = cell->maintenance->ticks++;
    /* The first attempts may find no registry yet. */
    if (ticks % (ticks < STARTING_TICKS ? RETRY_TICKS : RENEWAL_TICKS) == 0)
        renewal_tick(cell);
    cell->env->ops->timer_start(cell->env, timer, PLANE_TICK_NS);
}

void maintenance_begin(struct cell *cell)
{
    cell->maintenance = zalloc(sizeof *cell->maintenance);
    cell->maintenance->cell = cell;
    cell->overview = overview_new(cell);
    vitals_begin(cell);
    cell->lost = lost_new(cell);
    cell->announce = announce_new(cell);
    cell->ldap = ldap_sync_new(cell);
    access_begin(cell);
    writeback_begin(cell);
    quarantined_begin(cell);
    cell_ring_begin(cell);
    migration_begin(cell);
    cell_s3_buckets(cell);
    cell->maintenance->timer.fire = tick;
    cell->env->ops->timer_start(cell->env, &cell->maintenance->timer, PLANE_TICK_NS / 10);
}

void maintenance_end(struct cell *cell)
{
    cell->env->ops->timer_stop(cell->env, &cell->maintenance->timer);
    cell_clock_end(cell);
    clones_leave(cell);
    announce_end(cell->announce);
    ldap_sync_end(cell->ldap);
    writeback_end(cell);
    cell_ring_end(cell);
    migration_end(cell);
    cell_s3_end(cell);
}
