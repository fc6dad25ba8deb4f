/* SPDX-License-Identifier: MIT
 *
 * view.c: files and directories as the author of an update had them. An object is what the first
 * update that the author had not seen has replaced; without one, it is as it is now. Those updates
 * are kept until this one has its final place (LZ5).
 */
#include "core/base/grow.h"
#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "core/replica/gossip/private.h"
#include "core/replica/reconcile/log.h"
#include "core/replica/reconcile/trace.h"

struct looking {
    struct journal *j;
    struct workspace *ws;
    const struct past *past;
    uint32_t at;
    uint32_t from; /* not 0: the view is the state before this place, whoever had seen it */
    uint64_t seq;  /* whose undo data was read last */
    struct bytes undo;
};

static bool is_unseen(const struct looking *l, uint32_t place)
{
    const struct record *record = l->j->records[place];
    return record->plan.applied && (l->from ? place >= l->from : !past_has(l->past, record->id));
}

/* An object that many updates are asked about. */
struct sought {
    struct object_key key;
    uint64_t name;
};

static struct sought sought_of(struct object_key key)
{
    return (struct sought){key, touch_of(&key)};
}

static bool writes(const struct record *record, uint64_t name)
{
    return touches_write_name(&record->plan.touches, name);
}

/* The unseen updates that write objects of the key's kind and inode. A copy asks for each block, so
 * they are remembered until the order changes. */
static const struct writers *writers_of(const struct looking *l, struct object_key key)
{
    struct journal *j = l->j;
    struct writers *w = &j->writers[key.kind == OBJECT_DIRENT];
    uint64_t seq = j->records[l->at]->seq, changes = j->status.taken + j->status.undone;
    key.sub = (uint64_t)l->from << 32 | l->at;
    if (w->seq == seq && w->changes == changes && object_key_equal(&w->range, &key))
        return w;
    *w = (struct writers){seq, changes, key, w->places, 0, w->room};
    uint64_t name = touch_of_range(&key);
    for (uint32_t i = 0; i < l->at; i++) {
        if (!is_unseen(l, i) || !writes(j->records[i], name))
            continue;
        w->places = grow(w->places, w->count, &w->room, sizeof *w->places);
        w->places[w->count++] = i;
    }
    return w;
}

/* present false: the update has not written the object. */
static enum err find_replaced(struct looking *l, const struct record *record, struct object_key key,
                              struct undo_item *out)
{
    struct blob blob = {.body = l->undo};
    enum err err =
        l->seq == record->seq ? OK : blob_get(l->j, l->ws, blob_key(BLOB_UNDO, record->seq), &blob);
    if (err != OK)
        return err;
    l->seq = record->seq;
    l->undo = blob.body;
    return undo_find(blob.body, key, out);
}

static bool has_item(const struct undo_item *item, struct object_key key)
{
    return object_key_equal(&item->key, &key);
}

/* Through the trial's workspace, so that it counts as read. */
static enum err get_now(struct looking *l, struct object_key key, struct object_version *out)
{
    return ws_get(&l->j->lab, key, out);
}

static enum err changed_trace(struct looking *l, const struct record *record,
                              const struct sought *trace, bool *yes)
{
    *yes = writes(record, trace->name);
    if (!*yes)
        return OK;
    struct undo_item item = {0};
    enum err err = find_replaced(l, record, trace->key, &item);
    *yes = err == OK && has_item(&item, trace->key);
    return err;
}

struct contents_traces {
    struct sought written, appended;
};

static struct contents_traces traces_of(uint64_t ino)
{
    return (struct contents_traces){sought_of(trace_key(ino, TRACE_CONTENTS)),
                                    sought_of(trace_key(ino, TRACE_APPENDED))};
}

static enum err changed_contents(struct looking *l, const struct record *record,
                                 const struct contents_traces *traces, bool *yes)
{
    enum err err = changed_trace(l, record, &traces->written, yes);
    return err != OK || *yes ? err : changed_trace(l, record, &traces->appended, yes);
}

