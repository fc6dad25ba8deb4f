/* SPDX-License-Identifier: MIT
 *
 * interrupts.c: see interrupts.h.
 *
 * Invariants
 *   IN1  A program that sees EINTR has changed nothing: its call only reads, or was still in the
 *        backlog. Any other call may have reached a replica, so it waits, as on a hard NFS mount.
 *   IN2  A killed program waits for INTERRUPT_OVERDUE_NS at most, whatever its call waits for: an
 *        unreachable volume, a commit, or another client. Its change happens once, or never.
 *   IN3  A hidden caller (callers.h) may have been killed. It waits for HIDDEN_NS, then gets EIO,
 *        which promises nothing and makes no runtime repeat the call.
 *   IN4  A call that was answered early goes on, and ends without a second reply.
 *   IN5  Programs expect no EINTR from a disk. So only a signal to terminate gives it, also in an
 *        outage. The exception is a wait for a lock, which any signal ends, as on a local disk.
 */
#include "io/fuse/interrupts.h"

#include <errno.h>

#include "core/base/assert.h"
#include "io/fuse/private.h"

#define EXAMINE_MS 200u
#define SPARED_NS  UINT64_C(10000000000) /* then a call acts as in an outage */
#define HIDDEN_NS  UINT64_C(30000000000)

bool call_only_reads(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (op->code == FS_LOCK)
        return op->flags & FS_LOCK_TEST;
    /* An FSYNC can be the end of a write(2) with O_SYNC. */
    return fs_only_reads(op) && !call->syncs && call->opcode != FUSE_FSYNC;
}

int interrupt_verdict(uint32_t who, uint64_t interrupted_ns)
{
    const enum caller_fate fate = caller_fate(who);
    if (fate == CALLER_KILLED)
        return EINTR; /* IN2 */
    const bool overdue = interrupted_ns && uv_hrtime() - interrupted_ns > HIDDEN_NS;
    return fate == CALLER_HIDDEN && overdue ? EIO : 0; /* IN3 */
}

int interrupt_unbegun(uint32_t opcode, uint32_t who, uint64_t interrupted_ns)
{
    /* An FSYNC can be the end of a write(2) that has happened. */
    if (opcode != FUSE_FSYNC && (opcode == FUSE_SETLKW || caller_is_told_to_end(who)))
        return EINTR; /* IN1, IN5 */
    return interrupt_verdict(who, interrupted_ns);
}

/* IN1, IN5 */
static bool may_be_cancelled(const struct call *call)
{
    return call->interrupted && call_only_reads(call) && caller_is_told_to_end(call->who);
}

static void answer_early(struct call *call, int number)
{
    INVARIANT(!call->answered); /* IN4 */
    call->answered = true;
    order_abandon(call);
    wire_answer_error(call, number);
}

/* A killed program closes its files, and no FUSE_INTERRUPT comes for that. */
static bool is_watched(const struct call *call)
{
    return !call->answered && (call->interrupted || call->in_outage != OUTAGE_WAITS ||
                               (call->opcode == FUSE_FLUSH && call->req));
}

/* While the volume is unreachable. */
static void examine(struct call *call)
{
    struct mount *mount = call->mount;
    INVARIANT(is_watched(call));
    if (call->in_outage == OUTAGE_SHOWS_ROOT && call->opcode == FUSE_STATFS) {
        call->answered = true;
        reply_whole_space(call);
    } else if (call->in_outage == OUTAGE_SHOWS_ROOT) {
        call->answered = true;
        wire_answer_attr(call, &mount->root);
    } else if (call->in_outage == OUTAGE_SUCCEEDS) {
        answer_early(call, 0);
    } else if (may_be_cancelled(call)) {
        answer_early(call, EINTR);
    } else if (mount->options.shared || (call->interrupted && call_only_reads(call))) {
        /* After an abandoned change of a local volume the kernel would keep the old state. */
        const int number = interrupt_verdict(call->who, call->interrupted_ns);
        if (number)
            answer_early(call, number);
    }
}

