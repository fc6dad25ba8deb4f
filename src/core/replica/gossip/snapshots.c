/* SPDX-License-Identifier: MIT
 *
 * snapshots.c: see snapshots.h.
 */
#include "core/replica/gossip/snapshots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/base/same_bytes.h"
#include "core/contract/traits.h"
#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/private.h"
#include "core/replica/gossip/stored.h"
#include "core/txn/execution.h"
#include "core/wire/notices.h"

#define LIST_MAX     (GROUP_MAX * FS_SNAPSHOTS_MAX)
#define SUFFIX_BYTES 12u
#define PATIENCE     5u /* times `failover`: for updates on the way, which may delete it */
#define FAILURES_MAX 3u

/* --- the list --- */

struct list {
    struct fs_entry *entries; /* oldest first */
    uint32_t count;
};

static const struct fs_entry *find(const struct list *list, struct bytes name)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (same_bytes(list->entries[i].name, name))
            return &list->entries[i];
    return NULL;
}

/* LS3 */
static struct bytes unused_name(const struct list *list, struct bytes name, struct arena *arena)
{
    struct bytes unused = name;
    size_t stem = name.len < FS_NAME_MAX - SUFFIX_BYTES ? name.len : FS_NAME_MAX - SUFFIX_BYTES;
    for (uint32_t n = 2; find(list, unused); n++) {
        char *text = arena_alloc(arena, stem + SUFFIX_BYTES);
        snprintf(text, stem + SUFFIX_BYTES, "%.*s~%u", (int)stem, (const char *)name.data, n);
        unused = bytes_from(text);
    }
    return unused;
}

static enum err decode(struct workspace *ws, uint64_t number, struct bytes value,
                       struct fs_entry *out)
{
    const struct object_key key = snapshot_key(number);
    const struct object_version version = {.stamp.time = number, .present = true, .value = value};
    return fs_snapshot_decode(&ws->arena, &key, &version, out);
}

static enum err read_list(struct workspace *ws, struct list *out)
{
    const struct ws_range range = {OBJECT_ORPHAN, OBJECT_SNAPSHOTS, 0, UINT64_MAX, LIST_MAX};
    struct ws_scan scan;
    enum err err = ws_scan(ws, &range, &scan);
    if (err != OK)
        return err;
    *out = (struct list){.entries = ARENA_ARRAY(&ws->arena, struct fs_entry, scan.count + 1)};
    for (; out->count < scan.count; out->count++) {
        const struct ws_found *found = &scan.found[out->count];
        struct fs_entry *entry = &out->entries[out->count];
        err = decode(ws, found->key.sub, found->version.value, entry);
        if (err != OK)
            return err;
        entry->name = unused_name(out, entry->name, &ws->arena);
    }
    return OK;
}

static enum err answer_readdir(const struct list *list, struct request *request)
{
    uint32_t first = 0;
    while (first < list->count && list->entries[first].cookie <= request->op.offset)
        first++;
    uint32_t left = list->count - first;
    request->result.entries = list->entries + first;
    request->result.entry_count = left < request->op.length ? left : (uint32_t)request->op.length;
    request->result.end = request->result.entry_count == left;
    return request->op.length ? OK : ERR_INVAL;
}

/* --- what clients ask for --- */

/* The file system checks the name and the caller, and encodes the object. */
static enum err try_mkdir(struct journal *j, struct request *request, struct bytes *value)
{
    struct workspace *ws = &request->ws;
    struct fs_op op = request->op;
    uint64_t mark = ws_mark(ws);
    op.code = FS_MKDIR;
    enum err err = fs_apply(ws, j->options.volume, &op, &request->result);
    if (err != OK)
        return err;
    struct bytes put = ws_write_set(ws).items[0].value;
    *value = (struct bytes){memcpy(arena_alloc(&ws->arena, put.len), put.data, put.len), put.len};
    ws_rollback(ws, mark);
    return OK;
}

static enum err announce(struct journal *j, struct request *request, const struct update_call *call,
                         const struct snapshot_notice *notice)
{
    struct workspace *ws = &request->ws;
    struct apart_change change = {.subject = FS_TOLD_INO, .op = snapshot_notice_encode(notice)};
    struct blob blob;
    bool all = false;
    change.when = (struct stamp){journal_when(j), j->author};
    enum err err = make_update(j, ws, &change, call, &request->result);
    if (err == OK)
        err = blob_peek(j, ws, blob_key(BLOB_UPDATE, j->plan.next), 0, &blob);
    if (err == OK && !blob.body.data) /* the others examine only small updates */
        err = ERR_LIMIT;
    if (err == OK)
        err = settle(j, ws, &all);
    if (err == OK)
        plan_end(j, ws);
    return err;
}

static enum err take(struct journal *j, struct request *request, const struct update_call *call,
                     const struct fs_entry *there)
{
    struct snapshot_notice notice = {.number = journal_when(j) + j->options.node};
    enum err err = try_mkdir(j, request, &notice.object);
    if (err != OK || there)
        return err ? err : ERR_EXIST;
    ws_put(&request->ws, snapshot_key(notice.number), notice.object);
    return announce(j, request, call, &notice);
}

