/* SPDX-License-Identifier: MIT
 *
 * letter.h: what a client of a volume with `replicate = byzantine` and its replicas say to each
 * other, and what the client believes.
 *
 *   ASK     client -> every replica. serial: the client's number for this question, echoed (0: no
 *           answer is wanted); how: enum ask_how; whole: answer with the contents, not only with
 *           their digest; payload: a letter; body: its authenticator for this replica, or nothing
 *   ANSWER  replica -> client. serial as it came; body: a testimony; payload: the contents, a
 *           message REPLY as wire_encode makes it with its payload behind, where they were asked
 *           for
 *
 * A letter is a signed REQUEST. Its session is letter_session of the client's key, `volume` that of
 * the charter. Its serial is the time at which it was written, in microseconds since 1970, and in
 * any case greater than the last one of its slot. A request whose serial is behind that, or too far
 * from the time of the replicas, has not been carried out and never will be: it is answered UNSURE,
 * with the last serial, or that time, in last_serial. 0 there: it is so old that nobody knows.
 *
 * A request for a lock says in visit.fence in which era of its locks the client is, and in
 * visit.noted whether it takes some for its own already.
 *
 * An ANSWER with serial 0 is none, and not signed: the client waits for a lock, `granted` is the
 * number of the wait, and it does well to ask again now.
 *
 * Law
 *   LT1  What a replica carries out was written by a client that the administrator has let in.
 *   LT2  A client believes what 2f + 1 replicas have answered alike: f + 1 of them are not faulty,
 *        and one of these has every change that was believed before (Castro and Liskov; Berger,
 *        Reiser and Bessani, "Making reads in BFT state machine replication fast, linearizable,
 *        and live" (2021), for why f + 1 are too few for changes as well).
 *   LT3  What a replica signs names the letter that it answers. So nobody can have an old question
 *        answered once more, and give that out as the answer to a new one.
 *        A MAC for the replica and the client does the same as a signature: the client need not
 *        prove to anybody what it was told.
 *   LT4  A change is carried out soon after it was written, or never: nobody can keep it back, and
 *        play it when its client has long given up, or lost the locks on which it rests. Its answer
 *        is kept for much longer than that.
 *   LT5  A pinned state never changes, so f + 1 matching answers about it suffice. Each correct
 *        replica has it or says that it is gone, so f + 1 of them always match.
 *   LT6  An authenticator, a MAC of the letter, convinces its one replica as the signature would.
 *        A letter that is asked in order is signed too, since replicas forward it (pool.c, BP5).
 */
#ifndef PACTFS_BYZANTINE_LETTER_H
#define PACTFS_BYZANTINE_LETTER_H

#include "core/replica/pbft/charter.h"
#include "core/wire/message.h"

enum ask_how {
    ASK_ORDERED, /* changes, and reads that could not be answered alike */
    ASK_NOW,     /* a read, of what the replica has now */
    ASK_PROOF,   /* among replicas: one of them lies; payload: vote.h */
};

#define LETTER_SLOTS 64u /* of one client */
#define LETTER_MAX   (NET_MESSAGE_MAX - (1u << 20))
/* A payload from this size on costs a slow link enough not to be repeated lightly. */
#define LARGE_BYTES (32u << 10)
/* Data in transit extends a wait by at most so many times timing.suspect. */
#define LARGE_GRACE 30u
/* A client asks again after timing.retry, and doubles that interval at most so many times. */
#define LETTER_DOUBLINGS 4u

/* Whoever has this key may use the volume, says the owner's or a client's key of the charter. */
struct pass {
    uint8_t key[SIGN_KEY], signature[SIGN_SIGNATURE];
};
void pass_sign(struct signer *administrator, const uint8_t volume[16], const uint8_t key[SIGN_KEY],
               struct pass *out);
bool pass_holds(struct signer *signer, const struct charter *charter, const uint8_t volume[16],
                const struct pass *pass);

/* The number by which replicas know who has this key. */
uint64_t letter_session(const uint8_t key[SIGN_KEY]);

struct letter {
    struct pass pass;
    uint8_t signature[SIGN_SIGNATURE];
    struct bytes request; /* head and payload */
};

/* A letter at its client. Its signature and its authenticators all cover `text`. */
struct written_letter {
    struct bytes bytes;
    uint8_t text[8u + 16u + SIGN_DIGEST];
};

/* Without a signature yet; `request` as for wire_encode. In arena memory. */
struct written_letter letter_write(struct signer *client, const struct pass *pass,
                                   const struct message *request, struct arena *arena);
void letter_sign(struct signer *client, struct written_letter *letter);
/* LT6, for the replica with that key. Empty: these bytes are no key. */
struct bytes letter_authenticator(struct signer *client, const struct written_letter *letter,
                                  const uint8_t replica[SIGN_KEY], uint8_t into[SIGN_DIGEST]);
/* The same letter with another pass for the same key. In arena memory. */
struct bytes letter_with_pass(struct bytes letter, const struct pass *pass, struct arena *arena);
/* DECODE: not one. Verifies nothing, and points into the bytes. */
enum err letter_read(struct bytes bytes, struct letter *out);
/* LT1: the letter's own signature / that and the pass. */
bool letter_holds(struct signer *signer, const uint8_t volume[16], const struct letter *letter);
/* LT6: the letter's client has made this authenticator for the signer. Ignores the pass. */
bool letter_is_authentic(struct signer *replica, const uint8_t volume[16],
                         const struct letter *letter, struct bytes authenticator);

