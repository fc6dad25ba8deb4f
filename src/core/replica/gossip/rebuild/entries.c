/* SPDX-License-Identifier: MIT
 *
 * entries.c: what a salvage does at the peer for one file or directory. It keeps SV1 to SV8 and
 * SV10 of salvage.h.
 */
#include <stdio.h>

#include "core/base/date.h"
#include "core/fs/db_files.h"
#include "core/fs/dir.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/rebuild/appends.h"
#include "core/replica/gossip/rebuild/inode_clock.h"
#include "core/replica/gossip/rebuild/salvage_private.h"
#include "core/replica/reconcile/replay.h"
#include "core/replica/reconcile/trace.h"
#include "core/wire/notices.h"

#define EXTENSION_MAX     16u
#define DRAFT_PREFIX      ".pactfs-salvage-node"
#define DATABASE_NAME_MAX 180u /* leaves room for the marks of a copy and of a journal */

/* --- looking --- */

struct fs_attr salvage_look_up(struct salvage *v, uint64_t dir, struct bytes name)
{
    struct fs_result result;
    script_try(v->script, SIDE_THEIRS, (struct fs_op){.code = FS_LOOKUP, .ino = dir, .name = name},
               &result);
    return result.attr;
}

void salvage_note_edit(struct salvage *v, const struct fs_attr *theirs)
{
    INVARIANT(v->effects.edit_count < EDITS_MAX);
    if (salvage_is_unchanged(v, theirs))
        v->effects.edited[v->effects.edit_count++] = theirs->ino;
}

static struct bytes target_of(struct salvage *v, enum side side, uint64_t ino)
{
    return script_do(v->script, side, (struct fs_op){.code = FS_READLINK, .ino = ino}).value;
}

static bool has_same_contents(struct salvage *v, const struct fs_attr *mine,
                              const struct fs_attr *theirs)
{
    if (!theirs->ino || type_of(mine) != type_of(theirs))
        return false;
    if (type_of(mine) == FS_REG)
        return mine->size == theirs->size && script_same(v->script, mine, theirs->ino);
    if (type_of(mine) != FS_LNK)
        return mine->rdev == theirs->rdev;
    struct bytes own = target_of(v, SIDE_MINE, mine->ino);
    return same_bytes(own, target_of(v, SIDE_THEIRS, theirs->ino));
}

static bool is_appended(const struct item *item)
{
    return item->base.ino && item->change == BASE_APPENDED && item->mine.size > item->base.size;
}

/* Equal lines that both sides have appended to one file are different lines. */
static bool has_arrived(struct salvage *v, const struct item *item, const struct fs_attr *theirs)
{
    return !(is_appended(item) && theirs->ino == item->mine.ino) &&
           has_same_contents(v, &item->mine, theirs);
}

/* --- attributes: one that was changed here is set there, unless it was changed there too --- */

static bool is_same_value(struct value a, struct value b)
{
    return a.err == b.err && same_bytes(a.bytes, b.bytes);
}

static void merge_xattr(struct salvage *v, const struct item *item, struct bytes name)
{
    struct value mine = get_xattr(v, SIDE_MINE, item->mine.ino, name);
    struct value theirs = get_xattr(v, SIDE_THEIRS, item->theirs.ino, name);
    struct value base = item->base.ino ? get_xattr(v, SIDE_BASE, item->base.ino, name) : theirs;
    bool unknown = base.err == ERR_BUSY;
    if (unknown)
        base = item->base.ctime == item->theirs.ctime ? theirs : mine;
    v->effects.overruled |= (unknown || !is_same_value(mine, base)) &&
                            !is_same_value(theirs, base) && !is_same_value(mine, theirs);
    if (is_same_value(mine, base) || !is_same_value(theirs, base))
        return;
    script_try(v->script, SIDE_THEIRS,
               (struct fs_op){.code = mine.err == OK ? FS_SETXATTR : FS_REMOVEXATTR,
                              .ino = item->theirs.ino,
                              .name = name,
                              .value = mine.bytes},
               NULL);
}

