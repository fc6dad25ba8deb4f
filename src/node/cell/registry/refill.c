/* SPDX-License-Identifier: MIT
 *
 * refill.c: see refill.h, and rescue.h for the invariants.
 */
#include "node/cell/registry/refill.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/wire/message.h"
#include "io/etcd/etcd.h"

#define WRITE_TRIES 10u

struct batch {
    struct refill *refill;
    bool answered;
    enum err err;
};

static void answered(void *ctx, enum err err)
{
    struct batch *batch = ctx;
    batch->err = err;
    batch->answered = true;
    uv_stop(batch->refill->loop); /* after a timer, the turn would still wait for input */
}

static enum err await(struct batch *batch)
{
    while (!batch->answered)
        uv_run(batch->refill->loop, UV_RUN_ONCE);
    batch->answered = false;
    return batch->err;
}

static void keep_items(struct registry_read *read)
{
    struct refill *r = ((struct batch *)read->ctx)->refill;
    r->found = (struct saved_registry){.revision = read->revision,
                                       .count = read->err == OK ? read->count : 0};
    r->found.items = ARENA_ARRAY(r->arena, struct registry_item, r->found.count + 1);
    for (size_t i = 0; i < r->found.count; i++) {
        const struct registry_item *item = &read->items[i];
        r->found.items[i] = *item;
        r->found.items[i].key = arena_copy(r->arena, item->key, strlen(item->key));
        r->found.items[i].value.data = arena_copy(r->arena, item->value.data, item->value.len);
    }
    answered(read->ctx, read->err);
}

enum err refill_read(struct refill *refill)
{
    struct batch batch = {.refill = refill};
    struct registry_read read = {.key = "", .prefix = true, .done = keep_items, .ctx = &batch};
    refill->registry->ops->read(refill->registry, &read);
    return await(&batch);
}

/* --- writing; the first error stays --- */

static void changed(struct registry_change *change)
{
    answered(change->ctx, change->err);
}

static void commit(struct batch *batch, struct registry_change change)
{
    struct registry *registry = batch->refill->registry;
    change.done = changed;
    change.ctx = batch;
    for (unsigned tries = 0; tries < WRITE_TRIES; tries++) {
        registry->ops->change(registry, &change);
        if (await(batch) == OK)
            break;
    }
}

static uint64_t raise_base(struct batch *batch)
{
    const struct refill *r = batch->refill;
    uint64_t base = rescue_base(&r->saved, r->found.revision);
    if (r->file->registry == CELL_REGISTRY_EMBEDDED)
        return 0; /* no other node has seen it */
    for (unsigned tries = 0; tries < WRITE_TRIES; tries++) {
        registry_etcd_raise_base(r->registry, base, answered, batch);
        if (await(batch) == OK)
            break;
    }
    return base;
}

static const struct record_node *nodes_of(const struct cell_file *file, struct arena *arena)
{
    struct record_node *nodes = ARENA_ARRAY(arena, struct record_node, file->node_count + 1);
    for (uint32_t i = 0; i < file->node_count; i++) {
        nodes[i] =
            (struct record_node){.number = file->nodes[i].number, .wire_version = WIRE_UNREPORTED};
        memcpy(nodes[i].name, file->nodes[i].name, sizeof nodes[i].name);
        memcpy(nodes[i].address, file->nodes[i].address, sizeof nodes[i].address);
    }
    return nodes;
}

enum err refill_write(struct refill *refill)
{
    const struct cell_file *file = refill->file;
    struct batch batch = {.refill = refill};
    struct refill_facts facts = {.source = &refill->saved,
                                 .base = raise_base(&batch),
                                 .member = file->registry == CELL_REGISTRY_ETCD ? file->node : 0,
                                 .cell.wire_version = WIRE_UNREPORTED,
                                 .nodes = nodes_of(file, refill->arena),
                                 .node_count = file->node_count};
    INVARIANT(uv_random(NULL, NULL, &facts.timeline, sizeof facts.timeline, 0, NULL) == 0);
    memcpy(facts.cell.uuid, file->uuid, sizeof facts.cell.uuid);
    memcpy(facts.cell.name, file->name, sizeof facts.cell.name);
    struct refill_plan plan = refill_plan(&facts, refill->arena);
    while (plan.count && batch.err == OK)
        commit(&batch, refill_next(&plan));
    return batch.err;
}
