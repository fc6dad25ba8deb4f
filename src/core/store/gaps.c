/* SPDX-License-Identifier: MIT
 *
 * gaps.c: see gaps.h.
 */
#include "core/store/gaps.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/store/store_private.h"

#define SEGMENT_BYTES_MAX (UINT64_C(1) << 30)

/* --- reading a log without its store --- */

struct numbers {
    uint32_t *items;
    uint32_t count, room;
};

static bool add_number(void *ctx, const char *name)
{
    struct numbers *all = ctx;
    uint32_t number = segment_number_of(name);
    if (number) {
        all->items = grow(all->items, all->count, &all->room, sizeof number);
        all->items[all->count++] = number;
    }
    return true;
}

static int compare_numbers(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static struct numbers list_segments(const struct log_files *log)
{
    char path[STORE_PATH_MAX];
    struct numbers all = {0};
    snprintf(path, sizeof path, "%s/seg", log->path);
    (void)log->env->ops->dir_list(log->env, path, add_number, &all);
    if (all.count)
        qsort(all.items, all.count, sizeof *all.items, compare_numbers);
    return all;
}

static struct bytes head_of(const struct reader_record *record)
{
    return (struct bytes){record->bytes + FRAME_SIZE, record->frame.head_len};
}

static bool next_readable(struct segment_reader *reader, struct reader_record *record,
                          struct stamp *stamp)
{
    while (reader_next(reader, record) != OK)
        if (!reader_resync(reader))
            return false;
    return record_stamp(head_of(record), stamp) == OK;
}

/* --- finding --- */

struct search {
    struct record_gap *gaps;
    uint32_t count;
    struct record_gap next; /* what the last record says of a gap after it */
};

static bool header_is_sound(const struct segment_reader *reader)
{
    uint8_t header[SEGMENT_HEADER];
    size_t got = 0;
    return reader->env->ops->file_read(reader->file, 0, header, sizeof header, &got) == OK &&
           got == sizeof header && segment_header_check(header, reader->uuid, reader->number) == OK;
}

static void search_segment(struct search *s, struct segment_reader *reader)
{
    struct reader_record record;
    struct stamp stamp;
    bool bad_header = !header_is_sound(reader);
    while (s->count < GAPS_MAX && next_readable(reader, &record, &stamp)) {
        struct record_gap gap = s->next;
        if (record.frame.sequence <= gap.before.sequence ||
            record.frame.incarnation < gap.before.incarnation)
            continue; /* left over from before a crash */
        gap.to = (struct place){reader->number, record.offset};
        gap.span.until = stamp;
        gap.span.inclusive = record.frame.flags != 0;
        if (gap.from.segment && gap.to.segment - gap.from.segment <= 1)
            gap.count = record.frame.sequence - gap.before.sequence - 1;
        if (!gap.count)
            gap.from = gap.to;
        if (gap.count || bad_header)
            s->gaps[s->count++] = gap;
        bad_header = false;
        s->next = (struct record_gap){.from = {reader->number, (uint32_t)reader->at},
                                      .before = record.frame,
                                      .span.after = stamp};
    }
}

uint32_t log_find_gaps(const struct log_files *log, uint64_t bytes, struct record_gap out[GAPS_MAX])
{
    struct numbers all = list_segments(log);
    struct search search = {.gaps = out};
    struct segment_reader reader;
    uint32_t first = all.count;
    for (uint64_t sum = 0; first > 0 && sum < bytes;) {
        if (reader_open_file(&reader, log, all.items[--first]) != OK)
            continue;
        sum += reader.end;
        reader_close(&reader);
    }
    for (uint32_t i = first; i < all.count; i++) {
        if (reader_open_file(&reader, log, all.items[i]) != OK)
            continue;
        search_segment(&search, &reader);
        reader_close(&reader);
    }
    free(all.items);
    return search.count;
}

/* --- collecting --- */

static bool in_span(const struct log_span *span, struct stamp stamp)
{
    int order = stamp_compare(stamp, span->until);
    return stamp_compare(stamp, span->after) > 0 && (order < 0 || (order == 0 && span->inclusive));
}

static bool begins_by(const struct log_files *log, uint32_t number, struct stamp limit)
{
    struct segment_reader reader;
    struct reader_record record;
    struct stamp stamp;
    if (reader_open_file(&reader, log, number) != OK)
        return false;
    bool begins = next_readable(&reader, &record, &stamp) && stamp_compare(stamp, limit) <= 0;
    reader_close(&reader);
    return begins;
}

/* AGAIN: the span goes on in the next segment. */
static enum err collect_segment(struct segment_reader *reader, const struct log_span *span,
                                struct text *records)
{
    struct reader_record record;
    struct stamp stamp;
    while (next_readable(reader, &record, &stamp)) {
        if (record.frame.flags & FRAME_REBASE)
            text_clear(records); /* those may be of a history that was given up */
        if (record.frame.flags)
            continue;
        if (in_span(span, stamp)) {
            uint8_t lengths[8] = {0};
            struct cursor c = cursor_over(lengths, sizeof lengths);
            put_u32(&c, record.frame.head_len);
            put_u32(&c, record.frame.payload_len);
            text_add_bytes(records, lengths, sizeof lengths);
            text_add_bytes(records, record.bytes + FRAME_SIZE,
                           (size_t)record.frame.head_len + record.frame.payload_len);
        }
        if (records->len > GAP_BYTES_MAX)
            return ERR_LIMIT;
        if (stamp_compare(stamp, span->until) >= 0)
            return stamp_compare(stamp, span->until) == 0 ? OK : ERR_LOG_GONE; /* GP1 */
    }
    return ERR_AGAIN;
}

enum err log_collect(const struct log_files *log, const struct log_span *span, struct text *records)
{
    struct numbers all = list_segments(log);
    struct segment_reader reader;
    enum err err = ERR_AGAIN;
    uint32_t i = all.count ? all.count - 1 : 0;
    text_clear(records);
    while (i > 0 && !begins_by(log, all.items[i], span->after))
        i--;
    for (; i < all.count && err == ERR_AGAIN; i++) {
        if (reader_open_file(&reader, log, all.items[i]) != OK)
            continue;
        err = collect_segment(&reader, span, records);
        reader_close(&reader);
    }
    free(all.items);
    return err == ERR_AGAIN ? ERR_LOG_GONE : err;
}

/* --- filling --- */

struct filling {
    const struct log_files *log;
    segment_saver *save;
    struct cursor records; /* that are not placed yet */
    struct frame frame;    /* of the last that was taken */
    struct arena arena;
};

/* The next record's head, which its payload follows; NULL: there is no whole one. */
static const uint8_t *take_record(struct cursor *records, struct frame *frame)
{
    frame->flags = 0;
    frame->sequence++;
    frame->head_len = get_u32(records);
    frame->payload_len = get_u32(records);
    const uint8_t *head = get_bytes(records, (size_t)frame->head_len + frame->payload_len);
    return records->bad ? NULL : head;
}

static void ignore_entry(void *ctx, const struct entry *entry)
{
    (void)ctx;
    (void)entry;
}

/* The length of all records in a segment, if they are commits of the gap, in order; else -1. */
static int64_t measure(struct filling *f, const struct record_gap *gap)
{
    struct cursor records = f->records;
    struct log_span rest = gap->span;
    struct record_in in = {.at = gap->from};
    struct stamp stamp;
    int64_t bytes = 0;
    for (uint64_t i = 0; i < gap->count; i++) {
        in.head = take_record(&records, &in.frame);
        arena_reset(&f->arena);
        if (!in.head || record_stamp((struct bytes){in.head, in.frame.head_len}, &stamp) != OK ||
            !in_span(&rest, stamp) || record_decode(&in, &f->arena, ignore_entry, NULL) != OK)
            return -1;
        rest.after = stamp;
        bytes += (int64_t)frame_record_len(&in.frame);
    }
    return cursor_left(&records) ? -1 : bytes;
}

struct merge {
    const uint8_t *segment;
    uint8_t *record;
    uint32_t offset; /* of the record in the segment */
};

/* The source may have a bad sector in the same record. */
static void keep_own_page(void *ctx, uint32_t offset, uint32_t length)
{
    const struct merge *merge = ctx;
    memcpy(merge->record + (offset - merge->offset), merge->segment + offset, length);
}

static enum err place_records(struct filling *f, uint8_t *segment, struct place at, uint64_t end)
{
    while (at.offset < end) {
        const uint8_t *head = take_record(&f->records, &f->frame);
        uint64_t len = frame_record_len(&f->frame);
        if (!head || at.offset + len > end)
            return ERR_DECODE;
        struct merge merge = {segment, zalloc(len), at.offset};
        const struct reader_record record = {f->frame, at.offset, merge.record};
        frame_encode(&f->frame, head, frame_seed(f->log->uuid, at), merge.record);
        memcpy(merge.record + FRAME_SIZE, head, (size_t)f->frame.head_len + f->frame.payload_len);
        arena_reset(&f->arena);
        (void)record_each_bad(&record, at, &f->arena, keep_own_page, &merge);
        memcpy(segment + at.offset, merge.record, len);
        free(merge.record);
        at.offset += (uint32_t)len;
    }
    INVARIANT(at.offset == end); /* GP3 */
    return OK;
}

/* A new file, because a sector that the disk cannot read cannot be written in part either. */
static enum err rewrite(struct filling *f, struct place at, uint64_t bytes)
{
    char path[STORE_PATH_MAX];
    struct segment_reader reader;
    size_t got = 0;
    enum err err = reader_open_file(&reader, f->log, at.segment);
    if (err != OK)
        return err;
    uint64_t end = at.offset + bytes, size = end > reader.end ? end : reader.end;
    uint8_t *segment = size <= SEGMENT_BYTES_MAX ? zalloc(size) : NULL;
    err = segment ? reader_read(&reader, 0, segment, reader.end, &got) : ERR_LIMIT;
    reader_close(&reader);
    if (err == OK)
        err = place_records(f, segment, at, end);
    if (err == OK) {
        segment_header_encode(f->log->uuid, at.segment, segment);
        segment_path(f->log->path, at.segment, path, sizeof path);
        err = f->save(f->log->env, path, (struct bytes){segment, size});
    }
    free(segment);
    return err;
}

enum err log_fill(const struct log_files *log, const struct record_gap *gap, struct bytes records,
                  segment_saver *save)
{
    struct filling f = {.log = log,
                        .save = save,
                        .records = cursor_over(records.data, records.len),
                        .frame = gap->before};
    bool crosses = gap->from.segment != gap->to.segment;
    struct place start = crosses ? (struct place){gap->to.segment, SEGMENT_HEADER} : gap->from;
    INVARIANT(start.offset >= SEGMENT_HEADER && start.offset <= gap->to.offset);
    arena_init(&f.arena);
    int64_t last = gap->to.offset - start.offset, earlier = measure(&f, gap) - last;
    enum err err = earlier < 0 || (earlier > 0 && !crosses) ? ERR_DECODE : OK; /* GP2 */
    if (err == OK && earlier > 0)
        err = rewrite(&f, gap->from, (uint64_t)earlier);
    if (err == OK)
        err = rewrite(&f, start, (uint64_t)last);
    arena_free(&f.arena);
    return err;
}
