/* SPDX-License-Identifier: MIT
 *
 * programs.c: see programs.h.
 */
#include "io/fuse/programs.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "core/client/refs.h"
#include "core/fs/programs.h"
#include "io/fuse/private.h"

struct execution {
    uint64_t file, ino;
};
static const struct hash_shape by_file = {sizeof(uint64_t), sizeof(struct execution)};

/* --- what this mount executes --- */

void programs_opened(struct mount *mount, uint64_t nodeid, uint64_t file)
{
    if (!(file & OPENED_EXECUTED))
        return;
    struct execution *execution = hash_add(&mount->executions, by_file, &file, NULL);
    execution->ino = place_inode(nodeid);
}

void programs_released(struct mount *mount, uint64_t file)
{
    if ((file & OPENED_EXECUTED) && hash_find(&mount->executions, by_file, &file))
        hash_remove(&mount->executions, by_file, &file);
}

uint32_t mount_executes(const struct mount *mount, uint64_t *inos, uint32_t most)
{
    static const struct hash_shape by_ino = {sizeof *inos, sizeof *inos};
    const struct execution *all = mount->executions.entries;
    struct hash_table listed = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < mount->executions.count && count < most; i++) {
        bool is_new;
        hash_add(&listed, by_ino, &all[i].ino, &is_new);
        if (is_new)
            inos[count++] = all[i].ino;
    }
    hash_free(&listed);
    return count;
}

/* --- what other mounts execute --- */

void programs_told(struct mount *mount, const struct fs_attr *attr)
{
    struct ref_note *note = agent_note(mount->agent, attr->ino);
    if (note)
        note->not_executable = !fs_is_executable(attr->mode);
}

/* Other errors are left to the calls that use the file, as for any other file. */
static void checked(struct call *call)
{
    struct fuse_file_info fi = {.flags = call->opens};
    if (call->request.err == ERR_TXTBSY)
        fuse_reply_err(call->req, ETXTBSY);
    else
        shared_open(call->req, call->opened_node, &fi);
    call_end(call);
}

bool programs_open(fuse_req_t req, uint64_t nodeid, const struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    if (!mount->options.guards_programs || (fi->flags & O_ACCMODE) == O_RDONLY ||
        mount->options.judged) /* it asks about every file: judged.c */
        return false;
    const struct ref_note *note = agent_note(mount->agent, place_inode(nodeid));
    if (note && note->not_executable)
        return false;
    struct call *call = call_new(req, FS_OPEN, nodeid);
    call->request.op.mask = W_OK;
    call->opens = fi->flags;
    call->opened_node = nodeid;
    call_run(call, checked);
    return true;
}
