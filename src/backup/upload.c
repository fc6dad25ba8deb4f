/* SPDX-License-Identifier: MIT
 *
 * upload.c: see upload.h.
 */
#include "backup/upload.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "backup/shelf.h"
#include "core/backup/base.h"
#include "core/base/assert.h"
#include "node/mount/time_text.h"

#define CHECKPOINT_SHARE 64u /* checkpoints take this fraction of the upload at most */

static uint64_t now_s(void)
{
    return time_now() / 1000000000u;
}

static enum err list_again(struct upload *upload)
{
    upload->is_unlisted = false;
    return offsite_list(upload->offsite, &upload->list);
}

/* --- deleting --- */

/* OB4: the first step in deleting the uncommitted uploads that have expired. */
static enum err revoke_claims(struct upload *upload, struct store_error *error)
{
    const struct stored_list *list = &upload->list;
    enum err err = OK;
    for (uint32_t i = 0; i < list->count && err == OK; i++)
        if (list->items[i].expired && !list->items[i].size)
            err = offsite_delete(upload->offsite, &list->items[i], STORED_CLAIM, error);
    return err;
}

/* The newest first: those that an interruption leaves can be restored. */
static enum err delete_expired(struct upload *upload, struct store_error *error)
{
    enum err err = OK;
    for (uint32_t i = upload->list.count; err == OK && i-- > 0;) {
        const struct stored *one = &upload->list.items[i];
        if (one->expired && (one->size || !stored_last(one, STORED_CLAIM, 0))) /* OB4 */
            err = offsite_delete(upload->offsite, one, STORED_KINDS, error);
    }
    return err;
}

/* False: there were none, or they cannot be deleted. */
static bool delete_abandoned(struct upload *upload, const struct stored *running)
{
    if (list_again(upload) != OK || !stored_abandon(&upload->list, running, now_s()) ||
        revoke_claims(upload, NULL) != OK || list_again(upload) != OK)
        return false;
    stored_abandon(&upload->list, running, now_s());
    return delete_expired(upload, NULL) == OK && list_again(upload) == OK;
}

/* UP4, after a refusal. The failure must outlast this, so it uses another connection (OF2). */
static bool make_room(struct upload *upload, const struct stored *running)
{
    struct upload cleaner = {.offsite = offsite_open_again(upload->offsite)};
    const bool made = delete_abandoned(&cleaner, running);
    upload_close(&cleaner);
    upload->is_unlisted = true;
    return made;
}

bool upload_discard(struct upload *upload)
{
    return make_room(upload, NULL);
}

/* --- resuming --- */

/* CORRUPT: they cannot be used. */
static enum err add_uploads(struct upload *upload, const struct stored *one,
                            struct backup_begin *next, struct backup_reading reading,
                            struct resume *out)
{
    struct backup_resumes link = {.size = stored_checkpoint(&upload->list, one)->offset};
    enum err err = OK;
    while (err == OK && link.size) {
        struct archive *checkpoint = NULL;
        uint32_t count;
        err = one ? offsite_read_checkpoint(upload->offsite, one, link.size, upload->secret,
                                            &checkpoint)
                  : ERR_CORRUPT;
        if (err != OK)
            break;
        const struct backup_begin *begin = archive_begin(checkpoint);
        if (!out->count) {
            memcpy(link.id, begin->id, BACKUP_ID);
            next->resumes = link;
        }
        err = archive_index(checkpoint);
        const uint64_t *again = archive_again(checkpoint, &count);
        if (err == OK &&
            !(memcmp(begin->id, link.id, BACKUP_ID) == 0 && stored_tag(link.id) == one->tag &&
              resume_is_possible(begin, next, reading) && resume_add(out, begin, again, count)))
            err = ERR_CORRUPT;
        link = begin->resumes;
        one = stored_sibling(&upload->list, one, stored_tag(link.id));
        archive_free(checkpoint);
    }
    return err;
}

/* A lifecycle rule may have archived the parts and spared the small checkpoints. */
static enum err check_readable(struct upload *upload, const struct stored *one)
{
    enum err err = OK;
    for (; one && err == OK; one = stored_resumed(&upload->list, one)) {
        struct archive *archive = NULL;
        err = offsite_read(upload->offsite, one, stored_extent(one), upload->secret, &archive);
        archive_free(archive);
    }
    return err;
}

enum err upload_find_interrupted(struct upload *upload, struct backup_begin *next,
                                 struct backup_reading reading, struct resume *out)
{
    const struct stored wanted = stored_of(next);
    if (upload->is_unlisted && list_again(upload) != OK)
        return ERR_FAILED;
    for (uint32_t i = upload->list.count; i-- > 0;) {
        const struct stored *one = &upload->list.items[i];
        if (one->number != wanted.number || one->base != wanted.base ||
            !stored_checkpoint(&upload->list, one) || stored_is_resumed(&upload->list, one))
            continue;
        if (add_uploads(upload, one, next, reading, out) == OK && check_readable(upload, one) == OK)
            return OK;
        resume_clear(out);
        next->resumes = (struct backup_resumes){.size = 0};
        if (offsite_fault(upload->offsite) == OFFSITE_OUTAGE)
            return ERR_FAILED;
        offsite_forgive(upload->offsite);
    }
    return OK;
}

