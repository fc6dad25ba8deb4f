/* SPDX-License-Identifier: MIT
 *
 * session.c: opening and closing files whose changes are seen when they have been closed.
 *
 * Each open file has an edition (core/client/transaction/editions.h), which most often it shares
 * with all that have the file open on this machine.
 *
 * close(2) publishes what was changed, and waits for it, so that it can answer an error. The kernel
 * sends a FLUSH for each descriptor that is closed, and does not say whether it is the last: a
 * shell that runs `command > file` opens the file, duplicates the descriptor and closes the first,
 * before anything is written. So it is looked up in /proc whether the process that closes it, or
 * the one that opened it, has the file open for writing otherwise; then that one will publish. What
 * is not found there (a descriptor that was handed on to a third process, or one of very many)
 * publishes more than once, each time what there is. Whatever is left is published by RELEASE,
 * whose answer nobody hears.
 *
 * Of a hidden caller (callers.h) only RELEASE tells the last close, so that publishes: never half a
 * file, but a moment after close(2). A file that was locked cannot wait so long, and is published
 * by each close. With share = transaction close(2) must report the commit, so a hidden caller
 * may not write.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/replica/quota_probe.h"
#include "io/fuse/fetching.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"
#include "io/whole_file.h"

#define DESCRIPTORS_MOST 512u /* of a process, that are looked at when it closes one */
#define TRIES            8    /* to open a file whose editions end */

/* --- who has it open otherwise --- */

static bool is_for_writing(uint32_t pid, const char *descriptor)
{
    char path[320];
    snprintf(path, sizeof path, "/proc/%u/fdinfo/%s", pid, descriptor);
    char *info = whole_file_read(path, NULL);
    const char *flags = info ? strstr(info, "\nflags:") : NULL;
    const bool writes =
        flags && (strtoul(flags + strlen("\nflags:"), NULL, 8) & O_ACCMODE) != O_RDONLY;
    free(info);
    return writes;
}

static bool has_open(const struct mount *mount, uint32_t pid, uint64_t ino)
{
    char path[64];
    struct dirent *entry;
    bool found = false;
    uint32_t left = DESCRIPTORS_MOST;
    snprintf(path, sizeof path, "/proc/%u/fd", pid);
    DIR *dir = pid ? opendir(path) : NULL;
    while (dir && !found && left-- && (entry = readdir(dir)))
        found = descriptor_leads_to(mount, dirfd(dir), entry->d_name, ino) &&
                is_for_writing(pid, entry->d_name);
    if (dir)
        closedir(dir);
    return found;
}

/* --- opening --- */

static void place(struct mount *mount, struct edition *edition, uint32_t who, uint64_t ino)
{
    const struct session_looked *looked = &mount->session_looked[who & (LOSERS - 1)];
    if (looked->who == who && looked->ino == ino)
        edition_place(edition, looked->parent, (struct bytes){looked->name, looked->length});
}

static struct opened *note_opened(struct call *call, uint64_t file, uint64_t ino)
{
    const struct request *request = &call->request;
    struct opened *opened = opened_add(call->mount, file, ino);
    opened->edition =
        edition_open(call->mount->options.editions, &request->result.attr, request->keep_ns > 0);
    opened->pid = call->who;
    job_fence_identify(call);
    opened->lease = call->job_fence.lease;
    return opened;
}

static void answer_open(struct call *call, const struct opened *opened)
{
    struct mount *mount = call->mount;
    struct fuse_file_info fi = {.direct_io = mount->direct, .fh = call->file};
    fi.noflush = !opened->writes && !mount->locks.used;
    bool failed = call->request.err != OK;
    if (failed)
        fuse_reply_err(call->req, err_errno(call->request.err));
    if (failed || fuse_reply_open(call->req, &fi) != 0) {
        session_closed(mount, call->file);
    } else {
        kernel_watch(&mount->cache, call->node, call->file, (call->opens & O_ACCMODE) == O_RDWR);
        fetching_begun(mount, call->file, call->opens, &call->request.op);
    }
    call_end(call);
}

static void truncated(struct call *call)
{
    answer_open(call, opened_find(call->mount, call->file));
}

static void look(struct call *call);

/* The next question of the call: what the last one answered is gone. */
static void run_next(struct call *call, void (*reply)(struct call *call))
{
    request_end(&call->request);
    call_run(call, reply);
}

