/* SPDX-License-Identifier: MIT
 *
 * message.h: what nodes and agents say to each other.
 *
 * A message is a prefix (PREFIX_SIZE bytes: magic, version, kind, length of the head), a head (the
 * protobuf message `Message` of proto/wire.proto) and a payload: raw bytes, file data mostly. It
 * travels whole; a transport keeps its length.
 *
 * Versions. A node says which version it speaks in each prefix. What it does not know it ignores:
 * fields by protobuf's rule, kinds by NOTSUP (counted). Fields are never renumbered, and a newer
 * node says nothing that an older one must understand before all have said that they are newer:
 * versions.h sees to that.
 *
 * Law
 *   M1  wire_decode(wire_encode(m)) gives m; whatever bytes it is given, it reads none outside
 *       them, and answers DECODE rather than a message that breaks a limit stated here.
 *   M2  A decoded message points into the bytes it was decoded from and into the arena, of which it
 *       takes no more than the head is long and a few MiB, whatever the head says.
 *   M3  What decodes may be handed on as it is: an operation to fs_apply, a result to a mount, a
 *       view (sound), lists in their order. It is not known to be true, nor that the sender may say
 *       it.
 */
#ifndef PACTFS_WIRE_MESSAGE_H
#define PACTFS_WIRE_MESSAGE_H

#include "core/base/arena.h"
#include "core/env/net.h"
#include "core/store/replicate.h"
#include "core/wire/features.h"
#include "core/wire/kinds.h"

#define WIRE_PREFIX      12u   /* bytes */
#define WIRE_ENTRIES_MAX 8192u /* of a directory listing, keys, leaves or holds in one message */
#define WIRE_OBJECTS_MAX 4096u /* that one answer supplies */
#define WIRE_RANGES_MAX  16u
#define WIRE_GROUPS_MAX  65536u
#define WIRE_TEXT_MAX    (1u << 20) /* bytes of a call's text */
#define WIRE_BODY_MAX    (1u << 20) /* bytes of `body` */
#define WIRE_LOCKS_MAX   16384u     /* that a session holds, and is about to give back */

/* What lets any replica serve a client, or pass its messages on: replica/clients/stateless.c. */
struct message_visit {
    uint8_t seal[ENV_SEAL]; /* the MAC of `session` */
    uint64_t noted;         /* the number of the last change, as far as the sender knew at first */
    uint64_t fence;         /* the era of the client's locks, or 0 */
    uint32_t asker;         /* between replicas: the client that this is of, or for */
    uint64_t moves;         /* how often the client has switched lazy replicas: ZM1 */
    uint64_t txn_life;      /* the incarnation of a transaction that a replica hosts, or 0 */
};

/* An envelope, and the member of the union that belongs to `kind`; no other may be used. */
struct message {
    enum message_kind kind;
    uint32_t version;   /* of the sender; set by decode */
    uint8_t volume[16]; /* zero: none */
    uint64_t number;    /* of the sender's view; 0: it knows none */
    enum err err;       /* by name on the wire; a name that is not known is IO */
    bool guest;         /* set by the node that admits it (node/cell/gate.h); never sent */

    /* These travel only with the kinds that list them in kind.c. */
    uint64_t session;
    uint32_t slot;
    uint64_t serial; /* pairs an answer with its question */
    struct message_visit visit;
    struct bytes scopes;  /* scopes.h: set by the node that admits it; empty: no limits */
    struct fs_cred user;  /* binding.h: likewise, and told to the client; `bound` is set if any */
    struct bytes body;    /* encoded by the scheme, or by core/chunk */
    struct bytes payload; /* decode: what is behind the head. For encode see wire_encode. */
    struct shared *owner; /* of `payload`, or NULL; set by the node that admits it; never sent */

