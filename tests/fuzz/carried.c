/* SPDX-License-Identifier: MIT
 *
 * carried.c: what one replica tells another that a transaction has done.
 */
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/txn/carried.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct workspace ws;
    struct carried what;
    ws_init(&ws);
    if (carried_unpack((struct bytes){data, size}, &ws, &what) == OK) {
        ws_check(&ws);
        struct bytes again = carried_pack(&what, &ws);
        free((void *)(uintptr_t)again.data);
    }
    free(what.made);
    ws_free(&ws);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const uint8_t text[PAGE_BYTES + 1] = "text";
    struct object_version version = {.stamp = {5, 1}, .present = true, .value = {text, 9}};
    struct ws_need range = {
        .type = WS_NEED_SCAN, .key = {OBJECT_DIRENT, 1, 0}, .from = 5, .to = 900, .limit = 2};
    struct ws_found found = {{OBJECT_DIRENT, 1, 6}, version};
    const struct object_key inode = {OBJECT_INODE, 7, 0};
    uint64_t made[] = {90, 91};
    struct carried what = {.numbers = 3, .made = made, .made_count = 2};
    struct workspace ws;
    if (number > 0)
        return 0;
    ws_init(&ws);
    ws_supply(&ws, inode, &version);
    ws_supply_scan(&ws, &range, &found, 1, false);
    enum err err = ws_get(&ws, inode, &version);
    INVARIANT(err == OK);
    ws_put(&ws, inode, (struct bytes){text, 20});
    ws_write_pages(&ws, (struct object_key){OBJECT_BLOCK, 7, 3}, 30,
                   (struct bytes){text, sizeof text}, NULL);
    struct bytes seed = carried_pack(&what, &ws);
    memcpy(out, seed.data, seed.len);
    size_t len = seed.len;
    free((void *)(uintptr_t)seed.data);
    ws_free(&ws);
    return len;
}
