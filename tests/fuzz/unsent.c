/* SPDX-License-Identifier: MIT
 *
 * unsent.c: a file of kept changes; and a journal, to whose written bytes the input does damage.
 */
#include "core/client/journal/unsent.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "fuzz.h"

static const uint8_t volume[16] = {1};
static uint64_t memory[UNSENT_LEAST / 8];
static size_t places[1u << 14], place_count;

static void write_memory(struct unsent_region *region, size_t at, const void *data, size_t len)
{
    (void)region;
    memcpy((uint8_t *)memory + at, data, len);
    for (size_t i = 0; i < len && place_count < sizeof places / sizeof *places; i++)
        places[place_count++] = at + i;
}

static void no_room(struct unsent_region *region, size_t size)
{
    (void)region, (void)size;
}

static struct kept_change change_of(uint64_t sequence)
{
    const struct fs_op op = {.code = FS_WRITE, .ino = 7, .value = bytes_from("the data")};
    struct kept_change kept = {.change.sequence = sequence};
    unsent_change_pack(&kept.change, &op, op.value);
    return kept;
}

static void check_change(void *ctx, const struct kept_change *kept, struct bytes data)
{
    (void)ctx;
    unsent_err_unpack(&kept->reason);
    INVARIANT(kept->change.ino == 7 && data.len == 8 && memcmp(data.data, "the data", 8) == 0);
}

static void add_changes(struct unsent_region *region)
{
    struct unsent *journal = unsent_open(region, volume);
    unsent_set_note(journal, NOTE_SESSION, "session", 7);
    for (uint64_t i = 1; i <= 3; i++)
        unsent_add(journal, &(struct unsent_entry){.state = UNSENT_OWED, .kept = change_of(i)},
                   bytes_from("the data"));
    free(journal);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct unsent_region region = {
        .bytes = (uint8_t *)memory, .size = sizeof memory, .write = write_memory, .grow = no_room};
    const struct bytes all = {region.bytes, region.size};
    struct kept_change kept;
    struct fs_op op;
    for (struct bytes rest = {data, size}; kept_change_next(&rest, &kept, &op);)
        INVARIANT(op.value.data + op.value.len <= rest.data && rest.data + rest.len == data + size);
    memset(memory, 0, sizeof memory);
    place_count = 0;
    add_changes(&region);
    for (struct cursor c = cursor_over(data, size); cursor_left(&c) >= 3;) {
        const size_t at = places[get_u16(&c) % place_count];
        ((uint8_t *)memory)[at] ^= get_u8(&c);
    }
    INVARIANT(unsent_each(all, check_change, NULL) <= 3);
    add_changes(&region);
    INVARIANT(unsent_each(all, check_change, NULL) >= 3);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct cursor c = cursor_over(out, FUZZ_INPUT_MAX);
    const struct kept_change kept = change_of(1);
    if (number > 8)
        return 0;
    if (number == 0) {
        put_bytes(&c, &kept, sizeof kept);
        put_bytes(&c, "the data", 8);
    }
    put_u16(&c, (uint16_t)(40 * number));
    put_u8(&c, 1);
    return FUZZ_INPUT_MAX - cursor_left(&c);
}
