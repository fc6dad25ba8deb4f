/* SPDX-License-Identifier: MIT
 *
 * expiry.c: which backups in S3 can be restored, and which may be deleted; OB1 to OB4 of stored.h.
 */
#include "core/backup/resume.h"
#include "core/backup/stored.h"
#include "core/base/assert.h"

/* --- what a backup needs --- */

static const struct stored_object *resumes(const struct stored *backup)
{
    return stored_last(backup, STORED_RESUMES, UINT64_MAX);
}

struct stored *stored_resumed(const struct stored_list *list, const struct stored *backup)
{
    return resumes(backup) ? stored_sibling(list, backup, resumes(backup)->tag) : NULL;
}

static bool has_resumed_uploads(const struct stored_list *list, const struct stored *backup)
{
    for (uint32_t count = 0; resumes(backup); count++) {
        const uint64_t size = resumes(backup)->offset;
        backup = stored_resumed(list, backup);
        if (!backup || count == RESUME_UPLOADS_MAX || stored_extent(backup) < size)
            return false;
        const struct stored_object *checkpoint = stored_last(backup, STORED_CHECKPOINT, size);
        if (!checkpoint || checkpoint->offset != size)
            return false;
    }
    return true;
}

bool stored_is_complete(const struct stored_list *list, const struct stored *backup)
{
    return backup->size && stored_extent(backup) >= backup->size &&
           has_resumed_uploads(list, backup);
}

bool stored_is_claimed(const struct stored_list *list, const struct stored *backup)
{
    for (uint32_t count = 0; backup && count <= RESUME_UPLOADS_MAX; count++) {
        if (!stored_last(backup, STORED_CLAIM, 0))
            return false;
        if (!resumes(backup))
            return true;
        backup = stored_resumed(list, backup);
    }
    return false;
}

const struct stored_object *stored_checkpoint(const struct stored_list *list,
                                              const struct stored *backup)
{
    if (backup->size || !stored_is_claimed(list, backup) || !has_resumed_uploads(list, backup))
        return NULL;
    return stored_last(backup, STORED_CHECKPOINT, stored_extent(backup));
}

bool stored_is_resumed(const struct stored_list *list, const struct stored *backup)
{
    for (const struct stored *one = list->items; one < list->items + list->count; one++)
        if (stored_resumed(list, one) == backup && stored_checkpoint(list, one))
            return true;
    return false;
}

/* OB1 */
struct stored *stored_base(const struct stored_list *list, const struct stored *backup)
{
    for (size_t i = (size_t)(backup - list->items); backup->base && i-- > 0;)
        if (list->items[i].number + 1 == backup->number && list->items[i].tag == backup->base)
            return &list->items[i];
    return NULL;
}

uint32_t stored_chain_length(const struct stored_list *list, const struct stored *backup)
{
    for (uint32_t length = 1; backup && stored_is_complete(list, backup); length++) {
        if (!backup->base)
            return length;
        backup = stored_base(list, backup);
    }
    return 0;
}

bool stored_is_base(const struct stored_list *list, const struct stored *backup)
{
    const struct stored *end = list->items + list->count;
    for (const struct stored *later = backup + 1; later < end; later++)
        if (later->size && later->base == backup->tag && stored_base(list, later) == backup)
            return true;
    return false;
}

/* --- what may go --- */

/* The number of the oldest among the `keep` newest restorable backups; 0: there are fewer. */
static uint32_t oldest_wanted(const struct stored_list *list, uint32_t end, uint32_t keep)
{
    for (uint32_t i = end; keep && i-- > 0;)
        if (!list->items[i].of_snapshot && stored_chain_length(list, &list->items[i]) &&
            --keep == 0)
            return list->items[i].number;
    return 0;
}

static bool is_old_upload(const struct stored *backup, uint64_t now_s)
{
    return now_s > backup->began_s + STORED_ABANDONED_S;
}

/* True: it had expired. */
static bool retain(struct stored *backup)
{
    const bool expired = backup && backup->expired;
    if (backup)
        backup->expired = false;
    return expired;
}

/* OB2. A resumed upload may come later in the list, if the clocks differ. Returns how many remain
 * expired. */
static uint32_t retain_needed(struct stored_list *list)
{
    uint32_t count = 0;
    for (bool again = true; again;) {
        again = false;
        count = 0;
        for (uint32_t i = list->count; i-- > 0;) {
            const struct stored *one = &list->items[i];
            count += one->expired;
            if (!one->expired) {
                (void)retain(stored_base(list, one));
                again |= retain(stored_resumed(list, one));
            }
        }
    }
    return count;
}

uint32_t stored_expire(struct stored_list *list, const struct retention *retention)
{
    const struct stored *newest = stored_find(list, &retention->newest);
    const uint32_t end =
        stored_chain_length(list, newest) ? (uint32_t)(newest - list->items) + 1 : 0;
    const uint32_t wanted = oldest_wanted(list, end, retention->keep);
    for (uint32_t i = 0; i < list->count; i++) {
        struct stored *one = &list->items[i];
        const bool old = one->number + 1 < wanted; /* OB3 */
        one->expired =
            i < end && !one->spared && (one->size ? old : is_old_upload(one, retention->now_s));
    }
    const uint32_t count = retain_needed(list);
    INVARIANT(count == 0 || (newest && !newest->expired)); /* OB2 */
    return count;
}

uint32_t stored_abandon(struct stored_list *list, const struct stored *running, uint64_t now_s)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct stored *one = &list->items[i];
        const bool unfenced =
            stored_last(one, STORED_OLD_PART, UINT64_MAX) && !is_old_upload(one, now_s); /* OB4 */
        one->expired = !one->size && !unfenced && !(running && stored_compare(one, running) == 0);
    }
    return retain_needed(list);
}
