/* SPDX-License-Identifier: MIT
 *
 * time_slices.h: directories in which several distant clients create and remove names. The
 * invariants are in time_slices.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_TIME_SLICES_H
#define PACTFS_REPLICA_CLIENTS_TIME_SLICES_H

#include <stdbool.h>
#include <stdint.h>

#define SHARED_DIRECTORIES 31u
#define SHARED_WRITERS     8u

struct call;
struct clients;
struct session;

struct shared_writer {
    uint64_t session, changed_ns;
    uint32_t changes; /* since its last slice began */
};

struct shared_directory {
    uint64_t ino;
    uint64_t last_writer, switched_ns;
    uint32_t switches;      /* of the writer, each within F of the last */
    uint64_t round_trip_ns; /* of the last writer */
    uint64_t paused_until;
    struct shared_writer writers[SHARED_WRITERS];
};

bool time_slices_is_shared(const struct clients *c, uint64_t ino);
/* The call is about to wait for a lease on the inode. */
void time_slices_note_wait(const struct call *call, uint64_t ino);

/* For calls that pass extras_allowed, when their result is fixed. */
void time_slices_note_change(const struct call *call);
/* True: it reads a shared directory, and its reply may have got a slice. */
bool time_slice_supply(struct call *call, struct session *session);

#endif
