/* SPDX-License-Identifier: MIT
 *
 * client.c: see client.h. Turns calls into exchanges, and encrypts and decrypts their bodies.
 */
#include "io/s3/client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/s3/private.h"

#define PREPARE_STEP ((size_t)128 * S3_SEGMENT) /* bytes in one turn of the loop */

STATIC_ASSERT(S3_SEGMENT == CHUNK_FRAME, "a read of pages fetches nothing else");
STATIC_ASSERT(S3_NAME_MAX >= BUCKET_KEY_MAX, "the cipher takes every name");

struct s3_limits s3_limits_default(void)
{
    return (struct s3_limits){.attempts = 2,
                              .pause_ms = 100,
                              .patience_ms = 3000,
                              .setup_patience_ms = 3000,
                              .stall_s = 10,
                              .page_keys = 1000};
}

struct s3_limits s3_limits_of_command(void)
{
    struct s3_limits limits = s3_limits_default();
    limits.patience_ms = 60 * 60 * 1000;
    limits.setup_patience_ms = 45 * 1000;
    limits.stall_s = 30;
    return limits;
}

/* --- the end of a call --- */

static void request_detach(struct s3_request *r)
{
    INVARIANT(r->call->impl == r && r->s3->calls > 0);
    r->call->impl = NULL;
    r->s3->calls--;
    s3_exchange_cancel(r);
}

static void request_free(struct s3_request *r)
{
    EVP_MD_CTX_free(r->upload.sha256);
    EVP_MD_CTX_free(r->upload.md5);
    text_free(&r->token);
    s3_page_free(&r->page);
    free(r->buffer);
    free(r);
}

void s3_finish(struct s3_request *r, enum err err)
{
    struct bucket_answer answer = err == OK ? r->result : (struct bucket_answer){0};
    answer.why = r->why.text;
    request_detach(r);
    r->call->done(r->call, err, &answer);
    request_free(r);
}

/* --- get --- */

static enum err too_short(struct s3_request *r)
{
    return err_say(&r->why, ERR_CORRUPT, "the object is too short");
}

static enum err decrypt_range(struct s3_request *r, struct bytes body)
{
    size_t skip = r->call->offset % S3_SEGMENT, len = 0;
    INVARIANT(!r->buffer); /* no outcome of it is repeated */
    r->buffer = allocated(malloc(body.len + 1));
    enum err err = s3_decrypt(&r->cipher, r->call->offset / S3_SEGMENT, body, r->buffer, &len);
    if (err != OK)
        return err_say(&r->why, err, "%s",
                       err == ERR_ACCES ? "the object is encrypted with another key"
                                        : "the object is damaged, or is another object");
    if (len < skip + r->call->length)
        return too_short(r);
    r->result.bytes = (struct bytes){r->buffer + skip, r->call->length};
    return OK;
}

/* rclone sends a range with status 200, and names it in Content-Range. */
static enum err check_range(struct s3_request *r, struct bytes body)
{
    if (r->answer.status != 206 &&
        (r->exchange.offset != r->answer.range_start || body.len > r->exchange.length))
        return err_say(&r->why, ERR_ACCES, "the server ignores the Range header");
    if (r->store.encrypted)
        return decrypt_range(r, body);
    r->result.bytes = body;
    return body.len == r->call->length ? OK : too_short(r);
}

static void get(struct s3_request *r)
{
    struct s3_exchange exchange = {.method = "GET",
                                   .offset = r->call->offset,
                                   .length = r->call->length,
                                   .check = check_range,
                                   .ended = s3_finish};
    INVARIANT(r->call->length > 0);
    if (r->store.encrypted) {
        uint64_t first = exchange.offset / S3_SEGMENT;
        uint64_t last = (exchange.offset + exchange.length - 1) / S3_SEGMENT;
        exchange.offset = first * S3_SEGMENT_STORED;
        exchange.length = (last + 1 - first) * S3_SEGMENT_STORED;
    }
    s3_exchange_begin(r, &exchange);
}