static enum err view_inode(void *ctx, uint64_t ino, struct inode *out, struct stamp *rival)
{
    struct looking *l = ctx;
    struct object_version now;
    struct undo_item item = {0};
    const struct contents_traces traces = traces_of(ino);
    enum err err = get_now(l, key_inode(ino), &now);
    *rival = STAMP_ZERO;
    for (uint32_t i = 0; err == OK && i < l->at && !has_item(&item, key_inode(ino)); i++) {
        const struct record *record = l->j->records[i];
        bool changed = false;
        if (is_unseen(l, i))
            err = changed_contents(l, record, &traces, &changed);
        if (changed && !rival->time)
            *rival = record->id;
        if (changed)
            err = find_replaced(l, record, key_inode(ino), &item);
    }
    struct bytes value = has_item(&item, key_inode(ino)) && item.value.len ? item.value : now.value;
    return err == OK ? inode_decode(&l->j->lab.arena, ino, value, out) : err;
}

static enum err view_block(void *ctx, struct object_key key, const uint8_t *pages[BLOCK_PAGES])
{
    struct looking *l = ctx;
    struct object_version now;
    uint32_t known = 0;
    uint64_t name = touch_of(&key);
    enum err err = get_now(l, key, &now), missing = OK;
    memset(pages, 0, BLOCK_PAGES * sizeof *pages);
    const struct writers *writers = writers_of(l, key);
    for (uint32_t i = 0; err == OK && i < writers->count && known != UINT32_MAX; i++) {
        const struct record *record = l->j->records[writers->places[i]];
        struct undo_item item = {0};
        INVARIANT(is_unseen(l, writers->places[i]));
        if (writes(record, name))
            err = find_replaced(l, record, key, &item);
        if (err != OK || !has_item(&item, key))
            continue;
        for (uint32_t c = 0, lost = 0; c < BLOCK_PAGES; lost += item.lost >> c++ & 1)
            if ((item.lost & ~known) >> c & 1)
                pages[c] = item.value.data + (size_t)lost * PAGE_BYTES;
        known |= item.pages;
    }
    for (uint32_t c = 0; err == OK && now.present && c < BLOCK_PAGES; c++) {
        enum err one =
            (now.pages & ~known) >> c & 1 ? look_page(l->j, l->ws, key, c, &pages[c]) : OK;
        missing = one ? one : missing;
    }
    return err ? err : missing;
}

static enum err read_append(struct looking *l, const struct record *record, struct bytes *out)
{
    struct apart_change change;
    struct update update;
    struct blob blob;
    enum err err = blob_get(l->j, l->ws, blob_key(BLOB_UPDATE, record->seq), &blob);
    if (err != OK)
        return err;
    if (update_unpack(blob.body, &l->ws->arena, &update) == OK &&
        change_decode(update.change, &l->ws->arena, &change) == OK && change.contents &&
        change.contents->appends && change.contents->count)
        *out = change.contents->pieces[0].bytes;
    return OK;
}

static enum err view_append(void *ctx, uint64_t ino, uint32_t *at, struct bytes *out)
{
    struct looking *l = ctx;
    const struct contents_traces traces = traces_of(ino);
    enum err err = OK;
    *out = (struct bytes){NULL, 0};
    for (uint32_t i = *at; err == OK && i < l->at && !out->data; i++) {
        const struct record *record = l->j->records[i];
        bool changed = false;
        if (!*at && is_unseen(l, i))
            err = changed_contents(l, record, &traces, &changed);
        if (*at && record->plan.applied && !is_unseen(l, i))
            err = changed_trace(l, record, &traces.appended, &changed);
        if (changed && *at)
            err = read_append(l, record, out);
        if (changed)
            *at = i + 1;
    }
    return err;
}

static enum err view_bucket(void *ctx, struct object_key *key, struct bytes *value, bool *found)
{
    struct looking *l = ctx;
    const struct ws_range range = {key->kind, key->ino, key->sub, UINT64_MAX, 1};
    struct undo_item first = {0};
    struct ws_scan scan = {0};
    enum err err = ws_scan(&l->j->lab, &range, &scan);
    if (err != OK)
        return err;
    const struct writers *writers = writers_of(l, *key);
    for (uint32_t i = 0; err == OK && i < writers->count; i++) {
        struct undo_item item = {0};
        err = find_replaced(l, l->j->records[writers->places[i]], *key, &item);
        if (item.key.kind && (!first.key.kind || item.key.sub < first.key.sub))
            first = item;
    }
    bool replaced = first.key.kind && (!scan.count || first.key.sub <= scan.found[0].key.sub);
    *found = replaced || scan.count;
    if (err == OK && *found) {
        *key = replaced ? first.key : scan.found[0].key;
        *value = replaced ? first.value : scan.found[0].version.value;
    }
    return err;
}

