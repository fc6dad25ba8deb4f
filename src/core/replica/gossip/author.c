/* SPDX-License-Identifier: MIT
 *
 * author.c: what is asked for here. It is done once to have the answer, and undone; then the
 * update that it is takes effect, as it will everywhere.
 */
#include "core/base/same_bytes.h"
#include "core/fs/inode.h"
#include "core/fs/mount_point.h"
#include "core/fs/snapshots.h"
#include "core/replica/clients/lessees.h"
#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/optimistic/transact.h"
#include "core/replica/gossip/optimistic/verdict.h"
#include "core/replica/gossip/private.h"
#include "core/replica/gossip/rebuild/inode_clock.h"
#include "core/replica/reconcile/log.h"
#include "core/replica/reconcile/trace.h"
#include "core/wire/message.h"

#define CUT_BLOCKS  8u /* of a file, in one step: they have to be kept for a while */
#define SCAN_BLOCKS 256u
#define LANE_BITS   INODE_LANE_BITS
#define LANE        INODE_LANE
#define NUMBERS     4u /* that an update may use */
#define LOOKED_MOST 2000u
#define KEEP_SIZE   1u /* FALLOC_FL_KEEP_SIZE, _PUNCH_HOLE, _ZERO_RANGE */
#define PUNCH       2u
#define ZERO_RANGE  16u

/* --- numbers that nobody else gives --- */

/* APART_INO, a lane that is drawn (27 bits), and a number in it. Two that draw the same at a time
 * are as good as impossible; and of what is known here, none is given again. */
enum err draw_number(struct journal *j, struct workspace *ws, uint64_t *number)
{
    for (;;) {
        struct object_version version;
        if (j->lane_at % LANE == 0) {
            j->lane = j->options.random(j->options.ctx) & ((1u << LANE_BITS) - 1);
            j->lane_at = 0;
        }
        *number = APART_INO | j->lane * LANE | j->lane_at;
        j->lane_at += NUMBERS;
        enum err err = ws_get(ws, key_inode(*number), &version);
        if (err != OK || !version.present)
            return err;
        j->lane_at = 0;
    }
}

/* --- doing it, to have the answer --- */

static enum err run(struct journal *j, struct workspace *ws, const struct fs_op *op,
                    struct fs_result *result)
{
    return fs_apply(ws, j->options.volume, op, result);
}

/* What is there in the place of an inode that is no more. */
static enum err find_again(struct workspace *ws, uint64_t *ino, bool *found)
{
    struct object_version version;
    struct trace alias;
    enum err err = *ino ? ws_get(ws, trace_key(*ino, TRACE_ALIAS), &version) : OK;
    if (err != OK || !*ino || !version.present)
        return err;
    err = trace_decode(version.value, &alias);
    if (err != OK || alias.left == LEFT_REMOVED)
        return err;
    *ino = alias.ino;
    *found = true;
    return OK;
}

/* `op` names the inodes that there are then. */
static enum err run_known(struct journal *j, struct workspace *ws, struct fs_op *op,
                          struct fs_result *result)
{
    enum err err = run(j, ws, op, result);
    for (uint32_t i = 0; err == ERR_STALE && i < 16; i++) {
        bool found = false;
        err = find_again(ws, &op->ino, &found);
        if (err == OK)
            err = find_again(ws, &op->ino2, &found);
        if (err != OK || !found)
            return err ? err : ERR_STALE;
        j->deviated = true;
        err = run(j, ws, op, result);
    }
    return err;
}

/* Of the blocks of a file from the first on: where a cut begins that takes few of them, the last
 * ones. Holes may be of any length. *from: the first, when that takes few, too. */
static enum err find_cut(struct workspace *ws, struct ws_range range, uint64_t *from)
{
    struct ws_scan scan;
    *from = range.from;
    for (;;) {
        enum err err = ws_scan(ws, &range, &scan);
        if (err != OK)
            return err;
        if (!scan.more)
            break;
        range.from += (range.to - range.from) / 2 + 1; /* the later half */
    }
    if (scan.count > CUT_BLOCKS)
        *from = scan.found[scan.count - CUT_BLOCKS].key.sub;
    else if (range.from > *from)
        *from = range.from;
    return OK;
}

