/* SPDX-License-Identifier: MIT
 *
 * write_errors.c: see write_errors.h.
 */
#include "core/client/cache/write_errors.h"

#include "core/base/assert.h"

/* The inode's entry, or a free one; NULL: the table is full. */
static struct write_error *place_of(struct write_errors *errors, uint64_t ino)
{
    for (uint32_t i = 0; i < WRITE_ERROR_INODES; i++)
        if (errors->inodes[i].ino == ino || !errors->inodes[i].counter)
            return &errors->inodes[i];
    return NULL;
}

static void note(struct write_errors *errors, uint64_t ino, enum err err, uint32_t *unreported)
{
    INVARIANT(errors && err != OK);
    struct write_error *error = ino == EVERY_INODE ? &errors->every : place_of(errors, ino);
    if (!error) { /* WE4 */
        memset(errors->inodes, 0, sizeof errors->inodes);
        error = &errors->every;
    }
    *error = (struct write_error){ino, ++errors->counter, UINT64_MAX, (uint64_t)err_errno(err)};
    if (!*unreported)
        *unreported = (uint32_t)error->errno_value;
}

void write_errors_note(struct write_errors *errors, uint64_t ino, enum err err)
{
    note(errors, ino, err, &errors->unreported);
}

void write_errors_note_fenced(struct write_errors *errors, uint64_t ino, enum err err)
{
    note(errors, ino, err, &errors->unreported_fenced);
}

static bool has_heard(const struct write_errors *errors, const struct write_error *error,
                      const struct sync_target *target)
{
    for (uint32_t i = 0; i < WRITE_ERROR_FILES && i < errors->report_count; i++) {
        const struct write_error_report *report = &errors->reports[i];
        if (report->ino == target->ino && report->file == target->file &&
            report->counter >= error->counter)
            return true;
    }
    return false;
}

/* WE2. An errno, or 0. */
static uint64_t news(const struct write_errors *errors, struct write_error *error,
                     const struct sync_target *target)
{
    if (!error || !error->counter || target->file > error->last_file ||
        has_heard(errors, error, target))
        return 0;
    if (error->last_file > target->newest_file)
        error->last_file = target->newest_file;
    return error->errno_value;
}

static uint64_t report_to_file(struct write_errors *errors, const struct sync_target *target)
{
    uint64_t own = news(errors, place_of(errors, target->ino), target);
    uint64_t common = news(errors, &errors->every, target);
    if (own || common)
        errors->reports[errors->report_count++ % WRITE_ERROR_FILES] =
            (struct write_error_report){target->ino, target->file, errors->counter};
    return own ? own : common;
}

enum err write_errors_report(struct write_errors *errors, const struct sync_target *target)
{
    INVARIANT(!target->peeks || !target->ino);
    uint64_t value = target->ino ? report_to_file(errors, target) : errors->unreported_fenced;
    if (value && !target->peeks)
        errors->unreported_fenced = 0;
    if (!value)
        value = errors->unreported;
    if (!target->peeks)
        errors->unreported = 0;
    if (value == ENOSPC || value == EDQUOT)
        return value == ENOSPC ? ERR_NOSPC : ERR_DQUOT;
    return value ? ERR_IO : OK;
}
