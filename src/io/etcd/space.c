/* SPDX-License-Identifier: MIT
 *
 * space.c: recovery from etcd's space alarm, by the steps of etcd's maintenance guide:
 *
 *     status -> compact the history -> defragment each endpoint -> list the alarms -> disarm each
 *
 * No step changes a key, so several clients may do this at once. If space is still short, etcd
 * raises the alarm again at the next change.
 */
#include <inttypes.h>

#include "core/base/assert.h"
#include "io/etcd/private.h"

#define STEP_NS (30000 * NS_PER_MS)

static void finish(struct etcd_space *call, enum err err)
{
    call->err = err;
    call->done(call);
}

static void build_empty(struct ask *ask, struct text *body)
{
    (void)ask;
    text_add(body, "{}");
}

static void build_disarm(struct ask *ask, struct text *body)
{
    const struct etcd_space *call = ask->ctx;
    text_add(body, "{\"action\":\"DEACTIVATE\",\"alarm\":\"NOSPACE\",\"memberID\":\"%" PRIu64 "\"}",
             call->member);
}

static void listed(struct ask *ask, enum err err, const struct etcd_answer *answer);
static const struct ask_kind list_kind = {
    .path = "/v3/maintenance/alarm", .build = build_empty, .answered = listed};

static void disarmed(struct ask *ask, enum err err, const struct etcd_answer *answer)
{
    (void)answer;
    if (err != OK)
        finish(ask->ctx, err);
    else
        ask_begin(ask->client, &list_kind, ask->ctx, STEP_NS);
}

static const struct ask_kind disarm_kind = {
    .path = "/v3/maintenance/alarm", .build = build_disarm, .answered = disarmed};

static void listed(struct ask *ask, enum err err, const struct etcd_answer *answer)
{
    struct etcd_space *call = ask->ctx;
    call->member = err == OK ? answer->full_member : 0;
    if (err != OK || !answer->space_alarm)
        finish(call, err);
    else if (call->disarmed++ == ETCD_MEMBERS_MAX)
        finish(call, ERR_NOSPC);
    else
        ask_begin(ask->client, &disarm_kind, call, STEP_NS);
}

static void defragment_next(struct ask *ask, enum err err, const struct etcd_answer *answer);
static const struct ask_kind defragment_kind = {
    .path = "/v3/maintenance/defragment", .build = build_empty, .answered = defragment_next};

static void defragment_next(struct ask *ask, enum err err, const struct etcd_answer *answer)
{
    struct etcd_space *call = ask->ctx;
    (void)err, (void)answer; /* the history may be compacted already, and a member may be down */
    if (call->endpoint < ask->client->url_count)
        ask_pinned(ask->client, &defragment_kind, call->endpoint++, STEP_NS)->ctx = call;
    else
        ask_begin(ask->client, &list_kind, call, STEP_NS);
}

static void build_compact(struct ask *ask, struct text *body)
{
    const struct etcd_space *call = ask->ctx;
    INVARIANT(call->alarm);
    text_add(body, "{\"revision\":\"%" PRIu64 "\",\"physical\":true}", call->revision);
}

static const struct ask_kind compact_kind = {
    .path = "/v3/kv/compaction", .once = true, .build = build_compact, .answered = defragment_next};

static void status_read(struct ask *ask, enum err err, const struct etcd_answer *answer)
{
    struct etcd_space *call = ask->ctx;
    if (err != OK || !answer->space_alarm) {
        finish(call, err);
        return;
    }
    call->alarm = true;
    call->revision = answer->revision;
    ask_begin(ask->client, &compact_kind, call, STEP_NS);
}

static const struct ask_kind status_kind = {
    .path = "/v3/maintenance/status", .build = build_empty, .answered = status_read};

void registry_etcd_reclaim(struct registry *registry, struct etcd_space *call)
{
    INVARIANT(!client_of(registry)->closing);
    *call = (struct etcd_space){.done = call->done, .ctx = call->ctx};
    ask_begin(client_of(registry), &status_kind, call, registry->deadline_ns);
}
