/* SPDX-License-Identifier: MIT
 *
 * contents.c: what files hold: one part, which is never mixed (AP2, AP3, AP7).
 */
#include "core/replica/reconcile/versions.h"

#define SAME_MOST (1u << 20) /* larger ones are not compared: they count as different */
#define COPY_MOST (1u << 20) /* of a file, in one record */

/* --- writing --- */

static enum err set_size(struct replay *r, uint64_t ino, uint64_t size)
{
    struct fs_op op = {.code = FS_SETATTR, .ino = ino, .set = FS_SET_SIZE, .attr = {.size = size}};
    return act_quietly(r, &op);
}

enum err get_contents(struct replay *r, uint64_t ino, struct trace *out)
{
    struct trace appended;
    enum err err = trace_get(r->ws, ino, TRACE_CONTENTS, out);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_APPENDED, &appended);
    if (err == OK && seen(r, out) && !seen(r, &appended))
        *out = appended;
    struct trace_list others = {0};
    if (err == OK && seen(r, out) && appended.fate) /* write.c */
        err = trace_each(r->ws, ino, TRACE_APPENDS, &others);
    for (uint32_t i = 0; err == OK && i < others.count; i++)
        if (!seen(r, &others.traces[i]))
            *out = others.traces[i];
    return err;
}

/* Whoever appends does not hide what others have written. */
static enum err note_contents(struct replay *r, uint64_t ino, bool appends)
{
    struct trace mine = {.when = r->change->when,
                         .order = r->apart->order,
                         .other = r->apart->cause},
                 theirs, appended;
    enum err err = trace_get(r->ws, ino, TRACE_CONTENTS, &theirs);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_APPENDED, &appended);
    if (err != OK)
        return err;
    bool beside = appends && !seen(r, &theirs);
    trace_put(r->ws, ino, beside ? TRACE_APPENDED : TRACE_CONTENTS, &mine);
    if (!appends && trace_is(&appended))
        ws_delete(r->ws, trace_key(ino, TRACE_APPENDED));
    return OK;
}

/* Folding drops the calls that set it, so a hoard sends the time with the contents. Its author may
 * have written the file without owning it. */
static enum err set_authors_time(struct replay *r, uint64_t ino)
{
    struct fs_op time = {.code = FS_SETATTR,
                         .ino = ino,
                         .set = FS_SET_MTIME,
                         .attr = {.mtime = r->change->op.attr.mtime}};
    const bool checked = r->plain.cred.checked;
    r->plain.cred.checked = true;
    const enum err err = act_quietly(r, &time);
    r->plain.cred.checked = checked;
    return err;
}

enum err write_contents(struct replay *r, uint64_t ino, const struct apart_contents *contents)
{
    enum err err = contents->whole ? set_size(r, ino, 0) : OK;
    if (err == OK && !contents->appends)
        err = set_size(r, ino, contents->size);
    for (uint32_t i = 0; err == OK && i < contents->count; i++) {
        const struct apart_piece *piece = &contents->pieces[i];
        struct fs_op op = {.code = FS_WRITE,
                           .ino = ino,
                           .offset = piece->offset,
                           .value = piece->bytes,
                           .owner = contents == r->change->contents ? r->change->op.owner : NULL,
                           .flags = contents->appends ? FS_WRITE_APPEND : 0};
        err = act_quietly(r, &op);
    }
    if (err == OK && r->change->op.attr.mtime && !contents->appends)
        err = set_authors_time(r, ino);
    r->wrote = ino;
    if (err != OK || is_legacy(r->apart))
        return err ? err : note_contents(r, ino, contents->appends);
    return version_note_contents(r, ino, r->change->contents && r->change->contents->appends);
}

/* --- comparing --- */

static enum err same_page(struct replay *r, struct object_key block, uint32_t page,
                          const uint8_t *wanted)
{
    static const uint8_t zeros[PAGE_BYTES];
    struct object_version version;
    const uint8_t *there = zeros;
    enum err err = ws_get(r->ws, block, &version);
    if (err == OK && version.present && (version.pages >> page & 1))
        err = ws_get_page(r->ws, block, page, &there);
    return err == OK && memcmp(there, wanted, PAGE_BYTES) != 0 ? ERR_CONFLICT : err;
}

