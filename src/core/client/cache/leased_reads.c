/* SPDX-License-Identifier: MIT
 *
 * leased_reads.c: under a lease on a file the client knows its current version, and so can read it
 * without the primary. The backup's half is replica/clients/backup_reads.c.
 *
 * Definitions
 *   header   the start of a file, up to a page, as write-back last wrote it over older data.
 *            Databases rewrite theirs with each commit, and read it before the next.
 *
 * Invariants
 *   LR1  A read avoids the primary only if, at some moment after it began, the lease lasted and the
 *        inode was cached and not in doubt (E1, E2 of leases.c).
 *   LR2  It goes to a backup only if the file has no unsent change, and its version is not newer
 *        than the last record that this client has seen. The state at that record then has the
 *        current version. The request names the record, and the backup answers from that state or
 *        not at all.
 *   LR3  After a refusal, a timeout or a lost connection, reads go to the primary for a while.
 *   LR4  A header is cached only under an exclusive lease. It goes with the cached inode, and with
 *        any change that may alter its bytes.
 */
#include "core/client/cache/leased_reads.h"

#include <string.h>
#include <sys/stat.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"
#include "core/fs/snapshots.h"
#include "core/fs/version.h"
#include "core/replica/open_version.h"

/* With an heir, the machine's own copy answers. */
static bool applies(const struct remote *remote)
{
    return remote->options.leased_reads && !remote->write_back.heir.ready;
}

static bool is_plain_read(const struct fs_op *op)
{
    struct stamp token = open_version_shown(op); /* it may lead to another inode */
    return op->code == FS_READ && !op->flags && !op->txn && op->cred.checked &&
           op->ino < FS_VERSIONS_INO && (!token.time || token.time == OPEN_VERSION_BY_NAME.time);
}

static bool was_seen(void *ctx, const struct object_key *key, struct stamp stamp)
{
    const struct remote *remote = ctx;
    (void)key;
    return stamp_compare(stamp, remote->seen) <= 0;
}

/* LR1. False: the current version of this regular file is not known. */
static bool current_attributes(struct remote *remote, uint64_t ino, struct fs_attr *attr)
{
    struct leases *leases = &remote->leases;
    const struct fs_op op = {.code = FS_GETATTR, .ino = ino, .cred = {.checked = true}};
    struct fs_result result = {0};
    if (!remote_is_promised(remote) || leases->unsure || leases->stray_count)
        return false;
    bool known = leases_apply(leases, &leases->ws, &op, &result) == OK &&
                 ws_each_read(&leases->ws, was_seen, remote); /* LR2 */
    ws_reset(&leases->ws);
    *attr = result.attr;
    return known && S_ISREG(attr->mode);
}

static void use_lease(struct remote *remote, struct request *request)
{
    uint64_t now = remote_now(remote), until = remote->leases.until;
    request->keep_ns = now < until ? until - now : 0;
    remote->leases.used_ns = now;
    leases_wake(remote);
}

/* --- answered here --- */

bool leased_read_answer(struct remote *remote, struct request *request)
{
    const struct fs_op *op = &request->op;
    const struct cache *cache = &remote->leases.cache;
    struct fs_attr attr;
    if (!is_plain_read(op) || !applies(remote) || !cache_is_ours(cache, op->ino) ||
        !current_attributes(remote, op->ino, &attr))
        return false;
    uint64_t left = op->offset < attr.size ? attr.size - op->offset : 0;
    uint64_t length = op->length < left ? op->length : left;
    struct bytes header = cache_header(cache, op->ino);
    INVARIANT(header.len <= attr.size || MUTANT(header_outdated)); /* LR4 */
    if (length && op->offset + length > header.len)
        return false;
    if (length)
        memcpy(request->into, header.data + op->offset, length);
    request->err = OK;
    request->result = (struct fs_result){.attr = attr, .length = length};
    remote->leases.answered++;
    use_lease(remote, request);
    return true;
}

/* LR4. A file that is written once, as by tar, costs no memory. */
void leased_read_note_change(struct remote *remote, const struct fs_op *op)
{
    struct cache *cache = &remote->leases.cache;
    bool resizes = op->code == FS_SETATTR && (op->set & FS_SET_SIZE);
    bool overwrites = op->code == FS_WRITE && !(op->flags & FS_WRITE_APPEND);
    struct fs_attr attr;
    if (!resizes && !overwrites)
        return;
    size_t cached = cache_header(cache, op->ino).len;
    if (cached && MUTANT(header_outdated))
        return;
    if (cached && (resizes || op->offset < cached))
        cache_set_header(cache, op->ino, (struct bytes){NULL, 0});
    if (resizes || op->offset != 0 || !applies(remote) ||
        !current_attributes(remote, op->ino, &attr) || attr.size == 0)
        return;
    size_t len = op->value.len < PAGE_BYTES ? op->value.len : PAGE_BYTES;
    cache_set_header(cache, op->ino, (struct bytes){op->value.data, len});
}

/* --- answered by the backup on this machine --- */

static bool has_backup(const struct remote *remote)
{
    const struct route *route = &remote->route;
    uint32_t near = remote->options.near;
    return remote->options.backup_reads && near && near != route->view.primary &&
           view_has(&route->view, near) && remote_now(remote) >= route->near_ns; /* LR3 */
}

bool leased_read_allowed(struct remote *remote, const struct fs_op *op)
{
    struct fs_attr attr;
    return is_plain_read(op) && applies(remote) && has_backup(remote) &&
           (!cache_is_ahead(&remote->leases.cache, op->ino) || MUTANT(leased_read_overtakes)) &&
           current_attributes(remote, op->ino, &attr);
}

uint32_t leased_read_backup(const struct remote *remote, const struct slot *slot)
{
    INVARIANT(!slot_is_leased(slot) || slot->read);
    return slot->route == SLOT_TO_LEASED_BACKUP && has_backup(remote) ? remote->options.near : 0;
}

void leased_read_answered(struct remote *remote, const struct slot *slot)
{
    struct request *request = slot->asked.request;
    const struct fs_attr *read = &request->result.attr;
    struct fs_attr attr;
    if (slot_is_leased(slot) && request->err == OK && !request->keep_ns &&
        !cache_is_ahead(&remote->leases.cache, read->ino) &&
        current_attributes(remote, read->ino, &attr) &&
        fs_version_tag(&attr) == fs_version_tag(read) && fs_same_contents(&attr, read))
        use_lease(remote, request);
}
