/* SPDX-License-Identifier: MIT
 *
 * write_back.c: changes that are answered before they are made. The primary's half of the law, and
 * what the words mean, is in replica/clients/write_back.c.
 *
 * Law
 *   D1  A change is answered here only when the cache has all that it reads, and the session alone
 *       has leases on all that it writes, or has just made it.
 *       One that changes nothing is complete with that.
 *   D2  What was answered is asked for at once, in that order, with the time and the inode number
 *       that the answer had. So the primary comes to the same result.
 *   D3  What the cache holds of an inode is as it will be when all that was answered has been made;
 *       nothing that the primary says of it meanwhile replaces it.
 *   D4  A lease is given back when all has been made that was answered before it was asked back.
 *   D5  What could not be made, or was under way when the session ended, is told by syncs
 *       (write_errors.h). With a journal it is also kept.
 *   D6  What nobody waits for goes out together: batching.h.
 *   D7  Adjacent writes become one: joining.h.
 *   D8  Where the machine has a copy of the volume, that makes what was answered when the primary
 *       is gone, or could not make it (apart_owed.c). So what is made here has numbers that nobody
 *       else ever gives; and what is appended waits: nobody could tell how much of it is there
 *       already.
 *   D9  No more is answered and not made than drains in F/2 at the measured rate (drain.h). So a
 *       recall waits about that long, on any link. A change beyond that waits for the primary.
 *   D10 So does one that needs a page that may be in a chunk (logged_pages.h). Nothing is ordered
 *       behind it then, so only its own program waits for a slow chunk server or S3 store.
 *   D11 So does one that may exceed a quota: its account is near the quota, or it would bring the
 *       unsent bytes beyond DIRTY_MOST by moving a file to another account (replica/quota_use.c).
 *   D12 So does one that reads more objects than its budget allows (leases.c).
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/cache/leased_reads.h"
#include "core/client/cache/logged_pages.h"
#include "core/client/cache/owed.h"
#include "core/client/direct/direct.h"
#include "core/client/remote_private.h"
#include "core/client/routing/locate.h"
#include "core/fs/precondition.h"
#include "core/fs/quota.h"

#define TOUCHED   UNSENT_TOUCHED
#define HEIR_STEP 4u
#define FEW_LEFT  (UINT64_C(4096) * HEIR_STEP) /* numbers */

/* --- what it takes --- */

static bool may_be_answered(const struct write_back *back, const struct fs_op *op)
{
    const bool appends = op->code == FS_WRITE && (op->flags & FS_WRITE_APPEND);
    return fs_may_be_written_back(op) && !(appends && back->heir.ready); /* D8 */
}

static size_t size_of(const struct fs_op *op)
{
    return sizeof *op->cred.groups * op->cred.group_count + op->name.len + op->name2.len +
           op->value.len;
}

/* Where little is left, a change may be refused. Its program should get that error itself, instead
 * of being fenced later. */
static bool is_nearly_full(const struct remote *remote)
{
    return remote->space.total && remote->space.left < 4 * DIRTY_MOST;
}

static bool heir_is_ready(const struct write_back *back, const struct fs_op *op)
{
    return !back->heir.ready || back->heir.ready(back->heir.ctx, op);
}

static bool has_number(const struct write_back *back)
{
    const struct inode_numbers *numbers = back->heir.ready ? &back->own : &back->given;
    return numbers->next < numbers->to;
}

static bool has_room(struct remote *remote, const struct fs_op *op)
{
    const struct write_back *back = &remote->write_back;
    struct fs_op as_sent = *op;
    as_sent.value.len = joining_expected(remote, op);
    uint64_t dirty_most = direct_dirty_limit(remote, &as_sent);
    if (!dirty_most)
        dirty_most = drain_dirty_limit(&remote->drain, remote->timing.failover / 2); /* D9 */
    return !is_nearly_full(remote) && back->count < 2 * remote->slot_count &&
           slots_has_room(&remote->executor) && back->bytes + size_of(op) <= dirty_most &&
           (!fs_takes_number(op) || has_number(back)) && recording_has_room(remote, size_of(op));
}

