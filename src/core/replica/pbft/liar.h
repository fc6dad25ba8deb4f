/* SPDX-License-Identifier: MIT
 *
 * liar.h: a replica that lies: a net that changes what an honest replica manager sends, and signs
 * it anew with the replica's own key. For the simulator, and for demonstrations; nothing else makes
 * one.
 */
#ifndef PACTFS_BYZANTINE_LIAR_H
#define PACTFS_BYZANTINE_LIAR_H

#include "core/replica/pbft/charter.h"
#include "core/wire/message.h"

enum lie {
    LIE_ANSWERS = 1,   /* clients are told something else */
    LIE_PROPOSALS = 2, /* as the leader it proposes different batches to different members */
    LIE_VOTES = 4,     /* it votes for one thing towards some, and for another towards others */
    LIE_SILENCE = 8,   /* some members hear nothing of it */
    LIE_REPLAY = 16,   /* it says again what it said long ago */
    LIE_STATE = 32,    /* it gives wrong objects to members that copy the volume */
    LIE_FORGED = 64,   /* clients are told something else, in the name of others, too */
    LIE_OLD = 128,     /* clients are told what was right before */
    LIES = 256,
};

struct liar_options {
    struct env *env;
    struct net *net; /* the real one */
    struct signer *signer;
    const struct charter *charter; /* outlives it */
    uint8_t volume[16];
    uint32_t lies; /* bits of enum lie; may be changed by liar_set */
};

struct net *liar_new(const struct liar_options *options);
void liar_set(struct net *liar, uint32_t lies);
void liar_free(struct net *liar);

#endif
