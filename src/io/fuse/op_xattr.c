/* SPDX-License-Identifier: MIT
 *
 * op_xattr.c: extended attributes; POSIX ACLs are two of them.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "core/base/hex.h"
#include "core/fs/quota.h"
#include "core/lock/attribute.h"
#include "io/fuse/private.h"
#include "io/fuse/volume_attribute.h"

/* Linux passes trusted.* on only for a caller with CAP_SYS_ADMIN. */
static void name_attribute(struct call *call, const char *name)
{
    struct fs_cred *cred = &call->request.op.cred;
    call_name(call, name);
    if (cred->uid == CALLER_NO_ID && strncmp(name, "trusted.", strlen("trusted.")) == 0)
        cred->uid = 0;
}

/* Setting an ACL drops the set-group-ID bit unless the caller is in the file's group. */
static void judge_set_id(struct call *call, const struct fuse_setxattr_in *in)
{
    struct fs_cred *cred = &call->request.op.cred;
    if (call->mount->kill_acl && !call->mount->options.judged) {
        cred->cap_fsetid = !(in->setxattr_flags & FUSE_SETXATTR_ACL_KILL_SGID);
        return;
    }
    if (cred->uid != 0)
        call_groups(call);
}

void op_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size,
                 int flags) /* lint: parameters-ok: libfuse calls it */
{
    struct call *call = call_new(req, FS_SETXATTR, ino);
    struct fs_op *op = &call->request.op;
    const struct fuse_setxattr_in *in = wire_arguments(call->mount);
    if (call->mount->kill_acl) { /* libfuse does not know that the arguments are longer */
        name = (const char *)(in + 1);
        value = name + strlen(name) + 1;
    }
    call->mount->has_set_quota |= strcmp(name, QUOTA_ATTRIBUTE) == 0;
    name_attribute(call, name);
    op->value = (struct bytes){(const uint8_t *)value, size};
    op->flags = (uint32_t)flags;
    op->cred.cap_fsetid = op->cred.uid == 0;
    if (strcmp(name, "system.posix_acl_access") == 0)
        judge_set_id(call, in);
    session_through(call, NULL);
    call_run(call, reply_status);
}

/* The value, or its length when the kernel only asked for that. */
static void reply_sized(fuse_req_t req, struct bytes value, size_t room)
{
    if (room == 0)
        fuse_reply_xattr(req, value.len);
    else if (value.len > room)
        fuse_reply_err(req, ERANGE);
    else
        fuse_reply_buf(req, (const char *)value.data, value.len);
}

static void reply_value(struct call *call)
{
    if (reply_failed(call))
        return;
    reply_sized(call->req, call->request.result.value, call->room);
    call_end(call);
}

/* ls(1) asks for the label of each file, until it hears that there are none here. */
static void reply_label(struct call *call)
{
    bool labels = access("/sys/fs/selinux/enforce", F_OK) == 0;
    if (call->request.err != ERR_NODATA || labels) {
        reply_value(call);
        return;
    }
    fuse_reply_err(call->req, EOPNOTSUPP);
    call_end(call);
}

static void reply_locks(fuse_req_t req, size_t room)
{
    const struct mount_options *options = &((struct mount *)fuse_req_userdata(req))->options;
    const char *gap = options->lock_gap ? options->lock_gap(options->ctx) : NULL;
    const char *value = gap ? gap : options->transacts ? LOCKS_TRANSACTION : LOCKS_HOLD;
    reply_sized(req, bytes_from(value), room);
}

static void reply_volume(fuse_req_t req, fuse_ino_t ino, size_t room)
{
    const struct mount *mount = fuse_req_userdata(req);
    const uint8_t *uuid = mount->options.uuid;
    char digits[33];
    if (uuid && place_inode(ino) == mount->top)
        reply_sized(req, bytes_from(hex_print(uuid, 16, digits)), room);
    else
        fuse_reply_err(req, ENODATA);
}

static void reply_sharing(fuse_req_t req, size_t room)
{
    const struct mount_options *options = &((struct mount *)fuse_req_userdata(req))->options;
    if (options->shares_chunks && options->shares_chunks(options->ctx))
        reply_sized(req, bytes_from("yes"), room);
    else
        fuse_reply_err(req, ENODATA);
}

/* Consumes them. */
static void reply_fields(fuse_req_t req, struct fields *fields, size_t room)
{
    struct text text = {0};
    fields_encode(fields, &text);
    if (text.len)
        reply_sized(req, bytes_from(text.data), room);
    else
        fuse_reply_err(req, ENODATA);
    text_free(&text);
    fields_free(fields);
}

static void reply_state(fuse_req_t req, size_t room)
{
    const struct mount *mount = fuse_req_userdata(req);
    const struct mount_options *options = &mount->options;
    struct fields fields = {0};
    char outlook[JOB_LEASE_OUTLOOK_MAX];
    unpublished_describe(&mount->unpublished, &fields);
    fields_add(&fields, "outlook", job_lease_outlook((uint32_t)fuse_req_ctx(req)->pid, outlook));
    fields_add_number(&fields, "stalled", options->stalled && options->stalled(options->ctx));
    fields_add_number(&fields, "editions", options->editions != NULL);
    if (mount->narrow)
        fields_add_number(&fields, "narrow", 1);
    if (options->describe_state)
        options->describe_state(options->ctx, &fields);
    reply_fields(req, &fields, room);
}

static void reply_node(fuse_req_t req, size_t room)
{
    const struct mount_options *options = &((struct mount *)fuse_req_userdata(req))->options;
    struct fields fields = {0};
    if (options->describe_node)
        options->describe_node(options->ctx, &fields);
    reply_fields(req, &fields, room);
}

void op_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    if (strcmp(name, LOCKS_ATTRIBUTE) == 0) {
        reply_locks(req, size);
        return;
    }
    if (strcmp(name, VOLUME_ATTRIBUTE) == 0) {
        reply_volume(req, ino, size);
        return;
    }
    if (strcmp(name, STATE_ATTRIBUTE) == 0) {
        reply_state(req, size);
        return;
    }
    if (strcmp(name, NODE_ATTRIBUTE) == 0) {
        reply_node(req, size);
        return;
    }
    if (strcmp(name, SHARING_ATTRIBUTE) == 0) {
        reply_sharing(req, size);
        return;
    }
    struct call *call = call_new(req, FS_GETXATTR, ino);
    name_attribute(call, name);
    call->room = size;
    session_through(call, NULL);
    call_run(call, strcmp(name, "security.selinux") == 0 ? reply_label : reply_value);
}

void op_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size)
{
    struct call *call = call_new(req, FS_LISTXATTR, ino);
    call->room = size;
    session_through(call, NULL);
    call_run(call, reply_value);
}

void op_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
    struct call *call = call_new(req, FS_REMOVEXATTR, ino);
    name_attribute(call, name);
    session_through(call, NULL);
    call_run(call, reply_status);
}
