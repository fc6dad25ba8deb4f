/* SPDX-License-Identifier: MIT
 *
 * rows.h: two histories, in the scripts of script.c, and the tree that every scheme makes of them.
 */
#ifndef PACTFS_TESTS_RECONCILE_ROWS_H
#define PACTFS_TESTS_RECONCILE_ROWS_H

#include <stddef.h>

struct row {
    const char *name, *before, *a, *b; /* what is there; what A does, and B, later */
    const char *then;                  /* what is there in the end */
    const char *b_first;               /* the same when B comes back first; NULL: no difference */
};

extern const struct row rows[];
extern const size_t row_count;

#endif
