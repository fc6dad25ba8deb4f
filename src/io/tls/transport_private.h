/* SPDX-License-Identifier: MIT
 *
 * transport_private.h: what the files of the transport share.
 *
 *     transport.c  opening, closing, net.h, questions about it
 *     turn.c       what is done once in a turn of the loop, and at deadlines
 *     listen.c     sockets, addresses; taking connections
 *     dial.c       attempts to reach a node
 *     path.c       slow paths, and those that drop large packets
 *     conn.c       a connection's life: handshake, reading, its end
 *     seal.c       its writing half: from outboxes through TLS to the socket
 *     bulk.c       data in segments, so that control messages overtake it
 *     io_thread.c  a thread for a connection with large messages
 *     data.c       connections for the messages of chunk servers
 *     packed.c     heads of messages made short
 *     peers.c      who is connected: nodes, guests; laws T2, T5
 *     call.c       one question, without a loop
 *     verify.c     whose certificate is accepted (T1), and sentences about those that are not
 */
#ifndef PACTFS_IO_TLS_TRANSPORT_PRIVATE_H
#define PACTFS_IO_TLS_TRANSPORT_PRIVATE_H

#include <netinet/in.h>
#include <sys/queue.h>

#include "io/tls/bulk.h"
#include "io/tls/data.h"
#include "io/tls/io_thread.h"
#include "io/tls/packed.h"
#include "io/tls/private.h"
#include "io/tls/verify.h"

#define CONNECT_MS     1000u   /* for TCP's handshake */
#define SEGMENT_NARROW 1200    /* bytes of a TCP segment that fits the least MTU of IPv6 */
#define AWAY_MS        300000u /* without any node, after which an agent is in no hurry */
#define AWAY_AGAIN     15000u  /* then it tries each once in so many ms */
#define LINGER_MS      500u    /* so that the reason for a refusal arrives */
#define STALL_MS       10000u  /* that a peer may take nothing of what is sent */
#define PART_MS        30000u  /* that PART_STEP of a guest's message may take; a stranger's stay */
#define PART_STEP      (64u << 10) /* bytes */
#define SWEEP_MS       1000u       /* while there are connections */
#define ALIVE_S        1           /* keepalive: idle time and interval */
#define ALIVE_MS       3000u       /* unacknowledged for so long: TCP gives up */
#define CLIENT_IDLE_S  30          /* likewise, of a client, which may be on a metered link */
#define CLIENT_PROBE_S 3
#define FAVOUR_MS      3000u        /* the same, of the one that may take more than its share */
#define READ_BUDGET    (1u << 20)   /* bytes of one connection in one turn */
#define SHAKE_NS       2000000u     /* of one turn that handshakes may take */
#define ANYBODY_NS     2000000u     /* likewise, what anybody asks: K5 */
#define ANYBODY_STEP   1024u        /* bytes of that at once: a few questions */
#define CIPHER_ROOM    (256u << 10) /* of encrypted bytes on their way to the socket */
#define CIPHER_PUSH    (128u << 10) /* that are given to it at once */
#define LARGE          16384u       /* a message that is encrypted where it is */
#define GUEST_UNREAD   (1u << 20)   /* a guest that leaves more unread is not read */
#define GUESTS_PARTS   (64u << 20)  /* guests' unfinished messages together */
#define GUESTS_QUEUED  (256u << 20) /* data that waits for all guests together */
#define STRANGER_MAX   (64u << 10)  /* bytes of a stranger's message */
#define STRANGERS      64u          /* at once */
#define PUBLIC         1024u        /* public guests, of TRANSPORT_PEERS */
#define PUBLIC_UNSENT  (64u << 20)  /* bytes of answers for all of them */
#define RESERVED       128u         /* of TRANSPORT_PEERS, not for guests */
#define MESSAGE_MOST   (NET_MESSAGE_MAX + TRANSPORT_SLACK)

enum conn_state {
    CONN_CONNECTING, /* TCP's handshake */
    CONN_HANDSHAKE,  /* that of TLS */
    CONN_OPEN,
    CONN_RETIRED,   /* sends what it has, reads to the end: there is a better one, or it is late */
    CONN_LINGERING, /* refused: waits for the other end to have read why */
    CONN_ENDED,     /* closed in this turn of the loop */
};

