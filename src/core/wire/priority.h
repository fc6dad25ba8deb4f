/* SPDX-License-Identifier: MIT
 *
 * priority.h: the control messages, which a transport may send ahead of queued data.
 *
 * They are the messages whose absence makes a peer suspect a failure, or end a lease. A message
 * that concludes what was sent before it (CLOSE, SYNC, FLUSHED, RESIGN) keeps its place. Messages
 * that report a replica's position (HEARD, ACK, JOIN) are all here, so they stay in their order.
 */
#ifndef PACTFS_WIRE_PRIORITY_H
#define PACTFS_WIRE_PRIORITY_H

#include "core/wire/chunk.h"
#include "core/wire/message.h"

static inline bool message_kind_is_control(uint32_t kind)
{
    switch (kind) {
    case MESSAGE_WHERE:
    case MESSAGE_MOVED:
    case MESSAGE_RENEW:
    case MESSAGE_RENEWED:
    case MESSAGE_RECALL:
    case MESSAGE_RECALLED:
    case MESSAGE_CLAIM:
    case MESSAGE_CLAIMED:
    case MESSAGE_HEARTBEAT:
    case MESSAGE_HEARD:
    case MESSAGE_ACK:
    case MESSAGE_FLUSH:
    case MESSAGE_JOIN:
    case MESSAGE_CALL:
    case MESSAGE_ANSWER:
    case MESSAGE_CHUNK_ANSWER: /* of an append: the next one waits for it */
    case MESSAGE_APART:        /* gossip: the sender's vector clock */
    case MESSAGE_APART + 6:    /* optimistic replication: the heartbeat */
        return true;
    default:
        return false;
    }
}

#endif
