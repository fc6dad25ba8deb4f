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
#include "core/fs/fs.h"
#include "core/membership/view.h"
#include "core/store/replicate.h"
#include "core/wire/features.h"

#define WIRE_PREFIX      12u   /* bytes */
#define WIRE_ENTRIES_MAX 8192u /* of a directory listing, keys, leaves or holds in one message */
#define WIRE_OBJECTS_MAX 4096u /* that one answer supplies */
#define WIRE_RANGES_MAX  16u
#define WIRE_GROUPS_MAX  65536u
#define WIRE_TEXT_MAX    (1u << 20) /* bytes of a call's text */
#define WIRE_BODY_MAX    (1u << 20) /* bytes of `body` */
#define WIRE_LOCKS_MAX   16384u     /* that a session holds, and is about to give back */

enum message_kind {
    /* between an agent and the replica managers of its volume */
    MESSAGE_WHERE = 1, /* which view is it? -> MOVED */
    MESSAGE_MOVED,     /* the view as the sender knows it; also the answer to a request or a renewal
                          that the sender may not serve: then session, slot and serial say which */
    MESSAGE_OPEN,      /* a session, please; `serial` is a random number -> OPENED */
    MESSAGE_OPENED,    /* `session` for the OPEN with `serial`, or err */
    MESSAGE_CLOSE,     /* the session ends; no answer */
    MESSAGE_RENEW,     /* the session is still in use -> RENEWED (SESSION: it is gone) or MOVED */
    MESSAGE_RENEWED,
    MESSAGE_REQUEST, /* one operation: session, slot, serial, op -> REPLY or MOVED */
    MESSAGE_REPLY,   /* its result: session, slot, serial, err, result; payload: the data read */
    MESSAGE_HOLDS,   /* from the primary: which of `inos` does the kernel still know? -> HELD */
    MESSAGE_HELD,    /* those */
    MESSAGE_RECALL,  /* from the primary: others change `inos`; nothing is to be answered about them
                        from what was supplied before. `serial`: the count of recalls -> RECALLED */
    MESSAGE_RECALLED,   /* nothing is any more; serial, lease.epoch and inos as they came */
    MESSAGE_CLAIM = 16, /* from a new primary: which locks do you hold? `serial`: its question */
    MESSAGE_CLAIMED,    /* `locks`: all of the session */
    MESSAGE_GRANTED,    /* from the primary: the wait with this `serial` has its lock; ask again */
    /* between replica managers of one volume */
    MESSAGE_HEARTBEAT = 32, /* from the primary: the view, its clock in `serial` (0: no answer is
                               wanted), `stamp`: all have it durable (committed), `last` */
    MESSAGE_HEARD,          /* answer: `serial` as it came; `stamp` durable here, `last` received */
    MESSAGE_RECORD,  /* the next record: `before`, `stamp`, `head` and the payload; `last`: what is
                        committed */
    MESSAGE_ACK,     /* `stamp` durable here, `last` received: the next has to follow this one */
    MESSAGE_FLUSH,   /* a candidate asks for what it lacks behind `last` */
    MESSAGE_FLUSHED, /* no more records come behind `last` */
    MESSAGE_RESIGN,  /* the primary serves no more: suspect it at once */
    MESSAGE_JOIN,    /* not in the view; `last` is what it has, `whole` whether that is all of it */
    MESSAGE_SNAPSHOT, /* to one that joins: the log does not reach back; there is a snapshot at
                         `stamp` */
    MESSAGE_DIGEST, /* the leaves from `from` on, of the snapshot at `stamp` -> LEAVES. Stamp ZERO:
                         one leaf of at most `count` objects as they are now, hashed by what they
                         hold */
    MESSAGE_LEAVES, /* they; `from` is behind the last; `end`: there are no more; `last`: the
                         sender's last record */
    MESSAGE_KEYS,   /* the objects in [from, to] of the snapshot, or as they are now (stamp ZERO);
                         or, with `names`, what those hold now -> NAMES */
    MESSAGE_NAMES,  /* they, in order, with their stamps; up to `to` (what was asked for, or
                         less); `last`: the sender's last record */
    MESSAGE_FETCH, /* objects `names` of the snapshot, or as now (ZERO); `end`: no bytes of files */
    MESSAGE_OBJECTS,   /* they: `head` and payload as store_export made them; the first `count` of
                         those asked for, and their `names`; `last`: as of this record */
    MESSAGE_TAKE_OVER, /* from the primary, which serves no more: the view is handed to you */
    MESSAGE_SYNC,      /* from the primary: somebody waits until `stamp` is on your disk -> ACK;
                          from an agent, to the primary: likewise, for all that it has asked for */
    /* between primaries of two volumes; `text`: the uuid of the sender's, `serial`: a
     * transaction */
    MESSAGE_INQUIRE, /* how far is it with you? -> INFORM */
    MESSAGE_INFORM,  /* `count`: so far (enum participant_state) */
    MESSAGE_PROBE,   /* the transaction `session`, which began at `life`, waits for `serial`: does
                        that one wait with you? */
    /* Schemes' own, between replica managers: each scheme numbers its kinds from here on, and
     * encodes `body` itself. A row in kind.c has how many there are, and their names. */
    MESSAGE_VOTING = 64,
    MESSAGE_ORDERED = 80,
    MESSAGE_APART = 88,
    /* between any two: the node's own business */
    MESSAGE_CALL = 96, /* `text`: a question in JSON -> ANSWER with its `serial` */
    MESSAGE_ANSWER,
    MESSAGE_GREETING, /* of the next version: all nodes speak `count` by now. No answer. */
};

