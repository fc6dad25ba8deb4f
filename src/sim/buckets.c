/* SPDX-License-Identifier: MIT
 *
 * buckets.c: see buckets.h.
 */
#include "sim/buckets.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/text.h"

#define LATENCY_NS UINT64_C(20000000)
#define PAGE_KEYS  2u

struct flight {
    struct env_timer timer;
    struct sim_buckets *view;
    struct bucket_call *call;
    char token[BUCKET_KEY_MAX]; /* the last key of the page before */
};

/* --- the objects --- */

struct sim_object *sim_s3_find(const struct sim_s3 *s3, const char *store, const char *key)
{
    for (uint32_t i = 0; i < s3->count; i++)
        if (strcmp(s3->objects[i].key, key) == 0 && strcmp(s3->objects[i].store, store) == 0)
            return &s3->objects[i];
    return NULL;
}

void sim_s3_delete(struct sim_s3 *s3, const char *store, const char *key)
{
    struct sim_object *object = sim_s3_find(s3, store, key);
    if (!object)
        return;
    free(object->data);
    s3->count--;
    memmove(object, object + 1, (size_t)(s3->objects + s3->count - object) * sizeof *object);
}

void sim_s3_put(struct sim_s3 *s3, const char *store, const char *key, struct bytes data)
{
    struct sim_object object = {.data = allocated(malloc(data.len)), .len = data.len};
    snprintf(object.store, sizeof object.store, "%s", store);
    snprintf(object.key, sizeof object.key, "%s", key);
    memcpy(object.data, data.data, data.len);
    sim_s3_delete(s3, store, key);
    s3->objects = grow(s3->objects, s3->count, &s3->room, sizeof object);
    uint32_t at = s3->count++;
    for (; at > 0 && strcmp(s3->objects[at - 1].key, key) > 0; at--)
        s3->objects[at] = s3->objects[at - 1];
    s3->objects[at] = object;
}

void sim_s3_free(struct sim_s3 *s3)
{
    for (uint32_t i = 0; i < s3->count; i++)
        free(s3->objects[i].data);
    free(s3->objects);
    *s3 = (struct sim_s3){0};
}

/* --- calls --- */

static enum err get(const struct sim_s3 *s3, const struct bucket_call *call, struct text *out)
{
    const struct sim_object *object = sim_s3_find(s3, call->store, call->key);
    if (!object)
        return ERR_NOENT;
    if ((size_t)call->offset + call->length > object->len)
        return ERR_CORRUPT;
    text_add_bytes(out, object->data + call->offset, call->length);
    return OK;
}

/* True: another page follows. */
static bool list(struct flight *f, struct text *out)
{
    const struct sim_s3 *s3 = f->view->s3;
    uint32_t count = 0;
    for (uint32_t i = 0; i < s3->count; i++) {
        const struct sim_object *object = &s3->objects[i];
        if (strcmp(object->store, f->call->store) != 0 || strcmp(object->key, f->token) <= 0 ||
            strncmp(object->key, f->call->key, strlen(f->call->key)) != 0)
            continue;
        if (count++ == PAGE_KEYS)
            return true;
        text_add_bytes(out, object->key, strlen(object->key) + 1);
        memcpy(f->token, object->key, sizeof f->token);
    }
    return false;
}

static void change(struct sim_s3 *s3, const struct bucket_call *call)
{
    if (call->op == BUCKET_PUT && !s3->forgets)
        sim_s3_put(s3, call->store, call->key, call->body);
    else if (call->op == BUCKET_DELETE)
        sim_s3_delete(s3, call->store, call->key);
}

static void land(struct flight *f)
{
    f->view->env->ops->timer_stop(f->view->env, &f->timer);
    f->call->impl = NULL;
}

static void arrive(struct env_timer *timer)
{
    struct flight *f = OWNER(timer, struct flight, timer);
    struct sim_s3 *s3 = f->view->s3;
    struct bucket_answer answer = {.why = "a simulated fault"};
    struct text bytes = {0};
    uint64_t chance = f->view->env->ops->random(f->view->env);
    bool fails = chance / 2 % 1000 < s3->fail_per_mille || (f->token[0] && s3->cuts_listings) ||
                 (f->call->op == BUCKET_GET && s3->fails_gets);
    enum err err = fails ? ERR_TIMEOUT : OK;
    if (!fails || chance % 2) /* BK2 */
        change(s3, f->call);
    if (!fails && f->call->op == BUCKET_GET)
        err = get(s3, f->call, &bytes);
    if (!fails && f->call->op == BUCKET_LIST && list(f, &bytes))
        answer.next = f->token;
    answer.bytes = (struct bytes){(const uint8_t *)bytes.data, bytes.len};
    land(f);
    f->call->done(f->call, err, &answer);
    text_free(&bytes);
    free(f);
}

static void begin(struct buckets *buckets, struct bucket_call *call)
{
    struct sim_buckets *view = OWNER(buckets, struct sim_buckets, buckets);
    struct flight *f = zalloc(sizeof *f);
    INVARIANT(!call->impl && call->store[0]);
    *f = (struct flight){.timer = {.fire = arrive}, .view = view, .call = call};
    if (call->op == BUCKET_LIST && call->token)
        snprintf(f->token, sizeof f->token, "%s", call->token);
    call->impl = f;
    view->env->ops->timer_start(view->env, &f->timer,
                                LATENCY_NS / 2 + view->env->ops->random(view->env) % LATENCY_NS);
}

static void cancel(struct buckets *buckets, struct bucket_call *call)
{
    struct flight *f = call->impl;
    INVARIANT(&f->view->buckets == buckets);
    change(f->view->s3, call); /* BK2 */
    land(f);
    free(f);
}

struct buckets *sim_buckets_init(struct sim_buckets *view, struct sim_s3 *s3, struct env *env)
{
    *view = (struct sim_buckets){.buckets = {begin, cancel}, .s3 = s3, .env = env};
    return &view->buckets;
}
