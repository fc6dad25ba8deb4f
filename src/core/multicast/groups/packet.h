/* SPDX-License-Identifier: MIT
 *
 * packet.h: what the members of a process group send each other, and the group's record in the
 * registry.
 */
#ifndef PACTFS_GROUPS_PACKET_H
#define PACTFS_GROUPS_PACKET_H

#include "core/multicast/cast.h"

#define GROUP_PACKET_HEAD_MAX 64u
#define GROUP_RECORD_MAX      (16u + CAST_VIEW_MAX)

/* cast.h has one member for each "node". A node may have several programs in a group, so the number
 * that cast.h gets is an address: the node's number and an index. The `life` is the member's id. */
static inline uint32_t group_address(uint32_t node, uint32_t index)
{
    return node << 8 | index;
}

static inline uint32_t group_address_node(uint32_t address)
{
    return address >> 8;
}

static inline uint32_t group_address_index(uint32_t address)
{
    return address & 0xff;
}

enum group_packet_kind {
    PACKET_CAST = 1, /* `bytes` are for cast_hear; answered by GONE if there is no such member */
    PACKET_PROBE,    /* does the member exist? -> HERE or GONE; a leaving member is silent */
    PACKET_HERE,
    PACKET_GONE,       /* `from` has ended or is leaving, for good */
    PACKET_FETCH,      /* the history before `view`, from `offset` on -> one of the next three */
    PACKET_HISTORY,    /* `bytes` at `offset`, of `total` */
    PACKET_NOT_YET,    /* it may have that history later */
    PACKET_NO_HISTORY, /* it never will */
    PACKET_KINDS
};

struct group_packet {
    enum group_packet_kind kind;
    struct cast_member from, to;
    bool safe;                    /* the sender wants every acknowledgement */
    bool busy;                    /* data is moving between the sender and some member: PG7 */
    uint64_t view, offset, total; /* FETCH and its answers; `total` is 0 while it is unknown */
    struct bytes bytes;
};

/* Encodes all but `bytes`, which follow on the wire. Returns the length. */
size_t group_packet_encode(const struct group_packet *packet, uint8_t out[GROUP_PACKET_HEAD_MAX]);
bool group_packet_decode(struct bytes bytes, struct group_packet *out); /* points into `bytes` */

/* The value of group/NAME. All zero: there is no such group. */
struct group_record {
    uint64_t founder; /* the first member's id; it tells this group from earlier ones of its name */
    enum cast_order order;
    struct cast_view view;
};

size_t group_record_encode(const struct group_record *record, uint8_t out[GROUP_RECORD_MAX]);
bool group_record_decode(struct bytes bytes, struct group_record *out);

#endif