/* A file with much in it is cut in steps, from its end. */
static enum err shorten(struct workspace *ws, struct fs_op *op, bool *again)
{
    bool opens = op->code == FS_OPEN;
    struct object_version version;
    struct inode inode;
    if (!opens && !(op->code == FS_SETATTR && (op->set & FS_SET_SIZE)))
        return OK;
    uint64_t size = opens ? 0 : op->attr.size, first = size / BLOCK_SIZE, from;
    enum err err = ws_get(ws, key_inode(op->ino), &version);
    if (err != OK || !version.present ||
        inode_decode(&ws->arena, op->ino, version.value, &inode) != OK ||
        inode.size <= size + CUT_BLOCKS * BLOCK_SIZE)
        return err;
    struct object_key key = key_block(op->ino, first);
    err = find_cut(ws,
                   (struct ws_range){.kind = key.kind,
                                     .ino = key.ino,
                                     .from = first,
                                     .to = (inode.size - 1) / BLOCK_SIZE,
                                     .limit = SCAN_BLOCKS},
                   &from);
    if (err != OK || from == first)
        return err;
    *again = true;
    *op = (struct fs_op){.code = FS_SETATTR,
                         .cred = op->cred,
                         .now = op->now,
                         .ino = op->ino,
                         .set = FS_SET_SIZE,
                         .attr = {.size = from * BLOCK_SIZE}};
    return OK;
}

/* --- the change that it was --- */

static void add_contents(struct workspace *ws, const struct fs_op *op,
                         const struct fs_result *result, struct apart_change *change)
{
    struct apart_contents *contents = ARENA_NEW(&ws->arena, struct apart_contents);
    struct apart_piece *piece = ARENA_NEW(&ws->arena, struct apart_piece);
    contents->size = result->attr.size;
    contents->pieces = piece;
    change->contents = contents;
    if (op->code == FS_WRITE) {
        contents->appends = op->flags & FS_WRITE_APPEND;
        contents->count = 1;
        *piece = (struct apart_piece){contents->appends ? 0 : op->offset, op->value};
    } else if (op->code == FS_FALLOCATE && (op->flags & (PUNCH | ZERO_RANGE)) &&
               op->offset < contents->size) {
        uint64_t left = contents->size - op->offset, len = left < op->length ? left : op->length;
        contents->count = 1;
        piece->offset = op->offset;
        piece->bytes = (struct bytes){arena_zalloc(&ws->arena, len + 1), len};
    }
}

/* As `: > FILE` does to an empty file. Replaying that size would not move the time. */
static bool only_sets_time(struct workspace *ws, const struct fs_op *op, uint64_t size)
{
    const uint32_t both = FS_SET_SIZE | FS_SET_MTIME_NOW;
    struct object_version version;
    struct inode before;
    if (op->code == FS_OPEN ? !(op->flags & FS_OPEN_TRUNCATE)
                            : op->code != FS_SETATTR || op->set != both)
        return false;
    return ws_supplied(ws, key_inode(op->ino), &version) && version.present &&
           inode_decode(&ws->arena, op->ino, version.value, &before) == OK && before.size == size;
}

static bool describe(struct journal *j, struct workspace *ws, const struct fs_op *op,
                     const struct fs_result *result, struct apart_change *change)
{
    const struct fs_op touch = {.code = FS_SETATTR,
                                .cred = op->cred,
                                .now = op->now,
                                .ino = op->ino,
                                .set = FS_SET_MTIME_NOW};
    if (!change_of(ws, only_sets_time(ws, op, result->attr.size) ? &touch : op, result, change))
        return false;
    if (change->op.code == FS_WRITE)
        add_contents(ws, op, result, change);
    change->when = (struct stamp){journal_when(j), j->author};
    return true;
}

