/* SPDX-License-Identifier: MIT
 *
 * tree_digest.h: a digest of the files of one replica at one moment, computed in small steps.
 *
 * It covers inodes, names, attributes and contents. It leaves out what replicas with the same
 * updates may hold differently: timestamps of objects, the journal, and files without a name, which
 * each replica reclaims in its own time. It detects accidents, not attacks.
 */
#ifndef PACTFS_REPLICA_GOSSIP_TREE_DIGEST_H
#define PACTFS_REPLICA_GOSSIP_TREE_DIGEST_H

#include "core/store/store.h"

struct tree_digest;

struct tree_sum {
    uint64_t hash; /* never 0 */
    uint64_t objects;
};

/* Of the store as it is at `at`, which is pinned until the end. Idle until tree_digest_start. */
struct tree_digest *tree_digest_new(struct env *env, struct store *store, struct stamp at);
void tree_digest_start(struct tree_digest *d);
/* NEED: not finished; otherwise OK and *out, or an error of the store. */
enum err tree_digest_result(const struct tree_digest *d, struct tree_sum *out);
/* Does the store read for it? After tree_digest_stop that ends soon, and does not begin again. */
bool tree_digest_busy(const struct tree_digest *d);
void tree_digest_stop(struct tree_digest *d);
/* Not while it is busy, unless the process is abandoned. */
void tree_digest_free(struct tree_digest *d, bool abandoned);

#endif
