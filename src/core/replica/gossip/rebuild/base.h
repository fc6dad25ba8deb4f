/* SPDX-License-Identifier: MIT
 *
 * base.h: the base of a three-way merge: this replica's tree before the updates that the
 * other side lacks. It is read from the undo log and the images (images.h), and holds inodes,
 * names and attributes, but no file contents.
 */
#ifndef PACTFS_REPLICA_GOSSIP_BASE_H
#define PACTFS_REPLICA_GOSSIP_BASE_H

#include "core/base/past.h"
#include "core/fs/fs.h"
#include "core/store/store.h"

struct journal;
struct base;

/* A name that the base has and the replica has removed or moved. */
struct old_name {
    uint64_t dir, ino;
    struct bytes name;
    bool done;             /* the caller's */
    struct old_name *next; /* of the same inode */
};

static inline bool base_holds(uint8_t kind)
{
    return kind == OBJECT_INODE || kind == OBJECT_DIRENT || kind == OBJECT_XATTR;
}

/* `shared`: what the other side has. If it lacks updates that were omitted without images, the base
 * is empty: every inode counts as new. The journal is settled, and neither it, the tree nor
 * `shared` changes until base_free. Never NULL. */
struct base *base_new(struct journal *j, struct store *store, const struct past *shared);
void base_free(struct base *base);
/* Reads an update or image, as fs_apply, and writes nothing. result->end: the base is complete, and
 * the functions below may be called. */
enum err base_load(struct base *base, struct workspace *ws, struct fs_result *result);

/* May the base lack updates that the other side has? It is empty, or their images are merged with
 * later ones. */
bool base_may_be_older(const struct base *base);

/* GETATTR or GETXATTR, at once. BUSY: the value is too long to be in the base. Each object has its
 * own oldest image, so the base need not be a whole tree: it may lack the inode of an entry. */
enum err base_read(const struct base *base, struct workspace *ws, const struct fs_op *op,
                   struct fs_result *result);
/* The inode that has the name in the base, or 0. */
uint64_t base_holder_of(struct base *base, uint64_t dir, struct bytes name);
/* Does the base have this entry of the replica's directory too? */
bool base_has_entry(struct base *base, uint64_t dir, const struct fs_entry *entry);

enum base_change {
    BASE_UNCHANGED,
    BASE_METADATA,  /* attributes, or the names in a directory */
    BASE_APPENDED,  /* that, and clients' appends (SV8 of salvage.h), all of them unshared */
    BASE_REWRITTEN, /* any other change of the contents */
};
enum base_change base_change_of(const struct base *base, uint64_t ino);

/* The old names of one inode, or NULL; all old names, by index, then NULL. */
struct old_name *base_old_names(const struct base *base, uint64_t ino);
struct old_name *base_old_name_at(const struct base *base, uint32_t index);
/* The base had this entry too, although its images do not show it. */
void base_add_old_name(struct base *base, uint64_t dir, struct bytes name, uint64_t ino);
/* Both sides have this directory. An empty base adds it to the changed inodes. */
void base_note_directory(struct base *base, uint64_t ino);
/* The inodes that have changed or have an old name, by index, then 0. New ones are added last. */
uint64_t base_changed_at(const struct base *base, uint32_t index);
/* The file has another name now, which is copied. */
void base_rename(struct base *base, struct old_name *old, uint64_t dir, struct bytes name);

#endif