/* Those before this one that everybody need not have seen yet. */
static uint32_t earlier_lives(const struct journal *j, const struct past *past)
{
    uint32_t lives = 0;
    for (uint32_t i = 0; i < past->count; i++)
        lives += past->last[i].node >> 16 == j->options.node && past->last[i].node != j->author;
    return lives;
}

uint32_t journal_lives_left(const struct journal *j)
{
    uint32_t lives = earlier_lives(j, &j->state.past), most = LIVES_MOST(j->options.replicas);
    return lives < most ? most - lives : 0;
}

void journal_share(struct journal *j, uint32_t replicas)
{
    if (replicas)
        j->options.replicas = replicas;
}

void journal_set_members(struct journal *j, const struct node_list *members)
{
    j->members = *members;
}

/* Once it has changed something, it goes on, however many replicas there are then. */
bool journal_may_author(const struct journal *j)
{
    const struct past *past = &j->plan.past;
    for (uint32_t i = 0; i < past->count; i++)
        if (past->last[i].node == j->author)
            return true;
    return earlier_lives(j, past) < LIVES_MOST(j->options.replicas);
}

/* Authors of others can always come. */
static bool add_own(struct journal *j, struct stamp id)
{
    return (id.node == DECISION_AUTHOR || journal_may_author(j)) && past_add(&j->plan.past, id);
}

#define EPOCH (UINT64_C(1) << 32) /* more updates than the majority makes in a partition */

void journal_set_minority(struct journal *j, bool minority)
{
    if (!minority || !j->epoch)
        j->epoch = minority ? (j->state.time / EPOCH + 1) * EPOCH : 0;
}

/* An immediate change has not seen what is made while it waits to be proposed: that comes behind it
 * (LD6 of council.h). */
static struct stamp next_id(const struct journal *j, uint32_t author)
{
    uint64_t time = j->plan.time < j->least ? j->least : j->plan.time;
    if (author == DECISION_AUTHOR && j->turn.time)
        return (struct stamp){j->turn.time, author};
    if (author != DECISION_AUTHOR && time < j->epoch)
        time = j->epoch;
    if (j->turn.value.len && time < j->turn.time)
        time = j->turn.time;
    return (struct stamp){time + 1, author};
}

/* Has id and change. */
static enum err add_update(struct journal *j, struct workspace *ws, struct update *update,
                           const struct update_call *call, const struct fs_result *result)
{
    struct blob blob = {0};
    update->past = j->plan.past;
    if (call && call->session) {
        update->call = *call;
        update->reply = wire_keep_reply(call->serial, OK, result, &ws->arena);
    }
    blob.body = update_pack(update, &ws->arena);
    struct record *record = plan_insert(j, update->id);
    enum err err = j->options.judges ? verdict_note(j, ws, record, update) : OK;
    if (err != OK || !add_own(j, update->id))
        return err ? err : ERR_LIMIT;
    j->plan.time = update->id.time;
    blob_put(ws, blob_key(BLOB_UPDATE, record->seq), &blob);
    j->made = record->plan.body = blob.body;
    record->update_bytes = blob.body.len;
    return OK;
}

enum err make_update(struct journal *j, struct workspace *ws, struct apart_change *change,
                     const struct update_call *call, const struct fs_result *result)
{
    enum err err = draw_number(j, ws, &change->spare);
    if (err != OK)
        return err;
    change->spare++;
    struct update update = {.id = next_id(j, change->when.node),
                            .change = ruled_encode(change, &ws->arena)};
    return add_update(j, ws, &update, call, result);
}

/* --- what is told of conflicts, and what is asked about a file --- */

#define STATE_NAME "system.pactfs.state"

bool asks_for(const struct fs_op *op, const char *name)
{
    return op->code == FS_GETXATTR && same_bytes(op->name, bytes_from(name));
}

