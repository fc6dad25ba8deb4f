/* SPDX-License-Identifier: MIT
 *
 * file.c: a record file is an SQLite database with one table, and a rollback journal.
 *
 * Invariants
 *   RF1  A command is one SQLite transaction. When it exits with 0, its change is durable: that
 *        includes the removal of the journal, which is the commit (synchronous = EXTRA).
 *   RF2  Where locks or fresh reads do not hold across machines, the file is opened read-only. Even
 *        a reader would otherwise roll back the journal of a writer whose lock it cannot see.
 *   RF3  Inside `pactfs txn`, SQLite's locks are invisible to others. So the file is first locked
 *        for all machines until the transaction ends. A writer that got in between has changed
 *        what the transaction has read, and that aborts it.
 */
#include <errno.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "admin/wait.h"
#include "cli/records/private.h"
#include "core/import/export.h"
#include "core/lock/attribute.h"
#include "io/os/mountinfo.h"

#define TIMEOUT_S 90u /* a dead machine keeps its locks for the default grace period, and more */
#define LOCK_MS   500 /* for RF3. A writer that holds the lock dooms the transaction anyway */
#define PAUSE_MS  10
#define SCHEMA    "CREATE TABLE records (key TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID"

/* --- where the file lies: RF2 --- */

static bool is_in_volume(const char *dir)
{
    struct statfs fs;
    struct stat st;
    struct mount_table table;
    struct mount_entry entry;
    bool found = false;
    if (statfs(dir, &fs) != 0 || fs.f_type != FUSE_SUPER_MAGIC || stat(dir, &st) != 0)
        return false;
    mount_table_open(&table, 0);
    while (!found && mount_table_next(&table, &entry))
        found = makedev(entry.major, entry.minor) == st.st_dev && mount_type_is_pactfs(entry.type);
    mount_table_close(&table);
    return found;
}

static bool locks_hold(struct records *file)
{
    ssize_t len = getxattr(file->dir, LOCKS_ATTRIBUTE, file->locks, sizeof file->locks - 1);
    if (len >= 0)
        file->locks[len] = 0;
    else
        snprintf(file->locks, sizeof file->locks, "%s",
                 is_in_volume(file->dir)
                     ? "its mount runs an earlier version of PactFS; mount the volume again"
                     : LOCKS_HOLD);
    return strcmp(file->locks, LOCKS_HOLD) == 0 || strcmp(file->locks, LOCKS_TRANSACTION) == 0;
}

static int refuse_change(const struct records *file)
{
    return complain("%s cannot be changed safely: %s", file->name, file->locks);
}

int records_find(struct records *file, const struct arguments *arguments,
                 enum records_access access)
{
    static const struct option_range timeout = {"--timeout", 0, 86400};
    struct store_error error = {""};
    struct stat st;
    *file = (struct records){.name = arguments->words[0], .access = access, .timeout_s = TIMEOUT_S};
    if (!option_number(arguments, &timeout, &file->timeout_s))
        return EXIT_USAGE;
    enum err err = resolve_path(file->name, file->path, &error);
    if (err != OK)
        return complain_error(&error, err);
    bool there = stat(file->path, &st) == 0;
    if (!there && (errno != ENOENT || access != RECORDS_CREATE))
        return complain("%s cannot be opened: %s", file->name, strerror(errno));
    if (there && !S_ISREG(st.st_mode))
        return complain("%s is not a regular file", file->name);
    memcpy(file->dir, file->path, sizeof file->dir);
    strrchr(file->dir, '/')[1] = 0;
    if (stat(file->dir, &st) != 0)
        return complain("%s cannot be made: %s", file->name, strerror(errno));
    return access == RECORDS_READ || locks_hold(file) ? EXIT_DONE : refuse_change(file);
}

/* --- errors --- */

static int busy(const struct records *file)
{
    complain("%s is locked by another program; nothing has changed. Try again, or wait longer with "
             "--timeout",
             file->name);
    return EXIT_AGAIN;
}

int records_failed(const struct records *file)
{
    int code = sqlite3_extended_errcode(file->db), number = sqlite3_system_errno(file->db);
    if (code == SQLITE_READONLY_ROLLBACK) {
        complain("%s has an unfinished change, which cannot be rolled back from here; try again, "
                 "or read it where it can be written",
                 file->name);
        return EXIT_AGAIN;
    }
    switch (code & 0xff) {
    case SQLITE_BUSY:
        return busy(file);
    case SQLITE_PROTOCOL:
        return complain("%s is in WAL mode, and open on another machine; close it there",
                        file->name);
    case SQLITE_NOTADB:
        return complain("%s is not a record file: it is not an SQLite database", file->name);
    case SQLITE_CANTOPEN:
    case SQLITE_IOERR:
        return complain("%s: %s", file->name, number ? strerror(number) : sqlite3_errmsg(file->db));
    default:
        return complain("%s: %s", file->name, sqlite3_errmsg(file->db));
    }
}