static enum err drop(struct journal *j, struct request *request, const struct update_call *call,
                     const struct fs_entry *there)
{
    struct bytes unused;
    enum err err = there ? try_mkdir(j, request, &unused) : ERR_NOENT;
    if (!there || (err != OK && err != ERR_LIMIT))
        return err;
    request->result.attr = there->attr;
    ws_delete(&request->ws, snapshot_key(there->cookie));
    return announce(j, request, call,
                    &(struct snapshot_notice){.number = there->cookie, .deletes = true});
}

/* LZ6 of journal.h */
static enum err was_answered(struct workspace *ws, const struct update_call *call, bool *out)
{
    struct object_version version;
    struct called called;
    enum err err = call->session ? ws_get(ws, called_key(call), &version) : OK;
    *out = err == OK && call->session && called_before(&version, call, &called);
    return err;
}

static enum err answer_read(const struct list *list, struct request *request)
{
    if (request->op.code == FS_READDIR)
        return answer_readdir(list, request);
    const struct fs_entry *there = find(list, request->op.name);
    if (there)
        request->result.attr = there->attr;
    return there ? OK : ERR_NOENT;
}

enum err lazy_snapshots_read(struct request *request)
{
    struct list list;
    enum err err = read_list(&request->ws, &list);
    request->result = (struct fs_result){0};
    return err ? err : answer_read(&list, request);
}

static enum err apply(struct journal *j, struct request *request, const struct update_call *call)
{
    const struct fs_op *op = &request->op;
    struct list list;
    bool answered = false;
    enum err err = plan_begin(j, &request->ws);
    if (err == OK)
        err = read_list(&request->ws, &list);
    if (err != OK || op->code == FS_READDIR || op->code == FS_LOOKUP)
        return err ? err : answer_read(&list, request);
    const struct fs_entry *there = find(&list, op->name);
    err = was_answered(&request->ws, call, &answered);
    if (err != OK || answered)
        return err;
    return op->code == FS_MKDIR ? take(j, request, call, there) : drop(j, request, call, there);
}

enum err lazy_snapshots_apply(struct lazy *l, struct request *request,
                              const struct update_call *call)
{
    enum fs_code code = request->op.code;
    struct workspace *ws = &request->ws;
    if (code != FS_LOOKUP && code != FS_READDIR && code != FS_MKDIR && code != FS_RMDIR)
        return fs_apply(ws, l->journal->options.volume, &request->op, &request->result);
    if (!journal_is_settled(l->journal))
        return ERR_MOVED;
    uint64_t mark = ws_mark(ws);
    request->result = (struct fs_result){0};
    enum err err = apply(l->journal, request, call);
    if ((err == ERR_NOENT || (err == OK && code == FS_READDIR)) && lazy_snapshots_hasten(l))
        err = ERR_MOVED; /* LS4 */
    if (err != OK)
        ws_rollback(ws, mark);
    return err;
}

/* --- what other replicas have asked for --- */

struct order_read {
    struct update update;
    struct snapshot_notice notice;
};

/* A read outside of any request. It needs no pages, so it never waits. */
struct direct_read {
    struct lazy *l;
    uint64_t seq; /* of the update */
    struct blob update;
    struct list list;
};

static enum err supply(void *ctx, struct workspace *ws)
{
    return fetch_at_hand(ws, ((const struct direct_read *)ctx)->l->store, STAMP_MAX);
}

static enum err peek_update(void *ctx, struct workspace *ws)
{
    struct direct_read *read = ctx;
    return blob_peek(read->l->journal, ws, blob_key(BLOB_UPDATE, read->seq), 0, &read->update);
}

static enum err peek_list(void *ctx, struct workspace *ws)
{
    return read_list(ws, &((struct direct_read *)ctx)->list);
}

/* False: the record is about something else. */
static bool read_order(struct lazy *l, struct workspace *ws, uint64_t seq, struct order_read *out)
{
    struct direct_read read = {.l = l, .seq = seq};
    struct ws_execution run = {.operation = peek_update, .supply = supply, .ctx = &read};
    struct apart_change change;
    ws_reset(ws);
    return execution_run(&run, ws) == OK && read.update.body.data &&
           update_unpack(read.update.body, &ws->arena, &out->update) == OK &&
           !update_only_orders(&out->update) && !bundle_is(out->update.change) &&
           ruled_decode(out->update.change, &ws->arena, &change) == OK &&
           snapshot_notice_decode(&change.op, &out->notice);
}

static void remove_order(struct lazy_snapshots *s, uint32_t at)
{
    memmove(s->orders + at, s->orders + at + 1, (--s->count - at) * sizeof *s->orders);
    s->awaited &= s->count > 0;
}

