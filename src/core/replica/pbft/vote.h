/* SPDX-License-Identifier: MIT
 *
 * vote.h: what replicas sign when they agree on the next batch, and what several votes prove
 * together.
 *
 *   PROPOSE  the leader's: this batch, at this height, in this round. It is its PREPARE, too
 *   PREPARE  I have seen this proposal, and will support no other in this round
 *   COMMIT   2f + 1 have prepared it, and I have that on my disk
 *   CHANGE   I am in this round now, and in none before; and the last that I have prepared is ...
 */
#ifndef PACTFS_BYZANTINE_VOTE_H
#define PACTFS_BYZANTINE_VOTE_H

#include "core/replica/pbft/charter.h"

enum vote_kind { VOTE_PROPOSE = 1, VOTE_PREPARE, VOTE_COMMIT, VOTE_CHANGE, VOTE_KINDS };

struct vote {
    enum vote_kind kind;
    uint32_t member; /* place in the charter */
    uint64_t height;
    uint32_t round;
    uint32_t prepared; /* CHANGE: the round in which `digest` was prepared, and 1; 0: nothing was */
    uint8_t digest[SIGN_DIGEST], signature[SIGN_SIGNATURE];
};
#define VOTE_BYTES (1u + 1u + 8u + 4u + 4u + SIGN_DIGEST + SIGN_SIGNATURE)

/* By whom and in which volume votes are given. */
struct voters {
    const struct charter *charter;
    struct signer *signer;
    const uint8_t *volume; /* 16 bytes */
};

void vote_sign(const struct voters *voters, struct vote *vote);
bool vote_holds(const struct voters *voters, const struct vote *vote);
void vote_put(struct cursor *c, const struct vote *vote);
/* False: it is not one; the signature is not looked at. */
bool vote_get(struct cursor *c, struct vote *vote);

static inline bool vote_same(const struct vote *a, const struct vote *b)
{
    return memcmp(a->digest, b->digest, SIGN_DIGEST) == 0;
}

/* Votes of several members for one thing. */
struct certificate {
    uint32_t count;
    struct vote votes[GROUP_MAX];
};
#define CERTIFICATE_BYTES (1u + GROUP_MAX * VOTE_BYTES)

void certificate_put(struct cursor *c, const struct certificate *certificate);
bool certificate_get(struct cursor *c, struct certificate *certificate);
/* Have 2f + 1 members signed `what` (kind, height, round and, but for CHANGE, digest)? A leader's
 * PROPOSE counts as its PREPARE. */
bool certificate_proves(const struct voters *voters, const struct certificate *certificate,
                        const struct vote *what);

/* Two votes that no honest replica gives: the same member, kind, height and round, and something
 * else. */
#define PROOF_BYTES (2 * VOTE_BYTES)
bool votes_contradict(const struct vote *a, const struct vote *b);
const char *proof_text(const struct vote *what); /* "signed two different proposals"; static */
/* The member that is proven to lie, and of which kind the votes are; CHARTER_NOBODY: none. */
uint32_t proof_names(const struct voters *voters, struct bytes proof, struct vote *what);

#endif