/* Has an omitted update changed the file, which some replica lacks, or which is not committed? */
static enum err has_omitted_change(struct journal *j, struct workspace *ws, uint64_t ino, bool *yes)
{
    static const uint64_t parts[] = {TRACE_CONTENTS, TRACE_APPENDED, TRACE_PLACE, TRACE_RIGHTS};
    const struct omitted *o = &j->omitted;
    *yes = false;
    for (size_t i = 0; o->clock.count && i < sizeof parts / sizeof *parts; i++) {
        struct object_version version;
        struct trace trace;
        enum err err = ws_get(ws, trace_key(ino, parts[i]), &version);
        if (err != OK)
            return err;
        *yes |= version.present && trace_decode(version.value, &trace) == OK &&
                trace.other.time > j->state.past.floor && past_has(&o->clock, trace.other) &&
                !(j->options.commits && past_has(&o->unbased, trace.other));
    }
    return OK;
}

/* May others' changes still come before one that is known of this file? */
static const char *state_of(const struct journal *j, uint64_t ino)
{
    if (!j->options.commits)
        return journal_touches(j, ino) ? "tentative" : "stable";
    struct object_key key = key_inode(ino);
    for (uint32_t i = 0; i < j->count; i++)
        if (!j->records[i]->number && touches_writes(&j->records[i]->touches, &key))
            return "tentative";
    return "committed";
}

static enum err tell_state(struct journal *j, struct workspace *ws, struct fs_op *op,
                           struct fs_result *result)
{
    bool omitted = false;
    op->code = FS_GETATTR;
    enum err err = run_known(j, ws, op, result);
    if (err == OK)
        err = has_omitted_change(j, ws, op->ino, &omitted);
    if (err == OK)
        result->value = bytes_from(omitted ? "tentative" : state_of(j, op->ino));
    return err;
}

bool asks_head(const struct fs_op *op)
{
    return asks_for(op, HEAD_ATTRIBUTE);
}

enum err tell_head(struct workspace *ws, uint64_t ino, struct fs_result *result)
{
    struct trace head = {0};
    struct cursor c = cursor_over(arena_alloc(&ws->arena, 12), 12);
    enum err err = version_head(ws, ino, &head);
    result->value = (struct bytes){c.at, 12};
    put_u64(&c, head.other.time);
    put_u32(&c, head.other.node);
    return err;
}

/* Somebody has looked at a conflict. As replica/reconcile/take.c; and it is an update, so that all
 * replicas forget it. */
static enum err may_forget(struct workspace *ws, const struct fs_op *op)
{
    struct object_version version;
    struct trace told;
    struct inode inode = {.uid = 0};
    enum err err = ws_get(ws, told_key(op), &version);
    if (err != OK || !version.present)
        return err ? err : ERR_NOENT;
    err = trace_decode(version.value, &told);
    if (err != OK || op->cred.uid == 0 || trace_asked_by(told.asker, op->cred.uid))
        return err;
    err = ws_get(ws, key_inode(told.ino), &version);
    if (err != OK)
        return err;
    bool own = version.present && inode_decode(&ws->arena, told.ino, version.value, &inode) == OK &&
               inode.uid == op->cred.uid;
    return own ? OK : ERR_PERM;
}

/* --- */

static bool is_refused(const struct fs_op *op)
{
    const uint32_t known = KEEP_SIZE | PUNCH | ZERO_RANGE;
    switch (op->code) {
    case FS_TMPFILE:
    case FS_COPY:
    case FS_BEGIN:
    case FS_COMMIT:
    case FS_ROLLBACK:
    case FS_PREPARE:
    case FS_DECIDE:
        return true;
    case FS_SETXATTR:
        return mount_point_is_attribute(op->name);
    case FS_FALLOCATE:
        return (op->flags & ~known) ||
               ((op->flags & (PUNCH | ZERO_RANGE)) && op->length > FS_IO_MAX);
    default:
        return false;
    }
}

