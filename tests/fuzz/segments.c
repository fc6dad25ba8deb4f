/* SPDX-License-Identifier: MIT
 *
 * segments.c: a stream with segments of a second one, and acknowledgements (io/tls/frames.h). Read
 * at once, or in small pieces and in place, it gives the same messages and counts.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"
#include "io/tls/frames.h"

#define OPTIONS 3u

struct outcome {
    uint64_t sum, received, acknowledged;
    enum err err;
};

static bool each(void *ctx, struct bytes message)
{
    struct outcome *outcome = ctx;
    outcome->sum = checksum64(message.data, message.len, outcome->sum + 1);
    return true;
}

static struct outcome read_stream(const uint8_t *data, size_t size, bool in_pieces)
{
    struct outcome outcome = {0};
    struct frames bulk = {.longest = data[0] * 64u + 1, .trusted = data[1] & 1};
    struct frames frames = bulk;
    size_t step = data[2] % 64 + 1u;
    frames.bulk = &bulk;
    for (size_t at = OPTIONS; !outcome.err && at < size; step = step * 7 % 61 + 1) {
        size_t room = 0, n = in_pieces && step < size - at ? step : size - at;
        uint8_t *place = in_pieces && (data[1] & 2) ? frames_place(&frames, &room) : NULL;
        if (place && n > room)
            n = room;
        uint8_t *copy = allocated(malloc(n)); /* so that a sanitizer sees the very end */
        memcpy(place ? place : copy, data + at, n);
        outcome.err = frames_add(&frames, (struct bytes){place ? place : copy, n}, each, &outcome);
        free(copy);
        at += n;
        INVARIANT(frames_held(&frames) <= 2 * (size_t)frames.longest);
    }
    outcome.received = frames.received;
    outcome.acknowledged = frames.acknowledged;
    frames_free(&frames);
    INVARIANT(frames_held(&frames) == 0);
    return outcome;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < OPTIONS)
        return 0;
    struct outcome whole = read_stream(data, size, false), cut = read_stream(data, size, true);
    INVARIANT(whole.err == cut.err && whole.sum == cut.sum);
    INVARIANT(whole.acknowledged == cut.acknowledged);
    INVARIANT(whole.err || (whole.received == cut.received && whole.received < size));
    return 0;
}

/* Two messages of the bulk stream, in segments, each with a message and an acknowledgement behind
 * it. */
size_t fuzz_seed(unsigned number, uint8_t *out)
{
    uint8_t inner[2 * FRAMES_HEAD + 300] = {0};
    struct cursor c = cursor_over(out, FUZZ_INPUT_MAX);
    size_t step = 3 + number * 17;
    if (number >= 16)
        return 0;
    frames_put_head(inner, 200);
    frames_put_head(inner + FRAMES_HEAD + 200, 100);
    put_u8(&c, 255);
    put_u8(&c, (uint8_t)number);
    put_u8(&c, (uint8_t)(number * 5));
    for (size_t at = 0; at < sizeof inner; at += step) {
        size_t n = step < sizeof inner - at ? step : sizeof inner - at;
        put_u32_be(&c, FRAMES_SEGMENT | (uint32_t)n);
        for (size_t i = 0; i < n; i++)
            put_u8(&c, inner[at + i]);
        put_u32_be(&c, 1);
        put_u8(&c, (uint8_t)at);
        put_u32_be(&c, FRAMES_ACK | (uint32_t)at);
    }
    return FUZZ_INPUT_MAX - cursor_left(&c);
}
