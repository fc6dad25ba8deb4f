/* SPDX-License-Identifier: MIT
 *
 * gate.c: see gate.h for the law. Who may send which kind stands in core/wire/kind.c.
 */
#include "node/cell/gate.h"

#include <string.h>

#include "core/fs/snapshots.h"
#include "core/wire/binding.h"
#include "core/wire/scopes.h"

#define OWN_NAMES "system.pactfs." /* of attributes that PactFS makes up: core/fs/quota.h */

struct fs_cred gate_user_cred(uint32_t uid, const struct gate_user *user)
{
    return (struct fs_cred){.uid = uid,
                            .gid = user ? user->gid : uid,
                            .groups = user ? user->groups : NULL,
                            .group_count = user ? user->group_count : 0,
                            .bound = true};
}

static enum message_sender sender_of(const struct gate_peer *peer)
{
    if (peer->role == GATE_STRANGER)
        return SENDER_ANYBODY;
    if (peer->role == GATE_NODE)
        return SENDER_NODE;
    bool trusted = peer->role == GATE_ADMINISTRATOR || (peer->role == GATE_CLIENT && peer->uid < 0);
    return trusted ? SENDER_MACHINE : SENDER_GUEST;
}

/* A3 */
static enum gate_verdict gate_bound(const struct gate_peer *peer, struct message *message)
{
    if ((peer->role != GATE_CLIENT && peer->role != GATE_RESTRICTED) || peer->uid < 0)
        return GATE_PASS;
    const struct fs_cred user = gate_user_cred((uint32_t)peer->uid, peer->user);
    const enum err err = binding_admit(&user, peer->may_cache, message);
    return err == OK ? GATE_PASS : err == ERR_PERM ? GATE_USER : GATE_KIND;
}

static enum gate_verdict gate_operation(const struct gate_peer *peer, struct message *message)
{
    struct fs_op *op = message->kind == MESSAGE_WATCH     ? &message->watch.op
                       : message->kind == MESSAGE_REQUEST ? &message->request.op
                                                          : NULL;
    if (message->kind == MESSAGE_WATCH && op->code != FS_READDIR)
        return GATE_KIND; /* another code might keep the credentials that it claims */
    if (op && (op->code == FS_FORMAT || (op->code == FS_RECLAIM && !op->txn)))
        return GATE_KIND;
    if (op && sender_of(peer) < SENDER_MACHINE)
        op->life = 0;
    return gate_bound(peer, message);
}

/* What a program reads of a file that it has found; whatever else only looks is not for guests:
 * neither what was, nor the lists of it. */
static bool guest_reads(const struct fs_op *op)
{
    if (op->txn || op->ino >= FS_VERSIONS_INO)
        return false;
    switch (op->code) {
    case FS_LOOKUP:
    case FS_GETATTR:
    case FS_ACCESS:
    case FS_READLINK:
    case FS_READ:
    case FS_READDIR:
    case FS_LISTXATTR:
        return true;
    case FS_GETXATTR: /* who uses how much is others' business */
        return op->name.len < sizeof OWN_NAMES - 1 ||
               memcmp(op->name.data, OWN_NAMES, sizeof OWN_NAMES - 1) != 0;
    case FS_SEEK: /* for data, or for a hole */
        return op->flags == 3 || op->flags == 4;
    case FS_OPEN:
        return !(op->mask & 2) && !(op->flags & FS_OPEN_TRUNCATE);
    default:
        return false;
    }
}

/* A7. What it could ask for beside (a lease, a place in a transaction) is taken out, or refused. */
static enum gate_verdict gate_guest(struct message *message)
{
    struct fs_op *op = &message->request.op;
    message->guest = true;
    switch (message->kind) {
    case MESSAGE_OPEN:
        message->open.writes_back = false;
        return GATE_PASS;
    case MESSAGE_RENEW:
        message->renew = (struct message_renew){.sent_ns = message->renew.sent_ns};
        return GATE_PASS;
    case MESSAGE_WHERE:
    case MESSAGE_CLOSE:
    case MESSAGE_CALL:
        return GATE_PASS;
    case MESSAGE_REQUEST:
        message->request.caches = message->request.durable = false;
        message->request.behind = (struct message_behind){0};
        break;
    default:
        return GATE_KIND;
    }
    if (!guest_reads(op))
        return GATE_USER;
    op->cred = (struct fs_cred){.uid = GATE_NOBODY, .gid = GATE_NOBODY, .walks = true};
    op->handle = (struct fs_handle){0}; /* a file that was open to everybody may be closed now */
    op->now = 0;
    return GATE_PASS;
}

/* A8. Hoards, chunk servers and Byzantine replicas know no scopes, so their kinds are missing. */
static enum gate_verdict gate_restricted(const struct gate_peer *peer, struct message *message)
{
    switch (message->kind) {
    case MESSAGE_CALL: /* each request has its least role */
        return GATE_PASS;
    case MESSAGE_REQUEST:
        if (message->request.op.code == FS_WRITE && (message->request.op.flags & FS_WRITE_CHANGES))
            return GATE_USER;
        break;
    case MESSAGE_WHERE:
    case MESSAGE_OPEN:
    case MESSAGE_RENEW:
    case MESSAGE_CLOSE:
    case MESSAGE_HELD:
    case MESSAGE_RECALLED:
    case MESSAGE_CLAIMED:
    case MESSAGE_SYNC:
    case MESSAGE_WATCH:
    case MESSAGE_CLOSES:
    case MESSAGE_EXECUTED:
        break;
    default:
        return GATE_KIND;
    }
    if (!peer->scopes.len)
        return GATE_USER;
    if (!scopes_unlimited(peer->scopes))
        message->scopes = peer->scopes;
    const enum gate_verdict verdict = gate_operation(peer, message);
    if (message->kind == MESSAGE_REQUEST)
        message->request.op.cred.restricted = true;
    return verdict;
}

enum gate_verdict gate_message(const struct gate_peer *peer, struct message *message)
{
    if (sender_of(peer) < message_kind_sender(message->kind))
        return GATE_KIND;
    if (peer->role == GATE_NODE)
        return GATE_PASS;
    message->visit.asker = 0; /* A6 */
    message->scopes = (struct bytes){NULL, 0};
    message->user = (struct fs_cred){0};
    if (peer->role == GATE_RESTRICTED)
        return gate_restricted(peer, message);
    if (peer->role == GATE_GUEST)
        return gate_guest(message);
    return gate_operation(peer, message);
}

bool gate_call(enum gate_role caller, enum gate_role least)
{
    return caller >= least;
}
