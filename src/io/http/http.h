/* SPDX-License-Identifier: MIT
 *
 * http.h: a small HTTP server, for pages that look and change nothing: GET and HEAD, over
 * libmicrohttpd, in a thread of its own.
 *
 * Law
 *   HT1  `request` is called for a request that has come whole, and httpd_answer answers it once:
 *        during that call or later, from any thread. Nobody waits meanwhile but who has asked.
 *   HT2  Bounds: HTTP_PEERS connections, HTTP_HEAD_MAX bytes of a request, which has no body, and
 *        HTTP_MS from one answer to the next request, both whole. Who breaks one loses the
 *        connection.
 *   HT3  Answers are neither kept by browsers, nor shown inside of others' pages, nor do they load
 *        anything from elsewhere.
 */
#ifndef PACTFS_IO_HTTP_HTTP_H
#define PACTFS_IO_HTTP_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/err.h"

#define HTTP_PEERS       64u
#define HTTP_HEAD_MAX    8192u
#define HTTP_MS          20000u
#define HTTP_ADDRESS_MAX 300u

struct httpd_server;
struct httpd_request;

struct httpd_options {
    const char *listen; /* "host:port", "[v6]:port"; port 0: any that is free */
    /* A file for HTTPS, PEM: the certificate, those above it, the key. NULL: HTTP, on this machine
     * only; where others can listen, `own` is kept and used (certificate.h). */
    const char *certificate, *own;
    uint32_t patience_ms;                                      /* 0: HTTP_MS */
    void (*request)(void *ctx, struct httpd_request *request); /* in the server's thread */
    void *ctx;
};

/* With a sentence: USAGE (the address cannot be read), BUSY (it is in use), CERTIFICATE, IO. */
enum err httpd_open(const struct httpd_options *options, struct httpd_server **out,
                    struct store_error *error);
/* "host:port", with the port that was found; "https" or "http"; and the SHA-256 of `own` as
 * browsers show it, "" when they have no reason to. */
const char *httpd_address(const struct httpd_server *server);
const char *httpd_scheme(const struct httpd_server *server);
const char *httpd_fingerprint(const struct httpd_server *server);
/* Ends connections that have broken HT2's times: to be called once a second, from any thread. */
void httpd_tick(struct httpd_server *server);
/* Every request has been answered. Waits for the thread. */
void httpd_close(struct httpd_server *server);

/* Of a request that is not answered yet: its path, decoded, without what is behind a '?'; a header,
 * or NULL. */
const char *httpd_path(const struct httpd_request *request);
const char *httpd_header(const struct httpd_request *request, const char *name);
/* Nobody looks at the answer: a program that shows what is behind a link, or a browser that thinks
 * its user may go there. */
bool httpd_is_glance(const struct httpd_request *request);

struct httpd_answer {
    unsigned status;
    const char *type; /* "text/html; charset=utf-8" */
    const void *body; /* copied */
    size_t len;
};
void httpd_answer(struct httpd_request *request, const struct httpd_answer *answer);

#endif