static void merge_xattrs_of(struct salvage *v, const struct item *item, enum side side)
{
    uint64_t ino = side == SIDE_MINE ? item->mine.ino : item->theirs.ino;
    struct fs_result list;
    script_try(v->script, side, (struct fs_op){.code = FS_LISTXATTR, .ino = ino}, &list);
    for (size_t at = 0; at < list.value.len;) {
        struct bytes name = {list.value.data + at, 0};
        while (at + name.len < list.value.len && name.data[name.len])
            name.len++;
        merge_xattr(v, item, name);
        at += name.len + 1;
    }
}

static bool all_differ(uint32_t mine, uint32_t base, uint32_t theirs)
{
    return mine != base && theirs != base && mine != theirs;
}

/* Without a base the peer's file is a new copy, which gets all attributes. */
static void merge_attributes(struct salvage *v, const struct item *item)
{
    const struct fs_attr *mine = &item->mine, *theirs = &item->theirs;
    const struct fs_attr *base = item->base.ino ? &item->base : theirs;
    struct fs_op op = {.code = FS_SETATTR, .ino = theirs->ino, .attr = *mine};
    op.attr.mode &= FS_PERM;
    v->effects.overruled |= all_differ(mine->uid, base->uid, theirs->uid) ||
                            all_differ(mine->gid, base->gid, theirs->gid) ||
                            all_differ(mine->mode, base->mode, theirs->mode);
    if (mine->uid != base->uid && theirs->uid == base->uid)
        op.set |= FS_SET_UID;
    if (mine->gid != base->gid && theirs->gid == base->gid)
        op.set |= FS_SET_GID;
    if (mine->mode != base->mode && theirs->mode == base->mode)
        op.set |= FS_SET_MODE;
    if (type_of(mine) != FS_DIR && mine->mtime != base->mtime && theirs->mtime == base->mtime)
        op.set |= FS_SET_MTIME;
    if (op.set)
        script_try(v->script, SIDE_THEIRS, op, NULL);
    merge_xattrs_of(v, item, SIDE_MINE);
    merge_xattrs_of(v, item, SIDE_THEIRS);
}

/* --- names --- */

/* "report.node2-2026-12-21T09.35.46Z.odt", and with "-2" and so on for later attempts. */
static struct name conflict_name(const struct salvage *v, struct bytes name,
                                 const struct fs_attr *file, uint32_t attempt)
{
    char time[DATE_TIME_MAX], count[16] = "", mark[80];
    size_t stem = name.len;
    for (size_t i = 1; i < name.len; i++)
        if (name.data[i] == '.' && name.len - i <= EXTENSION_MAX)
            stem = i;
    if (attempt > 1)
        (void)snprintf(count, sizeof count, "-%u", attempt);
    date_time_print(file->mtime > 0 ? (uint64_t)file->mtime / 1000000000 : 0, time);
    (void)snprintf(mark, sizeof mark, ".node%u-%s%s", v->l->group.net->self, time, count);
    const struct bytes extension = {name.data + stem, name.len - stem};
    size_t room = FS_NAME_MAX - strlen(mark) - extension.len;
    while (stem > room || (stem && stem < name.len && (name.data[stem] & 0xc0) == 0x80))
        stem--;
    struct name out = {.len = stem + strlen(mark) + extension.len};
    uint8_t *at = out.data;
    bytes_copy(&at, (struct bytes){name.data, stem});
    bytes_copy(&at, bytes_from(mark));
    bytes_copy(&at, extension);
    return out;
}

static struct fs_op rename_op(uint64_t dir, struct bytes name, uint64_t to, struct bytes new_name)
{
    return (struct fs_op){.code = FS_RENAME,
                          .ino = dir,
                          .name = name,
                          .ino2 = to,
                          .name2 = new_name,
                          .flags = FS_RENAME_NOREPLACE};
}

