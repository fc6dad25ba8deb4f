/* SPDX-License-Identifier: MIT
 *
 * change.c: what an operation has changed, and its form as bytes: see log.h.
 */
#include "core/base/assert.h"
#include "core/fs/acl.h"
#include "core/fs/inode.h"
#include "core/replica/reconcile/log.h"

#define CHANGE_FORM     1u
#define CHANGE_VERSIONS 2u /* the form with apart_versions, which release 0.2 refuses */
#define CHANGE_REVISED  3u /* the same with revised, which release 0.3 refuses */
#define CHANGE_FIXED    256u
#define GROUPS_MOST     1024u
#define PIECES_MOST     65536u

/* --- what it was --- */

static struct apart_rights rights_of(const struct fs_attr *attr)
{
    return (struct apart_rights){attr->mode, attr->uid, attr->gid};
}

/* As the inode was before. */
static void take_before(struct workspace *ws, struct apart_change *out)
{
    struct object_version version;
    struct inode inode;
    if (!ws_supplied(ws, key_inode(out->op.ino), &version) || !version.present ||
        inode_decode(&ws->arena, out->op.ino, version.value, &inode) != OK)
        return;
    /* ..._access, not ..._default */
    bool access = out->op.name.len && out->op.name.data[out->op.name.len - 1] == 's';
    out->before = (struct apart_rights){inode.mode, inode.uid, inode.gid};
    out->acl = access ? inode.acl_access : inode.acl_default;
}

static bool contents_of(struct apart_change *out, uint64_t ino, const struct fs_attr *attr)
{
    const struct fs_op op = out->op;
    out->nameless = attr->nlink == 0;
    out->op = (struct fs_op){
        .code = FS_WRITE, .cred = op.cred, .now = op.now, .ino = ino, .length = UINT64_MAX};
    if (op.code != FS_WRITE)
        return true;
    bool appends = op.flags & FS_WRITE_APPEND;
    out->op.flags = appends ? FS_WRITE_APPEND : 0;
    out->op.offset = appends ? attr->size - op.value.len : op.offset;
    out->op.length = op.value.len;
    return op.value.len > 0;
}

/* The first name of a file that had none is its making. */
static void link_of(struct apart_change *out, const struct fs_attr *attr)
{
    const struct fs_op op = out->op;
    out->subject = op.ino;
    if (attr->nlink > 1)
        return;
    out->op = (struct fs_op){.code = FS_MKNOD,
                             .cred = op.cred,
                             .now = op.now,
                             .ino = op.ino2,
                             .name = op.name2,
                             .new_ino = op.ino,
                             .mode = attr->mode};
    out->op.cred.uid = attr->uid;
    out->op.cred.gid = attr->gid;
    out->after = rights_of(attr);
}

static bool rename_of(struct apart_change *out, const struct fs_result *result)
{
    out->subject = result->attr.ino;
    out->replaced = result->attr2.ino;
    out->links = result->attr2.nlink + 1;
    out->after = rights_of(&result->attr);
    out->before = rights_of(&result->attr2);
    return out->subject != out->replaced;
}

bool change_of(struct workspace *ws, const struct fs_op *op, const struct fs_result *result,
               struct apart_change *out)
{

    *out = (struct apart_change){.op = *op};
    out->op.owner = NULL;
    switch (op->code) {
    case FS_WRITE:
    case FS_FALLOCATE:
        return contents_of(out, op->ino, &result->attr);
    case FS_OPEN:
        return (op->flags & FS_OPEN_TRUNCATE) && contents_of(out, op->ino, &result->attr);
    case FS_COPY:
        return contents_of(out, op->ino2, &result->attr2);
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_TMPFILE:
        out->subject = op->new_ino;
        out->after = rights_of(&result->attr);
        return true;
    case FS_LINK:
        link_of(out, &result->attr);
        return true;
    case FS_UNLINK:
    case FS_RMDIR:
        out->subject = result->attr.ino;
        out->before = rights_of(&result->attr);
        out->links = op->code == FS_UNLINK ? result->attr.nlink + 1 : 1;
        return true;
    case FS_RENAME:
        return rename_of(out, result);
    case FS_SETATTR:
        if (op->set & FS_SET_SIZE)
            return contents_of(out, op->ino, &result->attr);
        take_before(ws, out);
        out->after = rights_of(&result->attr);
        return result->attr.nlink > 0 && op->set;
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        take_before(ws, out);
        return true;
    default:
        return false;
    }
}

