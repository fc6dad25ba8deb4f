/* SPDX-License-Identifier: MIT
 *
 * records.h: what the registry holds, by key:
 *
 *     cell                    the cell: uuid, name, version in use
 *     node/N                  a node: name, address, role, version
 *     alive/N                 leased: the node runs
 *     incarnation/N           of its home (core/cell/incarnation.h)
 *     next/node               the next number of a node
 *     volume/UUID             a volume: name, contract, replicas, identity of its store
 *     view/UUID               its current view
 *     on/UUID                 the nodes that shall have its copies, when somebody named them: "1,4"
 *     path/UUID               its path in the cell's tree (core/cell/paths.h)
 *     label/...               labels of volumes and nodes, and placement by them
 *     access/...              restricted clients and their grants (node/cell/access/access.h)
 *     ring/...                the cell's membership in a ring of cells
 *     s3/...                  S3 stores with their keys (node/cell/s3/s3.h)
 *     name/NAME               the UUID of the volume of that name
 *     purged/UUID             the volume was deleted for good: its data may be erased
 *     quarantine/N            the node has data in quarantine
 *     !timeline               the registry's ancestry (core/cell/registry_timeline.h)
 *     rescued                 the last rescue of the registry (core/cell/registry_rescue.h)
 *     merged/N                what the node has written back (core/cell/writeback.h)
 *     left/N                  the node has left the cell, so no write-back returns it
 *     invite/HASH             an invitation: role, until when, used
 *     revoked/SERIAL          a certificate that is not accepted any more
 *     user/NAME               what a client of that name may do
 *
 * Values are the protobuf messages of proto/registry.proto. UUID is 32 hexadecimal digits.
 */
#ifndef PACTFS_REGISTRY_RECORDS_H
#define PACTFS_REGISTRY_RECORDS_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "core/labels/labels.h"
#include "core/membership/move.h"
#include "core/membership/view.h"
#include "core/store/store.h"

#define RECORD_NAME_MAX    64u    /* bytes of a name of a cell, node or volume, with its NUL */
#define RECORD_ADDR_MAX    256u   /* "host:port", with its NUL: printable ASCII without blanks */
#define RECORD_CHARTER_MAX 7000u  /* bytes of a charter */
#define CELL_NODES_MAX     256u   /* nodes of a cell that this version can name */
#define RECORD_NODE_LAST   65535u /* the greatest number of a node; the least is 1 */

/* A guest is a machine that nobody knows: it came with a code that may be published. The first
 * release does not know the role, and refuses whoever has it. */
enum node_role { ROLE_NODE = 1, ROLE_CLIENT = 2, ROLE_ADMINISTRATOR = 3, ROLE_GUEST = 4 };

struct record_cell {
    uint8_t uuid[16];
    char name[RECORD_NAME_MAX];
    uint32_t wire_version; /* that all nodes understand */
    int64_t created;       /* nanoseconds since 1970 */
};

struct record_node {
    uint32_t number;
    char name[RECORD_NAME_MAX], address[RECORD_ADDR_MAX];
    uint32_t wire_version;
    char release[RECORD_NAME_MAX]; /* of its program; empty before 0.4.0 */
    bool registry;                 /* runs a member of the registry */
    uint32_t member_fault;         /* of that member, or why it has none: core/cell/members.h */
    bool leaving;                  /* gets no replicas any more */
    bool read_only;                /* in alive/N: the disk of its home refuses writes */
    int64_t joined;
    int64_t started_ms;                  /* only nodes of 0.4 write and read it */
    uint64_t disk_total, disk_available; /* as of its last start or change */
};

struct record_volume {
    char name[RECORD_NAME_MAX];
    struct store_identity identity;              /* the same for the store of every replica */
    struct bytes contract;                       /* its text */
    uint32_t replica_count, replicas[GROUP_MAX]; /* nodes that have, or shall have, a copy */
    int64_t created;
    int64_t deleted; /* when; 0: it is not. Can be had back for a time. */
    uint32_t made_by;
    struct bytes charter; /* where replicas may lie: core/replica/pbft/charter.h; or empty */
    /* A node of release 0.2 that rewrites the record leaves this out; placement then drops the
     * surplus replica. */
    struct replica_move move;
    bool chunks_held;            /* it was rescued, and deletes no copy of a chunk */
    bool returns_to_log;         /* its contract keeps data = chunks until no chunk remains */
    uint32_t root_uid, root_gid; /* the owner that the root directory is created with */
    uint32_t min_replicas_due;   /* core/cell/growth.h; 0: none is */
};

struct record_invite {
    uint32_t role; /* enum node_role */
    int64_t expires;
    int32_t uid; /* clients: acts as this user only; -1: as any (root's machine) */
    bool used;
    bool reusable;                    /* it admits any number of machines, and is never used up */
    char name[RECORD_NAME_MAX];       /* by which it is listed; may be empty */
    bool restricted;                  /* clients: reaches only what it is granted */
    char labels[LABELS_TEXT_MAX + 1]; /* of a restricted client: a label set */
};

/* Keys; `key` holds REGISTRY_KEY_MAX + 1 bytes; returns it. */
const char *record_key_number(char *key, const char *kind, uint64_t number); /* "node", 3 */
const char *record_key_uuid(char *key, const char *kind, const uint8_t uuid[16]);
const char *record_key_text(char *key, const char *kind, const char *text);
/* False: not 32 hexadecimal digits. */
bool record_uuid(const char *text, uint8_t uuid[16]);
void record_uuid_print(const uint8_t uuid[16], char out[33]);
/* ASCII letters, digits, '-', '_', '.'; 1 to RECORD_NAME_MAX - 1; not beginning with '-' or '.'. */
bool record_name_sound(const char *name);

/* Encoding: bytes in arena memory; what is given must keep to the limits above. Decoding: DECODE
 * for anything that breaks one, and then *out is as it was; record_volume's contract (at most
 * CONTRACT_TEXT_MAX bytes; not read here) lies in arena memory. */
struct bytes record_encode_cell(const struct record_cell *cell, struct arena *arena);
enum err record_decode_cell(struct bytes value, struct record_cell *out);
struct bytes record_encode_node(const struct record_node *node, struct arena *arena);
enum err record_decode_node(struct bytes value, struct record_node *out);
struct bytes record_encode_volume(const struct record_volume *volume, struct arena *arena);
enum err record_decode_volume(struct bytes value, struct arena *arena, struct record_volume *out);
struct bytes record_encode_invite(const struct record_invite *invite, struct arena *arena);
enum err record_decode_invite(struct bytes value, struct record_invite *out);
struct bytes record_encode_view(const struct view *view, struct arena *arena);
enum err record_decode_view(struct bytes value, struct view *out); /* DECODE also when not sound */
/* The same record, with the process that has proposed the view. Zeros: no replica has. */
struct view_proposer {
    uint32_t node;
    uint64_t token;
};
struct bytes record_encode_proposal(const struct view *view, struct view_proposer by,
                                    struct arena *arena);
enum err record_decode_proposal(struct bytes value, struct view *out, struct view_proposer *by);

#endif