void salvage_only_if_unchanged(struct fs_op *op, int64_t ctime)
{
    op->flags |= FS_NAME_UNCHANGED;
    op->offset = (uint64_t)ctime;
}

void salvage_list_kept(struct salvage *v, uint64_t dir, struct bytes name, uint64_t ino)
{
    script_do(v->script, SIDE_THEIRS,
              kept_notice_encode(&(struct kept_notice){dir, ino, name}, &v->scratch));
}

/* A peer of release 0.6 takes the notice for the dismissal of a conflict that it does not have. */
void salvage_list_unmade(struct salvage *v, struct unmade_notice notice)
{
    notice.node = v->l->group.net->self;
    const enum err err =
        script_try(v->script, SIDE_THEIRS, unmade_notice_encode(&notice, &v->scratch), NULL);
    script_fail(v->script, err == ERR_NOENT ? OK : err);
}

/* Where one of this replica's files goes at the peer. */
struct spot {
    uint64_t dir;
    struct name name;
    uint64_t found; /* the file is there already, with this number */
    uint64_t met;   /* the inode that had the wanted name, or 0 */
    bool replaces, conflicts;
    bool returns;    /* the peer has removed it: SV4 */
    uint64_t holder; /* of the name, if that is replaced; */
    int64_t ctime;   /* and its change time */
};

/* The peer's file has lost this name here. It steps aside until its own turn comes. */
static bool park(struct salvage *v, const struct spot *spot, const struct fs_attr *theirs)
{
    struct bytes name = bytes_of(&spot->name);
    struct old_name *old = old_name_of(v, theirs->ino, spot->dir, name);
    if (!old || v->effects.parked)
        return false;
    bool stays = stat_at(v, SIDE_MINE, theirs->ino).ino || type_of(theirs) == FS_DIR;
    struct name aside = conflict_name(v, name, theirs, 1);
    struct fs_op op = rename_op(spot->dir, name, spot->dir, bytes_of(&aside));
    op.flags |= FS_NAME_COPY;
    if (!stays && !salvage_is_unchanged(v, theirs))
        return false;
    salvage_note_edit(v, theirs);
    if (script_try(v->script, SIDE_THEIRS, op, NULL) != OK)
        return false;
    v->effects.parked = old;
    v->effects.parked_dir = spot->dir;
    v->effects.parked_name = aside;
    return true;
}

/* SV2 */
static bool may_replace(struct salvage *v, const struct fs_attr *mine, const struct fs_attr *theirs)
{
    if (type_of(mine) == FS_DIR || type_of(theirs) == FS_DIR)
        return false;
    const uint64_t known = salvage_is_unchanged(v, theirs)
                               ? theirs->ino
                               : salvage_original_of(v, SIDE_THEIRS, theirs->ino);
    return known && (known == mine->ino || !stat_at(v, SIDE_MINE, known).ino);
}

/* Can the peer's file at the spot stand for this replica's? SV10 */
static bool stands_in(struct salvage *v, const struct spot *spot, const struct item *item,
                      const struct fs_attr *there)
{
    struct old_name *old = old_name_of(v, there->ino, spot->dir, bytes_of(&spot->name));
    const bool has_links = type_of(there) != FS_DIR && there->nlink > 1;
    const uint64_t copy = outcome_of(v, item->mine.ino).copy; /* for an earlier name */
    if ((old &&
         (has_links || (copy && copy != there->ino) || stat_at(v, SIDE_MINE, there->ino).ino)) ||
        !has_arrived(v, item, there))
        return false;
    v->effects.reused = old ? old
                            : old_name_of(v, salvage_original_of(v, SIDE_THEIRS, there->ino),
                                          spot->dir, bytes_of(&spot->name));
    return true;
}

