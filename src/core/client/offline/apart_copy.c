/* SPDX-License-Identifier: MIT
 *
 * apart_copy.c: what the copy is asked while the primary is out of reach.
 */
#include "core/base/mark.h"
#include "core/base/same_bytes.h"
#include "core/client/offline/apart_open.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "core/replica/offline/rejoin.h"
#include "core/replica/reconcile/trace.h"

#define MAYBE 1u /* op.life: the primary may have carried it out */

/* --- a change that was under way, and whose kept answer has gone with its session --- */

/* Has the primary left this trace for this mount, later than all earlier answers, of the primary or
 * found here? */
static bool is_unanswered(const struct apart_agent *a, const struct trace *trace, struct stamp seen)
{
    return trace->when.node == a->life && trace->order > seen.time && trace->order > a->seen_before;
}

static bool get_trace(const struct apart_agent *a, struct object_key key, struct trace *out)
{
    struct object_version version;
    return store_get(a->options.store, key, STAMP_MAX, &version) == OK && version.present &&
           trace_decode(version.value, out) == OK;
}

static bool answer_with(const struct apart_agent *a, struct request *request, uint64_t ino)
{
    struct object_version version;
    struct inode inode;
    if (store_get(a->options.store, key_inode(ino), STAMP_MAX, &version) != OK ||
        !version.present || inode_decode(&request->ws.arena, ino, version.value, &inode) != OK)
        return false;
    request->err = OK;
    request->result = (struct fs_result){.attr = inode_attr(&inode)};
    return true;
}

/* The kernel appends to a file one request at a time, so such a trace is this one's. */
static bool find_append(const struct apart_agent *a, struct request *request, struct stamp seen)
{
    const struct fs_op *op = &request->op;
    struct trace trace;
    if (!get_trace(a, trace_key(op->ino, TRACE_APPENDER | a->life), &trace) ||
        !is_unanswered(a, &trace, seen) || !answer_with(a, request, op->ino))
        return false;
    request->result.length = op->value.len;
    return true;
}

/* 0: there is no such name. */
static uint64_t find_name(const struct apart_agent *a, struct arena *arena, uint64_t dir,
                          struct bytes name)
{
    const struct fs_volume volume = {.salt = store_identity(a->options.store)->salt};
    struct dir_bucket bucket = {.key = {OBJECT_DIRENT, dir, name_hash(&volume, name)}};
    struct object_version version;
    if (store_get(a->options.store, bucket.key, STAMP_MAX, &version) != OK || !version.present ||
        bucket_decode(arena, version.value, &bucket) != OK)
        return 0;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (same_bytes(bucket.entries[i].name, name))
            return bucket.entries[i].ino;
    return 0;
}

/* Likewise, it changes the names of a directory one request at a time. */
static bool find_new_name(const struct apart_agent *a, struct request *request, struct stamp seen)
{
    const struct fs_op *op = &request->op;
    bool links = op->code == FS_LINK;
    struct trace trace;
    uint64_t ino =
        find_name(a, &request->ws.arena, links ? op->ino2 : op->ino, links ? op->name2 : op->name);
    uint64_t expected = links ? op->ino : op->new_ino >= APART_INO ? op->new_ino : ino;
    uint64_t part = links ? trace_linked(&op->name2, op->ino2) : TRACE_BORN;
    return ino && ino == expected && get_trace(a, trace_key(ino, part), &trace) &&
           is_unanswered(a, &trace, seen) && answer_with(a, request, ino);
}

static bool find_effect(const struct apart_agent *a, struct request *request, struct stamp seen)
{
    switch (request->op.code) {
    case FS_WRITE:
        return (request->op.flags & FS_WRITE_APPEND) && find_append(a, request, seen);
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_LINK:
        return find_new_name(a, request, seen);
    default:
        return false;
    }
}

/* --- requests --- */

/* P4: the primary keeps its answer with the change, and the copy may have both. */
static bool find_answer(struct apart_agent *a, struct request *request,
                        const struct remote_identity *id)
{
    struct object_key key = {OBJECT_SESSION, id->session, id->slot};
    struct object_version kept;
    uint64_t serial = 0;
    if (store_get(a->options.store, key, STAMP_MAX, &kept) == OK && kept.present &&
        wire_kept_reply(kept.value, &request->ws.arena, &serial, &request->err, &request->result) ==
            OK &&
        serial == id->serial && !MUTANT(answer_in_copy_ignored)) {
        MARK(apart_answer_found);
        return true;
    }
    if (!MUTANT(answer_in_copy_ignored) && id->seen.time && find_effect(a, request, id->seen))
        return true;
    MARK(apart_answer_unknown);
    request->err = OK;
    request->result = (struct fs_result){0};
    request->op.life = MUTANT(maybe_not_told) ? 0 : MAYBE;
    return false;
}

static bool was_answered(struct apart_agent *a, struct request *request)
{
    request->op.life = 0;
    for (uint32_t i = 0; i < a->unanswered_count; i++) {
        struct remote_identity *id = &a->unanswered[i];
        if (id->request != request)
            continue;
        id->request = NULL;
        return find_answer(a, request, id);
    }
    return false;
}

