/* SPDX-License-Identifier: MIT
 *
 * vote.c: see vote.h.
 *
 * Law
 *   BV1  What counts is how many members have signed one statement, never how many signatures there
 *        are: one key can make any number of them.
 */
#include "core/replica/pbft/vote.h"

#include "core/base/assert.h"
#include "core/base/mutants_byzantine.h"

[[gnu::nonstring]] static const char word[8] = "pactvote";

#define STATEMENT (VOTE_BYTES - SIGN_SIGNATURE)
#define TEXT      (8u + 16u + STATEMENT)

static void put_statement(struct cursor *c, const struct vote *vote)
{
    put_u8(c, (uint8_t)vote->kind);
    put_u8(c, (uint8_t)vote->member);
    put_u64(c, vote->height);
    put_u32(c, vote->round);
    put_u32(c, vote->prepared);
    put_bytes(c, vote->digest, SIGN_DIGEST);
}

static struct bytes text_of(const struct voters *voters, const struct vote *vote,
                            uint8_t into[TEXT])
{
    struct cursor c = cursor_over(into, TEXT);
    put_bytes(&c, word, sizeof word);
    put_bytes(&c, voters->volume, 16);
    put_statement(&c, vote);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){into, TEXT};
}

void vote_sign(const struct voters *voters, struct vote *vote)
{
    uint8_t text[TEXT] = {0};
    voters->signer->ops->sign(voters->signer, text_of(voters, vote, text), vote->signature);
}

bool vote_holds(const struct voters *voters, const struct vote *vote)
{
    uint8_t text[TEXT] = {0};
    return vote->member < voters->charter->count &&
           voters->signer->ops->verify(voters->signer, voters->charter->members[vote->member].key,
                                       text_of(voters, vote, text), vote->signature);
}

void vote_put(struct cursor *c, const struct vote *vote)
{
    put_statement(c, vote);
    put_bytes(c, vote->signature, SIGN_SIGNATURE);
}

bool vote_get(struct cursor *c, struct vote *vote)
{
    *vote = (struct vote){0};
    if (cursor_left(c) < VOTE_BYTES)
        return false;
    uint8_t kind = get_u8(c);
    vote->kind = (enum vote_kind)kind;
    vote->member = get_u8(c);
    vote->height = get_u64(c);
    vote->round = get_u32(c);
    vote->prepared = get_u32(c);
    memcpy(vote->digest, get_bytes(c, SIGN_DIGEST), SIGN_DIGEST);
    memcpy(vote->signature, get_bytes(c, SIGN_SIGNATURE), SIGN_SIGNATURE);
    return kind > 0 && kind < VOTE_KINDS && vote->member < GROUP_MAX &&
           vote->prepared <= vote->round && (kind == VOTE_CHANGE || !vote->prepared);
}

/* --- certificates --- */

void certificate_put(struct cursor *c, const struct certificate *certificate)
{
    put_u8(c, (uint8_t)certificate->count);
    for (uint32_t i = 0; i < certificate->count; i++)
        vote_put(c, &certificate->votes[i]);
}

bool certificate_get(struct cursor *c, struct certificate *certificate)
{
    *certificate = (struct certificate){.count = get_u8(c)};
    if (c->bad || certificate->count > GROUP_MAX) {
        certificate->count = 0;
        return false;
    }
    for (uint32_t i = 0; i < certificate->count; i++)
        if (!vote_get(c, &certificate->votes[i]))
            return false;
    return true;
}

static bool supports(const struct vote *vote, const struct vote *what)
{
    bool kind =
        vote->kind == what->kind || (what->kind == VOTE_PREPARE && vote->kind == VOTE_PROPOSE);
    return kind && vote->height == what->height && vote->round == what->round &&
           (what->kind == VOTE_CHANGE || vote_same(vote, what));
}

bool certificate_proves(const struct voters *voters, const struct certificate *certificate,
                        const struct vote *what)
{
    uint32_t members = 0, count = 0;
    for (uint32_t i = 0; i < certificate->count; i++) {
        const struct vote *vote = &certificate->votes[i];
        bool again = members >> vote->member & 1 && !MUTANT(signatures_counted);
        if (again || !supports(vote, what) || !vote_holds(voters, vote))
            continue;
        members |= 1u << vote->member;
        count++;
    }
    return count >= charter_quorum(voters->charter);
}

/* --- lies --- */

bool votes_contradict(const struct vote *a, const struct vote *b)
{
    return a->member == b->member && a->kind == b->kind && a->height == b->height &&
           a->round == b->round && (!vote_same(a, b) || a->prepared != b->prepared);
}

const char *proof_text(const struct vote *what)
{
    static const char *const texts[VOTE_KINDS] = {
        [VOTE_PROPOSE] = "signed two different proposals",
        [VOTE_PREPARE] = "supported two different proposals",
        [VOTE_COMMIT] = "committed to two different proposals",
        [VOTE_CHANGE] = "said two different things of what it had prepared",
    };
    return texts[what->kind];
}

uint32_t proof_names(const struct voters *voters, struct bytes proof, struct vote *what)
{
    struct cursor c = cursor_over(proof.data, proof.len);
    struct vote other;
    bool sound = proof.len == PROOF_BYTES && vote_get(&c, what) && vote_get(&c, &other);
    if (!sound || !votes_contradict(what, &other) || !vote_holds(voters, what) ||
        !vote_holds(voters, &other))
        return CHARTER_NOBODY;
    return what->member;
}
