/* SPDX-License-Identifier: MIT
 *
 * relay.c: see relay.h.
 */
#include "node/cell/volumes/relay.h"

#include <stdlib.h>

#include "core/chunk/cold/bucket.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/loop.h"

enum kind { READ, CHANGE, WATCH, BUCKET };

struct proxy {
    LIST_ENTRY(proxy) link;
    struct relay *relay;
    enum kind kind;
    void *request;   /* the manager's; NULL: it has ended */
    const void *ctx; /* of a read or a change */
    union {
        struct registry_read read;
        struct registry_change change;
        struct registry_watch watch;
        struct bucket_call bucket;
    };
};

struct relay {
    struct registry registry;
    struct buckets buckets;
    struct host *host;
    LIST_HEAD(, proxy) live, ended;
};

static void end(struct proxy *proxy)
{
    INVARIANT(proxy->request);
    proxy->request = NULL;
    LIST_REMOVE(proxy, link);
    LIST_INSERT_HEAD(&proxy->relay->ended, proxy, link); /* RL2 */
}

/* --- answers --- */

/* The manager's request, with the volume at home; NULL: RL1. */
static void *recall(const struct proxy *proxy)
{
    host_recall(proxy->relay->host);
    return proxy->request;
}

static void read_done(struct registry_read *inner)
{
    struct registry_read *read = recall(inner->ctx);
    if (!read)
        return;
    end(inner->ctx);
    read->err = inner->err;
    read->items = inner->items;
    read->count = inner->count;
    read->revision = inner->revision;
    read->done(read);
}

static void change_done(struct registry_change *inner)
{
    struct registry_change *change = recall(inner->ctx);
    if (!change)
        return;
    end(inner->ctx);
    change->err = inner->err;
    change->revision = inner->revision;
    change->done(change);
}

static void watch_changed(struct registry_watch *inner, const struct registry_item *item)
{
    struct registry_watch *watch = recall(inner->ctx);
    if (watch)
        watch->changed(watch, item);
}

static void watch_lost(struct registry_watch *inner)
{
    struct registry_watch *watch = recall(inner->ctx);
    if (watch && watch->lost)
        watch->lost(watch);
}

static void watch_caught_up(struct registry_watch *inner)
{
    struct registry_watch *watch = recall(inner->ctx);
    if (watch && watch->caught_up)
        watch->caught_up(watch);
}

static void bucket_done(struct bucket_call *inner, enum err err, const struct bucket_answer *answer)
{
    struct proxy *proxy = OWNER(inner, struct proxy, bucket);
    struct bucket_call *call = recall(proxy);
    if (!call)
        return;
    end(proxy);
    call->impl = NULL;
    call->done(call, err, answer);
}

/* --- requests, on the main loop --- */

struct order {
    struct relay *relay;
    enum kind kind;
    void *request;
    const void *ctx;
};

static void begin_at_registry(struct proxy *proxy, struct registry *registry)
{
    if (proxy->kind == READ) {
        proxy->read = *(struct registry_read *)proxy->request;
        proxy->read.done = read_done;
        proxy->read.ctx = proxy;
        registry->ops->read(registry, &proxy->read);
    } else if (proxy->kind == CHANGE) {
        proxy->change = *(struct registry_change *)proxy->request;
        proxy->change.done = change_done;
        proxy->change.ctx = proxy;
        registry->ops->change(registry, &proxy->change);
    } else {
        const struct registry_watch *watch = proxy->request;
        proxy->watch = (struct registry_watch){.prefix = watch->prefix,
                                               .changed = watch_changed,
                                               .lost = watch_lost,
                                               .caught_up = watch_caught_up,
                                               .ctx = proxy};
        registry->ops->watch(registry, &proxy->watch);
    }
}

static void begin(void *ctx)
{
    const struct order *order = ctx;
    struct cell *cell = order->relay->host->cell;
    struct proxy *proxy = zalloc(sizeof *proxy);
    proxy->relay = order->relay;
    proxy->kind = order->kind;
    proxy->request = order->request;
    proxy->ctx = order->ctx;
    LIST_INSERT_HEAD(&order->relay->live, proxy, link);
    if (order->kind != BUCKET) {
        begin_at_registry(proxy, cell->registry);
        return;
    }
    struct bucket_call *call = order->request;
    struct buckets *buckets = cell_s3_buckets(cell);
    INVARIANT(!call->impl);
    proxy->bucket = *call;
    proxy->bucket.done = bucket_done;
    call->impl = proxy;
    buckets->begin(buckets, &proxy->bucket);
}

