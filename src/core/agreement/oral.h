/* SPDX-License-Identifier: MIT
 *
 * oral.h: members who may lie agree on what each of them holds, and on who may have lied.
 *
 * It is the agreement by oral messages, OM(f) of Lamport, Shostak and Pease ("The Byzantine
 * Generals Problem", 1982), with each member as the commander once: first everybody tells all
 * others what it holds, then, for some rounds, what it has been told, and by whom. A value is 64
 * bits; a member that says nothing has said ORAL_NOTHING.
 *
 * Law
 *   M1  With `count` members, of which at most oral_faults(count) do not do as they should, all
 *       others decide the same of each member, liars included.
 *   M2  What they decide of a member that does as it should is what it holds.
 *   M3  oral_blame calls nobody a liar who is none, as long as no more lie than it takes for
 *       possible; and a liar whom nobody could contradict is not found.
 *
 * With two or three members one liar is enough to break M1 and M2; still much can be seen then.
 */
#ifndef PACTFS_GROUP_ORAL_H
#define PACTFS_GROUP_ORAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/bytes.h"

#define ORAL_MOST    7u   /* members: they say 1,092 things; with ten it would be 72,900 */
#define ORAL_ROUNDS  3u   /* of ORAL_MOST members */
#define ORAL_PLACES  399u /* ways by which something comes: 7 + 7^2 + 7^3 */
#define ORAL_SAID    20u  /* things that one member tells another in one round, at most */
#define ORAL_NOTHING UINT64_C(0)

/* By whom something came: the first held it, each further one was told by the one before. Members
 * are numbers from 0 on, and nobody is in it twice. */
struct oral_path {
    uint32_t length; /* 1 to ORAL_ROUNDS: the round in which it came */
    uint8_t by[ORAL_ROUNDS];
};

struct oral_said {
    struct oral_path path; /* with who says it now as the last */
    uint64_t value;
};

/* What one member holds and was told. */
struct oral {
    uint32_t count, self, round; /* round 0: it has ended */
    uint64_t own;
    uint64_t told[ORAL_PLACES];
};

/* How many of so many members may lie, so that the others still agree. */
uint32_t oral_faults(uint32_t count);
/* In how many rounds they agree: one more; but always two if there is anybody to pass on to. */
uint32_t oral_rounds(uint32_t count);

/* The first round begins. `count` is 2 to ORAL_MOST. */
void oral_begin(struct oral *o, uint32_t count, uint32_t self, uint64_t own);
/* What `to` is told in this round; how much it is. */
uint32_t oral_tell(const struct oral *o, uint32_t to, struct oral_said out[ORAL_SAID]);
/* False: it is of a round that is over, or nothing that this member could say. */
bool oral_hear(struct oral *o, uint32_t from, const struct oral_said *said);
/* Has everybody said everything in this round? */
bool oral_complete(const struct oral *o);
/* The time for this round is over. False: it was the last. */
bool oral_next(struct oral *o);
/* After the last round: what this member takes `member` to hold. */
uint64_t oral_decide(const struct oral *o, uint32_t member);

/* --- oral_blame.c: what somebody sees who asks all of them afterwards --- */

/* What members say of themselves and others; NULL: it does not answer. */
struct oral_reports {
    uint32_t count;
    const struct oral *of[ORAL_MOST];
};

/* A bit for each member. */
struct oral_blame {
    bool explained;    /* false: more must have lied than it takes for possible */
    uint32_t lied;     /* they have, for certain */
    uint32_t suspects; /* one of them has, at least */
    uint32_t silent;   /* nobody was told anything by it */
};

/* Two who contradict each other cannot both be honest. An explanation is a set of liars that leaves
 * no contradiction among the others; who is in each of them has lied. At most `most` are taken to
 * lie. */
struct oral_blame oral_blame(const struct oral_reports *reports, uint32_t most);
/* What most members have decided that this one holds. */
uint64_t oral_settled(const struct oral_reports *reports, uint32_t member);
/* What was heard by this way; ORAL_NOTHING also when nobody can say so. */
uint64_t oral_heard(const struct oral *o, const struct oral_path *path);

/* --- oral_text.c: as text --- */

#define ORAL_TEXT_MAX 4096u /* of all that one member knows, with the NUL */

/* "02=9f3a 12=77": member 2 says that 0 holds 9f3a, and 1 holds 77. Returns the length. */
size_t oral_print(const struct oral_said *said, uint32_t count, char *buf, size_t size);
/* Everything that was told, and by "=" what is held: for a report. */
size_t oral_print_all(const struct oral *o, char *buf, size_t size);
/* each(ctx, said) for all in it; a path of length 0 is what the sender holds. False: it is no such
 * text; some may have been given. */
bool oral_read(struct bytes text, uint32_t count,
               void (*each)(void *ctx, const struct oral_said *said), void *ctx);
/* What oral_print_all wrote, of member `self`. False: it is no such text. */
bool oral_read_all(struct bytes text, uint32_t count, uint32_t self, struct oral *out);

#endif
