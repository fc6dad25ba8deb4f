/* SPDX-License-Identifier: MIT
 *
 * grantor.c: leases where each replica answers alone. The replica's half is in
 * replica/clients/lessees.c.
 *
 * Replicas do not know of each other's leases, and their states differ. An answer of one beside
 * cached answers of another could show an effect without its cause, or go back in time.
 *
 * Definitions
 *   grantor  the replica that gets the requests, in one epoch: a restart begins another
 *   lasts    the grantor's promise has not ended, and something may be cached under it, here or
 *            in the kernel
 *
 * Invariants
 *   GR1  Replies, promises and recalls count only if they are the grantor's.
 *   GR2  The grantor changes only when its promise does not last, and the cache is emptied then. So
 *        all cached answers are of one replica's current state, which has all that the client has
 *        seen: R8 of remote.h holds for them. A client that changes its replica waits that long.
 *   GR3  A client that has left its grantor, or learnt of a state that it may lack, takes no new
 *        promise from it. A wait for a causality token ends when the old one has.
 *   GR4  What the replica does not answer from the file's objects alone is not answered here: the
 *        state of a change, names in directories that a majority decides, attributes that carry
 *        rules, and inodes that a merge has replaced.
 *   GR5  An operation of an open file is answered here only with the token that the grantor last
 *        told under this lease, or that of a file that was made here. The file keeps that token,
 *        as one does while another descriptor writes.
 *   GR6  A change of a file that is locked here is not written back: the replica must be able to
 *        refuse it when the lock is lost.
 *   GR7  Changes that were answered here go to their grantor, until it has answered nothing for
 *        options.forgets_ns. If two replicas each made some of them, a merge could take them for
 *        the work of two sides.
 */
#include "core/client/cache/grantor.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"
#include "core/replica/open_version.h"

#define STATE_NAME "system.pactfs.state"
#define LEVEL_NAME "user.pactfs.update"
#define UNWRITTEN  ((struct stamp){1, 0}) /* the token of a file before its first write */

static bool applies(const struct remote *remote)
{
    return remote->options.lazy && remote->options.caches;
}

/* --- one replica at a time: GR1 to GR3 --- */

static bool lasts(const struct remote *remote)
{
    return remote->leases.grantor.supplied && remote_now(remote) < remote->leases.until;
}

static void begin(struct remote *remote, uint32_t node)
{
    struct leases *leases = &remote->leases;
    INVARIANT(!lasts(remote) || MUTANT(grantor_left_early)); /* GR2 */
    cache_clear(&leases->cache, remote->order);
    leases->epoch = leases->until = 0;
    leases->grantor = (struct grantor){.node = node};
}

static bool awaits_reply(const struct remote *remote)
{
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (remote->slots[i].phase == SLOT_SENT)
            return true;
    return false;
}

static bool may_switch(struct remote *remote, uint32_t node)
{
    if (lasts(remote) && !MUTANT(grantor_left_early)) {
        remote_wake(remote, remote->leases.until);
        return false;
    }
    if (awaits_reply(remote)) /* it would not count any more */
        return false;
    begin(remote, node);
    return true;
}

/* GR7 */
static bool keeps_changes(const struct remote *remote)
{
    uint64_t since = remote_now(remote);
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        const struct asked *asked = &remote->slots[i].asked;
        if (asked->request && asked->sequence && asked->at_ns < since)
            since = asked->at_ns;
    }
    since = since > remote->replied_ns ? since : remote->replied_ns;
    return remote_now(remote) - since < remote->options.forgets_ns;
}

uint32_t grantor_choose(struct remote *remote, const struct slot *slot, uint32_t node)
{
    uint32_t grantor = remote->leases.grantor.node;
    if (!applies(remote) || !node || node == grantor || (grantor && MUTANT(grantor_cache_kept)))
        return node;
    if (remote_owes(remote) && grantor) {
        if (keeps_changes(remote) && !MUTANT(grantor_changes_scattered))
            return slot->asked.sequence ? grantor : 0;
        slots_unsend(remote, grantor);
    }
    return may_switch(remote, node) ? node : 0;
}

static bool is_other_epoch(const struct remote *remote, const struct message *m)
{
    uint64_t epoch = m->kind == MESSAGE_REPLY     ? m->reply.lease.epoch
                     : m->kind == MESSAGE_RENEWED ? m->terms.lease.epoch
                     : m->kind == MESSAGE_RECALL  ? m->recall.epoch
                                                  : 0;
    return epoch && remote->leases.epoch && epoch != remote->leases.epoch;
}

void grantor_hear(struct remote *remote, uint32_t from, const struct message *message)
{
    struct grantor *grantor = &remote->leases.grantor;
    if (!applies(remote))
        return;
    grantor->stale |= from == grantor->node && is_other_epoch(remote, message);
    if (grantor->stale && !lasts(remote))
        begin(remote, grantor->node);
}

