/* SPDX-License-Identifier: MIT
 *
 * resume.c: see resume.h.
 */
#include "core/backup/resume.h"

#include <stdlib.h>

#include "core/base/assert.h"

bool resume_is_possible(const struct backup_begin *checkpoint, const struct backup_begin *next,
                        struct backup_reading reading)
{
    if (!checkpoint->reached.ino || memcmp(checkpoint->after, next->after, BACKUP_ID) != 0 ||
        memcmp(checkpoint->volume, next->volume, sizeof next->volume) != 0)
        return false;
    const enum backup_choice choice = backup_choose(checkpoint, next, reading);
    return choice == CHOICE_INCREMENT || choice == CHOICE_RENEWAL;
}

bool resume_add(struct resume *resume, const struct backup_begin *checkpoint, const uint64_t *again,
                uint32_t again_count)
{
    if (resume->count == RESUME_UPLOADS_MAX)
        return false;
    struct resumed_upload *upload = &resume->uploads[resume->count++];
    *upload = (struct resumed_upload){checkpoint->at, checkpoint->reached,
                                      zarray(again_count + 1, sizeof *again), again_count};
    if (again_count)
        memcpy(upload->again, again, again_count * sizeof *again);
    return true;
}

static bool has_left_out(const struct resumed_upload *upload, uint64_t ino)
{
    uint32_t low = 0, high = upload->again_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (upload->again[middle] < ino)
            low = middle + 1;
        else
            high = middle;
    }
    return low < upload->again_count && upload->again[low] == ino;
}

uint64_t resume_state_of(const struct resume *resume, uint64_t ino, uint64_t offset)
{
    for (uint32_t i = 0; i < resume->count; i++) {
        const struct resumed_upload *upload = &resume->uploads[i];
        const bool is_before = ino < upload->reached.ino ||
                               (ino == upload->reached.ino && offset < upload->reached.offset);
        if (is_before && !has_left_out(upload, ino))
            return upload->at;
    }
    return 0;
}

uint64_t resume_bytes(const struct resume *resume)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < resume->count; i++)
        bytes += resume->uploads[i].reached.bytes;
    return bytes;
}

bool resume_is_worthwhile(const struct resume *resume, uint64_t reused_bytes)
{
    return reused_bytes && reused_bytes >= resume_bytes(resume) / 2;
}

void resume_clear(struct resume *resume)
{
    while (resume->count)
        free(resume->uploads[--resume->count].again);
}
