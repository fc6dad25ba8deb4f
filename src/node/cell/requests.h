/* SPDX-License-Identifier: MIT
 *
 * requests.h: the questions a node understands; each a function that finishes its ask, now or
 * later. What they take and answer is in requests.c.
 */
#ifndef PACTFS_NODE_CELL_REQUESTS_H
#define PACTFS_NODE_CELL_REQUESTS_H

#include "io/control/schema.h"
#include "node/cell/ask.h"

/* Validates the request, and runs its handler or refuses it. */
void request_run(struct ask *ask);
/* NULL: nodes of this version do not know the request. */
const struct request_spec *request_declaration(const json_t *request);

/* figures.c */
void request_metrics(struct ask *ask);

/* top.c */
void request_top(struct ask *ask);

/* report.c */
void request_status(struct ask *ask);
void request_nodes(struct ask *ask);
void request_resolve(struct ask *ask);
void request_volume_list(struct ask *ask);
void request_names(struct ask *ask);
void request_volume_show(struct ask *ask);
void request_volume_state(struct ask *ask);

/* overview.c */
void request_overview(struct ask *ask);
void request_history(struct ask *ask);
void request_history_here(struct ask *ask);
void request_figures(struct ask *ask);

/* creation.c */
void request_volume_create(struct ask *ask);

/* volume_requests.c */
void request_volume_rename(struct ask *ask);
void request_volume_set(struct ask *ask);
void request_volume_delete(struct ask *ask);
void request_volume_release(struct ask *ask);
void request_volume_purge(struct ask *ask);
void request_volume_restore(struct ask *ask);

/* hand_over.c */
void request_volume_move(struct ask *ask);
void request_hand_over(struct ask *ask);

/* trusted.c */
void request_replica_key(struct ask *ask);

/* replace.c */
void request_volume_epochs(struct ask *ask);
void request_volume_replace(struct ask *ask);

/* rescue.c */
void request_volume_rescue(struct ask *ask);
void request_replica_unfence(struct ask *ask);

/* enrol.c, certificates.c */
void request_invite(struct ask *ask);
void request_enrol(struct ask *ask);
void request_renew(struct ask *ask);
void request_revoke(struct ask *ask);
void request_certificates(struct ask *ask);

/* guests.c */
void request_guests(struct ask *ask);
void request_guests_here(struct ask *ask);

/* lost.c */
void request_find(struct ask *ask);
void request_found(struct ask *ask);

/* scrub.c */
void request_scrub(struct ask *ask);
void request_scrub_here(struct ask *ask);
void request_scrub_state(struct ask *ask);

/* agree.c, agree_here.c */
void request_agree(struct ask *ask);
void request_agree_here(struct ask *ask);
void request_agree_say(struct ask *ask);

/* clean.c */
void request_clean(struct ask *ask);
void request_clean_here(struct ask *ask);

#endif