struct check {
    struct remote *remote;
    struct arena *arena; /* for a moment */
    uint64_t made, touched[TOUCHED];
    uint64_t moved_pages; /* D11 */
    uint32_t count;
    bool good;
};

/* D1: what is written. */
static bool check_written(void *ctx, const struct ws_found *object)
{
    struct check *check = ctx;
    uint64_t ino = object->key.ino;
    if (object->key.kind == OBJECT_ORPHAN)
        return true;
    for (uint32_t i = 0; i < check->count; i++)
        if (check->touched[i] == ino)
            return true;
    check->good = check->count < TOUCHED &&
                  (ino == check->made || cache_is_ours(&check->remote->leases.cache, ino) ||
                   MUTANT(change_of_what_others_hold));
    if (check->good)
        check->touched[check->count++] = ino;
    return check->good;
}

/* --- D11 --- */

static bool is_near_quota(const struct remote *remote, const struct inode *inode)
{
    const uint64_t bits = quota_bits(inode) & remote->space.near_quota;
    if (bits == QUOTA_ANY_DIRECTORY && remote->near_trees_hash)
        return range_set_has(&remote->near_trees, inode->tree);
    return bits != 0;
}

static bool may_move_pages(const struct fs_op *op)
{
    return op->code == FS_RENAME || op->code == FS_LINK ||
           (op->code == FS_SETATTR && (op->set & (FS_SET_UID | FS_SET_GID)));
}

static bool changes_account(const struct check *check, const struct inode *inode)
{
    const struct bytes before = cache_inode(&check->remote->leases.cache, inode->ino);
    struct inode was;
    return !before.len || inode_decode(check->arena, inode->ino, before, &was) != OK ||
           was.uid != inode->uid || was.gid != inode->gid || was.tree != inode->tree ||
           (!was.nlink && inode->nlink);
}

static bool has_margin(const struct write_back *back, uint64_t pages)
{
    for (const struct owed *owed = back->all; owed; owed = owed->all)
        pages += owed->moved_pages;
    return pages + back->bytes / PAGE_BYTES <= DIRTY_MOST / PAGE_BYTES;
}

static bool check_limits(void *ctx, const struct ws_found *object)
{
    struct check *check = ctx;
    struct inode inode;
    if (object->key.kind != OBJECT_INODE || !object->version.present)
        return true;
    check->good =
        inode_decode(check->arena, object->key.ino, object->version.value, &inode) == OK &&
        !is_near_quota(check->remote, &inode);
    if (check->good && inode.pages && changes_account(check, &inode)) {
        check->moved_pages += inode.pages;
        check->good = has_margin(&check->remote->write_back, check->moved_pages);
    }
    return check->good;
}

/* --- answering --- */

static struct owed *owed_take(struct remote *remote)
{
    struct write_back *back = &remote->write_back;
    struct owed *owed = back->free;
    if (owed) {
        back->free = owed->next;
        return owed;
    }
    owed = calloc(1, sizeof *owed);
    INVARIANT(owed != NULL);
    owed->remote = remote;
    owed->all = back->all;
    back->all = owed;
    return owed;
}

/* The caller's memory goes with its answer, unless it has an owner. Such a buffer may have
 * FS_IO_MAX bytes, so only a write that fills half of it is worth holding it. */
static void copy_op(struct owed *owed, const struct fs_op *from)
{
    struct fs_op *op = &owed->request.op;
    struct bytes groups = {(const uint8_t *)from->cred.groups,
                           sizeof *from->cred.groups * from->cred.group_count};
    const size_t size = size_of(from);
    if (from->owner && size == from->value.len && size >= FS_IO_MAX / 2) {
        *op = *from;
        owed->owner = shared_ref(from->owner);
        owed->data = from->value;
        return;
    }
    if (size > owed->room) {
        free(owed->bytes);
        owed->bytes = malloc(size);
        INVARIANT(owed->bytes != NULL);
        owed->room = size;
    }
    uint8_t *at = owed->bytes;
    owed->data = (struct bytes){at, size};
    *op = *from;
    op->owner = NULL;
    op->cred.groups = (const uint32_t *)(const void *)bytes_copy(&at, groups).data;
    op->name = bytes_copy(&at, from->name);
    op->name2 = bytes_copy(&at, from->name2);
    op->value = bytes_copy(&at, from->value);
}