static void add_order(struct lazy *l, uint64_t seq, const struct snapshot_notice *notice)
{
    struct lazy_snapshots *s = &l->snapshots;
    struct object_version version;
    for (uint32_t i = s->count; i-- > 0;)
        if (s->orders[i].number == notice->number)
            remove_order(s, i);
    if (store_get(l->store, snapshot_key(notice->number), STAMP_MAX, &version) != OK ||
        version.present != notice->deletes)
        return;
    s->orders = grow(s->orders, s->count, &s->room, sizeof *s->orders);
    s->orders[s->count++] =
        (struct snapshot_order){notice->number, seq, now_ns(l), notice->deletes};
}

static void examine(struct lazy *l)
{
    struct journal *j = l->journal;
    struct order_read read;
    struct workspace ws;
    if (l->snapshots.examined == j->state.next || l->cutting.busy || l->orderer)
        return;
    ws_init(&ws);
    for (uint32_t i = 0; i < j->count; i++) {
        const struct record *record = j->records[i];
        if (record->seq > l->snapshots.examined && !record->plan.fresh &&
            record->id.node != j->author && read_order(l, &ws, record->seq, &read))
            add_order(l, record->seq, &read.notice);
    }
    ws_free(&ws);
    l->snapshots.examined = j->state.next;
}

static void end_order(struct lazy *l, enum err err)
{
    struct lazy_snapshots *s = &l->snapshots;
    if (err != OK && ++s->failures < FAILURES_MAX) {
        s->retry_ns = now_ns(l) + l->timing.failover;
        return;
    }
    if (err != OK)
        tell(&l->group, "a snapshot of another replica could not be %s here: %s",
             s->orders[0].deletes ? "deleted" : "kept", err_text(err));
    s->failures = 0;
    remove_order(s, 0);
}

/* LS3: the number of another scheduled snapshot with the name of this scheduled one, or 0. */
static enum err find_twin(struct lazy *l, struct workspace *ws,
                          const struct snapshot_notice *notice, uint64_t *out)
{
    struct direct_read read = {.l = l};
    struct ws_execution run = {.operation = peek_list, .supply = supply, .ctx = &read};
    struct fs_entry entry;
    enum err err = decode(ws, notice->number, notice->object, &entry);
    if (err == OK)
        err = execution_run(&run, ws);
    if (err != OK)
        return err;
    const struct fs_entry *twin = find(&read.list, entry.name);
    *out = twin && (twin->attr.flags & entry.attr.flags & FS_ATTR_SCHEDULED) ? twin->cookie : 0;
    return OK;
}

static enum err commit(struct lazy *l, struct workspace *ws)
{
    struct write_set writes = ws_write_set(ws);
    return replica_commit(l->replica, &writes, true);
}

static void keep(struct lazy *l, void *ctx, enum err err)
{
    struct order_read read;
    struct workspace ws;
    uint64_t twin = 0;
    (void)ctx;
    ws_init(&ws);
    if (err == OK && !read_order(l, &ws, l->snapshots.orders[0].seq, &read))
        err = ERR_CORRUPT;
    if (err == OK)
        err = find_twin(l, &ws, &read.notice, &twin);
    if (err == OK && (!twin || twin > read.notice.number)) {
        if (twin)
            ws_delete(&ws, snapshot_key(twin));
        ws_put(&ws, snapshot_key(read.notice.number), read.notice.object);
        err = commit(l, &ws);
    }
    ws_free(&ws);
    end_order(l, err);
}

static bool has_caught_up(const struct lazy *l)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        if (!past_covers(journal_past(l->journal), &l->neighbours[i].has))
            return false;
    return true;
}

static void carry_out(struct lazy *l, struct workspace *ws, const struct snapshot_order *order)
{
    struct order_read read;
    if (order->deletes) {
        ws_delete(ws, snapshot_key(order->number));
        end_order(l, commit(l, ws));
    } else if (!read_order(l, ws, order->seq, &read)) {
        end_order(l, ERR_CORRUPT);
    } else if (l->snapshots.awaited || has_caught_up(l) ||
               now_ns(l) - order->since_ns > PATIENCE * l->timing.failover) {
        past_add(&read.update.past, read.update.id);
        causal_cut_start(l, &read.update.past, keep, NULL);
    }
}

void lazy_snapshots_tick(struct lazy *l)
{
    struct workspace ws;
    if (!causal_cut_may_start(l) || !lazy_snapshots_pending(l) || now_ns(l) < l->snapshots.retry_ns)
        return;
    ws_init(&ws);
    carry_out(l, &ws, &l->snapshots.orders[0]);
    ws_free(&ws);
}

bool lazy_snapshots_pending(struct lazy *l)
{
    examine(l);
    return l->snapshots.count > 0;
}

bool lazy_snapshots_hasten(struct lazy *l)
{
    l->snapshots.awaited = lazy_snapshots_pending(l);
    return l->snapshots.awaited;
}

void lazy_snapshots_reset(struct lazy *l)
{
    free(l->snapshots.orders);
    l->snapshots = (struct lazy_snapshots){0};
}
