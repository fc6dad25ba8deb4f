/* SPDX-License-Identifier: MIT
 *
 * secret.h: reading and changing a Secret of the pod's namespace, with the pod's service account.
 * All calls block, for ten seconds at most, and each error comes with a sentence.
 */
#ifndef PACTFS_KUBERNETES_SECRET_H
#define PACTFS_KUBERNETES_SECRET_H

#include <jansson.h>

#include "core/base/err.h"

struct secret {
    const char *name;
    json_t *values;  /* the keys with their text, as last read or written; NULL before */
    json_t *version; /* the resourceVersion of these values */
};

/* USAGE: this process is in no pod, or no Secret can have this name. */
enum err secret_open(struct secret *secret, const char *name, struct store_error *error);
void secret_close(struct secret *secret);

/* NOENT, ACCES, UNREACHABLE, DECODE. */
enum err secret_read(struct secret *secret, struct store_error *error);
/* Sets the keys of `changes`, and removes those that are null there; consumes it. Errors as above,
 * and CONFLICT: the Secret has changed since it was read, and is left alone. */
enum err secret_change(struct secret *secret, json_t *changes, struct store_error *error);

/* In small letters, as settings.h makes it; valid until the next read or change. NULL: the key is
 * missing or empty. */
const char *secret_value(const struct secret *secret, const char *key);

#endif
