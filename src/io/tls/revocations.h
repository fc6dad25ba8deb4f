/* SPDX-License-Identifier: MIT
 *
 * revocations.h: the list of revoked certificates for etcd, which knows nothing of the cell's own.
 *
 * etcd reads the file at each handshake and refuses whose serial is on it. It looks neither at who
 * signed the list nor at its dates; without a file that can be read it refuses everybody. So the
 * list is the node's own, signed by its key, and has no end.
 */
#ifndef PACTFS_IO_TLS_REVOCATIONS_H
#define PACTFS_IO_TLS_REVOCATIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/err.h"
#include "core/store/store.h"

#define REVOCATIONS_NAME "revoked.crl"

/* Writes DIR/revoked.crl (DER, which all versions read), whole or not at all. CERTIFICATE:
 * DIR/node.crt or its key cannot be used; IO, NOSPC and others; with a sentence. */
enum err revocations_write(const char *dir, const uint64_t *serials, uint32_t count,
                           struct store_error *error);
/* Is there a list that can be read, with all of these on it? */
bool revocations_hold(const char *dir, const uint64_t *serials, uint32_t count);
/* Passes each serial of the list to `each`; none if the list cannot be read. */
void revocations_read(const char *dir, void (*each)(void *ctx, uint64_t serial), void *ctx);
/* Is there a file? Without one etcd refuses everybody. */
bool revocations_there(const char *dir);

#endif
