/* SPDX-License-Identifier: MIT
 *
 * quotas.c: see quotas.h.
 */
#include "node/metrics/quotas.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/replica/quota_survey.h"

/* One volume's metrics must fit one answer. Accounts that need attention come first. */
#define ACCOUNTS_MOST 500u

static const struct figure accounts = {"pactfs_volume_quotas", FIGURE_GAUGE,
                                       "Users, groups and directories with a quota, by state"};
static const struct figure bytes = {QUOTA_METRICS "bytes", FIGURE_GAUGE,
                                    "Usage and limits of an account, in bytes"};
static const struct figure files = {QUOTA_METRICS "files", FIGURE_GAUGE,
                                    "Usage and limits of an account, in files"};
static const struct figure grace = {QUOTA_METRICS "grace_left_seconds", FIGURE_GAUGE,
                                    "Time until a soft limit is enforced; absent below that limit"};

struct listing {
    struct figures *figures;
    const struct figure_label *volume;
    uint32_t counts[QUOTA_HEALTHS];
    uint32_t places, ordinary_places; /* that are left, for all and for QUOTA_WITHIN */
};

static void add_account(const struct listing *l, const struct quota_report *r, uint64_t ceiling)
{
    char id[24];
    snprintf(id, sizeof id, "%" PRIu64, r->account.id);
    const struct {
        const struct figure *figure;
        const char *kind;
        bool known;
        uint64_t value;
    } rows[] = {
        {&bytes, "used", true, r->used_bytes},
        {&bytes, "hard", r->limit_bytes != 0, r->limit_bytes},
        {&bytes, "soft", r->terms.soft_bytes != 0, r->terms.soft_bytes},
        {&bytes, "history", ceiling != 0, r->used_history},
        {&bytes, "ceiling", ceiling != 0, ceiling},
        {&files, "used", true, r->used_files},
        {&files, "hard", r->limit_files != 0, r->limit_files},
        {&files, "soft", r->terms.soft_files != 0, r->terms.soft_files},
    };
    struct figure_label labels[] = {
        *l->volume, {"type", quota_type_name(r->account.type)}, {"id", id}, {}, {}};
    if (r->grace_left_ms != QUOTA_UNSET)
        figures_add(l->figures, &grace, labels, (double)r->grace_left_ms / 1e3);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        labels[3] = (struct figure_label){"kind", rows[i].kind};
        if (rows[i].known)
            figures_add(l->figures, rows[i].figure, labels, (double)rows[i].value);
    }
}

static void consider(void *ctx, const struct quota_state *state, const struct version_window *time)
{
    struct listing *l = ctx;
    const bool ordinary = quota_health_of(state, time) == QUOTA_WITHIN;
    if (quota_is_default(state->account) || !l->places || (ordinary && !l->ordinary_places))
        return;
    l->places--;
    l->ordinary_places -= ordinary;
    const struct quota_report report = quota_report_of(state, time);
    add_account(l, &report, quota_ceiling(state, time));
}

void figures_of_quotas(struct figures *figures, const struct figure_label *volume,
                       struct store *store)
{
    static const char *const states[QUOTA_HEALTHS] = {[QUOTA_WITHIN] = "ok",
                                                      [QUOTA_IN_GRACE] = "grace",
                                                      [QUOTA_HISTORY_FULL] = "history-full",
                                                      [QUOTA_FULL] = "full",
                                                      [QUOTA_EXPIRED] = "grace-expired"};
    struct listing l = {.figures = figures, .volume = volume, .places = ACCOUNTS_MOST};
    uint32_t urgent = 0;
    if (quota_census(store, l.counts) != OK)
        return;
    for (enum quota_health health = 0; health < QUOTA_HEALTHS; health++) {
        const struct figure_label labels[] = {*volume, {"state", states[health]}, {}};
        figures_add(figures, &accounts, labels, l.counts[health]);
        urgent += health == QUOTA_WITHIN ? 0 : l.counts[health];
    }
    l.ordinary_places = urgent < ACCOUNTS_MOST ? ACCOUNTS_MOST - urgent : 0;
    (void)quota_survey(store, consider, &l); /* the census has read the same records */
}
