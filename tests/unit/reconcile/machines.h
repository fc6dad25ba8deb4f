/* SPDX-License-Identifier: MIT
 *
 * machines.h: a volume, and machines that take copies of it along, change them, and come back. All
 * in memory; what a machine does passes through its log, as bytes.
 */
#ifndef PACTFS_TESTS_APART_MACHINES_H
#define PACTFS_TESTS_APART_MACHINES_H

#include "../fs/fixture.h"
#include "core/replica/reconcile/take.h"

#define MACHINES 5u
#define ROOM     2000u /* changes in a log */

struct logged {
    struct bytes bytes;
    struct bytes contents; /* of the file, as it was then */
    uint64_t source;       /* which one; 0: none */
};

struct machine {
    struct fixture copy;
    uint32_t node; /* 1 is A; 0 is the volume itself, V */
    uint64_t seen, next_ino;
    struct logged log[ROOM];
    uint32_t count, sent;
    uint64_t number; /* of the next change that it sends */
    struct arena arena;
};

struct world {
    struct fixture volume;
    uint64_t order;
    int64_t now;                           /* all clocks */
    struct machine machines[MACHINES + 1]; /* from 1 on */
    uint32_t count;
    uint32_t fates[APART_FATE_COUNT];
};

void world_begin(struct world *w, uint32_t machines);
void world_end(struct world *w);

/* What was done so far leaves no traces any more: who has not seen it is late. */
void world_forget(struct world *w);

/* Forgets what it had; has a copy of the volume as it is now. */
void machine_take(struct world *w, uint32_t node);
/* An operation on its copy, or, for 0, on the volume; cred and now are filled in. The result is in
 * the fixture. */
enum err machine_do(struct world *w, uint32_t node, struct fs_op *op);
/* Brings its changes to the volume: `most` of them as they are, or all that are left, folded. */
void machine_return(struct world *w, uint32_t node, uint32_t most);
void machine_return_folded(struct world *w, uint32_t node);
/* What it has made, without contents, in one batch. Returns how often the volume was asked for
 * objects.
 */
uint32_t machine_return_at_once(struct world *w, uint32_t node);

struct fixture *fixture_of(struct world *w, uint32_t node);
/* What a file holds; `out` has room for `room`. */
size_t read_file(struct fixture *f, uint64_t ino, uint8_t *out, size_t room);

/* "mk d;w d/f text;mv d e": see script.c. */
void play(struct world *w, uint32_t node, const char *script);
/* All names with what they stand for, in order: "d/ d/f=text f~A=old". */
void print_tree(struct fixture *f, char *out, size_t size);

#endif
