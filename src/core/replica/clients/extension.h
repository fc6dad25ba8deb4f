/* SPDX-License-Identifier: MIT
 *
 * extension.h: what a scheme may add to the serving of clients. Its engine passes the tables below
 * to clients_new; this folder knows no implementation of them. An extension sees
 * `struct clients_context`, and may call serve.h and transaction.h.
 */
#ifndef PACTFS_REPLICA_CLIENTS_EXTENSION_H
#define PACTFS_REPLICA_CLIENTS_EXTENSION_H

#include "core/replica/clients/clients.h"
#include "core/replica/clients/serve.h"
#include "core/replica/clients/transaction.h"

/* Inode numbers from <= n < to, which are valid in the leader's term `reign`. */
struct numbers {
    uint64_t from, to, reign;
};

/* Transactions log their operations, so that other replicas can replay them. Only the leader runs
 * such transactions. */
struct replay_ops {
    /* The operation cannot be replayed. */
    bool (*refuses)(const struct fs_op *op);
    /* The operation succeeded: t->carried grows by it. LIMIT: the log is full. */
    enum err (*note)(struct transaction *t, const struct request *request);
    /* An inode number that no other partition uses, from `spare`, which it refills. */
    uint64_t (*number)(struct env *env, struct numbers *spare);
};

/* All of it outlives the extension. */
struct clients_context {
    struct clients *clients;
    struct group *group;
    struct env *env;
    struct store *store;
    struct replica *replica;
    const struct timing *timing;
    const struct replay_ops *replay; /* or NULL */
    struct transactions *transactions;
    const struct call_list *parked; /* see call_block */
    uint32_t record_bytes;          /* as in rm_options */
    uint64_t transaction_bytes;
};

/* Transactions run at any replica, their host, and the leader certifies them at commit. */
struct hosting;
struct hosting_ops {
    struct hosting *(*make)(const struct clients_context *context); /* never NULL */
    void (*destroy)(struct hosting *h);                             /* after `end_all` */
    void (*tick)(struct hosting *h); /* whether or not this replica leads */
    void (*end_all)(struct hosting *h);

    /* A message between a host and the leader. False: it is of another kind. */
    bool (*deliver)(struct hosting *h, uint32_t from, const struct message *m);
    /* A client's request. False: it is served like any other. */
    bool (*takes)(struct hosting *h, uint32_t from, const struct message *m);
    /* The transaction that a message names; NULL: it does not run here. */
    struct transaction *(*find)(const struct hosting *h, const struct message *m);
    /* The leader's reply to a client passes through this replica. */
    void (*answered)(struct hosting *h, const struct message *m);

    /* Must this BEGIN be parked? The extension calls calls_go_on when it may proceed. */
    bool (*waits)(struct hosting *h, struct call *call);
    void (*begun)(struct hosting *h, struct call *call, struct transaction *t);
    /* False: its commit is aborted. */
    bool (*may_commit)(const struct hosting *h, const struct transaction *t);
};

/* The reply to a change says which of the client's cached answers stay valid. */
struct cache_hint_ops {
    /* The change is about to be committed, behind the record `last`. */
    void (*note)(struct call *call, struct stamp last);
    void (*tell)(const struct call *call, struct message *reply);
};

#endif
