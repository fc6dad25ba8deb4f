/* SPDX-License-Identifier: MIT
 *
 * record.h: what a backup consists of: records, in this order:
 *
 *   BEGIN                which backup of which volume, and from which earlier one it goes on
 *   ITEM, NAMES, MAP     every inode that has changed since; NAMES and MAP follow their ITEM
 *   DATA                 of files, in the order of inodes: blocks that have changed
 *   AGAIN, FRAMES, END   what is left to do, and where things are
 *
 * The bytes are protobuf (proto/backup.proto), so that later versions can add to them and other
 * programs can read them.
 *
 * Law
 *   BR1  backup_decode(backup_encode(r)) gives r. Whatever bytes it is given, it reads none outside
 *        them, and answers DECODE rather than a record that breaks a limit stated here.
 */
#ifndef PACTFS_BACKUP_RECORD_H
#define PACTFS_BACKUP_RECORD_H

#include "core/base/arena.h"
#include "core/base/timeline.h"
#include "core/fs/fs.h"

#define BACKUP_FORMAT     2u
#define BACKUP_ID         16u
#define BACKUP_UNIT       4096u      /* of a map */
#define BACKUP_DATA_MAX   FS_IO_MAX  /* bytes of one DATA */
#define BACKUP_LIST_MAX   4096u      /* names, runs, inodes, frames of one record */
#define BACKUP_RECORD_MAX (4u << 20) /* bytes of one, encoded */
#define BACKUP_NAME_MAX   255u       /* of a volume */

enum backup_kind {
    BACKUP_UNKNOWN, /* of a later version: to be passed over */
    BACKUP_BEGIN,
    BACKUP_ITEM,
    BACKUP_NAMES,
    BACKUP_MAP,
    BACKUP_DATA,
    BACKUP_AGAIN,
    BACKUP_FRAMES,
    BACKUP_END
};

/* The end of the last DATA that an upload has sent, and the bytes of data up to there. */
struct backup_reached {
    uint64_t ino, offset, bytes;
};

struct backup_begin {
    uint8_t id[BACKUP_ID], after[BACKUP_ID]; /* after: zeros where it is whole */
    uint8_t volume[16];
    struct bytes name;
    struct bytes settings;    /* see backup/settings.h; may be empty */
    struct bytes seen;        /* of a multi-site volume: the vector clock of `at`; or empty */
    int64_t made;             /* nanoseconds since 1970 */
    uint64_t at;              /* the state: the time of a stamp */
    struct ancestry ancestry; /* of `at` */
    /* Names a gossip replica's clock. Else the view's number, for releases before 0.6; or 0. */
    uint64_t view;
    uint32_t number; /* from 1 on */
    uint32_t format; /* decode: BACKUP_FORMAT at most */
    /* The upload that has some of its data in the first `size` bytes (resume.h); or zeros. */
    struct backup_resumes {
        uint8_t id[BACKUP_ID];
        uint64_t size;
    } resumes;
    struct backup_reached reached; /* of a checkpoint; else zeros */
    uint64_t snapshot;             /* not 0: it only holds that snapshot for later backups */
};

struct backup_attribute {
    struct bytes name, value;
};

struct backup_item {
    struct fs_attr attr;
    struct bytes target;
    const struct backup_attribute *attributes;
    uint32_t attribute_count;
    bool mapped; /* MAP says where its data is; else all of it is data */
};

struct backup_name {
    struct bytes name;
    uint64_t ino;
};

struct backup_record {
    enum backup_kind kind;
    uint64_t ino; /* NAMES, MAP, DATA; ITEM: attr.ino */
    struct backup_begin begin;
    struct backup_item item;
    const struct backup_name *names; /* NAMES */
    const uint64_t *numbers;         /* MAP: runs; AGAIN: inodes; FRAMES: lengths */
    const uint64_t *inos;            /* FRAMES: of each */
    uint32_t count;                  /* of those above */
    uint64_t offset;                 /* DATA */
    struct bytes data;
    uint64_t items, bytes; /* END */
};

/* With its length in front, in arena memory. */
struct bytes backup_encode(const struct backup_record *record, struct arena *arena);

/* Takes one record from the front of *bytes. It points into them and into the arena. NOENT: there
 * is none; DECODE: that is no record; NEWER_FORMAT: a BEGIN of a format that is not known. */
enum err backup_decode(struct bytes *bytes, struct arena *arena, struct backup_record *out);

#endif
