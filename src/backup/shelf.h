/* SPDX-License-Identifier: MIT
 *
 * shelf.h: the backups in a target: TARGET/VOLUME-UUID/NUMBER-TIME.pactfs, one file for each.
 *
 * Law
 *   SH1  A backup has its name when all of it is on the disk, and not before. What a run leaves
 *        that was cut short ends in ".part", and the next run removes it.
 *   SH2  A file is removed only when no backup that stays needs it.
 */
#ifndef PACTFS_CLI_BACKUP_SHELF_H
#define PACTFS_CLI_BACKUP_SHELF_H

#include "io/backup/archive.h"
#include "node/home.h"

#define SHELF_CHAIN_MAX 128u /* backups that one may go on from; then the next is whole */

/* One backup that is there. */
struct shelved {
    char path[HOME_PATH_MAX];
    char name[BACKUP_NAME_MAX + 1]; /* of the volume */
    struct backup_begin begin;      /* begin.name is not set */
    uint64_t size;                  /* of the file */
    bool sealed, whole;
    uint8_t head[SEAL_HEAD]; /* if sealed */
};

struct shelf {
    struct shelved *list; /* by volume, then from the oldest to the newest */
    uint32_t count, room;
    uint32_t damaged; /* files that are no backups, though they are called so */
    uint32_t open;    /* that are not sealed, where only sealed ones count */
};

/* All backups at `path`: a target, one of its folders, or one backup. With a sentence: NOENT, ACCES
 * (sealed, and not with this secret; or with none given), PERM: there is a secret, and none is
 * sealed; NOT_A_STORE: there are none; IO. */
enum err shelf_read(const char *path, struct seal_secret *secret, struct shelf *out,
                    struct store_error *error);
void shelf_free(struct shelf *shelf);
/* Leaves those of one volume: by name or UUID; NULL: there has to be only one volume. With a
 * sentence. */
enum err shelf_choose(struct shelf *shelf, const char *volume, struct store_error *error);
/* The one that the i-th, which is not whole, goes on from; shelf->count: it is not there. */
uint32_t shelf_before(const struct shelf *shelf, uint32_t i);
/* The whole one with which those begin that the i-th needs. CORRUPT, with a sentence: one is
 * missing. */
enum err shelf_chain(const struct shelf *shelf, uint32_t i, uint32_t *first,
                     struct store_error *error);

/* --- target.c: the folder of one volume, to write into --- */

struct target {
    char top[HOME_PATH_MAX], dir[HOME_PATH_MAX];
    int lock_fd; /* -1: there is none */
    int fd;      /* of the backup that is being written; -1: none */
    char part[HOME_PATH_MAX];
};

/* Makes what is missing, and makes sure that nobody else writes. With a sentence: NOT_A_STORE: the
 * directory holds something else; LOCKED: another backup is being written there; others of the
 * operating system. */
enum err target_open(const char *path, const char *volume, const uint8_t uuid[16],
                     struct target *target, struct store_error *error);
void target_close(struct target *target);
/* A file for a new backup: target->fd. */
enum err target_begin(struct target *target, struct store_error *error);
/* SH1. It has its name: that of `as`, which it replaces, or a new one. */
enum err target_finish(struct target *target, const struct backup_begin *begin, const char *as,
                       struct store_error *error);
/* It is gone, as if it had not begun. */
void target_abort(struct target *target);

#endif
