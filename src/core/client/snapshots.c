/* SPDX-License-Identifier: MIT
 *
 * snapshots.c: see snapshots.h.
 *
 * Definitions
 *   slot   what is above an inode's number: 0: the inode itself; LIST: the `.snapshots` of that
 *          directory; another: the inode as it was in a snapshot, of which `times` has the time
 */
#include "core/client/snapshots.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/dir.h"
#include "core/fs/inode.h"

#define LIST  SNAPSHOTS_SLOTS
#define FIRST SNAPSHOTS_FIRST

/* A question about a `.snapshots`, which takes several steps. */
struct asked {
    struct snapshots_view *view;
    enum fs_code code; /* as it came */
    uint64_t ino;
    struct fs_attr dir; /* of the directory, as it is */
    uint64_t slot;      /* of the snapshot that was found */
};

static struct snapshots_view *view_of(struct executor *executor)
{
    return (struct snapshots_view *)(void *)executor;
}

static uint64_t slot_of(const struct snapshots_view *view, uint64_t ino)
{
    uint64_t slot = ino >> SNAPSHOTS_SHIFT;
    return slot == LIST || (slot < LIST && view->times[slot]) ? slot : 0;
}

static uint64_t below(uint64_t ino)
{
    return snapshots_present(ino);
}

static uint64_t shown(uint64_t slot, uint64_t ino)
{
    return slot << SNAPSHOTS_SHIFT | below(ino);
}

/* The volume's number of what is shown in a snapshot. */
static uint64_t in_volume(const struct snapshots_view *view, uint64_t ino)
{
    return shown(view->excesses[slot_of(view, ino)], ino);
}

/* Its number, or else one that is free, or else that of the one not looked at for longest. */
static uint64_t choose_slot(const struct snapshots_view *view, uint64_t time, uint32_t excess)
{
    uint64_t first = checksum64(&time, sizeof time, excess) % (LIST - 1) + 1;
    uint64_t slot = first < FIRST ? first + FIRST : first, last = slot;
    for (uint32_t i = FIRST; i < LIST; i++, slot = slot + 1 < LIST ? slot + 1 : FIRST) {
        if (!view->times[slot] || (view->times[slot] == time && view->excesses[slot] == excess))
            return slot;
        if (view->looked[slot] < view->looked[last])
            last = slot;
    }
    return last;
}

/* The same for the same snapshot in every process, mostly: handles of files are remembered
 * elsewhere. */
static uint64_t take_slot(struct snapshots_view *view, uint64_t time, uint64_t ino)
{
    uint32_t excess = (uint32_t)(ino >> SNAPSHOTS_SHIFT);
    uint64_t slot = choose_slot(view, time, excess);
    INVARIANT(slot >= FIRST && slot < LIST); /* V5 */
    view->times[slot] = time;
    view->excesses[slot] = excess;
    view->looked[slot] = ++view->looks;
    return slot;
}

static uint64_t in_snapshot(struct snapshots_view *view, uint64_t time, uint64_t ino)
{
    return shown(take_slot(view, time, ino), ino);
}

static struct executor *inner_of(const struct snapshots_view *view)
{
    return view->executor.inner;
}

static bool ask(const struct snapshots_view *view, struct request *request)
{
    return inner_of(view)->ops->execute(inner_of(view), request);
}

/* --- what is in a snapshot --- */

static void show_entries(struct snapshots_view *view, struct request *request, uint64_t time)
{
    struct fs_result *result = &request->result;
    size_t size = sizeof *result->entries * result->entry_count;
    if (!size)
        return;
    struct fs_entry *entries = arena_copy(&request->ws.arena, result->entries, size);
    for (uint32_t i = 0; i < result->entry_count; i++)
        entries[i].attr.ino = in_snapshot(view, time, entries[i].attr.ino);
    result->entries = entries;
}

/* The number of the transaction says which snapshot: so what was answered is put right. */
static void show(struct snapshots_view *view, struct request *request)
{
    struct fs_op *op = &request->op;
    uint64_t time = op->txn & ~FS_TXN_SNAPSHOT;
    op->ino = in_snapshot(view, time, op->ino);
    if (request->result.attr.ino)
        request->result.attr.ino = in_snapshot(view, time, request->result.attr.ino);
    show_entries(view, request, time);
    op->txn = 0;
    request->keep_ns = view->keep_ns; /* V4 */
}

static void looked_back(struct request *request)
{
    show(request_pop(request), request);
    request->done(request);
}

