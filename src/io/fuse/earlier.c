/* SPDX-License-Identifier: MIT
 *
 * earlier.c: see earlier.h.
 */
#include "io/fuse/earlier.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/snapshots.h"
#include "io/fuse/restricted.h"

#define DEPTH_MAX 4096u /* ends a climb through outdated records of names */

struct check {
    struct request question;
    struct call *call;
    void (*reply)(struct call *call); /* of a LOOKUP */
    earlier_opener *open;             /* else */
    uint64_t old, present;            /* the inode at hand, as shown and as it is now */
    uint32_t mask, depth;
    uint64_t named_in; /* the directory of `name`; 0: that has been checked, or is unknown */
    uint8_t name[FS_NAME_MAX];
    size_t name_length;
};

static bool is_earlier(const struct mount *mount, uint64_t ino)
{
    return mount->options.present || snapshots_shows(ino);
}

static uint64_t present_of(const struct mount *mount, uint64_t ino)
{
    return mount->options.present ? ino : snapshots_present(ino);
}

/* EA2 */
static bool checks_opens(const struct mount *mount)
{
    const struct mount_options *options = &mount->options;
    return options->present || options->transacts || (options->shared && !options->read_only);
}

/* --- questions --- */

static void ask(struct check *check, struct fs_op op, void (*done)(struct request *question))
{
    struct request *question = &check->question;
    const struct mount *mount = check->call->mount;
    request_end(question);
    request_begin(question);
    question->op = op;
    question->done = done;
    question->ctx = check;
    if (agent_execute(mount->agent, question))
        done(question);
}

static void ask_present(struct check *check, struct fs_op op,
                        void (*done)(struct request *question))
{
    struct request *question = &check->question;
    struct executor *present = check->call->mount->options.present;
    if (!present) {
        ask(check, op, done);
        return;
    }
    request_end(question);
    request_begin(question);
    question->op = op;
    question->done = done;
    question->ctx = check;
    if (present->ops->execute(present, question))
        done(question);
}

static struct fs_op access_of(const struct check *check, uint64_t ino)
{
    struct fs_cred cred = check->call->request.op.cred;
    cred.checked = false;
    return (struct fs_op){.code = FS_ACCESS, .ino = ino, .mask = check->mask, .cred = cred};
}

/* The opener takes the request from mount->current. */
static void open_now(struct call *call, earlier_opener *open)
{
    INVARIANT(open != NULL); /* a check has an opener or a reply */
    struct mount *mount = call->mount;
    struct buffer *current = mount->current;
    struct fuse_file_info fi = {.flags = call->opens};
    mount->current = call->buffer;
    open(call->req, call->opened_node, &fi);
    mount->current = current;
    call_end(call);
}

static void finish(struct check *check, enum err err)
{
    struct call *call = check->call;
    void (*reply)(struct call * call) = check->reply;
    earlier_opener *open = check->open;
    request_free(&check->question);
    free(check);
    call->request.err = err;
    if (call->answered) /* its program was killed */
        call_end(call);
    else if (reply)
        reply(call);
    else if (!reply_failed(call))
        open_now(call, open);
}

/* --- the steps, from the last to the first --- */

static void check_present(struct check *check);

static void climb(struct check *check)
{
    const struct mount *mount = check->call->mount;
    struct kernel_dentry dentry;
    if (!check->open || check->depth++ == DEPTH_MAX ||
        !kernel_name_of(&mount->cache, check->old, &dentry) ||
        !is_earlier(mount, place_inode(dentry.dir))) {
        finish(check, OK);
        return;
    }
    check->old = place_inode(dentry.dir);
    check->present = present_of(mount, check->old);
    check->mask = X_OK;
    check_present(check);
}

static bool is_gone(enum err err)
{
    return err == ERR_STALE || err == ERR_NOENT || err == ERR_NOTDIR;
}

/* An editor saves a file by replacing it. */
static void successor_found(struct request *question)
{
    struct check *check = question->ctx;
    const struct fs_attr *attr = &question->result.attr;
    if (question->err == OK && S_ISREG(attr->mode) && attr->ino != check->present) {
        check->present = attr->ino;
        check_present(check);
    } else if (question->err == OK || question->err == ERR_ACCES || is_gone(question->err)) {
        climb(check);
    } else {
        finish(check, question->err);
    }
}