/* A killed program closes one file after another. */
static bool follows_abandoned(const struct call *call)
{
    const struct call *older = call->live_next;
    while (older && !(older->answered && older->who == call->who))
        older = older->live_next;
    return older != NULL;
}

/* While the volume answers, though not this call. */
static void examine_overdue(struct call *call)
{
    const uint64_t waited =
        uv_hrtime() - (call->interrupted ? call->interrupted_ns : call->since_ns);
    if (!call->mount->options.shared || (waited < INTERRUPT_OVERDUE_NS && !follows_abandoned(call)))
        return;
    const int number = interrupt_verdict(call->who, call->interrupted_ns);
    if (number)
        answer_early(call, number);
    else if (call->in_outage != OUTAGE_WAITS && waited > SPARED_NS)
        examine(call);
    else if (may_be_cancelled(call))
        answer_early(call, EINTR);
}

static void examine_all(uv_timer_t *timer)
{
    struct mount *mount = timer->data;
    if (mount->severed)
        return;
    const bool stalled = mount->options.stalled(mount->options.ctx);
    bool again = backlog_advance(mount, stalled);
    for (struct call *call = mount->live; call; call = call->live_next) {
        if (stalled && is_watched(call))
            examine(call);
        else if (is_watched(call))
            examine_overdue(call);
        again |= is_watched(call);
    }
    if (again)
        interrupts_watch(mount);
}

void interrupts_watch(struct mount *mount)
{
    if (mount->options.stalled && !uv_is_active((uv_handle_t *)&mount->interrupts))
        uv_timer_start(&mount->interrupts, examine_all, EXAMINE_MS, 0);
}

void interrupts_wake(void *mount)
{
    uv_timer_start(&((struct mount *)mount)->interrupts, examine_all, 0, 0);
}

void interrupt_request(struct mount *mount, uint64_t unique)
{
    if (!mount->options.stalled || backlog_interrupt(mount, unique))
        return;
    struct call *call = mount->live;
    while (call && call->unique != unique)
        call = call->live_next;
    if (!call || call->answered)
        return;
    call->interrupted = true;
    call->interrupted_ns = uv_hrtime();
    if (mount->options.stalled(mount->options.ctx))
        examine(call);
    interrupts_watch(mount);
    if (call->request.op.code == FS_LOCK && call->opcode == FUSE_SETLKW) /* IN5 */
        agent_cancel(mount->agent, &call->request); /* the call may have ended then */
}

/* By the number of its request, because cancelling one call can end others. NULL: none is left. */
static struct call *next_lock(const struct mount *mount, uint64_t after_unique)
{
    struct call *next = NULL;
    for (struct call *call = mount->live; call; call = call->live_next)
        if (call->request.op.code == FS_LOCK && call->unique > after_unique &&
            (!next || call->unique < next->unique))
            next = call;
    return next;
}

void interrupt_all_locks(struct mount *mount)
{
    uint64_t unique = 0;
    INVARIANT(mount->severed);
    for (struct call *call; (call = next_lock(mount, unique));) {
        unique = call->unique;
        call->interrupted = true;
        agent_cancel(mount->agent, &call->request);
    }
}

void interrupt_hurry(struct call *call)
{
    INVARIANT(call->request.op.code == FS_LOCK);
    call->in_outage = OUTAGE_SUCCEEDS;
    interrupts_watch(call->mount);
}

void interrupt_spare_root(struct call *call)
{
    struct mount *mount = call->mount;
    if (call->request.op.ino != mount->top || !mount->root.ino || call->answered)
        return;
    call->in_outage = OUTAGE_SHOWS_ROOT;
    if (mount->backlog.open && mount->options.stalled(mount->options.ctx))
        examine(call); /* so call_run adds nothing to the client's full queue */
    interrupts_watch(mount);
}