/* --- as bytes --- */

static void put_text(struct cursor *c, struct bytes text)
{
    put_u32(c, (uint32_t)text.len);
    put_bytes(c, text.data, text.len);
}

static struct bytes get_text(struct cursor *c, size_t most)
{
    uint32_t len = get_u32(c);
    if (len > most)
        c->bad = true;
    const uint8_t *data = c->bad ? NULL : get_bytes(c, len);
    return (struct bytes){data, data ? len : 0};
}

static void put_rights(struct cursor *c, const struct apart_rights *rights)
{
    put_u32(c, rights->mode);
    put_u32(c, rights->uid);
    put_u32(c, rights->gid);
}

static struct apart_rights get_rights(struct cursor *c)
{
    struct apart_rights rights = {.mode = get_u32(c)};
    rights.uid = get_u32(c);
    rights.gid = get_u32(c);
    return rights;
}

/* The numbers of an operation, in both directions. */
#define OP_LONG(X) X(ino) X(ino2) X(new_ino) X(offset) X(length) X(rdev)
#define OP_SHORT(X) \
    X(mode) X(umask) X(flags) X(set) X(cred.uid) X(cred.gid) X(attr.mode) X(attr.uid) X(attr.gid)
#define OP_TIMES(X) X(now) X(attr.atime) X(attr.mtime) X(attr.ctime) X(attr.btime)

static void put_op(struct cursor *c, const struct fs_op *op)
{
    put_u8(c, (uint8_t)op->code);
#define X(field) put_u64(c, op->field);
    OP_LONG(X)
#undef X
#define X(field) put_u32(c, op->field);
    OP_SHORT(X)
#undef X
#define X(field) put_u64(c, (uint64_t)op->field);
    OP_TIMES(X)
#undef X
    uint32_t groups = op->cred.group_count < GROUPS_MOST ? op->cred.group_count : GROUPS_MOST;
    put_u32(c, groups);
    for (uint32_t i = 0; i < groups; i++)
        put_u32(c, op->cred.groups[i]);
    put_text(c, op->name);
    put_text(c, op->name2);
    put_text(c, op->code == FS_WRITE ? (struct bytes){0} : op->value);
}

static void get_op(struct cursor *c, struct arena *arena, struct fs_op *op)
{
    op->code = (enum fs_code)get_u8(c);
#define X(field) op->field = get_u64(c);
    OP_LONG(X)
#undef X
#define X(field) op->field = get_u32(c);
    OP_SHORT(X)
#undef X
#define X(field) op->field = (int64_t)get_u64(c);
    OP_TIMES(X)
#undef X
    uint32_t groups = get_u32(c);
    c->bad |= groups > GROUPS_MOST;
    if (!c->bad && groups) {
        uint32_t *list = ARENA_ARRAY(arena, uint32_t, groups);
        for (uint32_t i = 0; i < groups; i++)
            list[i] = get_u32(c);
        op->cred.groups = list;
        op->cred.group_count = groups;
    }
    op->name = get_text(c, FS_NAME_MAX);
    op->name2 = get_text(c, FS_NAME_MAX);
    op->value = get_text(c, FS_XATTR_MAX);
}

static void put_contents(struct cursor *c, const struct apart_contents *contents)
{
    put_u8(c, (uint8_t)(contents ? 1 | contents->whole << 1 | contents->appends << 2 : 0));
    if (!contents)
        return;
    put_u64(c, contents->size);
    put_u32(c, contents->count);
    for (uint32_t i = 0; i < contents->count; i++) {
        put_u64(c, contents->pieces[i].offset);
        put_text(c, contents->pieces[i].bytes);
    }
}

