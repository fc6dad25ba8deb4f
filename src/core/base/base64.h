/* SPDX-License-Identifier: MIT
 *
 * base64.h: base64 of RFC 4648, with padding.
 */
#ifndef PACTFS_BASE_BASE64_H
#define PACTFS_BASE_BASE64_H

#include "core/base/arena.h"
#include "core/base/bytes.h"
#include "core/base/text.h"

void base64_add(struct text *out, const void *data, size_t len);
/* False: not base64. The bytes are in the arena, with a NUL behind them. */
bool base64_read(const char *text, size_t len, struct arena *arena, struct bytes *out);

#endif
