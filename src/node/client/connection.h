/* SPDX-License-Identifier: MIT
 *
 * connection.h: the way from this machine to a volume of its cell: the certificate that it shows,
 * the nodes that say where the volume is, and a session with its primary. Mounts have one, and
 * programs that use libpactfs.
 *
 *   connection.c    connections and the session
 *   location.c      a question to the cell's nodes; where the volume is, now and from time to time
 *   certificate.c   which, and its renewal
 *   trust.h         what of it is believed, where replicas may lie
 *   deletion.c      the volume is deleted, and restored
 *   forward.h       it has moved to another cell
 *   proof.h         could it follow there?
 *   seen_file.c     what was seen of volumes whose replicas answer alone
 */
#ifndef PACTFS_NODE_CLIENT_CONNECTION_H
#define PACTFS_NODE_CLIENT_CONNECTION_H

#include <jansson.h>
#include <uv.h>

#include "core/client/offline/whence.h"
#include "core/client/options.h"
#include "core/client/session/remote.h"
#include "core/client/stack.h"
#include "core/client/transaction/joint.h"
#include "core/contract/effects.h"
#include "core/registry/rights.h"
#include "core/store/store.h"
#include "io/tls/transport.h"
#include "node/cell_file.h"
#include "node/client/deletion.h"
#include "node/client/forward.h"
#include "node/client/trust.h"
#include "node/client/volume_id.h"
#include "node/home.h"

#define CONNECTION_FIND_MS 1800u /* the nodes are given to say where the volume is */
#define CONNECTION_OPEN_MS 6000u /* and its replicas to take us in */

struct activity;
struct connection;

/* The search for a cell whose nodes are not where this machine knows them
 * (node/discovery/search.h). */
struct seeking {
    struct discovery *discovery; /* NULL: none is under way */
    uint64_t next_ns, wait_ns;   /* when the next may begin; how long that was put off */
    uint64_t looked_ns, network; /* what the machine's network was like */
};

/* One question to as many nodes as it takes; one at a time. */
struct question {
    char *text; /* NULL: nothing is asked */
    uint64_t serial, begun_ns, within_ns, deadline_ns, wave_ns;
    uint32_t first, asked, refused;
    json_t *refusal;              /* of a node that cannot answer */
    char volume[RECORD_NAME_MAX]; /* that it resolves; "": it is another question */
    bool held;                    /* by forward.c */
    /* The answer with "ok", or a refusal, or NULL: nobody answered. Borrowed. */
    void (*done)(struct connection *connection, const json_t *answer);
};

/* Zero, but for these, which stay the caller's: home, volume, loop, env, events, quiet,
 * patience_ns, outage_ns, waits, known, heard, knows, kept_key. */
struct connection {
    const char *home; /* absolute; of a cell, with a client's or administrator's certificate */
    uv_loop_t *loop;
    struct env *env;
    /* In, for pactfs volume clients; both are NULL unless it serves a mount. */
    const char *mount_point;
    const struct activity *mount_activity;
    bool quiet; /* nothing is written to the journal */
    /* As in remote_options: keeps nothing (neither leases nor changes). */
    bool isolated;
    bool resumes; /* it continues the mount of an earlier process */
    /* The cell, or the replicas, may only be starting: so long they are looked for before `ready`
     * hears of it. Whenever nobody serves the volume, `waits` may run, with a sentence. */
    uint64_t patience_ns;
    /* Likewise, but only once the cell has said where the volume is: time for a failover. */
    uint64_t outage_ns;
    void (*waits)(void *ctx, const char *why);
    /* For connection_begin: what the nodes said of the volume another time, as `told`. Then `ready`
     * comes at once, and the session when it comes. NULL: they are asked. */
    const json_t *known;
    /* Each message about the volume, before anything is done about it. May be NULL. */
    void (*heard)(void *ctx, uint32_t from, const struct message *message);
    /* Once: there is a session; or there will be none, and error.text says why. */
    void (*ready)(void *ctx, enum err err);
    /* failed, holds, recalled, renewed, locks_lost, forgot, ctx: handed on to the agent. */
    struct remote_options events;
    /* As events.holds, about inodes that may have names. NULL: events.holds is asked. */
    uint32_t (*knows)(void *ctx, uint64_t *inos, uint32_t count);
    /* With events.ctx: a key for PBFT that outlives the process, as events.journal does. It may be
     * NULL, or return NULL: then the key is a new one. */
    struct signer *(*kept_key)(void *ctx);

