/* SPDX-License-Identifier: MIT
 *
 * set_id.h: the rules for set-ID bits that need more than a request says.
 *
 * The file service clears set-user-ID, and set-group-ID of a file that its group may execute. Linux
 * also clears set-group-ID of other files unless the caller is in their group, which only this
 * machine knows. And it sends chown(-1, -1) as a SETATTR without contents. In these rare cases the
 * mount adds a chmod, which replicas of every release execute alike.
 */
#ifndef PACTFS_IO_FUSE_SET_ID_H
#define PACTFS_IO_FUSE_SET_ID_H

#include <stdint.h>

struct call;

struct set_id {
    void (*reply)(struct call *call);
    uint32_t former_gid; /* before a change of the group; CALLER_NO_ID: not asked for */
};

/* call_run for a WRITE, SETATTR, FALLOCATE or COPY. */
void set_id_run(struct call *call, void (*reply)(struct call *call));

#endif
