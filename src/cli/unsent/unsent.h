/* SPDX-License-Identifier: MIT
 *
 * unsent.h: pactfs unsent: changes that a mount has answered, and that the volume lacks. A *set* is
 * a file of kept changes, or the journal of a mount (node/mount/unsent_file.h). The list also has
 * the marks of changes that a full home could not keep (node/mount/unsaved.h).
 */
#ifndef PACTFS_CLI_UNSENT_UNSENT_H
#define PACTFS_CLI_UNSENT_UNSENT_H

#include "admin/admin.h"
#include "core/base/hash_table.h"
#include "node/mount/unsent_file.h"

/* The sets of a home: [{"id", "volume", "name", "state", "files": [{"path", "cause", ...}]}] */
json_t *unsent_sets(const char *home);
/* With the commands that recover them. `most` files of each are named. */
void unsent_print(const json_t *sets, size_t most);

/* --- shared by its files --- */

struct set_change {
    struct kept_change kept;
    struct fs_op op;
};

struct set_inode {
    uint64_t ino;
    uint64_t parent; /* with `name`: as the last change has it; 0: none names it */
    struct bytes name;
    const struct set_change *named_by; /* that change; or NULL */
    uint64_t former_parent;            /* with `former_name`: UF6 of unsent_file.h; 0: not known */
    struct bytes former_name;
    const char *now; /* its path in the mount; or NULL */
    bool gone;       /* the mount has been searched in vain */
    bool created, has_data;
    uint64_t changes, bytes;
    enum err cause;
};

enum set_state {
    SET_KEPT,
    SET_PENDING, /* in the journal of a mount that is gone */
    SET_HELD,    /* refused, and in the journal of a running mount: the home was full */
};

struct set {
    enum set_state state;
    uint8_t *bytes;
    struct set_change *changes; /* in order */
    uint32_t count, room;
    struct hash_table inodes; /* of struct set_inode */
    json_t *found;
    char mount[HOME_PATH_MAX]; /* of its volume; or "" */
};

/* Reads it, and looks for its files in a mount. NULL with errno. */
struct set *set_read(const char *home, const struct unsent_name *name, int fd);
void set_free(struct set *set);
uint64_t set_subject(const struct set_change *change); /* the inode that it is about */
const struct set_inode *set_inode_of(const struct set *set, const struct set_change *change);
/* Relative, and without "..". What has no known name is called "inode-N". */
void set_path(const struct set *set, uint64_t ino, char path[HOME_PATH_MAX]);
/* Creates `dir`. An exit code; EXIT_DONE: all of the set is durable there. */
int set_recover(const struct set *set, const char *dir);

#endif
