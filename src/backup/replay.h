/* SPDX-License-Identifier: MIT
 *
 * replay.h: changes a restored tree into a later state of the same chain of backups. Files keep
 * their inodes, and only changed data is written, so a volume's snapshots share the rest.
 *
 * Invariant
 *   RP1  From replay_expect until it is the later state, the tree has the directory REPLAY_HOLD.
 */
#ifndef PACTFS_BACKUP_REPLAY_H
#define PACTFS_BACKUP_REPLAY_H

#include "backup/restore.h"

#define REPLAY_HOLD ".pactfs-restore-hold"

/* The tree in `dir` is not the last state. A failure shows in replay_run. */
void replay_expect(const char *dir);
/* restore->dir holds all of `before`, and nothing else. Afterwards it holds restore->chain, which
 * needs `before`. With a sentence. */
enum err replay_run(struct restore *restore, const struct chain *before, struct store_error *error);

#endif
