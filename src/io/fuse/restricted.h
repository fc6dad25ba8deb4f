/* SPDX-License-Identifier: MIT
 *
 * restricted.h: the mount of a restricted client. The replicas enforce its grants
 * (core/replica/clients/confinement.h). This module makes their refusals come where programs expect
 * them, and gives them what they need to check permissions.
 */
#ifndef PACTFS_IO_FUSE_RESTRICTED_H
#define PACTFS_IO_FUSE_RESTRICTED_H

#include "io/fuse/private.h"

/* True: the replicas are asked whether the file may be opened, and shared_open follows if so. */
bool restricted_opens(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi);
/* Do they permit each open of a file, at this moment? */
bool restricted_checks_opens(const struct mount *mount);
/* As restricted_opens, for a directory. It opens in any case, as programs need that to pass it. */
bool restricted_opens_directory(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi);
/* The call is made through this open file. If they have permitted that, it keeps its rights whoever
 * uses it (CF8 of confinement.c). */
void restricted_through(struct call *call, uint64_t file);
/* Before a call runs: marks it as restricted. Under root squash it adds the caller's groups, and
 * makes root nobody. So user 0 remains only in requests that no program has made. */
void restricted_name_caller(struct call *call);

#endif
