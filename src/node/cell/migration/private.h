/* SPDX-License-Identifier: MIT
 *
 * private.h: what the node's files for moves between cells share.
 */
#ifndef PACTFS_NODE_CELL_MIGRATION_PRIVATE_H
#define PACTFS_NODE_CELL_MIGRATION_PRIVATE_H

#include "core/base/hash_table.h"
#include "core/cell/contact.h"
#include "core/cell/transfer.h"
#include "core/cell/waits.h"
#include "core/chunk/overview.h"
#include "core/migration/departure.h"
#include "node/cell/cell_private.h"
#include "node/cell/migration/migration.h"
#include "node/report_json.h"

#define MIGRATION_SUBJECT "migration." /* and the volume's UUID: the name in MIGRATION_LINK */
#define MIGRATION_ASK_MS  5000u
#define ORIGIN_NODES      "{\"request\":\"migration-nodes\"}" /* a call over the link */

struct link;
struct poll;

/* Whether the clients could follow, as the primary has last found: clearance.c. */
struct clearance {
    uint64_t ticket; /* of the move */
    bool asking;
    uint32_t arrivals; /* new clients of this node since the question */
    uint64_t answered_ns;
    uint64_t refused_since; /* 0: all could */
    json_t *stranded;       /* [{"machine", "why"}] */
};

/* What the registry has about one volume's moves. Rows stay until the node ends. */
struct move {
    struct move *next;
    struct cell *cell;
    uint8_t uuid[16];
    struct migration out, in;
    uint64_t out_revision, in_revision;    /* 0: there is no such record */
    json_t *credentials;                   /* MIGRATION_LINK, or NULL */
    struct departure *departure;           /* exactly with `out` */
    struct link *link;                     /* this node has a replica in `in`, which is not over */
    uint64_t published_by, published;      /* the ring's member, and the state that it was given */
    LIST_HEAD(, object_read) object_reads; /* origin.c */
    uint32_t object_read_count;
    uint64_t proof_ticket; /* MIGRATION_PROOF, or 0 */
    struct clearance clearance;
    struct {
        uint64_t asked_ns;  /* the last question's time, which is also its serial */
        uint64_t agreed_ns; /* that of the last one whose answer brought no change */
        /* SS2: the volume's record here, and the first question whose answer may replace it */
        uint64_t revision, since_ns;
        bool adopting, refused; /* refused: the source's contract is not this cell's */
        uint32_t answering;     /* at the source: questions that wait at the barrier */
    } settings;
    struct {
        uint64_t began_ns, renewed_ns;
        uint64_t asked_ns, told_ns; /* for what the source waits */
        struct store_error reason;
    } promotion; /* that a command requests of this node */
};

struct cell_migration {
    struct move *moves;
    struct poll *polls;
    struct hash_table clients; /* poll.c */
    bool known;                /* the watch has caught up once */
    /* contact.c */
    struct contacts contacts;
    int stop; /* an eventfd that ends the calls; 0 or less: there is none */
    bool ended;
    bool holds_ended; /* CN5: no replica is held any more */
};

/* moves.c. NULL: there is none. */
struct move *move_of(const struct cell *cell, const uint8_t uuid[16]);
const struct migration *move_out(const struct move *move);
const struct migration *move_in(const struct move *move);
bool move_arrives(const struct move *move);
bool move_forwards(const struct move *move);
/* The move that a volume's name or UUID means: that of `volume`, or else the last to leave. */
struct move *move_named(const struct cell *cell, const char *name,
                        const struct cell_volume *volume);
struct transfer move_records(const struct move *move);  /* it may be NULL */
uint32_t move_running_replica(const struct move *move); /* of `in`; any, if none runs */
/* Answers the call with this serial over a link. `json` is consumed. */
void move_answer(const struct move *move, uint32_t to, uint64_t serial, json_t *json);
/* This cell, for the volume. False: the request has been failed. */
bool move_here(struct ask *ask, const uint8_t uuid[16], struct ring_location *out);
/* False: the records are not known yet; the request has been failed. */
bool move_possible(struct ask *ask);

