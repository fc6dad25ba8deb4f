/* SPDX-License-Identifier: MIT
 *
 * offload.h: workers encrypt and send large amounts of data between nodes.
 *
 * A primary sends each byte once for each backup, which would take most of its main loop's time.
 * So the loop *lends* a connection to a worker for one job: the beginning of its `plain` outbox. To
 * the rest of the transport, a lent connection is like one whose socket is full and silent.
 *
 * Invariants
 *   OF1  While a connection is lent, the loop uses neither its TLS state nor its socket's data, and
 *        only appends to `plain`. So the stream is the same as without a worker.
 *   OF2  A job never waits for the socket, and covers at most OFFLOAD_RECORDS records. That bounds
 *        the delay of a heartbeat behind it, and the wait in offload_recall.
 *   OF3  Only an open connection is lent. What arrives meanwhile is read when it returns.
 */
#ifndef PACTFS_IO_TLS_OFFLOAD_H
#define PACTFS_IO_TLS_OFFLOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define OFFLOAD_LEAST   (256u << 10) /* bytes; for fewer, two wake-ups cost too much */
#define OFFLOAD_RECORDS 160u         /* the largest segment (bulk.c), and some messages */

struct conn;
struct offload_job;
struct transport;

/* Of a transport. */
struct offload {
    struct thread_pool *workers; /* NULL: not started, or closed */
    struct mailbox *finished;
    uint32_t jobs; /* that have not returned, recalled ones too */
};

/* Would so many bytes of this connection go to a worker? */
bool offload_suits(const struct conn *conn, uint64_t len);
/* Lends it. None of its encrypted bytes may wait. */
void offload_begin(struct conn *conn);
/* On the worker: TLS has produced these bytes. */
void offload_put(struct offload_job *job, const void *data, size_t len);
/* Takes the connection back now, if it is lent. False: it broke. */
bool offload_recall(struct conn *conn);
/* The transport closes. The workers end when the last job has returned. */
void offload_close(struct transport *t);

#endif
