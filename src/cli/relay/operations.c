/* SPDX-License-Identifier: MIT
 *
 * operations.c: see operations.h.
 */
#include "cli/relay/operations.h"

#include <sys/stat.h>
#include <unistd.h>

#include "core/fs/closed.h"
#include "core/fs/snapshots.h"
#include "core/wire/listings.h"

#define INODES ((struct hash_shape){sizeof(uint64_t), sizeof(uint64_t)})

/* RO1 */
static enum err run(struct relay_user *user, const struct fs_op *op, uint8_t *into)
{
    struct request *request = errand_request(user->errand);
    request->op = *op;
    request->op.cred = user->cred;
    request->op.cred.bound =
        op->code != FS_BEGIN && op->code != FS_ROLLBACK && op->code != FS_COMMIT;
    request->op.handle = (struct fs_handle){0};
    request->op.new_ino = 0;
    request->op.now = 0;
    request->op.life = 0;
    request->into = into;
    return errand_do(user->errand);
}

/* --- RO2 --- */

static void admit(struct relay_user *user, uint64_t ino)
{
    hash_add(&user->admitted, INODES, &ino, NULL);
}

/* In the state that the transaction sees; without one, now. */
static bool owns(struct relay_user *user, uint64_t ino, uint64_t txn)
{
    return ino < FS_VERSIONS_INO &&
           run(user, &(struct fs_op){.code = FS_GETATTR, .ino = ino, .txn = txn}, NULL) == OK &&
           errand_result(user->errand)->attr.uid == user->cred.uid;
}

static bool is_admitted(struct relay_user *user, uint64_t ino)
{
    if (hash_find(&user->admitted, INODES, &ino))
        return true;
    if (!owns(user, ino, 0))
        return false;
    admit(user, ino);
    return true;
}

/* The user's removed files, and the inodes that an admitted file has replaced. */
static void admit_listed(struct relay_user *user, const struct fs_op *op,
                         const struct fs_result *result)
{
    if (op->code != FS_READDIR || (op->ino != FS_TRASH_INO && op->ino != FS_VERSIONS_INO))
        return;
    if (op->ino == FS_VERSIONS_INO)
        admit(user, result->attr.ino);
    for (const struct fs_entry *one = result->entries; one < result->entries + result->entry_count;
         one++)
        admit(user, op->ino == FS_TRASH_INO ? trash_entry_decode(one).attr.ino
                                            : version_entry_decode(one).attr.ino);
}

/* --- RO3 --- */

static bool is_about_snapshots(const struct fs_op *op)
{
    if (op->ino != FS_SNAPSHOTS_INO)
        return op->code == FS_GETATTR && op->ino == FS_ROOT_INO; /* is a snapshot readable? */
    return !op->txn && (op->code == FS_LOOKUP || op->code == FS_GETATTR || op->code == FS_READDIR ||
                        op->code == FS_MKDIR || op->code == FS_RMDIR);
}

/* Of a file that comes back. Its mode alone could admit more users than it did. */
static bool is_about_acl(struct relay_user *user, const struct fs_op *op)
{
    const struct bytes acl = bytes_from("system.posix_acl_access");
    return op->txn && op->name.len == acl.len && memcmp(op->name.data, acl.data, acl.len) == 0 &&
           (op->code != FS_GETXATTR || is_admitted(user, op->ino)) && owns(user, op->ino, op->txn);
}

static bool is_about_files(struct relay_user *user, const struct fs_op *op)
{
    const uint32_t settable =
        FS_SET_SIZE | FS_SET_MTIME_NOW | FS_SET_CLOSED | FS_SET_GID | FS_SET_MODE;
    switch (op->code) {
    case FS_READDIR:
        if (op->ino == FS_VERSIONS_INO)
            return !op->txn && is_admitted(user, op->ino2);
        return !op->txn && (op->ino < FS_VERSIONS_INO || op->ino == FS_TRASH_INO);
    case FS_LOOKUP:
        return !op->txn && op->ino < FS_VERSIONS_INO;
    case FS_BEGIN:
    case FS_COMMIT:
    case FS_ROLLBACK:
        return op->txn != 0;
    case FS_OPEN:
    case FS_READ:
    case FS_SEEK:
        return op->txn && op->length <= FS_IO_MAX && is_admitted(user, op->ino) &&
               owns(user, op->ino, op->txn);
    case FS_MKNOD:
        return op->txn && S_ISREG(op->mode);
    case FS_WRITE:
        return op->txn != 0;
    case FS_SETATTR: /* the file continues the versions of `ino2` */
        return op->txn && !(op->set & ~settable) && (!op->ino2 || is_admitted(user, op->ino2));
    case FS_GETXATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        return is_about_acl(user, op);
    default:
        return false;
    }
}

static bool changes(const struct fs_op *op)
{
    return op->code == FS_MKDIR || op->code == FS_RMDIR || op->code == FS_MKNOD ||
           op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_SETXATTR ||
           op->code == FS_REMOVEXATTR;
}

static bool has_known_flags(const struct fs_op *op)
{
    if (op->code == FS_SEEK)
        return op->flags == SEEK_DATA || op->flags == SEEK_HOLE;
    return !op->flags || (op->code == FS_BEGIN && op->flags == FS_BEGIN_AT);
}

/* PBFT replicas do not check the directories above an inode, and keep no versions. */
static enum err check(struct relay_user *user, const struct fs_op *op)
{
    if (!has_known_flags(op))
        return ERR_PERM;
    if (changes(op) && !user->may_change)
        return ERR_READ_ONLY;
    if (is_about_snapshots(op))
        return OK;
    if (contract_traits(errand_contract(user->errand))->byzantine)
        return ERR_NOTSUP;
    return is_about_files(user, op) ? OK : ERR_ACCES;
}

struct message relay_operate(struct relay_user *user, const struct fs_op *asked)
{
    static uint8_t data[FS_IO_MAX];
    struct message reply = {.kind = MESSAGE_REPLY, .err = check(user, asked)};
    if (reply.err == OK)
        reply.err = run(user, asked, asked->code == FS_READ ? data : NULL);
    if (reply.err != OK)
        return reply;
    reply.reply.result = *errand_result(user->errand);
    if (asked->code == FS_READ)
        reply.payload = (struct bytes){data, reply.reply.result.length};
    admit_listed(user, asked, &reply.reply.result);
    return reply;
}