struct conn {
    uv_poll_t poll; /* first: handles are cast back */
    LIST_ENTRY(conn) all;
    TAILQ_ENTRY(conn) flush, again, shaking;
    struct transport *transport;
    SSL *ssl;
    int fd, events;
    enum conn_state state;
    bool server, welcomed, in_flush, in_again, in_shaking;
    bool anybody;   /* a stranger, or a public guest */
    bool told;      /* a guest that was announced by joined */
    bool shut, eof; /* nothing more is sent, comes */
    bool drained;   /* the last read emptied the socket */
    bool unread;    /* not read at present: it leaves too much unread, or memory is short */
    uint32_t peer;  /* its number; 0: not known yet */
    uint32_t dialled;
    uint32_t slack_ms; /* what a slow path adds to its timeouts */
    bool of_client;    /* one end is a client */
    struct data_preamble preamble;
    struct identity identity;
    struct frames in;
    struct outbox plain, sealed;
    struct packed_end packed;
    struct bulk bulk;
    struct io_side io;
    uint64_t deadline_ms, opened_ms;
    uint64_t progress_ms; /* when the socket last took something */
    uint64_t part_ms;     /* when an unfinished message began, or last grew by PART_STEP */
    uint64_t part_read;   /* bytes since then */
    size_t part_counted;  /* of GUESTS_PARTS */
    uint32_t records;     /* written and read since its keys are new */
    uint32_t lately;      /* records since the last sweep */
    char why[SENTENCE];   /* it is refused; "": OpenSSL knows */
};

LIST_HEAD(conn_list, conn);
TAILQ_HEAD(conn_queue, conn);
TAILQ_HEAD(own_queue, self_message);

/* What is known of a node, reached or not. */
struct node_place {
    uint32_t number;
    struct conn *conn, *attempt; /* open; on its way to be */
    struct outbox waiting;       /* for the next attempt */
    struct resolving *resolving;
    uint64_t next_ms;    /* not tried again before */
    uint32_t failures;   /* of attempts: a name's next address is tried after each */
    uint32_t timeouts;   /* of TCP's handshake, in a row */
    uint32_t lossy_ends; /* connections in a row that ended after packets were lost */
    bool joined, lost;   /* told; to be told */
    bool refuses;        /* this side's certificate, as of the last try */
    char address[RECORD_ADDR_MAX];
    char trouble[SENTENCE];
};

struct self_message {
    TAILQ_ENTRY(self_message) next;
    size_t len;
    uint8_t data[];
};

struct transport {
    struct net net; /* first: net.h's calls are cast back */
    uv_loop_t *loop;
    SSL_CTX *ctx;
    struct transport_options options;
    char *dir, *name;
    char address[RECORD_ADDR_MAX];
    uv_poll_t listener;
    uv_timer_t timer, grace;
    uv_prepare_t prepare;
    uv_check_t check;
    uv_idle_t idle;
    unsigned handles; /* open, of these */
    int listen_fd, spare_fd;
    uint64_t due_ms; /* when the timer rings */

    struct conn_list conns;
    struct conn_queue flush;   /* have something to send */
    struct conn_queue again;   /* to be read without being told */
    struct conn_queue anybody; /* the latter, of anybody */
    uint64_t anybody_until;    /* so long they are read in this turn, by uv_hrtime */
    struct conn_queue shaking; /* the next step of their handshake is this side's */
    struct own_queue own;
    uint64_t own_bytes;
    uint32_t count, guests, strangers, public_guests;
    struct net_flow bulk;   /* the sums of all bulk streams so far */
    uint64_t guests_queued; /* of GUESTS_QUEUED */
    size_t parts;
    bool parts_short;      /* a guest waits for memory */
    bool parts_freed;      /* some has become free */
    struct conn *favoured; /* takes more when there is none */
    uint64_t favoured_ms;
    bool tell;                 /* of a node that it was lost */
    bool revoked;              /* this side's certificate, as a node has said */
    struct node_place **nodes; /* by number; NULL: nothing known */
    uint32_t node_room;
    uint64_t vain_ms; /* the first attempt that failed since a node was connected; 0: none has */
    struct conn *slots[TRANSPORT_PEERS]; /* guests: number = first + generation * PEERS + slot */
    uint32_t first_guest, generations;
    uint32_t generation, next_slot;
    uint32_t resolving;
    struct data_side data;
    uint32_t io_threads;
    const uint8_t *delivered; /* the message that is being delivered, or NULL */
    struct shared *delivered_owner;

    struct outbox_spare spare;
    struct conn *cipher_of;
    size_t cipher_len;
    uint8_t cipher[CIPHER_ROOM];
    uint8_t scratch[LARGE];
    struct packed_work packing;

    void (*deliver)(void *ctx, uint32_t from, struct bytes message);
    void *deliver_ctx;
    struct transport_status status;
    bool closing;
    void (*done)(void *ctx);
    void *done_ctx;
};

/* --- transport.c --- */
uint64_t transport_now(const struct transport *t); /* milliseconds */
void transport_free_when_empty(struct transport *t);

