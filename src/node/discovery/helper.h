/* SPDX-License-Identifier: MIT
 *
 * helper.h: a small program that runs beside a node, and ends with it: avahi-publish-service,
 * nsupdate.
 */
#ifndef PACTFS_NODE_WHERE_HELPER_H
#define PACTFS_NODE_WHERE_HELPER_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Zero it to begin. */
struct helper {
    pid_t pid; /* 0: it does not run */
    int said;  /* a file of what it says */
};

#define HELPER_MISSING 127 /* the program is not installed */

/* `words` end with NULL, `input` is what it reads; from the thread that lives as long as the
 * process. False: the system has no room for it. */
bool helper_start(struct helper *helper, const char *const *words, const char *input);
/* -1: it runs, or never did. Otherwise it has ended: its exit code, and what it said first. */
int helper_ended(struct helper *helper, char *line, size_t size);
void helper_stop(struct helper *helper);

#endif
