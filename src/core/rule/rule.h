/* SPDX-License-Identifier: MIT
 *
 * rule.h: small Lua programs that travel with an update and say what it does.
 *
 * Each replica runs them when the update takes effect there (replica/gossip/bayou/ruled.c), maybe
 * several times, and all have to get the same result. sandbox/ runs Lua 5.4 on liblua.
 *
 * Invariants
 *   RU1  What a rule does follows from its text, its words, and what the files hold. There is no
 *        clock, random number or address, and a table is in the order of its keys.
 *   RU2  Its limits count steps, which are the same on every machine and bound time and memory.
 *   RU3  What works here does the same in Lua 5.4, or one of the things that Lua leaves open: the
 *        order of `pairs`, the length of a table with holes, the order of equal values in a sort.
 *   RU4  A request means the same to all later versions, also one that fails: replicas of several
 *        may meet it. A change to the language or its charges needs another form (request.c).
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
#define RULE_STEPS_MAX  1000000u

struct rule_fault {
    uint32_t line;  /* from 1; 0: the rule itself has said what follows */
    char text[200]; /* a sentence without its full stop */
};

/* The files that a rule may use: those of one directory. What POSIX calls an error ends the rule,
 * and is its fault; of any other it does not know, and rule_run_lua returns that. */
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

/* OK: *out says what became of it; the answer is in the arena. `call` NULL: it is only compiled. */
enum err rule_run_lua(struct bytes text, const struct rule_call *call, struct arena *arena,
                      struct rule_outcome *out);

/* As memcmp; a prefix comes first. */
int rule_text_order(struct bytes a, struct bytes b);
/* Can it be the name of a file in a directory? */
bool rule_is_name(struct bytes name);

#endif
