/* SPDX-License-Identifier: MIT
 *
 * shelf.h: the backups in a target: TARGET/VOLUME-UUID/NUMBER-TIME.pactfs, one file for each.
 * In S3, each file is a set of objects (offsite.h), which upload.h writes and deletes.
 *
 * Law
 *   SH1  A backup has its name when all of it is on the disk, and not before. What a run leaves
 *        that was cut short ends in ".part", and the next run removes it.
 *   SH2  A file is removed only when no backup that stays needs it, and the newest one is intact.
 *   SH3  A file that cannot be read does not hide the others, and is never removed.
 *   SH4  Nothing in a target is written through a symbolic link.
 */
#ifndef PACTFS_CLI_BACKUP_SHELF_H
#define PACTFS_CLI_BACKUP_SHELF_H

#include "backup/offsite.h"
#include "backup/verified.h"
#include "io/backup/archive.h"
#include "node/home.h"

#define SHELF_CHAIN_MAX 128u /* backups that one may go on from; then the next is whole */
#define SHELF_LINKS_MAX 512u /* likewise, with those that only hold snapshots */

enum restorability {
    RESTORABILITY_UNKNOWN, /* not examined yet */
    RESTORABLE,
    RESTORABLE_IN_PART, /* objects with data are missing */
    NOT_RESTORABLE,
};

/* One backup that is there. */
struct shelved {
    char path[HOME_PATH_MAX];
    char name[BACKUP_NAME_MAX + 1]; /* of the volume */
    struct backup_begin begin;      /* without name and settings */
    uint64_t size;                  /* of the file */
    bool sealed, whole;
    uint8_t head[SEAL_HEAD];        /* if sealed */
    struct offsite *offsite;        /* NULL: it is a file; else `path` is its URL */
    const struct stored *stored;    /* with `offsite`: in the shelf's listing */
    char snapshot[FS_NAME_MAX + 1]; /* with begin.snapshot: its name */
    uint32_t first_snapshot; /* the number of the oldest backup with one of its snapshots; or 0 */
    /* shelf_restorability's */
    enum restorability restorability;
    const char *flaw;
};

/* A file that is named like a backup and does not open. */
struct unreadable {
    char path[HOME_PATH_MAX];
    struct store_error why;
    bool sealed;     /* it does not open with this secret, or without one */
    bool locked;     /* and nothing in its folder does: the secret is wrong or missing */
    bool withheld;   /* the server refuses to send it, so nothing is known of damage */
    uint32_t number; /* from its name; 0: the name has none */
    int64_t made;    /* from its name, to the second; or else when it was changed last */
};

struct shelf {
    struct shelved *list; /* by volume, then from the oldest to the newest */
    uint32_t count, room;
    struct unreadable *unreadable;
    uint32_t unreadable_count, unreadable_room;
    uint32_t locked, withheld; /* of those; the others count as damaged */
    uint32_t open;             /* that are not sealed, where only sealed ones count */
    struct offsite *offsite;   /* its own; NULL: it is a directory */
    bool is_one_file;          /* the backups beside it were not read */
    struct stored_list stored; /* with `offsite` */
};

/* All backups at `path`: a target, one of its folders, or one backup. out->count is 0 when all are
 * damaged. With a sentence: NOENT, ACCES (all are sealed, and not with this secret; or with none
 * given), PERM: there is a secret, and none is sealed; NOT_A_STORE: there are none; IO. */
enum err shelf_read(const char *path, struct seal_secret *secret, struct shelf *out,
                    struct store_error *error);
/* The same of the committed backups in S3. FAILED: see OF1. */
enum err shelf_read_offsite(const struct offsite_address *address, struct seal_secret *secret,
                            struct shelf *out, struct store_error *error);
/* As archive_open. */
enum err shelf_open(const struct shelved *one, struct seal_secret *secret, struct archive **out);
/* Opens and indexes the interrupted upload that the i-th needs: `link` is in its BEGIN, or in that
 * of an upload that it resumes. */
enum err shelf_open_resumed(const struct shelf *shelf, uint32_t i,
                            const struct backup_resumes *link, struct seal_secret *secret,
                            struct archive **out);
