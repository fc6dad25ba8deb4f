/* SPDX-License-Identifier: MIT
 *
 * verdict.h: the journal's updates before the judge (judge.h), where both sides of a cut go on.
 *
 * Law
 *   OV1  When an update comes whose author had not seen all that is here, all that are kept are
 *        judged anew. Another one stays, as for its author. A transaction whose
 *        verdict is another now is undone, and takes effect as that says: as it was, or aside.
 *   OV2  An update is forgotten when no transaction will be judged by it any more: those that are
 *        later and kept have it in their past, and none of them is undone.
 */
#ifndef PACTFS_REPLICA_OPTIMIST_VERDICT_H
#define PACTFS_REPLICA_OPTIMIST_VERDICT_H

#include "core/replica/gossip/private.h"

/* One that was made or taken is known: the deed is an object of the journal, too. */
enum err verdict_note(struct journal *j, struct workspace *ws, struct record *record,
                      const struct update *update);
/* At a start. */
enum err verdict_load(struct journal *j, struct workspace *ws, struct record *record);
/* OV1. *more: not all could be undone in one commit. */
enum err verdict_find(struct journal *j, struct workspace *ws, bool *more);
/* Has it taken effect aside? */
bool verdict_was_aside(const struct touches *touches);
void verdict_set_aside(struct touches *touches);
/* Those that are aside now, and wrote some of these names; in the arena. */
uint32_t verdict_undone(const struct journal *j, const struct bundle *bundle, struct arena *arena,
                        const struct stamp **out);
/* OV2 */
bool verdict_may_forget(const struct journal *j, uint64_t time);

#endif