/* --- turn.c --- */
void turn_start(struct transport *t);
void turn_stop(struct transport *t);
/* The timer rings at that time at the latest. */
void turn_due(struct transport *t, uint64_t when_ms);
void turn_flush(struct conn *conn);
void turn_again(struct conn *conn);
/* Where that puts it. */
struct conn_queue *turn_queue(const struct conn *conn);
void turn_shake(struct conn *conn);
/* The loop does not wait while there is something to do. */
void turn_busy(struct transport *t);

/* --- listen.c --- */
/* "host:port"; host without brackets, "" only when `any`. False: cannot be read. */
bool address_parse(const char *text, bool any, char host[RECORD_ADDR_MAX], uint16_t *port);
/* An address in figures; false: a name, or not an address. */
bool address_figures(const char *text, struct sockaddr_storage *out, socklen_t *len);
void address_set_port(struct sockaddr_storage *address, uint16_t port);
void socket_options(int fd, bool alive);
enum err listen_open(struct transport *t, struct store_error *error);
void listen_close(struct transport *t);

/* --- dial.c --- */
/* Tries to reach the node now, or as soon as it may be tried again. */
void dial(struct transport *t, struct node_place *node);
/* A node is there again: the others are tried as soon as there is something to send. */
void dial_hurry(struct transport *t);
void dial_forget(struct node_place *node);
/* What waited for it is lost, and that is told. */
void dial_failed(struct transport *t, struct node_place *node, const char *sentence);

/* --- path.c --- */
/* Before connect(2), of a socket whose speed does not matter: no packet will be large. */
void socket_narrow(int fd);
/* Before connect(2) to the node. Returns how many milliseconds that may take. */
uint32_t path_prepare(const struct transport *t, const struct node_place *node, int fd);
/* Sets slack_ms and TCP's timeouts by the present round-trip time. */
void path_measure(struct conn *conn);
/* One end is a client. Its requests show soon enough that the connection is lost. */
void path_probe_rarely(struct conn *conn);
/* A connection that this side has dialled ends. */
void path_note_end(const struct conn *conn, struct node_place *node);

/* --- conn.c --- */
struct conn *conn_new(struct transport *t, int fd, bool server);
/* Begins TLS; the deadline of the handshake runs. */
void conn_start_tls(struct conn *conn);
/* The next step of the handshake; takes a good part of a millisecond. */
void conn_shake(struct conn *conn);
void conn_read(struct conn *conn);
/* Counts the memory of its unfinished messages anew. */
void conn_count_part(struct conn *conn);
/* A TLS record was read or written. */
void conn_count_record(struct conn *conn);
/* Once in SWEEP_MS, or more often. */
void conn_sweep(struct conn *conn);
/* Polls for what it waits for. */
void conn_update(struct conn *conn);
/* Ends it; its peer is told (lost) by the loop, never from in here. */
void conn_end(struct conn *conn);
void conn_retire(struct conn *conn);
/* After something went out: a retired one may be at its end, an unread one is read again. */
void conn_relieved(struct conn *conn);

/* --- seal.c --- */
enum err seal_start(struct conn *conn); /* NOMEM */
uint64_t seal_waiting(const struct conn *conn);
/* Nothing more is encrypted now: the socket is full. */
bool seal_is_blocked(const struct conn *conn);
/* A message in pieces, now or in this turn of the loop. */
void seal_message(struct conn *conn, const struct outgoing *message);
/* Encrypts at most OUTBOX_CHUNK bytes, on the thread that has the TLS state. False: it broke. */
bool seal_record(struct conn *conn, const void *data, size_t len);
/* Bytes of the stream, behind all others; without a copy if they can leave. False: it broke. */
bool seal_bytes(struct conn *conn, const void *data, size_t len);
/* Sends what is there, as far as the socket takes it. False: the connection broke. */
bool seal_flush(struct conn *conn);
bool seal_push(struct conn *conn);
/* How many bytes the socket took without waiting; -1: the connection broke. For any thread. */
ssize_t socket_give(int fd, const struct iovec *pieces, int count);

/* --- peers.c --- */
struct node_place *node_known(const struct transport *t, uint32_t number);
struct node_place *node_of(struct transport *t, uint32_t number);
struct conn *peer_conn(const struct transport *t, uint32_t peer);
/* The handshake is over: gives it its number; or retires or ends it, see its state then. */
void peers_take(struct conn *conn);
void peers_welcomed(struct conn *conn);
/* It is ended; then, out of any call, closed. */
void peers_ended(struct conn *conn);
void peers_closed(struct conn *conn);
void peers_tell_lost(struct transport *t, struct node_place *node);

#endif
