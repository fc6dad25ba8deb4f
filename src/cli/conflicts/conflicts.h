/* SPDX-License-Identifier: MIT
 *
 * conflicts.h: what was changed on two machines that did not know of each other, and what became of
 * it: a volume's list, and what people do about it.
 *
 *   command.c    arguments and answers
 *   list.c       reading the list
 *   copies.c     finding the conflict copies of session semantics
 *   settle.c     forgetting; of two versions of a file, one stays
 *   merge.c      the two become one
 *   procedure.c  how: a rule for lines of text, or a command
 *   pair.c       both versions and the one before them; the merged one takes their place
 */
#ifndef PACTFS_CLI_CONFLICTS_CONFLICTS_H
#define PACTFS_CLI_CONFLICTS_CONFLICTS_H

#include "admin/snapshot.h"
#include "cli/dir_path.h"
#include "core/merge/merge.h"

struct conflict {
    uint64_t dir, ino, key, ns; /* ns: when it was changed on the machine that was away */
    uint64_t began; /* names the volume's state that this machine had seen, or is the inode of the
                       common ancestor; 0: neither is known */
    uint32_t machine, other; /* where it was made; and the change that it met, or 0 */
    uint32_t fate;           /* enum apart_fate */
    bool settled;            /* what lay beside a file was removed, or renamed */
    char *name, *path;
    /* Of a conflict copy such as "notes.alpha-2026-12-21T09.35.46Z.txt": "notes.txt" and "alpha";
     * else NULL. */
    char *first, *author;
};

/* A machine that was away, and came back. */
struct machine {
    uint32_t number;
    char *name;
};

struct conflicts {
    struct errand *errand;
    const struct cell_file *cell; /* has the names of nodes */
    struct conflict *all;         /* the latest first */
    uint32_t count, room;
    struct machine *machines;
    uint32_t machine_count, machine_room;
    struct dir_paths paths;
    uint64_t state, state_txn; /* pair.c: an earlier state that is being read; 0: none */
};

/* --- list.c --- */

enum err conflicts_read(struct conflicts *c);
/* Takes out what somebody has settled by removing a version. */
void conflicts_drop_settled(struct conflicts *c);
void conflicts_free(struct conflicts *c);
const char *conflicts_machine(const struct conflicts *c, uint32_t number);

enum version { VERSION_NEITHER, VERSION_NAMED, VERSION_BESIDE };
/* Which of two versions is meant by "named", "beside", the name of a machine, or "others". */
enum version conflicts_version(const struct conflicts *c, const struct conflict *one,
                               const char *who);
bool conflicts_may_mean(const struct conflicts *c, const char *who); /* of any conflict */

/* Where "-2026-12-21T09.35.46Z" begins in the name of a conflict copy; 0: nowhere. */
size_t conflict_time_in(const char *name);
#define CONFLICT_TIME_LENGTH 21u

/* --- copies.c --- */

static inline bool conflicts_are_of_sessions(const struct conflicts *c)
{
    const struct contract *contract = errand_contract(c->errand);
    return contract->share == SHARE_SESSION && contract->conflict == CONFLICT_KEEP_BOTH;
}

/* Each has an `author`, but no `first`: a host name may have dots too. */
enum err conflicts_find_copies(struct conflicts *c);

/* --- settle.c --- */

/* `patterns` ends with NULL, and none means all. A pattern is for the whole path, or for its last
 * name, of what lies beside a file or of the file. */
bool conflict_meant(const char *const *patterns, const struct conflict *one);
/* Keeps the version of `who`, or with NULL forgets, all that are meant. Sets the exit code after
 * saying what was done. */
enum err conflicts_settle(struct conflicts *c, const struct arguments *arguments, const char *who,
                          int *code);
enum err conflict_forget(struct conflicts *c, const struct conflict *one);

/* --- merge.c --- */

/* Merges all that are meant. Sets the exit code after saying what was merged and what not. */
enum err conflicts_merge(struct conflicts *c, const struct arguments *arguments, int *code);

/* --- pair.c --- */

struct pair {
    uint64_t named, beside; /* inodes */
    struct bytes name;      /* of the file */
    struct text texts[3];   /* what they hold: MERGED_* */
    bool known;             /* what was there before is */
};
enum { MERGED_NAMED, MERGED_BEFORE, MERGED_BESIDE };

/* NOENT: there are not two files any more; ISDIR: one is a directory; FBIG: one is too large to be
 * merged. */
enum err pair_read(struct conflicts *c, const struct conflict *one, struct pair *out);
/* All at one moment: the file has this content, and nothing lies beside it. ABORTED: one of them
 * was changed meanwhile, and nothing has happened. */
enum err pair_replace(struct conflicts *c, const struct conflict *one, const struct pair *pair,
                      struct bytes merged);
void pair_free(struct pair *pair);

/* --- procedure.c --- */

/* `procedure`: text, union, or a command. NULL: `out` has the result; otherwise why there is none,
 * a part of a sentence, valid until the next call. */
const char *procedure_run(const char *procedure, const struct pair *pair, struct text *out);

#endif
