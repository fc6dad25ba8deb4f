/* SPDX-License-Identifier: MIT
 *
 * external.h: by which certificate the nodes of a cell use an etcd that was there before
 * (`init --etcd URLS --etcd-tls DIR`). All nodes have the same one, in HOME/registry/tls, as
 * ca.crt, node.crt and node.key: the first machine copies it there, the others are given it when
 * they join.
 */
#ifndef PACTFS_NODE_CELL_EXTERNAL_H
#define PACTFS_NODE_CELL_EXTERNAL_H

#include <jansson.h>

#include "core/store/store.h"

/* Copies ca.crt, client.crt and client.key of the directory `from`. NOENT, ACCES, IO, NOSPC with a
 * sentence. */
enum err external_copy(const char *home, const char *from, struct store_error *error);
/* Has the home the same three files as that directory? */
bool external_is_copy(const char *home, const char *from);
/* What a joining node gets; a new reference, null: this cell's etcd wants no certificate. */
json_t *external_json(const char *home);
/* Keeps it there; JSON null, or nothing: there is none to keep. DECODE, IO, NOSPC. */
enum err external_keep(const char *home, const json_t *json, struct store_error *error);

#endif
