/* SPDX-License-Identifier: MIT
 *
 * backup.h: what the files of `pactfs backup` share.
 *
 *   make.c      a backup is made: which volume (place.c), on which backup it builds (previous.c),
 *               what has changed (save.c), into what (target.c, upload.c), and which old ones go
 *               (keep.c)
 *   look.c      are the backups intact?
 *   restore.c   files out of a backup (chain.c), which lie on a shelf (shelf.c)
 *   replay.c    from one restored state to the next, for snapshots (snapshots.c)
 *   source.c    a volume as it is at one moment
 *
 * The command line is cli/command_backup.c.
 */
#ifndef PACTFS_CLI_BACKUP_BACKUP_H
#define PACTFS_CLI_BACKUP_BACKUP_H

#include "admin/cell_client.h"
#include "backup/progress.h"
#include "backup/shelf.h"
#include "node/client/volume_id.h"

/* --- place.c --- */

/* A volume of which a backup can be made. */
struct place {
    char home[HOME_PATH_MAX];         /* the local volume's, or that of the cell where it is now */
    char mounts[HOME_PATH_MAX];       /* the home that has its mounts */
    struct volume_id id;              /* of a cell's */
    char volume[BACKUP_NAME_MAX + 1]; /* its name; of a local one that of its home */
    uint8_t uuid[16];                 /* of a local one; of a cell's, source_open finds it */
    bool of_cell;
    pid_t started; /* a local one that did not run, and has been started for this */
};

/* The volume that words[0] means (admin/resolve.h). An exit code, after
 * saying what is wrong. */
int backup_place_find(const struct arguments *arguments, struct place *out);
/* The volume that is mounted on this very directory; false: none is. Sets no `uuid`. */
bool backup_place_mounted(const char *path, struct place *out);
void backup_place_leave(const struct place *place);
/* What programs here have written to its mounts is in the volume from now on. */
void backup_place_sync(const struct place *place);
/* What a local volume held until now is on its disk from now on; in a cell, the copies have seen to
 * that. False: it does not answer. */
bool backup_place_settle(const struct place *place);
/* Tells the cell that a backup has succeeded; warns if that fails. Its state was current `age_s`
 * ago or, unless that is 0, at `state_s` by the cell's clock. */
void backup_place_record(const struct place *place, uint64_t age_s, uint64_t state_s);
/* Does the path lie in the volume itself, or in its home? */
bool backup_place_holds(const struct place *place, const char *path);

/* --- keep.c --- */

/* Removes backups but the `keep` newest, as far as that is worth while. CORRUPT and others with a
 * sentence; nothing is lost then. */
enum err keep_newest(struct target *target, uint32_t keep, struct seal_secret *secret,
                     struct store_error *error);
/* The bytes of the backups that the newest one does not need. */
uint64_t keep_removable(const struct target *target, struct seal_secret *secret);

/* --- look.c --- */

struct verifying {
    struct seal_secret *secret;
    struct verified *verified; /* files that it has are not read whole; others are added */
    void (*pulse)(void *ctx);  /* called often; may be NULL */
    void *ctx;
};
/* Are the i-th backup and all that it is based on intact? With a sentence. */
enum err backup_verify_chain(const struct shelf *shelf, uint32_t i, const struct verifying *how,
                             struct store_error *error);

/* Zero, but for `problem` and `offsite`. */
struct checking {
    void (*problem)(const char *where, const char *what);
    const struct offsite *offsite; /* the shelf's */
    uint64_t files, backups, bytes, problems;
    uint64_t told; /* bytes, when it was told how far it is */
};
/* Reads all backups, and the files of each volume's newest one. */
void backup_check_all(const struct shelf *shelf, struct seal_secret *secret, struct checking *c);

/* --- make.c --- */

/* How a command gets at its backups. */
struct backup_access {
    struct seal_secret *secret;      /* NULL: they are not encrypted */
    struct offsite_address *offsite; /* NULL: the target is a path */
};

/* An exit code, after saying what was done or is wrong. If `result` is not NULL, it gets the
 * members of the --json document, which is then not printed. */
int backup_make(const struct arguments *arguments, const struct backup_access *access,
                json_t *result);

#endif