static void owed_done(struct request *request);

static struct owed *owed_new(struct remote *remote, const struct fs_op *op, uint64_t sequence,
                             const uint64_t touched[TOUCHED])
{
    struct owed *owed = owed_take(remote);
    request_begin(&owed->request);
    copy_op(owed, op);
    owed->request.done = owed_done;
    owed->sequence = sequence;
    owed->entry = NULL;
    owed->batch = FS_BATCH_NEVER;
    memcpy(owed->touched, touched, sizeof owed->touched);
    owed->touched_count = 0;
    while (owed->touched_count < TOUCHED && touched[owed->touched_count])
        owed->touched_count++;
    remote->write_back.count++;
    remote->write_back.bytes += owed->data.len;
    return owed;
}

static uint64_t precondition(const struct remote *remote, struct workspace *ws)
{
    return remote->user.digest ? fs_precondition_without_ctime(ws) : fs_precondition(ws);
}

/* JR1 of journal/recording.c. `request` has been executed on the cache. */
static void record(struct remote *remote, struct owed *owed, struct request *request,
                   uint64_t data_sum)
{
    struct unsent_change change = {.sequence = owed->sequence,
                                   .precondition = owed->entry
                                                       ? owed->entry->kept.change.precondition
                                                       : precondition(remote, &request->ws),
                                   .subject = request->result.attr.ino,
                                   .size_after = request->result.attr.size};
    memcpy(change.touched, owed->touched, sizeof change.touched);
    unsent_change_pack_summed(&change, &owed->request.op, data_sum);
    owed->entry = recording_answered(remote, request, &change, owed->data, owed->entry);
}

/* D2. */
static void ask_for(struct remote *remote, struct request *request, const struct fs_op *op,
                    const struct check *check)
{
    struct owed *owed = owed_new(remote, op, ++remote->write_back.last, check->touched);
    INVARIANT(owed->touched_count == check->count);
    owed->moved_pages = check->moved_pages;
    owed->batch = fs_batch_of(op, &request->result);
    owed->program = request->program;
    if (remote->journal.file)
        record(remote, owed, request, checksum64(owed->data.data, owed->data.len, 0));
    slots_ask(remote, &owed->request, owed->sequence, owed->entry);
}

void write_back_restore(struct remote *remote, struct unsent_entry *entry, const struct fs_op *op)
{
    const struct unsent_change *change = &entry->kept.change;
    struct owed *owed = owed_new(remote, op, change->sequence, change->touched);
    owed->entry = entry;
    for (uint32_t i = 0; i < owed->touched_count; i++)
        cache_lead(&remote->leases.cache, owed->touched[i],
                   (struct led){remote->order + 1, owed->sequence});
    slots_restore(remote, &owed->request, entry);
}

static bool take_written(void *ctx, const struct ws_found *object)
{
    struct check *check = ctx;
    if (object->key.kind != OBJECT_ORPHAN)
        cache_write(&check->remote->leases.cache, object);
    return true;
}

/* D7 */
static void join(struct remote *remote, struct owed *owed, struct request *request)
{
    const uint64_t data_sum = joining_append(remote, owed, request);
    remote->write_back.bytes += request->op.value.len;
    if (remote->journal.file)
        record(remote, owed, request, data_sum);
    batching_last(remote)->asked.entry = owed->entry;
}

static void take_effect(struct remote *remote, struct request *request, struct check *check,
                        bool joins)
{
    struct cache *cache = &remote->leases.cache;
    struct led led = {remote->order + 1, remote->write_back.last + 1};
    if (check->made)
        cache_make(cache, check->made);
    for (uint32_t i = 0; i < check->count && !joins; i++)
        cache_lead(cache, check->touched[i], led);
    ws_each_object(&request->ws, true, take_written, check);
    cache_shrink(cache, remote->order);
}

/* Never twice the same: VS4 of core/fs/version.h. */
int64_t write_back_time(struct remote *remote)
{
    int64_t now = own_user_time(remote);
    if (now > remote->write_back.time)
        remote->write_back.time = now;
    else if (remote->write_back.time < INT64_MAX && !MUTANT(version_is_time))
        remote->write_back.time++;
    return remote->write_back.time;
}