/* It is the common ancestor of versions that have not been merged yet. */
static enum err is_ancestor(struct workspace *ws, uint64_t ino, bool *yes)
{
    struct object_version version;
    struct trace trace = {0};
    enum err err = ws_get(ws, trace_key(ino, TRACE_KEPT_FOR), &version);
    *yes = false;
    if (err != OK || !version.present || trace_decode(version.value, &trace) != OK)
        return err;
    err = ws_get(ws, trace_key(trace.ino, TRACE_CONTEST), &version);
    *yes = err == OK && version.present && trace_decode(version.value, &trace) == OK &&
           trace.ino == ino;
    return err;
}

/* A file without a name: only when nobody can come who knows it under one (LZ5). There may be many,
 * and while a replica is away the updates are not looked through for each of them again and again.
 */
static enum err reclaim(struct journal *j, struct workspace *ws, const struct fs_op *op,
                        struct fs_result *result)
{
    *result = (struct fs_result){0};
    bool known =
        (j->count > LOOKED_MOST || journal_touches(j, op->ino)) && !MUTANT(lazy_reclaims_early);
    enum err err = known ? OK : is_ancestor(ws, op->ino, &known);
    return known || err != OK ? err : run(j, ws, op, result);
}

/* LZ6: it was asked elsewhere, too, and has taken effect. */
static enum err answer_again(struct workspace *ws, const struct update_call *call,
                             struct fs_result *result, bool *done)
{
    struct object_version version;
    struct called called;
    uint64_t serial;
    enum err err = ws_get(ws, called_key(call), &version), was = OK;
    if (err != OK || !called_before(&version, call, &called))
        return err;
    *done = true;
    if (called.call.serial != call->serial)
        return ERR_UNSURE;
    err = wire_kept_reply(called.reply, &ws->arena, &serial, &was, result);
    return err ? ERR_CORRUPT : was;
}

static enum err forget(struct journal *j, struct workspace *ws, const struct fs_op *op,
                       const struct update_call *call, struct fs_result *result)
{
    struct apart_change change = {.op = *op, .subject = FS_TOLD_INO};
    bool all = false;
    change.op.flags = 0; /* nobody asks for LZ9 */
    enum err err = plan_begin(j, ws);
    if (err == OK)
        err = may_forget(ws, op);
    if (err != OK)
        return err;
    change.when = (struct stamp){journal_when(j), j->author};
    err = make_update(j, ws, &change, call, result);
    if (err == OK)
        err = settle(j, ws, &all);
    if (err != OK)
        return err;
    plan_end(j, ws);
    return OK;
}

/* The update that it was takes effect. */
static enum err take_own(struct journal *j, struct workspace *ws, struct apart_change *change,
                         const struct update_call *call, const struct fs_result *result)
{
    uint64_t before = j->status.fates[APART_DONE] + j->status.fates[APART_NOTHING];
    bool all = false;
    enum err err = make_update(j, ws, change, call, result);
    if (err == OK)
        err = settle(j, ws, &all);
    if (err != OK)
        return err;
    INVARIANT(all); /* nothing is behind it */
    bool done = j->status.fates[APART_DONE] + j->status.fates[APART_NOTHING] > before;
    return done ? OK : ERR_NOTSUP; /* whatever it was, it would be nothing anywhere */
}

/* It is decided first, where somebody asks for that. */
static enum err make_known(struct journal *j, struct workspace *ws, struct apart_change *change,
                           const struct update_call *call, const struct fs_result *result)
{
    enum journal_level level;
    enum err err = level_of(j, ws, &change->op, &level);
    if (err == OK && level && !level_has_turn(j, level))
        err = level_wait(j, level, (struct bytes){NULL, 0});
    if (err != OK)
        return err;
    if (level)
        change->when.node = DECISION_AUTHOR;
    err = take_own(j, ws, change, call, result);
    if (err == OK && level)
        err = level_wait(j, level, j->made); /* it takes effect here when it is decided */
    if (err != OK)
        return err;
    plan_end(j, ws);
    j->status.made++;
    return OK;
}

