/* SPDX-License-Identifier: MIT
 *
 * gate.c: see gate.h for the law. Who may send which kind stands in core/wire/kind.c.
 */
#include "node/cell/gate.h"

#include <string.h>

#include "core/fs/snapshots.h"
#include "core/wire/scopes.h"

#define OWN_NAMES "system.pactfs." /* of attributes that PactFS makes up: core/fs/quota.h */

static bool lists(const struct gate_user *user, uint32_t gid)
{
    for (uint32_t i = 0; i < user->group_count; i++)
        if (user->groups[i] == gid)
            return true;
    return false;
}

/* A3. It may choose the group of new files, as newgrp does. It can leave out no group, because a
 * mode or an ACL may give a group less than others. */
static void as_the_user(const struct gate_peer *peer, struct fs_cred *cred)
{
    const struct gate_user *user = peer->user;
    const uint32_t primary = user ? user->gid : (uint32_t)peer->uid;
    const bool chooses =
        user && cred->uid == peer->uid && lists(user, cred->gid) && lists(user, primary);
    *cred = (struct fs_cred){.uid = (uint32_t)peer->uid,
                             .gid = chooses ? cred->gid : primary,
                             .groups = user ? user->groups : NULL,
                             .group_count = user ? user->group_count : 0};
}

/* A3: nothing that only a trusted kernel may say about times and set-id bits. */
static bool own_powers(const struct fs_op *op)
{
    if (op->code == FS_SETATTR && (op->set & (FS_SET_CTIME | FS_SET_BTIME)))
        return false;
    return !(op->code == FS_WRITE && (op->flags & (FS_WRITE_CACHED | FS_WRITE_CHANGES)));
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

static enum gate_verdict gate_request_op(const struct gate_peer *peer, struct fs_op *op)
{
    if (op->code == FS_FORMAT || (op->code == FS_RECLAIM && !op->txn))
        return GATE_KIND;
    if (sender_of(peer) < SENDER_MACHINE)
        op->life = 0;
    if ((peer->role != GATE_CLIENT && peer->role != GATE_RESTRICTED) || peer->uid < 0)
        return GATE_PASS; /* a number for a new inode is the session's own: serve.c sees to it */
    if (op->new_ino != 0)
        return GATE_KIND;
    if (op->code == FS_BEGIN || op->code == FS_ROLLBACK || fs_settles(op->code))
        return GATE_PASS; /* nobody's: what was done in between was looked at */
    if (!own_powers(op))
        return GATE_USER;
    as_the_user(peer, &op->cred);
    op->cred.bound = true;
    op->now = 0;
    return GATE_PASS;
}

static enum gate_verdict gate_operation(const struct gate_peer *peer, struct message *message)
{
    if (message->kind == MESSAGE_WATCH) /* another code might keep the credentials that it claims */
        return message->watch.op.code == FS_READDIR ? gate_request_op(peer, &message->watch.op)
                                                    : GATE_KIND;
    return message->kind == MESSAGE_REQUEST ? gate_request_op(peer, &message->request.op)
                                            : GATE_PASS;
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
    static const struct gate_peer nobody = {.role = GATE_GUEST, .uid = GATE_NOBODY};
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
    as_the_user(&nobody, &op->cred);
    op->cred.walks = true;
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
