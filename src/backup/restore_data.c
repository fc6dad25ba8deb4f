/* SPDX-License-Identifier: MIT
 *
 * restore_data.c: see restore_data.h.
 */
#include "backup/restore_data.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/assert.h"

#define OPEN_FLAGS (O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

bool filling_create(struct filling *f, int dir, const char *name)
{
    f->fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | OPEN_FLAGS, 0600);
    return f->fd >= 0;
}

bool filling_resume(struct filling *f, int dir, const char *name, uint64_t key)
{
    const struct chain *chain = f->restore->chain;
    /* Merging backups changes their ages, and their number. */
    const uint64_t version =
        restore_journal_version(chain, f->node) + (chain->count - f->node->age);
    f->journal = &f->restore->plan.journal;
    f->range = (struct receipt){.kind = RECEIPT_RANGE, .key = key, .version = version};
    f->fd = openat(dir, name, O_RDWR | OPEN_FLAGS);
    if (f->fd >= 0)
        f->resumed =
            restore_journal_check_part(f->journal, &f->range, f->fd, f->node->item.attr.size);
    f->range.number = f->resumed;
    if (f->resumed)
        return true;
    if (f->fd >= 0)
        close(f->fd);
    unlinkat(dir, name, 0);
    return filling_create(f, dir, name);
}

/* A range that is not noted is only fetched again. */
static void end_range(struct filling *f)
{
    struct receipt *record = &f->range;
    if (!f->journal || record->range.from == record->range.to)
        return;
    restore_journal_note(f->journal, record);
    record->number++;
    record->range.from = record->range.to;
    record->contents = 0;
}

static void note_written(struct filling *f, struct span span, uint64_t sum)
{
    const struct chain *chain = f->restore->chain;
    struct receipt *record = &f->range;
    const uint32_t age = chain->giving - f->node->age;
    f->contents += sum;
    if (!f->journal || chain->has_met_damage)
        return;
    if (span.from != record->range.to || age != record->age) {
        end_range(f);
        record->range.from = span.from;
        record->age = age;
    }
    record->range.to = span.to;
    record->contents += sum;
    if (span.to - record->range.from >= RESTORE_PART)
        end_range(f);
}

static enum err write_part(void *ctx, uint64_t offset, struct bytes bytes)
{
    struct filling *f = ctx;
    struct restore *r = f->restore;
    for (size_t done = 0; done < bytes.len;) {
        const ssize_t n =
            pwrite(f->fd, bytes.data + done, bytes.len - done, (off_t)(offset + done));
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            f->number = n < 0 ? errno : EIO;
            return err_from_errno(f->number);
        }
        done += (size_t)n;
    }
    if (r->plan.journal.exists)
        note_written(f, (struct span){offset, offset + bytes.len}, receipt_sum(offset, bytes));
    r->bytes += bytes.len;
    r->progress(r->ctx, r);
    return OK;
}

static enum err fetch_rest(struct filling *f, const struct chain_reader *reader)
{
    const struct receipt *ranges = f->journal->earlier.ranges;
    struct span *given = zarray(f->resumed, sizeof *given);
    for (uint32_t i = 0; i < f->resumed; i++) {
        given[i] = ranges[i].range;
        f->contents += ranges[i].contents;
        f->restore->bytes += given[i].to - given[i].from;
        f->restore->resumed_bytes += given[i].to - given[i].from;
    }
    const struct chain_position from = {given, f->resumed, ranges[f->resumed - 1].age};
    const enum err err = chain_resume_data(f->restore->chain, f->node, &from, reader);
    free(given);
    return err;
}

bool filling_run(struct filling *f)
{
    const struct chain_reader reader = {write_part, f};
    if (ftruncate(f->fd, (off_t)f->node->item.attr.size) != 0) {
        f->number = errno;
        return false;
    }
    const enum err err =
        f->resumed ? fetch_rest(f, &reader) : chain_data(f->restore->chain, f->node, &reader);
    end_range(f);
    return err == OK;
}
