/* SPDX-License-Identifier: MIT
 *
 * cast.c: what members of a group say to each other, and their views. What is accepted comes back
 * the same.
 */
#include "core/multicast/cast_private.h"

#include <string.h>

#include "fuzz.h"

static void speech(struct bytes bytes)
{
    struct speech m;
    uint8_t head[SPEECH_HEAD_MAX];
    if (!speech_decode(bytes, &m))
        return;
    size_t len = speech_encode(&m, head);
    INVARIANT(len + m.bytes.len == bytes.len && memcmp(head, bytes.data, len) == 0); /* CW1 */
}

static void view(struct bytes bytes)
{
    struct cast_view out, again;
    uint8_t text[CAST_VIEW_MAX];
    if (!cast_view_decode(bytes, &out))
        return;
    size_t len = cast_view_encode(&out, text);
    INVARIANT(cast_view_decode((struct bytes){text, len}, &again));
    INVARIANT(memcmp(&out, &again, sizeof out) == 0);
}

static const struct cast_view two = {
    .number = 1, .count = 2, .members = {{1, 1}, {2, 5}}, .speaker = 0};

/* The first byte chooses. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes rest = {data + 1, size - 1};
    if (size == 0)
        return 0;
    if (data[0] % 2)
        view(rest);
    else
        speech(rest);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const struct speech speeches[] = {
        {.kind = SPEECH_SAY, .stream = 1, .at = 1, .said = {.origin = 1, .number = 1}},
        {.kind = SPEECH_SAY, .stream = 1, .at = 2, .said = {.verdict = true, .about = 1}},
        {.kind = SPEECH_SAY, .count = 2, .stream = 1, .at = 1, .said = {.origin = 1, .number = 1}},
        {.kind = SPEECH_HAVE, .count = 2, .have = {1, 1}, .done = {1, 1}, .settled = true},
        {.kind = SPEECH_GIVE, .at = 1},
        {.kind = SPEECH_RANK, .at = 1, .sure = 4},
        {.kind = SPEECH_SHUT, .attempt = 3},
        {.kind = SPEECH_STATE, .count = 2, .have = {1, 0}, .attempt = 1},
        {.kind = SPEECH_WANT, .stream = 0, .at = 1},
        {.kind = SPEECH_CUT, .count = 2, .have = {1, 0}, .attempt = 1},
        {.kind = SPEECH_FULL, .attempt = 1},
        {.kind = SPEECH_JOIN},
        {.kind = SPEECH_BYE},
    };
    unsigned count = sizeof speeches / sizeof *speeches;
    if (number > count)
        return 0;
    out[0] = number == count;
    if (number == count)
        return 1 + cast_view_encode(&two, out + 1);
    struct speech m = speeches[number];
    m.view = 1;
    m.life = 5;
    return 1 + speech_encode(&m, out + 1);
}
