/* SPDX-License-Identifier: MIT
 *
 * chunks.c: see chunks.h.
 */
#include "node/cell/volumes/chunks.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/cell/chunk_policy.h"
#include "core/chunk/server.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/migration/migration.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/loop.h"
#include "node/cell/volumes/relay.h"

void cell_chunks_deliver(struct cell *cell, uint32_t from, const struct message *message)
{
    chunk_server_deliver(cell->chunks, from, message);
}

void cell_chunks_stop(struct cell *cell)
{
    chunk_server_stop(cell->chunks);
}

void cell_chunks_purge(struct cell *cell, const struct cell_volume *volume)
{
    char uuid[33], dir[HOME_PATH_MAX + 64];
    INVARIANT(volume->gone && volume->record.deleted);
    record_uuid_print(volume->record.identity.uuid, uuid);
    snprintf(dir, sizeof dir, "%s/chunks/%s", cell->home.path, uuid);
    if (access(dir, F_OK) == 0)
        host_remove_later(cell, dir);
    disks_purge(cell, volume->record.identity.uuid);
}

struct listing {
    const struct host *host;
    struct chunk_servers *out;
};

static void list_servers(void *ctx)
{
    const struct host *host = ((struct listing *)ctx)->host;
    struct chunk_servers *out = ((struct listing *)ctx)->out;
    struct cell_volume *volume = host->volume;
    if (!cell_has_chunks(volume))
        return;
    const struct replica_manager *manager = host_manager(volume);
    struct rm_status status = {.leads = false};
    if (manager)
        rm_status(manager, &status);
    chunk_policy(host->cell->catalog, volume, manager ? &status.view : NULL, out);
    out->gateway = migration_gateway(host->cell, volume);
}

static void ask_for_servers(void *ctx, struct chunk_servers *out)
{
    host_call(ctx, list_servers, &(struct listing){ctx, out});
}

struct keeping {
    const struct host *host;
    struct s3_objects objects;
};

static void keep_objects(void *ctx)
{
    const struct keeping *keeping = ctx;
    cell_s3_quarantine(keeping->host->cell, keeping->host->volume, &keeping->objects);
}

static void quarantine_objects(void *ctx, const char *store, const struct chunk_name *names,
                               uint32_t count)
{
    host_call(ctx, keep_objects, &(struct keeping){ctx, {store, names, count}});
}

struct sending {
    const struct host *host;
    uint32_t to;
    const struct env_iov *pieces;
    int count;
    enum err err;
};

static void send_now(void *ctx)
{
    struct sending *s = ctx;
    struct net *net = migration_origin_net(s->host->cell, s->host->volume);
    if (net)
        s->err = net->ops->send(net, s->to, s->pieces, s->count);
}

static enum err send_to_origin(void *ctx, uint32_t to, const struct env_iov *pieces, int count)
{
    struct sending sending = {ctx, to, pieces, count, ERR_UNREACHABLE};
    host_call(ctx, send_now, &sending);
    return sending.err;
}

struct chunk_site cell_chunks_site(struct host *host)
{
    struct chunk_site site = {.servers = ask_for_servers,
                              .ctx = host,
                              .limits = chunk_limits_default(),
                              .buckets = relay_buckets(host->relay),
                              .quarantine = quarantine_objects,
                              .to_origin = send_to_origin};
    memcpy(site.cell, host->cell->file.uuid, sizeof site.cell);
    return site;
}
