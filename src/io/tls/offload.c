/* SPDX-License-Identifier: MIT
 *
 * offload.c: see offload.h.
 */
#include "io/tls/offload.h"

#include <openssl/err.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/tls/transport_private.h"
#include "io/uv/mailbox.h"
#include "io/uv/thread_pool.h"

#define WORKERS_MOST 8u

struct offload_job {
    struct env_job work;
    struct loop_task finished;
    struct transport *transport;
    pthread_mutex_t mutex; /* for all below; the worker holds it for the whole job */
    struct conn *conn;     /* NULL: the loop has taken it back */
    struct iovec records[OFFLOAD_RECORDS];
    int count, encrypted; /* of the records */
    uint64_t sent;        /* bytes that the socket took */
    bool broke;
    size_t unsent; /* bytes of `cipher` */
    uint8_t cipher[CIPHER_ROOM];
};

/* --- on a worker --- */

void offload_put(struct offload_job *job, const void *data, size_t len)
{
    INVARIANT(len <= sizeof job->cipher - job->unsent);
    memcpy(job->cipher + job->unsent, data, len);
    job->unsent += len;
}

/* False: the socket is full, or broke. */
static bool push(struct offload_job *job)
{
    ssize_t n = socket_give(job->conn->fd, &(struct iovec){job->cipher, job->unsent}, 1); /* OF2 */
    if (n < 0) {
        job->broke = true;
        return false;
    }
    job->sent += (uint64_t)n;
    job->unsent -= (size_t)n;
    memmove(job->cipher, job->cipher + n, job->unsent);
    return job->unsent == 0;
}

/* False: the job ends here. */
static bool send_next(struct offload_job *job)
{
    const struct iovec *record = &job->records[job->encrypted];
    size_t done;
    if (SSL_write_ex(job->conn->ssl, record->iov_base, record->iov_len, &done) != 1 ||
        done != record->iov_len) {
        ERR_clear_error();
        job->broke = true;
        return false;
    }
    if (++job->encrypted < job->count)
        return job->unsent < CIPHER_PUSH || push(job);
    push(job);
    return false;
}

static void run(struct env_job *work)
{
    struct offload_job *job = OWNER(work, struct offload_job, work);
    pthread_mutex_lock(&job->mutex);
    for (bool more = job->conn != NULL; more;)
        more = send_next(job);
    pthread_mutex_unlock(&job->mutex);
}

static void tell(struct env_job *work)
{
    struct offload_job *job = OWNER(work, struct offload_job, work);
    mailbox_post(job->transport->offload.finished, &job->finished);
}

/* --- on the loop --- */

bool offload_suits(const struct conn *conn, uint64_t len)
{
    const struct transport *t = conn->transport;
    bool between_nodes = t->net.self && conn->peer < TRANSPORT_NODES;
    return len >= OFFLOAD_LEAST && conn->state == CONN_OPEN && between_nodes && !t->data.is_loop &&
           !t->closing;
}

bool offload_recall(struct conn *conn)
{
    struct offload_job *job = conn->lent;
    struct transport *t = conn->transport;
    if (!job)
        return true;
    pthread_mutex_lock(&job->mutex);
    job->conn = NULL;
    pthread_mutex_unlock(&job->mutex);
    conn->lent = NULL;
    INVARIANT(conn->state == CONN_OPEN && conn->sealed.bytes == 0); /* OF3, OF1 */
    for (int i = 0; i < job->encrypted; i++) {
        INVARIANT(outbox_peek(&conn->plain).data == job->records[i].iov_base); /* OF1 */
        outbox_consume(&conn->plain, job->records[i].iov_len);
        conn_count_record(conn);
    }
    outbox_add(&conn->sealed, job->cipher, job->unsent);
    conn->progress_ms = transport_now(t);
    t->status.bytes_out += job->sent;
    turn_again(conn); /* OF3 */
    turn_flush(conn);
    return !job->broke;
}

static void closed(void *ctx)
{
    struct transport *t = ctx;
    t->handles--;
    transport_free_when_empty(t);
}

void offload_close(struct transport *t)
{
    INVARIANT(t->closing);
    if (!t->offload.workers || t->offload.jobs > 0)
        return;
    thread_pool_free(t->offload.workers);
    mailbox_close(t->offload.finished, closed, t);
    t->offload = (struct offload){0};
}

static void finish(struct loop_task *task)
{
    struct offload_job *job = OWNER(task, struct offload_job, finished);
    struct transport *t = job->transport;
    struct conn *conn = job->conn;
    if (conn && !offload_recall(conn)) {
        t->status.broken++;
        conn_end(conn);
    }
    pthread_mutex_destroy(&job->mutex);
    free(job);
    INVARIANT(t->offload.jobs > 0);
    t->offload.jobs--;
    if (t->closing)
        offload_close(t);
}

static void start_workers(struct transport *t)
{
    uint32_t processors = uv_available_parallelism();
    t->offload.workers =
        thread_pool_new_with(processors < WORKERS_MOST ? processors : WORKERS_MOST, tell);
    t->offload.finished = mailbox_new(t->loop);
    t->handles++;
}

void offload_begin(struct conn *conn)
{
    struct transport *t = conn->transport;
    INVARIANT(offload_suits(conn, conn->plain.bytes) && !seal_is_blocked(conn));
    INVARIANT(t->cipher_of != conn);
    if (!t->offload.workers)
        start_workers(t);
    struct offload_job *job = allocated(malloc(sizeof *job));
    memset(job, 0, offsetof(struct offload_job, cipher));
    job->work.run = run;
    job->finished.run = finish;
    job->transport = t;
    job->conn = conn;
    job->count = outbox_pieces(&conn->plain, job->records, OFFLOAD_RECORDS);
    pthread_mutex_init(&job->mutex, NULL);
    conn->lent = job;
    conn_update(conn);
    t->offload.jobs++;
    thread_pool_submit(t->offload.workers, &job->work);
}
