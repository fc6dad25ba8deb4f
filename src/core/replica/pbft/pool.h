/* SPDX-License-Identifier: MIT
 *
 * pool.h: what clients ask for, and what they are answered. The law is in pool.c.
 */
#ifndef PACTFS_BYZANTINE_POOL_H
#define PACTFS_BYZANTINE_POOL_H

#include "core/replica/execute.h"
#include "core/replica/pbft/batch.h"
#include "core/replica/pbft/letter.h"
#include "core/replica/pbft/progress.h"
#include "core/replica/pbft/vote.h"

#define POOL_ITEMS 4096u
#define POOL_BYTES (64u << 20)
#define READS_MOST 256u         /* under way */
#define READ_BYTES (512u << 10) /* of the letter: names and groups, and no contents */
#define PASSES     64u          /* that were verified, remembered */

struct byzantine;
struct lease_use;

/* A machine that has shown a letter, and of which client. */
struct reader {
    uint32_t from;
    uint64_t session;
};

/* Who wants the answer. Any that has seen a letter can send it, too: f others and the client. */
#define ASKERS (GROUP_MAX / 3 + 1)
struct asker {
    uint32_t from;     /* 0: nobody */
    uint64_t question; /* its number for that */
    bool whole;
};

struct item {
    struct item *next;
    enum item_kind kind;
    struct wait_start since, heard; /* when it came; when a client asked for it last */
    uint64_t session, serial;
    uint32_t slot;
    bool is_bundle;          /* write_lease.h */
    bool only_authenticated; /* BP5: its signature has not been verified */
    struct asker askers[ASKERS];
    size_t len;
    uint8_t bytes[];
};

void pool_ask(struct byzantine *b, uint32_t from, const struct message *m);
/* What all replicas judge alike of a letter. `asked`: its request, in the arena. DECODE: none. */
enum err letter_open(struct byzantine *b, struct bytes bytes, struct arena *arena,
                     struct message *asked);
bool letter_signed(struct byzantine *b, struct bytes bytes);
/* Who waits for this answer, or NULL. */
struct item *pool_find(struct byzantine *b, const struct message *asked);
/* What the letter adds to the disks, about: a copy takes more than the request for it. */
size_t letter_weight(struct byzantine *b, struct bytes bytes);
void pool_done(struct byzantine *b, const struct item *done);
void pool_tire(struct byzantine *b); /* what nobody asks for any more */
/* BP5: drops the letters whose signatures are not valid. */
void pool_verify(struct byzantine *b);
void pool_pass_on(struct byzantine *b);
/* The oldest item for whose absence the leader is to blame (BP7), or NULL. */
const struct item *pool_oldest_owed(const struct byzantine *b);
void pool_drop_done(struct byzantine *b); /* what was carried out */
enum err may_ask(const struct fs_op *op);
/* Into the request, what was asked for; what is read goes into the arena. */
void take_operation(struct request *request, const struct message *asked, struct arena *arena);
void pool_add_proof(struct byzantine *b, const struct vote *a, const struct vote *other);
void pool_drop_all(struct byzantine *b);
/* The keys have changed: forgets all that was verified with the old ones. Clients ask again. */
void pool_forget_clients(struct byzantine *b);
/* Sends it to the client with that session, if its machine is still known. */
void tell_readers(struct byzantine *b, uint64_t session, const struct message *m);
void reads_abandon(struct byzantine *b);
/* The answer to the question of `to`: a REPLY with the result, and what was read. */
struct saying {
    uint32_t to;
    uint64_t question;
    bool whole, leased;
    const struct message *asked;
    enum err err;
    const struct fs_result *result;
    struct bytes data;
    const struct lease_use *use; /* or NULL */
};
void answer(struct byzantine *b, const struct saying *saying);

/* --- carry.c: answers that are in the volume --- */

/* The serial of the slot's last change; 0: there was none. */
void kept_serial(struct byzantine *b, const struct message *asked, uint64_t *serial);
/* What was answered to it; the result is in the arena. NOENT: nothing was. */
struct kept_reply {
    uint64_t serial;
    enum err err;
    struct fs_result result;
};
enum err kept_answer(struct byzantine *b, const struct message *asked, struct arena *arena,
                     struct kept_reply *out);

#endif
