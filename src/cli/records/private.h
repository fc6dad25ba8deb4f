/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of `pactfs records` share. Functions that return an int return an exit
 * code, after saying what is wrong.
 */
#ifndef PACTFS_CLI_RECORDS_PRIVATE_H
#define PACTFS_CLI_RECORDS_PRIVATE_H

#include <sqlite3.h>

#include "cli/records/commands.h"
#include "core/base/bytes.h"

enum records_access { RECORDS_READ, RECORDS_CHANGE, RECORDS_CREATE };

/* One transaction on a record file, with one statement at a time. */
struct records {
    const char *name; /* as the user gave it */
    char path[HOME_PATH_MAX], dir[HOME_PATH_MAX];
    enum records_access access;
    uint64_t timeout_s;
    char locks[256]; /* what the mount says of them */
    sqlite3 *db;
    sqlite3_stmt *statement;
    bool empty; /* there is no table yet, and so no statement */
};

/* --- file.c --- */

/* Checks that the file, words[0], may be used in this way. It opens nothing. */
int records_find(struct records *file, const struct arguments *arguments,
                 enum records_access access);
/* Locks the file, and prepares the statement. */
int records_begin(struct records *file, const char *sql);
/* Commits if `code` is EXIT_DONE, and closes. It follows every records_find. */
int records_end(struct records *file, int code);
/* Reports the last error of file->db. */
int records_failed(const struct records *file);

/* As TEXT, or as a BLOB if it is not UTF-8. The bytes must outlive the statement's next step. */
int records_bind(sqlite3_stmt *statement, int parameter, struct bytes bytes);
struct bytes records_column(sqlite3_stmt *statement, int column);
bool records_is_text(struct bytes bytes);

#define RECORDS_PUT                                     \
    "INSERT INTO records (key, value) VALUES (?1, ?2) " \
    "ON CONFLICT (key) DO UPDATE SET value = excluded.value"

/* --- scan.c --- */

/* That the key has no record. */
int records_missing(const struct records *file, const char *key);

#endif
