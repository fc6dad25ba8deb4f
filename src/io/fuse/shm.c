/* SPDX-License-Identifier: MIT
 *
 * shm.c: locks on files whose name ends in "-shm", and on the lock files of LMDB.
 *
 * SQLite keeps the index of its write-ahead log in such a file and maps it shared. Mappings of two
 * machines are not coherent, so each would overwrite the other's commits. SQLite holds a lock on
 * the file for as long as it uses the mapping; a second machine is kept out through that. LMDB
 * does the same with its table of readers. Linux does not tell a FUSE file system of a mapping.
 *
 * Definitions
 *   guard   an exclusive lock of the mount on GUARD_BYTE, which no program can name
 *
 * Invariants
 *   M1  A program gets a lock only while its mount holds the guard. Without it the request fails
 *       with EAGAIN, or waits if it may. The guard is released with the mount's last lock.
 *   M2  The guard is taken as a lock on the whole file and then narrowed, so that mounts of
 *       releases without guards are not overrun.
 *   M3  The kernel drops the file's pages after the guard was taken, and writes them back before it
 *       is released.
 *   M4  F_GETLK reports another machine's locks as one exclusive lock on the whole file. A shared
 *       one would tell SQLite that the index is current, which is false if its holder dies next.
 *   M5  After the guard was lost, no lock is granted, and its "-wal" file is not written if it was
 *       open by then, until the programs have released what they believe they hold.
 *   M6  LMDB takes a shared lock on the first byte if it was refused an exclusive one, and then
 *       trusts the file's contents. That request never waits for the guard, and does not take it
 *       after the guard was refused. So the open fails, and the next one initializes the file.
 */
#include "io/fuse/shm.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/same_bytes.h"
#include "core/client/refs.h"
#include "core/fs/db_files.h"
#include "core/lock/table.h"
#include "io/fuse/private.h"

#define GUARD_BYTE LOCK_END
#define RETRY_NS   UINT64_C(100000000) /* between two tries for programs that wait */

enum guard_state {
    GUARD_FREE,
    GUARD_BUSY, /* being taken or released */
    GUARD_HELD,
    GUARD_LEFT, /* an earlier process died while it was taking or releasing it */
};

/* A program's request that waits for the guard. */
struct waiter {
    STAILQ_ENTRY(waiter) link;
    struct call *call;
};
STAILQ_HEAD(waiters, waiter);

struct shm_guard {
    LIST_ENTRY(shm_guard) link;
    struct mount *mount;
    uint64_t ino;
    enum guard_state state;
    struct lock_table *held; /* by the programs of this mount */
    uint32_t running;        /* requests that the agent has */
    uint64_t files;          /* the mount had opened so many when a lock was last requested */
    struct waiters waiters;
    struct env_timer retry;
    struct request request; /* for the guard itself */
    enum err refusal;       /* why it could not be taken */
    struct call *last;      /* that released the last lock: answered when the guard is released */
};

uint64_t shm_database(uint64_t dir, struct bytes name)
{
    return checksum64(name.data, name.len, dir) | 1;
}

static bool is_of_lmdb(struct bytes name)
{
    const struct bytes suffix = bytes_from(".mdb-lock");
    return same_bytes(name, bytes_from("lock.mdb")) ||
           (name.len > suffix.len &&
            same_bytes((struct bytes){name.data + name.len - suffix.len, suffix.len}, suffix));
}

void shm_named(struct mount *mount, const struct fs_attr *attr, uint64_t dir, struct bytes name)
{
    bool shm = db_file_of(name) == DB_SHM || is_of_lmdb(name), wal = db_file_of(name) == DB_WAL;
    struct ref_note *note = shm || wal ? agent_note(mount->agent, attr->ino) : NULL;
    if (!note || S_ISDIR(attr->mode))
        return;
    uint64_t database = shm_database(dir, db_main_name(name));
    bool first = !note->shm && !note->wal;
    note->database = first || note->database == database ? database : 0;
    note->shm = note->shm || shm;
    note->wal = note->wal || wal;
}

/* --- guards --- */

