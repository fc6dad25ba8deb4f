/* SPDX-License-Identifier: MIT
 *
 * unstable.c: see unstable.h. It lets a virtual machine survive the restart of all nodes.
 *
 * Definitions
 *   lapse   the volume has lost the last unsynced changes (position.h)
 *   base    of a file: its state before the first change that is kept
 *   probe   a request that is sent with REPLAY_NEVER: it gets its first reply, or is refused
 *
 * Invariants
 *   US1  An answered change is synced, or kept, or counted in `last_unkept`. A lapse reports the
 *        third kind to the next sync, and likewise a kept change that cannot be made again.
 *   US2  A change is kept only while no lock on its file has been given back or lost. So no client
 *        that respects the locks sees the file without it.
 *   US3  A file's changes are kept in the order of its versions. A lapse loses the last records,
 *        so the version after it tells which of them are missing.
 *   US4  A change is made again only if the file is exactly as the previous one left it. So it
 *        never overwrites another client's.
 *   US5  From a lapse until the end of resending, only probes and resending's own request are sent,
 *        and the cache answers nothing. The probes come first: an unanswered change may have
 *        made the file's version.
 *   US6  While a file has been locked and written for long, every change that cannot be kept is
 *        synced. Else its loss would fail that file's sync (WE3 of cache/write_errors.h).
 *
 * Source: RFC 1813, section 3.3.7: unstable writes, which the client repeats when the server's
 * write verifier has changed. NFS has no counterpart of US4.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/remote_private.h"
#include "core/fs/inode.h"
#include "core/fs/precondition.h"
#include "core/fs/version.h"
#include "core/wire/features.h"

#define KEPT_BYTES_MOST (64u << 20) /* beyond that, a change is synced */

struct unstable_change {
    TAILQ_ENTRY(unstable_change) link;
    uint64_t number; /* as remote.changes counts */
    struct fs_op op;
    struct fs_attr after;
    size_t size;
    uint32_t groups[]; /* and then op.value */
};
TAILQ_HEAD(unstable_changes, unstable_change);

enum file_state {
    FILE_WHOLE,     /* the volume has all of its changes */
    FILE_UNCHECKED, /* there was a lapse */
    FILE_LACKING,   /* from `missing` on */
};

enum file_lock { FILE_LOCKED, FILE_UNLOCKED, FILE_FENCED };

struct unstable_file {
    LIST_ENTRY(unstable_file) link;
    uint64_t ino, since_ns;
    enum file_state state;
    enum file_lock lock;
    struct fs_attr base; /* ino 0: unknown */
    bool base_is_synced;
    struct unstable_changes changes;
    struct unstable_change *missing;
    struct fs_attr current; /* FILE_LACKING */
};

/* --- the copies --- */

/* A file that was unlocked or fenced is only listed until its changes are settled. */
static struct unstable_file *find_locked(const struct remote *remote, uint64_t ino)
{
    struct unstable_file *file;
    LIST_FOREACH(file, &remote->unstable.files, link)
    if (file->ino == ino && file->lock == FILE_LOCKED)
        break;
    return file;
}

/* A write may have listed the file while its last lock was being given back. */
static bool is_locked(const struct remote *remote, const struct unstable_file *file)
{
    return file->lock == FILE_LOCKED && lock_any(remote->locks.table, file->ino);
}

static void drop_first(struct unstable *all, struct unstable_file *file)
{
    struct unstable_change *change = TAILQ_FIRST(&file->changes);
    INVARIANT(change != all->asked_change && all->bytes >= change->size);
    TAILQ_REMOVE(&file->changes, change, link);
    INVARIANT(TAILQ_FIRST(&file->changes) != change);
    all->bytes -= change->size;
    free(change);
}

static void drop_file(struct unstable *all, struct unstable_file *file)
{
    INVARIANT(file != all->asked_file);
    while (!TAILQ_EMPTY(&file->changes))
        drop_first(all, file);
    LIST_REMOVE(file, link);
    free(file);
}

/* The disks have this state of the file, and so all earlier ones. */
static void advance_base(struct unstable *all, struct unstable_file *file, struct fs_attr stable)
{
    if (file->base.ino && fs_version_precedes(&stable, &file->base))
        return;
    file->base = stable;
    file->base_is_synced = true;
    while (!TAILQ_EMPTY(&file->changes) &&
           !fs_version_precedes(&stable, &TAILQ_FIRST(&file->changes)->after))
        drop_first(all, file);
}