static void passed(struct check *check)
{
    const uint64_t dir = check->named_in;
    check->named_in = 0;
    if (!dir) {
        climb(check);
        return;
    }
    ask_present(check,
                (struct fs_op){.code = FS_LOOKUP,
                               .ino = present_of(check->call->mount, dir),
                               .name = {check->name, check->name_length},
                               .cred = check->call->request.op.cred},
                successor_found);
}

/* EA3 */
static void old_access_told(struct request *question)
{
    if (question->err == ERR_ACCES)
        passed(question->ctx);
    else
        finish(question->ctx, question->err == OK ? ERR_ACCES : question->err);
}

static void owner_told(struct request *question)
{
    struct check *check = question->ctx;
    if (question->err == OK && question->result.attr.uid == check->call->request.op.cred.uid)
        passed(check);
    else
        ask(check, access_of(check, check->old), old_access_told);
}

static void access_told(struct request *question)
{
    struct check *check = question->ctx;
    const struct fs_op describe = {
        .code = FS_GETATTR, .ino = check->present, .cred = check->call->request.op.cred};
    if (question->err == OK || is_gone(question->err))
        passed(check);
    else if (question->err == ERR_ACCES)
        ask_present(check, describe, owner_told);
    else
        finish(check, question->err);
}

static void check_present(struct check *check)
{
    ask_present(check, access_of(check, check->present), access_told);
}

/* --- beginning --- */

static bool is_privileged(struct call *call)
{
    caller_identify(call);
    restricted_name_caller(call);
    return call->request.op.cred.uid == 0;
}

/* `dentry`: the name of a regular file, or NULL. */
static struct check *check_new(struct call *call, uint64_t ino, const struct kernel_dentry *dentry)
{
    struct check *check = zalloc(sizeof *check);
    *check = (struct check){
        .call = call, .old = ino, .present = present_of(call->mount, ino), .mask = R_OK};
    if (dentry) {
        INVARIANT(dentry->name.len <= sizeof check->name);
        check->named_in = place_inode(dentry->dir);
        check->name_length = dentry->name.len;
        memcpy(check->name, dentry->name.data, dentry->name.len);
    }
    if (!call->groups)
        call_groups(call);
    request_begin(&check->question);
    return check;
}

void earlier_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, earlier_opener *open)
{
    struct mount *mount = fuse_req_userdata(req);
    struct kernel_dentry dentry;
    if (!is_earlier(mount, place_inode(ino)) || !checks_opens(mount)) {
        open(req, ino, fi);
        return;
    }
    struct call *call = call_new(req, FS_ACCESS, ino);
    call->opens = fi->flags;
    call->opened_node = ino;
    if (is_privileged(call)) {
        open_now(call, open);
        return;
    }
    const bool named =
        call->opcode == FUSE_OPEN && kernel_name_of(&mount->cache, call->node, &dentry);
    struct check *check = check_new(call, call->node, named ? &dentry : NULL);
    check->open = open;
    check_present(check);
}

void earlier_looked_up(struct call *call, void (*reply)(struct call *call))
{
    const struct fs_attr *attr = &call->request.result.attr;
    const struct kernel_dentry dentry = {.dir = call->node, .name = call->request.op.name};
    if (call->request.err != OK || !is_earlier(call->mount, attr->ino) ||
        checks_opens(call->mount) || is_privileged(call)) {
        reply(call);
        return;
    }
    struct check *check = check_new(call, attr->ino, S_ISREG(attr->mode) ? &dentry : NULL);
    check->reply = reply;
    check->mask = S_ISDIR(attr->mode) ? X_OK : R_OK;
    check_present(check);
}

bool earlier_name(struct call *call, struct bytes name, const struct fs_attr *attr)
{
    struct mount *mount = call->mount;
    if (!attr || !is_earlier(mount, attr->ino))
        return true;
    if (checks_opens(mount) && !mount->options.shared) /* a shared mount records all names */
        kernel_record_name(&call->kernel, name, attr->ino);
    return checks_opens(mount);
}