static struct shm_guard *guard_find(const struct mount *mount, uint64_t ino)
{
    struct shm_guard *guard = LIST_FIRST(&mount->locks.guards);
    while (guard && guard->ino != ino)
        guard = LIST_NEXT(guard, link);
    return guard;
}

static void guard_free(struct shm_guard *guard)
{
    INVARIANT(STAILQ_EMPTY(&guard->waiters) && !guard->running && !guard->last);
    guard->mount->env->ops->timer_stop(guard->mount->env, &guard->retry);
    LIST_REMOVE(guard, link);
    lock_table_free(guard->held);
    request_free(&guard->request);
    free(guard);
}

void shm_guards_free(struct mount *mount)
{
    for (struct shm_guard *guard = LIST_FIRST(&mount->locks.guards), *next; guard; guard = next) {
        next = LIST_NEXT(guard, link);
        guard_free(guard);
    }
}

static bool guard_lost(const struct shm_guard *guard)
{
    return agent_lock_lost(guard->mount->agent,
                           &(struct lock){.ino = guard->ino, .owner = LOCK_GUARD_OWNER});
}

/* places.c may have overwritten the hash. */
static bool knows_database(const struct ref_note *note)
{
    return note && note->database != 0 && note->database != UINT64_MAX;
}

/* In doubt it does. */
static bool guards_log(const struct shm_guard *guard, const struct ref_note *wal)
{
    const struct ref_note *shm = agent_note(guard->mount->agent, guard->ino);
    INVARIANT(wal->wal);
    return !knows_database(shm) || !knows_database(wal) || shm->database == wal->database;
}

bool shm_refuses_write(struct mount *mount, uint64_t ino, uint64_t file)
{
    const struct ref_note *note = agent_note(mount->agent, ino);
    const struct shm_guard *guard = note && note->wal ? LIST_FIRST(&mount->locks.guards) : NULL;
    while (guard &&
           !((file & ~OPENED_SYNC) <= guard->files && guards_log(guard, note) && guard_lost(guard)))
        guard = LIST_NEXT(guard, link);
    return guard != NULL;
}

static struct lock from_start(uint64_t ino, enum lock_type type, uint64_t last)
{
    return (struct lock){.ino = ino, .owner = LOCK_GUARD_OWNER, .last = last, .type = type};
}

/* request->done runs once, maybe at once. */
static void execute(struct mount *mount, struct request *request)
{
    if (agent_execute(mount->agent, request))
        request->done(request);
}

/* Sets the guard's own lock on the bytes up to `last`. */
static void guard_set(struct shm_guard *guard, enum lock_type type, uint64_t last,
                      void (*done)(struct request *request))
{
    struct request *request = &guard->request;
    INVARIANT(guard->state == GUARD_BUSY);
    request_begin(request);
    request->op.code = FS_LOCK;
    request->op.ino = guard->ino;
    request->op.lock = from_start(guard->ino, type, last);
    request->op.cred.checked = true;
    request->done = done;
    request->ctx = guard;
    execute(guard->mount, request);
}

static enum err guard_result(struct request *request)
{
    enum err err = request->err;
    request_end(request);
    return err;
}

/* The reply may send the next request for the same file, or end the mount: so it comes last. */
static void reply_to(struct call *call)
{
    call->request.done(&call->request);
}

/* --- releasing --- */

static void take(struct shm_guard *guard);

static void released(struct request *request)
{
    struct shm_guard *guard = request->ctx;
    struct call *call = guard->last;
    request_end(request);
    guard->last = NULL;
    guard->state = GUARD_FREE;
    if (STAILQ_EMPTY(&guard->waiters))
        guard_free(guard);
    else
        take(guard);
    reply_to(call);
}

static void written_back(struct call *call)
{
    guard_set(guard_find(call->mount, call->request.op.ino), LOCK_NONE, GUARD_BYTE, released);
}

/* --- the requests of programs --- */

