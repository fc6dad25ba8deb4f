/* SPDX-License-Identifier: MIT
 *
 * cooling.c: finds the chunks that are old enough, and lack the policy's encoding. A pass begins
 * with each reign and each policy, and then follows the chunks as they come of age.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/chunk/cold/private.h"

#define STEP      64u /* records of one tick */
#define DOUBLINGS 5u  /* of a pause, which begins at `failover` */
#define SAY_EVERY 30u

void cold_back_off(const struct cold *cold, struct backoff *backoff)
{
    uint64_t now = keeper_now(cold->k);
    if (now < backoff->until_ns) /* jobs that ran side by side fail together */
        return;
    backoff->until_ns = now + (cold->k->options.failover_ns << backoff->failures);
    backoff->failures += backoff->failures < DOUBLINGS;
}

void cold_say(struct cold *cold, const char *format, ...)
{
    const struct chunk_keeper_options *o = &cold->k->options;
    char line[COLD_LINE_MAX];
    va_list arguments;
    if (cold->said_ns && keeper_now(cold->k) - cold->said_ns < SAY_EVERY * o->failover_ns)
        return;
    cold->said_ns = keeper_now(cold->k);
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    o->owner->say(o->ctx, line);
}

void cooling_obstructed(struct cold *cold, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(cold->cooling.obstacle, sizeof cold->cooling.obstacle, format, arguments);
    va_end(arguments);
    cold_say(cold, "%s", cold->cooling.obstacle);
}

const char *cold_obstacle(const struct cold *cold)
{
    const struct cooling *c = &cold->cooling;
    return c->again && c->obstacle[0] ? c->obstacle : NULL;
}

void cooling_note(struct cold *cold, uint64_t chunk, enum transcode_end end)
{
    struct cooling *c = &cold->cooling;
    if (end == TRANSCODE_DONE) {
        c->write.failures = c->retry.failures = 0;
        c->obstacle[0] = '\0';
        return;
    }
    if (end == TRANSCODE_UNWRITABLE)
        cold_back_off(cold, &c->write);
    if (!c->again)
        cold_back_off(cold, &c->retry);
    if (!c->again || chunk < c->again)
        c->again = chunk;
}

/* --- the pass --- */

static bool conforms(const struct cold_policy *policy, const struct chunk_record *record)
{
    if (policy->kind == COLD_RS)
        return record->encoding == CHUNK_CODED && record->data == policy->data &&
               record->copy_count == policy->data + policy->parity;
    if (policy->kind == COLD_S3)
        return record->encoding == CHUNK_IN_S3 && strcmp(record->store, policy->store) == 0;
    return record->encoding == CHUNK_REPLICATED;
}

/* Without an age to reach, a clock that was set back delays nothing. */
bool cooling_is_young(const struct cold *cold, uint64_t chunk)
{
    struct env *env = cold->k->options.env;
    uint64_t born = stamp_wall_ns((struct stamp){.time = chunk});
    return cold->policy.after_ns && born + cold->policy.after_ns > env->ops->wall_ns(env);
}

/* A job that waited for a chunk out of reach would hold the others up. */
static bool is_ready(const struct cold *cold, const struct chunk_record *record)
{
    if (keeper_uses(cold->k, record->id))
        return false;
    if (!health_judges(record))
        return record->encoding == CHUNK_IN_S3 && !record->object_lost;
    struct health health = health_of(cold->k, record, 0);
    return !health.pending && bits_in(health.sources) >= health_needed(record);
}

/* False: the pass has to stay at this chunk. */
static bool look_at(struct cold *cold, uint64_t chunk)
{
    struct chunk_record record;
    enum err err = chunk_record_get(cold->k->options.store, chunk, &record);
    if (err == OK && record.encoding == CHUNK_IN_S3)
        cold_note_store(cold, record.store);
    /* A job of the last policy may be about to give it another encoding. */
    if (err == OK && conforms(&cold->policy, &record) && !cold_uses(cold, chunk))
        return true;
    if (err != OK || !is_ready(cold, &record)) {
        cooling_note(cold, chunk, TRANSCODE_SKIPPED);
        return true;
    }
    enum cold_start start = transcode_begin(cold, &record, &cold->policy);
    if (start == COLD_NO_PLACE)
        cooling_note(cold, chunk, TRANSCODE_UNWRITABLE);
    return start != COLD_BUSY;
}

struct found {
    uint64_t chunks[STEP];
    uint32_t count;
};

static bool note_chunk(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct found *found = ctx;
    (void)version;
    found->chunks[found->count++] = key->sub;
    return found->count < STEP;
}

static bool may_go_on(const struct cold *cold)
{
    const struct chunk_keeper *k = cold->k;
    return keeper_acts(k) && keeper_fills(k) && !k->holds && keeper_now(k) >= k->probed_ns &&
           keeper_now(k) >= cold->cooling.write.until_ns;
}

static void step(struct cold *cold)
{
    struct cooling *c = &cold->cooling;
    struct found found = {.count = 0};
    uint32_t i = 0;
    if (c->rests && c->again && keeper_now(cold->k) >= c->retry.until_ns) {
        c->from = c->again < c->from ? c->again : c->from;
        c->again = 0;
    }
    c->rests = false;
    if (store_scan(cold->k->options.store, OBJECT_SESSION, CHUNK_RECORD_INO, c->from, UINT64_MAX,
                   STAMP_MAX, note_chunk, &found) != OK)
        return;
    for (; i < found.count && !cooling_is_young(cold, found.chunks[i]); i++) {
        if (!may_go_on(cold) || !look_at(cold, found.chunks[i]))
            return;
        INVARIANT(found.chunks[i] >= c->from);
        c->from = found.chunks[i] + 1;
    }
    c->rests = i < STEP;
}

void cold_tick(struct cold *cold)
{
    if (!store_has_chunks(cold->k->options.store))
        return;
    if (may_go_on(cold))
        step(cold);
    objects_tick(cold);
}

void cold_set_policy(struct cold *cold, const struct cold_policy *policy)
{
    if (policy->kind == COLD_S3)
        cold_note_store(cold, policy->store);
    if (cold_equal(policy, &cold->policy))
        return;
    cold->policy = *policy;
    cold->cooling = (struct cooling){0};
    cold->said_ns = 0;
}

/* --- making and ending --- */

struct cold *cold_new(struct chunk_keeper *k)
{
    struct cold *cold = zalloc(sizeof *cold);
    cold->k = k;
    return cold;
}

void cold_end(struct cold *cold)
{
    transcode_give_up(cold, false);
    objects_end(cold);
    cold->import = (struct import){0};
    cold->cooling = (struct cooling){0};
}

void cold_free(struct cold *cold)
{
    transcode_give_up(cold, true);
    objects_end(cold);
    free(cold);
}
