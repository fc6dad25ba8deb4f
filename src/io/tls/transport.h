/* SPDX-License-Identifier: MIT
 *
 * transport.h: net.h over TLS 1.3 connections between the nodes of a cell, and their agents.
 *
 * A connection carries messages, each behind its length (4 bytes, big-endian). Nodes connect to
 * each other as soon as one has something to send; agents connect to nodes. Nodes keep their cell's
 * numbers (1 to TRANSPORT_NODES - 1), which their certificates prove; whoever is not a node gets a
 * number of this process's own from TRANSPORT_GUESTS on, for as long as the connection stands.
 *
 * Beside the nodes there are these, all of them *guests* here: clients, administrators, strangers,
 * and public guests, whom a code let in that anybody may have (ROLE_GUEST).
 *
 * Law
 *   T1  Nothing is delivered of a peer whose certificate is not of this cell, has expired or was
 *       revoked; with one exception: a stranger (no certificate) may send messages of kind CALL, to
 *       whom allow.strangers, and gets answers.
 *   T2  A node's number is its certificate's: nobody else's message is delivered as from it.
 *   T3  Bounds: TRANSPORT_PEERS connections, `queue_bytes` unsent for each (then send answers LIMIT
 *       to us; a guest that leaves answers unread is not read, or gets no more data), a handshake
 *       of at most `handshake_ms` and four round trips, messages of at most NET_MESSAGE_MAX +
 *       TRANSPORT_SLACK. What breaks one is refused, counted, and ends only its connection.
 *   T4  Messages of one connection arrive in order, once; but control messages overtake data,
 *       small messages overtake the data of other volumes, and a large message that repeats one in
 *       transit is dropped (bulk.c). When a connection breaks, both sides are told (lost); what was
 *       on its way may be lost. It is tried again when there is something to send, at most every
 *       `again_ms`. An attempt that fails loses what waited for it, and is told too (lost, without
 *       joined before it).
 *   T5  Two nodes have one connection. When both connect at once, that of the lower number stays;
 *       what was sent on the other still arrives. A connection that its other end has given up is
 *       replaced by the new one, and told (lost, then joined).
 *   T6  The messages of chunk servers have connections of their own (data.h). They keep no order
 *       with other messages, and net_flow counts them only in its sums. A client's data connection
 *       has another number than its first.
 *   T7  A connection with large messages gets a thread (io_thread.h). All callbacks run on `loop`.
 */
#ifndef PACTFS_IO_TLS_TRANSPORT_H
#define PACTFS_IO_TLS_TRANSPORT_H

#include <uv.h>

#include "core/discovery/where.h"
#include "core/env/net.h"
#include "io/tls/identity.h"

#define TRANSPORT_NODES  65536u
#define TRANSPORT_GUESTS 65536u
#define TRANSPORT_PEERS  4096u
#define TRANSPORT_SLACK  (1u << 20) /* prefix and head beside the payload */

struct transport;

struct transport_options {
    uv_loop_t *loop;
    const char *dir, *name;          /* of certificate and key, see identity_context */
    uint32_t self;                   /* node number; 0: an agent, which does not listen */
    const char *listen;              /* "host:port", "[v6]:port", ":port"; NULL: does not */
    bool strangers;                  /* lets peers without a certificate ask (T1) */
    bool no_delay_probe;             /* for tests: no keepalive */
    uint64_t queue_bytes;            /* 0: 64 MiB */
    uint32_t handshake_ms, again_ms; /* 0: 3000, 100 */
    uint32_t key_records;            /* of one connection, before it gets new keys; 0: 2^22 */
    uint64_t fast_bytes_per_s;       /* of a link that needs no packing; 0: 1 Gbit/s */
    uint32_t io_threads;             /* at most; 0: four for each processor, up to 32 */
    uint32_t io_pause_ms; /* without a large message, after which a thread ends; 0: 200 */
    /* May be NULL. joined and lost are never called from inside a call of the transport, nor after
     * transport_close. A stranger's identity has role 0. `joined` of a node that this side
     * connected to is told when that node has accepted this side's certificate. */
    void (*joined)(void *ctx, uint32_t peer, const struct identity *identity);
    void (*lost)(void *ctx, uint32_t peer);
    /* Is this serial refused: of a certificate, or of the code that let a public guest in? */
    bool (*revoked)(void *ctx, uint64_t serial);
    void *ctx;
};

/* IO, BUSY (the address is in use), CERTIFICATE, USAGE (the address cannot be read), with a
 * sentence. */
enum err transport_open(const struct transport_options *options, struct transport **out,
                        struct store_error *error);
