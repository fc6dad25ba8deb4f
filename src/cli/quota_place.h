/* SPDX-License-Identifier: MIT
 *
 * quota_place.h: where `pactfs quota` asks: a directory in a mount, or a volume of the cell that is
 * not mounted on this machine.
 */
#ifndef PACTFS_CLI_QUOTA_PLACE_H
#define PACTFS_CLI_QUOTA_PLACE_H

#include <sys/types.h>

#include "admin/resolve.h"
#include "cli/cli.h"
#include "node/client/errand.h"

struct quota_place {
    char path[HOME_PATH_MAX]; /* in a mount; with an errand the volume's name */
    struct errand *errand;    /* to a volume that is not mounted here, or NULL */
    struct volume_ref volume;
    bool whole; /* it is the uppermost directory of its volume */
};

/* `word` is a directory, or names a volume. An exit code, after saying what is wrong. */
int quota_place_find(const struct arguments *arguments, const char *word,
                     struct quota_place *place);
/* An exit code: `code`, or that of not knowing whether a change is on the disks. */
int quota_place_close(struct quota_place *place, int code);

/* NOTSUP, with the cause: the contract of its volume rules quotas out. */
enum err quota_place_offers(const struct quota_place *place, struct store_error *why);

/* As getxattr, setxattr and removexattr, for attributes of core/fs/quota.h. */
ssize_t quota_place_get(const struct quota_place *place, const char *name, char *value,
                        size_t size);
int quota_place_set(const struct quota_place *place, const char *name, const char *value);
int quota_place_remove(const struct quota_place *place, const char *name);

#endif
