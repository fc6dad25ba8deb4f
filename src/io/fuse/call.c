/* SPDX-License-Identifier: MIT
 *
 * call.c: one request of the kernel, from its arrival to its answer.
 *
 * Law
 *   C1  Every call is answered exactly once and ended exactly once.
 *   C2  An answer that names an inode is counted with the agent before it is sent, and taken back
 *       when the kernel did not take it.
 *   C3  The bytes of the request stay where they are until the call has ended.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/base/assert.h"
#include "core/metrics/activity.h"
#include "io/fuse/databases.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"
#include "io/os/clock.h"

#define NS_PER_S INT64_C(1000000000)

/* The clock that the kernel takes the times of files from: with a finer one, a file would at times
 * be younger than its first write. */
static int64_t file_time(void)
{
    return (int64_t)clock_ns(CLOCK_REALTIME_COARSE);
}

/* The agent has answered; the kernel is told next. */
static void came_back(struct call *call)
{
    if (!call->mount->options.shared)
        return;
    stale_answered(call);
    kernel_result(&call->kernel);
    session_answered(call);
    own_version_answered(call);
    if (!call->request.op.txn)
        ahead_note(call);
    order_result(call);
}

void call_reply(struct call *call)
{
    if (!call->answered) {
        mount_answers(call->mount);
        databases_reply(call);
        return;
    }
    call_end(call);
}

/* True: the reply has to wait for the kernel's caches, and call_reply runs later. */
static bool is_held(struct call *call)
{
    return call->mount->options.shared && !call->syncs && kernel_hold(&call->kernel);
}

static void finish(struct call *call)
{
    came_back(call);
    if (call->answered || !is_held(call))
        call_reply(call);
}

/* JF3 */
static void repeat_withdrawn(struct call *call, bool passes)
{
    if (passes)
        request_again(&call->request);
    if (!passes || stale_fails(call) || agent_execute(call->mount->agent, &call->request))
        finish(call);
}

static void call_done(struct request *request)
{
    struct call *call = request->ctx;
    if (!request->withdrawn || request->err != ERR_LOCK_LOST)
        finish(call);
    else if (!job_fence_delays(call, repeat_withdrawn))
        repeat_withdrawn(call, true);
}

static struct call *take(struct mount *mount)
{
    struct call *call = mount->free_calls;
    if (call) {
        mount->free_calls = call->next;
    } else {
        call = zalloc(sizeof *call);
    }
    INVARIANT(mount->current != NULL);
    mount->calls++;
    call->mount = mount;
    call->buffer = mount->current;
    shared_ref(&mount->current->shared);
    request_begin(&call->request);
    call->request.done = call_done;
    call->request.ctx = call;
    /* 0: whoever executes it knows the time, the same for all machines. */
    call->request.op.now = mount->options.shared ? 0 : file_time();
    call->room = 0;
    call->job_fence = (struct job_fence_wait){0};
    call->follows = false;
    call->writes = 0;
    call->losses = (uint16_t)(mount->stale.losses - mount->stale.resumes);
    call->unique = ((const struct fuse_in_header *)(const void *)mount->current->data)->unique;
    call->opcode = ((const struct fuse_in_header *)(const void *)mount->current->data)->opcode;
    call->request.token = call->unique;
    call->since_ns = mount->now_ns;
    call->interrupted_ns = 0;
    call->in_outage = OUTAGE_WAITS;
    call->interrupted = call->answered = call->opening = call->syncs = false;
    shared_begun(call);
    call->who = ((const struct fuse_in_header *)(const void *)mount->current->data)->pid;
    call->kernel = (struct kernel_call){.cache = &mount->cache,
                                        .request = &call->request,
                                        .ino = place_inode(parent_of(call)),
                                        .nodeid = parent_of(call),
                                        .who = call->who};
    call->kernel.uid = ((const struct fuse_in_header *)(const void *)mount->current->data)->uid;
    return call;
}

/* The end of the mount waits for it. */
static void call_writes(struct call *call)
{
    call->writes = 1 + call->mount->ending.turn;
    call->mount->ending.writes[call->mount->ending.turn]++;
}