/* A leaf of the hash tree over a snapshot: the objects from the end of the one before it up to and
 * including `last`. */
struct message_leaf {
    struct object_key last;
    uint32_t count;
    uint64_t hash;
};

struct message_name {
    struct object_key key;
    struct stamp stamp;
    uint64_t hash; /* of what it holds, where that was asked for; 0: it is not there */
};

/* What an agent may answer by itself. The law is in replica/clients/client_leases.c. */
struct message_lease {
    uint64_t left_ns; /* it may, for so long; 0: nothing new is promised */
    uint64_t epoch;   /* what was supplied in another is void; 0: nothing is said of leases */
    uint64_t salt;    /* of the volume's names, where there are objects */
    bool known;       /* REPLY: objects and `inos` are all that the answer rests on or changed */
    const struct ws_found *objects; /* REPLY: small ones, present or not */
    uint32_t object_count;
    const struct ws_range *ranges; /* REPLY: what is in them is among the objects; no limit */
    uint32_t range_count;
    bool exclusive; /* REPLY: nobody else has a lease on the inodes of the objects */
};

/* Of an agent that answers changes before they are made: see replica/clients/write_back.c. */
struct message_behind {
    bool able;         /* OPEN, REQUEST: it does so */
    uint64_t sequence; /* REQUEST: the change has been answered, as the n-th; 0: it has not. RENEW:
                          the last that has been */
    uint64_t after;    /* REQUEST: it takes effect behind that one */
    uint64_t first;    /* REQUEST: all before that one have an answer of the primary */
    uint64_t from, to; /* OPENED, RENEWED: numbers for new inodes: from <= n < to */
};

/* Between a client and replicas that remember nothing of it: see replica/clients/stateless.c. */
struct message_visit {
    uint8_t seal[ENV_SEAL]; /* OPENED and all that the client says: of `session` */
    uint64_t noted;         /* REPLY, RENEWED: the number that the last change was given; REQUEST:
                               the greatest that its sender knew when it first sent it */
    uint64_t fence;         /* an era of locks, or 0. Lock REQUEST, RENEW, CLAIMED: the sender's;
                               other REQUEST: that it rests on; RENEWED: the session's here */
    uint32_t asker;         /* between replicas: the client that this is of, or for */
    uint64_t moves;         /* of a client, between replicas that keep locks alone: ZM1; or 0 */
};

/* What a disk has left for the volume, in bytes; total 0: nothing is said. */
struct message_space {
    uint64_t total, left;
    uint32_t state;  /* HEARD, ACK: is there room? As enum store_space; 0: yes */
    uint64_t limits; /* HEARD, ACK: 1: the sender knows limits; else who is near one (quota_bit) */
};