bool write_back_answer(struct remote *remote, struct request *request)
{
    struct leases *leases = &remote->leases;
    struct write_back *back = &remote->write_back;
    struct inode_numbers *numbers = back->heir.ready ? &back->own : &back->given;
    struct fs_op op = request->op;
    struct check check = {.remote = remote, .arena = &request->ws.arena, .good = true};
    uint64_t now = remote_now(remote);
    if (!back->able || !remote->options.behind || now >= leases->until || leases->unsure ||
        leases->stray_count || !may_be_answered(back, &op) || !has_room(remote, &op) ||
        !heir_is_ready(back, &op) || !grantor_may_change(remote, &op) || !promises_end_now(remote))
        return false;
    if (op.now == 0)
        op.now = write_back_time(remote);
    op.new_ino = check.made = fs_takes_number(&op) ? numbers->next : 0;
    struct fs_op as_user = op; /* the node binds what is sent, so that needs no groups */
    struct cached_call call = {leases, fs_apply, &as_user, &request->result, remote};
    enum err err = own_user_bind(remote, &as_user) ? leases_run(&call, &request->ws) : ERR_NEED;
    if (err == OK)
        ws_each_object(&request->ws, true, check_written, &check);
    if (err == OK && check.good && (remote->space.near_quota || may_move_pages(&op)))
        ws_each_object(&request->ws, true, check_limits, &check);
    if (leases_cannot_tell(remote, err) || own_user_is_refused(remote, err) || !check.good ||
        request->result.again) {
        ws_reset(&request->ws);
        return false;
    }
    request->err = err;
    leases->used_ns = now;
    leases->answered++;
    if (err == OK && check.count > 0) {
        bool merges = back->heir.ready || remote->options.lazy; /* a merge takes numbers between */
        numbers->next += !check.made ? 0 : merges ? HEIR_STEP : 1;
        request->op.now = op.now;
        struct owed *last = joining_target(remote, request);
        leased_read_note_change(remote, &op);
        take_effect(remote, request, &check, last != NULL);
        if (last)
            join(remote, last, request);
        else
            ask_for(remote, request, &op, &check);
        unlocks_note_change(remote, request);
        const struct fs_op *sent = last ? &last->request.op : &op;
        logged_pages_answered(remote, request, sent);
        joining_answered(remote, request, sent);
        request->keep_ns = leases_keep_ns(remote, now);
    }
    grantor_answered(remote, request, check.made);
    leases_wake(remote);
    return true;
}

/* --- D6 --- */

enum fs_batch write_back_batch_of(const struct request *request)
{
    INVARIANT(request->done == owed_done);
    return ((const struct owed *)(const void *)request)->batch;
}

/* Somebody waits for it now. */
void write_back_hurry(struct remote *remote)
{
    struct write_back *back = &remote->write_back;
    batching_send(remote);
    if (!back->count || back->hurried == back->last || remote->options.lazy)
        return; /* a replica that answers alone syncs at once anyway */
    back->hurried = back->last;
    struct message sync = remote_message(remote, MESSAGE_SYNC);
    sync.session = remote->session;
    remote_say(remote, locate_primary(remote), &sync);
}

/* --- when it has been made --- */

void write_back_lose(struct remote *remote)
{
    const struct write_back *back = &remote->write_back;
    if (back->heir.loses && back->able && !back->handed_over && remote->busy &&
        !remote_is_recovering(remote))
        back->heir.loses(back->heir.ctx);
}

static struct write_errors *errors_of(struct remote *remote)
{
    struct write_back *back = &remote->write_back;
    if (!back->errors)
        back->errors = zalloc(sizeof *back->errors);
    return back->errors;
}

void write_back_note_error(struct remote *remote, const uint64_t *inos, uint32_t count,
                           enum err err)
{
    if (!inos)
        write_errors_note(errors_of(remote), EVERY_INODE, err);
    for (uint32_t i = 0; inos && i < count && inos[i]; i++)
        write_errors_note(errors_of(remote), inos[i], err);
    recording_save_errors(remote);
}

