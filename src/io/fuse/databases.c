/* SPDX-License-Identifier: MIT
 *
 * databases.c: see databases.h.
 *
 * SQLite reaches its database through a descriptor, which stays with its version (own_version.c),
 * and the journal through a name, which a merge may give to the other version. It would then roll
 * the other side's journal into its own database, or commit by removing the wrong journal. It also
 * trusts its locks, which did not bind the other side.
 *
 * Definitions
 *   connection  an owner of locks on the bytes that SQLite's file format reserves for them. Its
 *               name is that of the first journal that it looks for, without the suffix
 *   displaced   its name leads to another inode than its version
 *   overtaken   since it took its lock, its version has moved to another inode, its journal has
 *               lost its name, or the header of a database with a rollback journal has changed
 *   fenced      it was found displaced or overtaken, and has not unlocked since
 *
 * Invariants
 *   DB1  A fenced connection finds, creates and removes no journal but its own. The check follows
 *        the operation, so a merge in between cannot make a commit seem to succeed.
 *   DB2  A fenced connection gets no exclusive lock, on the database or on its "-shm" file.
 *   DB3  Writes to a database are never refused, so a commit that has begun leaves it whole. Of the
 *        write-ahead log, the first write of a transaction is checked: from then on, a merge keeps
 *        the log with its database.
 *   DB4  A connection whose commit was interrupted does not read while it is displaced, because
 *        it cannot find the journal that takes the commit back.
 *   DB5  The kernel does not cache the names of journals.
 *   DB6  Each change of a connection is in the ledger, so all this holds across a restart.
 */
#include "io/fuse/databases.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/same_bytes.h"
#include "core/client/refs.h"
#include "core/fs/db_files.h"
#include "core/replica/reconcile/replay.h"
#include "io/fuse/private.h"

/* From SQLite's file format. Each commit with a rollback journal changes the header. */
#define RESERVED_BYTE UINT64_C(0x40000001)
#define SHARED_FIRST  (RESERVED_BYTE + 1)
#define SHARED_LAST   (SHARED_FIRST + 509)
#define HEADER_BYTES  40u
#define HEADER_FORMAT 18u
#define FORMAT_WAL    2u
#define SHM_WRITER    120u
#define SHM_RECOVERER 122u

enum level { LEVEL_UNLOCKED, LEVEL_SHARED, LEVEL_RESERVED, LEVEL_EXCLUSIVE };

struct connection {
    LIST_ENTRY(connection) link; /* by falling serial */
    uint64_t serial, ino, owner, file;
    uint32_t thread;  /* that has locked last */
    enum level level; /* that it has asked for */
    uint64_t version; /* this and the header: when it took its lock */
    uint8_t header[HEADER_BYTES];
    uint64_t journal;  /* that it has created since, or its write-ahead log; or 0 */
    enum db_file kind; /* of that journal; DB_MAIN: there is none, or it was removed here */
    uint64_t index;    /* the log's "-shm" file; or 0 */
    bool begins;       /* it has taken the log's write lock, and not written yet */
    bool fenced, torn; /* torn: DB4 */
    uint64_t dir;      /* 0: it has no name yet */
    uint8_t length, name[FS_NAME_MAX];
    uint32_t record, name_records[NAME_PIECES]; /* in the ledger, or 0 */
};

/* A call waits while the connections that it concerns are checked, one after the other. */
struct check {
    struct request request; /* first */
    struct call *call;
    void (*next)(struct call *call);
    uint64_t serial; /* of the connection, which may close meanwhile */
    uint64_t version;
    uint8_t header[HEADER_BYTES], name[FS_NAME_MAX + DB_SUFFIX_MAX];
    uint64_t holder; /* of the database's name; 0: nothing has it */
    enum err refusal;
};

/* --- DB6 --- */

STATIC_ASSERT(sizeof(struct connection_record) <= LEDGER_OTHER_SIZE, "a record fits");
STATIC_ASSERT(FS_NAME_MAX / NAME_PIECE < NAME_PIECES, "a name fits");

/* A name never changes. */
static void save_name(struct ledger *ledger, struct connection *one)
{
    for (size_t i = 0, at = 0; at < one->length && !one->name_records[i]; i++, at += NAME_PIECE) {
        const size_t rest = one->length - at;
        struct name_record piece = {.length = rest < NAME_PIECE ? rest : NAME_PIECE};
        memcpy(piece.bytes, one->name + at, piece.length);
        one->name_records[i] = ledger_put(ledger, LEDGER_NAMES, 0, &piece, sizeof piece);
    }
}