struct net *transport_net(struct transport *transport);
/* "host:port" it listens on, with the port that was found when :0 was asked for. */
const char *transport_address(const struct transport *transport);
/* Where node `number` listens; NULL: it is not known any more. */
void transport_place(struct transport *transport, uint32_t number, const char *address);
/* Who a peer is; NULL: not connected. Valid until control goes back to the loop. */
const struct identity *transport_who(const struct transport *transport, uint32_t peer);
/* During the delivery of `message`: a reference to the result keeps its bytes. NULL: they last only
 * for the delivery. */
struct shared *transport_owner(const struct transport *transport, struct bytes message);
/* Reads certificate and key anew, for connections from now on; ends those of revoked ones. */
enum err transport_renew(struct transport *transport, struct store_error *error);
/* Ends the connection; `lost` is told. */
void transport_drop(struct transport *transport, uint32_t peer);
/* Why node `number` is not reached, as a sentence ("the certificate of 10.0.0.2:4700 has expired");
 * "" when it is, or was not tried. */
const char *transport_trouble(const struct transport *transport, uint32_t number);
/* The node has proved who it is, and does not accept this side's certificate. */
bool transport_refused(const struct transport *transport, uint32_t number);
/* A node that has proved who it is says that this side's certificate was revoked. */
bool transport_revoked(const struct transport *transport);

/* Sends what is queued (within grace_ms), closes; done(ctx) once; freed then. */
void transport_close(struct transport *transport, uint64_t grace_ms, void (*done)(void *ctx),
                     void *ctx);

struct transport_status {
    uint32_t peers, guests, public_guests; /* these are among the guests, too */
    uint32_t data_connections;             /* beside those; the counters below include them */
    uint64_t messages_in, messages_out, bytes_in, bytes_out;
    /* Connections that were ended: no handshake of ours (rubbish, an older TLS, too slow); a
     * certificate that is not accepted; a message too long or not a stranger's; no room. */
    uint64_t refused_handshake, refused_certificate, refused_message, refused_full;
    uint64_t broken; /* by the other end, the network, or for not reading */
};
void transport_status(const struct transport *transport, struct transport_status *out);
/* The connected peers that have a certificate and are not nodes. */
void transport_clients(const struct transport *transport, void (*each)(void *ctx, uint32_t peer),
                       void *ctx);
/* The public guests, one after another, and the host that each connected from. */
void transport_public(const struct transport *transport,
                      void (*each)(void *ctx, const struct identity *who, const char *host),
                      void *ctx);

/* Other ways to find a node than the addresses of a call (core/discovery/where.h). */
struct transport_search {
    uint32_t ways; /* WHERE_BIT of each */
    int fd;        /* can be read while `heard` has something */
    void (*ask)(void *ctx, enum where_way way);
    /* What a way says: an address, or NULL when it has ended. False: nothing more for now. */
    bool (*heard)(void *ctx, enum where_way *way, const char **address);
    /* What came of an address: OK, a node there has taken this side in; or why not. */
    void (*tried)(void *ctx, const struct where_address *address, uint32_t took_ms, enum err err,
                  const char *why);
    void *ctx;
};

/* One question to a node from a process without a loop (the command): connects (to the first of
 * `addresses`, ended by NULL, or of those that `search` finds, that answers), sends a CALL with
 * `text`, waits for the ANSWER; all within timeout_ms. dir/name as above; name NULL: as a stranger,
 * and the node's authority must have this fingerprint. That nobody is there is known after 1.5 s.
 * *answer is malloc'd. UNREACHABLE, TIMEOUT, CERTIFICATE with a sentence that names the address;
 * LIMIT: the text is too long; those of identity_context. */
struct transport_call {
    const char *dir, *name;
    const uint8_t *fingerprint; /* 32 bytes, or NULL */
    const char *const *addresses;
    bool hints; /* others have said them: they may not lead to this machine (hint.h) */
    const char *text;
    uint32_t timeout_ms;
    int stop; /* a descriptor: once it can be read the call is over; 0: there is none */
    const struct transport_search *search; /* NULL: only `addresses` */
    /* Why an answer is not good enough, as a sentence: then another node is asked; or NULL. Only
     * for questions that change nothing. */
    const char *(*refuse)(const char *answer);
};
enum err transport_call(const struct transport_call *call, char **answer,
                        struct store_error *error);

/* Whether a transport could listen there now; else the same error and sentence as of one that
 * cannot. */
enum err transport_can_listen(const char *listen, struct store_error *error);

#endif
