/* SPDX-License-Identifier: MIT
 *
 * pod.h: what the joining and the inviting pods share: the keys of their Secrets, and their log.
 */
#ifndef PACTFS_KUBERNETES_POD_H
#define PACTFS_KUBERNETES_POD_H

#include "core/registry/invitation.h"
#include "kubernetes/secret.h"

#define KEY_CODE      "code"      /* an invitation; the only key that a person writes */
#define KEY_RENEW     "renew"     /* when to replace it, in seconds since 1970 */
#define KEY_MADE      "made"      /* the digest of the last code that a pod wrote */
#define KEY_AUTHORITY "authority" /* the fingerprint of the cell that the Secret belongs to */
#define KEY_FOUNDER   "founder"   /* the pod that creates the cell */
#define KEY_EMPTY     "empty."    /* and a pod's name: it waits for a cell, with an empty disk */
#define KEY_HOLDER    "holder."   /* and a name: its successor revokes its certificates */

#define AUTHORITY_TEXT (2 * INVITATION_FINGERPRINT + 1)

/* The fingerprint of the cell of a whole home, for a Secret that was read. CERTIFICATE: the Secret
 * belongs to another cell. IO. With a sentence. */
enum err pod_authority(const char *home, const struct secret *secret, char out[AUTHORITY_TEXT],
                       struct store_error *error);

/* Logs why a round has failed, unless `last` says the same or another pod was merely faster. */
void pod_report(enum err err, const struct store_error *error, struct store_error *last);

/* A container's first process gets no signal that it does not handle. */
void pod_end_on_signal(int exit_code);

#endif