/* `moves`: the peer's own inode is to get the name, so a file with equal contents is not it. */
static struct spot find_spot(struct salvage *v, uint64_t dir, const struct item *item, bool moves)
{
    struct spot spot = {.dir = dir, .name = name_of(item->name)};
    for (uint32_t attempt = 1;; attempt++) {
        const struct fs_attr there = salvage_look_up(v, dir, bytes_of(&spot.name));
        if (!there.ino)
            return spot;
        if (attempt == 1)
            spot.met = there.ino;
        if (moves ? there.ino == item->mine.ino : stands_in(v, &spot, item, &there)) {
            spot.found = there.ino;
            return spot;
        }
        spot.replaces = attempt == 1 && may_replace(v, &item->mine, &there);
        spot.holder = there.ino;
        spot.ctime = there.ctime;
        if (spot.replaces)
            salvage_note_edit(v, &there);
        if (spot.replaces || (attempt == 1 && park(v, &spot, &there)))
            return spot;
        spot.name = conflict_name(v, item->name, &item->mine, attempt);
        spot.conflicts = true;
    }
}

static enum err rename_to(struct salvage *v, uint64_t dir, struct bytes name,
                          const struct spot *spot)
{
    struct fs_op op = rename_op(dir, name, spot->dir, bytes_of(&spot->name));
    if (spot->replaces) {
        op.flags = 0;
        salvage_only_if_unchanged(&op, spot->ctime);
    }
    if (spot->conflicts) {
        op.flags |= FS_NAME_COPY;
        v->effects.conflict = spot->name;
    }
    return script_try(v->script, SIDE_THEIRS, op, NULL);
}

/* --- directories --- */

/* Directories with one name merge. A new one has no permissions until it has got its attributes, so
 * a repeated salvage can tell. */
static uint64_t put_directory(struct salvage *v, const struct spot *spot,
                              const struct fs_attr *mine)
{
    const struct fs_op op = {.code = FS_MKDIR,
                             .ino = spot->dir,
                             .name = bytes_of(&spot->name),
                             .flags = spot->conflicts ? FS_NAME_COPY : 0};
    const struct item made = {.mine = *mine,
                              .theirs = spot->found ? stat_at(v, SIDE_THEIRS, spot->found)
                                                    : script_do(v->script, SIDE_THEIRS, op).attr};
    if (!spot->found || (!(made.theirs.mode & 0777) && !made.theirs.uid))
        merge_attributes(v, &made);
    return made.theirs.ino;
}

static uint64_t make_directory(struct salvage *v, uint64_t parent, const struct item *item)
{
    const struct spot spot = find_spot(v, parent, item, false);
    return put_directory(v, &spot, &item->mine);
}

/* The peer's directory for the entries that are being visited. Those that it has removed are made
 * again. */
static uint64_t their_directory(struct salvage *v)
{
    uint32_t i = v->depth - 1;
    while (!v->frames[i].theirs && script_ok(v->script) &&
           !stat_at(v, SIDE_THEIRS, v->frames[i].attr.ino).ino)
        i--;
    uint64_t dir = v->frames[i].theirs ? v->frames[i].theirs : v->frames[i].attr.ino;
    while (++i < v->depth) {
        const struct item item = {.name = bytes_of(&v->frames[i].name), .mine = v->frames[i].attr};
        dir = make_directory(v, dir, &item);
    }
    return dir;
}

/* --- new names and new contents --- */

struct name salvage_draft_name(const struct salvage *v)
{
    char name[40];
    (void)snprintf(name, sizeof name, DRAFT_PREFIX "%u", v->l->group.net->self);
    return name_of(bytes_from(name));
}

bool salvage_is_draft(uint64_t dir, struct bytes name)
{
    return dir == FS_ROOT_INO && name.len > strlen(DRAFT_PREFIX) &&
           memcmp(name.data, DRAFT_PREFIX, strlen(DRAFT_PREFIX)) == 0;
}

