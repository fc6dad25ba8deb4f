/* SPDX-License-Identifier: MIT
 *
 * client.c: see client.h.
 */
#include "io/s3/client.h"

#include <ctype.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/etcd/http.h"
#include "io/s3/xml.h"

#define MS         UINT64_C(1000000)
#define HASH_STEP  ((size_t)1 << 20) /* bytes in one turn of the loop */
#define ATTEMPT_MS (10u * 60 * 1000) /* for a body that trickles */
#define WHY_MAX    (HTTP_WHY_MAX + 64u)

struct s3 {
    struct buckets buckets;
    struct s3_options options;
    struct http *http;
    uint32_t calls;
};

struct request {
    struct s3 *s3;
    struct bucket_call *call;
    struct s3_store store;
    struct env_timer timer;
    struct http_call http;
    struct text url, token;
    EVP_MD_CTX *digest; /* of the body, while that is computed */
    size_t hashed;
    char hash_header[96], range_header[64], provider[S3_TEXT_MAX + 16];
    const char *headers[3];
    uint32_t attempts;
    uint64_t began_ns;
    enum err err; /* of a store that is not known */
    char why[WHY_MAX];
};

struct s3_limits s3_limits_default(void)
{
    return (struct s3_limits){
        .attempts = 6, .pause_ms = 100, .patience_ms = 20000, .stall_s = 10, .page_keys = 1000};
}

static uint64_t now_ns(const struct request *r)
{
    return r->s3->options.env->ops->mono_ns(r->s3->options.env);
}

static void after(struct request *r, uint64_t ns, void (*fire)(struct env_timer *timer))
{
    r->timer.fire = fire;
    r->s3->options.env->ops->timer_start(r->s3->options.env, &r->timer, ns);
}

static void request_free(struct request *r)
{
    INVARIANT(r->call->impl == r && r->s3->calls > 0);
    r->call->impl = NULL;
    r->s3->calls--;
    if (r->http.impl)
        http_cancel(r->s3->http, &r->http);
    r->s3->options.env->ops->timer_stop(r->s3->options.env, &r->timer);
    EVP_MD_CTX_free(r->digest);
    text_free(&r->url);
    text_free(&r->token);
    free(r);
}

static void finish(struct request *r, enum err err, struct bucket_answer answer)
{
    struct bucket_call *call = r->call;
    char why[WHY_MAX];
    answer.why = memcpy(why, r->why, sizeof why);
    request_free(r);
    call->done(call, err, &answer);
}

/* --- judging an answer --- */

static const char *advice(long status, const char *code)
{
    static const char *const known[][2] = {
        {"InvalidAccessKeyId", "; the server does not know the access key"},
        {"SignatureDoesNotMatch", "; the secret key is wrong"},
        {"AccessDenied", "; the keys need the rights to put, get, list and delete"},
        {"RequestTimeTooSkewed", "; set this node's clock"},
        {"AuthorizationHeaderMalformed", "; the region may be wrong"},
        {"InvalidObjectState", "; restore the object from its archive class"},
        {"NoSuchBucket", "; create the bucket, or correct its name"}};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcmp(code, known[i][0]) == 0)
            return known[i][1];
    return status / 100 == 3 ? "; use the endpoint of the bucket's region" : "";
}

/* SC2. 307 is what a new bucket answers until its name has spread; 501 and 505 do not pass. */
static bool may_pass(long status, const char *code)
{
    return (status >= 500 && status != 501 && status != 505) || status == 408 || status == 429 ||
           status == 307 || strcmp(code, "RequestTimeout") == 0 || strcmp(code, "SlowDown") == 0 ||
           strcmp(code, "IncompleteBody") == 0 || strcmp(code, "OperationAborted") == 0 ||
           strcmp(code, "ConditionalRequestConflict") == 0;
}

static enum err judge_error(struct request *r, struct bytes body)
{
    long status = r->http.status;
    char code[S3_CODE_MAX];
    s3_error_code(body, code);
    snprintf(r->why, sizeof r->why, "HTTP %ld%s%s%s", status, code[0] ? " " : "", code,
             advice(status, code));
    if (status == 404 && strcmp(code, "NoSuchKey") == 0 && r->call->op != BUCKET_LIST) /* SC3 */
        return r->call->op == BUCKET_DELETE ? OK : ERR_NOENT;
    if (status == 416)
        return ERR_CORRUPT;
    return may_pass(status, code) ? ERR_TIMEOUT : ERR_ACCES;
}

