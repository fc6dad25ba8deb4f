/* SPDX-License-Identifier: MIT
 *
 * options.h: how a contract configures the replicas and the clients of a volume. Nodes, mounts,
 * libpactfs and the simulator all take their options from here, so the simulator runs what
 * production runs. A replica manager reads the contract itself (rm_options.contract).
 */
#ifndef PACTFS_CLIENT_OPTIONS_H
#define PACTFS_CLIENT_OPTIONS_H

#include "core/client/session/remote.h"
#include "core/client/transaction/editions.h"
#include "core/store/policy.h"

enum client_use {
    CLIENT_FILES,        /* ordinary file operations */
    CLIENT_TRANSACTIONS, /* explicit transactions: the client caches nothing */
};

struct volume_options {
    /* of each replica's store */
    struct version_policy versions;
    uint64_t size_bytes; /* for store_set_most */
    /* Of each client. The caller adds env, net, volume, nodes, near and seen. */
    struct remote_options client;
    bool jury;  /* it talks to the replicas through core/client/routing/jury.h */
    bool seals; /* a file becomes immutable when its creator closes it */
    /* Close-to-open: files are used through `editions`. The caller adds env, inner and machine. */
    bool close_to_open;
    struct editions_options editions;
};

/* `base` has the client's callbacks and ctx, which are copied; NULL: there are none. */
struct volume_options volume_options(const struct contract *contract, enum client_use use,
                                     const struct remote_options *base);

#endif