static void ran(struct request *request)
{
    struct shm_guard *guard = request_pop(request);
    struct call *call = request->ctx;
    struct lock lock = request->op.lock;
    if (lock.type == LOCK_NONE && request->err == ERR_LOCK_LOST) { /* all that its owner had */
        lock.first = 0;
        lock.last = LOCK_END;
    }
    if (request->err == OK || lock.type == LOCK_NONE)
        lock_note(guard->held, 0, &lock);
    if (request->err == OK && lock.type != LOCK_NONE && guard_lost(guard))
        request->err = ERR_LOCK_LOST; /* M5 */
    if (--guard->running || lock_count_all(guard->held)) {
        reply_to(call);
        return;
    }
    guard->state = GUARD_BUSY;
    guard->last = call;
    settled_file(call, written_back); /* M3 */
}

/* guard->running counts it already. */
static void run(struct shm_guard *guard, struct call *call)
{
    INVARIANT(guard->state == GUARD_HELD); /* M1 */
    call->kept_out = false;
    request_push(&call->request, guard, ran);
    execute(guard->mount, &call->request);
}

static struct call *next_waiter(struct waiters *waiters)
{
    struct waiter *waiter = STAILQ_FIRST(waiters);
    if (!waiter)
        return NULL;
    struct call *call = waiter->call;
    STAILQ_REMOVE_HEAD(waiters, link);
    free(waiter);
    return call;
}

static void add_waiter(struct waiters *waiters, struct call *call)
{
    struct waiter *waiter = zalloc(sizeof *waiter);
    waiter->call = call;
    STAILQ_INSERT_TAIL(waiters, waiter, link);
}

/* --- taking --- */

/* M6 */
static bool joins_lmdb(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    return (op->flags & FS_LOCK_WAIT) && op->lock.type == LOCK_SHARED && op->lock.last == 0;
}

static void refuse(struct shm_guard *guard, enum err err)
{
    struct mount *mount = guard->mount;
    struct waiters all = STAILQ_HEAD_INITIALIZER(all), refused = STAILQ_HEAD_INITIALIZER(refused);
    struct call *call;
    STAILQ_CONCAT(&all, &guard->waiters);
    while ((call = next_waiter(&all))) {
        bool waits = err == ERR_HELD && (call->request.op.flags & FS_LOCK_WAIT) &&
                     !call->interrupted && !mount->closing && !joins_lmdb(call);
        add_waiter(waits ? &guard->waiters : &refused, call);
    }
    guard->state = GUARD_FREE;
    if (STAILQ_EMPTY(&guard->waiters))
        guard_free(guard);
    else
        mount->env->ops->timer_start(mount->env, &guard->retry, RETRY_NS);
    while ((call = next_waiter(&refused))) {
        call->request.err = err;
        call->kept_out = err == ERR_HELD && call->request.op.lock.type == LOCK_EXCLUSIVE;
        reply_to(call);
    }
}

static void pages_dropped(struct call *first)
{
    struct shm_guard *guard = guard_find(first->mount, first->request.op.ino);
    struct waiters all = STAILQ_HEAD_INITIALIZER(all);
    STAILQ_CONCAT(&all, &guard->waiters);
    guard->state = GUARD_HELD;
    for (struct waiter *waiter = STAILQ_FIRST(&all); waiter; waiter = STAILQ_NEXT(waiter, link))
        guard->running++;
    for (struct call *call; (call = next_waiter(&all));)
        run(guard, call);
}

static void undone(struct request *request)
{
    struct shm_guard *guard = request->ctx;
    request_end(request);
    refuse(guard, guard->refusal);
}

static void narrowed(struct request *request)
{
    struct shm_guard *guard = request->ctx;
    guard->refusal = guard_result(request);
    if (guard->refusal != OK)
        guard_set(guard, LOCK_NONE, GUARD_BYTE, undone);
    else
        wire_write_back(STAILQ_FIRST(&guard->waiters)->call, pages_dropped); /* M3 */
}

static void taken(struct request *request)
{
    struct shm_guard *guard = request->ctx;
    enum err err = guard_result(request);
    if (err != OK)
        refuse(guard, err);
    else
        guard_set(guard, LOCK_NONE, GUARD_BYTE - 1, narrowed); /* M2 */
}