/* LT4. All in microseconds of the time that batches have. */
#define LETTER_LIVES UINT64_C(60000000)
#define LETTER_AHEAD UINT64_C(20000000)    /* the client's clock may be so far ahead */
#define LETTER_KNOWN UINT64_C(86400000000) /* for so long an answer is kept, at least */
static inline bool letter_is_timely(uint64_t serial, uint64_t now)
{
    return serial <= now + LETTER_AHEAD && serial + LETTER_LIVES >= now;
}
static inline bool letter_is_forgotten(uint64_t serial, uint64_t now)
{
    return serial < now && now - serial > LETTER_KNOWN;
}

/* It changes nothing, and a replica may answer it at once. A lock is a change here. */
bool letter_only_reads(const struct fs_op *op);
/* It reads the state that a backup has pinned: LT5. */
static inline bool letter_reads_pinned(const struct fs_op *op)
{
    return op->txn && fs_only_reads(op) && op->code != FS_LOCK;
}
/* The client is still there, and wants to keep its locks: a lock of no file given back. */
static inline bool letter_renews(const struct fs_op *op)
{
    return op->code == FS_LOCK && !op->ino;
}
/* Inodes without a name go so long after their last change, in nanoseconds of the batches' time.
 * Replicas do not know who has them open, so a client lists them, and touches those that it has. */
#define ORPHAN_NS INT64_C(60000000000)
/* A READDIR of this inode lists those from op.offset on: up to ORPHANS_PAGE ascending numbers in
 * result.value, 8 bytes each. Replicas of release 0.6 answer NOTSUP. */
#define ORPHANS_INO  (UINT64_C(1) << 61)
#define ORPHANS_PAGE 4096u
static inline bool letter_lists_orphans(const struct fs_op *op)
{
    return op->code == FS_READDIR && op->ino == ORPHANS_INO;
}
/* So long after it was last heard of a client has lost its locks, in nanoseconds of the batches'
 * time. It believes in them for at most LOCKS_TRUSTED; then LT4, and clocks that differ. */
#define LOCKS_LAST    INT64_C(180000000000)
#define LOCKS_TRUSTED UINT64_C(60000000000)

/* Which letter of a volume it is: no client writes two that are called the same. */
struct letter_name {
    uint64_t session, serial;
    uint32_t slot;
};

/* What a replica vouches for of an answer. */
struct testimony {
    uint32_t node;
    struct letter_name letter;
    uint64_t place; /* so many batches of the volume's order it had carried out */
    uint8_t digest[SIGN_DIGEST], signature[SIGN_SIGNATURE];
    bool by_mac; /* `signature` begins with a MAC, and that is all */
    bool leased; /* read_lease.h; one more byte, so only for a client that has asked for it */
};
#define TESTIMONY_HEAD  (4u + 20u + 8u + SIGN_DIGEST)
#define TESTIMONY_BYTES (TESTIMONY_HEAD + SIGN_SIGNATURE + 1u) /* at most */

/* `client`: its key, for a MAC; NULL: it is not known, and the testimony is signed. */
struct bytes testimony_give(struct signer *replica, const uint8_t volume[16], const uint8_t *client,
                            struct testimony *testimony, uint8_t into[TESTIMONY_BYTES]);
enum err testimony_read(struct bytes bytes, struct testimony *out);
/* The digest of an answer's contents; `payload` may be in a place of its own. The version in the
 * prefix does not count. */
void contents_digest(struct signer *signer, struct bytes reply, struct bytes payload,
                     uint8_t digest[SIGN_DIGEST]);

/* --- what the client believes: LT2 --- */

enum belief_state {
    BELIEF_OPEN,  /* more answers may settle it */
    BELIEF_HELD,  /* `contents` are what 2f + 1 have answered */
    BELIEF_LACKS, /* enough have answered alike, and none of them with the contents */
    BELIEF_SPLIT, /* whatever still comes, this will not be settled: ask in order, or again */
};

struct belief {
    struct heard_answer {
        bool heard, leased;
        uint64_t place;
        uint8_t digest[SIGN_DIGEST];
    } of[GROUP_MAX];       /* by place in the charter: the last of each */
    struct bytes contents; /* that came last and fit a testimony; its own memory */
    uint8_t digest[SIGN_DIGEST];
    bool pinned;      /* in: LT5 */
    bool leased;      /* out, with HELD: 2f + 1 of the matching answers have a lease */
    uint32_t differs; /* out, with HELD and LACKS: bits of members who have answered otherwise */
};

/* A zeroed one is a beginning. Takes in an ANSWER to the letter that it is about; one that is not a
 * member's, or of another letter, or not sound, changes nothing. */
enum belief_state belief_take(struct belief *belief, struct signer *signer,
                              const struct charter *charter, const struct letter_name *letter,
                              const struct message *answer);
void belief_forget(struct belief *belief); /* for another question, or the end */

#endif
