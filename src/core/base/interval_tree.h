/* SPDX-License-Identifier: MIT
 *
 * interval_tree.h: ranges that may overlap, with a search for those that overlap a given one. Each
 * call takes logarithmic time on average. The caller owns the nodes.
 *
 * Invariants
 *   IT1  Nodes are in the order of `first`, and then of their insertion.
 *   IT2  No node has a higher priority than its parent. A priority is a hash of the node's serial
 *        number, so the tree is balanced for any order of insertion (a treap).
 *   IT3  `reach` is the greatest `last` in the node's subtree.
 */
#ifndef PACTFS_BASE_INTERVAL_TREE_H
#define PACTFS_BASE_INTERVAL_TREE_H

#include <stdint.h>

struct interval {
    uint64_t first, last; /* inclusive. They do not change while it is in a tree */
    /* private */
    uint64_t reach, serial;
    struct interval *left, *right;
};

/* All zero: it is empty. */
struct interval_tree {
    struct interval *root;
    uint64_t serial;
    uint64_t visits; /* nodes that searches have looked at */
};

void interval_insert(struct interval_tree *tree, struct interval *node);
void interval_remove(struct interval_tree *tree, struct interval *node);
/* The first node after `after` (NULL: of all) that overlaps [first, last]; or NULL. */
struct interval *interval_next(struct interval_tree *tree, uint64_t first, uint64_t last,
                               const struct interval *after);

#endif
