/* SPDX-License-Identifier: MIT
 *
 * names.h: the paths of the feed's events. The store knows a directory's parent, but no inode's
 * name, so a name may have to be searched for. An event then gets a placeholder, which is filled
 * later. The invariants are in names.c.
 */
#ifndef PACTFS_REPLICA_FEED_NAMES_H
#define PACTFS_REPLICA_FEED_NAMES_H

#include "core/base/hash_table.h"
#include "core/fs/dir.h"
#include "core/replica/name_hints.h"
#include "core/store/store.h"

#define FEED_LINKS_MAX 8u    /* names of one file that get its events */
#define FEED_DEPTH_MAX 2048u /* directories above an event */

enum name_state {
    NAME_KNOWN,
    NAME_WANTED, /* a placeholder */
    NAME_NONE,   /* the file had no name */
    NAME_LOST,   /* it cannot be found any more */
};

/* One name of an inode at one moment. Events share it, and it is counted. */
struct feed_name {
    uint32_t references;
    enum name_state state;
    uint64_t ino;
    struct feed_name *dir;   /* NULL: the root, or a file whose name is not known */
    struct feed_name *link;  /* of a file: another of its names; or NULL */
    struct feed_name *later; /* of a wanted directory: another placeholder for it; or NULL */
    struct bytes name;
    struct inode *inode; /* of a directory that is some name's `dir`: its permissions */
};

/* An entry of a directory. */
struct feed_entry {
    uint64_t dir, bucket;
    struct dir_entry entry;
};

/* Zero, but for the first two members, which outlive it. */
struct feed_names {
    struct store *store;
    struct arena *scratch; /* the caller resets it between calls */
    struct hash_table directories, wanted;
    uint64_t forgotten; /* counts names_forget_directories */
    struct name_hints hints;
    struct {
        uint64_t ino; /* 0: none is under way */
        uint64_t dir; /* the only one that is searched; 0: all */
        struct object_key next;
    } search;
};

/* The newest state of an inode, in `scratch`. False: it does not exist, or is unreadable. */
bool names_read_inode(struct feed_names *names, uint64_t ino, struct inode *out);

/* These two return a reference, for the store's present state. It is never NULL. */
struct feed_name *feed_name_of_entry(struct feed_names *names, const struct feed_entry *entry);
struct feed_name *feed_name_of_inode(struct feed_names *names, const struct inode *inode);
struct feed_name *name_ref(struct feed_name *name);
void name_unref(struct feed_name *name); /* accepts NULL */
/* The state of the whole path, with all links: LOST or WANTED if a part of it is. */
enum name_state name_path_state(const struct feed_name *name);

/* Before the commit that removes the entry; after the one that adds it. */
void names_removing(struct feed_names *names, const struct feed_entry *entry);
void names_added(struct feed_names *names, const struct feed_entry *entry);
/* The entry exists, which may save a search. */
void names_hint(struct feed_names *names, const struct feed_entry *entry);
/* Before and after a commit that moves a directory. The latter also after one that changes a
 * directory's permissions. */
void names_directory_moves(struct feed_names *names);
void names_forget_directories(struct feed_names *names);
/* Until they are forgotten, paths lead through this entry of a directory, even if it goes. */
void names_keep_directory(struct feed_names *names, const struct feed_entry *entry);

/* One bounded step of the search. False: no name is wanted any more. */
bool feed_names_search(struct feed_names *names);
void feed_names_free(struct feed_names *names);

#endif
