/* SPDX-License-Identifier: MIT
 *
 * offsite.h: blocking access to the backups in an S3 bucket (core/backup/stored.h).
 *
 * Invariants
 *   OF1  A server that refuses or does not answer gives FAILED, which never counts as damage. Only
 *        an object that is missing or too short gives CORRUPT.
 *   OF2  After such a failure, except of a deletion, every call fails at once. So a restore does
 *        not fall back to an older backup, or wait again for each file. Only a caller
 *        that can do without the object may go on, with offsite_forgive.
 *   OF3  A deletion removes the commit object first, so it leaves no backup that seems damaged.
 */
#ifndef PACTFS_BACKUP_OFFSITE_H
#define PACTFS_BACKUP_OFFSITE_H

#include "core/backup/stored.h"
#include "io/backup/archive.h"
#include "io/s3/store.h"

#define OFFSITE_URL_MAX 768u

struct offsite_address {
    struct s3_store store; /* `folder` has the volumes' folders */
    bool of_one_volume;    /* only this one is listed */
    uint8_t volume[16];
    uint64_t send_rate; /* bytes per second; 0: no limit */
};

struct offsite;

enum offsite_fault {
    OFFSITE_SOUND,
    OFFSITE_OUTAGE,
    OFFSITE_REFUSED,  /* the server answers, so other calls may succeed; likewise below */
    OFFSITE_ARCHIVED, /* the object is in an archive class */
    OFFSITE_FULL,
};

/* Sends nothing yet. pulse(ctx), which may be NULL, is called often while a call waits. */
struct offsite *offsite_open(const struct offsite_address *address, void (*pulse)(void *ctx),
                             void *ctx);
/* Another one with the same arguments. */
struct offsite *offsite_open_again(const struct offsite *offsite);
void offsite_close(struct offsite *offsite); /* NULL: nothing */
/* The sentence of OF2's failure. NULL: there was none, or `offsite` is NULL. */
const char *offsite_failure(const struct offsite *offsite);
enum offsite_fault offsite_fault(const struct offsite *offsite);
/* Calls may be made again. */
void offsite_forgive(struct offsite *offsite);
/* s3://BUCKET/KEY of a backup or, with NULL, of the address. Returns `out`. */
char *offsite_url(const struct offsite *offsite, const struct stored *backup,
                  char out[OFFSITE_URL_MAX]);

/* Replaces the contents of `list`. */
enum err offsite_list(struct offsite *offsite, struct stored_list *list);
/* Some servers report a full disk as an internal error, which is repeated like an outage. */
struct offsite_relief {
    void (*make_room)(void *ctx); /* once, after several such answers; must not use this offsite */
    void *ctx;
};
/* Counts object->attempt up for each key that it has used (OB5). `relief` may be NULL. */
enum err offsite_put(struct offsite *offsite, const struct stored *backup,
                     struct stored_object *object, struct bytes body,
                     const struct offsite_relief *relief);
/* Puts a script into the volume's folder, unless the last listing has shown it there. */
enum err offsite_put_script(struct offsite *offsite, const char *name, struct bytes text);
/* Deletes the objects of one kind, or all with STORED_KINDS. With a sentence. */
enum err offsite_delete(struct offsite *offsite, const struct stored *backup, enum stored_kind kind,
                        struct store_error *error);
/* As archive_open, of the first `size` bytes of a listed backup. `offsite` and the list must
 * outlive the archive. */
enum err offsite_read(struct offsite *offsite, const struct stored *backup, uint64_t size,
                      struct seal_secret *secret, struct archive **out);
/* Likewise, of the checkpoint that describes those bytes. */
enum err offsite_read_checkpoint(struct offsite *offsite, const struct stored *backup,
                                 uint64_t size, struct seal_secret *secret, struct archive **out);

#endif
