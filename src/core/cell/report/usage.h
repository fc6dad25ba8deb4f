/* SPDX-License-Identifier: MIT
 *
 * usage.h: the clients of a volume and their locks; see schema.h.
 */
#ifndef PACTFS_CELL_REPORT_USAGE_H
#define PACTFS_CELL_REPORT_USAGE_H

#include "core/cell/report/schema.h"
#include "core/lock/lock.h"

#define USAGE_ROWS_MAX      2000u /* of each list */
#define USAGE_POINT_MAX     4096u /* bytes of a mount point */
#define USAGE_DELEGATED_MAX 256u  /* locks in a client's description of itself */

/* clang-format off */

/* `state`: "active", it has just described itself; "connected", it was not asked yet; "silent",
 * it does not answer; "disconnected", only its session is left. `mounted` is false for a command or
 * a program with libpactfs. `idle_ms` counts from its programs' last call, `heard_ms` from its last
 * message. `unlisted_locks`: it may hold locks that it has not reported since a failover.
 * `settings`: what it goes by, as contract_client_settings prints that. */
#define CLIENT_STATES(W) W(CLIENT_ACTIVE, "active") W(CLIENT_CONNECTED, "connected") \
    W(CLIENT_SILENT, "silent") W(CLIENT_DISCONNECTED, "disconnected")
DECLARE_WORDS(client_state, CLIENT_STATES);
#define CLIENT_REPORT(F) F(TEXT, machine) F(TEXT, session) F(TEXT, version) F(FLAG, mounted) \
    F(TEXT, mount_point) F(WORD, state, client_state) F(COUNT, idle_ms) F(COUNT, heard_ms) \
    F(MARK, unlisted_locks) F(TEXT, settings)
DECLARE_REPORT(client_report, CLIENT_REPORT);

/* A "delegation" stands for the unknown locks of a client that grants them itself, and is silent.
 * Without `end`, which is the last byte, the range has none. A `removed` file has no path. */
#define LOCK_KINDS(W) W(LOCKED_BY_FLOCK, "flock") W(LOCKED_BY_FCNTL, "fcntl") \
    W(LOCKED_BY_DELEGATION, "delegation")
DECLARE_WORDS(lock_kind, LOCK_KINDS);
#define LOCK_REPORT(F) F(TEXT, path) F(COUNT, inode) F(MARK, removed) F(WORD, kind, lock_kind) \
    F(FLAG, exclusive) F(COUNT, start) F(COUNT, end) F(FLAG, waiting) F(TEXT, machine) \
    F(TEXT, session) F(TEXT, mount_point) F(COUNT, pid)
DECLARE_REPORT(lock_report, LOCK_REPORT);

/* `stateless`: a client without locks is known only while it is connected. `unasked`: a sentence
 * for each replica whose clients and locks are missing. */
#define USAGE_REPORT(F) F(TEXT, volume) F(FLAG, stateless) F(ROWS, clients, client_report) \
    F(ROWS, locks, lock_report) F(COUNT, omitted_clients) F(COUNT, omitted_locks) F(TEXTS, unasked)
DECLARE_REPORT(usage_report, USAGE_REPORT);

/* clang-format on */

/* Its file, kind, mode, range and process. */
static inline struct lock_report lock_report_of(const struct lock *lock)
{
    return (struct lock_report){.known = true,
                                .inode = count_of(lock->ino),
                                .kind.is = lock->whole ? LOCKED_BY_FLOCK : LOCKED_BY_FCNTL,
                                .exclusive = flag_of(lock->type == LOCK_EXCLUSIVE),
                                .start = count_of(lock->first),
                                .end = count_if(lock->last < INT64_MAX, lock->last),
                                .waiting = flag_of(false),
                                .pid = count_if(lock->pid != 0, lock->pid)};
}

/* A mount's own locks lie beyond every range that a program can name. */
static inline bool lock_is_a_programs(const struct lock *lock)
{
    return lock->first <= INT64_MAX;
}

#endif
