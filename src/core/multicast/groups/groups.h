/* SPDX-License-Identifier: MIT
 *
 * groups.h: process groups. A node runs one member of core/multicast/cast.h for each program that
 * has joined a group, and exchanges the byte streams of frame.h with that program.
 *
 * Invariants, beside CA1 to CA7 of cast.h
 *   PG1  A group is its record in the registry. A compare-and-swap founds it if there is no record,
 *        or if every recorded member is known to have ended. Silent members are replaced only on
 *        request (`force`), because they may be alive. The last member to leave deletes the record.
 *   PG2  A program that asks for the history gets every view and message since the founding, once
 *        and before any later one, or it gets NO_HISTORY. In that case it has sent nothing.
 *   PG3  A program's stream has no gap. When the node cannot continue it, END gives the reason.
 *   PG4  END says LEFT only when all members have every message of the program.
 *   PG5  A `safe` program gets a message only when all members have it. So no copy of a replicated
 *        program acts on a message that the survivors lack (uniform delivery).
 *   PG6  Memory is bounded: the history by `keep_bytes`, the unread events by `buffer_bytes`, and
 *        the unacknowledged messages by a window, which applies back-pressure to the sender.
 *   PG7  A slow link excludes nobody while its data moves, for up to a minute without a delivery.
 *        A node that is dead, stopped or partitioned moves no data, and so gains no time.
 */
#ifndef PACTFS_GROUPS_GROUPS_H
#define PACTFS_GROUPS_GROUPS_H

#include "core/env/net.h"
#include "core/multicast/groups/frame.h"
#include "core/registry/records.h"
#include "core/registry/registry.h"

#define GROUPS_MEMBERS_MAX   64u /* on one node, in all groups */
#define GROUP_KEEP_DEFAULT   (UINT64_C(64) << 20)
#define GROUP_BUFFER_DEFAULT (UINT64_C(16) << 20)
#define GROUP_BYTES_MIN      (UINT64_C(1) << 20) /* of keep_bytes and buffer_bytes */
#define GROUP_BYTES_MAX      (UINT64_C(1) << 30)

struct groups;
struct group_member;

struct groups_options {
    struct env *env;
    struct registry *registry;
    struct net *net; /* only for the progress of what `send` has sent */
    uint32_t node;
    /* Sends two pieces as one packet, as net_ops.send does; also to this node itself. */
    void (*send)(void *ctx, uint32_t node, const struct env_iov pieces[2]);
    const char *(*node_name)(void *ctx, uint32_t node); /* NULL: unknown */
    void *ctx;
};

struct group_request {
    char name[RECORD_NAME_MAX];
    enum cast_order order; /* CAST_ORDERS: that of the group; SEQUENCER for a new one */
    bool history;          /* PG2 */
    bool safe;             /* PG5. While such a program reads too slowly, it slows the senders */
    bool force;            /* PG1 */
    uint64_t keep_bytes, buffer_bytes;
};

struct groups *groups_new(const struct groups_options *options);
/* Ends every membership. Afterwards env, registry and `send` are not used, and nobody may join. */
void groups_stop(struct groups *groups);
void groups_free(struct groups *groups); /* after groups_stop; frees the members too */

/* A packet has arrived from a node. */
void groups_deliver(struct groups *groups, uint32_t from, struct bytes packet);
/* Does the work that packets, input and timers have caused, in batches. The owner calls it before
 * its loop waits, and then looks for output. */
void groups_turn(struct groups *groups);

/* NULL: the node has too many members. The result is valid until group_member_release. */
struct group_member *group_member_join(struct groups *groups, const struct group_request *request);
bool group_member_wants_input(const struct group_member *member);
void group_member_input(struct group_member *member, struct bytes bytes);
void group_member_input_end(struct group_member *member);
/* The next bytes for the program, if any; and how many of them it has taken. */
struct bytes group_member_output(struct group_member *member);
void group_member_output_taken(struct group_member *member, size_t len);
/* The sentence of its END, as soon as that is decided, and the reason; otherwise NULL. */
const char *group_member_ended(const struct group_member *member, enum group_end *end);
bool group_member_finished(const struct group_member *member); /* the program has taken END */
/* The program is disconnected. If it is still a member, it leaves. */
void group_member_release(struct group_member *member);

#endif
