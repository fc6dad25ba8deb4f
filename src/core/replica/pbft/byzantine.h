/* SPDX-License-Identifier: MIT
 *
 * byzantine.h: the replica manager of `replicate = byzantine`: 3f + 1 replicas of which f may lie,
 * crash, or work together. Its laws are in private.h.
 */
#ifndef PACTFS_BYZANTINE_H
#define PACTFS_BYZANTINE_H

#include "core/replica/manager.h"

extern const struct rm_ops byzantine_scheme;

#endif
