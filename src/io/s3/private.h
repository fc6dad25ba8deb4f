/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of client.h share. A call takes one exchange with the server, or
 * several for a deletion; an exchange takes one attempt or more.
 */
#ifndef PACTFS_IO_S3_PRIVATE_H
#define PACTFS_IO_S3_PRIVATE_H

#include <openssl/evp.h>

#include "io/etcd/http.h"
#include "io/s3/client.h"
#include "io/s3/route.h"

#define S3_MS UINT64_C(1000000)

struct s3 {
    struct buckets buckets;
    struct s3_options options;
    struct http *http;
    struct s3_routes routes;
    bool has_succeeded; /* some attempt has */
    struct {
        char endpoint[S3_TEXT_MAX];
        uint64_t until_ns;
    } retry_after; /* the last one, which also holds for calls that begin later */
    uint32_t calls;
    uint32_t jobs;             /* that read files of keys */
    void (*closed)(void *ctx); /* not NULL: it is closed after the last job */
    void *closed_ctx;
};

struct s3_request;

struct s3_exchange {
    const char *method;
    bool of_bucket;          /* else of the call's object */
    uint64_t offset, length; /* of a range; length 0: none */
    /* Optional: judges the body of a success. TIMEOUT has the attempt repeated. */
    enum err (*check)(struct s3_request *r, struct bytes body);
    /* Once, later, with the errors of bucket.h. The request's `answer` is that of the last attempt.
     */
    void (*ended)(struct s3_request *r, enum err err);
};

struct s3_upload {
    struct bytes body; /* as it is sent */
    size_t prepared;   /* bytes of the call's body */
    EVP_MD_CTX *sha256, *md5;
    char sha256_header[96], md5_header[48]; /* "": none */
};

struct s3_deletion {
    char version[S3_VERSION_MAX]; /* that was deleted last */
    char marker[S3_VERSION_MAX];  /* the delete marker that goes next */
    bool hidden;                  /* a delete marker lies over the object */
    bool tried_plainly;
    uint32_t versions;
    struct store_error refusal;
};

struct s3_request {
    struct s3 *s3;
    struct bucket_call *call;
    struct s3_store store;
    struct env_timer timer;
    struct store_error why;

    /* of the call */
    struct s3_cipher cipher;
    uint8_t *buffer; /* the encrypted body, or the decrypted range */
    struct s3_upload upload;
    struct s3_deletion deletion;
    struct text token; /* of a listing */
    struct s3_page page;
    struct bucket_answer result;
    enum err unknown; /* the error of a store that is not known */

    /* of the exchange */
    struct s3_exchange exchange;
    struct text query; /* sorted and encoded, with its '?' */
    struct s3_route route;
    uint32_t failures, hops;
    uint32_t stalls; /* attempts whose body did not move */
    uint64_t first_failure_ns;

    /* of the attempt */
    struct s3_keys_job *keys_job;
    struct s3_keys keys;
    struct http_call http;
    struct text url, range_header, token_header, provider;
    const char *headers[5];
    struct s3_answer answer;
};

/* --- client.c --- */

/* Ends the call, and frees the request. After OK it answers with `result`. */
void s3_finish(struct s3_request *r, enum err err);
void s3_job_ended(struct s3 *s3);

/* --- exchange.c --- */

void s3_after(struct s3_request *r, uint64_t ns, void (*fire)(struct env_timer *timer));
void s3_query_add(struct s3_request *r, const char *name, const char *value);
/* Sends `query` and `upload` with it. */
void s3_exchange_begin(struct s3_request *r, const struct s3_exchange *exchange);
/* Also if none is under way. The exchange's memory is freed. */
void s3_exchange_cancel(struct s3_request *r);

/* --- delete.c --- */

void s3_delete_begin(struct s3_request *r);

#endif
