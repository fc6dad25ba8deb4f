/* SPDX-License-Identifier: MIT
 *
 * recent.c: see recent.h. The key of an entry is a time and a slot. Entries of one time share its
 * slots by hashing with linear probing, which may go on into later times.
 */
#include "core/replica/reconcile/recent.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/replica/reconcile/replay.h"

#define SLOT_BITS 8u
#define TIME_MOST (TRACE_HASH >> (SLOT_BITS + 1)) /* later ones count as this */

static uint64_t later_of(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t first_slot(uint64_t time)
{
    return (time < TIME_MOST ? time : TIME_MOST) << SLOT_BITS;
}

/* *part: where it is now. */
static enum err put_entry(struct workspace *ws, uint64_t list, uint64_t time,
                          const struct trace *entry, uint64_t *part)
{
    uint64_t slot = checksum64(&entry->ino, sizeof entry->ino, 0) % (1u << SLOT_BITS);
    for (*part = TRACE_RECENT | (first_slot(time) + slot);; ++*part) {
        struct object_version there;
        enum err err = ws_get(ws, trace_key(list, *part), &there);
        INVARIANT((*part & ~TRACE_HASH) == TRACE_RECENT);
        if (err == OK && !there.present)
            trace_put(ws, list, *part, entry);
        if (err != OK || !there.present)
            return err;
    }
}

static int by_inode(const void *a, const void *b)
{
    const struct trace *x = a, *y = b;
    return x->ino < y->ino ? -1 : x->ino > y->ino;
}

/* RC3 */
static enum err entries_from(struct workspace *ws, uint64_t list, uint64_t time,
                             struct trace_list *out)
{
    const struct object_key key = trace_key(list, TRACE_RECENT | first_slot(time));
    const struct ws_range range = {key.kind, key.ino, key.sub, key.sub | TRACE_HASH, WS_SCAN_MAX};
    struct ws_scan scan;
    enum err err = ws_scan(ws, &range, &scan);
    *out = (struct trace_list){0};
    if (err != OK)
        return err;
    out->traces = ARENA_ARRAY(&ws->arena, struct trace, scan.count + 1);
    for (uint32_t i = 0; err == OK && i < scan.count; i++)
        err = trace_decode(scan.found[i].version.value, &out->traces[out->count++]);
    if (err == OK)
        qsort(out->traces, out->count, sizeof *out->traces, by_inode);
    return err;
}

/* --- branches --- */

/* TRACE_INDEXED: `ino` is the root, `dir` the part of its entry there, or 0 before the first. */
static enum err begin_head(struct workspace *ws, uint64_t root, uint64_t ino,
                           const struct trace *by)
{
    struct trace before, indexed = {.when = by->when, .order = by->order, .other = by->other};
    enum err err = trace_get(ws, ino, TRACE_INDEXED, &before);
    indexed.ino = root;
    indexed.dir = before.ino == root ? before.dir : 0;
    if (err == OK)
        trace_put(ws, ino, TRACE_INDEXED, &indexed);
    return err;
}

enum err recent_add_branch(struct workspace *ws, uint64_t root, uint64_t parent,
                           const struct trace *branch)
{
    uint64_t part;
    INVARIANT(branch->other.time && branch->ino != parent);
    enum err err = put_entry(ws, root, later_of(branch->other.time, branch->dir), branch, &part);
    if (err == OK)
        err = begin_head(ws, root, parent, branch);
    return err == OK ? begin_head(ws, root, branch->ino, branch) : err;
}

enum err recent_branches(struct workspace *ws, uint64_t root, uint64_t from, struct trace_list *out)
{
    return entries_from(ws, root, from, out);
}

static uint64_t head_part(struct stamp update)
{
    return TRACE_HEAD | (checksum64(&update.time, sizeof update.time, update.node) & TRACE_HASH);
}

/* RC4. Where one update has changed two versions, the entry is the second one's. */
static enum err index_head(struct workspace *ws, uint64_t ino)
{
    struct trace indexed, entry = {0}, head = {0};
    enum err err = trace_get(ws, ino, TRACE_INDEXED, &indexed);
    if (err == OK && indexed.dir)
        err = trace_get(ws, indexed.ino, indexed.dir, &entry);
    if (err == OK && trace_is(&indexed))
        err = version_head(ws, ino, &head);
    if (err != OK || !trace_is(&head))
        return err;
    if (entry.ino == ino)
        ws_delete(ws, trace_key(indexed.ino, indexed.dir));
    indexed.dir = head_part(head.other);
    entry = (struct trace){.when = head.when, .order = head.order, .ino = ino, .other = head.other};
    trace_put(ws, indexed.ino, indexed.dir, &entry);
    trace_put(ws, ino, TRACE_INDEXED, &indexed);
    return OK;
}

enum err recent_by_head(struct workspace *ws, uint64_t root, struct stamp update, uint64_t *ino)
{
    struct trace entry, head = {0};
    INVARIANT(update.time != 0);
    enum err err = trace_get(ws, root, head_part(update), &entry);
    if (err == OK && trace_is(&entry))
        err = version_head(ws, entry.ino, &head);
    if (err == OK && stamp_compare(head.other, update) == 0)
        *ino = entry.ino;
    return err;
}

/* --- members --- */

static enum err last_changed(struct workspace *ws, uint64_t ino, uint64_t *time)
{
    static const uint64_t parts[] = {TRACE_PLACE, TRACE_CONTENTS, TRACE_APPENDED};
    struct trace_list appends = {0};
    struct trace trace = {0};
    enum err err = OK;
    for (size_t i = 0; err == OK && i < sizeof parts / sizeof *parts; i++) {
        err = trace_get(ws, ino, parts[i], &trace);
        *time = later_of(*time, trace.other.time);
    }
    if (err == OK && trace.fate) /* write.c */
        err = trace_each(ws, ino, TRACE_APPENDS, &appends);
    for (uint32_t i = 0; err == OK && i < appends.count; i++)
        *time = later_of(*time, appends.traces[i].other.time);
    return err;
}

/* RC2. A contest has no versions, so TRACE_HEAD + a member says there where its entry is: `dir`. */
static enum err index_member(struct workspace *ws, uint64_t contest, uint64_t ino)
{
    struct trace member = {0}, before;
    enum err err = trace_get(ws, contest, TRACE_HEAD | ino, &before);
    INVARIANT(contest & CONTEST_INO);
    if (err == OK)
        err = trace_get(ws, contest, TRACE_MEMBER | ino, &member);
    if (err != OK)
        return err;
    if (trace_is(&before)) {
        ws_delete(ws, trace_key(contest, before.dir));
        ws_delete(ws, trace_key(contest, TRACE_HEAD | ino));
    }
    if (!trace_is(&member))
        return OK;
    struct trace entry = {.when = member.when, .order = before.order, .ino = ino};
    err = last_changed(ws, ino, &entry.order);
    if (err == OK)
        err = put_entry(ws, contest, entry.order, &entry, &entry.dir);
    if (err == OK)
        trace_put(ws, contest, TRACE_HEAD | ino, &entry);
    return err;
}

enum err recent_members(struct workspace *ws, uint64_t contest, uint64_t from,
                        struct trace_list *out)
{
    enum err err = recent_refresh(ws);
    *out = (struct trace_list){0};
    if (err == OK)
        err = entries_from(ws, contest, from, out);
    for (uint32_t i = 0; err == OK && i < out->count; i++)
        ws_want(ws, trace_key(contest, TRACE_MEMBER | out->traces[i].ino));
    for (uint32_t i = 0; err == OK && i < out->count; i++) {
        uint64_t ino = out->traces[i].ino;
        err = trace_get(ws, contest, TRACE_MEMBER | ino, &out->traces[i]);
        if (err == OK && out->traces[i].ino != ino) /* RC2 */
            err = ERR_CORRUPT;
    }
    return err;
}

/* --- keeping them up to date --- */

/* A member of that contest; or, with contest 0, an inode that has changed. */
struct stale {
    uint64_t contest, ino;
};

struct stale_list {
    struct stale *list;
    uint32_t count, room;
};

static bool note_stale(void *ctx, const struct object_key *key)
{
    struct stale_list *all = ctx;
    uint64_t ino = key->ino ^ trace_key(0, 0).ino, part = key->sub, kind = part & ~TRACE_HASH;
    bool member = (ino & CONTEST_INO) && kind == TRACE_MEMBER;
    bool changed = part == TRACE_PLACE || part == TRACE_CONTENTS || part == TRACE_APPENDED ||
                   part == TRACE_INDEXED || kind == TRACE_APPENDS;
    if (!trace_is_key(key) || !ino || !(member || changed))
        return true;
    all->list = grow(all->list, all->count, &all->room, sizeof *all->list);
    all->list[all->count++] =
        member ? (struct stale){ino, part & TRACE_HASH} : (struct stale){0, ino};
    return true;
}

static int by_contest(const void *a, const void *b)
{
    const struct stale *x = a, *y = b;
    if (x->contest != y->contest)
        return x->contest < y->contest ? -1 : 1;
    return x->ino < y->ino ? -1 : x->ino > y->ino;
}

static enum err index_inode(struct workspace *ws, uint64_t ino)
{
    struct trace wants;
    ws_want(ws, trace_key(ino, TRACE_INDEXED));
    enum err err = trace_get(ws, ino, TRACE_CONTEST, &wants);
    if (err == OK && trace_is(&wants))
        err = index_member(ws, contest_number(wants.dir, wants.name), ino);
    return err == OK ? index_head(ws, ino) : err;
}

enum err recent_refresh(struct workspace *ws)
{
    struct stale_list all = {0};
    enum err err = OK;
    ws_each_write_since(ws, 0, note_stale, &all);
    if (all.count)
        qsort(all.list, all.count, sizeof *all.list, by_contest);
    for (uint32_t i = 0; i < all.count && (err == OK || err == ERR_NEED); i++) {
        const struct stale *one = &all.list[i];
        if (i && !by_contest(one - 1, one))
            continue;
        enum err result =
            one->contest ? index_member(ws, one->contest, one->ino) : index_inode(ws, one->ino);
        err = result ? result : err; /* all is fetched at once */
    }
    free(all.list);
    return err;
}
