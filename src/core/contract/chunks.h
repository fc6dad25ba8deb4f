/* SPDX-License-Identifier: MIT
 *
 * chunks.h: what `data = chunks` cannot be combined with, and what it promises.
 */
#ifndef PACTFS_CONTRACT_CHUNKS_H
#define PACTFS_CONTRACT_CHUNKS_H

#include "core/contract/explain_private.h"
#include "core/contract/reading.h"

/* Refuses the first other key that is in the way. */
enum err chunks_check(struct reading *r);
/* Why a living volume cannot go from one to the other, without a full stop; NULL: it can. */
const char *chunks_change_obstacle(const struct contract *before, const struct contract *after);
void chunks_explain(struct speaker *s, const struct contract *c);

#endif
