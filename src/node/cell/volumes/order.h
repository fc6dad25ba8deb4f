/* SPDX-License-Identifier: MIT
 *
 * order.h: turns a request about a volume into a command (core/cell/command.h).
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_ORDER_H
#define PACTFS_NODE_CELL_VOLUMES_ORDER_H

#include "node/cell/commands.h"

struct order {
    struct cell_command command; /* first */
    struct ask *ask;
    char *text; /* of the contract; the order's */
};

/* Memory that begins with an order. `volume` is NULL for a new one. */
void *order_new(size_t size, struct ask *ask, enum command_kind kind,
                const struct cell_volume *volume, void (*done)(struct edit *edit, enum err err));
/* Each answers the request, and frees the order. */
void order_finish(struct order *order, json_t *answer);
void order_fail(struct order *order, enum err err);

/* Takes the request's "contract", and from `list` node numbers or a selector. With a sentence in
 * command.why. */
enum err order_read(struct order *order, const json_t *list, struct contract *contract);

#endif
