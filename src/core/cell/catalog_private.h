/* SPDX-License-Identifier: MIT
 *
 * catalog_private.h: what the catalog's files share.
 */
#ifndef PACTFS_CORE_CELL_CATALOG_PRIVATE_H
#define PACTFS_CORE_CELL_CATALOG_PRIVATE_H

#include "core/base/assert.h"
#include "core/cell/catalog.h"

typedef void catalog_reader(struct catalog *catalog, const struct registry_item *item);

/* Each applies one key of its prefix to the tables. */
catalog_reader catalog_read_node, catalog_read_alive, catalog_read_rack, catalog_read_volume,
    catalog_read_view, catalog_read_on;

/* After a listing: they drop what it lacks. */
void catalog_sweep_nodes(struct catalog *catalog);
void catalog_sweep_volumes(struct catalog *catalog);
/* A record from the saved copy. */
void catalog_restore_volume(struct catalog *catalog, const struct registry_item *item);

__attribute__((format(printf, 2, 3))) void catalog_complain(const struct catalog *catalog,
                                                            const char *format, ...);
void catalog_reject(const struct catalog *catalog, const struct registry_item *item);

#endif
