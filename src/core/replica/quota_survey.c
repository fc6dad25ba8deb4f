/* SPDX-License-Identifier: MIT
 *
 * quota_survey.c: see quota_survey.h.
 */
#include "core/replica/quota_survey.h"

#include <stdlib.h>

#include "core/base/grow.h"

static enum err get(void *ctx, struct object_key key, struct object_version *out)
{
    return store_get(ctx, key, STAMP_MAX, out);
}

struct quota_source quota_source_of(struct store *store, bool annexed)
{
    return (struct quota_source){get, store, annexed};
}

static bool note_one(void *ctx, const struct object_key *, const struct object_version *)
{
    *(bool *)ctx = true;
    return false;
}

enum err quota_find_annex(struct store *store, bool *annexed)
{
    *annexed = false;
    enum err err =
        store_scan(store, OBJECT_SESSION, QUOTA_SESSION, quota_head_key().sub + 1,
                   quota_key(QUOTA_USER, 0, false).sub - 1, STAMP_MAX, note_one, annexed);
    for (enum quota_type type = QUOTA_USER; type <= QUOTA_GROUP && err == OK && !*annexed; type++) {
        struct object_version found;
        err = get(store, quota_key(type, QUOTA_DEFAULT_ID, false), &found);
        *annexed = err == OK && found.present;
    }
    return err;
}

/* --- the survey; a scan cannot look up the annex, so it collects first --- */

struct entry {
    struct quota_account account;
    enum quota_origin origin;
    struct quota_limit limit;
    struct quota_use use;
};

struct entries {
    struct entry *all;
    uint32_t count, room;
    bool sound;
};

/* Of each account the limit comes first, then the use. Either may be missing. */
static bool collect(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct entries *e = ctx;
    bool is_use;
    const struct quota_account account = quota_account_of(key, &is_use);
    if (!e->count || !quota_same_account(e->all[e->count - 1].account, account)) {
        e->all = grow(e->all, e->count, &e->room, sizeof *e->all);
        e->all[e->count++] = (struct entry){.account = account};
    }
    struct entry *entry = &e->all[e->count - 1];
    if (!is_use)
        entry->origin = QUOTA_OWN;
    e->sound = is_use ? quota_use_decode(version->value, &entry->use)
                      : quota_limit_decode(version->value, &entry->limit);
    return e->sound;
}

enum err quota_survey(struct store *store,
                      void (*each)(void *ctx, const struct quota_state *state,
                                   const struct version_window *time),
                      void *ctx)
{
    const struct version_window time = store_version_window(store);
    struct quota_source source = quota_source_of(store, false);
    struct entries entries = {.sound = true};
    enum err err = quota_find_annex(store, &source.annexed);
    if (err == OK)
        err = store_scan(store, OBJECT_SESSION, QUOTA_SESSION, quota_key(QUOTA_USER, 0, false).sub,
                         quota_key(QUOTA_MARK, 0, false).sub - 1, STAMP_MAX, collect, &entries);
    if (err == OK && !entries.sound)
        err = ERR_CORRUPT;
    for (uint32_t i = 0; i < entries.count && err == OK; i++) {
        const struct entry *e = &entries.all[i];
        struct quota_state state = {
            .account = e->account, .origin = e->origin, .limit = e->limit, .use = e->use};
        err = quota_load_annex(&source, &state);
        if (err != OK || state.origin == QUOTA_UNLIMITED || quota_is_ending(&state))
            continue;
        quota_age(&state, &time);
        each(ctx, &state, &time);
    }
    free(entries.all);
    return err;
}

/* --- health --- */

static bool is_full(uint64_t used, uint64_t limit)
{
    return limit && used >= limit - limit / 10;
}

enum quota_health quota_health_of(const struct quota_state *state,
                                  const struct version_window *time)
{
    const struct quota_report r = quota_report_of(state, time);
    if (r.grace_left_ms == 0)
        return QUOTA_EXPIRED;
    if (is_full(r.used_bytes, r.limit_bytes) || is_full(r.used_files, r.limit_files))
        return QUOTA_FULL;
    if (is_full(r.used_bytes + quota_history(state), quota_ceiling(state, time)))
        return QUOTA_HISTORY_FULL;
    return r.grace_left_ms == QUOTA_UNSET ? QUOTA_WITHIN : QUOTA_IN_GRACE;
}

static void count(void *ctx, const struct quota_state *state, const struct version_window *time)
{
    uint32_t *counts = ctx;
    if (!quota_is_default(state->account))
        counts[quota_health_of(state, time)]++;
}

enum err quota_census(struct store *store, uint32_t counts[QUOTA_HEALTHS])
{
    memset(counts, 0, sizeof *counts * QUOTA_HEALTHS);
    return quota_survey(store, count, counts);
}
