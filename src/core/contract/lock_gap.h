/* SPDX-License-Identifier: MIT
 *
 * lock_gap.h: whether a contract lets programs share a database under file locks.
 */
#ifndef PACTFS_CONTRACT_LOCK_GAP_H
#define PACTFS_CONTRACT_LOCK_GAP_H

#include "core/contract/contract.h"

/* NULL if locks hold among all connected machines, and their holders read the latest data.
 * Otherwise the reason and the way out; static. */
const char *contract_lock_gap(const struct contract *contract);

#endif