struct call *call_new(fuse_req_t req, enum fs_code code, uint64_t ino)
{
    struct call *call = take(fuse_req_userdata(req));
    const struct fuse_ctx *ctx = fuse_req_ctx(req);
    struct fs_op *op = &call->request.op;
    call->req = req;
    op->code = code;
    if (code == FS_WRITE)
        call_writes(call);
    op->ino = call->node = place_inode(ino);
    op->umask = ctx->umask;
    /* With default_permissions the kernel has checked; it has also dropped set-group-id bits that
     * the caller may not set, so what arrives is meant. */
    op->cred =
        (struct fs_cred){.uid = ctx->uid, .gid = ctx->gid, .checked = true, .cap_fsetid = true};
    return call;
}

struct call *call_new_raw(struct mount *mount, enum fs_code code)
{
    struct call *call = take(mount);
    const struct fuse_in_header *in = (const void *)mount->current->data;
    struct fs_op *op = &call->request.op;
    call->req = NULL;
    op->code = code;
    op->ino = call->node = place_inode(in->nodeid);
    op->cred =
        (struct fs_cred){.uid = in->uid, .gid = in->gid, .checked = true, .cap_fsetid = true};
    return call;
}

void call_name(struct call *call, const char *name)
{
    call->request.op.name = bytes_from(name);
}

/* Asks the kernel for the caller's supplementary groups: reads a file in /proc, so only where a
 * rule needs them. */
void call_groups(struct call *call)
{
    gid_t some[64];
    int count = caller_is_hidden(call->who) ? 0 : fuse_req_getgroups(call->req, 64, some);
    if (count <= 0)
        return;
    call->groups = allocated(calloc((size_t)count, sizeof *call->groups));
    if (count <= 64)
        memcpy(call->groups, some, sizeof *call->groups * (size_t)count);
    else if (fuse_req_getgroups(call->req, count, call->groups) != count)
        count = 0; /* they changed meanwhile: the process has none that count */
    call->request.op.cred.groups = call->groups;
    call->request.op.cred.group_count = (uint32_t)count;
}

static void leave_fence(struct call *call, bool passes)
{
    if (passes) {
        call_run(call, call->reply);
        return;
    }
    call->request.err = ERR_IO;
    call_reply(call);
}

/* True: the call waits, or has failed. */
static bool stops_at_fence(struct call *call)
{
    if (call->request.op.code == FS_LOCK) {
        job_fence_identify(call);
        return false;
    }
    if (fs_only_reads(&call->request.op))
        return false;
    if (job_fence_delays(call, leave_fence))
        return true;
    if (!lock_fence_bars(call) && !stale_bars(call))
        return false;
    leave_fence(call, false);
    return true;
}

void call_run(struct call *call, void (*reply)(struct call *call))
{
    call->reply = reply;
    if (call->answered && call_only_reads(call)) {
        call_reply(call);
        return;
    }
    if (stale_delays(call) || stops_at_fence(call))
        return;
    caller_complete(call);
    restricted_name_caller(call);
    replay_mark_read(call->mount, call->who, &call->request.op);
    if (call->mount->options.shared && order_delays(call))
        return;
    if (!call->mount->options.shared || !kernel_delay(&call->kernel))
        call_submit(call);
}

void call_submit(struct call *call)
{
    if (call->mount->options.shared)
        kernel_begin(&call->kernel);
    if (!stale_fails(call) && !agent_execute(call->mount->agent, &call->request))
        return;
    came_back(call);
    if (call->answered)
        call_reply(call);
    else if (!is_held(call))
        databases_reply(call);
}

void call_sync(struct call *call, void (*reply)(struct call *call))
{
    call->reply = reply;
    call->syncs = true;
    caller_complete(call);
    if (stale_fails(call) || agent_sync(call->mount->agent, &call->request))
        reply(call);
}

/* For figures: the kernel has its answer. */
static void count(struct call *call)
{
    struct mount *mount = call->mount;
    struct request *request = &call->request;
    mount->now_ns = uv_hrtime();
    if (!mount->options.activity)
        return;
    if (mount->options.activity->busiest)
        caller_identify(call); /* read-ahead answers calls that never run */
    waited_end(&request->waited, mount->now_ns);
    activity_note(mount->options.activity,
                  &(struct activity_event){.op = &request->op,
                                           .result = &request->result,
                                           .waited = &request->waited,
                                           .err = request->err,
                                           .sync = call->syncs,
                                           .who = call->who,
                                           .now_ns = mount->now_ns,
                                           .took_ns = mount->now_ns - call->since_ns});
}

