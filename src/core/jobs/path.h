/* SPDX-License-Identifier: MIT
 *
 * path.h: resolving a path as the kernel does, in a tree that the caller describes. A worker uses
 * it for links in a sandbox that has ended, and a submitter to learn the links on the way.
 */
#ifndef PACTFS_CORE_JOBS_PATH_H
#define PACTFS_CORE_JOBS_PATH_H

#include <stdbool.h>

#define JOB_PATH_MAX 4096u

struct link_reader {
    /* If the clean `path` is a symbolic link, writes its target and returns true. */
    bool (*read)(void *ctx, const char *path, char target[JOB_PATH_MAX]);
    void *ctx;
};

/* Resolves `path` from the clean directory `from` ("" for the root) into a clean path without
 * links, which need not exist; "" is the root. False: it is too long, or has more than 40 links. */
bool job_path_follow(const char *from, const char *path, const struct link_reader *reader,
                     char out[JOB_PATH_MAX]);

#endif