enum err same_contents(struct replay *r, uint64_t ino, const struct apart_contents *contents,
                       bool *same)
{
    struct inode inode;
    *same = false;
    enum err err = get_inode(r, ino, &inode);
    if (err != OK || !inode_is_file(&inode) || !contents->whole || inode.size != contents->size ||
        inode.size > SAME_MOST)
        return err;
    uint64_t pages = (inode.size + PAGE_BYTES - 1) / PAGE_BYTES;
    uint8_t *all = arena_zalloc(&r->ws->arena, pages * PAGE_BYTES + 1);
    for (uint32_t i = 0; i < contents->count; i++) {
        const struct apart_piece *piece = &contents->pieces[i];
        if (piece->offset > inode.size || piece->bytes.len > inode.size - piece->offset)
            return ERR_INVAL;
        memcpy(all + piece->offset, piece->bytes.data, piece->bytes.len);
    }
    for (uint64_t i = 0; err == OK && i < pages; i++)
        err = same_page(r, key_block(ino, i / BLOCK_PAGES), (uint32_t)(i % BLOCK_PAGES),
                        all + i * PAGE_BYTES);
    *same = err == OK;
    return err == ERR_CONFLICT ? OK : err;
}

/* --- two versions --- */

/* A name of the file, for what is to lie beside it. */
static enum err name_of(struct replay *r, uint64_t ino, struct link *out)
{
    struct link link = {r->change->op.ino2, r->change->op.name2, ino};
    struct whereabouts at;
    struct trace place;
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK && trace_is(&place))
        link = (struct link){place.dir, place.name, ino};
    if (!link.name.len)
        link = (struct link){FS_ROOT_INO, bytes_from("file"), ino};
    if (err == OK)
        err = locate(r, &link, &at);
    *out = at.link;
    return err == OK ? enter(r, &out->dir) : err;
}

/* A list without entries takes away what the directory gives to new files. */
static const uint8_t no_list[] = {2, 0, 0, 0};

enum err make_like(struct replay *r, uint64_t ino, struct link *link, struct stamp when)
{
    struct inode inode;
    enum err err = get_inode(r, ino, &inode);
    if (err != OK)
        return err;
    link->ino = r->spare++;
    struct fs_op make = {.code = FS_MKNOD,
                         .ino = link->dir,
                         .name = link->name,
                         .mode = FS_REG,
                         .new_ino = link->ino};
    struct fs_op list = {.code = FS_SETXATTR,
                         .ino = link->ino,
                         .name = bytes_from("system.posix_acl_access"),
                         .value = inode.acl_access};
    struct fs_op own = {.code = FS_SETATTR,
                        .ino = link->ino,
                        .set = FS_SET_MODE | FS_SET_UID | FS_SET_GID,
                        .attr = {.mode = inode.mode & 0777, .uid = inode.uid, .gid = inode.gid}};
    if (!list.value.len)
        list.value = (struct bytes){no_list, sizeof no_list};
    err = act_quietly(r, &make);
    if (err == OK)
        err = act_quietly(r, &list);
    if (err == OK)
        err = act_quietly(r, &own);
    struct trace place = {.when = when,
                          .order = r->apart->order,
                          .dir = link->dir,
                          .left = LEFT_DISPLACED,
                          .name = link->name,
                          .other = r->apart->cause};
    trace_put(r->ws, link->ino, TRACE_PLACE, &place);
    return err;
}

static enum err make_beside(struct replay *r, uint64_t ino, struct stamp when, struct link *link)
{
    enum err err = name_of(r, ino, link);
    if (err == OK)
        err = free_name_beside(r, link, when);
    if (err == OK)
        err = make_like(r, ino, link, when);
    tell_beside(r, link, STAMP_ZERO);
    return err;
}

/* What its author writes into the file later, without having seen this, goes there, too. */
static void lies_beside(struct replay *r, uint64_t ino, const struct link *link, struct stamp when)
{
    struct trace beside = {
        .when = when, .order = r->apart->order, .ino = link->ino, .other = r->apart->cause};
    trace_put(r->ws, ino, TRACE_BESIDE | when.node, &beside);
}

/* In the copy is what several have written, and whoever goes on with it may not have seen all. With
 * a `past` that is not known: replicas of earlier versions have to come to the same end. */
static enum err copy_traces(struct replay *r, uint64_t from, uint64_t to)
{
    static const uint64_t parts[] = {TRACE_CONTENTS, TRACE_APPENDED};
    enum err err = OK;
    for (uint32_t i = 0; err == OK && i < 2 && !r->change->past; i++) {
        struct trace trace;
        err = trace_get(r->ws, from, parts[i], &trace);
        if (err == OK && trace_is(&trace))
            trace_put(r->ws, to, parts[i], &trace);
    }
    return err;
}

