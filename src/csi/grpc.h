/* SPDX-License-Identifier: MIT
 *
 * grpc.h: the server's side of one gRPC connection, for unary calls. It does no I/O: the owner
 * passes it the bytes that arrive, and sends those that it produces. nghttp2 does the HTTP/2.
 *
 * Invariants
 *   GR1  A call is delivered at most once, and only with exactly one complete message.
 *   GR2  A connection buffers at most GRPC_STREAMS_MAX requests of GRPC_MESSAGE_MAX bytes.
 *   GR3  A stream gets at most one answer.
 */
#ifndef PACTFS_CSI_GRPC_H
#define PACTFS_CSI_GRPC_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/bytes.h"

#define GRPC_MESSAGE_MAX 65536u /* bytes of a request */
#define GRPC_HEADERS_MAX 8192u  /* bytes of its headers, counted as HTTP/2 does */
#define GRPC_STREAMS_MAX 128u

enum grpc_status {
    GRPC_OK = 0,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_DEADLINE_EXCEEDED = 4,
    GRPC_NOT_FOUND = 5,
    GRPC_ALREADY_EXISTS = 6,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_ABORTED = 10,
    GRPC_OUT_OF_RANGE = 11,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14,
};

struct grpc;

/* `path` and `message` are valid during the callback, which may answer at once. */
typedef void grpc_called(void *ctx, int32_t stream, const char *path, struct bytes message);

struct grpc *grpc_new(grpc_called *called, void *ctx);
void grpc_free(struct grpc *grpc);

/* False: the peer has broken the protocol; close the connection. */
bool grpc_receive(struct grpc *grpc, struct bytes input);
/* The next bytes to send, valid until the next grpc_output. Empty: there are none. */
struct bytes grpc_output(struct grpc *grpc);
/* Nothing more will be sent or received. */
bool grpc_is_over(struct grpc *grpc);

/* Does the client still wait for the answer? */
bool grpc_awaits(struct grpc *grpc, int32_t stream);
/* `body` is the message with GRPC_OK, and otherwise a sentence; it is copied. Does nothing unless
 * grpc_awaits. */
void grpc_answer(struct grpc *grpc, int32_t stream, enum grpc_status status, struct bytes body);

#endif
