/* SPDX-License-Identifier: MIT
 *
 * moves.h: what renames (moves.c) and removals (unlink.c) among versions share.
 */
#ifndef PACTFS_REPLICA_RECONCILE_MOVES_H
#define PACTFS_REPLICA_RECONCILE_MOVES_H

#include "core/replica/reconcile/versions.h"

#define SAVES_MOST 64u /* of one file, that are followed back */

enum { OVERRIDDEN_FOR_SAVE = 1 }; /* TRACE_OVERRIDDEN.fate: its mover has removed the file */

struct move {
    struct whereabouts from;
    struct link to;
    struct inode inode;
    bool replaces; /* what has the name goes */
    bool quiet;    /* no person asked for it */
    bool saves;    /* the inode is a draft, and becomes the file that it replaces */
};

/* What the author replaces or removes: its version, or the heir of that. */
struct victim {
    struct move at;
    uint64_t own;
    struct trace contents;
    bool there, changed; /* changed: in ways that the author has not seen */
    bool unwanted;       /* see version_is_unwanted */
};

enum err move_open(struct replay *r, const struct link *link, struct move *m);
/* As version_put. `from` says which of several names moves; it may have no name. */
enum err move_put(struct replay *r, const struct link *from, struct link *to);
/* For another's version that went along with the old file. That was no change of it. */
enum err move_back(struct replay *r, const struct link *at, const struct link *home);
/* What the author of the last move had seen. */
enum err move_get_mover(struct replay *r, uint64_t ino, struct past *out);
enum err victim_open(struct replay *r, const struct link *link, struct victim *out);
/* m->inode is the new version of the victim. */
enum err victim_succeed(struct replay *r, const struct victim *v, const struct move *m);
/* The victim goes, though it is not where its heir will be. */
enum err victim_retire(struct replay *r, const struct victim *v, uint64_t heir);
/* A save is one of the unseen versions at that name, too: the heir gets their rights, and those
 * that have other names lose this one. */
enum err victims_yield(struct replay *r, const struct whereabouts *at, uint64_t heir);
/* The victim stays. An offline client has not sent what it wrote into that before. */
enum err victim_forsake(struct replay *r, const struct victim *v);
/* Had whoever left `contents` seen this change of the author's? */
bool writer_saw(struct replay *r, const struct trace *contents, const struct trace *change);
/* The inode has just lost its last name, which nobody meant it to keep: vim's backup, or that of a
 * conflict copy. It counts as removed at `home`, and comes back there. */
enum err note_gone_from(struct replay *r, const struct link *home);
/* The change has not taken this name. So no later `rm -r` of its author takes it. */
void note_spared(struct replay *r, const struct link *asked);
void note_heir(struct replay *r, uint64_t ino, uint64_t heir);
/* The author will ask for the inode at `from`, but an unseen move has it at `to`. */
void move_redirect(struct replay *r, const struct link *from, const struct link *to,
                   const struct whereabouts *by);
/* The versions that contend for this name, and not for another one of the file. */
enum err move_kin(struct replay *r, const struct whereabouts *at, struct trace_list *out);

#endif