static const struct apart_contents *get_contents(struct cursor *c, struct arena *arena)
{
    uint32_t flags = get_u8(c);
    uint64_t from = 0;
    if (c->bad || !flags)
        return NULL;
    struct apart_contents *contents = ARENA_NEW(arena, struct apart_contents);
    contents->whole = flags >> 1 & 1;
    contents->appends = flags >> 2 & 1;
    contents->size = get_u64(c);
    uint32_t count = get_u32(c);
    c->bad |= (flags != 1 && flags != 3 && flags != 5) || count > PIECES_MOST ||
              contents->size > FS_FILE_MAX;
    if (c->bad)
        return NULL;
    struct apart_piece *pieces = ARENA_ARRAY(arena, struct apart_piece, count + 1);
    for (uint32_t i = 0; i < count && !c->bad; i++) {
        struct apart_piece *piece = &pieces[i];
        piece->offset = get_u64(c);
        piece->bytes = get_text(c, FS_IO_MAX);
        c->bad |= piece->offset < from || piece->offset > contents->size ||
                  piece->bytes.len > contents->size - piece->offset;
        from = piece->offset + piece->bytes.len;
    }
    contents->count = count;
    contents->pieces = pieces;
    return contents;
}

static void put_versions(struct cursor *c, const struct apart_versions *versions)
{
    put_text(c, versions->machine);
    put_u8(c, versions->copy);
    put_u8(c, (uint8_t)versions->count);
    for (uint32_t i = 0; i < versions->count; i++) {
        const struct apart_known *known = &versions->known[i];
        put_u64(c, known->ino);
        put_u64(c, known->root);
        put_u64(c, known->original);
        put_u64(c, known->base.time);
        put_u32(c, known->base.node);
    }
    for (uint32_t i = 0; i < APART_COMPANIONS; i++)
        put_u64(c, versions->companions[i]);
}

static const struct apart_versions *get_versions(struct cursor *c, struct arena *arena,
                                                 uint8_t form)
{
    struct apart_versions *versions = ARENA_NEW(arena, struct apart_versions);
    struct bytes name = get_text(c, APART_MACHINE_MAX);
    versions->machine = name;
    versions->revised = form == CHANGE_REVISED;
    versions->copy = get_u8(c) != 0;
    versions->count = get_u8(c);
    c->bad |= versions->count > APART_KNOWN ||
              (name.len && (memchr(name.data, '/', name.len) || memchr(name.data, 0, name.len)));
    for (uint32_t i = 0; !c->bad && i < versions->count; i++) {
        struct apart_known *known = &versions->known[i];
        known->ino = get_u64(c);
        known->root = get_u64(c);
        known->original = get_u64(c);
        known->base.time = get_u64(c);
        known->base.node = get_u32(c);
    }
    for (uint32_t i = 0; i < APART_COMPANIONS; i++)
        versions->companions[i] = get_u64(c);
    return versions;
}

static size_t size_of(const struct apart_change *change)
{
    size_t size = CHANGE_FIXED + 4 * (size_t)change->op.cred.group_count + change->op.name.len +
                  change->op.name2.len + change->op.value.len + change->acl.len +
                  change->set_name.len + 20 +
                  (change->versions ? sizeof *change->versions + APART_MACHINE_MAX : 0);
    for (uint32_t i = 0; change->contents && i < change->contents->count; i++)
        size += 12 + change->contents->pieces[i].bytes.len;
    return size;
}

/* `ancestor` is encoded in the place of op.rdev, where release 0.6 ignores it. */
static bool has_ancestor(const struct fs_op *op)
{
    return op->code == FS_WRITE || op->code == FS_TMPFILE;
}

/* `removed` is encoded in the place of op.value, which a removal does not use. */
static bool has_removed(const struct apart_change *change)
{
    return change->tree && change->op.code == FS_RMDIR;
}

static struct bytes encode_removed(struct apart_removed removed, struct arena *arena)
{
    const size_t size = removed.count * sizeof *removed.inos;
    uint8_t *start = arena_alloc(arena, size);
    struct cursor c = cursor_over(start, size);
    for (uint32_t i = 0; i < removed.count; i++)
        put_u64(&c, removed.inos[i]);
    return (struct bytes){start, size};
}

static struct apart_removed decode_removed(struct bytes value, struct arena *arena)
{
    struct cursor c = cursor_over(value.data, value.len);
    struct apart_removed removed = {.count = (uint32_t)(value.len / sizeof *removed.inos)};
    removed.inos = ARENA_ARRAY(arena, uint64_t, removed.count);
    for (uint32_t i = 0; i < removed.count; i++)
        removed.inos[i] = get_u64(&c);
    return removed;
}

