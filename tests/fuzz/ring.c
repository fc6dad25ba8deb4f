/* SPDX-License-Identifier: MIT
 *
 * ring.c: messages of the ring. What is accepted encodes to the same bytes, and breaks no invariant
 * of a member, as a request or as the reply to each of its requests. Every signature passes here,
 * because a member can sign anything with keys of its own.
 */
#include "core/ring/ring.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "fuzz.h"
#include "sim/signer.h"

#define ROUNDS 12u

static bool accept_all(struct signer *signer, const uint8_t key[SIGN_KEY], struct bytes text,
                       const uint8_t signature[SIGN_SIGNATURE])
{
    (void)signer, (void)key, (void)text, (void)signature;
    return true;
}

static struct ring_record record_of(uint64_t cell)
{
    const struct ring_location location = {
        .number = 1, .expires = 1000, .name = "c", .address_count = 2, .addresses = {"a:1", "b:2"}};
    struct signer *signer = sim_signer_new(1, cell);
    struct ring_record record;
    ring_record_sign(signer, &location, &record);
    free(signer);
    return record;
}

static void note_request(void *ctx, enum ring_task task, const struct ring_record *to,
                         const struct ring_message *request)
{
    (void)to, (void)request;
    ((bool *)ctx)[task] = true;
}

static void feed(const struct ring_message *message, uint64_t silences)
{
    const struct ring_record self = record_of(0), contact = record_of(1);
    struct ring_message reply;
    bool waiting[RING_TASKS] = {false};
    struct ring *ring = ring_new(&self, note_request, waiting, 1);
    ring_introduce(ring, &contact);
    for (uint64_t round = 0; round < ROUNDS; round++) {
        ring_tick(ring, round * 5000, 0);
        ring_answer(ring, message, &reply);
        for (enum ring_task task = 0; task < RING_TASKS; task++, silences >>= 1)
            if (waiting[task]) {
                waiting[task] = false;
                ring_reply(ring, task, (silences & 3) == 3 ? NULL : message);
            }
    }
    ring_free(ring);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct signer *signer = sim_signer_new(1, 0);
    struct signer_ops ops = *signer->ops;
    struct ring_message message;
    uint8_t again[RING_MESSAGE_MAX];
    ops.verify = accept_all;
    signer->ops = &ops;
    if (ring_message_decode(signer, (struct bytes){data, size}, &message) == OK) {
        INVARIANT(ring_message_encode(&message, again).len == size);
        INVARIANT(memcmp(again, data, size) == 0);
        feed(&message, checksum64(data, size, 0));
    }
    free(signer);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct ring_message message;
    if (number >= 2 * RING_REFUSED)
        return 0;
    ring_message_init(&message, number < RING_REFUSED ? (enum ring_kind)(number + 1) : RING_OK);
    message.record = record_of(number % 3);
    for (; message.successor_count < number % RING_REFUSED; message.successor_count++)
        message.successors[message.successor_count] = record_of(message.successor_count);
    for (; message.closer_count < number % 4; message.closer_count++)
        message.closer[message.closer_count] = record_of(20 + message.closer_count);
    return ring_message_encode(&message, out).len;
}