/* NULL: nothing. */
static void save(struct mount *mount, struct connection *one)
{
    struct ledger *ledger = mount->resumable.ledger;
    if (!ledger || !one)
        return;
    struct connection_record record = {.ino = one->ino,
                                       .owner = one->owner,
                                       .file = one->file,
                                       .version = one->version,
                                       .journal = one->journal,
                                       .index = one->index,
                                       .dir = one->dir,
                                       .thread = one->thread,
                                       .level = (uint8_t)one->level,
                                       .has_journal = one->kind != DB_MAIN,
                                       .has_log = one->kind == DB_WAL,
                                       .begins = one->begins,
                                       .fenced = one->fenced,
                                       .torn = one->torn};
    save_name(ledger, one);
    memcpy(record.name, one->name_records, sizeof record.name);
    memcpy(record.header, one->header, HEADER_BYTES);
    one->record = ledger_put(ledger, LEDGER_CONNECTIONS, one->record, &record, sizeof record);
}

void databases_restore(struct mount *mount)
{
    const struct ledger *ledger = mount->resumable.ledger;
    for (uint32_t number = 0; (number = ledger_next(ledger, LEDGER_CONNECTIONS, number));) {
        const struct connection_record *record = ledger_get(ledger, LEDGER_CONNECTIONS, number);
        struct connection *one = zalloc(sizeof *one);
        *one = (struct connection){.serial = ++mount->versions.connected,
                                   .ino = record->ino,
                                   .owner = record->owner,
                                   .file = record->file,
                                   .version = record->version,
                                   .journal = record->journal,
                                   .index = record->index,
                                   .dir = record->dir,
                                   .thread = record->thread,
                                   .level = (enum level)record->level,
                                   .begins = record->begins,
                                   .fenced = record->fenced,
                                   .torn = record->torn,
                                   .record = number};
        if (record->has_journal)
            one->kind = record->has_log ? DB_WAL : DB_JOURNAL;
        memcpy(one->header, record->header, HEADER_BYTES);
        for (uint32_t i = 0; i < NAME_PIECES && record->name[i]; i++) {
            const struct name_record *piece = ledger_get(ledger, LEDGER_NAMES, record->name[i]);
            INVARIANT(one->length + piece->length <= FS_NAME_MAX);
            memcpy(one->name + one->length, piece->bytes, piece->length);
            one->length = (uint8_t)(one->length + piece->length);
            one->name_records[i] = record->name[i];
        }
        if (!opened_find(mount, one->file))
            opened_add(mount, one->file, one->ino);
        LIST_INSERT_HEAD(&mount->versions.connections, one, link);
    }
}

/* --- which connections a call concerns --- */

static struct bytes name_of(const struct connection *connection)
{
    return (struct bytes){connection->name, connection->length};
}

static bool is_shared_range(const struct lock *lock)
{
    return !lock->whole && lock->first == SHARED_FIRST && lock->last == SHARED_LAST;
}

static bool concerns_lock(const struct call *call, const struct connection *connection)
{
    const struct lock *lock = &call->request.op.lock;
    if (lock->whole || lock->owner != connection->owner || lock->type == LOCK_NONE)
        return false;
    if (is_shared_range(lock))
        return connection->ino == call->node;
    const struct ref_note *note = agent_note(call->mount->agent, call->node);
    return lock->type == LOCK_EXCLUSIVE && lock->first >= SHM_WRITER &&
           lock->last <= SHM_RECOVERER && connection->level != LEVEL_UNLOCKED && note &&
           note->shm && note->database == shm_database(connection->dir, name_of(connection));
}

/* A reader looks for journals right after it has locked. A writer may change its thread. */
static bool concerns_journal(const struct call *call, const struct connection *connection)
{
    const struct fs_op *op = &call->request.op;
    bool its_thread = connection->thread == call->who;
    if (connection->level == LEVEL_UNLOCKED || (!its_thread && connection->level == LEVEL_SHARED))
        return false;
    if (!connection->dir)
        return its_thread;
    return call->request.err == OK && call->request.result.attr.ino != connection->journal &&
           connection->dir == call->node && same_bytes(name_of(connection), db_main_name(op->name));
}

