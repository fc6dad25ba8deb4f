/* SPDX-License-Identifier: MIT
 *
 * cast_speech.h: what members say to each other: cast_wire.c.
 */
#ifndef PACTFS_GROUP_CAST_SPEECH_H
#define PACTFS_GROUP_CAST_SPEECH_H

#include "core/multicast/cast.h"

enum speech_kind {
    SPEECH_SAY = 1, /* an entry of a stream, by whoever has it */
    SPEECH_HAVE,    /* what is here, and what is missing */
    SPEECH_GIVE,    /* SEQUENCER: a message, to the one that says it */
    SPEECH_RANK,    /* AGREED: a place for a content, to the one that said it */
    SPEECH_SHUT,    /* CA3, by one that wants another view */
    SPEECH_STATE,   /* the answer: what is here */
    SPEECH_WANT,    /* entries of a stream, from a number on */
    SPEECH_CUT,     /* what would count */
    SPEECH_FULL,    /* the answer: all of it is here */
    SPEECH_JOIN,    /* by one that is no member */
    SPEECH_BYE,     /* by one that is about to end */
    SPEECH_KINDS
};

/* In a total order; no two contents have the same. */
struct rank {
    uint64_t count;
    uint32_t by; /* the member that proposed it */
};

struct said {
    bool verdict;
    uint32_t origin; /* of a content: whose message it is, */
    uint64_t number; /* and which */
    uint64_t about;  /* of a verdict: the entry that gets `rank` */
    struct rank rank;
    uint64_t past[GROUP_MAX]; /* CAUSAL: of each stream, so much had been delivered */
};

struct speech {
    enum speech_kind kind;
    uint64_t view, life;      /* of the sender */
    uint32_t count;           /* of the members; 0 where nothing is said by member */
    uint64_t have[GROUP_MAX]; /* HAVE, STATE: of each stream; CUT: would count */
    uint64_t done[GROUP_MAX]; /* HAVE */
    uint32_t missing;         /* HAVE: a bit for each stream */
    bool settled;             /* HAVE */
    uint32_t stream;          /* SAY, WANT */
    uint64_t at;              /* SAY, WANT, RANK: the entry; GIVE: the number of the message */
    uint64_t sure;            /* SAY: of the stream, as its sender knows; RANK: the count */
    uint64_t attempt;         /* SHUT, STATE, CUT, FULL */
    struct said said;         /* SAY */
    struct bytes bytes;       /* SAY, GIVE */
    bool repeated;            /* SAY, GIVE: for the owner (cast_action); it is not encoded */
};

/* At most so many bytes, and those of the message. */
#define SPEECH_HEAD_MAX 512u

size_t speech_encode(const struct speech *speech, uint8_t *out); /* without `bytes` */
bool speech_decode(struct bytes bytes, struct speech *out);      /* points into them */

#endif