/* A new name for the peer's inode `ino`, or (0) a new file, under a temporary name: SV3. */
static struct fs_attr make_draft(struct salvage *v, const struct spot *draft,
                                 const struct fs_attr *mine, uint64_t ino)
{
    struct bytes name = bytes_of(&draft->name);
    struct fs_op op = {.code = FS_MKNOD,
                       .ino = draft->dir,
                       .name = name,
                       .mode = type_of(mine) | 0600,
                       .rdev = mine->rdev};
    if (ino) {
        op = (struct fs_op){.code = FS_LINK, .ino = ino, .ino2 = draft->dir, .name2 = name};
    } else if (type_of(mine) == FS_LNK) {
        op.code = FS_SYMLINK;
        op.value = target_of(v, SIDE_MINE, mine->ino);
    }
    struct fs_result result;
    if (script_try(v->script, SIDE_THEIRS, op, &result) == OK)
        return result.attr;
    script_try(v->script, SIDE_THEIRS,
               (struct fs_op){.code = FS_UNLINK, .ino = draft->dir, .name = name}, NULL);
    return script_do(v->script, SIDE_THEIRS, op).attr;
}

/* ZERO: the contents were never changed. */
static struct stamp head_of(struct salvage *v, enum side side, uint64_t ino)
{
    struct cursor c = read_xattr(v, side, ino, HEAD_ATTRIBUTE);
    uint64_t time = get_u64(&c);
    return (struct stamp){time, get_u32(&c)};
}

static void send_reroute(struct salvage *v, struct reroute_notice notice)
{
    notice.unshared = v->shared.floor + 1;
    for (uint32_t i = 0; i < v->shared.count; i++)
        if (v->shared.last[i].node == notice.head.node)
            notice.unshared = v->shared.last[i].time + 1;
    if (notice.head.time)
        script_do(v->script, SIDE_THEIRS, reroute_notice_encode(&notice, &v->scratch));
}

/* SV6. A notice leaves a trace for good, so there is none for a file that can only become stale. */
static void reroute(struct salvage *v, const struct fs_attr *mine, uint64_t copy, bool replaces)
{
    if (!v->base || type_of(mine) != FS_REG || mine->ino == copy ||
        (mine->ctime < v->recent && !stat_at(v, SIDE_BASE, mine->ino).ino))
        return;
    send_reroute(
        v, (struct reroute_notice){mine->ino, copy, head_of(v, SIDE_MINE, mine->ino), 0, replaces});
}

/* SV6. The peer has the file under an earlier number, as it has missed a salvage of it. */
static void reroute_holder(struct salvage *v, const struct spot *spot, uint64_t mine, uint64_t copy)
{
    if (spot->replaces && salvage_succeeds(v, mine, spot->holder))
        send_reroute(v, (struct reroute_notice){spot->holder, copy,
                                                head_of(v, SIDE_THEIRS, spot->holder), 0, true});
}

/* False for a conflict copy, and for a file in the copy of a set. */
static bool keeps_its_place(struct salvage *v, const struct spot *spot, uint64_t original)
{
    const struct frame *top = &v->frames[v->depth - 1];
    const struct fs_op op = {
        .code = FS_LOOKUP, .ino = top->attr.ino, .name = bytes_of(&spot->name)};
    struct fs_result here;
    script_try(v->script, SIDE_MINE, op, &here);
    return !top->is_copy && here.attr.ino == original;
}

/* SV11 */
static void name_original(struct salvage *v, const struct spot *spot, uint64_t original,
                          uint64_t copy)
{
    if (!keeps_its_place(v, spot, original))
        return;
    const struct value clock = get_xattr(v, SIDE_MINE, original, bytes_from(INODE_CLOCK_ATTRIBUTE));
    const struct bytes name = bytes_of(&spot->name);
    const struct copy_notice notice = {copy, original, trace_linked(&name, spot->dir), clock.bytes};
    if (clock.err == OK && clock.bytes.len <= COPY_CLOCK_MAX)
        script_try(v->script, SIDE_THEIRS, copy_notice_encode(&notice, &v->scratch), NULL);
}

