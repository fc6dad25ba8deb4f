/* SPDX-License-Identifier: MIT
 *
 * cell_private.h: what the parts of a node share.
 *
 *     cell.c       start and stop                 nodes.c       addresses, liveness and users
 *     inbox.c      messages in, by gate.h         plane_host.c  runs core/cell, the control plane
 *     ask.c        a question under way           hosts.c       the replicas of this node
 *     requests.c   which questions there are      manager.c     the registry, and its growth
 *     calls.c      questions to other nodes
 */
#ifndef PACTFS_NODE_CELL_CELL_PRIVATE_H
#define PACTFS_NODE_CELL_CELL_PRIVATE_H

#include <jansson.h>
#include <sys/queue.h>
#include <uv.h>

#include "core/base/assert.h"
#include "core/cell/plane.h"
#include "core/wire/versions.h"
#include "io/control/control.h"
#include "io/tls/transport.h"
#include "io/uv/awake.h"
#include "node/cell/cell.h"
#include "node/cell/gate.h"
#include "node/cell/machines/state.h"
#include "node/cell/partition.h"
#include "node/cell/volumes/hosts.h"
#include "node/cell/volumes/roster.h"
#include "node/cell_file.h"
#include "node/home.h"
#include "node/journal.h"

#define CELL_USERS_MAX   4096u
#define CELL_REVOKED_MAX (1u << 20)
#define CELL_ASKS_MAX    256u /* questions under way */
#define CELL_GUEST_ASKS  4u   /* of them, of one peer that is not a node */
#define CELL_PUBLIC_ASKS 64u  /* of them, of all strangers, and of all guests */
#define CELL_CALLS_MAX   512u /* questions to other nodes under way */
#define CELL_WAITERS_MAX 32u
#define CELL_ANSWER_MS   5000u /* another node's answer */

struct host;
struct ask;
struct call;
struct registry_manager;
struct maintenance;

struct cell_refused {
    uint64_t malformed, kinds, rights, full;
    uint64_t unknown;     /* kinds that a newer version may know */
    uint64_t tell_old_ns; /* from then on, a peer that is too old is logged again */
};

struct cell {
    struct cell_options options;
    uv_loop_t loop;
    struct cell_process *process; /* cell.c */
    struct home home;
    struct cell_file file;
    char tls[HOME_PATH_MAX + 8];
    struct env *env;
    struct arena in;  /* of the message that is delivered */
    struct arena out; /* of one that is sent */
    struct transport *transport;
    struct partition partition; /* around the transport */
    struct versions versions;   /* around that: what everybody here sends and hears by */
    uint64_t greetings;         /* that came */
    struct cell_machines machines;
    struct registry *registry;
    struct registry_manager *registry_manager;
    struct maintenance *maintenance;
    struct overview *overview;     /* overview.h */
    struct vitals *vitals;         /* health/vitals.h */
    struct local_copy *local_copy; /* registry/local_copy.h */
    struct cell_groups *groups;    /* groups.h; NULL: never used */
    struct cell_access *access;    /* access/access.h */
    struct ldap_sync *ldap;        /* labels/ldap.h */
    struct cell_ring *ring;        /* ring/ring.h */
    struct roster roster;
    struct cell_migration *migration; /* migration/migration.h */
    struct chunk_server *chunks;      /* volumes/chunks.h */
    struct cell_disks *disks;         /* chunks/disks.h */
    struct cell_s3 *s3;               /* s3/s3.h; NULL: never used */
    struct quarantined *quarantined;  /* quarantined.h */
    struct control *control;

    struct plane plane;
    struct catalog *catalog; /* the plane's */

    struct cell_hosts hosts;

    struct { /* ask.c */
        struct ask *first;
        uint32_t count;
    } asks;
    struct { /* calls.c */
        struct call *first;
        uint32_t count;
        uint64_t serial;
    } calls;

    struct control_peer *waiters[CELL_WAITERS_MAX]; /* of the stop */
    uint32_t waiter_count;
    struct cell_refused refused;
    struct { /* health/home_disk.h */
        bool read_only, probing;
        uint32_t probes;
    } home_disk;
    uint64_t started_ns;
    int64_t started; /* since 1970, in seconds */
    bool stopping;
    int exit_code;
};

/* --- cell.c --- */
void cell_stop(struct cell *cell);
/* cell.json is written soon. */
void cell_changed(struct cell *cell);
/* As catalog_listen; the cell becomes the watch's ctx. */
void cell_watch(struct cell *cell, struct registry_watch watch);
uint64_t cell_now(const struct cell *cell); /* monotonic */
int64_t cell_wall(const struct cell *cell);

/* --- the catalog --- */

static inline struct cell_node *cell_node(const struct cell *cell, uint32_t number)
{
    return catalog_node(cell->catalog, number);
}

static inline bool node_alive(const struct cell *cell, uint32_t number)
{
    return catalog_alive(cell->catalog, number);
}

static inline bool leads_cell(const struct cell *cell)
{
    return plane_leads(&cell->plane);
}

static inline struct cell_volume *volume_of(const struct cell *cell, const uint8_t uuid[16])
{
    return catalog_volume(cell->catalog, uuid);
}

static inline struct cell_volume *volume_named(const struct cell *cell, const char *text)
{
    return catalog_volume_named(cell->catalog, text);
}

static inline uint32_t replicas_of(const struct cell *cell, uint32_t node)
{
    return catalog_load(cell->catalog, node).replicas;
}

/* --- nodes.c --- */
void nodes_begin(struct cell *cell);
/* As catalog_events; ctx is the cell. */
void nodes_changed(void *ctx, const struct cell_node *node);
void nodes_left(void *ctx, uint32_t number);
/* Says that this node runs, when the registry does not know or the figures are old. */
void nodes_announce(struct cell *cell);
const struct gate_user *user_of(const struct cell *cell, int64_t uid);
bool serial_revoked(const struct cell *cell, uint64_t serial);

/* --- ask.c --- */
/* As volume_named, for a mount: also from the saved records, until the registry has answered. */
struct cell_volume *volume_to_mount(const struct cell *cell, const char *text);
/* May this role see that the volume is there? A guest only sees those that are open to guests, and
 * a restricted client none: see access_shows. */
bool volume_shown(const struct cell_volume *volume, enum gate_role role);

/* --- inbox.c --- */
void inbox_deliver(void *ctx, uint32_t from, struct bytes bytes);
void inbox_joined(void *ctx, uint32_t peer, const struct identity *identity);
void inbox_lost(void *ctx, uint32_t peer);
bool inbox_revoked(void *ctx, uint64_t serial);
void cell_send(struct cell *cell, uint32_t to, const struct message *message);
void cell_greet(struct cell *cell);

/* --- cell.c, once more --- */
void stop_further(struct cell *cell);

#endif
