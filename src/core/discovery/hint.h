/* SPDX-License-Identifier: MIT
 *
 * hint.h: which addresses can be hints at all (where.h, W1): those that may belong to another
 * machine. A forged hint must not make this machine speak to a port that it keeps for itself.
 */
#ifndef PACTFS_WHERE_HINT_H
#define PACTFS_WHERE_HINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The 4 bytes of an IPv4 address, or the 16 of an IPv6 one, in the network's order. False: it is
 * this machine's alone, of this cable only, of many machines, or of none. */
bool where_hint_sound(const uint8_t *bytes, size_t len);

#endif
