/* SPDX-License-Identifier: MIT
 *
 * note.c: the traces that an operation leaves.
 */
#include "core/replica/reconcile/private.h"

struct noting {
    struct workspace *ws;
    struct trace trace; /* of the change, nothing else */
    bool versions;      /* for the rules of versions.h */
};

static void note(const struct noting *n, uint64_t ino, uint64_t part)
{
    trace_put(n->ws, ino, part, &n->trace);
}

/* `left`: 0, it was made there; MOVED: it was somewhere before. */
static void note_place(const struct noting *n, const struct link *link, enum trace_left left)
{
    struct trace trace = n->trace;
    trace.left = left;
    trace.dir = link->dir;
    trace.name = link->name;
    trace_put(n->ws, link->ino, TRACE_PLACE, &trace);
}

static void note_removed(const struct noting *n, const struct link *link,
                         const struct fs_attr *attr)
{
    struct trace trace = n->trace;
    trace.ino = link->ino;
    trace.dir = link->dir;
    trace.name = link->name;
    trace.left = LEFT_REMOVED;
    trace_put(n->ws, link->dir, trace_name(&link->name, link->ino), &trace);
    if (attr->nlink == 0)
        trace_put(n->ws, link->ino, TRACE_GONE, &trace);
}

/* A file in another one's place is that one, with new contents: so programs save files. */
static void note_successor(const struct noting *n, const struct fs_result *result)
{
    struct trace trace = n->trace;
    if (result->attr2.nlink > 0 || (result->attr.mode ^ result->attr2.mode) & FS_TYPE)
        return;
    trace.ino = result->attr.ino;
    trace.left = LEFT_REMOVED;
    trace_put(n->ws, result->attr2.ino, TRACE_ALIAS, &trace);
}

static void note_moved(const struct noting *n, const struct fs_op *op,
                       const struct fs_result *result)
{
    struct link to = {op->ino2, op->name2, result->attr.ino};
    struct link from = {op->ino, op->name, result->attr2.ino};
    struct trace trace = n->trace;
    if (result->attr.ino == result->attr2.ino ||
        (op->ino == op->ino2 && to.name.len == from.name.len &&
         !memcmp(to.name.data, from.name.data, to.name.len)))
        return;
    trace.ino = to.ino;
    trace.dir = to.dir;
    trace.name = to.name;
    trace.left = LEFT_MOVED;
    trace_put(n->ws, op->ino, trace_name(&op->name, to.ino), &trace);
    note_place(n, &to, LEFT_MOVED);
    struct trace origin = n->trace;
    origin.dir = from.dir;
    origin.name = from.name;
    origin.ino = trace_name(&to.name, to.dir);
    origin.fate = from.ino && !makes_backup(op); /* moves.c */
    if (n->versions)
        trace_put(n->ws, to.ino, TRACE_FROM | origin.when.node, &origin);
    if (op->flags & FS_RENAME_EXCHANGE) {
        trace.ino = from.ino;
        trace.dir = from.dir;
        trace.name = from.name;
        trace_put(n->ws, op->ino2, trace_name(&op->name2, from.ino), &trace);
        note_place(n, &from, LEFT_MOVED);
    } else if (from.ino) {
        note_removed(n, &(struct link){to.dir, to.name, from.ino}, &result->attr2);
        if (!n->versions || !makes_backup(op))
            note_successor(n, result);
    }
}

static void note_attributes(const struct noting *n, const struct fs_op *op)
{
    if (op->set & FS_SET_SIZE)
        note(n, op->ino, TRACE_CONTENTS);
    if (op->set & FS_SET_UID)
        note(n, op->ino, TRACE_OWNER);
    if (op->set & FS_SET_GID)
        note(n, op->ino, TRACE_GROUP);
    if (op->set & (FS_SET_UID | FS_SET_GID | FS_SET_MODE))
        note(n, op->ino, TRACE_RIGHTS);
}

static void note_attribute(const struct noting *n, const struct fs_op *op)
{
    if (op->name.len > 7 && !memcmp(op->name.data, "system.", 7))
        note(n, op->ino, TRACE_RIGHTS);
    else
        note(n, op->ino, trace_attribute(&op->name));
}

void apart_note(const struct apart *apart, struct stamp when, const struct fs_op *op,
                const struct fs_result *result)
{
    struct noting n = {
        apart->ws, {.when = when, .order = apart->order, .other = apart->cause}, !is_legacy(apart)};
    switch (op->code) {
    case FS_WRITE:
        if (op->life && (op->flags & FS_WRITE_APPEND))
            note(&n, op->ino, TRACE_APPENDER | op->life);
        note(&n, op->ino,
             n.versions && (op->flags & FS_WRITE_APPEND) ? TRACE_APPENDED : TRACE_CONTENTS);
        break;
    case FS_FALLOCATE:
        note(&n, op->ino, TRACE_CONTENTS);
        break;
    case FS_OPEN:
        if (op->flags & FS_OPEN_TRUNCATE)
            note(&n, op->ino, TRACE_CONTENTS);
        break;
    case FS_COPY:
        note(&n, op->ino2, TRACE_CONTENTS);
        break;
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
        note_place(&n, &(struct link){op->ino, op->name, result->attr.ino}, 0);
        if (n.versions)
            note(&n, result->attr.ino, TRACE_BORN);
        break;
    case FS_LINK:
        note_place(&n, &(struct link){op->ino2, op->name2, op->ino}, LEFT_MOVED);
        if (n.versions)
            note(&n, op->ino, trace_linked(&op->name2, op->ino2));
        break;
    case FS_UNLINK:
    case FS_RMDIR:
        note_removed(&n, &(struct link){op->ino, op->name, result->attr.ino}, &result->attr);
        break;
    case FS_RENAME:
        note_moved(&n, op, result);
        break;
    case FS_SETATTR:
        note_attributes(&n, op);
        break;
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        note_attribute(&n, op);
        break;
    default:
        break;
    }
}