/* Behind the last unseen update that has changed the file, or has moved its directory. */
static uint32_t place_to_withdraw(const struct looking *l, const struct apart_task *task)
{
    const struct object_key key = key_inode(task->source);
    INVARIANT(!l->from);
    for (uint32_t i = l->at; i-- > 0;) {
        const struct record *record = l->j->records[i];
        if (is_unseen(l, i) && (touches_writes(&record->plan.touches, &key) ||
                                stamp_compare(record->id, task->rival) == 0))
            return i + 1;
    }
    return l->at;
}

/* A trace as it was before l->from. */
static enum err trace_before(struct looking *l, struct object_key key, struct trace *out)
{
    struct undo_item item = {0};
    struct object_version now = {0};
    enum err err = get_now(l, key, &now);
    for (uint32_t i = l->from; err == OK && i < l->at && !has_item(&item, key); i++)
        if (is_unseen(l, i) && writes(l->j->records[i], touch_of(&key)))
            err = find_replaced(l, l->j->records[i], key, &item);
    struct bytes value = has_item(&item, key) ? item.value : now.value;
    *out = (struct trace){0};
    return err == OK && value.len ? trace_decode(value, out) : err;
}

static bool only_author_knows(const struct looking *l, const struct update *keeper,
                              const struct trace *trace)
{
    return trace_is(trace) && past_has(l->past, trace->other) &&
           !past_has(&keeper->past, trace->other);
}

/* The state before l->from may be the middle of a write that the others know nothing of. Then the
 * view becomes the present state, and nothing is withdrawn. */
static enum err refuse_partial(struct looking *l, uint64_t ino)
{
    static const uint64_t parts[] = {TRACE_CONTENTS, TRACE_APPENDED};
    struct update keeper;
    struct blob blob;
    bool whole = true, written = false;
    INVARIANT(l->from > 0 && l->from < l->at);
    enum err err =
        blob_get(l->j, l->ws, blob_key(BLOB_UPDATE, l->j->records[l->from - 1]->seq), &blob);
    if (err == OK && update_unpack(blob.body, &l->ws->arena, &keeper) != OK)
        err = ERR_CORRUPT;
    for (uint32_t i = 0; err == OK && i < 2; i++) {
        struct trace last;
        err = trace_before(l, trace_key(ino, parts[i]), &last);
        /* fate: appends of several are interleaved */
        whole &= !only_author_knows(l, &keeper, &last) && !last.fate;
        written |= trace_is(&last);
    }
    if (err == OK && !written) { /* a save begins with an empty file, which is no version */
        struct object_version now = {0};
        struct trace save = {0};
        err = get_now(l, trace_key(ino, TRACE_HEIR_OF), &now);
        if (err == OK && now.value.len)
            err = trace_decode(now.value, &save);
        whole &= !only_author_knows(l, &keeper, &save);
    }
    if (err == OK && !whole)
        l->from = l->at;
    return err;
}

enum err view_step(struct journal *j, struct workspace *ws, uint32_t at, const struct apart *apart,
                   const struct apart_change *change)
{
    struct looking l = {.j = j, .ws = ws, .past = change->past, .at = at};
    const struct apart_view view = {view_inode, view_block, view_append, view_bucket, &l};
    if (apart->task->kind == TASK_WITHDRAW || apart->task->kind == TASK_RESTORE)
        l.from = place_to_withdraw(&l, apart->task);
    if (l.from && l.from < at && !apart->task->begun) {
        enum err err = refuse_partial(&l, apart->task->source);
        if (err != OK)
            return err;
    }
    return apart_fork_step(apart, change, &view);
}
