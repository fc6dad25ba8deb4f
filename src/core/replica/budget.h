/* SPDX-License-Identifier: MIT
 *
 * budget.h: what one request may cost a node. All volumes of a node share its loop and its memory,
 * so work of unbounded size has to come in several requests or steps.
 */
#ifndef PACTFS_REPLICA_BUDGET_H
#define PACTFS_REPLICA_BUDGET_H

#include "core/txn/execution.h"

#define BUDGET_MIB     64u /* of a request's workspace */
#define BUDGET_OBJECTS (1u << 18)
/* For the node's log, with the kind of request and the client's name. */
#define BUDGET_REFUSAL \
    "a request (%s) of the client '%s' needs over 64 MiB or 262144 objects, and is refused"

/* A request that exceeds it ends with LIMIT. */
#define BUDGET_OF_REQUEST ((struct budget){BUDGET_MIB, BUDGET_OBJECTS})
/* Replicas that each execute a request must all refuse it, or none. */
#define BUDGET_OF_AGREED ((struct budget){.objects = BUDGET_OBJECTS})
/* Work that cannot be refused commits what it has when it exceeds this, and continues later. */
#define BUDGET_OF_STEP ((struct budget){BUDGET_MIB / 2, BUDGET_OBJECTS / 8})
#define BUDGET_NONE    ((struct budget){0})

#endif