static enum err fault(struct request *r, enum err err, const char *why)
{
    snprintf(r->why, sizeof r->why, "%s", why);
    return err;
}

static enum err judge_range(struct request *r, struct bytes body)
{
    if (r->http.status != 206 && (r->call->offset || body.len > r->call->length))
        return fault(r, ERR_ACCES, "the server ignores the Range header");
    return body.len == r->call->length ? OK : fault(r, ERR_CORRUPT, "the object is too short");
}

/* Amazon documents that a listing with status 200 may be invalid XML. */
static enum err judge_page(struct request *r, struct bytes body, struct s3_page *page)
{
    if (!s3_page_parse(body, r->store.folder, page))
        return fault(r, ERR_TIMEOUT, "a page of the listing is incomplete");
    if (page->next.len && strcmp(page->next.data, text_string(&r->token)) == 0)
        return fault(r, ERR_ACCES, "the listing does not advance");
    return OK;
}

static enum err judge(struct request *r, struct bytes body, struct s3_page *page)
{
    if (r->http.outcome != HTTP_ANSWERED)
        return fault(r, ERR_TIMEOUT, r->http.why);
    if (r->http.status / 100 != 2)
        return judge_error(r, body);
    if (r->call->op == BUCKET_GET)
        return judge_range(r, body);
    return r->call->op == BUCKET_LIST ? judge_page(r, body, page) : OK;
}

/* --- attempts --- */

static void attempt(struct env_timer *timer)
{
    struct request *r = OWNER(timer, struct request, timer);
    r->attempts++;
    http_begin(r->s3->http, &r->http);
}

/* SC2 */
static bool repeat(struct request *r)
{
    const struct s3_options *o = &r->s3->options;
    if (r->attempts >= o->limits.attempts || now_ns(r) - r->began_ns >= o->limits.patience_ms * MS)
        return false;
    after(r, o->env->ops->random(o->env) % (o->limits.pause_ms * MS << (r->attempts - 1)), attempt);
    return true;
}

static void answered(struct http_call *http)
{
    struct request *r = http->ctx;
    struct bucket_answer answer = {.bytes = {(const uint8_t *)http->answer.data, http->answer.len}};
    struct s3_page page = {0};
    enum err err = judge(r, answer.bytes, &page);
    if (r->call->op == BUCKET_LIST)
        answer = (struct bucket_answer){.bytes = {(const uint8_t *)page.keys.data, page.keys.len},
                                        .next = page.next.len ? page.next.data : NULL};
    if (err != ERR_TIMEOUT || !repeat(r))
        finish(r, err, err == OK ? answer : (struct bucket_answer){0});
    s3_page_free(&page);
}

/* The server verifies the body by this hash. 16 MiB at once would delay heartbeats. */
static void hash_body(struct env_timer *timer)
{
    struct request *r = OWNER(timer, struct request, timer);
    struct bytes body = r->http.payload;
    size_t len = body.len - r->hashed < HASH_STEP ? body.len - r->hashed : HASH_STEP;
    uint8_t sum[EVP_MAX_MD_SIZE];
    unsigned sum_len = 0;
    if (len)
        INVARIANT(EVP_DigestUpdate(r->digest, body.data + r->hashed, len) == 1);
    r->hashed += len;
    if (r->hashed < body.len) {
        after(r, MS, hash_body);
        return;
    }
    INVARIANT(EVP_DigestFinal_ex(r->digest, sum, &sum_len) == 1 && sum_len == 32);
    size_t at = (size_t)snprintf(r->hash_header, sizeof r->hash_header, "x-amz-content-sha256: ");
    for (unsigned i = 0; i < sum_len; i++, at += 2)
        snprintf(r->hash_header + at, sizeof r->hash_header - at, "%02x", sum[i]);
    attempt(timer);
}

/* --- the request --- */

static void add_encoded(struct text *url, const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        text_add(url, (*at < 0x80 && isalnum(*at)) || strchr("-_.~", *at) ? "%c" : "%%%02X", *at);
}