static void drop_synced(struct remote *remote)
{
    struct unstable *all = &remote->unstable;
    struct unstable_file *file, *next;
    LIST_FOREACH_SAFE(file, &all->files, link, next)
    {
        const struct unstable_change *change, *last = NULL;
        TAILQ_FOREACH(change, &file->changes, link)
        if (change->number <= remote->synced)
            last = change;
        if (last)
            advance_base(all, file, last->after);
        if (!is_locked(remote, file) && TAILQ_EMPTY(&file->changes) && !all->resending)
            drop_file(all, file);
    }
}

static struct unstable_change *copy_change(const struct request *request, uint64_t number)
{
    const struct fs_op *op = &request->op;
    const size_t groups = sizeof *op->cred.groups * op->cred.group_count;
    const size_t size = sizeof(struct unstable_change) + groups + op->value.len;
    struct unstable_change *change = malloc(size);
    INVARIANT(change != NULL && !op->name.len && !op->name2.len);
    *change = (struct unstable_change){
        .number = number, .op = *op, .after = request->result.attr, .size = size};
    uint8_t *at = (uint8_t *)change->groups;
    bytes_copy(&at, (struct bytes){(const uint8_t *)op->cred.groups, groups});
    change->op.cred.groups = change->groups;
    change->op.value = bytes_copy(&at, op->value);
    change->op.owner = NULL;
    return change;
}

/* US3 */
static void keep(struct remote *remote, struct unstable_file *file, const struct request *request)
{
    if (!fs_version_precedes(&file->base, &request->result.attr)) {
        if (!file->base_is_synced) /* else the disks have a later change */
            remote->unstable.last_unkept = remote->changes;
        return;
    }
    struct unstable_change *change = copy_change(request, remote->changes);
    struct unstable_change *before = TAILQ_LAST(&file->changes, unstable_changes);
    while (before && fs_version_precedes(&change->after, &before->after))
        before = TAILQ_PREV(before, unstable_changes, link);
    if (before)
        TAILQ_INSERT_AFTER(&file->changes, before, change, link);
    else
        TAILQ_INSERT_HEAD(&file->changes, change, link);
    remote->unstable.bytes += change->size;
}

/* --- which changes are kept --- */

static bool applies(const struct remote *remote)
{
    return remote->options.synced && !remote->options.stateless;
}

/* It writes one inode, and raises that one's version. */
static bool is_repeatable(const struct fs_op *op)
{
    const bool writes = op->code == FS_WRITE && !(op->flags & (FS_WRITE_CACHED | FS_WRITE_CHANGES));
    return !op->txn && (writes || op->code == FS_FALLOCATE ||
                        (op->code == FS_SETATTR && (op->set & FS_SET_SIZE)));
}

static struct unstable_file *add_file(struct remote *remote, uint64_t ino)
{
    struct unstable_file *file = zalloc(sizeof *file);
    file->ino = ino;
    file->since_ns = remote_now(remote);
    TAILQ_INIT(&file->changes);
    LIST_INSERT_HEAD(&remote->unstable.files, file, link);
    return file;
}

/* Another client may have changed the file since this one last did. */
static void take_cached_base(struct remote *remote, struct unstable_file *file)
{
    const struct bytes cached = cache_inode(&remote->leases.cache, file->ino);
    struct inode inode;
    INVARIANT(TAILQ_EMPTY(&file->changes));
    if (cached.len && remote_is_promised(remote) && !remote->unstable.resending &&
        !cache_in_doubt(&remote->leases.cache, file->ino) &&
        inode_decode(&remote->leases.ws.arena, file->ino, cached, &inode) == OK) {
        file->base = inode_attr(&inode);
        file->base_is_synced = false;
    }
    ws_reset(&remote->leases.ws);
}

/* US6. A database that locks for each transaction is not worth the syncs. */
static bool has_lasting_file(const struct remote *remote)
{
    const struct unstable_file *file;
    LIST_FOREACH(file, &remote->unstable.files, link)
    if (file->lock == FILE_LOCKED &&
        remote_now(remote) - file->since_ns > remote->timing.failover / 4)
        return true;
    return false;
}

bool unstable_asked(struct remote *remote, const struct request *request)
{
    const struct fs_op *op = &request->op;
    const struct unstable *all = &remote->unstable;
    if (!applies(remote) || op->txn || fs_only_reads(op) || unstable_is_own(remote, request))
        return false;
    if (!is_repeatable(op) || !lock_any(remote->locks.table, op->ino))
        return has_lasting_file(remote);
    struct unstable_file *file = find_locked(remote, op->ino);
    if (!file)
        file = add_file(remote, op->ino);
    if (TAILQ_EMPTY(&file->changes))
        take_cached_base(remote, file);
    return !file->base.ino || all->bytes >= KEPT_BYTES_MOST ||
           (all->last_unkept > remote->synced && has_lasting_file(remote));
}

