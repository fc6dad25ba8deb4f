/* SPDX-License-Identifier: MIT
 *
 * programs.c: see programs.h.
 */
#include "core/client/session/programs.h"

#include "core/client/cache/peek.h"
#include "core/client/remote_private.h"
#include "core/fs/programs.h"
#include "core/wire/features.h"

bool programs_concern(const struct remote *remote, const struct fs_op *op)
{
    return fs_overwrites(op) && remote->options.guards_programs &&
           wire_has(remote->primary_version, WIRE_FEATURE_PROGRAMS);
}

bool programs_need_primary(struct remote *remote, const struct fs_op *op)
{
    struct fs_attr attr;
    return programs_concern(remote, op) && !cache_is_unexecuted(&remote->leases.cache, op->ino) &&
           remote_cached_attr(remote, op->ino, &attr) && fs_is_program(attr.mode, attr.size);
}

void programs_note_reply(struct remote *remote, const struct request *request)
{
    const struct fs_op *op = &request->op;
    if (op->code == FS_MKNOD)
        cache_set_unexecuted(&remote->leases.cache, request->result.attr.ino);
    else if (op->code == FS_WRITE || fs_overwrites(op))
        cache_set_unexecuted(&remote->leases.cache, op->ino);
}

void programs_list(struct remote *remote, uint32_t from, const struct message *question)
{
    uint64_t inos[WIRE_ENTRIES_MAX];
    if (!remote->session || question->session != remote->session)
        return;
    struct message answer = remote_message(remote, MESSAGE_EXECUTED);
    answer.session = remote->session;
    answer.serial = question->serial;
    answer.holds.inos = inos;
    if (remote->options.executes)
        answer.holds.ino_count =
            remote->options.executes(remote->options.ctx, inos, WIRE_ENTRIES_MAX);
    remote_say(remote, from, &answer);
}
