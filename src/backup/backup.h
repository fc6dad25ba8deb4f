/* SPDX-License-Identifier: MIT
 *
 * backup.h: what the files of `pactfs backup` share.
 *
 *   command.c   the command line, and what is printed
 *   make.c      a backup is made: which volume (place.c), which has changed (save.c), into what
 *               (target.c), and which old ones go (keep.c)
 *   look.c      what is there, and is it sound?
 *   restore.c   files out of a backup (chain.c), which lie on a shelf (shelf.c)
 *   source.c    a volume as it is at one moment
 */
#ifndef PACTFS_CLI_BACKUP_BACKUP_H
#define PACTFS_CLI_BACKUP_BACKUP_H

#include "admin/cell_client.h"
#include "backup/shelf.h"

/* --- place.c --- */

/* A volume of which a backup can be made. */
struct place {
    char home[HOME_PATH_MAX];
    char volume[BACKUP_NAME_MAX + 1]; /* its name; of a local one that of its home */
    uint8_t uuid[16];                 /* of a local one; of a cell's, source_open finds it */
    bool of_cell;
    pid_t started; /* a local one that did not run, and has been started for this */
};

/* The volume that words[0] means: a name, a home, or where it is mounted. An exit code, after
 * saying what is wrong. */
int backup_place_find(const struct arguments *arguments, struct place *out);
void backup_place_leave(const struct place *place);
/* What programs here have written to its mounts is in the volume from now on. */
void backup_place_sync(const struct place *place);
/* What a local volume held until now is on its disk from now on; in a cell, the copies have seen to
 * that. False: it does not answer. */
bool backup_place_settle(const struct place *place);
/* Does the path lie in the volume itself, or in its home? */
bool backup_place_holds(const struct place *place, const char *path);

/* --- keep.c --- */

/* Removes backups but the `keep` newest, as far as that is worth while. CORRUPT and others with a
 * sentence; nothing is lost then. */
enum err keep_newest(struct target *target, uint32_t keep, struct seal_secret *secret,
                     struct store_error *error);

/* --- make.c, look.c, command.c: exit codes --- */

int backup_make(const struct arguments *arguments, struct seal_secret *secret);
int backup_list(const struct arguments *arguments, struct seal_secret *secret);
int backup_check(const struct arguments *arguments, struct seal_secret *secret);
int backup_restore(const struct arguments *arguments, struct seal_secret *secret);
/* The newest backup that --volume and --at mean. */
int backup_choose(const struct arguments *arguments, struct shelf *shelf, uint32_t *out);
/* A line that changes, on a terminal; NULL: it is gone. */
void backup_progress(const char *line);

int command_backup(const struct arguments *arguments);

#endif