struct message {
    enum message_kind kind;
    uint32_t version;   /* of the sender; set by decode */
    uint8_t volume[16]; /* which volume; zero: none */
    uint64_t number;    /* of the sender's view; 0: it knows none */
    uint64_t session, serial;
    uint32_t slot;
    uint32_t count;
    bool whole, end; /* end of a RECORD: nobody waits for it yet */
    bool durable;    /* REQUEST: answered when all is on the disks; RECORD: somebody waits for it */
    bool parted;     /* REPLY: a replica lacks what this says, and may go on without it */
    enum err err;    /* by name on the wire; a name that is not known is IO */
    struct view view; /* MOVED, HEARTBEAT, TAKE_OVER; number 0: none */
    struct stamp stamp, last;

    /* --- clients --- */
    struct fs_op op; /* REQUEST; owner is not sent; new_ino only with behind.sequence, else whoever
                        executes takes a number; value of FS_WRITE is the payload */
    struct fs_result result; /* REPLY; pieces are not sent: the bytes are the payload */
    bool guest;  /* it is a guest's: whoever lets it in says so (node/cell/gate.h). Never sent */
    bool caches; /* REQUEST: the sender keeps what the answer supplies, and answers RECALL */
    const uint64_t *inos; /* HOLDS, HELD, RECALL, RECALLED; REPLY: those that are not leased */
    uint32_t ino_count;
    const struct lock *locks; /* CLAIMED */
    uint32_t lock_count;
    struct message_lease lease;
    struct message_behind behind;
    struct message_visit visit;
    struct message_space space; /* HEARD, ACK: of the sender; OPENED, RENEWED: of the replica that
                                   has the least left */

    /* --- the log, and who has it --- */
    struct stamp before; /* REPLY: how far the replica was that answered: see client/cache/memo.c */
    struct bytes head;   /* RECORD, OBJECTS: an encoded Record */
    uint64_t life;       /* HEARD, ACK, JOIN: the sender's; HEARTBEAT: the receiver's, as far as the
                          sender knows. See replica/primary_backup/durability.c */
    bool forgot;         /* FLUSH, FLUSHED: the sender may lack what it had acknowledged */

    /* --- repair --- */
    struct object_key from, to;
    const struct message_leaf *leaves;
    uint32_t leaf_count;
    const struct message_name *names;
    uint32_t name_count;

    struct bytes text;    /* CALL, ANSWER, INQUIRE, INFORM */
    struct bytes body;    /* as a scheme encoded it; REQUEST, REPLY: see group_ops.past */
    struct bytes payload; /* decode: what is behind the head. For encode see wire_encode. */
};

/* Encodes prefix and head into arena memory; what is sent is this and, behind it, the payload's
 * pieces, which stay the caller's (msg->payload is not looked at, but for a REQUEST with FS_WRITE,
 * whose payload has to be op.value). */
struct bytes wire_encode(const struct message *message, struct arena *arena);

/* DECODE: not a message, or one that breaks a limit; NOTSUP: of a version older than WIRE_OLDEST,
 * or a kind that is not known (out->kind and out->version are set). */
enum err wire_decode(struct bytes bytes, struct arena *arena, struct message *out);

/* Encodes, and sends head and payload as one message. As net_ops.send. */
enum err wire_send(struct net *net, uint32_t to, const struct message *message,
                   const struct env_iov *payload, int count, struct arena *arena);

/* What is kept of a reply, to be given again: a value of at most OBJECT_VALUE_MAX bytes in arena
 * memory. Operations that only read (but for access times) are not kept, so the result has no
 * entries, and no value longer than a symbolic link's target. */
struct bytes wire_keep_reply(uint64_t serial, enum err err, const struct fs_result *result,
                             struct arena *arena);
/* DECODE: not what wire_keep_reply made. The result points into the arena. */
enum err wire_kept_reply(struct bytes value, struct arena *arena, uint64_t *serial, enum err *err,
                         struct fs_result *result);

static inline bool message_of_scheme(uint32_t kind)
{
    return kind >= MESSAGE_VOTING && kind < MESSAGE_CALL;
}
const char *message_kind_name(enum message_kind kind); /* "heartbeat"; static */
enum wire_feature message_kind_feature(uint32_t kind);
/* Who may send it: the first of these, and those behind it. MACHINE: its kernel is trusted. */
enum message_sender { SENDER_ANYBODY, SENDER_GUEST, SENDER_MACHINE, SENDER_NODE };
enum message_sender message_kind_sender(uint32_t kind);
/* Prints "record 7:3 view 2 stamp ..." for logs and transcripts; returns buf. */
const char *message_print(const struct message *message, char *buf, size_t size);

#endif
