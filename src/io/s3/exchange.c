/* SPDX-License-Identifier: MIT
 *
 * exchange.c: one signed request, with its repetitions and redirects. See SC1 to SC3 and SC5 of
 * client.h.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/s3/private.h"

#define HOPS_MAX          3u
#define PAUSE_MAX_MS      UINT64_C(15000)
#define RETRY_AFTER_MAX_S UINT64_C(3600)
/* The kernel may hold megabytes of a body, and libcurl does not see a slow link drain them. So the
 * time for a stall doubles after each. */
#define STALL_DOUBLINGS 4u

struct s3_keys_job {
    struct env_job job;
    struct s3 *s3;
    struct s3_request *request; /* NULL: it was cancelled */
    char path[S3_TEXT_MAX];
    struct s3_keys keys;
    enum err err;
    struct store_error error;
};

static void attempt(struct env_timer *timer);

static uint64_t now_ns(const struct s3_request *r)
{
    return r->s3->options.env->ops->mono_ns(r->s3->options.env);
}

void s3_after(struct s3_request *r, uint64_t ns, void (*fire)(struct env_timer *timer))
{
    r->timer.fire = fire;
    r->s3->options.env->ops->timer_start(r->s3->options.env, &r->timer, ns);
}

/* --- the end of an attempt --- */

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t patience_ms(const struct s3_request *r)
{
    const struct s3_limits *limits = &r->s3->options.limits;
    if (r->s3->has_succeeded)
        return limits->patience_ms;
    if (r->http.cause == HTTP_CAUSE_CERTIFICATE)
        return 0;
    const bool suggests_setup = r->http.cause == HTTP_CAUSE_REFUSED || r->answer.status == 307 ||
                                r->answer.status / 100 == 2 || s3_answer_blames_keys(&r->answer);
    return suggests_setup ? limits->setup_patience_ms : limits->patience_ms;
}

static void note_retry_after(const struct s3_request *r)
{
    if (!r->answer.retry_after_s)
        return;
    memcpy(r->s3->retry_after.endpoint, r->store.endpoint, sizeof r->store.endpoint);
    r->s3->retry_after.until_ns =
        now_ns(r) + smaller(r->answer.retry_after_s, RETRY_AFTER_MAX_S) * 1000 * S3_MS;
}

static uint64_t retry_after_ns(const struct s3_request *r)
{
    const uint64_t now = now_ns(r), until = r->s3->retry_after.until_ns;
    return until > now && strcmp(r->s3->retry_after.endpoint, r->store.endpoint) == 0 ? until - now
                                                                                      : 0;
}

static uint64_t pause_ns(const struct s3_request *r)
{
    const struct s3_options *o = &r->s3->options;
    const uint64_t doubled_ms = (uint64_t)o->limits.pause_ms << smaller(r->failures - 1, 16);
    return retry_after_ns(r) +
           o->env->ops->random(o->env) % (smaller(doubled_ms, PAUSE_MAX_MS) * S3_MS);
}

/* SC2 */
static void repeat_or_end(struct s3_request *r, enum err err)
{
    const struct s3_options *o = &r->s3->options;
    if (err == OK) {
        r->s3->has_succeeded = true;
        r->exchange.ended(r, OK);
        return;
    }
    if (err == ERR_TIMEOUT)
        note_retry_after(r);
    if (r->failures++ == 0)
        r->first_failure_ns = now_ns(r);
    struct s3_setback setback = {.answer = &r->answer,
                                 .why = r->why.text,
                                 .failing_ms = (now_ns(r) - r->first_failure_ns) / S3_MS,
                                 .patience_ms = patience_ms(r)};
    setback.is_repeated = err == ERR_TIMEOUT && (r->failures < o->limits.attempts ||
                                                 setback.failing_ms < setback.patience_ms);
    if (o->setback)
        o->setback(o->ctx, r->call, &setback);
    if (setback.is_repeated)
        s3_after(r, pause_ns(r), attempt);
    else
        r->exchange.ended(r, err);
}

static enum err meaning_of_refusal(const struct s3_request *r)
{
    const struct s3_answer *answer = &r->answer;
    if (answer->status == 404 && s3_answer_is(answer, "NoSuchKey") && !r->exchange.of_bucket)
        return ERR_NOENT; /* SC3 */
    if (answer->status == 416)
        return ERR_CORRUPT;
    if (s3_answer_may_pass(answer) || (r->store.keys_file[0] && s3_answer_blames_keys(answer)))
        return ERR_TIMEOUT;
    return ERR_ACCES;
}

static void refused(struct s3_request *r, struct bytes body)
{
    s3_answer_take_error(&r->answer, body, &r->keys);
    if (r->hops < HOPS_MAX && s3_route_follow(&r->store, &r->answer, &r->route)) { /* SC1 */
        r->hops++;
        s3_after(r, 0, attempt);
        return;
    }
    repeat_or_end(r, s3_answer_explain(&r->answer, meaning_of_refusal(r), &r->why));
}

static void answered(struct http_call *http)
{
    struct s3_request *r = http->ctx;
    const struct bytes body = {(const uint8_t *)http->answer.data, http->answer.len};
    r->answer.status = http->status;
    if (http->outcome != HTTP_ANSWERED) {
        r->stalls += http->late && http->outcome == HTTP_BROKEN;
        repeat_or_end(r, err_say(&r->why, ERR_TIMEOUT, "%s", http->why));
        return;
    }
    if (http->status / 100 != 2) {
        refused(r, body);
        return;
    }
    if (r->hops)
        s3_route_remember(&r->s3->routes, &r->store, &r->route);
    repeat_or_end(r, r->exchange.check ? r->exchange.check(r, body) : OK);
}