static bool concerns(const struct call *call, const struct connection *connection)
{
    switch (call->request.op.code) {
    case FS_LOCK:
        return concerns_lock(call, connection);
    case FS_WRITE: /* DB3 */
        return connection->begins && connection->journal == call->node && call->request.err == OK;
    default:
        return concerns_journal(call, connection);
    }
}

static struct connection *next_concerned(const struct call *call, uint64_t below)
{
    struct connection *one = LIST_FIRST(&call->mount->versions.connections);
    for (; one; one = LIST_NEXT(one, link))
        if (one->serial < below && concerns(call, one))
            break;
    return one;
}

/* NULL: it has closed. */
static struct connection *checked(const struct check *check)
{
    struct connection *one = LIST_FIRST(&check->call->mount->versions.connections);
    while (one && one->serial != check->serial)
        one = LIST_NEXT(one, link);
    return one;
}

/* --- verdicts --- */

static bool is_overtaken(const struct check *check, const struct connection *connection)
{
    bool stable =
        connection->level != LEVEL_EXCLUSIVE && connection->header[HEADER_FORMAT] != FORMAT_WAL;
    return check->version != connection->version ||
           (stable && memcmp(check->header, connection->header, HEADER_BYTES) != 0);
}

/* SQLite holds a lock by now that keeps writers out, so the header is that of its snapshot. */
static bool may_read(const struct check *check, struct connection *connection, bool displaced)
{
    if (connection->level == LEVEL_UNLOCKED) {
        if (connection->torn && displaced) /* DB4 */
            return false;
        connection->torn = false;
        connection->fenced = displaced;
        connection->version = check->version;
    }
    if (connection->level == LEVEL_UNLOCKED || connection->level == LEVEL_EXCLUSIVE)
        memcpy(connection->header, check->header, HEADER_BYTES);
    connection->level = LEVEL_SHARED;
    connection->journal = connection->index = 0;
    connection->kind = DB_MAIN;
    return true;
}

static void note_journal(struct connection *connection, const struct request *request)
{
    const enum db_file file = db_file_of(request->op.name);
    if (request->err != OK)
        return;
    if (file == DB_SHM)
        connection->index = request->result.attr.ino;
    if (connection->dir &&
        (file == DB_WAL || (file == DB_JOURNAL && request->op.code == FS_MKNOD))) {
        connection->journal = request->result.attr.ino;
        connection->kind = file;
    }
}

static bool may_go_on(const struct check *check, struct connection *connection, bool displaced)
{
    const struct request *request = &check->call->request;
    bool locks = request->op.code == FS_LOCK;
    if (locks && request->op.lock.type == LOCK_SHARED)
        return may_read(check, connection, displaced);
    if (connection->level == LEVEL_UNLOCKED)
        return true;
    connection->fenced |= displaced || is_overtaken(check, connection);
    if (connection->fenced) { /* DB1, DB2 */
        connection->torn |= connection->level == LEVEL_EXCLUSIVE;
        return !locks && request->err != OK;
    }
    if (locks && is_shared_range(&request->op.lock))
        connection->level = LEVEL_EXCLUSIVE;
    else if (locks || request->op.code == FS_WRITE)
        connection->begins = locks;
    else if (request->op.code != FS_UNLINK)
        note_journal(connection, request);
    return true;
}

/* `holder`: what the name leads to; 0: nothing. */
static void judge(struct check *check, struct connection *connection, uint64_t holder)
{
    const struct call *call = check->call;
    /* Threads of another PID namespace all have the number 0. */
    if (!connection->dir && holder && (call->who || holder == check->version)) {
        const struct bytes name = db_main_name(call->request.op.name);
        INVARIANT(call->request.op.code != FS_LOCK && name.len <= FS_NAME_MAX);
        connection->dir = call->node;
        connection->length = (uint8_t)name.len;
        memcpy(connection->name, name.data, name.len);
    }
    if (!may_go_on(check, connection, connection->dir && holder && holder != check->version))
        check->refusal = ERR_IO;
}

/* --- asking the volume --- */

static void check_next(struct check *check);

static void ask(struct check *check, const struct fs_op *op, void (*done)(struct request *request))
{
    request_begin(&check->request);
    check->request.op = *op;
    check->request.op.cred = check->call->request.op.cred;
    check->request.into = op->code == FS_READ ? check->header : NULL;
    check->request.done = done;
    if (agent_execute(check->call->mount->agent, &check->request))
        done(&check->request);
}

