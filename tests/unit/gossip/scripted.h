/* SPDX-License-Identifier: MIT
 *
 * scripted.h: the scripts of reconcile/script.c, played on the replicas of world.h. They are
 * called A, B and so on, and are nodes 1, 2 and so on.
 */
#ifndef PACTFS_TESTS_GOSSIP_SCRIPTED_H
#define PACTFS_TESTS_GOSSIP_SCRIPTED_H

#include "world.h"

void scripted_begin(struct world *w, uint64_t seed, uint32_t replicas);
/* All know all, and have the same. */
void scripted_meet(struct world *w);
/* Makes so many updates that touch nothing else: those that follow come later in the order. */
void scripted_idle(struct world *w, uint32_t node, uint32_t count);
/* The inode of a path; 0: there is none. */
uint64_t scripted_find(struct world *w, uint32_t node, const char *path);

/* What script.c has, and needs. */
void play(struct world *w, uint32_t node, const char *script);
void print_tree(struct fixture *f, char *out, size_t size);
enum err machine_do(struct world *w, uint32_t node, struct fs_op *op);
struct fixture *fixture_of(struct world *w, uint32_t node);
size_t read_file(struct fixture *f, uint64_t ino, uint8_t *out, size_t room);

void no_version_is_mixed_or_lost(void **state); /* versions_random.c */

#endif