/* What is there now loses the name of its file, which stays the same inode. */
static enum err copy_beside(struct replay *r, uint64_t ino, const struct trace *theirs)
{
    struct link link;
    struct inode inode;
    enum err err = get_inode(r, ino, &inode);
    if (err == OK)
        err = make_beside(r, ino, theirs->when, &link);
    for (uint64_t at = 0; err == OK && at < inode.size; at += r->result.length) {
        struct fs_op op = {.code = FS_COPY,
                           .ino = ino,
                           .offset = at,
                           .ino2 = link.ino,
                           .offset2 = at,
                           .length = FS_COPY_MAX};
        err = act_quietly(r, &op);
        if (err == OK && r->result.length == 0)
            break;
    }
    struct fs_op size = {.code = FS_SETATTR,
                         .ino = link.ino,
                         .set = FS_SET_SIZE | FS_SET_MTIME_NOW, /* that of the change */
                         .attr = {.size = inode.size}};
    if (err == OK)
        err = act_as(r, &size, theirs->when);
    if (err == OK)
        err = copy_traces(r, ino, link.ino);
    if (err == OK)
        lies_beside(r, ino, &link, theirs->when);
    return err;
}

/* Too much to be copied at once: the other one moves aside as it is, and a new file gets the name.
 */
static enum err change_places(struct replay *r, uint64_t ino, const struct trace *theirs)
{
    struct link link;
    enum err err = name_of(r, ino, &link);
    link.ino = ino;
    if (err == OK)
        err = displace(r, &link, theirs->when);
    if (err == OK)
        err = make_like(r, ino, &link, r->change->when);
    if (err != OK)
        return err;
    lies_beside(r, ino, &link, r->change->when);
    return write_contents(r, link.ino, r->change->contents);
}

static enum err write_beside(struct replay *r, uint64_t ino)
{
    struct link link;
    enum err err = make_beside(r, ino, r->change->when, &link);
    if (err != OK)
        return err;
    lies_beside(r, ino, &link, r->change->when);
    return write_contents(r, link.ino, r->change->contents);
}

static enum err is_database(struct replay *r, uint64_t ino, bool *yes)
{
    struct link link;
    if (r->change->set || !r->apart->sets || MUTANT(apart_mixes_sets))
        return OK;
    enum err err = name_of(r, ino, &link);
    return err == OK ? has_journal(r, &link, yes) : err;
}

enum err settle_contents(struct replay *r, uint64_t ino, const struct trace *theirs)
{
    const struct apart_contents *mine = r->change->contents;
    struct inode inode;
    bool same, database = false;
    if (!mine->whole) {
        tell_fate(r, APART_WHOLE, theirs->when);
        r->out->ino = ino;
        return OK;
    }
    enum err err = is_database(r, ino, &database);
    if (err == OK && database) { /* AP10: its machine did not know that this is more than a file */
        tell_fate(r, APART_SET, theirs->when);
        return OK;
    }
    if (err == OK)
        err = same_contents(r, ino, mine, &same);
    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err != OK)
        return err;
    if (same) {
        tell_fate(r, APART_NOTHING, theirs->when);
        return OK;
    }
    if (!later(r->change->when, theirs->when)) {
        err = write_beside(r, ino);
    } else if (inode.size > COPY_MOST) {
        err = change_places(r, ino, theirs);
    } else {
        if (!MUTANT(apart_loses_version))
            err = copy_beside(r, ino, theirs);
        if (err == OK)
            err = write_contents(r, ino, mine);
    }
    r->out->other = theirs->when;
    return err;
}

/* --- the change --- */

/* Somebody else who knew the author's version has given the name to a later one, and the author
 * has seen that: it is what the author changes now, and not what was put beside before. */
static enum err has_returned(struct replay *r, uint64_t ino, uint64_t beside, bool *yes)
{
    struct trace named, other;
    enum err err = get_contents(r, ino, &named);
    if (err == OK)
        err = get_contents(r, beside, &other);
    *yes = err == OK && trace_is(&named) && seen(r, &named) && later(named.when, other.when);
    return err;
}

#define ROOM_BITS 28u

/* A transaction that is undone has a room of its own, and what its author does otherwise does not
 * go there. */
uint64_t beside_part(const struct replay *r)
{
    struct stamp cause = is_late(r) ? r->apart->cause : STAMP_ZERO;
    uint64_t room = cause.time ? checksum64(&cause.time, sizeof cause.time, cause.node) : 0;
    return TRACE_BESIDE | (room & ((UINT64_C(1) << ROOM_BITS) - 1)) << 32 | r->change->when.node;
}

