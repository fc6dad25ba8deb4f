/* SPDX-License-Identifier: MIT
 *
 * shared_copy.h: one copy of bytes that several holders need for different times.
 */
#ifndef PACTFS_BASE_SHARED_COPY_H
#define PACTFS_BASE_SHARED_COPY_H

#include "core/base/bytes.h"

/* Points *bytes at a copy, which lasts as long as the result has references. It has one. */
struct shared *shared_copy(struct bytes *bytes);
/* Likewise, but if the bytes have an `owner`, the result is a new reference to that. */
struct shared *shared_keep(struct shared *owner, struct bytes *bytes);
/* Points *data at `len` uninitialised bytes. The result has one reference. */
struct shared *shared_new(size_t len, uint8_t **data);

#endif