static void header_came(struct http_call *http, struct bytes line)
{
    s3_answer_take_header(&((struct s3_request *)http->ctx)->answer, line);
}

/* --- sending --- */

/* libcurl before 8.3 signs the query as it stands, so it has to be sorted and encoded already. */
void s3_query_add(struct s3_request *r, const char *name, const char *value)
{
    text_add(&r->query, "%s%s=", r->query.len ? "&" : "?", name);
    for (const unsigned char *at = (const unsigned char *)value; *at; at++)
        text_add(&r->query, (*at < 0x80 && isalnum(*at)) || strchr("-_.~", *at) ? "%c" : "%%%02X",
                 *at);
}

static void make_url(struct s3_request *r)
{
    text_clear(&r->url);
    text_add(&r->url, "%s/", r->route.origin);
    if (!r->route.names_bucket)
        text_add(&r->url, "%s%s", r->store.bucket, r->exchange.of_bucket ? "" : "/");
    if (!r->exchange.of_bucket)
        text_add(&r->url, "%s%s", r->store.folder, r->call->key);
    text_add(&r->url, "%s", text_string(&r->query));
}

static void make_headers(struct s3_request *r)
{
    const char **next = r->headers;
    text_clear(&r->range_header);
    text_clear(&r->token_header);
    INVARIANT(r->upload.sha256_header[0]);
    *next++ = r->upload.sha256_header;
    if (r->upload.md5_header[0])
        *next++ = r->upload.md5_header;
    if (r->exchange.length) {
        text_add(&r->range_header, "Range: bytes=%" PRIu64 "-%" PRIu64, r->exchange.offset,
                 r->exchange.offset + r->exchange.length - 1);
        *next++ = r->range_header.data;
    }
    if (r->keys.token[0]) {
        text_add(&r->token_header, "x-amz-security-token: %s", r->keys.token);
        *next++ = r->token_header.data;
    }
    *next = NULL;
}

static void send_signed(struct s3_request *r)
{
    const struct s3_limits *limits = &r->s3->options.limits;
    make_url(r);
    make_headers(r);
    text_clear(&r->provider);
    text_add(&r->provider, "aws:amz:%s:s3", r->route.region);
    r->http = (struct http_call){.url = r->url.data,
                                 .method = r->exchange.method,
                                 .payload = r->upload.body,
                                 .headers = r->headers,
                                 .signer = {r->provider.data, r->keys.key_id, r->keys.secret},
                                 .once = true, /* so that `setback` hears of each repetition */
                                 .connect_ms = limits->stall_s * 1000,
                                 .stall_s = limits->stall_s << smaller(r->stalls, STALL_DOUBLINGS),
                                 .send_rate = limits->send_rate,
                                 .header = header_came,
                                 .done = answered,
                                 .ctx = r};
    http_begin(r->s3->http, &r->http);
}

/* --- the file of keys --- */

static void read_keys(struct env_job *job)
{
    struct s3_keys_job *k = OWNER(job, struct s3_keys_job, job);
    k->err = s3_keys_read(k->path, &k->keys, &k->error);
}

/* A file that is missing or incomplete may be in the middle of its renewal. */
static void keys_came(struct env_job *job)
{
    struct s3_keys_job *k = OWNER(job, struct s3_keys_job, job);
    struct s3_request *r = k->request;
    if (r) {
        r->keys_job = NULL;
        r->keys = k->keys;
        if (k->err == OK)
            send_signed(r);
        else
            repeat_or_end(r,
                          err_say(&r->why, ERR_TIMEOUT, "this node cannot use the keys in %s (%s)",
                                  k->path, k->error.text));
    }
    s3_job_ended(k->s3);
    free(k);
}

static void attempt(struct env_timer *timer)
{
    struct s3_request *r = OWNER(timer, struct s3_request, timer);
    struct env *env = r->s3->options.env;
    r->answer = (struct s3_answer){.status = 0};
    if (!r->store.keys_file[0]) {
        memcpy(r->keys.key_id, r->store.key_id, sizeof r->keys.key_id);
        memcpy(r->keys.secret, r->store.secret, sizeof r->keys.secret);
        send_signed(r);
        return;
    }
    struct s3_keys_job *k = r->keys_job = zalloc(sizeof *k); /* SC5 */
    k->job = (struct env_job){.run = read_keys, .done = keys_came};
    k->s3 = r->s3;
    k->request = r;
    memcpy(k->path, r->store.keys_file, sizeof k->path);
    r->s3->jobs++;
    env->ops->submit(env, &k->job);
}

/* --- beginning and cancelling --- */

void s3_exchange_begin(struct s3_request *r, const struct s3_exchange *exchange)
{
    INVARIANT(!r->http.impl && !r->keys_job);
    r->exchange = *exchange;
    r->route = s3_route_find(&r->s3->routes, &r->store);
    r->failures = r->hops = r->stalls = 0;
    if (retry_after_ns(r))
        s3_after(r, retry_after_ns(r), attempt);
    else
        attempt(&r->timer);
}

void s3_exchange_cancel(struct s3_request *r)
{
    if (r->http.impl)
        http_cancel(r->s3->http, &r->http);
    if (r->keys_job)
        r->keys_job->request = NULL;
    r->s3->options.env->ops->timer_stop(r->s3->options.env, &r->timer);
    text_free(&r->query);
    text_free(&r->url);
    text_free(&r->range_header);
    text_free(&r->token_header);
    text_free(&r->provider);
}