/* Can the i-th be restored, as far as that shows without reading data? Every command asks this.
 * Otherwise list[i].flaw ends a sentence that begins with its path. */
enum restorability shelf_restorability(const struct shelf *shelf, uint32_t i,
                                       struct seal_secret *secret);
/* The sentence for an error in reading it. Returns `err`. */
enum err shelf_say_unread(const struct shelved *one, enum err err, struct store_error *error);
/* The backup in the file `path`, which is number *chosen, and the backups beside it if it needs
 * them. Errors as above. */
enum err shelf_read_file(const char *path, struct seal_secret *secret, struct shelf *out,
                         uint32_t *chosen, struct store_error *error);
/* Says on stderr which files and unfinished uploads were passed over. */
void shelf_warn(const struct shelf *shelf);
/* Are the two files in one folder? */
bool shelf_same_folder(const char *one, const char *other);
/* Judged by its name, or else by its time. */
bool shelf_may_be_newer(const struct unreadable *file, const struct shelved *backup);
/* The highest number of a backup or an unreadable file; 0: there is none. */
uint32_t shelf_last_number(const struct shelf *shelf);
/* BB3 of core/backup/base.h: do later backups of its volume lie before the `end`-th, and does none
 * of them supersede the i-th? */
bool shelf_ends_history(const struct shelf *shelf, uint32_t i, uint32_t end);
/* Says on stderr that --keep has spared such a backup. */
void shelf_say_spared(const char *path);
/* Sets needed[k] for the backups from the i-th on, for those that end a history, and for those that
 * these are based on. */
void shelf_mark_needed(const struct shelf *shelf, uint32_t i, bool *needed);
void shelf_free(struct shelf *shelf);
/* Leaves those of one volume: by the name in its newest backup, else by its folder, an earlier
 * name, or the beginning of its UUID or folder; NULL: there has to be only one. With a sentence. */
enum err shelf_choose(struct shelf *shelf, const char *volume, struct store_error *error);
/* The one that the i-th, which is not whole, goes on from; shelf->count: it is not there. */
uint32_t shelf_before(const struct shelf *shelf, uint32_t i);
/* The backup with this number among the i-th and those that it needs; shelf->count: there is
 * none. */
uint32_t shelf_in_chain(const struct shelf *shelf, uint32_t i, uint32_t number);
/* The whole one with which those begin that the i-th needs. CORRUPT, with a sentence: one is
 * missing. */
enum err shelf_chain(const struct shelf *shelf, uint32_t i, uint32_t *first,
                     struct store_error *error);

/* --- target.c: the folder of one volume, to write into --- */

#define TARGET_SCRIPT "unpack.py"
/* Its text: it restores without PactFS. */
struct bytes target_script(void);

struct target {
    char top[HOME_PATH_MAX], dir[HOME_PATH_MAX];
    int dir_fd;    /* -1: it is not open; all changes go through it (SH4) */
    int lock_fd;   /* -1: there is none */
    int fd;        /* of the backup that is being written; -1: none */
    char part[16]; /* the name of the file that is being written; set before it exists */
    struct verified verified;
};

/* Makes what is missing, and makes sure that nobody else writes. With a sentence: NOT_A_STORE: the
 * directory holds something else; LOCKED: another backup is being written there; others of the
 * operating system. */
enum err target_open(const char *path, const char *volume, const uint8_t uuid[16],
                     struct target *target, struct store_error *error);
/* As err_text, for an error of a file system that is no store: a target, or where files go. */
const char *target_err_text(enum err err);
/* Also after a failure, and of one whose descriptors are -1. */
void target_close(struct target *target);
/* A file for a new backup: target->fd. */
enum err target_begin(struct target *target, struct store_error *error);
/* SH1. It has its name: that of `as`, which it replaces, or a new one. */
enum err target_finish(struct target *target, const struct backup_begin *begin, const char *as,
                       struct store_error *error);
/* It is gone, as if it had not begun. */
void target_abort(struct target *target);
/* Removes a backup of the folder; with a sentence. */
enum err target_remove(struct target *target, const struct shelved *backup,
                       struct store_error *error);

#endif