/* --- list --- */

/* Amazon documents that a listing with status 200 may be invalid XML. */
static enum err check_page(struct s3_request *r, struct bytes body)
{
    struct s3_page *page = &r->page;
    if (!s3_page_parse(body, r->store.folder, page))
        return err_say(&r->why, ERR_TIMEOUT, "a page of the listing is incomplete");
    if (page->next.len && strcmp(page->next.data, text_string(&r->token)) == 0)
        return err_say(&r->why, ERR_ACCES, "the listing does not advance");
    r->result.bytes = (struct bytes){(const uint8_t *)page->keys.data, page->keys.len};
    r->result.next = page->next.len ? page->next.data : NULL;
    return OK;
}

static void list(struct s3_request *r)
{
    char most[16], prefix[S3_FOLDER_MAX + BUCKET_KEY_MAX];
    snprintf(most, sizeof most, "%u", r->s3->options.limits.page_keys);
    snprintf(prefix, sizeof prefix, "%s%s", r->store.folder, r->call->key);
    if (r->token.len)
        s3_query_add(r, "continuation-token", r->token.data);
    s3_query_add(r, "list-type", "2");
    s3_query_add(r, "max-keys", most);
    s3_query_add(r, "prefix", prefix);
    s3_exchange_begin(
        r, &(struct s3_exchange){
               .method = "GET", .of_bucket = true, .check = check_page, .ended = s3_finish});
}

/* --- the body, which only a put has --- */

/* NULL: the system forbids it, as FIPS mode does MD5. */
static EVP_MD_CTX *digest_new(const EVP_MD *kind)
{
    EVP_MD_CTX *digest = allocated(EVP_MD_CTX_new());
    if (EVP_DigestInit_ex(digest, kind, NULL) == 1)
        return digest;
    EVP_MD_CTX_free(digest);
    return NULL;
}

/* The signature covers the SHA-256. Object Lock also requires a checksum, and only Content-MD5 is
 * known to every server. */
static void make_digest_headers(struct s3_upload *u)
{
    uint8_t sum[EVP_MAX_MD_SIZE];
    char text[65];
    unsigned len = 0;
    INVARIANT(EVP_DigestFinal_ex(u->sha256, sum, &len) == 1 && len == 32);
    snprintf(u->sha256_header, sizeof u->sha256_header, "x-amz-content-sha256: %.64s",
             hex_print(sum, len, text));
    if (!u->md5)
        return;
    INVARIANT(EVP_DigestFinal_ex(u->md5, sum, &len) == 1 && len == 16);
    EVP_EncodeBlock((unsigned char *)text, sum, (int)len);
    snprintf(u->md5_header, sizeof u->md5_header, "Content-MD5: %.24s", text);
}

static void prepare_part(struct s3_request *r, size_t len)
{
    struct s3_upload *u = &r->upload;
    struct bytes part = {r->call->body.data + u->prepared, len};
    if (r->store.encrypted) { /* SC6 */
        uint8_t *out = r->buffer + s3_encrypted_size(u->prepared);
        INVARIANT(u->prepared % S3_SEGMENT == 0);
        s3_encrypt(&r->cipher, (uint32_t)(u->prepared / S3_SEGMENT), part, out);
        part = (struct bytes){out, s3_encrypted_size(len)};
    }
    INVARIANT(EVP_DigestUpdate(u->sha256, part.data, part.len) == 1);
    INVARIANT(!u->md5 || EVP_DigestUpdate(u->md5, part.data, part.len) == 1);
    u->prepared += len;
}

/* 16 MiB at once would delay heartbeats. */
static void prepare(struct env_timer *timer)
{
    struct s3_request *r = OWNER(timer, struct s3_request, timer);
    size_t left = r->call->body.len - r->upload.prepared;
    if (left)
        prepare_part(r, left < PREPARE_STEP ? left : PREPARE_STEP);
    if (left > PREPARE_STEP) {
        s3_after(r, S3_MS, prepare);
        return;
    }
    make_digest_headers(&r->upload);
    s3_exchange_begin(r, &(struct s3_exchange){.method = "PUT", .ended = s3_finish});
}

