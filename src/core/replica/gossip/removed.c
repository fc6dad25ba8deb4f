/* SPDX-License-Identifier: MIT
 *
 * removed.c: see removed.h.
 */
#include "core/replica/gossip/removed.h"

#include "core/fs/inode.h"
#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/reconcile/log.h"
#include "core/replica/reconcile/trace.h"

#define ENTRY_BYTES 24u
#define PARTS_MOST  64u /* traces of one inode that go at once */

/* --- what it is about --- */

static void note(struct removed *removed, uint64_t dir, struct bytes name, uint64_t ino)
{
    INVARIANT(removed->count < 2 * REMOVED_MOST);
    removed->names[removed->count++] = (struct removed_name){dir, trace_name(&name, ino), ino};
}

enum err removed_note(struct journal *j, struct workspace *ws, const struct record *record,
                      struct removed *removed)
{
    struct apart_change change;
    struct update update;
    struct blob blob;
    if (record->id.node >> 16 != j->options.node && record->id.node != DECISION_AUTHOR)
        return OK;
    enum err err = blob_peek(j, ws, blob_key(BLOB_UPDATE, record->seq), 0, &blob);
    if (err != OK || !blob.body.data) /* a large one writes */
        return err;
    if (update_unpack(blob.body, &ws->arena, &update) != OK)
        return ERR_CORRUPT;
    if (update_only_orders(&update) || bundle_is(update.change))
        return OK;
    if (ruled_decode(update.change, &ws->arena, &change) != OK)
        return ERR_CORRUPT;
    const struct fs_op *op = &change.op;
    if (is_forgetting(op) ||
        (op->code != FS_UNLINK && op->code != FS_RMDIR && op->code != FS_RENAME))
        return OK;
    note(removed, op->ino, op->name, change.subject);
    if (op->code == FS_RENAME && change.replaced)
        note(removed, op->ino2, op->name2, change.replaced);
    return OK;
}

struct apart_change removed_change(const struct removed *removed, uint64_t until,
                                   struct arena *arena)
{
    size_t room = (size_t)removed->count * ENTRY_BYTES;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const struct bytes list = {c.at, room};
    for (uint32_t i = 0; i < removed->count; i++) {
        put_u64(&c, removed->names[i].dir);
        put_u64(&c, removed->names[i].part);
        put_u64(&c, removed->names[i].ino);
    }
    INVARIANT(!c.bad);
    const struct expiry_notice notice = {.until = until, .names = list};
    return (struct apart_change){.subject = FS_TOLD_INO, .op = expiry_notice_encode(&notice)};
}

/* --- taking effect --- */

/* What came later stays, and so does a number by which programs may know another inode. */
static void forget_one(struct workspace *ws, const struct object_key *key,
                       const struct object_version *version, uint64_t until)
{
    struct trace trace;
    if (!version->present || trace_decode(version->value, &trace) != OK ||
        trace.other.time > until || (key->sub == TRACE_ALIAS && trace.left != LEFT_REMOVED) ||
        (key->sub & ~TRACE_HASH) == TRACE_REROUTED)
        return;
    ws_delete(ws, *key);
}

static enum err forget_name(struct workspace *ws, struct object_key key, uint64_t until)
{
    struct object_version version;
    enum err err = ws_get(ws, key, &version);
    if (err == OK)
        forget_one(ws, &key, &version, until);
    return err;
}

/* Who still has a name keeps all. Of one without, replicas may have given up the rest already. */
static enum err forget_file(struct workspace *ws, uint64_t ino, uint64_t until)
{
    const struct ws_range range = {
        .kind = OBJECT_ORPHAN, .ino = trace_key(ino, 0).ino, .to = UINT64_MAX, .limit = PARTS_MOST};
    struct object_version version;
    struct inode inode = {.nlink = 0};
    struct ws_scan scan;
    enum err err = ws_get(ws, key_inode(ino), &version);
    if (err != OK)
        return err;
    if (version.present && inode_decode(&ws->arena, ino, version.value, &inode) != OK)
        return ERR_CORRUPT;
    err = inode.nlink ? OK : ws_scan(ws, &range, &scan);
    for (uint32_t i = 0; err == OK && !inode.nlink && i < scan.count; i++)
        forget_one(ws, &scan.found[i].key, &scan.found[i].version, until);
    return err;
}

enum err removed_forget(struct workspace *ws, const struct expiry_notice *notice)
{
    struct cursor c = cursor_over(notice->names.data, notice->names.len);
    enum err missing = OK;
    while (cursor_left(&c) >= ENTRY_BYTES) {
        uint64_t dir = get_u64(&c), part = get_u64(&c), ino = get_u64(&c);
        if ((dir | ino) >> 62 || part >> 60 != TRACE_LEFT >> 60)
            continue; /* nobody has made that */
        enum err name = forget_name(ws, trace_key(dir, part), notice->until);
        enum err file = forget_file(ws, ino, notice->until);
        if ((name != OK && name != ERR_NEED) || (file != OK && file != ERR_NEED))
            return name != OK && name != ERR_NEED ? name : file;
        missing = name || file ? ERR_NEED : missing; /* all is fetched at once */
    }
    return missing;
}
