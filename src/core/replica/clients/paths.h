/* SPDX-License-Identifier: MIT
 *
 * paths.h: the permissions of the directories above an inode, for clients that are bound to a user,
 * and the search for those directories, also for confinement.h. The invariants are in paths.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_PATHS_H
#define PACTFS_REPLICA_CLIENTS_PATHS_H

#include "core/replica/clients/serve.h"
#include "core/replica/name_hints.h"

#define PATHS_DEPTH_MAX 65536u /* ends the climb in a damaged tree */
#define PATHS_STEP      2048u  /* directory buckets that a search reads in one turn of the loop */

struct paths {
    struct name_hints hints;
    struct hash_table coverings; /* confinement.c, CF9 */
    struct call_list searching;  /* calls that wait for their next step */
    struct env_timer timer;
};

struct inode;

/* NOENT: it does not exist in that state. It lives as long as the call's workspace. */
enum err paths_read_inode(struct call *call, struct stamp at, uint64_t ino, struct inode *out);
/* Before a call is executed. True: it was refused, or waits and is passed to call_execute again. */
bool paths_takes(struct call *call);
/* The same check for a bound call that stays where it is. False: it is not admitted at once. */
bool paths_admit(struct call *call);
/* The answer brings an inode that has this name, and that its client may use from now on. */
void paths_note_supplied(const struct call *call, uint64_t ino, struct tree_position name);
/* After it was executed: notes the names in its result, and hides what its user may not see. */
void paths_executed(struct call *call);
/* No call waits any more. */
void paths_end(struct clients *c);

#endif