/* It got one when it was asked for. */
static bool has_number(const struct request *request)
{
    return request->record && request->op.new_ino && !request->answered;
}

static void copy_ended(struct apart_agent *a, struct request *request)
{
    if (has_number(request))
        log_settle(a, number_of_change(request->op.new_ino));
    request->record = NULL;
    a->in_copy--;
    recent_names_learn(&a->names, request);
    open_tell(a, request);
    bool unused = request->err != OK && request->op.new_ino && !request->answered;
    if (unused && number_of_change(request->op.new_ino) == log_last(a))
        a->next--;
    if (request->err != OK)
        hoarded_failed(a->options.remote, request);
    else if (!fs_only_reads(&request->op))
        request->err = store_write_out(a->options.store);
    if (a->state == APART_JOINING && !a->in_copy)
        apart_hurry(a);
}

static void copy_done(struct request *request)
{
    struct apart_agent *a = request_pop(request);
    copy_ended(a, request);
    request->done(request);
}

static bool execute(struct apart_agent *a, struct request *request)
{
    request_push(request, a, copy_done);
    a->in_copy++;
    if (!replica_execute(a->replica, request))
        return false;
    request_pop(request);
    copy_ended(a, request);
    return true;
}

/* What only the primary can do, and in what it can be brought home. */
static enum err may_ask(const struct apart_agent *a, const struct fs_op *op)
{
    if (op->code == FS_BEGIN)
        return ERR_NOTSUP;
    if (op->txn)
        return ERR_ABORTED;
    if (fs_only_reads(op))
        return OK;
    if (op->ino >= FS_VERSIONS_INO)
        return ERR_NOTSUP;
    return number_lasts(a) ? OK : ERR_NOSPC;
}

/* Programs may know a file by the number that it had when it took another one's place on this
 * machine: now it has that one's. So that it is one file also in what is written down and folded,
 * nobody here goes by the other number. */
uint64_t copy_number(const struct apart_agent *a, uint64_t ino)
{
    struct store *store = a->options.store;
    struct object_version version;
    struct trace alias;
    for (uint32_t i = 0; i < 16 && ino && !MUTANT(two_numbers_of_a_file); i++) {
        if (store_get(store, key_inode(ino), STAMP_MAX, &version) != OK || version.present ||
            store_get(store, trace_key(ino, TRACE_ALIAS), STAMP_MAX, &version) != OK ||
            !version.present || trace_decode(version.value, &alias) != OK ||
            alias.left == LEFT_REMOVED)
            return ino;
        ino = alias.ino;
    }
    return ino;
}

static void find_numbers(const struct apart_agent *a, struct fs_op *op)
{
    op->ino = copy_number(a, op->ino);
    op->ino2 = copy_number(a, op->ino2);
}

/* What a file holds is sent whole where others have changed it, too: so where some of it is not
 * here, it can only be replaced. Nor can it be read: SQLite would log changes to a database that
 * the conflict copy lacks. */
bool copy_lacks(const struct apart_agent *a, const struct fs_op *op)
{
    bool some = op->code == FS_READ || op->code == FS_WRITE || op->code == FS_FALLOCATE ||
                op->code == FS_COPY ||
                (op->code == FS_SETATTR && (op->set & FS_SET_SIZE) && op->attr.size > 0);
    uint64_t ino = op->code == FS_COPY ? op->ino2 : op->ino;
    return some && !MUTANT(part_without_rest) &&
           follower_lacks(a->options.follower, copy_number(a, ino));
}

bool copy_ask(struct apart_agent *a, struct request *request)
{
    struct fs_op *op = &request->op;
    if (op->code == FS_LOCK)
        return locks_ask(a, request);
    if (op->txn & FS_TXN_SNAPSHOT) {
        request->err = replica_look_back(a->replica, request);
        return request->err != OK || execute(a, request);
    }
    request->err = may_ask(a, op);
    if (request->err != OK || hoarded_repeats(a->options.remote, request) ||
        was_answered(a, request))
        return true;
    find_numbers(a, op);
    if (copy_lacks(a, op)) {
        request->err = ERR_ELSEWHERE;
        return true;
    }
    if (!fs_only_reads(op) && !follower_has_own(store_last_stamp(a->options.store)))
        rejoin_mark(a->replica);
    fs_forget_atime(op); /* so that a copy that was only read needs not be compared */
    op->new_ino = fs_takes_number(op) ? number_of_inode(a, log_promise(a)) : 0;
    request->record = log_write_down;
    return execute(a, request);
}

/* P7. Its number is the one that programs know. */
bool copy_make(struct apart_agent *a, struct request *request, const struct remote_identity *sent)
{
    request->err = number_lasts(a) ? OK : ERR_NOSPC;
    request->op.life = 0;
    if (request->err != OK || (sent->serial && find_answer(a, request, sent)))
        return true;
    if (!follower_has_own(store_last_stamp(a->options.store)))
        rejoin_mark(a->replica);
    find_numbers(a, &request->op);
    request->answered = true;
    request->record = log_write_down;
    return execute(a, request);
}
