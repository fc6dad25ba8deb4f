/* SPDX-License-Identifier: MIT
 *
 * refill.c: see refill.h, and rescue.h for the invariants.
 */
#include "node/cell/registry/refill.h"

#include <stdio.h>
#include <string.h>

#include "core/cell/members.h"
#include "core/wire/message.h"
#include "io/etcd/etcd.h"
#include "io/registry/copy.h"
#include "node/cell/registry/writeback.h"

#define REVISIONS_UNSEEN (UINT64_C(1) << 32) /* more than the lost members can have made */
#define WRITE_TRIES      10u

struct batch {
    struct refill *refill;
    struct registry_write writes[REGISTRY_CHANGES_MAX];
    size_t count, bytes;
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

static void flush(struct batch *batch)
{
    struct registry *registry = batch->refill->registry;
    for (unsigned tries = batch->err == OK ? WRITE_TRIES : 0; tries > 0; tries--) {
        struct registry_change change = {
            .writes = batch->writes, .write_count = batch->count, .done = changed, .ctx = batch};
        registry->ops->change(registry, &change);
        if (await(batch) == OK)
            break;
    }
    batch->count = batch->bytes = 0;
}

static void put(struct batch *batch, const char *key, struct bytes value)
{
    if (batch->count == REGISTRY_CHANGES_MAX || batch->bytes > REGISTRY_CHANGE_MAX / 2)
        flush(batch);
    batch->writes[batch->count++] =
        (struct registry_write){arena_copy(batch->refill->arena, key, strlen(key)), value, false};
    batch->bytes += value.len;
}

/* RR2 */
static uint64_t raise_base(struct batch *batch)
{
    const struct refill *r = batch->refill;
    uint64_t base = REVISIONS_UNSEEN +
                    (r->found.revision > r->saved.revision ? r->found.revision : r->saved.revision);
    if (r->file->registry == CELL_REGISTRY_EMBEDDED)
        return 0; /* no other node has seen it */
    for (unsigned tries = 0; tries < WRITE_TRIES; tries++) {
        registry_etcd_raise_base(r->registry, base, answered, batch);
        if (await(batch) == OK)
            break;
    }
    return base;
}

static void put_node(struct batch *batch, struct record_node node)
{
    const struct cell_file *file = batch->refill->file;
    char key[REGISTRY_KEY_MAX + 1];
    node.registry = file->registry == CELL_REGISTRY_ETCD && node.number == file->node;
    node.member_fault = MEMBER_FAULT_NONE;
    put(batch, record_key_number(key, "node", node.number),
        record_encode_node(&node, batch->refill->arena));
}

/* A running node believes a registry that knows it, so the nodes follow the volumes. cell.json may
 * have nodes that joined later. */
static void put_nodes(struct batch *batch, const struct saved_registry *source)
{
    const struct cell_file *file = batch->refill->file;
    struct record_node node;
    char key[REGISTRY_KEY_MAX + 1], next[16] = "";
    for (size_t i = 0; i < source->count; i++)
        if (registry_key_begins(source->items[i].key, "node/") &&
            record_decode_node(source->items[i].value, &node) == OK)
            put_node(batch, node);
    for (const struct cell_place *place = file->nodes; place < file->nodes + file->node_count;
         place++) {
        next[0] = '\0';
        if (saved_registry_get(source, record_key_number(key, "node", place->number)))
            continue;
        node = (struct record_node){.number = place->number, .wire_version = WIRE_OLDEST};
        memcpy(node.name, place->name, sizeof node.name);
        memcpy(node.address, place->address, sizeof node.address);
        put_node(batch, node);
        snprintf(next, sizeof next, "%u", place->number + 1);
    }
    flush(batch);
    if (next[0])
        put(batch, "next/node", bytes_from(arena_copy(batch->refill->arena, next, strlen(next))));
}

static struct bytes cell_record(const struct refill *r, const struct saved_registry *source)
{
    const struct registry_item *item = saved_registry_get(source, "cell");
    struct record_cell cell = {.wire_version = WIRE_OLDEST};
    memcpy(cell.uuid, r->file->uuid, sizeof cell.uuid);
    memcpy(cell.name, r->file->name, sizeof cell.name);
    return item ? item->value : record_encode_cell(&cell, r->arena);
}

enum err refill_write(struct refill *refill)
{
    struct batch batch = {.refill = refill};
    const struct saved_registry *source = &refill->saved;
    const struct rescue_mark mark = {raise_base(&batch), source->revision};
    for (size_t i = 0; i < source->count; i++) {
        const char *key = source->items[i].key;
        if (strcmp(key, "cell") != 0 && strcmp(key, RESCUE_KEY) != 0 &&
            !registry_key_begins(key, "node/") && !registry_key_begins(key, "alive/"))
            put(&batch, key, source->items[i].value);
    }
    put(&batch, RESCUE_KEY, rescue_mark_encode(mark, refill->arena));
    put_nodes(&batch, source);
    put(&batch, "cell", cell_record(refill, source)); /* RR4 */
    flush(&batch);
    return batch.err;
}
