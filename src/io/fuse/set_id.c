/* SPDX-License-Identifier: MIT
 *
 * set_id.c: see set_id.h.
 */
#include "io/fuse/set_id.h"

#include <linux/capability.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/perm.h"
#include "io/fuse/private.h"

static struct fs_attr *result_of(struct call *call)
{
    struct fs_result *result = &call->request.result;
    return call->request.op.code == FS_COPY ? &result->attr2 : &result->attr;
}

static void ask(struct call *call, struct fs_op op, void (*done)(struct request *request))
{
    struct request *request = zalloc(sizeof *request);
    request_begin(request);
    request->op = op;
    request->op.now = call->mount->options.shared ? 0 : call->request.op.now;
    request->op.cred = (struct fs_cred){.checked = true, .cap_fsetid = true};
    request->edition = call->request.edition;
    request->by_name = call->request.by_name;
    request->program = call->request.program;
    request->done = done;
    request->ctx = call;
    if (agent_execute(call->mount->agent, request))
        done(request);
}

static bool is_outsider(struct call *call, uint32_t gid)
{
    caller_identify(call);
    if (!call->groups)
        call_groups(call);
    return !perm_in_group(&call->request.op.cred, gid);
}

/* The kernel also sends an empty SETATTR before some writes, and checks no permission for it. */
static bool is_empty_chown(struct call *call, const struct fs_attr *attr)
{
    const struct fs_op *op = &call->request.op;
    if (op->code != FS_SETATTR || (op->set & ~(uint32_t)FS_SET_CTIME))
        return false;
    caller_identify(call);
    return op->cred.uid == 0 || op->cred.uid == attr->uid;
}

static uint32_t bits_to_clear(struct call *call, const struct fs_attr *attr)
{
    const struct fs_op *op = &call->request.op;
    const uint32_t bits = attr->mode & (S_ISUID | S_ISGID);
    if (!bits || S_ISDIR(attr->mode) || call->kernel.writes_page || (op->set & FS_SET_MODE))
        return 0;
    if (op->code != FS_SETATTR || (op->set & FS_SET_SIZE))
        return !op->cred.cap_fsetid && is_outsider(call, attr->gid) ? bits : 0;
    if (!(op->set & (FS_SET_UID | FS_SET_GID)) && !is_empty_chown(call, attr))
        return 0;
    const uint32_t gid =
        call->set_id.former_gid != CALLER_NO_ID ? call->set_id.former_gid : attr->gid;
    const bool both = (attr->mode & S_IXGRP) ||
                      (caller_lacks(call->who, 1u << CAP_FSETID) && is_outsider(call, gid));
    return both ? bits : bits & S_ISUID;
}

/* The call's own change has happened, so it succeeds even if a replica refuses the chmod. */
static void cleared(struct request *request)
{
    struct call *call = request->ctx;
    struct mount *mount = call->mount;
    struct fs_attr *attr = result_of(call);
    if (request->err == OK)
        attr->mode = request->result.attr.mode;
    request_free(request);
    free(request);
    call->request.keep_ns = 0;
    if (mount->ahead)
        ahead_doubt(mount->ahead, attr->ino);
    if (call->answered) { /* its program was killed */
        call_end(call);
        return;
    }
    wire_attributes_changed(mount, call->request.op.code == FS_COPY ? attr->ino : call->node);
    call->set_id.reply(call);
}

static void changed(struct call *call)
{
    const struct fs_attr *attr = result_of(call);
    const uint32_t bits = call->request.err == OK ? bits_to_clear(call, attr) : 0;
    if (!bits) {
        call->set_id.reply(call);
        return;
    }
    ask(call,
        (struct fs_op){.code = FS_SETATTR,
                       .ino = attr->ino,
                       .set = FS_SET_MODE,
                       .attr.mode = attr->mode & ~bits},
        cleared);
}

static void described(struct request *request)
{
    struct call *call = request->ctx;
    if (request->err == OK)
        call->set_id.former_gid = request->result.attr.gid;
    request_free(request);
    free(request);
    if (call->answered)
        call_end(call);
    else
        call_run(call, changed);
}

void set_id_run(struct call *call, void (*reply)(struct call *call))
{
    const struct fs_op *op = &call->request.op;
    call->set_id = (struct set_id){reply, CALLER_NO_ID};
    if ((op->set & FS_SET_GID) && caller_lacks(call->who, 1u << CAP_FSETID))
        ask(call, (struct fs_op){.code = FS_GETATTR, .ino = op->ino}, described);
    else
        call_run(call, changed);
}