/* libcurl before 8.3 signs the query as it stands, so it has to be sorted and encoded already. */
static void make_url(struct request *r)
{
    text_add(&r->url, "%s/%s", r->store.endpoint, r->store.bucket);
    if (r->call->op != BUCKET_LIST) {
        text_add(&r->url, "/%s%s", r->store.folder, r->call->key);
        return;
    }
    text_add(&r->url, "?%s", r->token.len ? "continuation-token=" : "");
    add_encoded(&r->url, text_string(&r->token));
    text_add(&r->url, "%slist-type=2&max-keys=%u&prefix=", r->token.len ? "&" : "",
             r->s3->options.limits.page_keys);
    add_encoded(&r->url, r->store.folder);
    add_encoded(&r->url, r->call->key);
}

static void make_http(struct request *r)
{
    static const char *const methods[] = {[BUCKET_PUT] = "PUT",
                                          [BUCKET_GET] = "GET",
                                          [BUCKET_DELETE] = "DELETE",
                                          [BUCKET_LIST] = "GET"};
    const struct bucket_call *call = r->call;
    INVARIANT(call->op != BUCKET_GET || call->length > 0);
    make_url(r);
    snprintf(r->provider, sizeof r->provider, "aws:amz:%s:s3", r->store.region);
    snprintf(r->range_header, sizeof r->range_header, "Range: bytes=%u-%u", call->offset,
             call->offset + call->length - 1);
    r->headers[0] = r->hash_header;
    r->headers[1] = call->op == BUCKET_GET ? r->range_header : NULL;
    r->http = (struct http_call){.url = r->url.data,
                                 .method = methods[call->op],
                                 .payload = call->op == BUCKET_PUT ? call->body : (struct bytes){0},
                                 .headers = r->headers,
                                 .signer = {r->provider, r->store.key_id, r->store.secret},
                                 .timeout_ms = ATTEMPT_MS,
                                 .connect_ms = r->s3->options.limits.stall_s * 1000,
                                 .stall_s = r->s3->options.limits.stall_s,
                                 .done = answered,
                                 .ctx = r};
}

static struct request *request_new(struct s3 *s3, struct bucket_call *call)
{
    struct request *r = zalloc(sizeof *r);
    INVARIANT(!call->impl);
    r->s3 = s3;
    r->call = call;
    r->began_ns = now_ns(r);
    call->impl = r;
    s3->calls++;
    return r;
}

void s3_begin(struct s3 *s3, struct bucket_call *call, const struct s3_store *store)
{
    struct request *r = request_new(s3, call);
    r->store = *store;
    if (call->op == BUCKET_LIST && call->token)
        text_add(&r->token, "%s", call->token);
    make_http(r);
    r->digest = allocated(EVP_MD_CTX_new());
    INVARIANT(EVP_DigestInit_ex(r->digest, EVP_sha256(), NULL) == 1);
    hash_body(&r->timer);
}

static void refuse(struct env_timer *timer)
{
    struct request *r = OWNER(timer, struct request, timer);
    finish(r, r->err, (struct bucket_answer){0});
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
    struct request *r = request_new(s3, call);
    r->err = err == ERR_AGAIN
                 ? fault(r, ERR_TIMEOUT, "the registry has not told its definition yet")
                 : fault(r, ERR_ACCES, "it is not defined; see: pactfs s3 list");
    after(r, s3->options.limits.pause_ms * MS, refuse); /* BK4 */
}

static void cancel(struct buckets *buckets, struct bucket_call *call)
{
    (void)buckets;
    request_free(call->impl);
}

/* --- opening and closing --- */

struct s3 *s3_open(const struct s3_options *options)
{
    struct s3 *s3 = zalloc(sizeof *s3);
    INVARIANT(options->limits.pause_ms > 0 && options->limits.attempts < 32);
    s3->buckets = (struct buckets){begin, cancel};
    s3->options = *options;
    enum err err = http_open(options->loop, NULL, &s3->http, NULL);
    INVARIANT(err == OK); /* it has no certificates to read */
    return s3;
}

void s3_close(struct s3 *s3, void (*done)(void *ctx), void *ctx)
{
    INVARIANT(s3->calls == 0);
    http_close(s3->http, done, ctx);
    free(s3);
}

struct buckets *s3_buckets(struct s3 *s3)
{
    return &s3->buckets;
}