static void take(struct shm_guard *guard)
{
    INVARIANT(guard->state == GUARD_FREE && !STAILQ_EMPTY(&guard->waiters));
    guard->mount->env->ops->timer_stop(guard->mount->env, &guard->retry);
    guard->state = GUARD_BUSY;
    guard_set(guard, LOCK_EXCLUSIVE, GUARD_BYTE, taken);
}

static void take_again(struct env_timer *timer)
{
    take(OWNER(timer, struct shm_guard, retry));
}

static struct shm_guard *guard_new(struct mount *mount, uint64_t ino)
{
    struct shm_guard *guard = zalloc(sizeof *guard);
    guard->mount = mount;
    guard->ino = ino;
    guard->held = lock_table_new();
    guard->retry.fire = take_again;
    STAILQ_INIT(&guard->waiters);
    LIST_INSERT_HEAD(&mount->locks.guards, guard, link);
    return guard;
}

void mount_inherit_lock(void *mount, const struct lock *lock)
{
    const struct ref_note *note = agent_note(((struct mount *)mount)->agent, lock->ino);
    struct shm_guard *guard = guard_find(mount, lock->ino);
    if (!note || !note->shm)
        return;
    if (!guard)
        guard = guard_new(mount, lock->ino);
    if (lock->owner != LOCK_GUARD_OWNER)
        lock_note(guard->held, 0, lock);
    guard->state = lock_count_all(guard->held) ? GUARD_HELD : GUARD_LEFT;
    guard->files = guard->mount->locks.files;
}

void shm_inherit_loss(struct mount *mount, const struct lock *owner,
                      const struct mount_resumption *how)
{
    struct lock believed = *owner;
    believed.type = LOCK_SHARED;
    believed.last = LOCK_END;
    mount_inherit_lock(mount, &believed);
    if (guard_find(mount, owner->ino))
        how->lose(how->ctx, &(struct lock){.ino = owner->ino, .owner = LOCK_GUARD_OWNER});
}

/* M4 */
static void tested(struct request *request)
{
    struct call *call = request_pop(request);
    if (request->err == OK && request->result.lock.type != LOCK_NONE)
        request->result.lock = from_start(request->op.ino, LOCK_EXCLUSIVE, LOCK_END);
    reply_to(call);
}

static void acquire(struct shm_guard *guard, struct call *call)
{
    if (guard->state == GUARD_HELD && guard_lost(guard)) { /* M5 */
        call->request.err = ERR_LOCK_LOST;
        reply_to(call);
        return;
    }
    guard->files = guard->mount->locks.files;
    if (guard->state == GUARD_HELD) {
        guard->running++;
        run(guard, call);
        return;
    }
    add_waiter(&guard->waiters, call);
    if (guard->state == GUARD_FREE)
        take(guard);
}

void shm_run(struct call *call, void (*reply)(struct call *call))
{
    struct mount *mount = call->mount;
    struct fs_op *op = &call->request.op;
    struct shm_guard *guard = guard_find(mount, op->ino);
    const struct ref_note *note = agent_note(mount->agent, op->ino);
    bool releases = op->lock.type == LOCK_NONE, tests = op->flags & FS_LOCK_TEST;
    if (guard && guard->state == GUARD_LEFT && !tests) /* the request that was under way */
        guard->state = releases ? GUARD_HELD : GUARD_FREE;
    bool held = guard && guard->state == GUARD_HELD;
    if ((!guard && !(note && note->shm)) || (releases && !held)) {
        call_run(call, reply);
        return;
    }
    if (!op->lock.whole && op->lock.last == GUARD_BYTE && !releases)
        op->lock.last--;
    call->reply = reply;
    if (mount->options.shared)
        kernel_begin(&call->kernel);
    if (tests && held) {
        execute(mount, &call->request);
    } else if (tests) {
        op->lock = from_start(op->ino, LOCK_EXCLUSIVE, GUARD_BYTE);
        request_push(&call->request, call, tested);
        execute(mount, &call->request);
    } else if (releases) {
        guard->running++;
        run(guard, call);
    } else if (!held && call->kept_out && joins_lmdb(call)) {
        call->kept_out = false;
        call->request.err = ERR_HELD;
        reply_to(call);
    } else {
        acquire(guard ? guard : guard_new(mount, op->ino), call);
    }
}
