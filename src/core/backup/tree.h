/* SPDX-License-Identifier: MIT
 *
 * tree.h: the files of a volume, put together from a backup and those that it goes on from.
 *
 * Law
 *   BT1  What the newest backup says of an inode holds, and nothing that older ones say of it.
 *   BT2  There is what has a name, from the root on. An inode of which the newest backup that knows
 *        the directory has no name any more is gone.
 *
 * Memory: some 300 bytes for each inode with its name, in an arena.
 */
#ifndef PACTFS_BACKUP_TREE_H
#define PACTFS_BACKUP_TREE_H

#include "core/backup/record.h"
#include "core/backup/spans.h"
#include "core/base/hash_table.h"

struct tree_part; /* names, or runs, as one record brought them */

struct tree_node {
    struct backup_item item;
    struct tree_part *first, *last;
    uint32_t age;          /* 0: of the newest backup, 1: of the one before it, ... */
    bool torn;             /* the backup could not read all of its data */
    bool reached;          /* it has a name: those that follow are set */
    bool left_out;         /* free for whoever restores: it is not there */
    uint32_t depth;        /* the names in its path, from the top of what was asked for */
    struct tree_node *dir; /* NULL: the top of what was asked for */
    struct bytes name;     /* ended by a NUL */
};

/* Another name of a file that has one already. */
struct tree_link {
    const struct tree_node *node, *dir;
    struct bytes name;
};

struct tree {
    struct arena arena;
    struct hash_table nodes; /* by inode */
    uint32_t age;
    struct tree_node *latest; /* the ITEM that was added last; NULL: it does not count (BT1) */
    uint64_t latest_ino;
    /* bt_reach */
    struct tree_node **dirs; /* each behind the one that it is in; subtrees stay together */
    uint32_t dir_count, dir_room;
    struct tree_node **files; /* all that are no directories, by inode */
    uint32_t file_count, file_room;
    struct tree_link *links;
    uint32_t link_count, link_room;
};

void bt_init(struct tree *tree);
void bt_free(struct tree *tree);

/* ITEM, NAMES and MAP of one backup in their order; others are passed over. Copied. DECODE: it does
 * not belong there. */
enum err bt_add(struct tree *tree, const struct backup_record *record);
/* What follows is of the backup before. */
void bt_older(struct tree *tree);

/* The inode, or NULL. */
struct tree_node *bt_find(const struct tree *tree, uint64_t ino);
/* Finds all that is there at `path` (from the root; "": everything) and below. Once. NOENT: there
 * is nothing; CORRUPT: something is missing, or a directory lies in itself; all else is found. */
enum err bt_reach(struct tree *tree, const char *path);
/* Calls each(ctx, record) for the ITEM of an inode, and for its NAMES or MAP: as for a new backup,
 * until it answers an error. */
enum err bt_tell(const struct tree_node *node,
                 enum err (*each)(void *ctx, const struct backup_record *record), void *ctx);
/* Where the file holds data, into *spans, which is empty. */
void bt_spans(const struct tree_node *node, struct spans *spans);
static inline bool bt_is_dir(const struct tree_node *node)
{
    return (node->item.attr.mode & 0170000u) == 0040000u;
}

#endif
