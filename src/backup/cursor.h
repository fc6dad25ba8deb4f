/* SPDX-License-Identifier: MIT
 *
 * cursor.h: opens the directories of a tree that is being restored. It moves from the last one to
 * the next, so a walk of the tree costs the same at any depth.
 *
 * Invariants
 *   CU1  It follows no symbolic link.
 *   CU2  It uses ".." only if that leads to the directory through which it came. Otherwise it
 *        starts again at the top.
 */
#ifndef PACTFS_BACKUP_CURSOR_H
#define PACTFS_BACKUP_CURSOR_H

#include "core/backup/tree.h"

/* All zero but `top`: it is at the top. */
struct dir_cursor {
    int top; /* stays the caller's */
    /* private */
    struct dir_step *steps; /* from the top down */
    uint32_t depth, room;
    int fd; /* of the last step */
};

/* The descriptor of `dir` (NULL: the top), valid until the next call; -1 with errno. */
int dir_cursor_open(struct dir_cursor *cursor, const struct tree_node *dir);
void dir_cursor_free(struct dir_cursor *cursor);

#endif