/* Returns the inode that has the name. `ino`: as for make_draft. */
static uint64_t put_file(struct salvage *v, const struct spot *spot, const struct fs_attr *mine,
                         uint64_t ino)
{
    const struct spot draft = {.dir = FS_ROOT_INO, .name = salvage_draft_name(v)};
    struct item copy = {.mine = *mine, .theirs = make_draft(v, &draft, mine, ino)};
    if (!ino && type_of(mine) == FS_REG && mine->size) {
        const struct fs_op size = {
            .code = FS_SETATTR, .ino = copy.theirs.ino, .set = FS_SET_SIZE, .attr = *mine};
        script_copy(v->script, mine, copy.theirs.ino);
        copy.theirs = script_do(v->script, SIDE_THEIRS, size).attr;
    }
    if (!ino) {
        merge_attributes(v, &copy);
        reroute(v, mine, copy.theirs.ino, spot->replaces);
        reroute_holder(v, spot, mine->ino, copy.theirs.ino);
        name_original(v, spot, mine->ino, copy.theirs.ino);
    }
    if (spot->returns) /* first, because a repeated salvage skips a file that has its name */
        salvage_list_kept(v, spot->dir, bytes_of(&spot->name), copy.theirs.ino);
    script_fail(v->script, rename_to(v, draft.dir, bytes_of(&draft.name), spot));
    return copy.theirs.ino;
}

/* The base's file with this name in the directory that is being visited, or 0. */
static uint64_t former_file(struct salvage *v, struct bytes name)
{
    const struct frame *top = &v->frames[v->depth - 1];
    const uint64_t holder = top->all_new ? 0 : base_holder_of(v->base, top->attr.ino, name);
    return holder ? stat_at(v, SIDE_BASE, holder).ino : 0;
}

/* SV4: has the peer removed this file, or the one that it was saved over? */
static bool was_removed(struct salvage *v, const struct item *item, const struct spot *spot)
{
    uint64_t former = item->base.ino ? item->base.ino : former_file(v, item->name);
    return former && !spot->conflicts && !spot->replaces && !spot->found &&
           !outcome_of(v, former).edited && !stat_at(v, SIDE_THEIRS, former).ino;
}

/* SV1. Further names of the file become links to the first copy. */
static void copy_file(struct salvage *v, const struct item *item)
{
    struct spot spot = find_spot(v, their_directory(v), item, false);
    spot.returns = was_removed(v, item, &spot);
    if (spot.met != item->theirs.ino || (spot.replaces && item->theirs.nlink > 1))
        v->effects.outdated = item->theirs.ino;
    if (spot.found)
        reroute(v, &item->mine, spot.found, false);
    v->effects.copy = spot.found
                          ? spot.found
                          : put_file(v, &spot, &item->mine, outcome_of(v, item->mine.ino).copy);
}

/* Both sides have made the same move, or an interrupted salvage has. */
static bool has_name_there(struct salvage *v, const struct item *item)
{
    const struct frame *top = &v->frames[v->depth - 1];
    return salvage_look_up(v, top->theirs ? top->theirs : top->attr.ino, item->name).ino ==
           item->mine.ino;
}

/* The peer's inode gets the name that it got here. A move that the peer made holds. */
static void move_or_link(struct salvage *v, const struct item *item)
{
    struct old_name *old = base_old_names(v->base, item->mine.ino);
    while (old && old->done)
        old = old->next;
    if (old && salvage_look_up(v, old->dir, old->name).ino != item->mine.ino) {
        v->effects.overruled |= !has_name_there(v, item);
        return;
    }
    if (!old && (type_of(&item->mine) == FS_DIR || item->mine.nlink < 2))
        return;
    const struct spot spot = find_spot(v, their_directory(v), item, true);
    if (spot.found)
        return;
    if (!old)
        put_file(v, &spot, &item->mine, item->mine.ino);
    else if (rename_to(v, old->dir, old->name, &spot) == OK)
        v->effects.moved = old;
    else
        v->effects.overruled = true;
}