/* US1. An access time may be lost in silence. */
void unstable_answered(struct remote *remote, const struct slot *slot)
{
    struct unstable *all = &remote->unstable;
    const struct request *request = slot->asked.request;
    struct unstable_file *file = find_locked(remote, request->op.ino);
    const bool changes = !slot->read && !fs_only_reads(&request->op);
    INVARIANT(remote->options.synced && !unstable_is_own(remote, request));
    if (slot->asked.durable && !slot->identity.inherited) {
        if (changes && file && request->result.attr.ino == file->ino)
            advance_base(all, file, request->result.attr);
        drop_synced(remote);
    } else if (changes && file && file->base.ino && is_repeatable(&request->op)) {
        keep(remote, file, request);
    } else if (changes) {
        all->last_unkept = remote->changes;
    }
}

/* US2 */
void unstable_unlocked(struct remote *remote, uint64_t ino)
{
    struct unstable *all = &remote->unstable;
    struct unstable_file *file = find_locked(remote, ino);
    if (!file)
        return;
    file->lock = FILE_UNLOCKED;
    if (all->resending)
        return;
    if (!TAILQ_EMPTY(&file->changes))
        all->last_unkept = remote->changes;
    drop_file(all, file);
}

void unstable_fenced(struct remote *remote, uint64_t ino)
{
    struct unstable_file *file = find_locked(remote, ino);
    if (file)
        file->lock = FILE_FENCED;
}

/* A guest's file system does not recover from an error, however long the outage was. */
bool unstable_outwaits(const struct remote *remote, const struct request *request)
{
    const uint64_t ino = request->target.ino ? request->target.ino : request->op.ino;
    return applies(remote) &&
           (unstable_is_own(remote, request) || lock_any(remote->locks.table, ino));
}

/* --- a lapse --- */

static void report_loss(struct remote *remote)
{
    write_back_note_error(remote, NULL, 0, ERR_IO);
    if (remote->options.failed)
        remote->options.failed(remote->options.ctx, ERR_IO);
}

/* US1. The other guests of a host go on when one of them is fenced. */
static void give_up(struct remote *remote, struct unstable_file *file)
{
    INVARIANT(file->state != FILE_WHOLE);
    if (file->lock == FILE_FENCED)
        write_back_note_fenced(remote, file->ino, ERR_IO);
    else
        report_loss(remote);
    while (!TAILQ_EMPTY(&file->changes))
        drop_first(&remote->unstable, file);
    file->base = (struct fs_attr){0};
    file->state = FILE_WHOLE;
}

/* US5 */
static void begin_probes(struct remote *remote)
{
    for (struct slot *slot = remote->slots; slot < remote->slots + remote->slot_count; slot++) {
        const struct request *request = slot->asked.request;
        if (!slot_is_busy(slot) || !slot->attempts.count || request->op.txn ||
            fs_only_reads(&request->op) || unstable_is_own(remote, request))
            continue;
        const struct unstable_file *file = find_locked(remote, request->op.ino);
        slot->identity.probes |= file && file->state == FILE_UNCHECKED;
    }
}

void unstable_lapse(struct remote *remote)
{
    struct unstable *all = &remote->unstable;
    struct unstable_file *file;
    INVARIANT(remote->changes > remote->synced);
    if (all->last_unkept > remote->synced)
        report_loss(remote);
    all->last_unkept = 0;
    LIST_FOREACH(file, &all->files, link)
    if (!TAILQ_EMPTY(&file->changes)) {
        file->state = FILE_UNCHECKED;
        all->resending = true;
    }
    all->overtaken = all->asked_file != NULL;
    if (!all->resending)
        remote->synced = remote->changes;
    begin_probes(remote);
}

void unstable_fork(struct remote *remote)
{
    struct unstable *all = &remote->unstable;
    for (struct unstable_file *file = LIST_FIRST(&all->files), *next; file; file = next) {
        const struct unstable_change *change;
        next = LIST_NEXT(file, link);
        TAILQ_FOREACH(change, &file->changes, link)
        remote_keep(remote, &change->op, change->after.size);
        drop_file(all, file);
    }
    all->resending = false;
    remote->synced = remote->changes;
}

bool unstable_is_own(const struct remote *remote, const struct request *request)
{
    return request == &remote->unstable.request;
}

bool unstable_delays(const struct remote *remote, const struct slot *slot)
{
    return remote->unstable.resending && !slot->identity.probes &&
           !unstable_is_own(remote, slot->asked.request);
}

void unstable_describe(const struct remote *remote, const struct slot *slot,
                       struct message *request)
{
    struct message_resume *resume = &request->request.resume;
    if (slot->identity.probes) {
        resume->replay = REPLAY_NEVER;
    } else if (unstable_is_own(remote, slot->asked.request) && remote->unstable.asked_change &&
               resume->replay == REPLAY_NONE) {
        resume->replay = REPLAY_IF_UNCHANGED; /* US4 */
        resume->precondition = remote->unstable.precondition;
    }
}