/* --- writing --- */

void upload_begin(struct upload *upload, const struct backup_begin *begin)
{
    upload->begin = *begin;
    upload->begin.name = upload->begin.settings = upload->begin.seen = (struct bytes){NULL, 0};
    upload->backup = stored_of(begin);
    upload->sent = upload->rate = 0;
    upload->next_checkpoint = 1;
    text_clear(&upload->part);
}

static void relieve(void *ctx)
{
    struct upload *upload = ctx;
    (void)make_room(upload, &upload->backup); /* UP4; the put is repeated in any case */
}

static enum err put(struct upload *upload, struct stored_object object, struct bytes body)
{
    /* Until its link is written, nothing would protect the upload that it resumes. */
    const bool is_linked = !upload->begin.resumes.size ||
                           (object.kind != STORED_CLAIM && object.kind != STORED_RESUMES);
    const struct offsite_relief relief = {relieve, upload};
    const enum err err =
        offsite_put(upload->offsite, &upload->backup, &object, body, is_linked ? &relief : NULL);
    upload->is_unlisted = true;
    if (err == OK || offsite_fault(upload->offsite) == OFFSITE_OUTAGE)
        return err;
    if (!is_linked || !make_room(upload, &upload->backup)) /* UP4 */
        return err;
    offsite_forgive(upload->offsite);
    return offsite_put(upload->offsite, &upload->backup, &object, body, NULL);
}

static struct bytes bytes_of(const struct text *text)
{
    return (struct bytes){(const uint8_t *)text->data, text->len};
}

/* UP1 */
static enum err send_claim(struct upload *upload)
{
    const struct backup_resumes *resumes = &upload->begin.resumes;
    enum err err = put(upload, (struct stored_object){.kind = STORED_CLAIM}, bytes_from("\n"));
    if (err != OK || !resumes->size)
        return err;
    return put(upload,
               (struct stored_object){
                   .kind = STORED_RESUMES, .offset = resumes->size, .tag = stored_tag(resumes->id)},
               bytes_from("\n"));
}

static enum err send_part(struct upload *upload)
{
    const struct stored_object part = {
        .kind = STORED_PART, .offset = upload->sent, .length = (uint32_t)upload->part.len};
    enum err err = upload->sent ? OK : send_claim(upload);
    const uint64_t began_ns = uv_hrtime();
    if (err == OK)
        err = put(upload, part, bytes_of(&upload->part));
    if (err != OK)
        return err;
    upload->rate = part.length * UINT64_C(1000000000) / (uv_hrtime() - began_ns + 1);
    upload->sent += part.length;
    text_clear(&upload->part);
    return OK;
}

enum err upload_write(struct upload *upload, struct bytes bytes)
{
    text_add_bytes(&upload->part, bytes.data, bytes.len);
    return upload->part.len >= stored_part_size(upload->sent, upload->rate) ? send_part(upload)
                                                                            : OK;
}

static enum err collect(void *ctx, int fd, struct bytes bytes)
{
    (void)fd;
    text_add_bytes(ctx, bytes.data, bytes.len);
    return OK;
}

enum err upload_checkpoint(struct upload *upload, const struct archive_out *archive,
                           const uint64_t *again, uint32_t again_count)
{
    if (upload->sent != archive_size(archive) || upload->sent < upload->next_checkpoint || /* UP3 */
        !archive_reached(archive).ino)
        return OK;
    struct text body = {0};
    struct archive_out *out = NULL;
    struct backup_record record = {.kind = BACKUP_BEGIN, .begin = upload->begin};
    record.begin.reached = archive_reached(archive);
    enum err err = archive_create(
        &(struct archive_out_options){
            .fd = -1, .secret = upload->secret, .write = collect, .ctx = &body},
        &out);
    if (err == OK)
        err = archive_put(out, &record);
    if (err == OK)
        err = archive_put_again(out, again, again_count);
    if (err == OK)
        err = archive_finish_checkpoint(out, archive);
    if (err == OK)
        err = put(upload,
                  (struct stored_object){.kind = STORED_CHECKPOINT,
                                         .offset = upload->sent,
                                         .length = (uint32_t)body.len},
                  bytes_of(&body));
    upload->next_checkpoint = upload->sent + CHECKPOINT_SHARE * body.len;
    archive_out_free(out);
    text_free(&body);
    return err;
}

/* A script is never replaced (OB5), and an older one may not read this backup. So each release also
 * has its own. A refusal may mean that another writer was first, and the backup does without. */
static enum err send_scripts(const struct upload *upload)
{
    static const char *const names[] = {TARGET_SCRIPT, "unpack-" PACTFS_VERSION ".py"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (offsite_put_script(upload->offsite, names[i], target_script()) != OK &&
            offsite_fault(upload->offsite) == OFFSITE_OUTAGE)
            return ERR_FAILED;
        offsite_forgive(upload->offsite);
    }
    return OK;
}