/* Appended bytes are kept together with whatever the peer has written. */
static bool append(struct salvage *v, const struct item *item)
{
    if (!v->appends || !is_appended(item))
        return false;
    const struct fs_op claim = appends_claim(v->l, &v->shared, v->appends, &v->scratch);
    return script_try(v->script, SIDE_THEIRS, claim, NULL) == OK &&
           script_append(v->script, &item->mine, item->base.size,
                         checksum64(&item->mine.ino, sizeof item->mine.ino, v->appends));
}

/* SV7 */
static void list_overruled(struct salvage *v, const struct item *item)
{
    struct unmade_notice notice = {.ino = item->theirs.ino, .fate = APART_QUARANTINED};
    if (notice.ino == FS_ROOT_INO) {
        notice.dir = FS_ROOT_INO;
        notice.name = bytes_from(".");
    } else if (has_name_there(v, item)) {
        notice.dir = their_directory(v);
        notice.name = item->name;
    }
    salvage_list_unmade(v, notice);
}

void salvage_merge_in_place(struct salvage *v, const struct item *item)
{
    if (!item->base.ino)
        return;
    salvage_note_edit(v, &item->theirs);
    if (!item->placed)
        move_or_link(v, item);
    merge_attributes(v, item);
    if (v->effects.overruled)
        list_overruled(v, item);
}

static bool is_written(const struct item *item)
{
    return !item->base.ino || item->change >= BASE_APPENDED || item->mine.size != item->base.size;
}

void salvage_merge_file(struct salvage *v, const struct item *item)
{
    bool written = is_written(item);
    if (!item->theirs.ino && !written && item->placed)
        return; /* the peer has removed it, and only attributes have changed here */
    if (item->theirs.ino && (!written || append(v, item) || has_arrived(v, item, &item->theirs)))
        salvage_merge_in_place(v, item);
    else
        copy_file(v, item);
}

uint64_t salvage_merge_directory(struct salvage *v, const struct item *item)
{
    if (!item->theirs.ino)
        return item->placed ? 0 : make_directory(v, their_directory(v), item);
    salvage_merge_in_place(v, item);
    return item->theirs.ino;
}

/* --- files that belong together: SV5 --- */

struct bytes salvage_set_mark(struct salvage *v)
{
    char *name = arena_alloc(&v->scratch, 40);
    (void)snprintf(name, 40, "user.pactfs.salvage-node%u", v->l->group.net->self);
    return bytes_from(name);
}

bool salvage_set_has_changed(struct salvage *v, enum side side, uint64_t dir,
                             const struct past *clock)
{
    return !past_has(clock, head_of(v, side, dir));
}

uint64_t salvage_enter_set(struct salvage *v, const struct item *item, struct frame *frame)
{
    uint64_t parent = their_directory(v), theirs = item->theirs.ino;
    if (!theirs) {
        const struct fs_attr there = salvage_look_up(v, parent, item->name);
        theirs = type_of(&there) == FS_DIR ? there.ino : 0;
    }
    bool resumes = theirs && get_xattr(v, SIDE_THEIRS, theirs, salvage_set_mark(v)).err == OK;
    struct spot spot = {.dir = parent, .name = name_of(item->name)};
    if (theirs && !resumes &&
        salvage_set_has_changed(v, SIDE_THEIRS, theirs, journal_past(v->l->journal))) {
        spot.name = conflict_name(v, item->name, &item->mine, 1);
        spot.conflicts = true;
        spot.found = salvage_look_up(v, parent, bytes_of(&spot.name)).ino;
        frame->theirs = put_directory(v, &spot, &item->mine);
        frame->is_copy = true;
        v->effects.conflict = spot.name;
        return 0;
    }
    frame->is_copy = item->base.ino && !item->theirs.ino; /* the peer has removed all of it */
    if (!theirs)
        theirs = frame->theirs = make_directory(v, parent, item);
    if (frame->is_copy)
        salvage_list_kept(v, parent, item->name, theirs);
    script_do(v->script, SIDE_THEIRS,
              (struct fs_op){.code = FS_SETXATTR, .ino = theirs, .name = salvage_set_mark(v)});
    return theirs;
}