    char tls[HOME_PATH_MAX + 8];
    bool guest; /* the cell does not know this machine: it only reads, and keeps no session there */
    bool restricted;        /* it reaches only what it was granted (node/cell/access/access.h) */
    bool limited, squashed; /* as the cell said last: not all of the volume; not as root */
    json_t *writable;       /* likewise, the directories of its writable grants; NULL: not known */
    void (*grants_learned)(void *ctx); /* in, with events.ctx: these were said again. May be NULL */
    bool names_callers; /* in: user 0 in a request means that no program has asked for it */
    bool judged;        /* it is bound to a user: the cell does not believe this machine's kernel */
    int64_t uid;        /* that user; else IDENTITY_UID_ANY */
    const char *certificate;  /* "client" or "admin" */
    int64_t certificate_read; /* when its file was changed, as of the last reading */
    struct cell_file *file;
    struct transport *transport;
    struct net *net;
    struct arena arena;
    struct question question;
    char volume[RECORD_NAME_MAX]; /* as asked for; then its present name, as the cell says */
    bool by_uuid;                 /* the caller has named it by its UUID, or by a mount */
    uint8_t uuid[16];
    struct contract contract;    /* as the cell said last */
    struct contract opened_with; /* as it was when `stack` was opened */
    bool is_outdated;            /* a stack that is opened now would differ */
    json_t *told;                /* what the nodes said of the volume last; NULL: nothing yet */
    uint32_t replicas[GROUP_MAX], replica_count;
    struct env_space space;
    struct client_stack stack;
    /* Where replicas may lie: the volume's charter; this home's key in it, or NULL once that is
     * revoked; the key of this connection alone. */
    struct trusted trusted;
    struct signer *home_key, *signer;
    struct whence whence; /* in front of it, of a guest */
    uint64_t found_ns, check_ns, renew_ns, anew_ns;
    uint64_t begun_ns, again_ns; /* again_ns: when it looks once more; 0: it does not */
    struct seeking seeking;
    struct store_error error;
    struct deletion deletion;
    struct forward forward;
    uint32_t transports; /* that have not ended: the current one, and those of earlier cells */
    uint64_t seen_sum, seen_ns; /* of seen_file.c: what was written last; not before: the next */
    bool unresolved;            /* the last node that was asked gave an error, which the log has */
    bool refused, closing;
    uint32_t connected; /* nodes with an open connection */
    bool node_lost;     /* one has ended since the nodes were last asked: that node may have left */
    bool awaited;       /* `ready` comes with the session */
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* Sets `volume`, before connection_open. If the UUID is known, no other volume is reached. */
void connection_aim(struct connection *connection, const struct volume_id *volume);
/* Reads what this machine knows of its cell, and chooses the certificate. An error with a sentence
 * in connection->error; then only connection_close may follow. */
enum err connection_open(struct connection *connection);
uint64_t connection_patience_ns(const struct contract *contract); /* of the mounts of a volume */
/* What the volume's contract makes of this client. */
struct volume_options connection_options(const struct connection *connection);
/* Connects, looks for the volume, begins a session; then `ready`. An error as above: `ready` is not
 * called. */
enum err connection_begin(struct connection *connection);
/* What carries out requests, while there is a session. */
struct executor *connection_executor(struct connection *connection);
/* The volume takes part in the transaction, as its contract says: three phases only when all want
 * them; joint->three_phase is true before the first. */
struct joint_part *connection_join(const struct connection *connection, struct joint *joint);
/* From time to time, while there is a session. */
void connection_tick(struct connection *connection, uint64_t now);
/* What waits for the volume fails. */
void connection_give_up(struct connection *connection);
/* OK, or why no waiting will bring an answer, with a sentence in `why`, which may be NULL. */
enum err connection_refusal(const struct connection *connection, struct store_error *why);
/* What the session goes by, as contract_client_settings. NULL: the contract has no say. */
const char *connection_settings(const struct connection *connection, char out[CLIENT_SETTINGS_MAX]);
/* The volume has not been heard of for longer than a failover takes. */
bool connection_stalled(const struct connection *connection);
/* Ends the session. No request may be under way. `ready` is not called any more; closed(ctx) is,
 * once, maybe before this returns; then nothing uses the env any more: connection_free may
 * follow. */
void connection_close(struct connection *connection, void (*closed)(void *ctx), void *ctx);
void connection_free(struct connection *connection); /* its memory, not the struct */

/* --- shared by its files --- */

__attribute__((format(printf, 2, 3))) void connection_say(const struct connection *connection,
                                                          const char *format, ...);

/* A refusal that no waiting changes: the volume is not there, or not for this machine. */
bool location_refused(const json_t *answer);
/* Leaves the cell for that of `other`, on which only connection_open was called, and takes over its
 * files. After an error nothing has changed. */
enum err connection_switch(struct connection *connection, struct connection *other,
                           struct store_error *error);
/* Follows the amendments of a Byzantine volume, by an answer about it. */
void connection_amend(struct connection *connection, const json_t *answer);
/* From time to time, while it has patience. */
void connection_retry(struct connection *connection, uint64_t now);

/* Asks what find_volume was given; `done` once, within `within_ms`. Consumes `request`. */
void location_ask(struct connection *connection, json_t *request, uint32_t within_ms,
                  void (*done)(struct connection *connection, const json_t *answer));
void location_answered(struct connection *connection, const struct message *message);
void location_tick(struct connection *connection, uint64_t now);
void location_stop(struct connection *connection);
/* Where the volume is: fills in uuid, contract, replicas, places. False: the answer is not one. */
bool location_take(struct connection *connection, const json_t *answer);
/* Passes `limited` and `squashed` on to the session, if there is one. */
void location_tell_limits(struct connection *connection);
/* The same of what was said another time: where the nodes are is known better by now. */
bool location_remember(struct connection *connection, const json_t *known);
/* The volume may have been renamed. */
void location_take_name(struct connection *connection, const json_t *answer);
/* A node says that these have joined or moved. */
void location_add_nodes(struct connection *connection, const json_t *nodes);
/* Why nobody answered, in a sentence, into connection->error. */
void location_explain(struct connection *connection);
/* Looks again, from time to time, and when nobody answers. */
void location_follow(struct connection *connection, uint64_t now);

/* CERTIFICATE: there is none, or it has expired. */
enum err certificate_choose(struct connection *connection);
/* A node has answered. That ends a refusal by nodes whose clocks were wrong. */
void certificate_accepted(struct connection *connection);
/* What a person does about a refusal, after unmounting: "join again, ...". */
struct remedy {
    char text[160];
};
struct remedy certificate_remedy(const struct connection *connection);
/* The command whose code gives this client the rights that it has. */
struct invite_command certificate_invite(const struct connection *connection);
void certificate_tick(struct connection *connection, uint64_t now);

#endif
