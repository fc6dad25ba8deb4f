/* SPDX-License-Identifier: MIT
 *
 * grpc.c: what a client sends to the CSI driver: HTTP/2, gRPC, protobuf, and the fields in it. The
 * first byte says in which pieces the rest arrives.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "csi/capability.h"
#include "csi/paging.h"
#include "csi/parameters.h"
#include "fuzz.h"

#define PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
#define UUID    "00112233445566778899aabbccddeeff"
#define LATE    8u

enum { DATA = 0, HEADERS = 1, RESET = 3, SETTINGS = 4, END_STREAM = 1, END_HEADERS = 4 };

static bool create(struct rpc *call)
{
    const Csi__CreateVolume *request = call->request;
    struct contract contract;
    char name[RECORD_NAME_MAX];
    uint64_t bytes;
    struct fs_op root;
    const char *claim;
    if (!parameters_check_name(call, request->name.len) ||
        !capabilities_check(call, request->capabilities, request->n_capabilities) ||
        !parameters_contract(call, request->parameters, request->n_parameters, &contract) ||
        !parameters_root(call, request->parameters, request->n_parameters, &root) ||
        !parameters_metadata(call, request, "pvc/name", &claim) ||
        !capacity_choose(call, request->capacity, &bytes))
        return false;
    INVARIANT(capacity_allows(request->capacity, bytes) && contracts_match(&contract, &contract));
    handle_derive_name((struct bytes){request->name.data, request->name.len}, name);
    return rpc_reply(call, &request->base);
}

static bool list(struct rpc *call)
{
    const Csi__List *request = call->request;
    struct snapshot_id snapshot;
    if (snapshot_id_parse(request->snapshot_id, &snapshot))
        INVARIANT(strlen(snapshot.uuid) == 32 && snapshot.name[0]);
    if (!paging_admit(call) || !rpc_handle(call, request->volume_id))
        return false;
    INVARIANT(!strstr(call->handle.directory, "/../") && call->handle.directory[0] != '/');
    return true;
}

static const struct method methods[] = {{"/create", &csi__create_volume__descriptor, .run = create},
                                        {"/list", &csi__list__descriptor, .run = list}};

struct server {
    struct grpc *grpc;
    int32_t late[LATE]; /* streams that are answered after all input, as a worker's are */
    unsigned late_count, successes;
};

static void called(void *ctx, int32_t stream, const char *path, struct bytes message)
{
    struct server *server = ctx;
    struct rpc call = {0};
    INVARIANT(message.len <= GRPC_MESSAGE_MAX && grpc_awaits(server->grpc, stream));
    const struct method *method = &methods[strcmp(path, methods[0].path) != 0];
    const bool done = rpc_begin(&call, method, message) && method->run(&call);
    INVARIANT(done == (call.status == GRPC_OK));
    server->successes += done;
    if (stream % 4 == 3 && server->late_count < LATE)
        server->late[server->late_count++] = stream;
    else
        grpc_answer(server->grpc, stream, call.status,
                    (struct bytes){(const uint8_t *)call.answer.data, call.answer.len});
    rpc_end(&call);
}

static void drain(struct grpc *grpc)
{
    while (grpc_output(grpc).len)
        ;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t seed[FUZZ_INPUT_MAX];
    struct server server = {.grpc = grpc_new(called, &server)};
    const size_t piece = size ? 1 + (size_t)data[0] * data[0] : 1;
    bool open = grpc_receive(server.grpc, bytes_from(PREFACE));
    for (size_t at = 1; open && at < size; at += piece) {
        open = grpc_receive(server.grpc,
                            (struct bytes){data + at, size - at < piece ? size - at : piece});
        drain(server.grpc);
    }
    for (unsigned i = 0; i < server.late_count; i++) {
        grpc_answer(server.grpc, server.late[i], GRPC_OK, (struct bytes){data, size});
        INVARIANT(!grpc_awaits(server.grpc, server.late[i]));
    }
    drain(server.grpc);
    if (size == fuzz_seed(0, seed) && memcmp(data, seed, size) == 0)
        INVARIANT(server.successes == 2 && !grpc_is_over(server.grpc));
    grpc_free(server.grpc);
    return 0;
}

/* --- seeds: all lengths are below 128 --- */

static uint8_t *frame(uint8_t *out, uint8_t type, uint8_t flags, uint8_t stream, struct bytes body)
{
    const uint8_t head[] = {0, 0, (uint8_t)body.len, type, flags, 0, 0, 0, stream};
    return mempcpy(mempcpy(out, head, sizeof head), body.data, body.len);
}

static uint8_t *request(uint8_t *out, uint8_t stream, const char *path, const char *message)
{
    static const char start[] = "\x83\x86\x5f\x10"
                                "application/grpc\x44";
    uint8_t headers[64], data[128] = {[4] = (uint8_t)strlen(message)};
    uint8_t *end = mempcpy(headers, start, strlen(start));
    *end++ = (uint8_t)strlen(path);
    end = mempcpy(end, path, strlen(path));
    memcpy(data + 5, message, data[4]);
    out =
        frame(out, HEADERS, END_HEADERS, stream, (struct bytes){headers, (size_t)(end - headers)});
    return frame(out, DATA, END_STREAM, stream, (struct bytes){data, 5u + data[4]});
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char creation[] = "\012\003pvc\022\005\010\200\200\200\100"
                                   "\032\025\022\017\022\015ro,cache=100M\032\002\010\005"
                                   "\042\015\012\010replicas\022\0012"
                                   "\042\020\012\006preset\022\006strong";
    static const char listing[] = "\010\002\022\007after:a\032\046v:" UUID "/a/b\042\042" UUID "@s";
    uint8_t *end = out;
    *end++ = number ? 3 : 255;
    end = frame(end, SETTINGS, 0, 0, bytes_from(""));
    end = request(end, 1, "/create", creation);
    end = request(end, 3, "/list", listing);
    if (number)
        end = frame(end, RESET, 0, 3, (struct bytes){(const uint8_t *)"\0\0\0\10", 4});
    return number < 2 ? (size_t)(end - out) : 0;
}
