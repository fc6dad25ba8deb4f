/* SPDX-License-Identifier: MIT
 *
 * syncs.c: who wants what was changed to be on the disks.
 *
 * Law
 *   W1  A sync ends when all changes that were asked for before it have been answered and, with
 *       options.synced, all that had been answered when it was asked for is on the disks.
 *   W2  When what was answered, and not synced, may be lost, each open file's next sync says so,
 *       unless unstable.c makes it again.
 *   W3  A sync that has waited for options.patience_ns without progress ends with IO. The changes
 *       are still under way, and later syncs wait for them, too. But see unstable_outwaits.
 *   W4  The exception to W1: a file's sync does not wait for a change of other files that has not
 *       returned to its program. That may be waiting for a chunk, or for a silent client.
 *   W5  The end of a transaction is on the disks when it is answered (M1 of durability.c), so no
 *       lapse loses it. It syncs no earlier change, because it may have written nothing.
 *   W6  The changes that the journal has from the last boot come before every sync, also while it
 *       is not known which of them are sent (journal/reboot.c).
 */
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/client/remote_private.h"

/* A program that writes and syncs, or replaces files safely, does so after the same number of
 * changes each time. The last of them may as well wait for the disks: the sync that follows has
 * nothing to ask for then. A wrong guess costs a sync, so the number must have repeated. */
static bool is_last_before_sync(struct remote *remote, const struct request *request)
{
    return !answer_is_read(&request->op) && ++remote->since_sync == remote->usual;
}

bool syncs_wait(struct remote *remote, const struct request *request)
{
    bool waits = remote->options.synced || remote->write_back.able ||
                 remote->options.sync != SYNC_ALWAYS; /* AQ1 of acquired.c, between sessions too */
    const bool required = unstable_asked(remote, request);
    return waits && (request->durable || is_last_before_sync(remote, request) || required);
}

/* W4. `file` 0: the sync is of the whole volume. */
static bool covers(const struct remote *remote, uint64_t file, const struct asked *change)
{
    const struct fs_op *op = &change->request->op;
    return change->sequence || !file || op->txn || file == op->ino || file == op->ino2 ||
           remote->options.lazy; /* an open file may have moved to another inode */
}

/* The order of the oldest change that the file's sync covers and that is not answered;
 * UINT64_MAX: there is none. */
static uint64_t oldest_change(const struct remote *remote, uint64_t file)
{
    uint64_t oldest = UINT64_MAX;
    if (reboot_is_pending(remote) && !remote->given_up)
        return 0; /* W6 */
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        const struct slot *slot = &remote->slots[i];
        if (slot_is_busy(slot) && !slot->read && slot->asked.order < oldest &&
            covers(remote, file, &slot->asked))
            oldest = slot->asked.order;
    }
    for (uint32_t i = 0; i < remote->waiting_count; i++) {
        const struct asked *asked =
            &remote->waiting[(remote->waiting_first + i) % remote->waiting_room];
        if (asked->order < oldest && !answer_is_read(&asked->request->op) &&
            covers(remote, file, asked))
            oldest = asked->order;
    }
    return oldest;
}

/* All changes before it have been answered. True: that is all; false: the disks are waited for, by
 * a question whose answer rests on everything. */
static bool end_sync(struct remote *remote, struct request *request)
{
    bool acquires = remote->options.sync != SYNC_ALWAYS; /* AQ1 of acquired.c */
    request->err = remote->given_up ? remote->given_up : write_back_error(remote, request);
    if (request->err != OK ||
        (!acquires && (!remote->options.synced || remote->changes == remote->synced)))
        return true;
    request->op = (struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO, .cred = {.checked = true}};
    request->durable = true;
    slots_ask(remote, request, 0, NULL);
    return false;
}

void syncs_note(struct remote *remote, const struct slot *slot)
{
    const bool durable = slot->asked.durable;
    if (!remote->options.synced || slot->asked.request->err != OK ||
        unstable_is_own(remote, slot->asked.request) ||
        fs_settles(slot->asked.request->op.code)) /* W5 */
        return;
    if (!slot->read && (!durable || slot->identity.inherited))
        remote->changes++;
    if (slot->read && durable) /* a sync */
        slot->asked.request->err = write_back_error(remote, slot->asked.request);
    if (durable && slot->asked.covers > remote->synced) {
        INVARIANT(slot->asked.covers <= remote->changes);
        remote->synced = slot->asked.covers;
    }
    unstable_answered(remote, slot);
}

bool syncs_begin(struct executor *executor, struct request *request)
{
    struct remote *remote = (struct remote *)(void *)executor;
    if (remote->given_up)
        return end_sync(remote, request);
    if (remote->since_sync > 0) {
        bool regular = !remote->before_sync || remote->since_sync == remote->before_sync;
        remote->usual = regular ? remote->since_sync : 0;
        remote->before_sync = remote->since_sync;
    }
    remote->write_back.synced_ns = remote_now(remote);
    remote->since_sync = 0;
    request->err = OK;
    if ((!remote->busy && !reboot_is_pending(remote)) ||
        oldest_change(remote, request->target.ino) == UINT64_MAX)
        return end_sync(remote, request);
    remote->syncs =
        grow(remote->syncs, remote->sync_count, &remote->sync_room, sizeof *remote->syncs);
    remote->syncs[remote->sync_count++] =
        (struct asked){.request = request, .order = ++remote->order, .at_ns = remote_now(remote)};
    write_back_hurry(remote);
    return false;
}

static struct request *take(struct remote *remote, uint32_t i)
{
    struct asked *sync = &remote->syncs[i];
    struct request *request = sync->request;
    remote->sync_count--;
    memmove(sync, sync + 1, sizeof *sync * (remote->sync_count - i));
    return request;
}

/* The place of the first that waits for no change; sync_count: none. Only W4 lets one overtake. */
static uint32_t first_ready(const struct remote *remote)
{
    /* Every sync covers the changes that one of an unknown file covers. */
    const uint64_t barrier = remote->sync_count ? oldest_change(remote, UINT64_MAX) : 0;
    for (uint32_t i = 0; i < remote->sync_count && remote->syncs[i].order < barrier; i++)
        if (remote->syncs[i].order < oldest_change(remote, remote->syncs[i].request->target.ino))
            return i;
    return remote->sync_count;
}

/* `done` may ask for more, and end others. */
void syncs_end(struct remote *remote)
{
    for (uint32_t i = first_ready(remote); i < remote->sync_count; i = first_ready(remote)) {
        struct request *request = take(remote, i);
        if (end_sync(remote, request))
            request->done(request);
    }
}

/* W3 */
void syncs_tick(struct remote *remote, uint64_t now)
{
    uint64_t patience = remote->options.patience_ns;
    if (remote->drain.moved_ns && now - remote->drain.moved_ns < patience)
        return;
    for (uint32_t i = 0; patience && i < remote->sync_count;) {
        const struct asked *sync = &remote->syncs[i];
        if (sync->at_ns + patience > now || unstable_outwaits(remote, sync->request)) {
            i++;
            continue;
        }
        struct request *request = take(remote, i);
        request->err = ERR_IO;
        request->done(request);
        i = 0;
    }
}
