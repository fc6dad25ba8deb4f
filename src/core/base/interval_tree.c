/* SPDX-License-Identifier: MIT
 *
 * interval_tree.c: see interval_tree.h.
 *
 * Sources: Seidel and Aragon, "Randomized search trees" (1996); Cormen et al., "Introduction to
 * Algorithms", on interval trees.
 */
#include "core/base/interval_tree.h"

#include <stdbool.h>
#include <stddef.h>

#include "core/base/assert.h"

static bool is_before(const struct interval *a, const struct interval *b)
{
    return a->first != b->first ? a->first < b->first : a->serial < b->serial;
}

static uint64_t priority(const struct interval *node)
{
    uint64_t hash = node->serial * UINT64_C(0x9e3779b97f4a7c15);
    hash = (hash ^ hash >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    return (hash ^ hash >> 27) * UINT64_C(0x94d049bb133111eb);
}

/* IT3 */
static struct interval *refresh(struct interval *node)
{
    node->reach = node->last;
    if (node->left && node->left->reach > node->reach)
        node->reach = node->left->reach;
    if (node->right && node->right->reach > node->reach)
        node->reach = node->right->reach;
    return node;
}

/* All of `low` is before all of `high`. */
static struct interval *join(struct interval *low, struct interval *high)
{
    if (!low || !high)
        return low ? low : high;
    if (priority(low) > priority(high)) {
        low->right = join(low->right, high);
        return refresh(low);
    }
    high->left = join(low, high->left);
    return refresh(high);
}

static void split(struct interval *top, const struct interval *at, struct interval **low,
                  struct interval **high)
{
    if (!top) {
        *low = *high = NULL;
        return;
    }
    if (is_before(top, at)) {
        *low = top;
        split(top->right, at, &top->right, high);
    } else {
        *high = top;
        split(top->left, at, low, &top->left);
    }
    refresh(top);
}

void interval_insert(struct interval_tree *tree, struct interval *node)
{
    struct interval *low, *high;
    INVARIANT(node->first <= node->last);
    node->serial = ++tree->serial;
    node->left = node->right = NULL;
    split(tree->root, node, &low, &high);
    tree->root = join(join(low, refresh(node)), high);
}

static struct interval *without(struct interval *top, const struct interval *node)
{
    INVARIANT(top != NULL); /* IT1 */
    if (top == node)
        return join(top->left, top->right);
    if (is_before(node, top))
        top->left = without(top->left, node);
    else
        top->right = without(top->right, node);
    return refresh(top);
}

void interval_remove(struct interval_tree *tree, struct interval *node)
{
    tree->root = without(tree->root, node);
}

static struct interval *search(struct interval_tree *tree, struct interval *top,
                               const struct interval *range, const struct interval *after)
{
    for (; top && top->reach >= range->first; top = top->right) {
        tree->visits++;
        if (after && !is_before(after, top))
            continue;
        struct interval *found = search(tree, top->left, range, after);
        if (found || top->first > range->last)
            return found;
        if (top->last >= range->first)
            return top;
    }
    return NULL;
}

struct interval *interval_next(struct interval_tree *tree, uint64_t first, uint64_t last,
                               const struct interval *after)
{
    return search(tree, tree->root, &(struct interval){.first = first, .last = last}, after);
}
