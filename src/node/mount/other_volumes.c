/* SPDX-License-Identifier: MIT
 *
 * other_volumes.c: see other_volumes.h.
 */
#include "node/mount/other_volumes.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "node/mount/connection_mount.h"
#include "node/mount/mounting_private.h"

struct other_volume {
    struct mounting *mounting;
    const char *dir;
    struct connection connection;
    struct joint_part *part;
    struct agent *agent;
    struct mount *mount;
    bool opened;
};

struct other_volumes {
    struct mounting *mounting;
    void (*next)(struct mounting *mounting);
    uint32_t count, at, reached; /* at: of those that end one after another */
    struct other_volume items[];
};

/* --- reaching --- */

static void fail(struct other_volume *other)
{
    other->mounting->connection.error = other->connection.error;
    mounting_fail(other->mounting);
}

static void reached(void *ctx, enum err err)
{
    struct other_volume *other = ctx;
    struct other_volumes *all = other->mounting->others;
    if (other->mounting->stopping)
        return;
    if (err != OK)
        fail(other);
    else if (++all->reached == all->count)
        all->next(all->mounting);
}

static void prepare(struct other_volumes *all, const struct mounting_place *place)
{
    struct mounting *mounting = all->mounting;
    struct other_volume *other = &all->items[all->count++];
    other->mounting = mounting;
    other->dir = place->dir;
    other->connection = (struct connection){.home = mounting->connection.home,
                                            .loop = mounting->connection.loop,
                                            .env = mounting->connection.env,
                                            .isolated = true,
                                            .ready = reached,
                                            .outage_ns = TRANSACTION_OUTAGE_NS,
                                            .events = {.ctx = other}};
    connection_aim(&other->connection, &place->volume);
}

static bool begin(struct other_volume *other)
{
    other->opened = true;
    enum err err = connection_open(&other->connection);
    if (err == OK)
        err = connection_begin(&other->connection);
    if (err != OK)
        fail(other);
    return err == OK;
}

void other_volumes_reach(struct mounting *mounting, void (*next)(struct mounting *mounting))
{
    const struct mounting_transaction *transaction = mounting->options->transaction;
    struct other_volumes *all =
        allocated(calloc(1, sizeof *all + sizeof *all->items * transaction->other_count));
    mounting->others = all;
    all->mounting = mounting;
    all->next = next;
    for (uint32_t i = 0; i < transaction->other_count; i++)
        prepare(all, &transaction->others[i]);
    if (all->count == 0)
        next(mounting);
    for (uint32_t i = 0; i < all->count && begin(&all->items[i]); i++)
        ;
}

void other_volumes_join(struct other_volumes *all, struct joint *joint)
{
    for (uint32_t i = 0; i < all->count; i++)
        all->items[i].part = connection_join(&all->items[i].connection, joint);
}

enum err other_volumes_offer(const struct other_volumes *all, struct store_error *why)
{
    enum err err = OK;
    for (uint32_t i = 0; i < all->count && err == OK; i++) {
        const struct connection *connection = &all->items[i].connection;
        err = contract_offers(&connection->contract, FEATURE_JOINT_TRANSACTIONS, connection->volume,
                              why);
    }
    return err;
}

/* --- the mount --- */

static void on_unmounted(void *ctx)
{
    const struct other_volume *other = OWNER(ctx, struct other_volume, connection);
    journal("%s was unmounted by another program", other->dir);
    mounting_stop(other->mounting);
}

static bool mount_one(struct other_volume *other)
{
    struct connection *connection = &other->connection;
    struct mount_options options = connection_mount_options(connection);
    options.dir = other->dir;
    transacting_options(other->mounting, &options);
    options.on_unmounted = on_unmounted;
    struct agent_limits limits = agent_limits_default();
    enum err err = agent_new(connection->env, transacting_view(other->mounting, other->part),
                             &limits, &other->agent);
    if (err == OK)
        err =
            mount_open(connection->env, other->agent, &options, &other->mount, &connection->error);
    if (err != OK && !connection->error.text[0])
        snprintf(connection->error.text, sizeof connection->error.text, "cannot mount '%s': %s.",
                 connection->volume, err_text(err));
    if (err != OK)
        fail(other);
    return err == OK;
}

bool other_volumes_mount(struct other_volumes *all)
{
    uint32_t i = 0;
    while (i < all->count && mount_one(&all->items[i]))
        i++;
    return i == all->count;
}

/* --- the end: one after another --- */

static void end_each(struct mounting *mounting, void (*next)(struct mounting *mounting),
                     void (*one)(struct other_volumes *all))
{
    struct other_volumes *all = mounting->others;
    if (!all) {
        next(mounting);
        return;
    }
    all->at = 0;
    all->next = next;
    one(all);
}

static struct other_volume *current(struct other_volumes *all)
{
    if (all->at < all->count)
        return &all->items[all->at++];
    all->next(all->mounting);
    return NULL;
}

static void unmount_next(struct other_volumes *all);

static void unmounted(void *ctx, const struct mount_closed *how)
{
    struct other_volume *other = ctx;
    other->mount = NULL;
    if (how->timed_out)
        isolated_break(&other->part->isolated, ERR_IO);
    unmount_next(other->mounting->others);
}

static void unmount_next(struct other_volumes *all)
{
    struct other_volume *other = current(all);
    if (other && other->mount)
        mount_close(other->mount, unmounted, other);
    else if (other)
        unmount_next(all);
}

static void drain_next(struct other_volumes *all);

static void drained(void *ctx)
{
    drain_next(((struct other_volume *)ctx)->mounting->others);
}

static void drain_next(struct other_volumes *all)
{
    struct other_volume *other = current(all);
    if (!other)
        return;
    if (other->agent) {
        agent_forget_all(other->agent);
        agent_drain(other->agent, drained, other);
    } else {
        drain_next(all);
    }
}

static void close_next(struct other_volumes *all);

static void closed(void *ctx)
{
    close_next(((struct other_volume *)ctx)->mounting->others);
}

static void close_next(struct other_volumes *all)
{
    struct other_volume *other = current(all);
    if (!other)
        return;
    if (other->agent)
        agent_free(other->agent);
    other->agent = NULL;
    if (other->opened)
        connection_close(&other->connection, closed, other);
    else
        close_next(all);
}

void other_volumes_unmount(struct mounting *mounting, void (*next)(struct mounting *mounting))
{
    end_each(mounting, next, unmount_next);
}

void other_volumes_drain(struct mounting *mounting, void (*next)(struct mounting *mounting))
{
    end_each(mounting, next, drain_next);
}

void other_volumes_close(struct mounting *mounting, void (*next)(struct mounting *mounting))
{
    end_each(mounting, next, close_next);
}

/* --- meanwhile --- */

void other_volumes_tick(struct other_volumes *all, uint64_t now)
{
    for (uint32_t i = 0; all && i < all->count; i++) {
        struct other_volume *other = &all->items[i];
        if (other->opened)
            location_tick(&other->connection, now);
        if (other->mount)
            connection_tick(&other->connection, now);
    }
}

void other_volumes_give_up(struct other_volumes *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        connection_give_up(&all->items[i].connection);
}

void other_volumes_free(struct other_volumes *all)
{
    for (uint32_t i = 0; all && i < all->count; i++)
        connection_free(&all->items[i].connection);
    free(all);
}
