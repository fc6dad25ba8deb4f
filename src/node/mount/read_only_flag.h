/* SPDX-License-Identifier: MIT
 *
 * read_only_flag.h: a restricted client's mount is flagged read-only while no grant lets it change
 * anything there. Only that flag makes access(2) refuse W_OK, because the kernel does not ask the
 * mount. The replicas enforce the grants either way. Changing the flag needs root.
 *
 * Invariants
 *   RO1  Only the file system's flag changes, so bind mounts and other namespaces follow. A mount
 *        that a user has made read-only has its own flag too, and is left alone.
 *   RO2  The loop never waits for the change, which may need answers of the mount.
 */
#ifndef PACTFS_NODE_MOUNT_READ_ONLY_FLAG_H
#define PACTFS_NODE_MOUNT_READ_ONLY_FLAG_H

#include <jansson.h>

#include "io/fuse/mount.h"

struct flag_change;

/* Zero it to begin. */
struct read_only_flag {
    struct flag_change *change; /* under way, or NULL */
    bool known, wanted;         /* as the grants were last seen */
    uint64_t due_ns;            /* of the next attempt; UINT64_MAX: none is needed */
};

/* Do grants with these `writable` directories (NULL: not known) allow no change in or below the
 * volume's `subdirectory` (NULL: its root)? */
bool grants_forbid_changes(const json_t *writable, const char *subdirectory);
/* Call it at each tick, and when the grants may have changed. True: a change is under way. The
 * kernel refuses the flag while a file is open for writing, so that is tried again. */
bool read_only_flag_follow(struct read_only_flag *flag, const struct mount *mount, bool wanted,
                           uint64_t now_ns);

#endif
