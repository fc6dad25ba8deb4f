/* SPDX-License-Identifier: MIT
 *
 * machines.c: see machines.h.
 */
#include "machines.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/base/same_bytes.h"
#include "core/fs/dir.h"
#include "core/replica/reconcile/trace.h"

#define FILE_ROOM (1u << 16)

struct fixture *fixture_of(struct world *w, uint32_t node)
{
    return node ? &w->machines[node].copy : &w->volume;
}

static struct stamp stamp_now(const struct world *w, uint32_t node)
{
    return (struct stamp){(uint64_t)w->now / 1000 << 12, node};
}

/* Of the next commit: as a replica gives it, with the time. */
static uint64_t next_order(const struct world *w)
{
    uint64_t now = stamp_now(w, 0).time;
    return now > w->order ? now : w->order + 1;
}

static struct apart apart_of(struct world *w, struct workspace *ws)
{
    uint64_t next = next_order(w);
    return (struct apart){.ws = ws, .volume = &w->volume.volume, .order = next, .now = next};
}

/* As the machines are called in names of what lies beside. */
static struct bytes name_of(uint32_t node)
{
    return (struct bytes){(const uint8_t *)"VABCDE" + node, 1};
}

static enum err name_machines(void *ctx, struct workspace *ws)
{
    (void)ctx;
    for (uint32_t node = 0; node <= MACHINES; node++) {
        struct trace name = {.when = {1, node}, .name = name_of(node)};
        trace_put(ws, 0, TRACE_MACHINE | node, &name);
    }
    return OK;
}

void world_begin(struct world *w, uint32_t machines)
{
    memset(w, 0, sizeof *w);
    fixture_init(&w->volume);
    assert_int_equal(fixture_run(&w->volume, name_machines, NULL), OK);
    w->now = w->volume.now;
    w->count = machines;
    for (uint32_t i = 1; i <= machines; i++) {
        w->machines[i].node = i;
        w->machines[i].number = 1;
        w->machines[i].next_ino = UINT64_C(1000000) * i;
        arena_init(&w->machines[i].arena);
        fixture_init(&w->machines[i].copy);
    }
}

void world_end(struct world *w)
{
    fixture_free(&w->volume);
    for (uint32_t i = 1; i <= w->count; i++) {
        fixture_free(&w->machines[i].copy);
        arena_free(&w->machines[i].arena);
    }
}

static enum err forget(void *ctx, struct workspace *ws)
{
    struct world *w = ctx;
    struct trace trimmed = {.when = {1, 0}, .order = w->order};
    for (size_t i = 0; i < w->volume.count; i++) {
        const struct object_key *key = &w->volume.items[i]->key;
        if (trace_is_key(key) && key->ino != trace_key(0, 0).ino)
            ws_delete(ws, *key);
    }
    trace_put(ws, 0, TRACE_TRIMMED, &trimmed);
    return OK;
}

void world_forget(struct world *w)
{
    assert_int_equal(fixture_run(&w->volume, forget, w), OK);
}

/* --- copies --- */

static struct item *copy_item(const struct item *from)
{
    struct item *item = malloc(sizeof *item);
    assert_non_null(item);
    *item = *from;
    uint8_t *value = malloc(from->value.len + 1);
    assert_non_null(value);
    if (from->value.len)
        memcpy(value, from->value.data, from->value.len);
    item->value.data = value;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        if (!from->data[i])
            continue;
        item->data[i] = malloc(PAGE_BYTES);
        assert_non_null(item->data[i]);
        memcpy(item->data[i], from->data[i], PAGE_BYTES);
    }
    return item;
}

void machine_take(struct world *w, uint32_t node)
{
    struct machine *m = &w->machines[node];
    fixture_free(&m->copy);
    fixture_init(&m->copy);
    struct fixture empty = m->copy;
    m->copy.count = 0;
    for (size_t i = 0; i < empty.count; i++) {
        free((void *)(uintptr_t)empty.items[i]->value.data);
        free(empty.items[i]);
    }
    free(empty.items);
    m->copy.count = m->copy.room = w->volume.count;
    m->copy.items = calloc(w->volume.count, sizeof *m->copy.items);
    assert_non_null(m->copy.items);
    for (size_t i = 0; i < w->volume.count; i++)
        m->copy.items[i] = copy_item(w->volume.items[i]);
    m->copy.stamps = w->volume.stamps;
    m->seen = w->order;
    m->count = m->sent = 0;
    arena_reset(&m->arena);
}

size_t read_file(struct fixture *f, uint64_t ino, uint8_t *out, size_t room)
{
    size_t got = 0;
    assert_int_equal(do_read(f, ino, 0, (struct bytes){out, room}, &got), OK);
    assert_true(got < room);
    return got;
}

