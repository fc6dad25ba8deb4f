/* SPDX-License-Identifier: MIT
 *
 * former.h: HOME/former-addresses, a JSON list of the addresses at which the cell may still expect
 * this node. `up --listen` adds one, and the node removes the file once the cell knows better.
 */
#ifndef PACTFS_NODE_CELL_MACHINES_FORMER_H
#define PACTFS_NODE_CELL_MACHINES_FORMER_H

#include <jansson.h>

#include "core/registry/records.h"

#define FORMER_MAX 8u

struct former {
    uint32_t count;
    char addresses[FORMER_MAX][RECORD_ADDR_MAX]; /* "host:port", the oldest first */
};

/* A missing or damaged file is an empty list. */
void former_load(const char *home, struct former *out);
/* With a sentence. */
enum err former_add(const char *home, const char *address, struct store_error *error);
void former_remove(const char *home);

json_t *former_json(const struct former *former);
/* Skips malformed entries. */
void former_read(const json_t *list, struct former *out);
/* Is it "host:port" in printable ASCII, and short enough for a node's record? NULL is not. */
bool address_is_sound(const char *address);

#endif