static bool look_back(struct snapshots_view *view, struct request *request, uint64_t slot)
{
    struct fs_op *op = &request->op;
    if (!fs_only_reads(op)) {
        request->err = ERR_READ_ONLY;
        return true;
    }
    fs_forget_atime(op);
    op->ino = in_volume(view, op->ino);
    op->txn = FS_TXN_SNAPSHOT | view->times[slot];
    request_push(request, view, looked_back);
    if (!ask(view, request))
        return false;
    request_pop(request);
    show(view, request);
    return true;
}

/* --- a copy out of a snapshot: FS_COPY_SHARE --- */

static void show_source(struct snapshots_view *view, struct request *request)
{
    struct fs_op *op = &request->op;
    op->ino = in_snapshot(view, op->snapshot_time, op->attr.ino);
    op->snapshot_time = op->attr.ino = 0;
}

static void copied_out(struct request *request)
{
    show_source(request_pop(request), request);
    request->done(request);
}

static bool copy_out(struct snapshots_view *view, struct request *request, uint64_t slot)
{
    struct fs_op *op = &request->op;
    if (!(op->flags & FS_COPY_SHARE) || slot == LIST || slot_of(view, op->ino2)) {
        request->err = ERR_NOTSUP; /* whoever copies reads and writes then */
        return true;
    }
    op->snapshot_time = view->times[slot];
    op->attr.ino = in_volume(view, op->ino);
    op->ino = FS_SNAPSHOTS_INO;
    request_push(request, view, copied_out);
    if (!ask(view, request))
        return false;
    request_pop(request);
    show_source(view, request);
    return true;
}

/* --- the list, as a directory in each directory --- */

static struct fs_attr list_attr(const struct snapshots_view *view, uint64_t dir)
{
    return (struct fs_attr){.ino = shown(LIST, dir),
                            .mode = FS_DIR | 01777, /* the volume decides who may change it */
                            .nlink = 2,
                            .atime = view->since,
                            .mtime = view->since,
                            .ctime = view->since,
                            .btime = view->since};
}

static void end(struct asked *asked, struct request *request)
{
    request->op.code = asked->code;
    request->op.ino = asked->ino;
    request->op.txn = FS_TXN_SNAPSHOT; /* nothing is known of it that could be kept */
    request->keep_ns = 0;
    free(asked);
}

/* The next step; true: it has ended. */
static bool next(struct asked *asked, struct request *request, enum fs_code code, uint64_t txn)
{
    request_again(request);
    request->op.code = code;
    request->op.ino = txn || code == FS_GETATTR ? below(asked->ino) : FS_SNAPSHOTS_INO;
    request->op.txn = txn;
    return ask(asked->view, request);
}

/* Snapshots of before the directory was made do not have it. Entries have only a number and a type:
 * the attributes that the directory had in a snapshot take a LOOKUP. */
static void list_names(struct asked *asked, struct request *request)
{
    struct fs_result *result = &request->result;
    struct fs_entry *entries =
        ARENA_ARRAY(&request->ws.arena, struct fs_entry, result->entry_count + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_entry *from = &result->entries[i];
        if (from->attr.btime < asked->dir.btime)
            continue;
        entries[count] = *from;
        entries[count].attr = (struct fs_attr){.mode = FS_DIR};
        entries[count++].attr.ino = in_snapshot(asked->view, from->attr.ino, below(asked->ino));
    }
    result->entries = entries;
    result->entry_count = count;
}

/* What a step has answered; true: it was the last one. */
static bool step(struct asked *asked, struct request *request)
{
    struct fs_result *result = &request->result;
    if (request->err == ERR_STALE && asked->slot)
        request->err = ERR_NOENT; /* it was made later */
    if (request->err != OK)
        return true;
    if (asked->slot) { /* the directory as it was */
        result->attr.ino = shown(asked->slot, result->attr.ino);
        return true;
    }
    switch (request->op.code) {
    case FS_GETATTR:
        asked->dir = result->attr;
        return next(asked, request, FS_READDIR, 0) && step(asked, request);
    case FS_READDIR:
        if (result->entry_count)
            request->op.offset = result->entries[result->entry_count - 1].cookie;
        list_names(asked, request);
        return result->entry_count || result->end ||
               (next(asked, request, FS_READDIR, 0) && step(asked, request));
    case FS_MKDIR:
        return next(asked, request, FS_LOOKUP, 0) && step(asked, request);
    case FS_LOOKUP:
        asked->slot = take_slot(asked->view, result->attr.ino, below(asked->ino));
        return next(asked, request, FS_GETATTR,
                    FS_TXN_SNAPSHOT | asked->view->times[asked->slot]) &&
               step(asked, request);
    default:
        return true; /* RMDIR */
    }
}

static void stepped(struct request *request)
{
    struct asked *asked = request_owner(request);
    if (!step(asked, request))
        return;
    request_pop(request);
    end(asked, request);
    request->done(request);
}

