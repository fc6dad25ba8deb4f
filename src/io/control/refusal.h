/* SPDX-License-Identifier: MIT
 *
 * refusal.h: the negative answer to an administrative request:
 *
 *     {"ok": false, "code": a name of core/base/err.h, "error": a sentence}
 *
 * Programs decide by the code. The sentence is for people, and may change.
 */
#ifndef PACTFS_IO_CONTROL_REFUSAL_H
#define PACTFS_IO_CONTROL_REFUSAL_H

#include <jansson.h>
#include <stdbool.h>

#include "core/base/err.h"

/* Never NULL: bytes that are not UTF-8 are escaped. `code` is not OK. */
__attribute__((format(printf, 2, 3))) json_t *refusal_new(enum err code, const char *format, ...);
/* For a "request" or "parameter" that this process does not know. `nearest` may be NULL. */
json_t *refusal_unknown(const char *what, const char *name, const char *nearest);

/* OK for a positive answer, UNREACHABLE for NULL, and IO for a code that is absent or unknown. */
enum err refusal_code(const json_t *answer);
/* Does the process that answered lack the request or a parameter? It has then done nothing. */
bool refusal_is_unknown(const json_t *answer);
/* May the cause end by itself, as a failover does? */
bool refusal_is_transient(const json_t *answer);

#endif