enum err get_beside(struct replay *r, uint64_t ino, struct trace *out)
{
    bool returned = false;
    enum err err = trace_get(r->ws, ino, beside_part(r), out);
    if (err == OK && r->change->past && trace_is(out))
        err = has_returned(r, ino, out->ino, &returned);
    if (returned || saw_cause(r, out) || MUTANT(apart_forgets_beside))
        *out = (struct trace){0};
    return err;
}

/* Where the author's version of the file is; 0: nowhere, it comes anew. */
static enum err find_file(struct replay *r, uint64_t *ino, bool *revived)
{
    struct trace beside;
    struct inode inode;
    enum err err = resolve(r, ino);
    if (err == OK)
        err = get_beside(r, *ino, &beside);
    if (err == OK && trace_is(&beside))
        *ino = beside.ino;
    if (err == OK)
        err = get_inode(r, *ino, &inode);
    *revived = err == OK && inode.nlink == 0;
    if (err == OK)
        err = revive(r, *ino);
    if (err != ERR_STALE)
        return err;
    *ino = 0;
    return OK;
}

enum err write_anew(struct replay *r)
{
    struct link link;
    if (!r->change->contents->whole) {
        tell_fate(r, APART_WHOLE, STAMP_ZERO);
        return OK;
    }
    enum err err = name_of(r, r->change->op.ino, &link);
    link.ino = r->spare++;
    if (err == OK)
        err = claim(r, &(struct claim){&link, false, r->change->when});
    struct fs_op op = {.code = FS_MKNOD,
                       .ino = link.dir,
                       .name = link.name,
                       .mode = FS_REG | 0600,
                       .new_ino = link.ino};
    if (err == OK)
        err = act(r, &op);
    if (err == OK)
        err = write_contents(r, link.ino, r->change->contents);
    if (err != OK)
        return err;
    stand_for(r, r->change->op.ino, link.ino);
    tell_beside(r, &link, STAMP_ZERO);
    return OK;
}

/* Has the volume itself been asked for this, and done it? The author's kernel lets one program
 * append to a file at a time, so the trace stands for one change, and goes with it: the next that
 * nobody has heard of may not have been done. */
enum err was_appended(struct replay *r, uint64_t ino, bool *yes)
{
    struct trace mine = {0};
    bool asked = r->change->maybe && r->change->contents->appends && !MUTANT(apart_appends_twice);
    enum err err = asked ? trace_get(r->ws, ino, TRACE_APPENDER | r->change->life, &mine) : OK;
    *yes = !saw_cause(r, &mine);
    if (err == OK && *yes)
        ws_delete(r->ws, trace_key(ino, TRACE_APPENDER | r->change->life));
    return err;
}

/* Where nobody else has written, what is appended has its place: what was sent before may have
 * brought it already. */
static enum err write_in_place(struct replay *r, uint64_t ino)
{
    const struct apart_contents *appended = r->change->contents;
    uint64_t from = r->change->op.offset;
    struct apart_piece *pieces =
        ARENA_ARRAY(&r->ws->arena, struct apart_piece, appended->count + 1);
    struct apart_contents plain = {.count = appended->count, .pieces = pieces};
    struct inode inode;
    enum err err = get_inode(r, ino, &inode);
    plain.size = inode.size;
    for (uint32_t i = 0; i < appended->count; i++) {
        pieces[i] = appended->pieces[i];
        pieces[i].offset += from;
        if (plain.size < pieces[i].offset + pieces[i].bytes.len)
            plain.size = pieces[i].offset + pieces[i].bytes.len;
    }
    return err == OK ? write_contents(r, ino, &plain) : err;
}

/* One step towards the size from which the change begins to write. r->result.again: more follow. */
static enum err shorten(struct replay *r, uint64_t ino)
{
    const struct apart_contents *contents = r->change->contents;
    struct fs_op op = r->plain;
    op.code = FS_SETATTR;
    op.ino = ino;
    op.set = FS_SET_SIZE;
    op.attr.size = contents->whole ? 0 : contents->size;
    return fs_apply(r->ws, r->apart->volume, &op, &r->result);
}

enum err shorten_first(struct replay *r)
{
    enum err err = shorten(r, r->shortens);
    if (err == OK)
        err = renew_version(r, &r->result.attr);
    if (err != OK)
        return err;
    r->out->continues = true;
    return is_legacy(r->apart) ? note_contents(r, r->shortens, false)
                               : version_note_contents(r, r->shortens, false);
}

/* AGAIN: an offline client's change frees too much for one commit. Gossip's authors have made a
 * change of each step. */