static struct name name_with(struct bytes stem, const char *end)
{
    struct name name = name_of(stem);
    INVARIANT(stem.len + strlen(end) <= FS_NAME_MAX);
    memcpy(name.data + name.len, end, strlen(end));
    name.len += strlen(end);
    return name;
}

/* An SQLite database and its journals. */
struct database {
    struct bytes name;
    struct fs_attr mine[DB_SHM], theirs[DB_SHM];
};

static bool find_database(struct salvage *v, uint64_t dir, struct database *d)
{
    bool has_journal = false;
    for (enum db_file i = DB_MAIN; i < DB_SHM; i++) {
        const struct name name = name_with(d->name, db_suffix(i));
        const struct fs_op op = {
            .code = FS_LOOKUP, .ino = v->frames[v->depth - 1].attr.ino, .name = bytes_of(&name)};
        struct fs_result mine;
        script_try(v->script, SIDE_MINE, op, &mine);
        d->mine[i] = type_of(&mine.attr) == FS_REG ? mine.attr : (struct fs_attr){0};
        d->theirs[i] = salvage_look_up(v, dir, op.name);
        has_journal |= i && (d->mine[i].ino || d->theirs[i].ino);
    }
    return d->mine[0].ino && has_journal;
}

static bool database_has_changed(struct salvage *v, const struct database *d)
{
    bool changed = false;
    for (enum db_file i = DB_MAIN; i < DB_SHM && !changed; i++)
        changed = d->theirs[i].ino && !salvage_is_unchanged(v, &d->theirs[i]) &&
                  !has_same_contents(v, &d->mine[i], &d->theirs[i]);
    return changed;
}

static void copy_database(struct salvage *v, uint64_t dir, const struct database *d)
{
    struct fs_attr latest = d->mine[0];
    for (enum db_file i = DB_JOURNAL; i < DB_SHM; i++)
        latest.mtime = d->mine[i].mtime > latest.mtime ? d->mine[i].mtime : latest.mtime;
    struct name copy;
    for (uint32_t attempt = 1;; attempt++) {
        copy = conflict_name(v, d->name, &latest, attempt);
        const struct fs_attr there = salvage_look_up(v, dir, bytes_of(&copy));
        if (!there.ino || has_same_contents(v, &d->mine[0], &there))
            break;
    }
    for (enum db_file i = DB_MAIN; i < DB_SHM; i++) {
        struct spot spot = {.dir = dir, .name = name_with(bytes_of(&copy), db_suffix(i))};
        const struct fs_attr there = salvage_look_up(v, dir, bytes_of(&spot.name));
        spot.conflicts = i == 0;
        spot.replaces = there.ino; /* by an interrupted salvage, before further changes here */
        spot.ctime = there.ctime;
        if (d->mine[i].ino && !has_same_contents(v, &d->mine[i], &there))
            put_file(v, &spot, &d->mine[i], 0);
    }
}

bool salvage_merge_database(struct salvage *v, const struct item *item)
{
    struct database d = {.name = db_main_name(item->name)};
    if (type_of(&item->mine) != FS_REG || d.name.len > DATABASE_NAME_MAX || !is_written(item))
        return false;
    uint64_t dir = their_directory(v);
    if (!find_database(v, dir, &d))
        return false;
    bool removed = !d.theirs[0].ino && stat_at(v, SIDE_BASE, d.mine[0].ino).ino;
    if (!removed && !database_has_changed(v, &d))
        return false;
    copy_database(v, dir, &d);
    return true;
}
