/* SPDX-License-Identifier: MIT
 *
 * interim.h: an inherited mount whose new process still waits for the volume.
 *
 * A killed program waits for the replies to requests that the dead process had read, and to the
 * FLUSH of each file that it closes. So the new process reads on, gives these replies, and shows
 * the root. Other requests wait in the ledger for mount_resume. The invariants are in interim.c.
 */
#ifndef PACTFS_IO_FUSE_INTERIM_H
#define PACTFS_IO_FUSE_INTERIM_H

#include <stdbool.h>
#include <stdint.h>

struct interim;
struct ledger;

/* Before mount_open. The device and the ledger stay the caller's. */
struct interim *interim_new(int device, struct ledger *ledger);
/* Several times a second, until mount_open. It does not wait. */
void interim_serve(struct interim *interim);

/* These three accept NULL. */
void interim_free(struct interim *interim);
/* Has no process begun to execute the request? */
bool interim_is_fresh(const struct interim *interim, uint64_t unique);
/* Has it been answered, and is still to be executed? */
bool interim_is_owed(const struct interim *interim, uint64_t unique);

#endif
