/* SPDX-License-Identifier: MIT
 *
 * rpc.h: one call of a CSI method, from its request to its answer. A function that takes a call
 * and returns false has failed that call.
 */
#ifndef PACTFS_CSI_RPC_H
#define PACTFS_CSI_RPC_H

#include <csi.pb-c.h>
#include <jansson.h>
#include <sys/types.h>

#include "core/base/arena.h"
#include "core/base/text.h"
#include "csi/grpc.h"
#include "csi/handle.h"
#include "csi/labels.h"

#define RPC_LOCKS 3u

/* The command line. What was not given is NULL. */
struct driver {
    const char *home, *endpoint; /* absolute paths */
    const char *registration, *mounter, *cgroups, *node_id;
};

/* A call is ABORTED while another holds a lock of the same name, unless both are shared. */
struct rpc_lock {
    const char *name;
    bool shared;
};

struct rpc {
    const struct driver *driver;
    const struct method *method;
    const void *request;  /* of method->request */
    pid_t caller;         /* 0: it is outside our PID namespace */
    struct handle handle; /* after rpc_handle */
    struct rpc_lock locks[RPC_LOCKS];
    unsigned lock_count;
    struct arena arena;
    json_t *kept;
    enum grpc_status status;
    enum err refusal;   /* of the last rpc_accept */
    struct text answer; /* the encoded message, or the error's sentence */
};

struct method {
    const char *path; /* NULL ends a table */
    const ProtobufCMessageDescriptor *request;
    /* Checks the request and names the locks, without blocking; `run` then gets a process of its
     * own, with a copy of the call. NULL: `run` does not block either, and runs in the server. */
    bool (*admit)(struct rpc *call);
    /* Without rpc_reply, the answer is an empty message. */
    bool (*run)(struct rpc *call);
    uint32_t deadline_s; /* after which the process is killed; 0: never */
    bool is_logged;      /* also when it succeeds */
};

extern const struct method identity_methods[], registration_methods[], controller_methods[],
    snapshot_methods[], node_methods[];

/* Decodes the request, or fails the call. rpc_end follows in either case. */
bool rpc_begin(struct rpc *call, const struct method *method, struct bytes message);
void rpc_end(struct rpc *call);

/* Returns true. */
bool rpc_reply(struct rpc *call, const ProtobufCMessage *message);
/* Answers with the CSI's numbers of services or of optional methods; 0 ends them. Returns true. */
bool rpc_reply_features(struct rpc *call, const int32_t *numbers);
/* Returns false. */
__attribute__((format(printf, 3, 4))) bool rpc_fail(struct rpc *call, enum grpc_status status,
                                                    const char *format, ...);
/* Withdraws the failure if it has this status. True: it has. */
bool rpc_forgive(struct rpc *call, enum grpc_status status);
enum grpc_status rpc_status_of(enum err err);
/* Takes over an administrative answer until the call's end, and returns it. NULL: it is a refusal,
 * with which the call has failed. */
json_t *rpc_accept(struct rpc *call, json_t *answer);

/* In the call's arena, and not const, as protobuf-c wants its strings. */
__attribute__((format(printf, 2, 3))) char *rpc_text(struct rpc *call, const char *format, ...);

/* `name` must live as long as the call. Return true. */
bool rpc_lock(struct rpc *call, const char *name);
bool rpc_lock_shared(struct rpc *call, const char *name);

/* INVALID_ARGUMENT unless `present`. */
bool rpc_needs(struct rpc *call, bool present, const char *field);
/* Sets call->handle. INVALID_ARGUMENT: `id` is empty. NOT_FOUND: no volume can have it. */
bool rpc_handle(struct rpc *call, const char *id);

#endif
