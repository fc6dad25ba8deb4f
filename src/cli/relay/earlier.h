/* SPDX-License-Identifier: MIT
 *
 * earlier.h: shows a user one file or tree as it was, for `pactfs restore` on root's mount. Root
 * mounts the earlier state in a private mount namespace. The user gets a directory whose only entry
 * is a bind mount of that file or tree, and copies from it with the user's own rights.
 *
 * Invariants
 *   RE1  The path is looked up with the user's rights, follows no link, and must have led to an
 *        inode of the user's.
 *   RE2  The directory is the root of a detached mount, so ".." does not leave it.
 *   RE3  No program or device in it can be used.
 */
#ifndef PACTFS_CLI_RELAY_EARLIER_H
#define PACTFS_CLI_RELAY_EARLIER_H

#include "admin/cell_client.h"
#include "cli/relay/operations.h"

#define EARLIER_ENTRY "entry"

struct earlier_wish {
    const char *at;   /* a snapshot's name, or a time in a form that needs no time zone */
    const char *path; /* within the volume: "/a/b" */
    /* If the path did not exist then: it is `name` in this directory, or with "" the directory
     * itself, wherever that was. 0: none. */
    uint64_t dir;
    const char *name;
};

/* The user's half. Returns the directory, which works until the errand is closed; or -1, with a
 * sentence. */
int earlier_ask(struct errand *errand, const struct earlier_wish *wish, struct store_error *why);

/* Root's half. Zero, but for the first three members. */
struct earlier {
    const struct cell_home *home;
    const char *volume;
    const struct relay_user *user;
    char place[32]; /* the directory that holds the mounts; "": none */
};

/* Returns the answer, with the directory in *dir or -1. It works once. */
json_t *earlier_show(struct earlier *earlier, const json_t *request, int *dir);
void earlier_end(struct earlier *earlier);

#endif
