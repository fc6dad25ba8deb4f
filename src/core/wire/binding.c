/* SPDX-License-Identifier: MIT
 *
 * binding.c: see binding.h.
 */
#include "core/wire/binding.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/mutants_bound.h"
#include "core/fs/batch.h"

static size_t groups_size(const struct fs_cred *user)
{
    return sizeof *user->groups * user->group_count;
}

uint64_t binding_digest(const struct fs_cred *user)
{
    uint64_t sum = (uint64_t)user->uid << 32 | user->gid;
    for (uint32_t i = 0; i <= user->group_count; i++) {
        uint8_t text[4] = {0};
        struct cursor cur = cursor_over(text, sizeof text);
        put_u32(&cur, i < user->group_count ? user->groups[i] : user->group_count);
        sum = checksum64(text, sizeof text, sum);
    }
    return sum | 1;
}

struct fs_cred binding_copy(const struct fs_cred *user)
{
    struct fs_cred copy = *user;
    const size_t size = groups_size(user);
    copy.groups = size ? memcpy(allocated(malloc(size)), user->groups, size) : NULL;
    return copy;
}

void binding_free(struct fs_cred *user)
{
    free((void *)(uintptr_t)user->groups);
    *user = (struct fs_cred){0};
}

static bool lists(const struct fs_cred *user, uint32_t gid)
{
    for (uint32_t i = 0; i < user->group_count; i++)
        if (user->groups[i] == gid)
            return true;
    return false;
}

/* The primary group must not get lost either: a mode or an ACL may give it less than others. */
void binding_apply(const struct fs_cred *user, struct fs_cred *cred)
{
    const bool chooses = cred->uid == user->uid && lists(user, cred->gid) && lists(user, user->gid);
    *cred = (struct fs_cred){.uid = user->uid,
                             .gid = chooses ? cred->gid : user->gid,
                             .groups = user->groups,
                             .group_count = user->group_count,
                             .bound = user->bound,
                             .restricted = cred->restricted};
}

bool binding_permits(const struct fs_op *op)
{
    if (op->code == FS_SETATTR && (op->set & (FS_SET_CTIME | FS_SET_BTIME)))
        return false;
    return !(op->code == FS_WRITE && (op->flags & (FS_WRITE_CACHED | FS_WRITE_CHANGES)));
}

/* These belong to no user: what was done in between has been checked. */
static bool frames_transaction(const struct fs_op *op)
{
    return op->code == FS_BEGIN || op->code == FS_ROLLBACK || fs_settles(op->code);
}

static enum err admit_operation(const struct fs_cred *user, bool written_back, struct fs_op *op)
{
    op->life = 0;
    if (written_back ? !fs_may_be_written_back(op) : op->new_ino != 0)
        return ERR_INVAL;
    if (!written_back && op->code != FS_BEGIN) /* its time only orders transactions */
        op->now = 0;
    if (frames_transaction(op))
        return OK;
    if (!binding_permits(op))
        return ERR_PERM;
    [[maybe_unused]] const struct fs_cred claimed = op->cred; /* for the mutants */
    binding_apply(user, &op->cred);
    if (MUTANT(bound_group_believed))
        op->cred.gid = claimed.gid;
    op->cred.checked = MUTANT(bound_check_believed) && claimed.checked;
    return OK;
}

enum err binding_admit(const struct fs_cred *user, bool may_cache, struct message *message)
{
    INVARIANT(user->bound);
    message->user = *user;
    if (message->kind == MESSAGE_WATCH)
        return admit_operation(user, false, &message->watch.op);
    if (message->kind != MESSAGE_REQUEST)
        return OK;
    struct message_request *request = &message->request;
    if (!may_cache)
        request->user_digest = 0;
    if (!may_cache && request->behind.sequence)
        return ERR_INVAL;
    return admit_operation(user, request->behind.sequence != 0, &request->op);
}
