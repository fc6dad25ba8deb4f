/* SPDX-License-Identifier: MIT
 *
 * kept.h: of which files a hoard keeps the contents (store/elsewhere.h).
 *
 * Words
 *   roots  files and directories that somebody chose, by their inodes; and what has their names
 *   kept   they, and what is below them; and some files besides, which come and go. A full hoard
 *          keeps every file
 *
 * Law
 *   KP1  What is kept and is elsewhere is fetched from the primary (fetcher.h). All the while the
 *        copy is the same volume at the same stamp.
 *   KP2  Names tell what is kept before its contents come. So what others write in a directory that
 *        is kept, or move there, is fetched or stays.
 *   KP3  While the machine has changes of its own nothing is fetched, and nothing let go.
 *   KP4  While programs have answers to changes that the primary has not made, all that comes
 *        stays, and nothing is let go: what these are about is here when the copy has to make them.
 */
#ifndef PACTFS_REPLICA_APART_KEPT_H
#define PACTFS_REPLICA_APART_KEPT_H

#include "core/replica/group.h"
#include "core/replica/offline/follower.h"
#include "core/store/elsewhere.h"

struct kept;

struct kept_options {
    struct env *env;
    struct group *group; /* all of these outlive it */
    struct store *store; /* a hoard */
    uint64_t retry_ns;   /* what was asked for and did not come is asked for again */
    void (*failed)(struct group *group, enum err err); /* the store has */
};

/* Never NULL; keeps nothing yet. */
struct kept *kept_new(const struct kept_options *options);
void kept_free(struct kept *k);
void kept_abandon(struct kept *k); /* as if the process had died; for tests */
/* From now on these count; copied. NULL: every file. */
void kept_choose(struct kept *k, const struct follower_part *part);
/* From now on these files are kept besides, and no longer those that were; copied. */
void kept_also(struct kept *k, const uint64_t *inos, uint32_t count);
/* Is it a root, or below one, as far as is known yet? */
bool kept_was_chosen(const struct kept *k, uint64_t ino);
/* KP4; NULL: never. */
void kept_set_debtor(struct kept *k, bool (*owes)(void *ctx), void *ctx);
/* KP3 begins. */
void kept_hold(struct kept *k);
/* From time to time; `may`: KP3, and the copy is whole. */
void kept_tick(struct kept *k, bool may);
/* OBJECTS with the stamp ZERO. */
void kept_deliver(struct kept *k, uint32_t from, const struct message *message);
/* Is something of this file elsewhere? */
bool kept_lacks(struct kept *k, uint64_t ino);

/* all: nothing that is kept is elsewhere; full: the disk is, and nothing more is fetched. */
void kept_status(const struct kept *k, bool *all, bool *full);

#endif
