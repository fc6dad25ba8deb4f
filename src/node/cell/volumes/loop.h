/* SPDX-License-Identifier: MIT
 *
 * loop.h: a replica's volume loop. Its store and replica manager run on a strand (io/uv/strand.h),
 * which gets a thread of its own while the volume is busy and another one is in use. Alone it stays
 * on the main loop, which saves each message two changes of thread.
 *
 * Invariants
 *   VL1  The main loop uses a manager, a store or their activity only after host_recall in the same
 *        turn; host_manager and host_store do that. The volume leaves again in a later turn.
 *   VL2  A volume stays on the main loop while it is not open, and while the node waits for one of
 *        its callbacks or uses it from timers: founding, hand-over, scrub, cleaning, comparison,
 *        and a move to another cell.
 *   VL3  A manager reaches the node only through host_net, relay.h and host_call.
 *   VL4  Messages and losses of connections reach the manager in the order in which they came.
 *        Those that wait for it hold a bounded amount of memory.
 */
#ifndef PACTFS_NODE_CELL_LOOP_H
#define PACTFS_NODE_CELL_LOOP_H

#include "io/uv/strand.h"
#include "node/cell/gate.h"

/* In a node's environment: `always` gives every volume its thread, and `never` none. */
#define VOLUME_LOOPS_VARIABLE "PACTFS_VOLUME_LOOPS"

struct cell;
struct host;

/* --- on the main loop --- */

/* USAGE, with a sentence: the variable has another value. */
enum err host_loops_check(struct store_error *error);
void host_loop_new(struct host *host);
/* When the strand is idle. */
void host_loop_free(struct host *host);
void host_recall(struct host *host);
/* Once a second: decides which volumes get a thread. */
void host_loops_tick(struct cell *cell);

/* A message as it came, and the peer with which it has passed the gate. */
struct inbound {
    uint32_t from;
    const struct gate_peer *peer;
    struct bytes bytes;
};
/* True: the message's volume gets it later. Otherwise it is for host_deliver. */
bool host_loop_takes(struct cell *cell, const struct inbound *inbound,
                     const struct message *message);
/* Now, behind all that waits. The host has a manager. */
void host_loop_deliver(struct host *host, uint32_t from, const struct message *message);
void host_loop_lost(struct host *host, uint32_t peer);
/* Makes the replicas follow user_of, as clients_follow_users does. Repeat it until it is true. */
bool hosts_follow_users(struct cell *cell);

/* --- for the replica manager --- */

struct env *host_env(const struct host *host);
struct net *host_net(const struct host *host);
void host_mute_clients(const struct host *host, bool mute);
/* From a callback of the manager: runs the function on the main loop. It may read the cell and this
 * volume, and begin work; it must not use another volume, or change the state of a host. */
void host_call(const struct host *host, void (*run)(void *ctx), void *ctx);

#endif