/* UP2, OB4. Only the commit is withdrawn, because another backup may be resuming the parts. */
static enum err confirm(struct upload *upload, enum stored_kind commit, struct store_error *error)
{
    const struct stored *listed = stored_find(&upload->list, &upload->backup);
    if (stored_chain_length(&upload->list, listed) && stored_is_claimed(&upload->list, listed))
        return OK;
    if (listed)
        (void)offsite_delete(upload->offsite, listed, commit, NULL);
    return err_say(error, ERR_FAILED,
                   "the bucket does not list all objects that it needs. Another backup, or a "
                   "lifecycle rule, may have deleted them; try again");
}

enum err upload_commit(struct upload *upload, struct store_error *error)
{
    const enum stored_kind commit = upload->begin.snapshot ? STORED_SNAPSHOT : STORED_COMMIT;
    enum err err = upload->part.len ? send_part(upload) : OK;
    if (err == OK)
        err = send_scripts(upload);
    if (err == OK)
        err = put(upload, (struct stored_object){.kind = commit, .offset = upload->sent},
                  bytes_from("\n"));
    if (err == OK)
        err = list_again(upload);
    return err == OK ? confirm(upload, commit, error) : err;
}

void upload_close(struct upload *upload)
{
    offsite_close(upload->offsite);
    stored_list_free(&upload->list);
    text_free(&upload->part);
}

/* --- retention --- */

/* False: it does not open, so it names no history. */
static bool read_begin(const struct upload *upload, const struct stored *backup,
                       struct backup_begin *out)
{
    struct archive *archive;
    const enum err err =
        offsite_read(upload->offsite, backup, backup->size, upload->secret, &archive);
    if (offsite_fault(upload->offsite) == OFFSITE_ARCHIVED)
        offsite_forgive(upload->offsite);
    if (err != OK)
        return false;
    *out = *archive_begin(archive);
    out->name = out->settings = (struct bytes){NULL, 0};
    archive_free(archive);
    return true;
}

/* Only the last backup of a chain can end a history, and a full backup begins each that may
 * continue it. So this reads two backups when a chain expires, as a rule. */
static bool ends_history(const struct upload *upload, const struct stored *backup)
{
    const struct stored_list *list = &upload->list;
    struct backup_begin earlier, later;
    bool followed = false;
    if (!backup->size || backup->of_snapshot || stored_is_base(list, backup) ||
        !read_begin(upload, backup, &earlier))
        return false;
    for (const struct stored *one = backup + 1; one < list->items + list->count; one++) {
        const bool is_inner = one->base && stored_is_base(list, one);
        if (is_inner || !stored_chain_length(list, one) || !read_begin(upload, one, &later))
            continue;
        if (backup_supersedes(&later, &earlier))
            return false;
        followed |= !one->of_snapshot;
    }
    return followed;
}

/* Sets `spared` and `expired` in the list. */
static void judge(struct upload *upload, const struct retention *retention)
{
    struct stored_list *list = &upload->list;
    stored_expire(list, retention);
    for (struct stored *one = list->items; one < list->items + list->count; one++)
        one->spared = one->expired && ends_history(upload, one);
    stored_expire(list, retention);
}

enum err upload_expire(struct upload *upload, const struct backup_begin *newest, uint32_t keep,
                       struct store_error *error)
{
    const struct retention retention = {stored_of(newest), now_s(), keep};
    struct stored_list *list = &upload->list;
    if (!stored_expire(list, &retention))
        return OK;
    enum err revoked = revoke_claims(upload, error);
    if (list_again(upload) == OK) /* it must be younger than `retention` */
        judge(upload, &retention);
    if (offsite_failure(upload->offsite))
        return err_say(error, ERR_FAILED, "%s", offsite_failure(upload->offsite));
    for (uint32_t i = list->count; i-- > 0;) {
        char url[OFFSITE_URL_MAX];
        if (list->items[i].spared)
            shelf_say_spared(offsite_url(upload->offsite, &list->items[i], url));
    }
    enum err err = delete_expired(upload, error);
    return err == OK ? revoked : err;
}

void upload_preview(struct upload *upload, const struct backup_begin *next, uint32_t keep,
                    json_t *urls)
{
    char key[STORED_KEY_MAX], url[OFFSITE_URL_MAX];
    struct retention retention = {stored_of(next), now_s(), keep};
    struct stored_list *list = &upload->list;
    stored_list_add(list,
                    stored_key(&retention.newest,
                               &(struct stored_object){.kind = STORED_PART, .length = 1}, key));
    stored_list_add(list,
                    stored_key(&retention.newest,
                               &(struct stored_object){.kind = STORED_COMMIT, .offset = 1}, key));
    judge(upload, &retention);
    for (uint32_t i = list->count; i-- > 0;)
        if (list->items[i].expired)
            json_array_append_new(urls,
                                  json_string(offsite_url(upload->offsite, &list->items[i], url)));
}