    union {
        uint8_t zeroed[sizeof(struct message_request)]; /* an initialiser clears only the first */
        struct message_moved moved;
        struct message_open open;
        struct message_renew renew;
        struct message_terms terms;
        struct message_request request;
        struct message_reply reply;
        struct message_holds holds;
        struct message_recall recall;
        struct message_claim claim;
        struct message_granted granted;
        struct message_watch watch;
        struct message_closes closes;
        struct message_heartbeat heartbeat;
        struct message_position position;
        struct message_record record;
        struct message_flush flush;
        struct message_resign resign;
        struct message_take_over take_over;
        struct message_sync sync;
        struct message_witness witness;
        struct message_snapshot snapshot;
        struct message_range range;
        struct message_leaves leaves;
        struct message_names names;
        struct message_fetch fetch;
        struct message_objects objects;
        struct message_inquiry inquiry;
        struct message_probe probe;
        struct message_numbered numbered;
        struct message_pbft_ask pbft_ask;
        struct message_pbft_answer pbft_answer;
        struct message_pbft_state pbft_state;
        struct message_have have;
        struct message_updates updates;
        struct message_compares compares;
        struct message_call call;
        struct message_greeting greeting;
        struct message_migration migration;
    };
};

/* Addresses an answer to a client's question: its session, slot, serial or time, and asker. */
void message_echo(struct message *answer, const struct message *question);

/* Encodes prefix and head into arena memory; what is sent is this and, behind it, the payload's
 * pieces, which stay the caller's (msg->payload is not looked at, but for a REQUEST with FS_WRITE,
 * whose payload has to be op.value). */
struct bytes wire_encode(const struct message *message, struct arena *arena);

/* Of any version, because some messages are stored. DECODE: not a message, or one that breaks a
 * limit; NOTSUP: of a kind that is not known (out->kind and out->version are set). */
enum err wire_decode(struct bytes bytes, struct arena *arena, struct message *out);
/* Likewise, for what has come over a connection: WF3 of features.h. From a sender before
 * WIRE_OLDEST, an ANSWER becomes a refusal; any other message is decoded, but yields NOTSUP. */
enum err wire_receive(struct bytes bytes, struct arena *arena, struct message *out);
/* The text of an ANSWER with the refusal of wire_admit; in the arena. `who` has no quotes. */
struct bytes wire_refusal(uint32_t version, const char *who, struct arena *arena);

/* Encodes, and sends head and payload as one message. As net_ops.send. */
enum err wire_send(struct net *net, uint32_t to, const struct message *message,
                   const struct env_iov *payload, int count, struct arena *arena);
/* Likewise with message->payload, which is not copied if it has message->owner. */
enum err wire_send_shared(struct net *net, uint32_t to, const struct message *message,
                          struct arena *arena);

/* What is kept of a reply, to be given again: a value of at most OBJECT_VALUE_MAX bytes in arena
 * memory. Operations that only read (but for access times) are not kept, so the result has no
 * entries, and no value longer than a symbolic link's target. */
struct bytes wire_keep_reply(uint64_t serial, enum err err, const struct fs_result *result,
                             struct arena *arena);
/* DECODE: not what wire_keep_reply made. The result points into the arena. */
enum err wire_kept_reply(struct bytes value, struct arena *arena, uint64_t *serial, enum err *err,
                         struct fs_result *result);

const char *message_kind_name(enum message_kind kind); /* "heartbeat"; static */
enum wire_feature message_kind_feature(uint32_t kind);
/* Who may send it: the first of these, and those behind it. MACHINE: its kernel is trusted. */
enum message_sender { SENDER_ANYBODY, SENDER_GUEST, SENDER_MACHINE, SENDER_NODE };
enum message_sender message_kind_sender(uint32_t kind);
/* A transport may send it ahead of queued data, because its absence makes a peer suspect a failure
 * or end a lease. A message that concludes earlier ones (CLOSE, SYNC, FLUSHED, RESIGN) keeps its
 * place. HEARD, ACK and JOIN all overtake, so a replica's positions stay in their order. */
bool message_kind_is_control(uint32_t kind);
/* Prints "record in 2 stamp ..." for logs and transcripts; returns buf. */
const char *message_print(const struct message *message, char *buf, size_t size);

#endif
