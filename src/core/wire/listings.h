/* SPDX-License-Identifier: MIT
 *
 * listings.h: the entries of the lists that are no directories (core/fs/snapshots.h).
 *
 * All releases send them as directory entries, and a reply does not say which list it is from. So
 * the caller chooses the decoder, and only listings.c knows which attribute carries which field.
 * Every entry decodes. Names are not copied.
 */
#ifndef PACTFS_WIRE_LISTINGS_H
#define PACTFS_WIRE_LISTINGS_H

#include "core/fs/fs.h"

/* FS_TRASH_INO: a name that was removed. */
struct trash_entry {
    struct bytes name;
    uint64_t dir;
    uint64_t removed_ns; /* since 1970, as are all times here */
    struct fs_attr attr; /* of the file then; rdev and ctime are not sent */
};

/* FS_VERSIONS_INO: earlier contents of a file. */
struct version_entry {
    struct bytes machine; /* that closed it; "?": unknown */
    uint64_t number;      /* 0: it has none */
    uint64_t base;        /* the number of the version that it began from */
    uint64_t made_ns;
    uint64_t state_time; /* for FS_BEGIN_AT */
    struct fs_attr attr; /* of the file then; rdev, ctime, btime and flags are not sent */
};

/* FS_TOLD_INO: a change that met a concurrent one. */
struct conflict_entry {
    struct bytes name; /* of the file, or of its conflict copy */
    uint64_t dir;      /* 0: the name is unknown */
    uint64_t ino;
    uint64_t key; /* for a dismissal */
    uint64_t made_ns;
    uint64_t state_time;     /* of the state that its author had seen; 0: unknown */
    uint32_t machine, other; /* the authors of the two changes; other 0: unknown */
    uint32_t fate;           /* enum apart_fate */
    bool moved;              /* the file has been removed or renamed since */
};

/* FS_TOLD_INO with this flag of READDIR: the offline clients. */
#define FS_TOLD_MACHINES 1u
struct machine_entry {
    struct bytes name;
    uint32_t number;
    uint64_t heard_ns;
    bool dismissed;
};

/* UNLINK in FS_TOLD_INO: takes a conflict or an offline client off its list. */
struct dismissal {
    enum { DISMISS_CONFLICT, DISMISS_MACHINE } kind;
    uint64_t conflict_key;
    uint32_t machine;
};

struct fs_entry trash_entry_encode(const struct trash_entry *entry, uint64_t cookie);
struct trash_entry trash_entry_decode(const struct fs_entry *entry);
struct fs_entry version_entry_encode(const struct version_entry *entry, uint64_t cookie);
struct version_entry version_entry_decode(const struct fs_entry *entry);
struct fs_entry conflict_entry_encode(const struct conflict_entry *entry, uint64_t cookie);
struct conflict_entry conflict_entry_decode(const struct fs_entry *entry);
struct fs_entry machine_entry_encode(const struct machine_entry *entry, uint64_t cookie);
struct machine_entry machine_entry_decode(const struct fs_entry *entry);
/* Leaves the operation's credentials and time as they are. */
void dismissal_encode(struct dismissal dismissal, struct fs_op *op);
struct dismissal dismissal_decode(const struct fs_op *op);

#endif