struct bytes change_encode(const struct apart_change *change, struct arena *arena)
{
    struct fs_op op = change->op;
    if (has_removed(change))
        op.value = encode_removed(change->removed, arena);
    if (has_ancestor(&op))
        op.rdev = change->ancestor;
    size_t room = size_of(change) + (change->removed.count * sizeof *change->removed.inos);
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const uint8_t *start = c.at;
    put_u8(&c, !change->versions           ? CHANGE_FORM
               : change->versions->revised ? CHANGE_REVISED
                                           : CHANGE_VERSIONS);
    put_u64(&c, change->when.time);
    put_u32(&c, change->when.node);
    put_u64(&c, change->seen);
    put_u32(&c, change->life);
    put_u64(&c, change->subject);
    put_u64(&c, change->replaced);
    put_u32(&c, change->links);
    put_u8(&c, (uint8_t)(change->tree | change->part << 1 | change->maybe << 2 |
                         change->nameless << 3 | change->aside << 4 | change->last << 5 |
                         change->set_file << 6 | (change->set != 0) << 7));
    put_rights(&c, &change->before);
    put_rights(&c, &change->after);
    put_u64(&c, change->spare);
    put_op(&c, &op);
    put_text(&c, change->acl);
    put_contents(&c, change->contents);
    if (change->set) {
        put_u64(&c, change->set);
        put_u64(&c, change->set_dir);
        put_text(&c, change->set_name);
    }
    if (change->versions)
        put_versions(&c, change->versions);
    INVARIANT(!c.bad);
    return (struct bytes){start, room - cursor_left(&c)};
}

static bool is_sound(const struct apart_change *change)
{
    const struct fs_op *op = &change->op;
    if (change->when.time == 0)
        return false;
    switch (op->code) {
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_TMPFILE:
        return op->new_ino > FS_ROOT_INO && op->ino && change->spare > FS_ROOT_INO;
    case FS_UNLINK:
    case FS_RMDIR:
    case FS_RENAME:
    case FS_LINK:
        return change->subject > FS_ROOT_INO && op->ino && change->spare > FS_ROOT_INO;
    case FS_WRITE:
        return op->ino > FS_ROOT_INO && change->spare > FS_ROOT_INO &&
               (change->contents || !change->versions);
    case FS_SETATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        return op->ino != 0;
    default:
        return false;
    }
}

enum err change_decode(struct bytes bytes, struct arena *arena, struct apart_change *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct apart_change change = {0};
    uint8_t form = get_u8(&c);
    change.when.time = get_u64(&c);
    change.when.node = get_u32(&c);
    change.seen = get_u64(&c);
    change.life = get_u32(&c);
    change.subject = get_u64(&c);
    change.replaced = get_u64(&c);
    change.links = get_u32(&c);
    uint8_t flags = get_u8(&c);
    change.tree = flags & 1;
    change.part = flags >> 1 & 1;
    change.maybe = flags >> 2 & 1;
    change.nameless = flags >> 3 & 1;
    change.aside = flags >> 4 & 1;
    change.last = flags >> 5 & 1;
    change.set_file = flags >> 6 & 1;
    change.before = get_rights(&c);
    change.after = get_rights(&c);
    change.spare = get_u64(&c);
    get_op(&c, arena, &change.op);
    if (has_ancestor(&change.op) && change.op.rdev <= ANCESTOR_ITSELF) {
        change.ancestor = (enum apart_ancestor)change.op.rdev;
        change.op.rdev = 0;
    }
    if (has_removed(&change)) {
        c.bad |= change.op.value.len % sizeof *change.removed.inos != 0;
        change.removed = decode_removed(change.op.value, arena);
        change.op.value = (struct bytes){};
    }
    change.acl = get_text(&c, ACL_BYTES_MAX);
    change.contents = get_contents(&c, arena);
    if (flags >> 7 & 1) {
        change.set = get_u64(&c);
        change.set_dir = get_u64(&c);
        change.set_name = get_text(&c, FS_NAME_MAX);
    }
    if (form == CHANGE_VERSIONS || form == CHANGE_REVISED)
        change.versions = get_versions(&c, arena, form);
    if (c.bad || cursor_left(&c) || (form != CHANGE_FORM && !change.versions) || !is_sound(&change))
        return ERR_DECODE;
    *out = change;
    return OK;
}
