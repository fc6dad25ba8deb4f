/* SPDX-License-Identifier: MIT
 *
 * tree.h: which volume of a cell is at which path (core/cell/paths.h), as a client learns it.
 */
#ifndef PACTFS_ADMIN_TREE_H
#define PACTFS_ADMIN_TREE_H

#include "admin/cell_client.h"
#include "core/base/volume_path.h"
#include "node/client/volume_id.h"

struct tree_row {
    char path[VOLUME_PATH_MAX];
    struct volume_id volume; /* a node of release 0.6 tells no UUID */
    bool boot;               /* mount = boot */
};

/* A zeroed one is empty. */
struct tree_rows {
    struct tree_row *at; /* by path, so each comes before those below it; the caller's, by free */
    size_t count;
    bool current; /* the node that told it reaches the registry */
};

/* NULL, or a refusal, which the caller owns; *out is empty then. */
json_t *tree_ask(const struct cell_home *home, int timeout_ms, struct tree_rows *out);
/* Reads a positive answer to "tree" or "names", which may be any JSON and is not changed.
 * Malformed rows are left out. */
struct tree_rows tree_decode(json_t *answer);
/* Appends a row, which tree_sort puts in its place. */
void tree_add(struct tree_rows *rows, const struct tree_row *row);
void tree_sort(struct tree_rows *rows);
/* The nearest volume above the path, or NULL. */
const struct tree_row *tree_outer(const struct tree_rows *rows, const char *path);

#endif