static void put(struct s3_request *r)
{
    struct s3_upload *u = &r->upload;
    u->md5 = digest_new(EVP_md5());
    u->body = r->call->body;
    if (r->store.encrypted) {
        u->body.len = s3_encrypted_size(u->body.len);
        u->body.data = r->buffer = allocated(malloc(u->body.len + 1));
    }
    prepare(&r->timer);
}

/* --- beginning a call --- */

static struct s3_request *request_new(struct s3 *s3, struct bucket_call *call)
{
    struct s3_request *r = zalloc(sizeof *r);
    INVARIANT(!call->impl && !s3->closed);
    r->s3 = s3;
    r->call = call;
    call->impl = r;
    s3->calls++;
    return r;
}

void s3_begin(struct s3 *s3, struct bucket_call *call, const struct s3_store *store)
{
    static void (*const begins[])(struct s3_request *) = {[BUCKET_PUT] = put,
                                                          [BUCKET_GET] = get,
                                                          [BUCKET_DELETE] = s3_delete_begin,
                                                          [BUCKET_LIST] = list};
    struct s3_request *r = request_new(s3, call);
    r->store = *store;
    if (store->encrypted)
        s3_cipher_init(&r->cipher, store->encryption_key, call->key);
    if (call->op == BUCKET_LIST && call->token)
        text_add(&r->token, "%s", call->token);
    r->upload.sha256 = allocated(digest_new(EVP_sha256()));
    if (call->op != BUCKET_PUT)
        make_digest_headers(&r->upload);
    begins[call->op](r);
}

static void refuse(struct env_timer *timer)
{
    struct s3_request *r = OWNER(timer, struct s3_request, timer);
    s3_finish(r, r->unknown);
}

static void begin(struct buckets *buckets, struct bucket_call *call)
{
    struct s3 *s3 = OWNER(buckets, struct s3, buckets);
    struct s3_store store;
    enum err err = s3->options.find(s3->options.ctx, call->store, &store);
    if (err == OK) {
        s3_begin(s3, call, &store);
        return;
    }
    struct s3_request *r = request_new(s3, call);
    r->unknown =
        err == ERR_AGAIN
            ? err_say(&r->why, ERR_TIMEOUT, "its definition has not arrived from the registry yet")
            : err_say(&r->why, ERR_ACCES, "it is not defined; see: pactfs s3 list");
    s3_after(r, s3->options.limits.pause_ms * S3_MS, refuse); /* BK4 */
}

static void cancel(struct buckets *buckets, struct bucket_call *call)
{
    struct s3_request *r = call->impl;
    (void)buckets;
    request_detach(r);
    request_free(r);
}

/* --- opening and closing --- */

struct s3 *s3_open(const struct s3_options *options)
{
    struct s3 *s3 = zalloc(sizeof *s3);
    INVARIANT(options->limits.pause_ms > 0);
    s3->buckets = (struct buckets){begin, cancel};
    s3->options = *options;
    enum err err = http_open(options->loop, NULL, &s3->http, NULL);
    INVARIANT(err == OK); /* it has no certificates to read */
    return s3;
}

static void close_if_idle(struct s3 *s3)
{
    if (!s3->closed || s3->jobs)
        return;
    http_close(s3->http, s3->closed, s3->closed_ctx);
    free(s3);
}

void s3_job_ended(struct s3 *s3)
{
    INVARIANT(s3->jobs > 0);
    s3->jobs--;
    close_if_idle(s3);
}

void s3_close(struct s3 *s3, void (*done)(void *ctx), void *ctx)
{
    INVARIANT(s3->calls == 0 && done);
    s3->closed = done;
    s3->closed_ctx = ctx;
    close_if_idle(s3);
}

struct buckets *s3_buckets(struct s3 *s3)
{
    return &s3->buckets;
}
