/* SPDX-License-Identifier: MIT
 *
 * parameters.h: from a StorageClass's parameters and a claim's size to a contract, and to the
 * attributes of the root directory.
 */
#ifndef PACTFS_CSI_PARAMETERS_H
#define PACTFS_CSI_PARAMETERS_H

#include "core/contract/contract.h"
#include "csi/rpc.h"

/* INVALID_ARGUMENT: the name of a new volume or snapshot is empty or too long. */
bool parameters_check_name(struct rpc *call, size_t length);
/* Is it one that Kubernetes adds? */
bool parameter_is_ignored(const Csi__Pair *parameter);

/* The contract, without a size. INVALID_ARGUMENT, with the cause. */
bool parameters_contract(struct rpc *call, Csi__Pair *const *parameters, size_t count,
                         struct contract *out);
/* The parameters uid, gid and mode, as an FS_SETATTR of the root; `set` is 0 without any.
 * INVALID_ARGUMENT, with the cause. */
bool parameters_root(struct rpc *call, Csi__Pair *const *parameters, size_t count,
                     struct fs_op *out);
/* The parameter purge. INVALID_ARGUMENT: it is not when-full. */
bool parameters_expendable(struct rpc *call, Csi__Pair *const *parameters, size_t count, bool *out);
/* The value of one that Kubernetes adds, such as "pvc/name"; "" without it. INVALID_ARGUMENT: no
 * label can hold it. */
bool parameters_metadata(struct rpc *call, const Csi__CreateVolume *request, const char *key,
                         const char **out);
/* Are the contracts equal, but for their sizes? */
bool contracts_match(const struct contract *a, const struct contract *b);

/* A size that a contract can have, within the range; 0 for an empty range or NULL: unlimited.
 * INVALID_ARGUMENT or OUT_OF_RANGE: there is none. */
bool capacity_choose(struct rpc *call, const Csi__Capacity *range, uint64_t *bytes);
/* The request from which capacity_choose has made `size`: `remembered` if that fits, and otherwise
 * the smallest that does. Kubernetes compares requests with this, not with the rounded size. */
uint64_t capacity_requested(uint64_t size, uint64_t remembered);
/* `bytes` 0: unlimited. */
bool capacity_allows(const Csi__Capacity *range, uint64_t bytes);

#endif