/* The edition is settled, or was about to end: then there is a newer one. */
static void settled(struct call *call)
{
    struct opened *opened = opened_find(call->mount, call->file);
    struct fs_op *op = &call->request.op;
    if (call->request.err == ERR_SNAPSHOT_GONE && --call->tries > 0) {
        opened->writes = false; /* nothing, and it was not this one's */
        session_closed(call->mount, call->file);
        look(call);
    } else if (call->request.err == OK && (call->opens & O_TRUNC)) {
        opened->writes = true; /* the first change of the session */
        op->code = FS_SETATTR;
        op->set = FS_SET_SIZE | FS_SET_MTIME_NOW;
        caller_identify(call);
        op->cred.cap_fsetid = op->cred.uid == 0;
        request_end(&call->request);
        set_id_run(call, truncated);
    } else {
        answer_open(call, opened);
    }
}

static void looked(struct call *call)
{
    uint64_t ino = call->request.op.ino;
    if (reply_failed(call))
        return;
    struct opened *opened = note_opened(call, call->file, ino);
    opened->writes = (call->opens & O_ACCMODE) != O_RDONLY;
    place(call->mount, opened->edition, call->who, ino);
    call->request.edition = opened->edition;
    run_next(call, settled);
}

static void look(struct call *call)
{
    call->request.edition = NULL;
    run_next(call, looked);
}

bool session_refuses(fuse_req_t req, int flags)
{
    struct mount *mount = fuse_req_userdata(req);
    if (!mount->options.editions || mount->options.share != SHARE_TRANSACTION ||
        !(flags & (O_ACCMODE | O_TRUNC)) || !caller_is_hidden((uint32_t)fuse_req_ctx(req)->pid))
        return false;
    mount->env->ops->log(mount->env,
                         "a program outside the mount's PID namespace may not write: with share = "
                         "transaction its close could not report a conflict. Mount the volume in "
                         "the host's PID namespace");
    fuse_reply_err(req, EOPNOTSUPP);
    return true;
}

bool session_opens(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    if (!mount->options.editions)
        return false;
    if (session_refuses(req, fi->flags))
        return true;
    struct call *call = call_new(req, FS_GETATTR, ino);
    call->file = opened_number(mount, fi->flags);
    call->opens = fi->flags;
    call->opening = true;
    call->tries = TRIES;
    look(call);
    return true;
}

void session_made(struct call *call, struct fuse_file_info *fi)
{
    const struct fs_op *op = &call->request.op;
    if (!call->mount->options.editions)
        return;
    struct opened *opened = note_opened(call, fi->fh, call->request.result.attr.ino);
    opened->writes = true;
    if (op->name.len)
        edition_place(opened->edition, op->ino, op->name);
    fi->noflush = false;
}

/* --- requests --- */

void session_through(struct call *call, const struct fuse_file_info *fi)
{
    struct mount *mount = call->mount;
    struct request *request = &call->request;
    judged_through(call, fi);
    restricted_through(call, fi ? fi->fh : 0);
    if (!mount->options.editions)
        return;
    struct opened *opened = fi ? opened_find(mount, fi->fh) : NULL;
    request->by_name = !opened;
    if (opened && !fs_only_reads(&request->op)) /* O_TRUNC, of one that only reads */
        opened->writes = true;
    if (opened && request->op.code == FS_WRITE)
        opened->writer = call->who;
    request->edition =
        opened ? opened->edition : editions_find(mount->options.editions, request->op.ino);
}

/* What a name led to that was taken away, or replaced. */
static void note_removed(struct mount *mount, const struct request *request)
{
    const struct fs_result *result = &request->result;
    const struct fs_attr *attr = request->op.code == FS_RENAME ? &result->attr2 : &result->attr;
    bool removes = request->op.code == FS_RENAME || request->op.code == FS_UNLINK;
    if (removes && attr->ino && attr->nlink == 0)
        editions_removed(mount->options.editions, attr->ino);
}

void session_answered(struct call *call)
{
    struct request *request = &call->request;
    if (call->mount->options.editions && request->err == OK)
        note_removed(call->mount, request);
    enum fs_code code = request->op.code;
    bool tells = code == FS_LOOKUP || code == FS_GETATTR || code == FS_SETATTR || code == FS_LINK;
    if (call->mount->options.editions && request->err == OK && tells && !call->opening &&
        !request->outer &&
        editions_attributes(call->mount->options.editions, &request->result.attr))
        request->keep_ns = 0;
}

void session_looked(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    struct session_looked *looked = &call->mount->session_looked[call->who & (LOSERS - 1)];
    if (!call->mount->options.editions || call->request.err != OK || op->name.len > FS_NAME_MAX)
        return;
    looked->who = call->who;
    looked->ino = call->request.result.attr.ino;
    looked->parent = op->ino;
    looked->length = (uint8_t)op->name.len;
    memcpy(looked->name, op->name.data, op->name.len);
}

