/* SPDX-License-Identifier: MIT
 *
 * world.h: replicas that all take changes, in memory: journals over volumes of the fixture, and
 * updates that go from one to another in any order.
 */
#ifndef PACTFS_TESTS_LAZY_WORLD_H
#define PACTFS_TESTS_LAZY_WORLD_H

#include "../fs/fixture.h"
#include "core/base/chance.h"
#include "core/replica/gossip/journal.h"

#define COMMITS  4000u /* updates with final places */
#define REPLICAS 6u    /* the last one gets everything at the end, in order */

struct replica {
    struct world *w;
    uint32_t number; /* from 1 on */
    struct fixture volume;
    struct journal *journal;
    uint64_t earlier_anew; /* fates[APART_ANEW] of the journals before its restarts */
    struct fs_result result;
    struct fixture backup;    /* no items: there is none */
    struct fixture *plain;    /* does the same by the file service alone; or NULL */
    struct transaction *open; /* what it does belongs to that; or NULL */
    uint32_t supplied;        /* objects that its journal has read */
};

struct world {
    struct replica replicas[REPLICAS];
    bool commits; /* the order is committed */
    bool judges;  /* there are transactions */
    struct journal_place committed[COMMITS];
    uint32_t committed_count;
    uint64_t decided; /* the time of the last decision */
    uint32_t count;
    struct chance chance;
    uint64_t now; /* nanoseconds */
    uint64_t most_bytes;
    bool shows;
};

void world_begin(struct world *w, uint64_t seed, uint32_t replicas);
/* The same, with transactions. */
void world_begin_judged(struct world *w, uint64_t seed, uint32_t replicas);
void world_end(struct world *w);
uint32_t draw(struct world *w, uint32_t n);

/* The process is started anew. */
void replica_restart(struct replica *r);
enum err replica_do(struct replica *r, struct fs_op *op);
/* What the replica does from now on is a transaction, until it is committed: together.c. */
void together_begin(struct replica *r);
enum err together_do(struct replica *r, struct fs_op *op);
enum err together_commit(struct replica *r);
/* What is here gets its final place, if this replica can decide that now: two of them stand for
 * more than half, and one has to know all decisions. */
void replica_order(struct replica *r);
/* The same request of a client, asked of both, as if the first had not answered. */
void ask_both(struct replica *first, struct replica *second, struct fs_op *op);
/* One replica tells another what that lacks: `most` bytes. */
void replica_tell(struct replica *from, struct replica *to, uint32_t most);
/* Likewise, but the disk there is full. */
void replica_tell_in_vain(struct replica *from, struct replica *to);
void replica_settle(struct replica *r);
void replica_trim(struct replica *r, uint64_t floor);
/* What it had at that time is put back, as from a backup. */
void replica_back_up(struct replica *r);
void replica_restore(struct replica *r);
/* Files without a name are given up, where that harms nobody. */
void replica_reclaim(struct replica *r);
/* Somebody has looked at a conflict, and wants to hear no more of it. */
void replica_forget(struct replica *r);
/* All know all, and forget what nobody needs any more. */
void world_tidy(struct world *w);
/* All know all. */
void world_converge(struct world *w);
/* Has it, but for what only replicas keep, what the plain volume has? */
bool replica_is_plain(const struct replica *r);
void there_is_one_decision_for_each_place(void **state); /* council_test.c */
void who_has_lost_its_seat_listens_first(void **state);  /* likewise */
void a_reported_value_is_carried(void **state);          /* likewise */
void verdicts_by_example(void **state);                  /* judge_test.c */
void what_stays_fits_into_one_order(void **state);       /* likewise */
/* ruled_test.c: a rule on the files of a directory, with one word; some rule. */
enum err rule_do(struct replica *r, uint64_t dir, const char *rule, const char *word);
void rule_something(struct replica *r, uint64_t dir);
void the_later_gets_the_next_one(void **state);
void what_others_wrote_is_not_lost(void **state);
void a_rule_replaces_nothing_unseen(void **state);
void a_rule_that_fails_does_nothing(void **state);
void a_rule_that_fails_later_is_undone_whole(void **state);
void a_rule_finds_no_removed_directory(void **state);
void who_asked_may_forget(void **state);
/* All have the same tree, byte for byte. */
bool world_is_one(struct world *w);

#endif
