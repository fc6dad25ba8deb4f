/* SPDX-License-Identifier: MIT
 *
 * grace.h: the key `grace`: how long a silent client with write-back keeps its exclusive leases and
 * locks. The replicas' side is replica/clients/grace_period.c.
 */
#ifndef PACTFS_CONTRACT_GRACE_H
#define PACTFS_CONTRACT_GRACE_H

#include "core/contract/contract.h"

#define GRACE_DEFAULT_NS UINT64_C(60000000000)
#define GRACE_MOST_NS    UINT64_C(300000000000) /* half of the timeout of a waiting call */

struct speaker;

/* Does the scheme have the key? */
bool contract_takes_grace(const struct contract *c);
/* 0: there is none. It does not depend on `cache`, which running mounts do not follow. */
uint64_t contract_grace_ns(const struct contract *c);
/* What happens to the changes of a client with write-back that falls silent. */
void grace_explain(struct speaker *s, const struct contract *c);

#endif
