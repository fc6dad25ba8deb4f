/* SPDX-License-Identifier: MIT
 *
 * network.h: whether this machine's network has changed: it woke up, or moved.
 */
#ifndef PACTFS_NODE_WHERE_NETWORK_H
#define PACTFS_NODE_WHERE_NETWORK_H

#include <stdint.h>

/* A number that is another when the machine has other addresses, or other cards that work. */
uint64_t network_print(void);

#endif
