/* SPDX-License-Identifier: MIT
 *
 * relay.h: the registry and the S3 stores, for a replica manager on a volume loop. Both are used
 * seldom, so nothing is copied: a request is a call to the main loop, and an answer recalls the
 * volume and runs its callback there.
 *
 * Invariants
 *   RL1  The contracts of registry.h and bucket.h hold. In particular no callback runs after
 *        forget, unwatch or cancel, even if that call is served during the answer's recall.
 *   RL2  The node's registry and S3 client hold only the relay's stand-ins for the requests. These
 *        are freed in a later turn than their last callback.
 */
#ifndef PACTFS_NODE_CELL_RELAY_H
#define PACTFS_NODE_CELL_RELAY_H

struct buckets;
struct host;
struct registry;
struct relay;

/* All on the main loop, with the volume recalled. */
struct relay *relay_new(struct host *host);
void relay_tidy(struct relay *relay);
/* What is still under way is forgotten. */
void relay_free(struct relay *relay);

struct registry *relay_registry(struct relay *relay);
struct buckets *relay_buckets(struct relay *relay);

#endif
