/* SPDX-License-Identifier: MIT
 *
 * saved_registry.c: a node's copy of the registry. Inputs get a valid checksum, so that they reach
 * the decoder.
 */
#include "node/saved_registry.h"

#include "core/base/assert.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct saved_registry saved;
    arena_init(&arena);
    uint8_t *file = arena_alloc(&arena, size + 8), *end = file;
    const struct bytes whole = {file, size + 8};
    bytes_copy(&end, (struct bytes){data, size});
    struct cursor checksum = cursor_over(end, 8);
    put_u64(&checksum, checksum64(file, size, 0));
    if (saved_registry_decode(whole, &arena, &saved) == OK) {
        struct bytes again = saved_registry_encode(&saved, &arena);
        INVARIANT(again.len == whole.len && memcmp(again.data, file, again.len) == 0);
        for (size_t i = 0; i < saved.count; i++)
            INVARIANT(saved_registry_get(&saved, saved.items[i].key) == &saved.items[i]);
        file[size / 2] ^= 1;
        INVARIANT(saved_registry_decode(whole, &arena, &saved) == ERR_DECODE);
    }
    arena_free(&arena);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct registry_item items[] = {{"cell", bytes_from("lab"), 1},
                                    {"node/1", bytes_from(""), 2},
                                    {"revoked/7", bytes_from("revoked"), 9}};
    struct saved_registry saved = {.revision = 9, .items = items, .count = number};
    struct arena arena;
    if (number > 3)
        return 0;
    arena_init(&arena);
    struct bytes file = saved_registry_encode(&saved, &arena);
    INVARIANT(saved_registry_decode(file, &arena, &saved) == OK && saved.count == number);
    memcpy(out, file.data, file.len - 8);
    arena_free(&arena);
    return file.len - 8;
}
