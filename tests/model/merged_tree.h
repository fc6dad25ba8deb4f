/* SPDX-License-Identifier: MIT
 *
 * merged_tree.h: one history, merged in memory. See same_tree_test.py.
 */
#ifndef PACTFS_TESTS_MODEL_MERGED_TREE_H
#define PACTFS_TESTS_MODEL_MERGED_TREE_H

#include <stddef.h>

/* `before` is a script of ../unit/reconcile/script.c. `turns` are such scripts between bars, each
 * behind "A:" or "B:"; it is overwritten. B's changes are replayed last. `tree`: as print_tree. */
void merge_history(const char *before, char *turns, char *tree, size_t size);

#endif
