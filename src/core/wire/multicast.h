/* SPDX-License-Identifier: MIT
 *
 * multicast.h: the message kind of process groups.
 * Its payload is a packet of core/multicast/groups/packet.h.
 *
 * It needs no version of its own: it goes only to nodes that have joined a group. One that has been
 * downgraded since ignores it, and so counts as a silent member.
 */
#ifndef PACTFS_WIRE_MULTICAST_H
#define PACTFS_WIRE_MULTICAST_H

#define MESSAGE_MULTICAST 112u

#endif
