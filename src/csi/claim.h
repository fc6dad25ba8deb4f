/* SPDX-License-Identifier: MIT
 *
 * claim.h: a volume of the cell as the driver sees it. The driver keeps no state but labels.h.
 *
 * Invariants
 *   CL1  CreateVolume hands a volume out only in the state ready.
 *   CL2  The driver purges a volume only in the state copying, which it enters only while empty.
 *   CL3  A volume with snapshots of the driver is not deleted. It is released instead, and deleted
 *        with the last of them.
 *   CL4  Deletion names the volume by UUID, and follows labels that the registry has confirmed.
 *   CL5  A deleted claim's volume is expendable (core/cell/purge.h) only if its class says so.
 */
#ifndef PACTFS_CSI_CLAIM_H
#define PACTFS_CSI_CLAIM_H

#include "core/contract/contract.h"
#include "csi/labels.h"
#include "csi/rpc.h"
#include "node/client/errand.h"
#include "node/volume_health.h"

enum claim_state { CLAIM_UNMARKED, CLAIM_COPYING, CLAIM_READY, CLAIM_RELEASED };

/* Its memory is the call's. */
struct claim {
    const char *name, *uuid, *origin, *root;
    char *id;
    enum claim_state state;
    bool may_have_snapshots, is_writable;
    uint64_t requested_bytes; /* 0: not known */
    struct contract contract;
    const json_t *report;
};

/* Sends a request to the cell, and consumes it. The answer is the call's; NULL: it has failed. */
json_t *claim_ask(struct rpc *call, json_t *request);

/* By name or UUID, in any state. NOT_FOUND: there is none, or it is deleted. */
bool claim_find(struct rpc *call, const char *volume, struct claim *out);
/* NOT_FOUND while it is copied, and once it is released. */
bool claim_check_usable(struct rpc *call, const struct claim *claim);
/* That of call->handle, if it is usable. */
bool claim_find_usable(struct rpc *call, struct claim *out);
/* All that match a label selector and are not deleted, in the order of their UUIDs. */
bool claim_list(struct rpc *call, const char *selector, struct claim **out, size_t *count);

/* Of its report. */
struct volume_health claim_health(const struct claim *claim);
/* Why the volume of call->handle has no space left, and what holds it. "": it has some, or the cell
 * does not say within `timeout_ms`. It never fails the call. */
const char *claim_lack_of_space(struct rpc *call, int timeout_ms);

/* Applies "KEY=VALUE" words, ended by NULL, and updates the claim. With no word, it only replaces
 * what a node remembered with what the registry holds (CL4). */
bool claim_label(struct rpc *call, struct claim *claim, const char *const *words);
bool claim_set_state(struct rpc *call, struct claim *claim, enum claim_state state);

/* It can be restored for a day, unless it is expendable (CL5). */
bool claim_delete(struct rpc *call, struct claim *claim);
/* Deletes and purges an unfinished copy. */
bool claim_discard(struct rpc *call, const struct claim *claim);

/* A session with the volume, for errand_close. NULL: the call has failed. */
struct errand *claim_open(struct rpc *call, const struct claim *claim);
/* Carries out an operation as root, whichever user the driver is. */
enum err claim_do(struct errand *errand, const struct fs_op *op, uint8_t *into);
/* True for OK; otherwise fails the call with "cannot DOING the volume ...". */
bool claim_check(struct rpc *call, const struct claim *claim, const char *doing, enum err err);

#endif