void write_back_note_fenced(struct remote *remote, uint64_t ino, enum err err)
{
    write_errors_note_fenced(errors_of(remote), ino, err);
    recording_save_errors(remote);
}

void write_back_note_fork(struct remote *remote)
{
    errors_of(remote)->unreported_fenced = EIO;
    recording_save_errors(remote);
}

/* WE3 of write_errors.h */
static void note_failure(struct remote *remote, const struct owed *owed, enum err err)
{
    if (!owed->entry || !fencing_has(remote, owed->entry->result.owed.program)) {
        write_back_note_error(remote, owed->touched, owed->touched_count, err);
        return;
    }
    for (uint32_t i = 0; i < owed->touched_count; i++)
        write_back_note_fenced(remote, owed->touched[i], err);
}

/* The hoard may have lost, with the last process, what that one's changes rest on. */
static bool is_for_heir(const struct remote *remote, uint64_t sequence)
{
    return sequence > remote->journal.last_restored;
}

/* D8. True: the heir has it. */
static bool bequeath(struct remote *remote, struct owed *owed)
{
    struct write_back *back = &remote->write_back;
    recording_failed(remote, owed->entry, ERR_MOVED); /* until remote_heir_done */
    if (back->handed_over)
        return true;
    MARK(answered_change_failed);
    back->failed = owed;
    if (back->heir.loses)
        back->heir.loses(back->heir.ctx);
    bool taken = back->failed == NULL;
    back->failed = NULL;
    return taken;
}

static void owed_failed(struct remote *remote, struct owed *owed)
{
    enum err err = owed->request.err;
    if (err == ERR_TIMEOUT) /* it would seem that another fsync could help */
        err = ERR_IO;
    if (err != ERR_FORKED && is_for_heir(remote, owed->sequence) && bequeath(remote, owed))
        return;
    if (remote->write_back.heir.loses && (err == ERR_NOSPC || err == ERR_DQUOT))
        replay_refused(remote, owed->entry);
    recording_failed(remote, owed->entry, err);
    if (restart_has_caller(remote, owed->sequence) && err != ERR_FORKED)
        note_failure(remote, owed, err);
    recording_keep(remote, owed->entry, owed->data);
    if (remote->options.failed)
        remote->options.failed(remote->options.ctx, err);
}

static void owed_done(struct request *request)
{
    struct owed *owed = (struct owed *)(void *)request;
    struct remote *remote = owed->remote;
    struct write_back *back = &remote->write_back;
    const uint64_t sequence = owed->sequence;
    const enum err err = request->err;
    INVARIANT(back->count > 0 && back->bytes >= owed->data.len);
    back->count--;
    back->bytes -= owed->data.len;
    owed->moved_pages = 0;
    for (uint32_t i = 0; i < owed->touched_count; i++)
        cache_follow(&remote->leases.cache, owed->touched[i]);
    if (request->err != OK) {
        cache_clear(&remote->leases.cache, remote->order);
        owed_failed(remote, owed);
    }
    request_end(request);
    shared_unref(owed->owner);
    owed->owner = NULL;
    owed->owner_room = 0;
    if (owed->room > PAGE_BYTES * 16) { /* large ones are not hoarded */
        free(owed->bytes);
        owed->bytes = NULL;
        owed->room = 0;
    }
    owed->next = back->free;
    back->free = owed;
    leases_followed(remote);
    if (remote->journal.last_locked)
        delegations_followed(remote);
    unlocks_followed(remote, sequence, err);
    if (err != OK && remote->session && remote->given_up == OK &&
        remote->route.ops == &route_primary)
        session_use(remote, remote_now(remote)); /* J11: the primary waits to hear that */
}

enum err write_back_error(struct remote *remote, const struct request *sync)
{
    struct write_errors *errors = remote->write_back.errors;
    if (errors && errors->unreported_fenced && !sync->target.ino && fencing_is_settled(remote))
        errors->unreported_fenced = 0;
    enum err err = errors ? write_errors_report(errors, &sync->target) : OK;
    if (err != OK) /* a sync that is executed again must fail again */
        remote->journal.reporting = sync->token;
    if (err != OK)
        fencing_told(remote, sync->program, sync->target.ino);
    return err == OK && fencing_bars(remote, sync->program) ? ERR_IO : err;
}

