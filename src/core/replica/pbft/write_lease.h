/* SPDX-License-Identifier: MIT
 *
 * write_lease.h: write leases, as far as clients and replicas must agree on them. With one, a
 * client acknowledges changes from its cache, and has many of them ordered as one letter.
 *
 * Definitions
 *   term      a client's random name for one lease, from its taking to its end. Each letter has it
 *             in request.epoch
 *   held      the inodes that changes with LEASE_TAKE have written, and the lease's new ones
 *   bundle    acknowledged changes, with consecutive sequence numbers, as one letter
 *   turn      the sequence number of the first change that has not been made
 *   promise   a replica's: it will not break the lease for READ_LEASE_NS
 *
 * Invariants
 *   WQ1  Leases are objects of the volume, and change only by ordered letters. So correct replicas
 *        agree on them, and no replica can grant, lose or break one alone.
 *   WQ2  A correct replica answers AGAIN to a letter of another term that reads or writes a held
 *        inode. Every quorum of answers includes one that has executed the taking.
 *   WQ3  The client uses its cache only while 2f + 1 promises last. So a quorum that goes on
 *        without its changes includes a correct replica that has waited for the end of its promise.
 *   WQ4  The changes of a term are made in order, each once, and none behind one that has failed.
 *   WQ5  A lease is broken only after its holder has had no letter ordered for WRITE_LEASE_SILENCE,
 *        and another client has then waited for WRITE_LEASE_NOTICE, both by the batches' time.
 *   WQ6  No two leases get the same inode numbers.
 *
 * The two sides are write_leases.h and client/routing/holder.h. This file has the encodings.
 */
#ifndef PACTFS_BYZANTINE_WRITE_LEASE_H
#define PACTFS_BYZANTINE_WRITE_LEASE_H

#include "core/wire/message.h"

#define WRITE_LEASE_SILENCE INT64_C(50000000000)
#define WRITE_LEASE_NOTICE  INT64_C(10000000000)
#define WRITE_LEASE_NUMBERS (UINT64_C(1) << 14) /* of new inodes */
#define WRITE_LEASE_INODES  64u                 /* others that it holds */
#define WRITE_LEASES        8u                  /* of a volume */

/* The first byte of a letter's body. Replicas of release 0.5 ignore it. */
enum lease_verb {
    LEASE_NONE,
    LEASE_PING,    /* a read whose result is not used, so that no lease is in its way */
    LEASE_TAKE,    /* a change: the lease is to hold what it writes, and the reply to supply that */
    LEASE_CONFIRM, /* a read: a lease_outcome, which with testimony.leased is a promise */
    LEASE_BUNDLE,  /* a write of no file: a lease_outcome */
    LEASE_RETURN,  /* likewise */
    LEASE_VERBS,
};
enum lease_verb lease_verb_of(const struct message *letter);
/* The body for a verb other than BUNDLE; static. */
struct bytes lease_body(enum lease_verb verb);

/* --- bundles --- */

#define BUNDLE_CHANGES 64u
#define BUNDLE_HEADS   (512u << 10) /* bytes of all heads; one alone always fits */

struct lease_bundle {
    uint64_t numbers; /* of the lease: a term that was taken again has others */
    uint64_t first;   /* sequence number */
    uint32_t count;
    struct bundled {
        struct bytes head, data; /* a REQUEST as encoded, and its payload */
    } changes[BUNDLE_CHANGES];
};

/* The letter's body and payload, in the arena. */
void lease_bundle_encode(const struct lease_bundle *bundle, struct arena *arena, struct bytes *body,
                         struct bytes *payload);
/* DECODE: it is none. Points into both. */
enum err lease_bundle_decode(struct bytes body, struct bytes payload, struct lease_bundle *out);

/* --- what replicas answer: the value of the result --- */

enum lease_failure { FAILURE_NONE, FAILURE_NOSPC, FAILURE_REFUSED, FAILURE_LOST, FAILURES };

struct lease_outcome {
    uint64_t numbers;           /* the first of the lease's; 0: the term has no lease */
    uint64_t turn;              /* 0: no change was made */
    enum lease_failure failure; /* of the change whose turn it is */
    uint32_t orphan_count;      /* inodes that the bundle has left without a name */
    uint64_t orphans[BUNDLE_CHANGES];
};
struct bytes lease_outcome_encode(const struct lease_outcome *outcome, struct arena *arena);
enum err lease_outcome_decode(struct bytes value, struct lease_outcome *out);

/* --- the leases of a volume: one object --- */

struct write_lease {
    uint64_t term, numbers, turn;
    int64_t heard, noticed; /* WQ5; noticed 0: no client waits */
    enum lease_failure failure;
    bool ended; /* it holds nothing, and stays for a client that repeats a bundle */
    uint32_t count;
    uint64_t inos[WRITE_LEASE_INODES];
};

struct lease_table {
    uint64_t taken; /* leases, ever: WQ6 */
    uint32_t count;
    struct write_lease leases[WRITE_LEASES];
};
struct bytes lease_table_encode(const struct lease_table *table, struct arena *arena);
enum err lease_table_decode(struct bytes value, struct lease_table *out);

bool write_lease_holds(const struct write_lease *lease, uint64_t ino);

#endif
