/* SPDX-License-Identifier: MIT
 *
 * where.h: the resolver's decisions: whom a machine that looks for a node of its cell asks next,
 * and when it stops. A step function; connecting and asking are outside (io/tls/call.c,
 * node/discovery).
 *
 * There are several ways to locate the cell. Each says addresses, and an address is tried by a
 * connection to it.
 *
 * Law
 *   W1  An address is a hint, whoever says it. Only a try finds a node, and tries believe
 *       certificates alone. So a forged address costs a try and nothing else.
 *   W2  What costs nobody anything comes first: kept addresses at once, the other ways when these
 *       have been silent for WHERE_HEAD_START_MS, or have all failed.
 *   W3  No way can crowd out another: WHERE_EACH addresses of each are taken, and each way's are
 *       tried beside those of the others.
 *   W4  An address is tried once, whoever says it again.
 *   W5  It ends: every way ends (whoever asks them sees to that), every address fails, or is given
 *       up WHERE_THERE_MS after the last try began.
 */
#ifndef PACTFS_WHERE_WHERE_H
#define PACTFS_WHERE_WHERE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/registry/records.h"

#define WHERE_EACH          16u
#define WHERE_HEAD_START_MS 250u
#define WHERE_STAGGER_MS    200u  /* between two tries of one way, unless all before have failed */
#define WHERE_THERE_MS      1500u /* for a machine to show that it is there */

enum where_way {
    WHERE_KEPT, /* this machine has kept them, or was given them */
    WHERE_DNS,  /* SRV records of the cell's name */
    WHERE_LAN,  /* multicast */
    WHERE_CELL, /* a node of another cell that this machine has joined asks for it */
    WHERE_RING, /* the cell's own signed record, from a Chord ring of cells */
    WHERE_WAYS
};
#define WHERE_BIT(way) (1u << (way))
#define WHERE_ALL      (WHERE_BIT(WHERE_WAYS) - 1)
const char *where_way_name(enum where_way way); /* "dns" */
/* The ways that a list of names allows ("kept,dns"; blanks and capitals do no harm), all of them
 * for NULL or "". Kept addresses are always allowed. Unknown names are left out. */
uint32_t where_ways(const char *names);

enum where_try { WHERE_WAITS, WHERE_UNDER_WAY, WHERE_FAILED };

struct where_address {
    char text[RECORD_ADDR_MAX]; /* "host:port" */
    enum where_way way;
    enum where_try state;
};

struct where_lane {
    enum { WHERE_IDLE, WHERE_ASKED, WHERE_ENDED } state;
    uint32_t count;
    uint64_t tried_ms; /* when its last try began */
};

/* Zero it; then where_begin. */
struct where {
    uint64_t begun_ms, tried_ms;
    struct where_lane lanes[WHERE_WAYS];
    uint32_t count;
    struct where_address addresses[WHERE_WAYS * WHERE_EACH];
};

void where_begin(struct where *where, uint32_t ways, uint64_t now_ms);

/* What a way says. False: the address is not taken (W3, W4, or longer than one can be). */
bool where_heard(struct where *where, enum where_way way, const char *address);
/* It will say no more. */
void where_ended(struct where *where, enum where_way way);
/* No node of the cell is at this address. */
void where_failed(struct where *where, uint32_t address);

enum where_act {
    WHERE_ASK,  /* `way` */
    WHERE_TRY,  /* `address` */
    WHERE_WAIT, /* until `at_ms`, or until something is heard */
    WHERE_OVER  /* nobody is left to ask */
};
struct where_next {
    enum where_act act;
    enum where_way way;
    uint32_t address;
    uint64_t at_ms;
};
/* What to do now; called again until it says WAIT or OVER. */
struct where_next where_step(struct where *where, uint64_t now_ms);

#endif