/* --- the transaction --- */

static bool run(const struct records *file, const char *sql)
{
    return sqlite3_exec(file->db, sql, NULL, NULL, NULL) == SQLITE_OK;
}

/* RF3. The last try aborts the transaction, so that --retry runs it again. */
static int lock_for_transaction(const struct records *file)
{
    struct wait wait = {.interval_ms = PAUSE_MS, .deadline_ms = LOCK_MS};
    for (bool waits = true; waits;) {
        waits = wait_next(&wait);
        const char *how = waits ? LOCKS_TRY : LOCKS_OR_ABORT;
        if (setxattr(file->path, LOCKS_ATTRIBUTE, how, strlen(how), 0) == 0)
            return EXIT_DONE;
        if (errno != EBUSY)
            return complain("%s cannot be locked: %s", file->name, strerror(errno));
    }
    return EXIT_AGAIN;
}

/* Sets file->empty. Another program's database gets no table. */
static int check_schema(struct records *file)
{
    sqlite3_stmt *query = NULL;
    bool read =
        sqlite3_prepare_v2(file->db, "SELECT count(*), total(name = 'records') FROM sqlite_master",
                           -1, &query, NULL) == SQLITE_OK &&
        sqlite3_step(query) == SQLITE_ROW;
    int code = read ? EXIT_DONE : records_failed(file);
    file->empty = read && sqlite3_column_int(query, 0) == 0;
    if (read && !file->empty && sqlite3_column_int(query, 1) == 0)
        code = complain("%s is not a record file: it has no table 'records'", file->name);
    sqlite3_finalize(query);
    return code;
}

int records_begin(struct records *file, const char *sql)
{
    bool safe = locks_hold(file), writes = file->access != RECORDS_READ;
    int flags = (safe ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY) | SQLITE_OPEN_NOMUTEX |
                (file->access == RECORDS_CREATE ? SQLITE_OPEN_CREATE : 0);
    if (writes && !safe)
        return refuse_change(file);
    if (sqlite3_open_v2(file->path, &file->db, flags, NULL) != SQLITE_OK)
        return records_failed(file);
    int code = strcmp(file->locks, LOCKS_TRANSACTION) == 0 ? lock_for_transaction(file) : EXIT_DONE;
    if (code != EXIT_DONE)
        return code;
    sqlite3_db_config(file->db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, NULL);
    sqlite3_busy_timeout(file->db, (int)file->timeout_s * 1000);
    /* Each page is one request to the volume, so they are larger than SQLite's default. */
    if (!run(file, writes ? "PRAGMA page_size = 16384; PRAGMA synchronous = EXTRA; BEGIN IMMEDIATE"
                          : "BEGIN"))
        return records_failed(file);
    code = check_schema(file);
    if (code != EXIT_DONE || (file->empty && file->access != RECORDS_CREATE))
        return code;
    if (file->empty && !run(file, SCHEMA))
        return records_failed(file);
    file->empty = false;
    return sqlite3_prepare_v2(file->db, sql, -1, &file->statement, NULL) == SQLITE_OK
               ? EXIT_DONE
               : records_failed(file);
}

static int commit(struct records *file)
{
    if (!locks_hold(file)) /* the machine has been disconnected meanwhile */
        return refuse_change(file);
    if (run(file, "COMMIT"))
        return EXIT_DONE;
    bool unknown = sqlite3_errcode(file->db) == SQLITE_IOERR;
    int code = records_failed(file);
    if (unknown)
        complain(
            "it is not known whether the change was committed; it happened wholly or not at all");
    return unknown ? EXIT_UNKNOWN : code;
}

int records_end(struct records *file, int code)
{
    sqlite3_finalize(file->statement);
    if (code == EXIT_DONE && file->access != RECORDS_READ)
        code = commit(file);
    sqlite3_close(file->db); /* which rolls back */
    return code;
}

/* --- values --- */

bool records_is_text(struct bytes bytes)
{
    return export_text_length(bytes) == bytes.len;
}

int records_bind(sqlite3_stmt *statement, int parameter, struct bytes bytes)
{
    return records_is_text(bytes)
               ? sqlite3_bind_text(statement, parameter, (const char *)bytes.data, (int)bytes.len,
                                   SQLITE_STATIC)
               : sqlite3_bind_blob(statement, parameter, bytes.data, (int)bytes.len, SQLITE_STATIC);
}

struct bytes records_column(sqlite3_stmt *statement, int column)
{
    const uint8_t *data = sqlite3_column_text(statement, column);
    return data ? (struct bytes){data, (size_t)sqlite3_column_bytes(statement, column)}
                : bytes_from("");
}
