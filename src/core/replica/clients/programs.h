/* SPDX-License-Identifier: MIT
 *
 * programs.h: a program that another client executes is not opened for writing, nor truncated
 * (TXTBSY). Clients execute files without telling the primary, so the writer pays: the primary asks
 * the clients that may know the file. It stores nothing, so a failover has nothing to recover.
 *
 * Invariants
 *   PR1  Such a call is executed when each of these clients has answered a question that was sent
 *        after the call arrived, and none has listed the file.
 *   PR2  A client is waited for as long as a silent one keeps its locks, and then not again before
 *        it is heard. A client of release 0.6 is not asked.
 *   PR3  A call fails only if the file is listed in two rounds. Linux reports the end of a program
 *        in the background, so the first question may have overtaken that.
 *   PR4  An answer of an earlier primary's round counts for no later one: a round's number is the
 *        time of day.
 */
#ifndef PACTFS_REPLICA_CLIENTS_PROGRAMS_H
#define PACTFS_REPLICA_CLIENTS_PROGRAMS_H

#include <stdbool.h>
#include <stdint.h>

struct call;
struct clients;
struct message;

struct session_programs {
    uint64_t asked, answered; /* the last rounds */
    uint64_t asked_ns;
    uint64_t awaited_ns; /* when the first unanswered question was due; 0: there is none */
};

struct call_programs {
    uint64_t round; /* that it waits for; 0: none has begun */
    uint64_t round_ns;
    uint32_t listed; /* in so many rounds: PR3 */
    bool is_passed;
};

/* Before a call is executed. True: it has been parked, or answered. */
bool programs_take(struct call *call);
/* An EXECUTED. */
void programs_listed(struct clients *c, uint32_t from, const struct message *message);

#endif
