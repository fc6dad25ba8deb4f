/* SPDX-License-Identifier: MIT
 *
 * inventory.h: a short row for each volume of the cell, which the page searches and sorts.
 */
#ifndef PACTFS_DASHBOARD_INVENTORY_H
#define PACTFS_DASHBOARD_INVENTORY_H

#include <jansson.h>

/* Of a volume-list answer with health, which is consumed: {"ok", "source", "volumes": [...]}. A row
 * has "uuid", "name", "health" (or "deleted") and "labels", and what is known of "preset", "claim",
 * "bytes", "limit", "clients", "snapshots" and "failures". A refusal stays as it is. */
json_t *inventory_of(json_t *list);

#endif
