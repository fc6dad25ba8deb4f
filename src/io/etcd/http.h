/* SPDX-License-Identifier: MIT
 *
 * http.h: HTTP requests (libcurl's multi interface) on a libuv loop; what the clients of etcd and
 * S3 need of them.
 *
 * Law
 *   H1  `done` runs once for each call, on the loop, never from inside a function of this header,
 *       at the latest `timeout_ms` after http_begin; not after http_cancel. The same goes for
 *       `part` before it.
 *   H2  The body of a call that is marked `once` is sent once at most. NOT_SENT is said only when
 *       none of it was given to the connection.
 */
#ifndef PACTFS_IO_ETCD_HTTP_H
#define PACTFS_IO_ETCD_HTTP_H

#include <uv.h>

#include "core/base/text.h"
#include "core/store/store.h"

#define HTTP_ANSWER_MAX ((size_t)96 << 20) /* bytes */
#define HTTP_TO_ONE_MAX 8u                 /* connections to one host; further calls wait for one */
#define HTTP_WHY_MAX    256u

struct http;

enum http_outcome {
    HTTP_ANSWERED, /* `status` and the whole answer */
    HTTP_NOT_SENT, /* not connected, or not in time */
    HTTP_BROKEN,   /* sent, but the answer did not come, or not in time */
    HTTP_TOO_LONG, /* more than HTTP_ANSWER_MAX */
};

/* Of a call that was not answered: signs of a wrong address or set-up, rather than of an outage. */
enum http_cause { HTTP_CAUSE_OTHER, HTTP_CAUSE_REFUSED, HTTP_CAUSE_CERTIFICATE };

struct http_call {
    const char *url, *body;          /* must live until done */
    uint32_t timeout_ms, connect_ms; /* timeout_ms 0: no end */
    bool once;
    /* NULL: `body` is posted as JSON (GET if it is empty), and the next five are not used. They
     * live until done. */
    const char *method;
    struct bytes payload;       /* of a PUT */
    const char *const *headers; /* ended by NULL */
    struct {
        const char *provider, *key_id, *secret;
    } signer;                             /* see CURLOPT_AWS_SIGV4 */
    uint32_t stall_s;                     /* it ends when nothing has moved for so long */
    uint64_t send_rate;                   /* bytes per second at most; 0: no limit */
    void (*part)(struct http_call *call); /* NULL, or: more of a long answer has come; takes
                                                 what it wants out of `answer` */
    /* NULL, or: takes a line of the answer's head. It runs inside libcurl, so it only notes it. */
    void (*header)(struct http_call *call, struct bytes line);
    void (*done)(struct http_call *call); /* may begin it again, or free it */
    void *ctx;
    /* out */
    enum http_outcome outcome;
    enum http_cause cause;
    bool late; /* it ended because its time was up */
    long status;
    struct text answer; /* the library's; freed after done, or by http_cancel */
    char why[HTTP_WHY_MAX];
    void *impl;
};

/* `dir` has ca.crt, node.crt and node.key, for https; NULL: none. CERTIFICATE: one of them cannot
 * be read. */
enum err http_open(uv_loop_t *loop, const char *dir, struct http **out, struct store_error *error);
/* All calls are cancelled. done(ctx) once, on the loop. */
void http_close(struct http *http, void (*done)(void *ctx), void *ctx);

void http_begin(struct http *http, struct http_call *call);
void http_cancel(struct http *http, struct http_call *call);

#endif
