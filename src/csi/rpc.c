/* SPDX-License-Identifier: MIT
 *
 * rpc.c: see rpc.h.
 */
#include "csi/rpc.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/base/assert.h"
#include "io/control/refusal.h"
#include "io/json.h"

#define TEXT_MAX 8192u

bool rpc_begin(struct rpc *call, const struct method *method, struct bytes message)
{
    arena_init(&call->arena);
    ProtobufCAllocator allocator = arena_allocator(&call->arena);
    call->method = method;
    call->kept = allocated(json_array());
    call->request =
        protobuf_c_message_unpack(method->request, &allocator, message.len, message.data);
    return call->request || rpc_fail(call, GRPC_INTERNAL, "the request cannot be decoded");
}

void rpc_end(struct rpc *call)
{
    json_decref(call->kept);
    text_free(&call->answer);
    arena_free(&call->arena);
}

bool rpc_reply(struct rpc *call, const ProtobufCMessage *message)
{
    INVARIANT(call->status == GRPC_OK && call->answer.len == 0);
    uint8_t *packed = arena_alloc(&call->arena, protobuf_c_message_get_packed_size(message) + 1);
    text_add_bytes(&call->answer, packed, protobuf_c_message_pack(message, packed));
    return true;
}

bool rpc_reply_features(struct rpc *call, const int32_t *numbers)
{
    Csi__Features all = CSI__FEATURES__INIT;
    while (numbers[all.n_features])
        all.n_features++;
    all.features = ARENA_ARRAY(&call->arena, Csi__Feature *, all.n_features);
    for (size_t i = 0; i < all.n_features; i++) {
        Csi__Feature *feature = all.features[i] = ARENA_NEW(&call->arena, Csi__Feature);
        csi__feature__init(feature);
        feature->service = ARENA_NEW(&call->arena, Csi__Number);
        csi__number__init(feature->service);
        feature->service->value = numbers[i];
    }
    return rpc_reply(call, &all.base);
}

bool rpc_fail(struct rpc *call, enum grpc_status status, const char *format, ...)
{
    char sentence[TEXT_MAX];
    va_list arguments;
    INVARIANT(status != GRPC_OK);
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    call->status = status;
    text_clear(&call->answer);
    text_add(&call->answer, "%s", sentence);
    return false;
}

bool rpc_forgive(struct rpc *call, enum grpc_status status)
{
    if (call->status != status)
        return false;
    call->status = GRPC_OK;
    text_clear(&call->answer);
    return true;
}

enum grpc_status rpc_status_of(enum err err)
{
    switch (err) {
    case ERR_NO_VOLUME:
    case ERR_NOENT:
    case ERR_SNAPSHOT_GONE:
        return GRPC_NOT_FOUND;
    case ERR_EXIST:
        return GRPC_ALREADY_EXISTS;
    case ERR_CONTRACT:
    case ERR_USAGE:
        return GRPC_INVALID_ARGUMENT;
    case ERR_PERM:
    case ERR_ACCES:
    case ERR_CERTIFICATE:
        return GRPC_PERMISSION_DENIED;
    case ERR_LIMIT:
    case ERR_NOSPC:
        return GRPC_RESOURCE_EXHAUSTED;
    case ERR_NOTSUP:
    case ERR_ELSEWHERE:
    case ERR_MOUNT:
        return GRPC_FAILED_PRECONDITION;
    case ERR_CONFLICT:
        return GRPC_ABORTED;
    case ERR_TIMEOUT:
    case ERR_UNREACHABLE:
    case ERR_REGISTRY:
    case ERR_NO_VIEW:
    case ERR_BUSY:
    case ERR_AGAIN:
    case ERR_UNSURE:
    case ERR_SESSION:
        return GRPC_UNAVAILABLE;
    default:
        return GRPC_INTERNAL;
    }
}

json_t *rpc_accept(struct rpc *call, json_t *answer)
{
    const enum err err = refusal_code(answer);
    const char *sentence = json_get_string(answer, "error");
    call->refusal = err;
    if (answer)
        json_array_append_new(call->kept, answer);
    if (err == OK)
        return answer;
    rpc_fail(call, rpc_status_of(err), "%s", sentence ? sentence : err_text(err));
    return NULL;
}

char *rpc_text(struct rpc *call, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return arena_copy(&call->arena, text, strlen(text));
}

bool rpc_lock(struct rpc *call, const char *name)
{
    INVARIANT(call->lock_count < RPC_LOCKS);
    call->locks[call->lock_count++] = (struct rpc_lock){.name = name};
    return true;
}

bool rpc_lock_shared(struct rpc *call, const char *name)
{
    rpc_lock(call, name);
    call->locks[call->lock_count - 1].shared = true;
    return true;
}

bool rpc_needs(struct rpc *call, bool present, const char *field)
{
    return present || rpc_fail(call, GRPC_INVALID_ARGUMENT, "the request lacks %s", field);
}

bool rpc_handle(struct rpc *call, const char *id)
{
    return rpc_needs(call, id[0], "volume_id") &&
           (handle_parse(id, &call->handle) ||
            rpc_fail(call, GRPC_NOT_FOUND,
                     "'%.200s' is not the ID of a volume: write NAME, or NAME/DIRECTORY", id));
}
