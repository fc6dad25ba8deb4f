/* SPDX-License-Identifier: MIT
 *
 * binding.h: what a request of a client that is bound to a user is executed as. A node applies this
 * to what arrives. The client applies it to what it answers from its cache, so that both come to
 * the same result. A *user* is an fs_cred with the primary and all supplementary groups.
 *
 * Invariants
 *   BG1  An operation runs as the user, with all of its groups, and its permissions are checked.
 *        The client chooses only the group of new files, as newgrp does.
 *   BG2  It sets no change or birth time, and keeps no set-ID bit through a write.
 *   BG3  Only a change that is written back brings a time and an inode number. The replica checks
 *        both (core/replica/clients/bound_leases.h).
 */
#ifndef PACTFS_WIRE_BINDING_H
#define PACTFS_WIRE_BINDING_H

#include "core/wire/message.h"

/* Tells one set of groups from another. Never 0. */
uint64_t binding_digest(const struct fs_cred *user);
/* A copy with its own list of groups, for binding_free. That also accepts a zeroed one. */
struct fs_cred binding_copy(const struct fs_cred *user);
void binding_free(struct fs_cred *user);

/* BG1. `cred` then points to the user's groups. */
void binding_apply(const struct fs_cred *user, struct fs_cred *cred);
bool binding_permits(const struct fs_op *op); /* BG2 */

/* Binds a message of any kind from the user's client; it then points to the user's groups. Without
 * `may_cache` it gets no lease, and cannot write back. PERM: it breaks BG2. INVAL: BG3. */
enum err binding_admit(const struct fs_cred *user, bool may_cache, struct message *message);

#endif
