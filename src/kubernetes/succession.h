/* SPDX-License-Identifier: MIT
 *
 * succession.h: an administrator's pod revokes the certificates of the pods that it replaces. Their
 * homes have ended with them, but their keys may remain on a host's disk.
 *
 * Invariants
 *   KS1  A pod's name is in the Secret from before it joins until its certificates are revoked.
 *        So a pod that is killed at any point leaves no certificate that its successor misses.
 *   KS2  Only administrators' certificates are revoked, and never the one of this home.
 */
#ifndef PACTFS_KUBERNETES_SUCCESSION_H
#define PACTFS_KUBERNETES_SUCCESSION_H

#include "kubernetes/secret.h"

/* Both take a Secret that was read, and fail as secret_change does, or with the cell's refusal. */
enum err succession_announce(struct secret *secret, const char *name, struct store_error *error);
/* `home` is whole. USAGE: it is not an administrator's. */
enum err succession_complete(struct secret *secret, const char *name, const char *home,
                             struct store_error *error);

#endif
