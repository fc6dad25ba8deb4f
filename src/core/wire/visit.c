/* SPDX-License-Identifier: MIT
 *
 * visit.c: what passes between a client and replicas that remember nothing of it.
 */
#include <string.h>

#include "core/wire/private.h"

static const uint8_t no_seal[ENV_SEAL];

static ProtobufCBinaryData pack_seal(const uint8_t seal[ENV_SEAL])
{
    bool none = memcmp(seal, no_seal, ENV_SEAL) == 0;
    return wire_binary((struct bytes){seal, none ? 0 : ENV_SEAL});
}

static bool unpack_seal(ProtobufCBinaryData binary, uint8_t seal[ENV_SEAL])
{
    if (binary.len == ENV_SEAL)
        memcpy(seal, binary.data, ENV_SEAL);
    return binary.len == ENV_SEAL || binary.len == 0;
}

Pactfs__Wire__Visit *wire_pack_visit(const struct message_visit *visit, struct arena *arena)
{
    if (!visit->noted && !visit->fence && !visit->asker && !visit->moves &&
        memcmp(visit->seal, no_seal, ENV_SEAL) == 0)
        return NULL;
    Pactfs__Wire__Visit *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__visit__init(out);
    out->seal = pack_seal(visit->seal);
    out->noted = visit->noted;
    out->fence = visit->fence;
    out->asker = visit->asker;
    out->moves = visit->moves;
    return out;
}

bool wire_unpack_visit(const Pactfs__Wire__Visit *visit, struct message_visit *out)
{
    if (!visit)
        return true;
    out->noted = visit->noted;
    out->fence = visit->fence;
    out->asker = visit->asker;
    out->moves = visit->moves;
    return unpack_seal(visit->seal, out->seal);
}

Pactfs__Wire__Handle *wire_pack_handle(const struct fs_handle *handle, struct arena *arena)
{
    if (!handle->rights)
        return NULL;
    Pactfs__Wire__Handle *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__handle__init(out);
    out->rights = handle->rights;
    out->seal = pack_seal(handle->seal);
    return out;
}

bool wire_unpack_handle(const Pactfs__Wire__Handle *handle, struct fs_handle *out)
{
    *out = (struct fs_handle){0};
    if (!handle || !handle->rights)
        return true;
    out->rights = handle->rights;
    return unpack_seal(handle->seal, out->seal);
}
