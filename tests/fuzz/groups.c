/* SPDX-License-Identifier: MIT
 *
 * groups.c: the packets, records and event streams of process groups. What is accepted is encoded
 * to the same bytes again.
 */
#include "core/base/assert.h"
#include "core/multicast/groups/frame.h"
#include "core/multicast/groups/packet.h"
#include "fuzz.h"

static void packet(struct bytes bytes)
{
    struct group_packet decoded;
    uint8_t head[GROUP_PACKET_HEAD_MAX];
    if (!group_packet_decode(bytes, &decoded))
        return;
    size_t len = group_packet_encode(&decoded, head);
    INVARIANT(len + decoded.bytes.len == bytes.len && memcmp(head, bytes.data, len) == 0);
}

static void record(struct bytes bytes)
{
    struct group_record decoded;
    uint8_t again[GROUP_RECORD_MAX];
    if (!group_record_decode(bytes, &decoded))
        return;
    size_t len = group_record_encode(&decoded, again);
    INVARIANT(len == bytes.len && memcmp(again, bytes.data, len) == 0);
}

static void events(struct bytes bytes)
{
    struct bytes rest = bytes, frame;
    struct byte_queue again = {0};
    struct group_view view = {0};
    struct group_event event;
    while (group_frame_next(&rest, GROUP_EVENT_MAX, &frame) == GROUP_FRAME_WHOLE &&
           group_event_decode(frame, &event, &view)) {
        INVARIANT(event.kind != GROUP_MESSAGE || event.sender < view.count);
        group_event_put(&again, &event, &view);
        INVARIANT(again.len == bytes.len - rest.len);
    }
    INVARIANT(memcmp(byte_queue_from(&again, 0).data, bytes.data, again.len) == 0);
    byte_queue_free(&again);
}

/* The first byte chooses. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const decoders[])(struct bytes bytes) = {packet, record, events};
    if (size)
        decoders[data[0] % 3]((struct bytes){data + 1, size - 1});
    return 0;
}

static size_t seed_events(uint8_t *out)
{
    static const struct group_view view = {3, 2, {{7, "a"}, {9, "b#2"}}};
    const struct group_event all[] = {
        {.kind = GROUP_JOINED, .joined = {CAST_AGREED, true, 7, 3}},
        {.kind = GROUP_VIEW},
        {.kind = GROUP_MESSAGE, .sender = 1, .number = 1, .bytes = bytes_from("hello")},
        {.kind = GROUP_END, .end = GROUP_TOO_SLOW, .bytes = bytes_from("too slow")}};
    struct byte_queue queue = {0};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        group_event_put(&queue, &all[i], &view);
    size_t len = bytes_copy(&out, byte_queue_from(&queue, 0)).len;
    byte_queue_free(&queue);
    return len;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const struct group_record founded = {
        7, CAST_CAUSAL, {.number = 1, .count = 2, .members = {{256, 7}, {513, 9}}}};
    out[0] = number == 0 ? 2 : number == PACKET_KINDS;
    if (number == 0)
        return 1 + seed_events(out + 1);
    if (number >= PACKET_KINDS)
        return number == PACKET_KINDS ? 1 + group_record_encode(&founded, out + 1) : 0;
    const struct group_packet sample = {
        .kind = (enum group_packet_kind)number, .from = {256, 7}, .to = {513, 9}, .view = 2};
    return 1 + group_packet_encode(&sample, out + 1);
}