static enum err check_truncation(struct replay *r, uint64_t ino)
{
    const struct apart_contents *contents = r->change->contents;
    const uint64_t mark = ws_mark(r->ws), size = contents->whole ? 0 : contents->size;
    struct object_version stored;
    struct inode inode;
    if (r->change->past || contents->appends || !ws_supplied(r->ws, key_inode(ino), &stored))
        return OK;
    enum err err = get_inode(r, ino, &inode);
    if (err != OK || inode.size <= size || (inode.size - size) / (uint64_t)BLOCK_SIZE < FS_TRIM_MAX)
        return err;
    err = shorten(r, ino);
    ws_rollback(r->ws, mark);
    if (err != OK || !r->result.again)
        return err;
    r->shortens = ino;
    return ERR_AGAIN;
}

enum err write_own(struct replay *r, uint64_t ino)
{
    const enum err err = check_truncation(r, ino);
    if (err != OK)
        return err;
    /* With a past each change comes once, and what its author appended to may be undone. */
    bool appends = r->change->contents->appends && !r->change->past && !MUTANT(apart_appends_twice);
    return appends ? write_in_place(r, ino) : write_contents(r, ino, r->change->contents);
}

/* A gossip replica may have reclaimed the file since its traces were forgotten. A new trace would
 * then stay for ever, and on the other replicas alone. */
static enum err leave_no_trace(struct replay *r, uint64_t ino)
{
    struct trace place;
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK && !trace_is(&place))
        ws_delete(r->ws,
                  trace_key(ino, r->change->contents->appends ? TRACE_APPENDED : TRACE_CONTENTS));
    return err;
}

/* The programs that have it open go on with it, if it is there. */
static enum err write_nameless(struct replay *r)
{
    uint64_t ino = r->change->op.ino;
    struct inode inode;
    enum err err = get_inode(r, ino, &inode);
    if (err == OK && inode.nlink == 0) {
        err = write_contents(r, ino, r->change->contents);
        return err == OK && r->change->past && !is_legacy(r->apart) ? leave_no_trace(r, ino) : err;
    }
    tell_fate(r, APART_NOTHING, STAMP_ZERO);
    return err == ERR_STALE ? OK : err;
}

enum err keep_set_id(struct replay *r, uint64_t ino)
{
    struct trace rights;
    if (!r->change->past || r->change->op.cred.uid != 0)
        return OK;
    enum err err = trace_get(r->ws, ino, TRACE_RIGHTS, &rights);
    r->plain.cred.cap_fsetid = err == OK && seen(r, &rights);
    return err;
}

enum err was_given_up(struct replay *r, uint64_t ino, const struct trace *theirs,
                      struct trace *gone, bool *yes)
{
    enum err err = trace_get(r->ws, ino, TRACE_GONE, gone);
    *yes = err == OK && !seen(r, gone) && gone->order >= theirs->order;
    return err;
}

static enum err replay_file(struct replay *r)
{
    uint64_t ino = r->change->op.ino;
    struct trace theirs;
    struct parted parted;
    bool no = false, revived = false, unwanted = false, done = false;
    if (!r->change->contents)
        return ERR_INVAL;
    if (r->change->nameless)
        return write_nameless(r);
    if (is_late(r))
        return late_contents(r);
    if (keeps_versions(r))
        return version_write(r);
    enum err err = look_at_parted(r, &parted);
    if (err != OK || parted.back)
        return err ? err : come_back(r, &parted);
    err = find_file(r, &ino, &revived);
    if (err == OK && !ino)
        return write_anew(r);
    if (err == OK)
        err = was_appended(r, ino, &done);
    if (done) {
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
        return OK;
    }
    if (err == OK)
        err = forbidden(r, ino, PERM_W, &no);
    if (err == OK && !no)
        err = get_contents(r, ino, &theirs);
    if (err == OK && !no)
        err = was_given_up(r, ino, &theirs, &(struct trace){0}, &unwanted);
    if (err != OK || no)
        return err;
    if ((revived || unwanted) &&
        r->change->contents->whole) /* whoever removed it saw what it held */
        return write_contents(r, ino, r->change->contents);
    if (seen(r, &theirs)) {
        err = keep_set_id(r, ino);
        return err == OK ? write_own(r, ino) : err;
    }
    if (r->change->contents->appends)
        return write_contents(r, ino, r->change->contents);
    return settle_contents(r, ino, &theirs);
}

enum err replay_contents(struct replay *r)
{
    enum err err = replay_file(r);
    if (err == OK && r->change->subject && r->change->subject != r->change->op.ino)
        stand_for(r, r->change->subject, r->wrote ? r->wrote : r->change->op.ino);
    return err;
}
