/* SPDX-License-Identifier: MIT
 *
 * poll.c: who votes, as the log of a replica says it; and what a replica has noted to answer reads
 * alone. What is accepted can be counted with, and comes back the same.
 */
#include "core/replica/primary_backup/quorum/voting.h"

#include <string.h>

#include "fuzz.h"

static void note(struct bytes bytes)
{
    struct stamp committed;
    struct view view;
    if (reader_decode(bytes, &committed, &view))
        INVARIANT(view_sound(&view));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct poll poll, again;
    uint8_t bytes[POLL_BYTES] = {0};
    note((struct bytes){data, size});
    if (poll_decode((struct bytes){data, size}, &poll) != OK)
        return 0;
    INVARIANT(poll.view && seats_sound(&poll.seats));
    INVARIANT(poll.before.count == 0 || seats_sound(&poll.before));
    INVARIANT(seats_elect(&poll.seats) <= seats_votes(&poll.seats));
    INVARIANT(poll_decode(poll_encode(&poll, bytes), &again) == OK);
    INVARIANT(again.view == poll.view && again.primary == poll.primary);
    INVARIANT(memcmp(&again.seats, &poll.seats, sizeof poll.seats) == 0);
    INVARIANT(memcmp(&again.before, &poll.before, sizeof poll.before) == 0);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const struct poll polls[] = {
        {.view = 1, .primary = 1, .seats = {1, {{1, 1, false, 7}}, 1, 1}},
        {.view = 3,
         .primary = 2,
         .seats = {3, {{1, 1, false, 7}, {2, 2, false, 8}, {4, 1, true, 9}}, 3, 2},
         .before = {2, {{1, 1, false, 7}, {2, 1, false, 8}}, 2, 1}},
    };
    uint8_t bytes[POLL_BYTES] = {0};
    if (number >= sizeof polls / sizeof *polls)
        return 0;
    struct bytes seed = poll_encode(&polls[number], bytes);
    memcpy(out, seed.data, seed.len);
    return seed.len;
}
