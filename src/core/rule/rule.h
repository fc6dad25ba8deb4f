/* SPDX-License-Identifier: MIT
 *
 * rule.h: small programs that travel with an update and say what it does: a part of Lua 5.4.
 *
 * Each replica runs them when the update takes effect there (replica/gossip/bayou/ruled.c), maybe
 * several times, and all have to come to the same. So the interpreter is the core's own: liblua
 * salts its hashes with addresses and the time, on which the memory that a program takes and the
 * length of some tables depend, and its releases count instructions differently.
 *
 * Law
 *   RU1  What a rule does follows from its text, its words, and what the files hold. There is no
 *        clock, no chance, no address and no fraction, and a table is in the order of its keys.
 *   RU2  Its limits count steps and units, which are the same on every machine.
 *   RU3  What works here does the same in Lua 5.4, or one of the things that Lua leaves open: in
 *        which order `pairs` goes, how long a table with gaps is. Whatever else Lua has is refused.
 *   RU4  A text means the same to all later versions, also one that fails: replicas of several may
 *        meet it. Whoever adds something to the language gives requests another form (request.c).
 *   RU5  A rule changes or removes no file that it has not read, so it destroys nothing unseen.
 */
#ifndef PACTFS_RULE_RULE_H
#define PACTFS_RULE_RULE_H

#include "core/base/arena.h"
#include "core/base/bytes.h"
#include "core/base/err.h"

#define RULE_TEXT_MAX   8192u /* bytes: with the rest of its update it can be decided (LZ8) */
#define RULE_WORDS_MAX  32u
#define RULE_FILE_MAX   65536u /* bytes of a file */
#define RULE_NAMES_MAX  1000u  /* in a directory that it lists */
#define RULE_MAKES_MAX  3u     /* files that were not there */
#define RULE_ANSWER_MAX 200u   /* bytes */

struct rule_fault {
    uint32_t line;  /* from 1; 0: the rule itself has said what follows */
    char text[200]; /* a sentence without its full stop */
};

/* The files that a rule may use: those of one directory. What POSIX calls an error ends the rule,
 * and is its fault; of any other it does not know, and rule_run returns that. */
struct rule_files {
    enum err (*read)(struct rule_files *files, struct bytes name, struct bytes *out);
    /* `known`: the rule has looked at what is there. Else EXIST, if there is something (RU5).
     * LIMIT: RULE_MAKES_MAX. */
    enum err (*write)(struct rule_files *files, struct bytes name, struct bytes text, bool known);
    enum err (*remove)(struct rule_files *files, struct bytes name);
    /* RULE_NAMES_MAX at most, in any order. LIMIT: there are more. */
    enum err (*names)(struct rule_files *files, struct bytes **out, uint32_t *count);
};

struct rule_call {
    const struct bytes *words;
    uint32_t count;
    struct rule_files *files;
};

struct rule_outcome {
    bool failed; /* then nothing of it counts, and `fault` says why */
    struct rule_fault fault;
    struct bytes answer; /* what it returned, as text */
};

struct rule; /* its text, parsed */

/* NULL: it is none, and the fault says why. It points into the text, and the arena. */
const struct rule *rule_parse(struct bytes text, struct arena *arena, struct rule_fault *fault);
/* OK: *out says what became of it. */
enum err rule_run(const struct rule *rule, const struct rule_call *call, struct arena *arena,
                  struct rule_outcome *out);

#endif