static bool ask_list(struct snapshots_view *view, struct request *request)
{
    struct fs_op *op = &request->op;
    struct asked *asked = zalloc(sizeof *asked);
    *asked = (struct asked){.view = view, .code = op->code, .ino = op->ino};
    if (op->code == FS_MKDIR || op->code == FS_RMDIR)
        op->directory = below(op->ino); /* the volume decides whether that directory may */
    op->ino = op->code == FS_READDIR ? below(op->ino) : FS_SNAPSHOTS_INO;
    op->code = op->code == FS_READDIR ? FS_GETATTR : op->code;
    request_push(request, asked, stepped);
    if (!ask(view, request) || !step(asked, request))
        return false;
    request_pop(request);
    end(asked, request);
    return true;
}

static bool on_list(struct snapshots_view *view, struct request *request)
{
    struct fs_op *op = &request->op;
    uint64_t dir = below(op->ino);
    switch (op->code) {
    case FS_GETATTR:
    case FS_OPEN:
        request->result.attr = list_attr(view, dir);
        return true;
    case FS_ACCESS:
    case FS_LISTXATTR:
        return true;
    case FS_GETXATTR:
        request->err = ERR_NODATA;
        return true;
    case FS_LOOKUP:
        if (name_is_dot(op->name) || name_is_up(op->name)) {
            request->result.attr = list_attr(view, dir);
            request->err = op->name.len == 2 ? ERR_STALE : OK; /* the kernel knows what is above */
            return true;
        }
        return ask_list(view, request);
    case FS_MKDIR:
    case FS_RMDIR:
        if (!view->fixed)
            return ask_list(view, request);
        request->err = ERR_PERM;
        return true;
    case FS_READDIR:
        return ask_list(view, request);
    default:
        request->err = ERR_READ_ONLY;
        return true;
    }
}

/* --- what is there now --- */

static bool is_list_name(struct bytes name)
{
    return name.len == strlen(SNAPSHOTS_NAME) && memcmp(name.data, SNAPSHOTS_NAME, name.len) == 0;
}

/* A file of the volume that has this name goes first. */
static void find_list(struct snapshots_view *view, struct request *request)
{
    if (request->err != ERR_NOENT || request->op.ino >> SNAPSHOTS_SHIFT)
        return;
    request->err = OK;
    request->result = (struct fs_result){.attr = list_attr(view, request->op.ino)};
    request->keep_ns = 0;
}

static void looked_up(struct request *request)
{
    find_list(request_pop(request), request);
    request->done(request);
}

static bool execute(struct executor *executor, struct request *request)
{
    struct snapshots_view *view = view_of(executor);
    const struct fs_op *op = &request->op;
    uint64_t slot = slot_of(view, op->ino);
    bool hides = op->code == FS_RENAME && is_list_name(op->name2);
    if (slot && op->code == FS_COPY)
        return copy_out(view, request, slot);
    if (slot_of(view, op->ino2) || hides) {
        request->err = hides ? ERR_EXIST : ERR_READ_ONLY;
        return true;
    }
    if (slot == LIST)
        return on_list(view, request);
    if (slot)
        return op->code == FS_LOCK ? local_locks_execute(&view->locks, request)
                                   : look_back(view, request, slot);
    if (op->code != FS_LOOKUP || !is_list_name(op->name))
        return ask(view, request); /* V1 */
    request_push(request, view, looked_up);
    if (!ask(view, request))
        return false;
    request_pop(request);
    find_list(view, request);
    return true;
}

/* --- the rest is as below --- */

static bool sync_inner(struct executor *executor, struct request *request)
{
    if (slot_of(view_of(executor), request->op.ino))
        return sync_nothing(executor, request);
    return executor->inner->ops->sync(executor->inner, request);
}

static void cancel(struct executor *executor, struct request *request)
{
    if (slot_of(view_of(executor), request->op.ino))
        local_locks_cancel(&view_of(executor)->locks, request);
    else
        executor->inner->ops->cancel(executor->inner, request);
}

static const struct executor_ops view_ops = {
    .execute = execute,
    .sync = sync_inner,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
};

static const struct executor_ops view_ops_with_locks = {
    .execute = execute,
    .sync = sync_inner,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
    .cancel = cancel,
    .lock_lost = inner_lock_lost,
};

struct executor *snapshots_view_init(struct snapshots_view *view, struct executor *inner,
                                     uint64_t now)
{
    *view = (struct snapshots_view){
        .executor = {.ops = inner->ops->cancel ? &view_ops_with_locks : &view_ops,
                     .inner = inner,
                     .reclaims = inner->reclaims},
        .since = (int64_t)now};
    return &view->executor;
}

void snapshots_view_free(struct snapshots_view *view)
{
    local_locks_free(&view->locks);
}