/* link.c. NULL: not now; the reason is logged. */
struct link *link_open(struct move *move);
void link_close(struct link *link);
struct arrival *link_arrival(const struct link *link);
const char *link_trouble(const struct link *link); /* why the source is not reached, or "" */
struct net *link_net(struct link *link);
uint32_t link_gateway(const struct link *link); /* a node that has lately answered; or 0 */
/* Of the gateway; of all nodes. Calls and answers may be lost. */
void link_call(struct link *link, uint64_t serial, const char *text);
void link_call_all(struct link *link, uint64_t serial, const char *text);
/* Applies changes of the credentials, the addresses and the contract. */
void link_refresh(struct link *link);
bool link_expires_soon(const struct link *link); /* its certificate */

/* standby.c; `move` may be NULL. */
enum standby_role move_role(const struct move *move);
bool standby_is_shown(const struct move *move); /* it has a role, or has left a split */
/* Unknown: standby_is_shown is false. */
struct standby_report standby_report_of(const struct move *move, struct arena *arena);
/* The move that the request names, if it is shown. NULL: the request has been failed. */
struct move *standby_asked(struct ask *ask);

/* contact.c */
void contact_begin(struct cell *cell);
void contact_end(struct cell *cell);
/* CN5: releases the replicas that need not wait any more. */
void contact_update_holds(struct cell *cell);
/* CN2: the nodes that a standby's source has named over the link. */
void contact_take_nodes(const struct move *move, const struct cell_file *source);

/* settings.c. A message with a standby's certificate. False: it does not ask for settings. */
bool settings_answer(struct move *move, uint32_t from, const struct message *message);
/* At a standby's node with a link. */
void settings_tick(struct move *move);
void settings_ask(struct move *move);
void settings_ask_all(struct move *move); /* only the primary's answer has a reason */
void settings_take(struct move *move, uint64_t serial, json_t *answer);

/* origin.c. At the primary. False: the chunks cannot move now, and the request has been failed. */
bool origin_offer(struct ask *ask, const struct cell_volume *volume, struct chunk_counts *out);
/* Has the volume left, and may still need its chunks here? `move` may be NULL. */
bool move_lends_chunks(const struct move *move);
/* Then, a message with this move's certificate. False: it is not about chunks, or not permitted. */
bool origin_deliver(struct move *move, uint32_t from, const struct message *message);
void origin_end(struct move *move);

/* import.c. Has the volume arrived, and may still need chunks of the source? `move` may be NULL. */
bool move_imports(const struct move *move);
struct migration_import import_progress(const struct move *move);
/* Finishes a "volume-admit" with `answer`, which is consumed, or fails it for lack of space. */
void import_answer_if_fits(struct ask *ask, const struct contract *contract, json_t *answer);

/* report.c */
struct migration_report move_report_of(const struct move *move, struct arena *arena);
json_t *move_json(const struct move *move);
/* Has `record` been in its state for MIGRATION_STALLED_NS? */
bool move_is_overdue(const struct move *move, const struct migration *record);
bool move_is_importing(const struct move *move);
bool move_source_is_silent(const struct move *move);

/* waits.c: for waits_note. */
struct controller_step move_step(const struct move *move);

/* poll.c: any message of a peer. */
void poll_note_client(struct cell *cell, uint32_t from, const struct identity *identity,
                      const struct message *message);

/* clearance.c, at the primary of a move that copies. False: not yet; it asks the clients. */
bool clearance_given(struct move *move);
struct blocked_report clearance_blockers(const struct move *move, const struct cell_volume *volume,
                                         struct arena *arena); /* or unknown */

/* source.c: the volume of a request that only its primary can answer. NULL: the request has been
 * forwarded, or failed. */
struct cell_volume *move_at_primary(struct ask *ask);

/* source.c: a new MIGRATION_LINK with the record's serial. NULL, with a sentence. */
json_t *move_credentials(const struct cell *cell, const struct migration *record,
                         struct store_error *why);
/* source.c: that of a request or an offer. */
enum migration_purpose move_purpose(const json_t *json);

/* source.c: as ask_command and ask_fail_command. */
void *move_command(size_t size, struct ask *ask, enum transfer_kind kind,
                   void (*done)(struct edit *edit, enum err err));
void move_fail(struct ask *ask, const struct transfer_command *command, enum err code);

/* Completes a new record from a request: "replicas", and the cell in the member `other`. `record`
 * has its name. False: they are not valid. */
bool move_read(const json_t *json, const char *other, struct migration *record);

/* publish.c */
void moves_publish(struct cell *cell);

#endif
