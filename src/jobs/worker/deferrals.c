/* SPDX-License-Identifier: MIT
 *
 * deferrals.c: see deferrals.h.
 */
#include "jobs/worker/deferrals.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "io/os/clock.h"

#define LINGER_MS 60000u

uint64_t backoff_next(struct backoff backoff, uint64_t last_ms)
{
    INVARIANT(backoff.least_ms <= backoff.most_ms);
    return !last_ms                        ? backoff.least_ms
           : 2 * last_ms < backoff.most_ms ? 2 * last_ms
                                           : backoff.most_ms;
}

/* DEFERRALS_MAX: there is none. */
static uint32_t find(const struct deferrals *deferrals, const char *key)
{
    uint32_t i = 0;
    INVARIANT(key[0]);
    while (i < DEFERRALS_MAX && strcmp(deferrals->list[i].key, key) != 0)
        i++;
    return i;
}

uint64_t deferrals_add(struct deferrals *deferrals, const char *key, const char *why,
                       struct backoff backoff)
{
    uint32_t at = find(deferrals, key);
    if (at == DEFERRALS_MAX) {
        at = 0;
        for (uint32_t i = 1; i < DEFERRALS_MAX; i++)
            if (deferrals->list[i].until_ms < deferrals->list[at].until_ms)
                at = i;
        deferrals->list[at] = (struct deferral){0};
    }
    struct deferral *one = &deferrals->list[at];
    snprintf(one->key, sizeof one->key, "%s", key);
    snprintf(one->why.text, sizeof one->why.text, "%s", why);
    one->pause_ms = backoff_next(backoff, one->pause_ms);
    one->until_ms = monotonic_ms() + one->pause_ms;
    return one->pause_ms;
}

bool deferrals_remove(struct deferrals *deferrals, const char *key)
{
    uint32_t at = find(deferrals, key);
    if (at < DEFERRALS_MAX)
        deferrals->list[at] = (struct deferral){0};
    return at < DEFERRALS_MAX;
}

bool deferrals_hold(const struct deferrals *deferrals, const char *key)
{
    uint32_t at = find(deferrals, key);
    return at < DEFERRALS_MAX && monotonic_ms() < deferrals->list[at].until_ms;
}

void deferrals_advertise(const struct deferrals *deferrals, struct fields *out)
{
    struct text value = {0};
    const uint64_t now = monotonic_ms();
    for (uint32_t i = 0; i < DEFERRALS_MAX; i++) {
        const struct deferral *one = &deferrals->list[i];
        if (!one->key[0] || now > one->until_ms + LINGER_MS)
            continue;
        text_clear(&value);
        text_add(&value, "%s %s", one->key, one->why.text);
        fields_add(out, "deferred", value.data);
    }
    text_free(&value);
}
