/* SPDX-License-Identifier: MIT
 *
 * apart.c: what a machine that was apart sends, and the traces that changes leave. The first byte
 * chooses.
 */
#include "fuzz.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/replica/reconcile/take.h"
#include "core/replica/reconcile/trace.h"

static void look_at(const struct apart_change *change)
{
    const struct apart_contents *contents = change->contents;
    uint64_t end = 0;
    INVARIANT(change->op.name.len <= FS_NAME_MAX && change->op.name2.len <= FS_NAME_MAX);
    for (uint32_t i = 0; contents && i < contents->count; i++) {
        INVARIANT(contents->pieces[i].offset >= end);
        end = contents->pieces[i].offset + contents->pieces[i].bytes.len;
        INVARIANT(end <= contents->size);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct apart_change change;
    struct batch batch;
    struct trace trace;
    if (size == 0)
        return 0;
    struct bytes value = {data + 1, size - 1};
    arena_init(&arena);
    if (data[0] % 3 == 0) {
        if (change_decode(value, &arena, &change) == OK)
            look_at(&change);
    } else if (data[0] % 3 == 1) {
        if (batch_decode(value, &arena, &batch) == OK)
            INVARIANT(batch.node > 0 && batch.count <= BATCH_MOST);
    } else if (trace_decode(value, &trace) == OK) {
        INVARIANT(trace.name.len <= FS_NAME_MAX && trace_is(&trace));
    }
    arena_free(&arena);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const uint32_t groups[] = {7, 8};
    struct apart_piece piece = {4096, bytes_from("text")};
    struct apart_contents contents = {.size = 5000, .whole = true, .count = 1, .pieces = &piece};
    struct apart_change change = {.when = {99, 1},
                                  .subject = 5,
                                  .spare = 9,
                                  .contents = number ? &contents : NULL,
                                  .op = {.code = FS_MKNOD,
                                         .cred = {.groups = groups, .group_count = 2},
                                         .ino = 1,
                                         .new_ino = 5,
                                         .name = bytes_from("notes")}};
    if (number == 1) {
        change.set = 4;
        change.set_dir = 1;
        change.set_name = bytes_from(".git");
    }
    struct arena arena;
    if (number > 3)
        return 0;
    arena_init(&arena);
    struct bytes seed = change_encode(&change, &arena);
    struct sent sent = {.number = 1, .bytes = seed};
    struct batch batch = {.node = 1, .name = bytes_from("alpha"), .count = 1, .changes = &sent};
    batch.tells = number == 3;
    if (number >= 2)
        seed = batch_encode(&batch, &arena);
    out[0] = number >= 2;
    memcpy(out + 1, seed.data, seed.len);
    size_t len = seed.len + 1;
    arena_free(&arena);
    return len;
}
