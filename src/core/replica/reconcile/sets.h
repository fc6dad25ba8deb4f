/* SPDX-License-Identifier: MIT
 *
 * sets.h: AP10 for a change of an offline client that names no set. The client finds sets in its
 * hoard, so it knows neither one that it has removed nor a journal that others have made.
 * For every other change these functions find no set. Private to this folder.
 */
#ifndef PACTFS_REPLICA_RECONCILE_SETS_H
#define PACTFS_REPLICA_RECONCILE_SETS_H

#include "core/replica/reconcile/private.h"

/* If the change writes a database of which the author's version lies beside, it names that set. */
enum err set_recall(struct replay *r, struct apart_change *change);
/* *asked: the change writes a database whose journal others have changed; the fate is APART_SET. */
enum err set_ask_for_database(struct replay *r, bool *asked);
/* As replay_rename. Journals that others have changed follow their database. */
enum err set_rename(struct replay *r);
/* Is it a set, or a file of a database, that others have changed? Then a removal leaves it. */
enum err set_is_kept(struct replay *r, const struct link *link, bool *yes);
/* The same for a directory and those above it. */
enum err set_is_kept_above(struct replay *r, uint64_t dir, bool *yes);
/* Fetches at once what set_is_kept looks at first. */
void set_want(struct replay *r, const struct link *link, bool is_dir);

#endif
