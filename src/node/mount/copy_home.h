/* SPDX-License-Identifier: MIT
 *
 * copy_home.h: what lies on this machine of a volume that it takes along.
 *
 *     HOME/taken/UUID/known      what the cell said of the volume last: with it a mount begins
 *                                where no node is in reach; "left": how many changes only the copy
 *                                had when its mount ended; "machine": the copy's number;
 *                                "position": of the copy then; "forked": the volume has lost it
 *     HOME/taken/UUID/store/     the copy
 *     HOME/taken/UUID/lock       flock'd by the one process that uses the copy; names its mount
 *     HOME/taken/UUID/settled    there while nobody uses the copy, and the cell has all of it
 *
 * Law
 *   CH1  The copy appears whole, with all that belongs to it, or not at all: it is made as UUID.new
 *        and renamed. So it goes: it is renamed to UUID.gone first.
 *   CH2  `settled` has gone from the disk before a process uses the copy. A full disk keeps it from
 *        coming, never from going.
 */
#ifndef PACTFS_NODE_MOUNT_COPY_HOME_H
#define PACTFS_NODE_MOUNT_COPY_HOME_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/base/timeline.h"
#include "node/home.h"

struct copy_home {
    char path[HOME_PATH_MAX]; /* HOME/taken/UUID; "": there is none */
    json_t *known;            /* as a node answers `resolve` */
    uint64_t left; /* changes that only it had when its mount ended; 0: none, or not known */
    int lock;      /* -1: it is not ours */
};

/* Of all volumes, until `each` answers false. What it does not take over is freed. */
void copy_home_each(const char *home, bool (*each)(void *ctx, struct copy_home *copy), void *ctx);
/* Of the volume with this name, or with this UUID as text. False: this machine has not taken it
 * along; then *out is empty. copy_home_free in any case. */
bool copy_home_find(const char *home, const char *volume, struct copy_home *out);
/* Makes an empty copy of the volume that `known` describes, and locks it for `mount`. Blocking.
 * EXIST, NOSPC, ACCES, IO, with a sentence. */
struct copy_home_new {
    struct env *env;
    const char *home, *mount;
    const json_t *known; /* with "paths": the copy has the contents of these only (copy_part.h) */
    const struct store_identity *identity;
};
enum err copy_home_make(const struct copy_home_new *options, struct copy_home *out,
                        struct store_error *error);
/* LOCKED: another process has it, as the sentence says. `mount` is what others are told. */
enum err copy_home_lock(struct copy_home *copy, const char *mount, struct store_error *error);
/* The copy's store, which needs store_start on the loop. Blocking. */
enum err copy_home_open(const struct copy_home *copy, struct env *env, struct store **out,
                        struct store_error *error);
/* The cell says something else of the volume than before. */
enum err copy_home_learn(struct copy_home *copy, const json_t *known, struct store_error *error);
/* Writes it again, in case that has failed. */
enum err copy_home_save(struct copy_home *copy, struct store_error *error);

bool copy_home_settled(const struct copy_home *copy);
/* CH2: from now on, and until now. `settled`: the cell has all of it; else copy->left counts. */
enum err copy_home_use(struct copy_home *copy, struct store_error *error);
enum err copy_home_leave(struct copy_home *copy, bool settled, struct store_error *error);

/* P10 of core/client/offline/apart.h, for a copy that no mount uses. The position points at
 * `ancestry`, which is empty if it is unknown. */
enum err copy_home_set_position(struct copy_home *copy, struct timeline_position position,
                                struct store_error *error);
struct timeline_position copy_home_position(const struct copy_home *copy,
                                            struct ancestry *ancestry);
/* A mount has found that the volume lacks that position. */
enum err copy_home_set_forked(struct copy_home *copy, bool forked, struct store_error *error);
bool copy_home_forked(const struct copy_home *copy);
#define COPY_FORKED_TEXT 700u
/* Says so, and how to save its files; returns `out`. `answers`: a mount shows them. */
const char *copy_home_say_forked(const struct copy_home *copy, bool answers,
                                 char out[COPY_FORKED_TEXT]);

/* Takes the copy away; it must be locked. Blocking, for as long as a large tree takes. */
enum err copy_home_remove(struct copy_home *copy, struct store_error *error);
/* Gives the lock back; the copy stays. */
void copy_home_free(struct copy_home *copy);

#endif