static void withdraw(struct proxy *proxy)
{
    struct cell *cell = proxy->relay->host->cell;
    if (proxy->kind == BUCKET)
        bucket_cancel(cell_s3_buckets(cell), &proxy->bucket);
    else if (proxy->kind == WATCH)
        cell->registry->ops->unwatch(cell->registry, &proxy->watch);
    else
        cell->registry->ops->forget(cell->registry, proxy);
    end(proxy);
}

/* The order names one request; or else reads and changes, by their ctx. */
static void withdraw_all(void *ctx)
{
    const struct order *order = ctx;
    for (struct proxy *proxy = LIST_FIRST(&order->relay->live), *next; proxy; proxy = next) {
        next = LIST_NEXT(proxy, link);
        if (order->request ? proxy->request == order->request && proxy->kind == order->kind
                           : proxy->ctx == order->ctx && proxy->kind <= CHANGE)
            withdraw(proxy);
    }
}

/* --- requests, on the volume loop --- */

static void ask_registry(struct registry *registry, void (*run)(void *ctx), struct order order)
{
    order.relay = OWNER(registry, struct relay, registry);
    host_call(order.relay->host, run, &order);
}

static void relay_read(struct registry *registry, struct registry_read *read)
{
    ask_registry(registry, begin, (struct order){.kind = READ, .request = read, .ctx = read->ctx});
}

static void relay_change(struct registry *registry, struct registry_change *change)
{
    ask_registry(registry, begin,
                 (struct order){.kind = CHANGE, .request = change, .ctx = change->ctx});
}

static void relay_watch(struct registry *registry, struct registry_watch *watch)
{
    ask_registry(registry, begin, (struct order){.kind = WATCH, .request = watch});
}

static void relay_unwatch(struct registry *registry, struct registry_watch *watch)
{
    ask_registry(registry, withdraw_all, (struct order){.kind = WATCH, .request = watch});
}

static void relay_forget(struct registry *registry, const void *ctx)
{
    ask_registry(registry, withdraw_all, (struct order){.ctx = ctx});
}

static void relay_begin(struct buckets *buckets, struct bucket_call *call)
{
    struct relay *relay = OWNER(buckets, struct relay, buckets);
    host_call(relay->host, begin, &(struct order){relay, BUCKET, call, NULL});
}

static void relay_cancel(struct buckets *buckets, struct bucket_call *call)
{
    struct relay *relay = OWNER(buckets, struct relay, buckets);
    INVARIANT(call->impl);
    host_call(relay->host, withdraw_all, &(struct order){relay, BUCKET, call, NULL});
    call->impl = NULL;
}

static const struct registry_ops ops = {.read = relay_read,
                                        .change = relay_change,
                                        .watch = relay_watch,
                                        .unwatch = relay_unwatch,
                                        .forget = relay_forget};

/* --- beginning and end --- */

struct registry *relay_registry(struct relay *relay)
{
    return &relay->registry;
}

struct buckets *relay_buckets(struct relay *relay)
{
    return &relay->buckets;
}

/* The registry's times change when it moves to etcd. */
void relay_tidy(struct relay *relay)
{
    const struct registry *registry = relay->host->cell->registry;
    relay->registry = (struct registry){&ops, registry->deadline_ns, registry->lease_ns};
    for (struct proxy *proxy = LIST_FIRST(&relay->ended), *next; proxy; proxy = next) {
        next = LIST_NEXT(proxy, link);
        free(proxy);
    }
    LIST_INIT(&relay->ended);
}

struct relay *relay_new(struct host *host)
{
    struct relay *relay = zalloc(sizeof *relay);
    relay->host = host;
    relay->buckets = (struct buckets){.begin = relay_begin, .cancel = relay_cancel};
    relay_tidy(relay);
    return relay;
}

void relay_free(struct relay *relay)
{
    while (!LIST_EMPTY(&relay->live))
        withdraw(LIST_FIRST(&relay->live));
    relay_tidy(relay);
    free(relay);
}