/* SQLite takes a failed lookup for a missing journal, so it must not write afterwards. */
static void fail(struct check *check, struct connection *connection, enum err err)
{
    INVARIANT(err != OK);
    connection->fenced = true;
    check->refusal = err;
}

/* Ends the lookup. *found 0: there is no such name. NULL: the connection needs no verdict. */
static struct connection *take_lookup(struct check *check, uint64_t *found)
{
    struct connection *connection = checked(check);
    enum err err = check->request.err;
    *found = err == OK ? check->request.result.attr.ino : 0;
    request_end(&check->request);
    if (!connection || err == OK || err == ERR_NOENT || err == ERR_STALE)
        return connection;
    fail(check, connection, err);
    return NULL;
}

static void find_beside(struct check *check, const struct connection *connection, enum db_file file,
                        void (*done)(struct request *request))
{
    const struct bytes suffix = bytes_from(db_suffix(file));
    const struct bytes name = {check->name, connection->length + suffix.len};
    INVARIANT(connection->dir && name.len <= sizeof check->name);
    memcpy(check->name + connection->length, suffix.data, suffix.len);
    ask(check, &(struct fs_op){.code = FS_LOOKUP, .ino = connection->dir, .name = name}, done);
}

static void conclude(struct check *check, struct connection *connection)
{
    if (connection)
        judge(check, connection, check->holder);
    check_next(check);
}

/* Two connections with one log and two indexes would overwrite each other's commits. */
static void index_found(struct request *request)
{
    struct check *check = (struct check *)(void *)request;
    uint64_t index;
    struct connection *connection = take_lookup(check, &index);
    if (connection && connection->index)
        connection->fenced |= index != connection->index;
    conclude(check, connection);
}

static void journal_found(struct request *request)
{
    struct check *check = (struct check *)(void *)request;
    uint64_t journal;
    struct connection *connection = take_lookup(check, &journal);
    if (connection && connection->kind != DB_MAIN)
        connection->fenced |= journal != connection->journal;
    if (connection && connection->index)
        find_beside(check, connection, DB_SHM, index_found);
    else
        conclude(check, connection);
}

static void name_found(struct request *request)
{
    struct check *check = (struct check *)(void *)request;
    struct connection *connection = take_lookup(check, &check->holder);
    if (connection && connection->kind != DB_MAIN && connection->level != LEVEL_UNLOCKED)
        find_beside(check, connection, connection->kind, journal_found);
    else
        conclude(check, connection);
}

static void find_name(struct check *check, uint64_t dir, struct bytes name)
{
    INVARIANT(name.len <= sizeof check->name);
    memcpy(check->name, name.data, name.len);
    ask(check, &(struct fs_op){.code = FS_LOOKUP, .ino = dir, .name = {check->name, name.len}},
        name_found);
}

static void header_read(struct request *request)
{
    struct check *check = (struct check *)(void *)request;
    struct connection *connection = checked(check);
    const struct call *call = check->call;
    enum err err = request->err;
    if (err == OK && request->result.length < HEADER_BYTES)
        memset(check->header, 0, HEADER_BYTES);
    check->version = request->result.attr.ino;
    request_end(request);
    if (!connection) {
        check_next(check);
    } else if (err != OK) {
        fail(check, connection, err);
        check_next(check);
    } else if (connection->dir) {
        find_name(check, connection->dir, name_of(connection));
    } else if (call->request.op.code != FS_LOCK) {
        find_name(check, call->node, db_main_name(call->request.op.name));
    } else {
        judge(check, connection, 0);
        check_next(check);
    }
}

static void finish(struct check *check)
{
    struct call *call = check->call;
    void (*next)(struct call * call) = check->next;
    if (check->refusal != OK) {
        call->request.err = check->refusal;
        next = call->request.op.code == FS_LOCK ? reply_status : next;
    }
    request_free(&check->request);
    free(check);
    if (call->answered) /* its program was killed */
        call_end(call);
    else
        next(call);
}

static void check_next(struct check *check)
{
    save(check->call->mount, checked(check));
    const struct connection *connection = next_concerned(check->call, check->serial);
    if (!connection || check->call->answered) {
        finish(check);
        return;
    }
    const struct opened *opened = opened_find(check->call->mount, connection->file);
    struct fs_op op = {.code = FS_READ, .ino = connection->ino, .length = HEADER_BYTES};
    INVARIANT(opened != NULL);
    if (opened->version.ino) /* else its machine never disconnects, and its version never moves */
        open_version_show(&op, opened->version);
    check->serial = connection->serial;
    ask(check, &op, header_read);
}