static enum err apply_rule(struct journal *j, struct workspace *ws, const struct fs_op *op,
                           const struct update_call *call, struct fs_result *result)
{
    struct apart_change change = {.op = *op};
    enum err err = plan_begin(j, ws);
    if (err == OK)
        err = draw_number(j, ws, &change.spare);
    change.when = (struct stamp){journal_when(j), j->author};
    if (err == OK)
        err = ruled_ask(j, ws, &change, result);
    return err != OK || result->rule_failed ? err : make_known(j, ws, &change, call, result);
}

static bool add_checksum(void *ctx, const struct ws_found *object)
{
    const struct object_key *key = &object->key;
    const struct bytes value = object->version.present ? object->version.value : (struct bytes){0};
    const uint64_t place[] = {key->kind, key->ino, key->sub};
    if (key->kind == OBJECT_INODE || key->kind == OBJECT_DIRENT || key->kind == OBJECT_XATTR)
        *(uint64_t *)ctx += checksum64(value.data, value.len, checksum64(place, sizeof place, 0));
    return true;
}

/* Of the written objects that clients cache. */
static uint64_t written_checksum(struct workspace *ws)
{
    uint64_t sum = 0;
    ws_each_object(ws, true, add_checksum, &sum);
    return sum;
}

/* A client that has answered the change has chosen the number. */
static enum err take_number(struct journal *j, struct workspace *ws, uint64_t *number)
{
    struct object_version version;
    if (*number < APART_INO)
        return draw_number(j, ws, number);
    enum err err = ws_get(ws, key_inode(*number), &version);
    return err == OK && version.present ? ERR_EXIST : err;
}

/* FS_NAME_UNCHANGED, which is then taken out of the operation. */
static enum err check_unchanged(struct journal *j, struct workspace *ws, struct fs_op *op)
{
    bool renames = op->code == FS_RENAME;
    if ((!renames && op->code != FS_UNLINK) || !(op->flags & FS_NAME_UNCHANGED))
        return OK;
    const struct fs_op lookup = {.code = FS_LOOKUP,
                                 .cred = op->cred,
                                 .ino = renames ? op->ino2 : op->ino,
                                 .name = renames ? op->name2 : op->name};
    struct fs_result found;
    enum err err = run(j, ws, &lookup, &found);
    if (err == OK && (uint64_t)found.attr.ctime != op->offset)
        return ERR_EXIST;
    op->flags &= ~FS_NAME_UNCHANGED;
    op->offset = 0;
    return err;
}

/* What others see, too. */
static enum err change(struct journal *j, struct workspace *ws, struct fs_op *op,
                       const struct update_call *call, struct fs_result *result)
{
    struct apart_change change;
    bool again = false;
    uint32_t copy = op->code == FS_RENAME || op->code == FS_MKDIR ? op->flags & FS_NAME_COPY : 0;
    uint32_t salvaged = op->code == FS_WRITE ? op->flags & FS_WRITE_SALVAGED : 0;
    op->flags &= ~(copy | salvaged);
    level_take(j, op);
    if (op->code == FS_WRITE && !(op->flags & FS_WRITE_APPEND) &&
        undo_want(ws, op->ino, (struct apart_piece){op->offset, op->value}))
        return ERR_NEED;
    enum err err = plan_begin(j, ws);
    if (err == OK)
        err = check_unchanged(j, ws, op);
    if (err == OK && fs_takes_number(op))
        err = take_number(j, ws, &op->new_ino);
    if (err == OK)
        err = shorten(ws, op, &again);
    uint64_t mark = ws_mark(ws);
    if (err == OK)
        err = run_known(j, ws, op, result);
    if (err != OK || ws_mark(ws) == mark)
        return err;
    bool told = describe(j, ws, op, result, &change);
    uint64_t foreseen = written_checksum(ws);
    result->again |= again;
    ws_rollback(ws, mark);
    if (!told)
        return OK;
    change.op.flags |= copy | salvaged;
    err = describe_versions(j, ws, &change);
    if (err == OK)
        err = make_known(j, ws, &change, again ? NULL : call, result);
    j->deviated |= err == OK && written_checksum(ws) != foreseen;
    return err == OK ? describe_token(ws, op, result) : err;
}

