/* SPDX-License-Identifier: MIT
 *
 * quota_survey.h: the accounts of a volume as its store has them, for whoever looks at all.
 */
#ifndef PACTFS_REPLICA_QUOTA_SURVEY_H
#define PACTFS_REPLICA_QUOTA_SURVEY_H

#include "core/fs/quota_state.h"
#include "core/store/store.h"

struct quota_source quota_source_of(struct store *store, bool annexed);
/* Has the volume an annex or a default? */
enum err quota_find_annex(struct store *store, bool *annexed);

/* Calls `each` for every account that has a quota, its own or by default, and for the defaults
 * themselves. The state is aged. CORRUPT, or an error of the store. */
enum err quota_survey(struct store *store,
                      void (*each)(void *ctx, const struct quota_state *state,
                                   const struct version_window *time),
                      void *ctx);

/* In the order of urgency. "Full" begins at 90 %, because a large write fails before the end. */
enum quota_health {
    QUOTA_WITHIN,
    QUOTA_IN_GRACE,
    QUOTA_HISTORY_FULL,
    QUOTA_FULL,
    QUOTA_EXPIRED, /* its grace period */
    QUOTA_HEALTHS
};

enum quota_health quota_health_of(const struct quota_state *state,
                                  const struct version_window *time);
/* How many accounts have each health. Defaults are no accounts. */
enum err quota_census(struct store *store, uint32_t counts[QUOTA_HEALTHS]);

#endif
