/* SPDX-License-Identifier: MIT
 *
 * state.h: what a node keeps about the cell's machines. Only the named file changes each part.
 */
#ifndef PACTFS_NODE_CELL_MACHINES_STATE_H
#define PACTFS_NODE_CELL_MACHINES_STATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

struct cell_machines {
    struct cell_clock *clock;  /* clock.c */
    struct lost *lost;         /* ../registry/lost.c */
    struct hellos *hellos;     /* hello.c */
    struct clones *clones;     /* clones.c */
    struct announce *announce; /* announce.c */
    struct located *located;   /* locate.c: where other cells are */
    uint64_t guests_due_ns;    /* guests.c */
    struct {                   /* nodes.c */
        struct gate_user *all;
        uint32_t count, room;
    } users;
    struct {               /* revoked.c */
        uint64_t *serials; /* sorted */
        uint32_t count, room;
    } revoked;
    struct { /* leave.c */
        LIST_HEAD(, leave) awaited;
    } leaves;
    struct { /* certificates.c */
        bool runs;
        uint64_t began_ns;
    } tidying;
    struct { /* renewal.c, of this node's certificates */
        int64_t not_after;
        bool listed;
    } renewal;
};

#endif
