/* SPDX-License-Identifier: MIT
 *
 * receipts.c: see receipts.h.
 */
#include "core/backup/receipts.h"

#include <stdlib.h>

#include "core/backup/record.h"
#include "core/base/assert.h"
#include "core/base/grow.h"

#define CHECKED (RECEIPT_SIZE - sizeof(uint64_t))

static const struct hash_shape by_key = {sizeof(uint64_t), sizeof(struct receipt)};

void receipt_encode(const struct receipt *record, uint8_t out[RECEIPT_SIZE])
{
    const bool is_range = record->kind == RECEIPT_RANGE;
    struct cursor c = cursor_over(out, RECEIPT_SIZE);
    put_u64(&c, record->kind);
    put_u64(&c, record->key);
    put_u64(&c, record->version);
    put_u64(&c, record->contents);
    put_u64(&c, is_range ? record->range.from : record->metadata);
    put_u64(&c, is_range ? record->range.to : record->ctime);
    put_u32(&c, is_range ? record->number : record->owners_lost);
    put_u32(&c, is_range ? record->age : record->attributes_lost);
    put_u64(&c, checksum64(out, CHECKED, 0));
    INVARIANT(!c.bad && !cursor_left(&c));
}

static bool decode(const uint8_t bytes[RECEIPT_SIZE], struct receipt *out)
{
    struct cursor c = cursor_over(bytes, RECEIPT_SIZE);
    const uint64_t kind = get_u64(&c);
    if (kind < RECEIPT_DIRECTORY || kind > RECEIPT_RANGE)
        return false;
    *out = (struct receipt){.kind = (enum receipt_kind)kind};
    out->key = get_u64(&c);
    out->version = get_u64(&c);
    out->contents = get_u64(&c);
    if (kind == RECEIPT_RANGE) {
        out->range.from = get_u64(&c);
        out->range.to = get_u64(&c);
        out->number = get_u32(&c);
        out->age = get_u32(&c);
    } else {
        out->metadata = get_u64(&c);
        out->ctime = get_u64(&c);
        out->owners_lost = get_u32(&c);
        out->attributes_lost = get_u32(&c);
    }
    return get_u64(&c) == checksum64(bytes, CHECKED, 0);
}

/* RT2. A resumed run goes on after the last range that it could verify. */
static void add_range(struct receipts *receipts, const struct receipt *record)
{
    const struct span range = record->range;
    if (range.from >= range.to || range.to > INT64_MAX || range.from % BACKUP_UNIT ||
        record->number > receipts->range_count)
        return;
    if (record->number &&
        (record->key != receipts->ranges[0].key || record->version != receipts->ranges[0].version))
        return;
    receipts->ranges =
        grow(receipts->ranges, record->number, &receipts->range_room, sizeof *record);
    receipts->ranges[record->number] = *record;
    receipts->range_count = record->number + 1;
}

void receipts_add(struct receipts *receipts, const uint8_t bytes[RECEIPT_SIZE])
{
    struct receipt record;
    if (!decode(bytes, &record))
        return;
    if (record.kind == RECEIPT_RANGE)
        add_range(receipts, &record);
    else
        *(struct receipt *)hash_add(&receipts->names, by_key, &record.key, NULL) = record;
}

const struct receipt *receipts_find(const struct receipts *receipts, uint64_t key)
{
    return hash_find(&receipts->names, by_key, &key);
}

void receipts_free(struct receipts *receipts)
{
    hash_free(&receipts->names);
    free(receipts->ranges);
    *receipts = (struct receipts){0};
}

uint64_t receipt_sum(uint64_t offset, struct bytes data)
{
    static const uint8_t zeros[BACKUP_UNIT];
    uint64_t sum = 0;
    for (size_t at = 0; at < data.len; at += BACKUP_UNIT) {
        const uint8_t *unit = data.data + at;
        size_t len = data.len - at < BACKUP_UNIT ? data.len - at : BACKUP_UNIT;
        if (memcmp(unit, zeros, len) == 0)
            continue;
        while (!unit[len - 1]) /* a backup leaves out the zeros after a former end of the file */
            len--;
        sum += checksum64(unit, len, offset + at);
    }
    return sum;
}
