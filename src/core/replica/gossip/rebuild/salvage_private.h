/* SPDX-License-Identifier: MIT
 *
 * salvage_private.h: what the files of a salvage share.
 *
 *   salvage.c   the walk
 *   entries.c   what it does at the peer for each name
 *   ancestor.c  which versions both replicas have seen, where the base does not tell
 */
#ifndef PACTFS_REPLICA_GOSSIP_SALVAGE_PRIVATE_H
#define PACTFS_REPLICA_GOSSIP_SALVAGE_PRIVATE_H

#include "core/base/hash_table.h"
#include "core/base/same_bytes.h"
#include "core/fs/inode.h"
#include "core/replica/gossip/rebuild/base.h"
#include "core/replica/gossip/rebuild/salvage.h"
#include "core/wire/notices.h"

#define EDITS_MAX 4u

struct name {
    uint8_t data[FS_NAME_MAX + 1];
    size_t len;
};

/* A directory on the walk's path. */
struct frame {
    struct fs_attr attr;
    struct name name;
    uint64_t cookie; /* of the last entry that was visited */
    uint64_t theirs; /* the directory that takes its entries; 0: not known yet */
    bool all_new;    /* the base does not count for its entries */
    bool is_copy;    /* nor do the peer's inodes: SV5 */
    bool in_set;
};

/* What has become of one of this replica's inodes. */
struct outcome {
    uint64_t ino;
    uint64_t copy;   /* the peer's file with its new contents, or 0 */
    bool edited;     /* the peer's inode was unchanged until the salvage changed it */
    bool spared;     /* a directory in which nothing is removed: SV5 */
    bool outdated;   /* SV13: the peer should end without this inode */
    uint64_t marked; /* the peer's directory with the mark of this set, or 0 */
};
#define OUTCOME_SHAPE ((struct hash_shape){sizeof(uint64_t), sizeof(struct outcome)})

/* What a step changes in the salvage when it has succeeded: SC1. */
struct effects {
    uint64_t edited[EDITS_MAX];
    uint32_t edit_count;
    struct old_name *moved, *reused, *parked;
    uint64_t parked_dir, copy, outdated;
    struct name parked_name, conflict;
    bool overruled; /* SV7 */
};

struct salvage {
    struct lazy *l;
    struct script *script;
    struct base *base;
    struct past shared;
    struct stamp shared_room[PAST_MOST];
    bool absorbs;
    uint64_t appends;
    int64_t recent;       /* a new file that was not written since is taken to be closed */
    struct arena scratch; /* of one run of a step */
    enum {
        STAGE_LOAD,
        STAGE_RECALL,
        STAGE_WALK,
        STAGE_REMOVE,
        STAGE_REMAINS,
        STAGE_REVIEW,
        STAGE_SNAPSHOTS,
        STAGE_END
    } stage;
    struct frame *frames;
    uint32_t depth, room;
    uint32_t next_changed; /* STAGE_RECALL: index of a changed inode */
    uint64_t their_cookie; /* and of the last entry that the peer has listed in it */
    uint32_t next_old;     /* STAGE_REMOVE, STAGE_REMAINS: index of an old name */
    uint32_t next_outcome; /* STAGE_REVIEW */
    uint64_t snapshot;     /* STAGE_SNAPSHOTS: the number of the last one that was compared */
    bool removed;          /* something, in this pass over them */
    bool overruled;        /* by any step */
    struct hash_table outcomes;
    struct hash_table left_out; /* the likenesses of files that the peer has seen, and lacks */
    struct effects effects;
};

/* One name of this replica. An attribute's `ino` is 0 where there is no such file. */
struct item {
    struct bytes name;
    struct fs_attr mine, base, theirs;
    enum base_change change;
    bool placed; /* the base has it under this name */
};

struct value {
    enum err err;
    struct bytes bytes;
};

static inline struct bytes bytes_of(const struct name *name)
{
    return (struct bytes){name->data, name->len};
}

static inline struct name name_of(struct bytes bytes)
{
    struct name name = {.len = bytes.len};
    memcpy(name.data, bytes.data, bytes.len);
    return name;
}

/* --- looking --- */

static inline uint32_t type_of(const struct fs_attr *attr)
{
    return attr->mode & FS_TYPE;
}

static inline struct fs_attr stat_at(struct salvage *v, enum side side, uint64_t ino)
{
    struct fs_result result = {0};
    if (side != SIDE_BASE || v->base)
        script_try(v->script, side, (struct fs_op){.code = FS_GETATTR, .ino = ino}, &result);
    return result.attr.ino == ino && result.attr.nlink ? result.attr : (struct fs_attr){0};
}

