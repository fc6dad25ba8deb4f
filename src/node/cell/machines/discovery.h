/* SPDX-License-Identifier: MIT
 *
 * discovery.h: finding the cell again. A machine that was away knows the nodes of that time; when
 * all of them have other addresses, nobody listens where it looks. There are three ways back:
 *
 *     it searches                    at every address that it knows, then by DNS and multicast
 *                                    (node/discovery/search.h); any node of the cell will do
 *     it is told one by a person     pactfs node list HOST:PORT
 *     the cell calls it              nodes that are away are told where the cell is
 *
 * Law
 *   W1  Who is believed is a matter of certificates: a node of this home's cell, wherever it is.
 *   W2  A node that has the registry in reach takes nothing over, unless a rescue has replaced it.
 *   W3  A node without the registry is believed only about its own address.
 */
#ifndef PACTFS_NODE_CELL_DISCOVERY_H
#define PACTFS_NODE_CELL_DISCOVERY_H

#include "node/cell_file.h"

struct discovery;

/* Asks for the cell's nodes and registry: at `at` ("host:port"), or, when that is NULL, of
 * whichever node a search finds; and puts them into `file`, which is changed on success only.
 * `home` has the certificates. Blocking, a few seconds. UNREACHABLE, TIMEOUT, CERTIFICATE, DECODE,
 * REGISTRY (who answers is cut off itself), with a sentence. */
enum err discover_cell(const char *home, const char *at, struct cell_file *file,
                       struct store_error *error);

/* The same for a home that is no node's, in the background, by a thread of its own that touches
 * nothing but the home. What is found is kept in its cell.json. `alone`: it starts no other
 * program. NULL: the system has no room for a thread. */
struct discovery *discovery_begin(const char *home, bool alone);
/* It has looked everywhere, or found the cell: discovery_end does not wait. */
bool discovery_over(const struct discovery *discovery);
/* Stops it, and waits for its end: whoever began it may end, and take the libraries along. NULL:
 * nothing. */
void discovery_end(struct discovery *discovery);

/* What an answer to "nodes" says of the cell. False: not of that form, and nothing has changed. */
bool discovery_take(const json_t *answer, struct cell_file *file);

#endif
