/* SPDX-License-Identifier: MIT
 *
 * reading.h: a local volume as it was when somebody began to read it, for backups: over the control
 * socket, and beside the mount.
 *
 * The request {"request": "read", "message": M} holds a MESSAGE_REQUEST of core/wire in base64, of
 * an operation that only reads. The answer {"ok": true, "reply": R}, exactly in this form, holds
 * the MESSAGE_REPLY with the data behind it. FS_BEGIN with FS_BEGIN_AT begins a state, under the
 * number in op.txn, and operations with that number read there, until FS_ROLLBACK, as with a
 * replica of a cell (core/replica/clients/snapshot_read.c). Only the newest state and snapshots can
 * be had. One that nobody has used for a minute ends; SNAPSHOT_GONE says so.
 */
#ifndef PACTFS_NODE_LOCAL_READING_H
#define PACTFS_NODE_LOCAL_READING_H

#include <stdint.h>

#define READING_REPLY "{\"ok\":true,\"reply\":\"" /* how the answer begins */
#define READINGS_MAX  16u                         /* states at once */

struct node;
struct control_peer;
struct order;
struct reading;

struct readings {
    struct reading *first;
    uint32_t count, under_way;
    void (*ended)(struct node *node);
};

void reading_request(struct node *node, struct control_peer *peer, const struct order *order);
/* From time to time. */
void readings_tick(struct node *node);
/* All states end; ended(node) when no request is under way, maybe before it returns. */
void readings_end(struct node *node, void (*ended)(struct node *node));

#endif
