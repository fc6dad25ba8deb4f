/* SPDX-License-Identifier: MIT
 *
 * staged.c: the heads and the changes of prepared transactions.
 */
#include "fuzz.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/txn/staged.h"

/* What the file service relies on. */
static void look_at(void *ctx, const struct write *write)
{
    uint64_t *sum = ctx;
    INVARIANT(write->key.kind > OBJECT_NONE && write->key.kind < OBJECT_SESSION);
    INVARIANT(write->first_page + write->pages <= BLOCK_PAGES || write->action == WRITE_PUT ||
              write->action == WRITE_DELETE);
    for (size_t i = 0; i < write->value.len; i++)
        *sum += write->value.data[i];
}

/* The first byte chooses. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct staged staged;
    uint64_t sum = 0;
    if (size == 0)
        return 0;
    struct bytes value = {data + 1, size - 1};
    if (data[0] & 1)
        staged_unpack(value, look_at, &sum);
    else if (staged_decode(value, &staged) == OK)
        INVARIANT(staged.count <= PARTICIPANTS_MAX && staged.applied <= staged.groups &&
                  staged.state < PARTICIPANT_STATES);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const uint8_t text[PAGE_BYTES + 1] = "text";
    static struct write writes[] = {
        {.action = WRITE_PUT, .key = {OBJECT_INODE, 7, 0}, .value = {text, 50}},
        {.action = WRITE_DELETE, .key = {OBJECT_DIRENT, 7, 99}},
        {.action = WRITE_PAGES,
         .key = {OBJECT_BLOCK, 7, 3},
         .value = {text, sizeof text},
         .first_page = 30,
         .pages = 2},
        {.action = WRITE_PUNCH, .key = {OBJECT_BLOCK, 7, 4}, .pages = 32},
    };
    struct write_set all = {writes, sizeof writes / sizeof *writes};
    struct staged staged = {.state = PARTICIPANT_PREPARED, .count = 2, .self = 1, .groups = 4};
    struct arena arena;
    uint32_t at = 0;
    if (number > 1)
        return 0;
    arena_init(&arena);
    struct bytes seed =
        number ? staged_pack(&all, &at, 1u << 20, &arena) : staged_encode(&staged, &arena);
    out[0] = (uint8_t)number;
    memcpy(out + 1, seed.data, seed.len);
    size_t len = seed.len + 1;
    arena_free(&arena);
    return len;
}