/* --- publishing --- */

static struct call *call_of(struct publishing *publishing)
{
    return OWNER(publishing, struct call, publishing);
}

/* What programs are told: EAGAIN of a close would be taken for another thing. */
static void published(struct publishing *publishing, enum err err)
{
    struct call *call = call_of(publishing);
    call->failed = err == ERR_ABORTED ? ERR_SNAPSHOT_GONE : err;
    if (err != OK)
        unpublished_note(&call->mount->unpublished, call->req ? call->who : 0);
    if (call->answered) /* its program was killed */
        call_end(call);
    else
        call->published(call);
}

bool session_goes_on(struct mount *mount, const struct opened *opened, uint32_t who)
{
    if (caller_is_hidden(who))
        return !lock_is_used(mount, opened->ino);
    return has_open(mount, who, opened->ino) ||
           (opened->pid != who && has_open(mount, opened->pid, opened->ino));
}

static void probed(struct request *request)
{
    struct call *call = request->ctx;
    enum err err = request->err;
    request_free(request);
    free(request);
    published(&call->publishing, err);
}

/* A child that has merely inherited the descriptor shall not wait for the volume. */
static bool has_written(const struct opened *opened, uint32_t who)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%u/task/%u", who, opened->writer);
    return opened->writer == who || access(path, F_OK) == 0;
}

/* A shell ignores the result of its last close, so the writer's own has to report the quota. */
static void probe_quota(struct call *call, struct opened *opened)
{
    struct request *request = zalloc(sizeof *request);
    opened->writer = 0;
    request_begin(request);
    request->op = (struct fs_op){.code = FS_GETATTR,
                                 .ino = opened->ino,
                                 .flags = FS_GETATTR_QUOTA,
                                 .cred = call->request.op.cred};
    request->edition = opened->edition;
    request->done = probed;
    request->ctx = call;
    if (agent_execute(call->mount->agent, request))
        probed(request);
}

/* A lost attempt of a job publishes nothing, not at its last close either. */
static void publish_unless_fenced(struct call *call, bool passes)
{
    struct opened *opened = opened_find(call->mount, call->file);
    if (opened && passes) {
        edition_publish(opened->edition, &call->publishing);
        return;
    }
    if (opened)
        opened->writes = false;
    published(&call->publishing, ERR_IO);
}

bool session_publishes(struct call *call, const struct fuse_file_info *fi, bool closes,
                       void (*next)(struct call *call))
{
    struct mount *mount = call->mount;
    struct opened *opened = mount->options.editions ? opened_find(mount, fi->fh) : NULL;
    call->failed = OK;
    if (!opened || !opened->writes || !edition_changed(opened->edition))
        return false;
    if (!closes && mount->options.share == SHARE_TRANSACTION)
        return false;
    bool stays_open = closes && session_goes_on(mount, opened, call->who);
    if (stays_open && !has_written(opened, call->who))
        return false;
    call->published = next;
    call->publishing = (struct publishing){.goes_on = !closes, .done = published};
    call->file = fi->fh;
    call->job_fence.lease = opened->lease; /* /proc no longer shows the user of a dying process */
    if (stays_open)
        probe_quota(call, opened);
    else if (!job_fence_delays(call, publish_unless_fenced))
        edition_publish(opened->edition, &call->publishing);
    return true;
}

/* Nobody waits for it. */
static void left_published(struct call *call)
{
    char line[160];
    if (call->failed != OK) {
        snprintf(line, sizeof line, "the writes to a file were discarded at its close: %s",
                 err_text(call->failed));
        call->mount->env->ops->log(call->mount->env, line);
    } else if (call->mount->options.closed) {
        call->mount->options.closed(call->mount->options.ctx, call->node);
    }
    call->mount->unpublished.under_way--;
    edition_close(call->leaves);
    call_end(call);
}

bool session_closed(struct mount *mount, uint64_t file)
{
    struct opened *opened = mount->options.editions ? opened_find(mount, file) : NULL;
    if (!opened)
        return false;
    struct edition *edition = opened->edition;
    bool left = opened->writes && edition_changed(edition);
    opened_remove(mount, opened);
    if (!left) {
        edition_close(edition);
        return false;
    }
    struct call *call = call_new_raw(mount, FS_GETATTR);
    mount->unpublished.under_way++;
    call->leaves = edition;
    call->published = left_published;
    call->publishing = (struct publishing){.done = published};
    edition_publish(edition, &call->publishing);
    return true;
}
