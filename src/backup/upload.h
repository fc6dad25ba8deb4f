/* SPDX-License-Identifier: MIT
 *
 * upload.h: writes one volume's backups to S3, and deletes its old ones. An error without a
 * sentence is that of offsite_failure.
 *
 * Invariants
 *   UP1  The claim is written first, and the commit after all parts. Memory holds only one part.
 *   UP2  A backup succeeds only if a listing after its commit shows that it can be restored.
 *   UP3  A checkpoint describes only parts that the server has confirmed.
 *   UP4  A failed upload stays, so that the next backup can resume it, unless it has filled the
 *        bucket. Uploads that this one does not need go when the server refuses an object.
 */
#ifndef PACTFS_BACKUP_UPLOAD_H
#define PACTFS_BACKUP_UPLOAD_H

#include "backup/offsite.h"
#include "core/backup/resume.h"
#include "core/base/text.h"

/* Zero it, set `offsite` and `secret`, and fill `list`. */
struct upload {
    struct offsite *offsite; /* of one volume; upload_close closes it */
    struct seal_secret *secret;
    struct stored_list list;
    /* the backup that is being written */
    struct backup_begin begin; /* without name and settings */
    struct stored backup;      /* its name */
    struct text part;
    uint64_t sent, rate;      /* bytes; bytes per second, of the last part */
    uint64_t next_checkpoint; /* when so many bytes are sent */
    bool is_unlisted;         /* it has objects that `list` lacks */
};

/* Finds the interrupted uploads that the backup `next` could resume, and sets next->resumes. */
enum err upload_find_interrupted(struct upload *upload, struct backup_begin *next,
                                 struct backup_reading reading, struct resume *out);

/* Sends nothing yet. */
void upload_begin(struct upload *upload, const struct backup_begin *begin);
/* Takes whole frames. */
enum err upload_write(struct upload *upload, struct bytes bytes);
/* Between two records of `archive`: writes a checkpoint, if one is due. `again` are the inodes that
 * the backup has left out so far. */
enum err upload_checkpoint(struct upload *upload, const struct archive_out *archive,
                           const uint64_t *again, uint32_t again_count);
enum err upload_commit(struct upload *upload, struct store_error *error);
/* After OFFSITE_FULL: deletes all uncommitted uploads. False: some may remain. */
bool upload_discard(struct upload *upload);
void upload_close(struct upload *upload);

/* Deletes what stored_expire allows, given that `newest` is committed. */
enum err upload_expire(struct upload *upload, const struct backup_begin *newest, uint32_t keep,
                       struct store_error *error);
/* Appends the URLs of the backups that would expire after the backup `next`. Spoils `list`. */
void upload_preview(struct upload *upload, const struct backup_begin *next, uint32_t keep,
                    json_t *urls);

#endif