/* --- D8 --- */

bool remote_owes(const struct remote *remote)
{
    return remote->write_back.count > 0;
}

bool remote_writes_back(const struct remote *remote)
{
    return remote->options.behind && (remote->write_back.able || !remote->session);
}

bool remote_owes_inode(const struct remote *remote, uint64_t ino)
{
    return cache_is_ahead(&remote->leases.cache, ino);
}

bool remote_is_promised(const struct remote *remote)
{
    return remote_now(remote) < remote->leases.until;
}

/* The one with this number, and as what it was sent; NULL: it has been made. */
static const struct request *find_owed(const struct remote *remote, uint64_t sequence,
                                       struct remote_identity *sent)
{
    *sent = (struct remote_identity){0};
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        const struct slot *slot = &remote->slots[i];
        if (!slot_is_busy(slot) || slot->asked.sequence != sequence)
            continue;
        if (slot->attempts.count > 0)
            *sent = (struct remote_identity){slot->asked.request, remote->session, slot->serial, i,
                                             slot->identity.seen};
        return slot->asked.request;
    }
    for (uint32_t i = 0; i < remote->waiting_count; i++) {
        const struct asked *asked =
            &remote->waiting[(remote->waiting_first + i) % remote->waiting_room];
        if (asked->sequence == sequence)
            return asked->request;
    }
    return NULL;
}

void remote_hand_over(struct remote *remote,
                      void (*each)(void *ctx, const struct fs_op *op,
                                   const struct remote_identity *sent),
                      void *ctx)
{
    struct write_back *back = &remote->write_back;
    const struct owed *failed = back->failed;
    uint64_t first = slots_first_unmade(remote);
    if (failed && failed->sequence < first)
        first = failed->sequence;
    for (uint64_t i = first; i <= back->last; i++) {
        struct remote_identity sent;
        const struct request *request = find_owed(remote, i, &sent);
        if (failed && failed->sequence == i)
            request = &failed->request; /* it was certainly not made */
        if (request && is_for_heir(remote, i))
            each(ctx, &request->op, &sent);
    }
    back->failed = NULL;
    back->handed_over = true;
}

void remote_set_heir(struct remote *remote, const struct remote_heir *heir)
{
    remote->write_back.heir = heir ? *heir : (struct remote_heir){0};
    remote->write_back.own = (struct inode_numbers){0};
}

void remote_set_numbers(struct remote *remote, uint64_t from, uint64_t to)
{
    remote->write_back.own = (struct inode_numbers){from, to};
}

uint64_t remote_numbers_left(const struct remote *remote)
{
    const struct inode_numbers *own = &remote->write_back.own;
    return own->next < own->to ? (own->to - own->next) / HEIR_STEP : 0;
}

/* --- its session --- */

void write_back_begin(struct remote *remote, const struct message_numbers *numbers)
{
    struct write_back *back = &remote->write_back;
    back->able = remote->options.behind && numbers->to > numbers->from;
    back->given = (struct inode_numbers){numbers->from, numbers->to};
}

bool write_back_lacks_numbers(const struct remote *remote)
{
    const struct write_back *back = &remote->write_back;
    return back->able && remote->options.lazy && back->given.next + FEW_LEFT > back->given.to;
}

void write_back_take_numbers(struct remote *remote, const struct message_numbers *numbers)
{
    struct inode_numbers *given = &remote->write_back.given;
    const bool wanted = remote->options.leased || write_back_lacks_numbers(remote);
    if (wanted && numbers->to > numbers->from && numbers->to != given->to)
        *given = (struct inode_numbers){numbers->from, numbers->to};
}

void write_back_free(struct remote *remote)
{
    remote->env->ops->timer_stop(remote->env, &remote->write_back.batching.timer);
    joining_free(&remote->write_back.joining);
    free(remote->write_back.errors);
    free(remote->write_back.logged);
    while (remote->write_back.all) {
        struct owed *owed = remote->write_back.all;
        remote->write_back.all = owed->all;
        request_abandon(&owed->request);
        shared_unref(owed->owner);
        free(owed->bytes);
        free(owed);
    }
}
