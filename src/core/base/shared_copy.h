/* SPDX-License-Identifier: MIT
 *
 * shared_copy.h: one copy of bytes that several holders need for different times.
 */
#ifndef PACTFS_BASE_SHARED_COPY_H
#define PACTFS_BASE_SHARED_COPY_H

#include "core/base/bytes.h"

/* Points *bytes at a copy, which lasts as long as the result has references. It has one. */
struct shared *shared_copy(struct bytes *bytes);

#endif
