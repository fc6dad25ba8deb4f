/* SPDX-License-Identifier: MIT
 *
 * verified.h: which backups of a folder are known to be intact. An incremental backup is only as
 * good as those that it is based on, and reading them all each time would take as long as a full
 * backup. So the folder's file `verified` has a fingerprint of each file that was written or read
 * completely. It is a cache: without it, files are read again.
 *
 * The file holds SEAL_HEAD bytes, which are the head of an encrypted backup of the folder or zeros,
 * and then fingerprints of 8 bytes. The head tells a wrong key from a damaged backup.
 *
 * Invariant
 *   VF1  A fingerprint stops matching when its file is changed through the file system, and after
 *        30 days, so that decay of the medium is found too.
 */
#ifndef PACTFS_BACKUP_VERIFIED_H
#define PACTFS_BACKUP_VERIFIED_H

#include <sys/stat.h>

#include "io/backup/archive.h"

#define VERIFIED_MAX 512u

struct fingerprints {
    uint64_t list[VERIFIED_MAX];
    uint32_t count;
};

struct verified {
    uint8_t head[SEAL_HEAD];
    struct fingerprints loaded;
    struct fingerprints confirmed; /* in this run; only these are saved */
};

/* From the open folder; empty if there is none. */
void verified_load(int folder, struct verified *out);
/* The file is named `draft` until it is complete. A failure is ignored. */
void verified_save(int folder, const char *draft, const struct verified *verified);

/* The file with this status, which holds that backup, is intact. */
void verified_add(struct verified *verified, const struct backup_begin *begin,
                  const struct stat *st);
/* Was it, as far as VF1 tells? */
bool verified_has(const struct verified *verified, const struct backup_begin *begin,
                  const struct stat *st);

#endif
