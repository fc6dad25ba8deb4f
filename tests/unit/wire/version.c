/* SPDX-License-Identifier: MIT
 *
 * version.c: built with -DWIRE_VERSION=6u -DCODEC=codec_6 and so on, each in a library that shows
 * nothing but its struct codec.
 */
#include "version.h"

#include "core/wire/private.h"
#include "samples.h"

static bool encode_sample(unsigned number, struct arena *arena, struct bytes *out)
{
    struct message message;
    if (!sample(number, &message) || !wire_kind_of(message.kind))
        return false;
    *out = sample_bytes(&message, arena);
    return true;
}

/* The field that the next version has more; 0: it is not there. */
static uint32_t newest(struct bytes bytes)
{
    uint32_t found = 0;
#if WIRE_VERSION > WIRE_CURRENT
    struct cursor c = cursor_over(bytes.data, bytes.len);
    get_bytes(&c, WIRE_PREFIX - 4);
    uint32_t len = get_u32(&c);
    Pactfs__Wire__Message *head =
        pactfs__wire__message__unpack(NULL, len, bytes.data + WIRE_PREFIX);
    for (unsigned i = 0; head && i < head->base.n_unknown_fields; i++)
        if (head->base.unknown_fields[i].tag == WIRE_NEWEST)
            found = head->base.unknown_fields[i].data[0];
    if (head)
        pactfs__wire__message__free_unpacked(head, NULL);
#else
    (void)bytes;
#endif
    return found;
}

static struct codec_view decode_sample(unsigned number, struct bytes bytes, struct arena *arena)
{
    struct message expected, message;
    struct codec_view view = {.err = wire_decode(bytes, arena, &message)};
    view.version = message.version;
    view.kind = message.kind;
    view.newest = newest(bytes);
    view.same = view.err == OK && sample(number, &expected) && sample_equal(&expected, &message);
    return view;
}

static struct bytes greet(struct arena *arena)
{
    struct message greeting = {.kind = MESSAGE_GREETING, .greeting.common_version = 5};
    return wire_kind_of(MESSAGE_GREETING) ? wire_encode(&greeting, arena) : (struct bytes){0};
}

__attribute__((visibility("default")))
const struct codec CODEC = {WIRE_VERSION, encode_sample, decode_sample, greet};