bool grantor_speaks(const struct remote *remote, uint32_t from, const struct message *message)
{
    return !applies(remote) || MUTANT(grantor_anyone_speaks) || MUTANT(grantor_cache_kept) ||
           (from == remote->leases.grantor.node && !is_other_epoch(remote, message));
}

void grantor_dismiss(struct remote *remote, uint32_t from, const struct message *recall)
{
    struct message answer = remote_message(remote, MESSAGE_RECALLED);
    INVARIANT(!grantor_speaks(remote, from, recall)); /* GR2: nothing of it is cached */
    answer.session = recall->session;
    answer.serial = recall->serial;
    answer.recall = recall->recall;
    remote_say(remote, from, &answer);
}

bool grantor_may_promise(const struct remote *remote)
{
    const struct grantor *grantor = &remote->leases.grantor;
    return !applies(remote) || (!grantor->stale && grantor->node == remote->route.way);
}

void grantor_bypassed(struct remote *remote, uint32_t node)
{
    remote->leases.grantor.stale |= applies(remote) && node != remote->leases.grantor.node;
}

bool grantor_lags(const struct remote *remote)
{
    return remote->leases.grantor.stale && lasts(remote);
}

/* --- what is answered here: GR4 to GR6 --- */

static bool is_named(const struct fs_op *op, const char *name)
{
    return op->name.len == strlen(name) && memcmp(op->name.data, name, op->name.len) == 0;
}

/* GR5 */
static bool has_token(const struct remote *remote, const struct fs_op *op)
{
    struct stamp shown = open_version_shown(op),
                 known = cache_token(&remote->leases.cache, op->ino);
    if (shown.time)
        return stamp_compare(shown, known) == 0;
    return known.time || !open_version_applies(op);
}

bool grantor_may_read(const struct remote *remote, const struct fs_op *op)
{
    if (!applies(remote))
        return true;
    return !(op->code == FS_GETXATTR && is_named(op, STATE_NAME)) && has_token(remote, op);
}

bool grantor_may_end(const struct remote *remote, const struct fs_op *op)
{
    return applies(remote) && op->code == FS_READ && !op->txn && answer_is_read(op) &&
           open_version_shown(op).time;
}

/* False also when the cache does not know. */
static bool is_causal(struct remote *remote, uint64_t dir)
{
    struct leases *leases = &remote->leases;
    const struct fs_op ask = {
        .code = FS_GETXATTR, .cred.checked = true, .ino = dir, .name = bytes_from(LEVEL_NAME)};
    struct fs_result result;
    enum err err = leases_apply(leases, &leases->ws, &ask, &result);
    ws_reset(&leases->ws);
    return err == ERR_NODATA;
}

bool grantor_may_change(struct remote *remote, const struct fs_op *op)
{
    if (!applies(remote))
        return true;
    switch (op->code) {
    case FS_WRITE:
    case FS_SETATTR:
        return has_token(remote, op) && !agent_locks_rest(remote, op);
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_UNLINK:
    case FS_RMDIR:
        return !op->flags && !agent_locks_rest(remote, op) && is_causal(remote, op->ino);
    case FS_RENAME:
        return !(op->flags & ~(uint32_t)FS_RENAME_NOREPLACE) && !agent_locks_rest(remote, op) &&
               is_causal(remote, op->ino) && is_causal(remote, op->ino2);
    case FS_LINK:
        return !op->flags && !agent_locks_rest(remote, op) && is_causal(remote, op->ino2);
    default:
        return false;
    }
}

void grantor_answered(struct remote *remote, struct request *request, uint64_t made)
{
    struct cache *cache = &remote->leases.cache;
    const struct fs_op *op = &request->op;
    if (!applies(remote) || request->err != OK)
        return;
    if (made)
        cache_set_token(cache, made, UNWRITTEN);
    struct stamp token = open_version_routes(op) ? cache_token(cache, op->ino) : STAMP_ZERO;
    if (token.time)
        request->result.version = (struct open_version){op->ino, token};
}

void grantor_supplied(struct remote *remote, const struct slot *slot, bool whole)
{
    const struct request *request = slot->asked.request;
    const struct fs_op *op = &request->op;
    if (!applies(remote))
        return;
    remote->leases.grantor.supplied = true;
    if (slot->asked.sequence || request->err != OK)
        return;
    if (op->code == FS_MKNOD && whole)
        cache_set_token(&remote->leases.cache, request->result.attr.ino, UNWRITTEN);
    if (!open_version_routes(op))
        return;
    const struct open_version told = request->result.version;
    if (whole && told.ino == op->ino)
        cache_set_token(&remote->leases.cache, op->ino, told.token);
    else if (!slot->read)
        cache_set_token(&remote->leases.cache, op->ino, STAMP_ZERO);
}
