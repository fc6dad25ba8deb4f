/* SPDX-License-Identifier: MIT
 *
 * lazy.c: what replicas tell each other where each answers alone. The first byte chooses.
 */
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/snapshots.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/omitted.h"
#include "core/replica/gossip/optimistic/bundle.h"
#include "core/wire/notices.h"

static void check_past(const struct past *past)
{
    for (uint32_t i = 0; i < past->count; i++) {
        INVARIANT(past_has(past, past->last[i]));
        INVARIANT(i == 0 || past->last[i - 1].node < past->last[i].node);
    }
}

static bool is_in_order(const uint64_t *names, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++)
        if (names[i - 1] >= names[i])
            return false;
    return true;
}

/* A transaction, as another replica tells it; and what it is judged by. */
static void try_bundle(struct bytes value, struct arena *arena)
{
    const struct fs_volume volume = {.salt = 1};
    const struct update update = {.id = {10, 1}, .change = value};
    struct bundle bundle;
    enum err err = bundle_decode(value, arena, &bundle);
    struct deed *deed = deed_of(&update, &volume);
    INVARIANT(!deed || is_in_order(deed->writes, deed->write_count));
    INVARIANT(err != OK || (deed && deed->transaction));
    if (err == OK) {
        struct bytes again = bundle_encode(&bundle, arena);
        INVARIANT(again.len == value.len && memcmp(again.data, value.data, value.len) == 0);
        judge(&deed, 1);
    }
    free(deed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct updates updates;
    struct update update;
    struct have have;
    struct council_message said;
    struct council_seat seat;
    if (size == 0)
        return 0;
    struct bytes value = {data + 1, size - 1};
    arena_init(&arena);
    if (data[0] % 6 == 5) {
        try_bundle(value, &arena);
    } else if (data[0] % 6 == 3) {
        if (council_decode(value, &arena, &said) == OK)
            check_past(&said.made);
    } else if (data[0] % 6 == 4) {
        if (council_seat_decode(value, &seat) == OK)
            INVARIANT(seat.value.len <= COUNCIL_VALUE_MAX);
    } else if (data[0] % 6 == 0) {
        if (updates_unpack(value, &arena, &updates) == OK)
            INVARIANT(updates.count <= UPDATES_MOST);
    } else if (data[0] % 6 == 1) {
        if (update_unpack(value, &arena, &update) == OK) {
            check_past(&update.past);
            INVARIANT(!past_has(&update.past, update.id));
        }
    } else if (have_decode(value, &arena, &have) == OK) {
        check_past(&have.past);
        check_past(&have.retention.omitted);
        check_past(&have.retention.unbased);
        INVARIANT(have.discarded.count <= DISCARDED_MAX);
        INVARIANT(have.count <= GROUP_MAX && have.retention.absent.count <= GROUP_MAX);
    }
    struct omitted *omitted = ARENA_NEW(&arena, struct omitted);
    if (omitted_decode(value, &arena, omitted) == OK)
        check_past(&omitted->clock);
    const struct fs_op notice = {
        .code = FS_UNLINK, .ino = FS_TOLD_INO, .flags = UINT32_MAX, .value = value};
    struct kept_notice kept;
    struct unmade_notice unmade;
    struct reroute_notice reroute;
    struct copy_notice copied;
    if (copy_notice_decode(&notice, &copied))
        INVARIANT(copied.copy != 0 && copied.clock.len <= COPY_CLOCK_MAX);
    if (reroute_notice_decode(&notice, &reroute))
        INVARIANT(reroute.from != 0);
    if (unmade_notice_decode(&notice, &unmade))
        INVARIANT(unmade.name.len <= FS_NAME_MAX);
    if (kept_notice_decode(&notice, &kept))
        INVARIANT(kept.name.len <= FS_NAME_MAX);
    arena_free(&arena);
    return 0;
}

static struct bytes encode_transaction(struct arena *arena)
{
    static const uint64_t reads[] = {3, 5};
    static const struct stamp undone[] = {{4, 1}, {6, 1}};
    const struct apart_change made = {
        .when = {9, 1}, .op = {.code = FS_MKDIR, .ino = 1, .name = bytes_from("a"), .new_ino = 7}};
    const struct apart_change moved = {.when = {9, 1},
                                       .op = {.code = FS_RENAME,
                                              .ino = 1,
                                              .name = bytes_from("a"),
                                              .ino2 = 1,
                                              .name2 = bytes_from("b")}};
    const struct bytes changes[] = {change_encode(&made, arena), change_encode(&moved, arena)};
    const struct bundle bundle = {.when = {9, 1},
                                  .read_count = 2,
                                  .undone_count = 2,
                                  .count = 2,
                                  .reads = reads,
                                  .undone = undone,
                                  .changes = changes};
    return bundle_encode(&bundle, arena);
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct stamp last[] = {{7, 1}, {9, 3}};
    struct past past = {.floor = 2, .count = 2, .last = last};
    struct update update = {.id = {10, 1},
                            .past = past,
                            .call = {1, 2, 3},
                            .reply = bytes_from("reply"),
                            .change = bytes_from("change")};
    struct have have = {.asks = true, .whole = true, .time = 10, .past = past, .count = 1};
    struct arena arena;
    struct bytes bytes;
    const struct council_message said = {.says = COUNCIL_SITS, .ballot = {9, 1}, .made = past};
    const struct council_seat seat = {.node = 1, .promised = {9, 1}, .value = bytes_from("update")};
    if (number > 5)
        return 0;
    arena_init(&arena);
    bytes = update_pack(&update, &arena);
    if (number == 0)
        bytes = updates_pack(&(struct updates){.count = 1, .list = &bytes}, &arena);
    if (number == 2)
        bytes = have_encode(&have, &arena);
    if (number == 3)
        bytes = council_encode(&said, &arena);
    if (number == 4)
        bytes = council_seat_encode(&seat, &arena);
    if (number == 5)
        bytes = encode_transaction(&arena);
    out[0] = (uint8_t)number;
    memcpy(out + 1, bytes.data, bytes.len);
    size_t size = 1 + bytes.len;
    arena_free(&arena);
    return size;
}
