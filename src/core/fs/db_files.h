/* SPDX-License-Identifier: MIT
 *
 * db_files.h: the names of an SQLite database's files. Merges keep them together, and mounts guard
 * their locks.
 */
#ifndef PACTFS_FS_DB_FILES_H
#define PACTFS_FS_DB_FILES_H

#include "core/base/arena.h"
#include "core/base/bytes.h"

/* Those before DB_SHM hold data. */
enum db_file { DB_MAIN, DB_JOURNAL, DB_WAL, DB_SHM, DB_FILES };
#define DB_SUFFIX_MAX 8u /* bytes */

/* Static: "-wal"; "" for DB_MAIN. */
const char *db_suffix(enum db_file file);
/* By the name's suffix; DB_MAIN if it has none, or nothing else. */
enum db_file db_file_of(struct bytes name);
/* The name without that suffix; it points into `name`. */
struct bytes db_main_name(struct bytes name);
/* In the arena. It may be longer than FS_NAME_MAX. */
struct bytes db_name(struct arena *arena, struct bytes database, enum db_file file);

#endif