/* --- doing --- */

struct doing {
    struct world *w;
    struct fixture *f;
    struct fs_op *op;
    uint32_t node;
};

static enum err apply(void *ctx, struct workspace *ws)
{
    struct doing *d = ctx;
    struct apart apart = apart_of(d->w, ws);
    enum err err = d->node ? fs_apply(ws, &d->f->volume, d->op, &d->f->result)
                           : apart_apply(&apart, d->op, &d->f->result);
    assert_false(err == OK && d->f->result.again);
    return err;
}

static struct trace last_place(struct machine *m, uint64_t ino)
{
    const struct object_key key = trace_key(ino, TRACE_PLACE);
    struct trace place = {0};
    for (size_t i = 0; i < m->copy.count; i++)
        if (object_key_equal(&m->copy.items[i]->key, &key))
            assert_int_equal(trace_decode(m->copy.items[i]->value, &place), OK);
    return place;
}

/* As agents do: what comes without a name gets one of the file; of several, that given last. */
static void name_it(struct machine *m, struct fs_op *op)
{
    const struct trace place = last_place(m, op->ino);
    for (size_t i = 0; i < m->copy.count; i++) {
        const struct item *item = m->copy.items[i];
        struct dir_bucket bucket = {.key = item->key};
        if (item->key.kind != OBJECT_DIRENT)
            continue;
        assert_int_equal(bucket_decode(&m->arena, item->value, &bucket), OK);
        for (uint32_t k = 0; k < bucket.count; k++) {
            bool last =
                item->key.ino == place.dir && same_bytes(bucket.entries[k].name, place.name);
            if (bucket.entries[k].ino != op->ino || (op->name2.len && !last))
                continue;
            op->ino2 = item->key.ino;
            op->name2 = bucket.entries[k].name;
        }
    }
}

static void write_down(struct world *w, struct machine *m, const struct fs_op *op)
{
    struct apart_change change;
    struct logged *logged = &m->log[m->count];
    if (!change_of(&m->copy.ws, op, &m->copy.result, &change))
        return;
    assert_true(m->count < ROOM);
    m->count++;
    if (change.op.code == FS_WRITE)
        name_it(m, &change.op);
    change.when = stamp_now(w, m->node);
    change.seen = m->seen;
    change.spare = m->next_ino;
    m->next_ino += 2;
    *logged = (struct logged){.bytes = change_encode(&change, &m->arena)};
    if (change.op.code != FS_WRITE)
        return;
    uint8_t *text = arena_alloc(&m->arena, FILE_ROOM);
    logged->source = change.op.ino;
    logged->contents = (struct bytes){text, read_file(&m->copy, logged->source, text, FILE_ROOM)};
}

enum err machine_do(struct world *w, uint32_t node, struct fs_op *op)
{
    struct doing doing = {w, fixture_of(w, node), op, node};
    w->now += 1000000000;
    op->cred = doing.f->cred;
    op->now = w->now;
    if (fs_takes_number(op))
        op->new_ino = node ? w->machines[node].next_ino++ : w->volume.next_ino++;
    enum err err = fixture_run(doing.f, apply, &doing);
    if (err != OK || fs_only_reads(op))
        return err;
    struct fs_result result = doing.f->result;
    if (node == 0)
        w->order = next_order(w);
    else
        write_down(w, &w->machines[node], op);
    doing.f->result = result;
    return OK;
}

/* --- coming back --- */

struct replaying {
    struct world *w;
    struct bytes batch;
    uint32_t count;       /* of changes in it */
    enum apart_fate fate; /* of the first */
};

static enum err take(void *ctx, struct workspace *ws)
{
    struct replaying *r = ctx;
    struct apart apart = apart_of(r->w, ws);
    struct fs_op op = {.code = FS_WRITE, .flags = FS_WRITE_CHANGES, .value = r->batch};
    struct fs_result result;
    enum err err = apart_apply(&apart, &op, &result);
    if (err != OK)
        return err;
    assert_int_equal(result.value.len, r->count);
    r->fate = (enum apart_fate)result.value.data[0];
    return OK;
}

/* As a batch of its own; and once more, as if the answer had been lost. */
static enum apart_fate take_twice(struct world *w, const struct apart_change *change)
{
    struct machine *m = &w->machines[change->when.node];
    struct sent sent = {.number = m->number, .bytes = change_encode(change, &m->arena)};
    struct batch batch = {.node = m->node, .name = name_of(m->node), .count = 1, .changes = &sent};
    struct replaying first = {.w = w, .batch = batch_encode(&batch, &m->arena), .count = 1},
                     second = first;
    assert_int_equal(fixture_run(&w->volume, take, &first), OK);
    w->order = next_order(w);
    if (first.fate == APART_WHOLE)
        return first.fate;
    assert_int_equal(fixture_run(&w->volume, take, &second), OK);
    assert_int_equal(second.fate, APART_NOTHING);
    w->order = next_order(w);
    m->number++;
    return first.fate;
}