/* A transaction commits: nothing that it has read is another now, and so everybody can do anew what
 * it has done. */
static enum err transact(struct journal *j, struct workspace *ws, const struct fs_op *op,
                         const struct update_call *call, struct fs_result *result)
{
    struct fs_op commit = *op;
    struct bundle bundle;
    bool all = false;
    commit.value = (struct bytes){NULL, 0};
    enum err err = plan_begin(j, ws);
    uint64_t mark = ws_mark(ws), before = j->status.fates[APART_DONE];
    if (err == OK)
        err = run(j, ws, &commit, result);
    if (err != OK || !op->value.len)
        return err;
    ws_rollback(ws, mark);
    err = transact_describe(j, ws, op, &bundle);
    if (err != OK)
        return err;
    struct update update = {.id = next_id(j, j->author),
                            .change = bundle_encode(&bundle, &ws->arena)};
    err = add_update(j, ws, &update, call, result);
    if (err == OK)
        err = settle(j, ws, &all);
    if (err != OK)
        return err;
    if (j->status.fates[APART_DONE] == before)
        return ERR_NOTSUP; /* it would be another thing than it was */
    plan_end(j, ws);
    j->status.made++;
    return OK;
}

static enum err apply(struct journal *j, struct workspace *ws, const struct fs_op *asked,
                      const struct update_call *call, struct fs_result *result)
{
    struct fs_op op = *asked;
    bool done = false;
    *result = (struct fs_result){0};
    j->turn.waits = j->turn.asked = LEVEL_CAUSAL;
    INVARIANT(j->loaded);
    bool commits = op.code == FS_COMMIT && op.work && j->options.judges;
    if (is_refused(&op) && !commits)
        return ERR_NOTSUP;
    if (level_is_unknown(&op))
        return ERR_INVAL;
    if (j->unapplied && !MUTANT(lazy_answers_unsettled))
        return ERR_MOVED; /* LZ4 */
    if (op.txn == FS_TXN_COMMITTED)
        return read_committed(j, ws, &op, result);
    if (asks_for(&op, STATE_NAME))
        return tell_state(j, ws, &op, result);
    if (asks_head(&op))
        return tell_head(ws, op.ino, result);
    if (inode_clock_is_asked(&op))
        return inode_clock_tell(ws, &op, result);
    enum err err = describe_open(j, ws, &op, call ? update_client(call) : 0);
    if (err != OK)
        return err;
    j->deviated = op.ino != asked->ino || rule_is_asked(&op);
    if (fs_only_reads(&op)) {
        fs_forget_atime(&op);
        err = run_known(j, ws, &op, result);
        return err == OK ? describe_token(ws, &op, result) : err;
    }
    if (op.code == FS_RECLAIM)
        return reclaim(j, ws, &op, result);
    if (op.code == FS_FORMAT)
        return run(j, ws, &op, result);
    err = call && call->session ? answer_again(ws, call, result, &done) : OK;
    if (err != OK || done)
        return err;
    if (commits)
        return transact(j, ws, &op, call, result);
    if (rule_is_asked(&op))
        return j->options.judges ? ERR_NOTSUP : apply_rule(j, ws, &op, call, result);
    return is_forgetting(&op) ? forget(j, ws, &op, call, result) : change(j, ws, &op, call, result);
}

bool journal_deviated(const struct journal *j)
{
    return j->deviated;
}

enum err journal_apply(struct journal *j, struct workspace *ws, const struct fs_op *op,
                       const struct update_call *call, struct fs_result *result)
{
    uint64_t mark = ws_mark(ws);
    plan_forget(j); /* some commit without a plan of their own, and would make that one count */
    j->deviated = false;
    enum err err = apply(j, ws, op, call, result);
    if (err != OK)
        ws_rollback(ws, mark);
    return err;
}
