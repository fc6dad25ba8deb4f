/* SPDX-License-Identifier: MIT
 *
 * offsite.h: blocking access to the backups in an S3 bucket (core/backup/stored.h).
 *
 * Invariants
 *   OF1  A server that refuses or does not answer gives FAILED, which never counts as damage. Only
 *        an object that is missing or too short gives CORRUPT.
 *   OF2  After such a failure, except of a deletion, every call fails at once. So a restore does
 *        not fall back to an older backup, or wait again for each file.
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
};

struct offsite;

/* Sends nothing yet. pulse(ctx), which may be NULL, is called often while a call waits. */
struct offsite *offsite_open(const struct offsite_address *address, void (*pulse)(void *ctx),
                             void *ctx);
void offsite_close(struct offsite *offsite); /* NULL: nothing */
/* The sentence of OF2's failure. NULL: there was none, or `offsite` is NULL. */
const char *offsite_failure(const struct offsite *offsite);
/* s3://BUCKET/KEY of a backup or, with NULL, of the address. Returns `out`. */
char *offsite_url(const struct offsite *offsite, const struct stored *backup,
                  char out[OFFSITE_URL_MAX]);

/* Replaces the contents of `list`. */
enum err offsite_list(struct offsite *offsite, struct stored_list *list);
/* `key` begins with a volume's folder. */
enum err offsite_put(struct offsite *offsite, const char *key, struct bytes body);
/* With a sentence. */
enum err offsite_delete(struct offsite *offsite, const struct stored *backup,
                        struct store_error *error);
/* As archive_open, of a committed backup. `offsite` must outlive the archive. */
enum err offsite_read(struct offsite *offsite, const struct stored *backup,
                      struct seal_secret *secret, struct archive **out);

#endif