static void check_all(struct call *call, void (*next)(struct call *call))
{
    if (!next_concerned(call, UINT64_MAX)) {
        next(call);
        return;
    }
    struct check *check = zalloc(sizeof *check);
    check->call = call;
    check->next = next;
    check->serial = UINT64_MAX;
    check_next(check);
}

/* --- what programs do --- */

static bool expects_merges(const struct mount *mount)
{
    const struct mount_options *options = &mount->options;
    return options->shared && !options->editions && options->merges &&
           options->merges(options->ctx);
}

static void forget(struct mount *mount, struct connection *connection)
{
    if (connection->record)
        ledger_drop(mount->resumable.ledger, LEDGER_CONNECTIONS, connection->record);
    for (uint32_t i = 0; i < NAME_PIECES && connection->name_records[i]; i++)
        ledger_drop(mount->resumable.ledger, LEDGER_NAMES, connection->name_records[i]);
    LIST_REMOVE(connection, link);
    free(connection);
}

/* NULL: the caller is none. */
static struct connection *connection_of(const struct call *call)
{
    struct own_versions *versions = &call->mount->versions;
    const struct lock *lock = &call->request.op.lock;
    struct connection *one = LIST_FIRST(&versions->connections);
    while (one && (one->ino != call->node || one->owner != lock->owner))
        one = LIST_NEXT(one, link);
    if (!is_shared_range(lock) || lock->type != LOCK_SHARED ||
        (one && (one->file == call->file || one->level != LEVEL_UNLOCKED)))
        return one;
    if (one) /* this descriptor may have been opened by another name */
        forget(call->mount, one);
    if (!opened_find(call->mount, call->file)) /* for databases_closed */
        opened_add(call->mount, call->file, call->node);
    one = zalloc(sizeof *one);
    one->serial = ++versions->connected;
    one->ino = call->node;
    one->owner = lock->owner;
    one->file = call->file;
    LIST_INSERT_HEAD(&versions->connections, one, link);
    return one;
}

void databases_lock(struct call *call, void (*next)(struct call *call))
{
    const struct lock *lock = &call->request.op.lock;
    INVARIANT(call->request.op.code == FS_LOCK);
    struct connection *connection =
        lock->whole || !expects_merges(call->mount) ? NULL : connection_of(call);
    if (connection) {
        connection->thread = call->who;
        if (connection->level == LEVEL_EXCLUSIVE && lock->type != LOCK_EXCLUSIVE)
            connection->torn |= connection->kind != DB_MAIN;
        if (lock->type == LOCK_NONE && lock->first <= SHARED_FIRST && lock->last >= SHARED_LAST)
            connection->level = LEVEL_UNLOCKED;
        else if (lock->type == LOCK_EXCLUSIVE && lock->first == RESERVED_BYTE &&
                 connection->level == LEVEL_SHARED)
            connection->level = LEVEL_RESERVED;
    }
    save(call->mount, connection);
    check_all(call, next);
}

static void note_removed(struct mount *mount, uint64_t journal)
{
    struct connection *one = LIST_FIRST(&mount->versions.connections);
    for (; one; one = LIST_NEXT(one, link)) {
        if (one->journal != journal && one->index != journal)
            continue;
        if (one->journal == journal)
            one->kind = DB_MAIN;
        if (one->index == journal)
            one->index = 0;
        save(mount, one);
    }
}

void databases_reply(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    bool names = op->code == FS_LOOKUP || op->code == FS_MKNOD || op->code == FS_UNLINK;
    if (op->code == FS_WRITE) {
        check_all(call, call->reply);
        return;
    }
    if (!names || !expects_merges(call->mount) || op->name.len > FS_NAME_MAX ||
        db_file_of(op->name) == DB_MAIN) {
        call->reply(call);
        return;
    }
    call->request.keep_ns = 0; /* DB5 */
    if (op->code == FS_UNLINK && call->request.err == OK)
        note_removed(call->mount, call->request.result.attr.ino);
    check_all(call, call->reply);
}

void databases_closed(struct mount *mount, uint64_t file)
{
    for (struct connection *one = LIST_FIRST(&mount->versions.connections), *next; one;
         one = next) {
        next = LIST_NEXT(one, link);
        if (one->file == file)
            forget(mount, one);
    }
}