void call_end(struct call *call)
{
    struct mount *mount = call->mount;
    count(call);
    if (mount->options.shared)
        kernel_end(&call->kernel, !call->answered);
    if (mount->options.shared && mount->options.answered)
        mount->options.answered(mount->options.ctx, &call->request);
    if (mount->options.replied)
        mount->options.replied(mount->options.ctx, call->unique);
    order_end(call);
    request_end(&call->request);
    if (call->buffer)
        shared_unref(&call->buffer->shared);
    call->buffer = NULL;
    free(call->groups);
    call->groups = NULL;
    INVARIANT(mount->calls > 0);
    mount->calls--;
    if (call->writes) {
        mount->ending.writes[call->writes - 1]--;
        mount->ending.done++;
    }
    shared_ended(call);
    call->next = mount->free_calls;
    mount->free_calls = call;
    if (mount->closing)
        mount_ended_call(mount);
}

/* --- what several operations answer --- */

/* Of what Linux writes for a program that has gone on, close(2) tells a full disk, and of any other
 * error only that there was one. */
static enum err error_of(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    bool cached = op->code == FS_WRITE && (op->flags & FS_WRITE_CACHED);
    return cached && call->request.err == ERR_DQUOT ? ERR_NOSPC : call->request.err;
}

bool reply_failed(struct call *call)
{
    if (call->request.err == OK)
        return false;
    if (call->request.op.code == FS_WRITE && call->kernel.writes_page)
        call->mount->how.pages_lost = true;
    fuse_reply_err(call->req, err_errno(error_of(call)));
    call_end(call);
    return true;
}

void reply_status(struct call *call)
{
    change_tell(call);
    fuse_reply_err(call->req, err_errno(call->request.err));
    call_end(call);
}

void attr_to_wire(struct narrow *narrow, const struct fs_attr *attr, struct fuse_attr *out)
{
    struct timespec atime = fs_timespec(attr->atime), mtime = fs_timespec(attr->mtime),
                    ctime = fs_timespec(attr->ctime);
    *out = (struct fuse_attr){
        .ino = narrow_inode(narrow, attr->ino),
        .size = attr->size,
        .blocks = attr->blocks,
        .atime = (uint64_t)atime.tv_sec,
        .mtime = (uint64_t)mtime.tv_sec,
        .ctime = (uint64_t)ctime.tv_sec,
        .atimensec = (uint32_t)atime.tv_nsec,
        .mtimensec = (uint32_t)mtime.tv_nsec,
        .ctimensec = (uint32_t)ctime.tv_nsec,
        .mode = attr->mode,
        .nlink = attr->nlink,
        .uid = attr->uid,
        .gid = attr->gid,
        .rdev = (uint32_t)attr->rdev,
        .blksize = PAGE_BYTES,
    };
}

void entry_param(const struct mount *mount, const struct fs_attr *attr, struct fuse_entry_param *e)
{
    double keep = shared_or(mount, FOREVER_S);
    *e = (struct fuse_entry_param){.ino = place_number(mount, attr),
                                   .generation = stale_generation(mount, attr),
                                   .attr_timeout = keep,
                                   .entry_timeout = keep};
    fs_stat(attr, &e->attr);
    e->attr.st_ino = narrow_inode(mount->narrow, attr->ino);
}

void reply_attr(struct call *call)
{
    struct stat st;
    if (reply_failed(call))
        return;
    shared_looked(call);
    fs_stat(&call->request.result.attr, &st);
    st.st_ino = narrow_inode(call->mount->narrow, own_version_number(call));
    fuse_reply_attr(call->req, &st, change_keep(call, &call->request.result.attr));
    call_end(call);
}

void reply_inode(struct call *call, const struct fuse_entry_param *e)
{
    if (fuse_reply_entry(call->req, e) != 0) {
        call->mount->status.forgotten_replies++;
        agent_forget(call->mount->agent, call->request.result.attr.ino, 1);
    }
    call_end(call);
}

void reply_entry(struct call *call)
{
    struct fuse_entry_param e;
    if (reply_failed(call))
        return;
    INVARIANT(call->request.result.attr.ino != 0);
    stale_ref(call, &call->request.result.attr);
    const struct fs_op *op = &call->request.op;
    bool links = op->code == FS_LINK;
    shm_named(call->mount, &call->request.result.attr, links ? op->ino2 : op->ino,
              links ? op->name2 : op->name);
    place_found(call);
    entry_param(call->mount, &call->request.result.attr, &e);
    e.attr_timeout = change_keep(call, &call->request.result.attr);
    e.entry_timeout = caches_name(call, links ? op->name2 : op->name, &call->request.result.attr);
    change_tell(call);
    reply_inode(call, &e);
}
