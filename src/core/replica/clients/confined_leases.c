/* SPDX-License-Identifier: MIT
 *
 * confined_leases.c: see confined_leases.h.
 */
#include "core/fs/dir.h"
#include "core/replica/clients/private.h"
#include "core/wire/scopes.h"

#define ACL_NAME "system.posix_acl_access"

static bool has_limits(struct bytes scopes)
{
    return scopes.len && !scopes_only_read_all(scopes);
}

/* --- CS3: terms --- */

static bool any_squashes(struct bytes scopes)
{
    for (struct scope scope; scopes_next(&scopes, &scope);)
        if (scope.root_squash)
            return true;
    return false;
}

static uint64_t terms_of(const struct clients *c, struct bytes scopes)
{
    const struct confined_leases *counts = &c->confined_leases;
    INVARIANT(has_limits(scopes));
    return checksum64(scopes.data, scopes.len,
                      counts->moves + (any_squashes(scopes) ? counts->closings : 0)) |
           1;
}

/* Where replicas answer alone, this one does not execute every change that alters the terms. */
bool confined_leases_allow(struct clients *c, struct session *session, struct bytes scopes)
{
    if (!has_limits(scopes)) {
        session->terms = 0;
        session->outdated = false;
        return !scopes.len || !session->write_back.ahead;
    }
    if (c->lessees.soft || session->write_back.ahead)
        return false;
    const uint64_t terms = terms_of(c, scopes);
    const bool has_leases = session->held_grants.oldest || session->recalled_grants.oldest;
    session->outdated = has_leases && (session->outdated || session->terms != terms);
    session->terms = terms;
    c->confined_leases.any_outdated |= session->outdated;
    return !session->outdated;
}

static bool is_directory(const struct fs_attr *attr)
{
    return (attr->mode & FS_TYPE) == FS_DIR;
}

static bool names_acl(const struct fs_op *op)
{
    return op->name.len == strlen(ACL_NAME) && memcmp(op->name.data, ACL_NAME, op->name.len) == 0;
}

/* A file that is moved or closed is written, which recalls its leases. Of a directory that does not
 * reach what lies below. */
void confined_leases_note_change(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const struct fs_result *result = &call->request.result;
    struct confined_leases *counts = &call->clients->confined_leases;
    INVARIANT(call->change && call->request.err == OK);
    if (op->code == FS_RENAME)
        counts->moves += is_directory(&result->attr) || is_directory(&result->attr2);
    else if (op->code == FS_SETATTR && (op->set & (FS_SET_MODE | FS_SET_UID | FS_SET_GID)))
        counts->closings += is_directory(&result->attr) && result->attr.uid == 0;
    else if (op->code == FS_SETXATTR || op->code == FS_REMOVEXATTR)
        counts->closings += names_acl(op);
    else
        counts->moves +=
            fs_settles(op->code) || (op->code == FS_WRITE && (op->flags & FS_WRITE_CHANGES));
}

/* --- CS1, CS2: objects --- */

bool confined_leases_supply(struct call *call, struct session *session)
{
    if (!call_is_confined(call))
        return true;
    if (call->change) /* it has written this back, before it was confined */
        return call->sequence != 0;
    return !has_limits(call->scopes) ||
           (call->coverage != COVERED_NOT && lease_is_plain_read(&call->request) &&
            confined_leases_allow(call->clients, session, call->scopes));
}

static bool was_found(const struct request *request, uint64_t ino)
{
    const struct fs_result *result = &request->result;
    if (request->op.code == FS_LOOKUP)
        return request->err == OK && result->attr.ino == ino && !name_is_up(request->op.name);
    for (uint32_t i = 0; request->op.code == FS_READDIR && i < result->entry_count; i++)
        if (result->entries[i].attr.ino == ino)
            return !name_is_up(result->entries[i].name);
    return false;
}

static bool is_public(struct call *call, uint64_t ino)
{
    struct inode inode;
    if (paths_read_inode(call, STAMP_MAX, ino, &inode) != OK)
        return false;
    const uint32_t bits = inode_is_dir(&inode) ? 0555 : 0444;
    return !inode.acl_access.len && (inode.mode & bits) == bits;
}

bool confined_leases_cover(struct call *call, uint64_t ino)
{
    if (!has_limits(call->scopes) || call->change)
        return true;
    INVARIANT(call->coverage != COVERED_NOT);
    return (ino == call->request.op.ino || was_found(&call->request, ino)) &&
           (call->coverage == COVERED_FULLY || is_public(call, ino));
}