static void send(struct world *w, struct apart_change *change, struct bytes contents)
{
    struct apart_piece piece = {0, contents};
    struct apart_contents all = {.size = contents.len, .whole = true, .count = 1, .pieces = &piece};
    bool part = change->op.code == FS_WRITE && change->op.length != UINT64_MAX;
    if (change->op.code == FS_WRITE || change->op.code == FS_MKNOD)
        change->contents = &all;
    if (part) { /* the part alone, first */
        const struct fs_op *op = &change->op;
        all.whole = false;
        all.appends = op->flags & FS_WRITE_APPEND;
        piece.offset = all.appends ? 0 : op->offset;
        piece.bytes = (struct bytes){contents.data + op->offset, op->length};
    }
    enum apart_fate fate = take_twice(w, change);
    if (fate == APART_WHOLE) {
        all = (struct apart_contents){
            .size = contents.len, .whole = true, .count = 1, .pieces = &piece};
        piece = (struct apart_piece){0, contents};
        fate = take_twice(w, change);
    }
    assert_int_not_equal(fate, APART_WHOLE);
    if (getenv("APART_SHOW")) {
        char op[512], tree[FILE_ROOM];
        print_tree(&w->volume, tree, sizeof tree);
        print_message("%s of %llu by %u: %s -> %s\n", fs_op_print(&change->op, op, sizeof op),
                      (unsigned long long)change->subject, (unsigned)change->when.node,
                      apart_fate_text(fate), tree);
    }
    w->fates[fate]++;
    if (w->volume.count < 500 || w->order % 100 == 0) /* it takes as long as there is much */
        fixture_check(&w->volume);
}

static struct apart_change decoded(struct machine *m, const struct logged *logged)
{
    struct apart_change change;
    assert_int_equal(change_decode(logged->bytes, &m->arena, &change), OK);
    return change;
}

void machine_return(struct world *w, uint32_t node, uint32_t most)
{
    struct machine *m = &w->machines[node];
    for (; m->sent < m->count && most > 0; most--, m->sent++) {
        struct apart_change change = decoded(m, &m->log[m->sent]);
        send(w, &change, m->log[m->sent].contents);
    }
}

void machine_return_folded(struct world *w, uint32_t node)
{
    struct machine *m = &w->machines[node];
    uint32_t count = m->count - m->sent;
    struct entry *entries = calloc(count + 1, sizeof *entries);
    assert_non_null(entries);
    for (uint32_t i = 0; i < count; i++)
        entries[i].change = decoded(m, &m->log[m->sent + i]);
    fold(entries, count, &m->arena);
    for (uint32_t i = 0; i < count; i++) {
        struct bytes contents = {0};
        uint8_t *text = arena_alloc(&m->arena, FILE_ROOM);
        if (entries[i].dropped)
            continue;
        bool gone = entries[i].source && (do_getattr(&m->copy, entries[i].source) != OK ||
                                          m->copy.result.attr.nlink == 0);
        if (gone && entries[i].change.op.code == FS_WRITE && !entries[i].change.nameless)
            continue; /* a client has reclaimed it */
        if (entries[i].source && (!gone || entries[i].change.op.code != FS_MKNOD))
            contents =
                (struct bytes){text, read_file(&m->copy, entries[i].source, text, FILE_ROOM)};
        send(w, &entries[i].change, contents);
    }
    m->sent = m->count;
    free(entries);
}

uint32_t machine_return_at_once(struct world *w, uint32_t node)
{
    struct machine *m = &w->machines[node];
    struct sent changes[BATCH_MOST];
    struct batch batch = {.node = node, .name = name_of(node), .changes = changes};
    struct replaying r = {.w = w};
    for (; m->sent < m->count; m->sent++) {
        assert_true(batch.count < BATCH_MOST);
        if (decoded(m, &m->log[m->sent]).op.code != FS_WRITE)
            changes[batch.count++] =
                (struct sent){.number = m->number++, .bytes = m->log[m->sent].bytes};
    }
    r.batch = batch_encode(&batch, &m->arena);
    r.count = batch.count;
    assert_int_equal(fixture_run(&w->volume, take, &r), OK);
    w->order = next_order(w);
    return w->volume.rounds;
}