static inline struct outcome outcome_of(const struct salvage *v, uint64_t ino)
{
    const struct outcome *found = hash_find(&v->outcomes, OUTCOME_SHAPE, &ino);
    return found ? *found : (struct outcome){0};
}

static inline struct value get_xattr(struct salvage *v, enum side side, uint64_t ino,
                                     struct bytes name)
{
    struct fs_result result;
    enum err err = script_try(
        v->script, side, (struct fs_op){.code = FS_GETXATTR, .ino = ino, .name = name}, &result);
    return (struct value){err, result.value};
}

static inline struct cursor read_xattr(struct salvage *v, enum side side, uint64_t ino,
                                       const char *name)
{
    const struct value value = get_xattr(v, side, ino, bytes_from(name));
    return cursor_over(value.bytes.data, value.bytes.len);
}

/* Has the inode lost this name here, and the peer has yet to follow? NULL: no. */
static inline struct old_name *old_name_of(const struct salvage *v, uint64_t ino, uint64_t dir,
                                           struct bytes name)
{
    struct old_name *old = v->base ? base_old_names(v->base, ino) : NULL;
    while (old && (old->done || old->dir != dir || !same_bytes(old->name, name)))
        old = old->next;
    return old;
}

static inline struct fs_op next_entry_op(uint64_t dir, uint64_t cookie)
{
    return (struct fs_op){
        .code = FS_READDIR, .ino = dir, .offset = cookie, .length = 1, .flags = FS_READDIR_PLUS};
}

/* --- entries.c --- */

struct fs_attr salvage_look_up(struct salvage *v, uint64_t dir, struct bytes name);
void salvage_note_edit(struct salvage *v, const struct fs_attr *theirs);
/* SV2, also if the file is changed before the operation arrives. */
void salvage_only_if_unchanged(struct fs_op *op, int64_t ctime);
/* SV4 */
void salvage_list_kept(struct salvage *v, uint64_t dir, struct bytes name, uint64_t ino);
/* SV7, SV13; sets notice.node. */
void salvage_list_unmade(struct salvage *v, struct unmade_notice notice);
/* In the root, where the next salvage finds what an interrupted one has left. */
struct name salvage_draft_name(const struct salvage *v);
bool salvage_is_draft(uint64_t dir, struct bytes name);
/* The peer has the inode, and it needs no other contents. */
void salvage_merge_in_place(struct salvage *v, const struct item *item);
void salvage_merge_file(struct salvage *v, const struct item *item);
/* Returns the peer's directory, or 0 if that is not needed yet. */
uint64_t salvage_merge_directory(struct salvage *v, const struct item *item);
struct bytes salvage_set_mark(struct salvage *v);
/* Has an update that the clock lacks changed the set? False also if the directory is none. */
bool salvage_set_has_changed(struct salvage *v, enum side side, uint64_t dir,
                             const struct past *clock);
/* A set that only this replica has changed is merged file by file. It is marked meanwhile, so that
 * a repeated salvage does not take its own changes for the peer's. Sets frame->theirs if the set
 * becomes a copy, and returns the directory that it has marked, or 0. */
uint64_t salvage_enter_set(struct salvage *v, const struct item *item, struct frame *frame);
/* False: the file is merged by itself. */
bool salvage_merge_database(struct salvage *v, const struct item *item);

/* --- ancestor.c --- */

/* SV11: the original of this side's file, if the other side has seen the copied version; or 0. */
uint64_t salvage_original_of(struct salvage *v, enum side side, uint64_t ino);
/* Have earlier salvages put this replica's file in the place of the inode `earlier`? */
bool salvage_succeeds(const struct salvage *v, uint64_t mine, uint64_t earlier);
/* SV2. Every change of an inode sets its ctime. */
bool salvage_is_unchanged(struct salvage *v, const struct fs_attr *theirs);
/* SV12: the peer has seen the item and lacks it, so it is not sent. */
void salvage_note_left_out(struct salvage *v, const struct item *item);
bool salvage_is_like_one_left_out(const struct salvage *v, struct bytes name,
                                  const struct fs_attr *theirs);
/* SV9, SV11: amends what the base has said of the item. */
void salvage_correct_base(struct salvage *v, struct item *item);
/* SV9. Lists the peer's side of each directory that has changed here, for old names that the base
 * lacks. A subdirectory that gets one is listed in its turn. */
void salvage_recall_next(struct salvage *v);

#endif