bool unstable_takes_refusal(struct remote *remote, struct slot *slot, const struct message *reply)
{
    if (!slot->identity.probes || reply->err != ERR_LOCK_LOST)
        return false;
    slot_take_back(remote, slot);
    slot_drop_message(remote, slot);
    slot->attempts.count = 0;
    slot->identity.probes = slot->identity.inherited = false;
    return true;
}

/* --- resending --- */

static bool same_version(const struct fs_attr *a, const struct fs_attr *b)
{
    return fs_version_tag(a) == fs_version_tag(b);
}

static void go_on_from(struct unstable_file *file, struct unstable_change *missing,
                       const struct fs_attr *current)
{
    file->missing = missing;
    file->current = *current;
    file->state = missing ? FILE_LACKING : FILE_WHOLE;
}

/* US3. False: another client has changed the file, or synced changes are gone too. */
static bool find_missing(struct unstable_file *file, const struct fs_attr *current)
{
    struct unstable_change *last = TAILQ_LAST(&file->changes, unstable_changes);
    INVARIANT(file->state == FILE_UNCHECKED);
    while (last && !same_version(&last->after, current))
        last = TAILQ_PREV(last, unstable_changes, link);
    if (!last && !same_version(&file->base, current))
        return false;
    go_on_from(file, last ? TAILQ_NEXT(last, link) : TAILQ_FIRST(&file->changes), current);
    return true;
}

static void own_answered(struct request *request)
{
    struct remote *remote = request->ctx;
    struct unstable *all = &remote->unstable;
    struct unstable_file *file = all->asked_file;
    struct unstable_change *change = all->asked_change;
    const struct fs_attr attr = request->result.attr;
    const bool ok = request->err == OK;
    INVARIANT(all->resending && file);
    request_end(request);
    all->asked_file = NULL;
    all->asked_change = NULL;
    if (ok && change)
        change->after = attr;
    if (all->overtaken || file->lock != FILE_LOCKED || remote->given_up == ERR_FORKED)
        return;
    if (ok && change)
        go_on_from(file, TAILQ_NEXT(change, link), &attr);
    else if (!ok || !find_missing(file, &attr))
        give_up(remote, file);
}

static void ask(struct remote *remote, struct unstable_file *file)
{
    struct unstable *all = &remote->unstable;
    struct request *request = &all->request;
    INVARIANT(file->lock == FILE_LOCKED && !all->asked_file); /* US2 */
    request_begin(request);
    request->done = own_answered;
    request->ctx = remote;
    all->asked_file = file;
    all->overtaken = false;
    if (file->state == FILE_LACKING) {
        all->asked_change = file->missing;
        all->precondition = fs_precondition_of(&file->current);
        request->op = file->missing->op;
    } else {
        request->op = (struct fs_op){.code = FS_GETATTR, .ino = file->ino, .cred.checked = true};
        request->durable = true; /* so the primary answers it */
    }
    slots_ask(remote, request, 0, NULL);
}

static bool is_probing(const struct remote *remote)
{
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (remote->slots[i].identity.probes)
            return true;
    return false;
}

/* Only now does the journal say that the lapse is dealt with. */
static void end_resending(struct remote *remote)
{
    struct unstable *all = &remote->unstable;
    struct unstable_file *file, *next;
    all->resending = false;
    LIST_FOREACH_SAFE(file, &all->files, link, next)
    {
        INVARIANT(file->state == FILE_WHOLE);
        if (file->lock != FILE_UNLOCKED)
            continue;
        if (!TAILQ_EMPTY(&file->changes))
            all->last_unkept = remote->changes;
        drop_file(all, file);
    }
    recording_save(remote);
    slots_send(remote);
}

void unstable_go_on(struct remote *remote)
{
    struct unstable *all = &remote->unstable;
    struct unstable_file *file;
    if (!all->resending || all->asked_file || is_probing(remote))
        return;
    LIST_FOREACH(file, &all->files, link)
    {
        if (file->state == FILE_WHOLE)
            continue;
        if (is_locked(remote, file) && remote->given_up == OK) {
            ask(remote, file);
            return;
        }
        give_up(remote, file);
    }
    end_resending(remote);
}

void unstable_free(struct remote *remote)
{
    struct unstable *all = &remote->unstable;
    request_abandon(&all->request);
    all->asked_file = NULL;
    all->asked_change = NULL;
    for (struct unstable_file *file = LIST_FIRST(&all->files), *next; file; file = next) {
        next = LIST_NEXT(file, link);
        drop_file(all, file);
    }
}
