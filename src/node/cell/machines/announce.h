/* SPDX-License-Identifier: MIT
 *
 * announce.h: a node says where it is, so that machines find the cell that know only old addresses
 * (node/discovery/search.h):
 *
 *     on its own network   as a service of DNS-SD, by avahi
 *     in DNS               the cell's leader keeps the SRV records of all nodes up to date, when an
 *                          administrator has put a key for the zone into HOME/dns.key
 *
 * Where the programs for it are missing (avahi-utils, bind9-dnsutils), that way is left out.
 */
#ifndef PACTFS_NODE_CELL_ANNOUNCE_H
#define PACTFS_NODE_CELL_ANNOUNCE_H

#include "node/cell/cell_private.h"

struct announce;

struct announce *announce_new(struct cell *cell);
void announce_tick(struct announce *announce); /* once a second */
void announce_end(struct announce *announce);  /* it goes with the node; NULL: nothing */

#endif
