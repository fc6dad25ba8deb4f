/* SPDX-License-Identifier: MIT
 *
 * making.h: one run of `pactfs backup create`, which make.c and previous.c share.
 */
#ifndef PACTFS_BACKUP_MAKING_H
#define PACTFS_BACKUP_MAKING_H

#include "backup/backup.h"
#include "backup/paths.h"
#include "backup/save.h"
#include "backup/upload.h"

#define UNREAD_TOLD 100u /* files that could not be read, by their paths */

struct making {
    const struct arguments *arguments;
    struct seal_secret *secret;
    struct place place;
    struct source source;
    struct target target;
    const struct offsite_address *address; /* of a target in S3; or NULL */
    struct upload upload;                  /* with `address`, in place of `target` */
    json_t *result;                        /* see backup_make */
    uint32_t keep;                         /* 0: all */
    const char *state; /* a file, where the target is standard output; or NULL */
    bool pipe;
    bool with_snapshots;
    struct pace {
        uint64_t rate;    /* bytes per second; 0: no limit */
        uint64_t next_ns; /* when the next bytes may be written */
    } pace;
    /* the backup before */
    struct backup_begin last;
    struct text last_name, last_settings, last_seen;
    bool has_last; /* also if this one is full */
    bool goes_on, sealed;
    bool full_due;   /* in S3: the increment only finds out whether anything has changed */
    bool supersedes; /* a backup is due even without changes, as after a damaged one */
    uint8_t head[SEAL_HEAD];
    uint64_t *again;
    uint32_t again_count;
    /* this one */
    struct backup_begin begin;
    json_t *settings;
    char *settings_text; /* of `begin` */
    struct text seen;    /* likewise */
    json_t *snapshots;   /* that its chain has (snapshots.h) */
    struct text omitted; /* settings */
    struct resume resume;
    uint64_t size, held_ns;
    struct save save;
    struct sought_path unread[UNREAD_TOLD]; /* the first of save.troubles */
    enum err causes[UNREAD_TOLD];
    /* the backups that this run has made of snapshots */
    struct {
        uint64_t size, troubles;
    } of_snapshots;
};

/* --- previous.c: the backup before --- */

/* Opens the target, and sets those members. An exit code, after saying what is wrong. */
int previous_find(struct making *m);
/* Likewise, of a target in S3, which it does not change. */
int previous_find_offsite(struct making *m);
/* The backup that was just written is the one before from now on. */
void previous_advance(struct making *m);
/* Does this one have its settings, and its name for the volume? */
bool previous_has_same_settings(const struct making *m);
void previous_free(struct making *m);

#endif
