/* SPDX-License-Identifier: MIT
 *
 * restore_journal.c: the journal of an interrupted restore.
 */
#include "core/backup/receipts.h"
#include "core/backup/record.h"
#include "core/base/assert.h"
#include "fuzz.h"

#define CHECKED (RECEIPT_SIZE - sizeof(uint64_t))

/* A name that is accepted reads as it was written. */
static void add(struct receipts *receipts, const uint8_t bytes[RECEIPT_SIZE], bool is_intact)
{
    uint8_t again[RECEIPT_SIZE];
    struct cursor c = cursor_over(bytes, RECEIPT_SIZE);
    const uint64_t kind = get_u64(&c), key = get_u64(&c);
    receipts_add(receipts, bytes);
    if (!is_intact || (kind != RECEIPT_DIRECTORY && kind != RECEIPT_FILE))
        return;
    receipt_encode(receipts_find(receipts, key), again);
    INVARIANT(memcmp(again, bytes, RECEIPT_SIZE) == 0); /* RT1 */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct receipts receipts = {0};
    uint8_t repaired[RECEIPT_SIZE];
    for (size_t at = 0; at + RECEIPT_SIZE <= size; at += RECEIPT_SIZE) {
        struct cursor c = cursor_over(repaired, sizeof repaired);
        put_bytes(&c, data + at, CHECKED);
        put_u64(&c, checksum64(repaired, CHECKED, 0));
        add(&receipts, data + at, false);
        add(&receipts, repaired, true);
    }
    for (uint32_t i = 0; i < receipts.range_count; i++) { /* RT2 */
        const struct receipt *one = &receipts.ranges[i];
        INVARIANT(one->number == i && one->key == receipts.ranges[0].key);
        INVARIANT(one->range.from < one->range.to && one->range.from % BACKUP_UNIT == 0);
    }
    receipts_free(&receipts);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const struct receipt records[] = {
        {.kind = RECEIPT_DIRECTORY, .key = 1},
        {.kind = RECEIPT_FILE, .key = 2, .version = 3, .contents = 4, .metadata = 5, .ctime = 6},
        {.kind = RECEIPT_RANGE, .key = 7, .range = {0, 4096}},
        {.kind = RECEIPT_RANGE, .key = 7, .range = {8192, 9000}, .number = 1, .age = 1},
    };
    const size_t count = sizeof records / sizeof *records;
    if (number > 0)
        return 0;
    for (size_t i = 0; i < count; i++)
        receipt_encode(&records[i], out + i * RECEIPT_SIZE);
    return count * RECEIPT_SIZE;
}
