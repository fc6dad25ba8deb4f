/* SPDX-License-Identifier: MIT
 *
 * pactfs.h: files of a PactFS volume for programs, without a mount, and transactions over them.
 *
 *     struct pactfs *volume;
 *     char why[PACTFS_TEXT_MAX];
 *     if (pactfs_connect("/var/lib/pactfs", "home", &volume, why) != 0)
 *         errx(1, "%s", why);
 *     struct pactfs_txn *txn = NULL;
 *     pactfs_begin(volume, 0, &txn);
 *     pactfs_write(volume, txn, "accounts/a", "90\n", 3);
 *     pactfs_write(volume, txn, "accounts/b", "110\n", 4);
 *     if (pactfs_commit(volume, txn) == -EAGAIN)
 *         ... others were faster: nothing of it has happened
 *     pactfs_disconnect(volume);
 *
 * Every operation is a struct pactfs_call. pactfs_do waits for its end; pactfs_submit does not:
 * then pactfs_fd says when one has ended, and pactfs_next which. The functions at the end are short
 * for the calls that are made most.
 *
 * Threads: everything may be called from any thread at any time, but pactfs_disconnect is the last.
 * A child of fork(2) must not use what its parent has opened.
 *
 * Paths are within the volume, from its root, with "/" or without; symbolic links are followed as
 * open(2) does. Memory that a call names (paths, buffers) stays the caller's, and must stay as it
 * is until the call has ended.
 *
 * Errors are negative error numbers as of errno(3). Besides those of the same operation on a mount:
 *   -EAGAIN     of a transaction: others were in its way, or the volume's primary changed: nothing
 *               of it has happened. Try again from its beginning
 *   -E2BIG      pactfs_commit: it changes more than one may (docs/advanced/transactions.md);
 *               the calls that were too much have got -ENOBUFS
 *   -EBUSY      pactfs_commit, pactfs_rollback: another call of the transaction is under way
 *   -ESTALE     of the volume as it was: that is not kept (any more). Of an open file: the volume
 *               has lost changes that this connection had seen (docs/operate/mounts.md). All
 *               further changes then fail with -EIO: connect again
 *   -ETIMEDOUT  the volume was out of reach for too long, and the call was not made
 *   -EIO        likewise, but it is not known whether the call was made
 *
 * docs/ is in share/doc/pactfs, below the folder into which PactFS was installed.
 */
#ifndef PACTFS_PACTFS_H
#define PACTFS_PACTFS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PACTFS_TEXT_MAX  512
#define PACTFS_NAME_MAX  256   /* with the NUL */
#define PACTFS_PATH_MAX  4096  /* likewise */
#define PACTFS_TOKEN_MAX 16384 /* likewise; most tokens have 50 to 200 characters */

struct pactfs;      /* a volume in reach */
struct pactfs_txn;  /* a transaction */
struct pactfs_file; /* an open file */

enum pactfs_op {
    PACTFS_STAT = 1, /* path or file -> st. Flag O_NOFOLLOW: of a symbolic link itself */
    PACTFS_LIST,     /* path, buf (array of struct pactfs_entry), size (bytes), offset (0: from the
                        beginning) -> how many; offset: where the next call goes on. 0: the end */
    PACTFS_OPEN,     /* path, mode, flags O_CREAT, O_EXCL, O_TRUNC, O_SYNC, O_DSYNC -> file. With
                        the last two a WRITE or TRUNCATE through it ends as if SYNC followed */
    PACTFS_CLOSE,    /* file: it is not valid any more, whatever the result */
    PACTFS_READ,     /* path or file, buf, size, offset -> bytes; fewer than size: the end */
    PACTFS_WRITE,    /* path or file, buf, size, offset, mode, flags as of OPEN, and O_APPEND ->
                        bytes: all of them */
    PACTFS_TRUNCATE, /* path or file, size, flags O_SYNC, O_DSYNC */
    PACTFS_CHMOD,    /* path or file, mode */
    PACTFS_MKDIR,    /* path, mode */
    PACTFS_SYMLINK,  /* path, path2: where it leads */
    PACTFS_READLINK, /* path, buf, size -> bytes, without a NUL */
    PACTFS_LINK,     /* path: of the file; path2: its other name */
    PACTFS_UNLINK,   /* path */
    PACTFS_RMDIR,    /* path */
    PACTFS_RENAME,   /* path, path2: the new one; what is there is replaced */
    PACTFS_SYNC,     /* all that was answered before is durable, as the contract says. If some of
                        it was refused, further changes fail until this call has reported it */
    PACTFS_BEGIN,    /* flags PACTFS_LOST, PACTFS_ALL -> txn. Flag PACTFS_AT, offset -> txn, offset:
                       see there */
    PACTFS_COMMIT,   /* txn; it is not valid any more, but after -EBUSY. 0: all of it has happened.
                      Flag PACTFS_TELL -> 1: likewise, but it may yet be undone */
    PACTFS_ROLLBACK, /* txn, likewise: nothing of it has happened */
    PACTFS_SNAPSHOT, /* path: a name for the volume as it is now, which stays until it is deleted ->
                        offset: of which moment it is. -EEXIST; -EBUSY: try again in a moment;
                        -ENOBUFS: too many; -EOPNOTSUPP: a node is of an earlier version */
    PACTFS_SNAPSHOT_DELETE, /* path: its name */
    PACTFS_SNAPSHOT_FIND,   /* path: its name -> offset: of which moment it is */
    PACTFS_SNAPSHOT_LIST,   /* buf (array of struct pactfs_snapshot), size, offset: as LIST */
    PACTFS_STAYS,           /* path or file, no txn -> 1: what was done to it so far is not undone
                               any more, nor does anything come before it; 0: not yet. In a volume
                               whose replicas do not go on alone always 1 */
    PACTFS_TOKEN, /* buf, size, no txn -> the length of a string: the causality token of all that
                     this connection has read and written. -ERANGE; -EOPNOTSUPP unless each
                     replica answers alone. docs/advanced/multi-site.md */
    PACTFS_AWAIT, /* path: a token; offset: a timeout in ms; no txn. After 0, all calls see
                     the token's changes. -ETIMEDOUT: no usable replica has them; -EINVAL: it is
                     damaged; -EXDEV: of another volume; -EBUSY: too many wait; -EOPNOTSUPP;
                     -ESTALE: the volume has lost them */
    PACTFS_WATCH, /* path of a directory, no txn -> file, which CLOSE ends. Every later change below
                     the directory is an event. -EOPNOTSUPP: the volume has no change feed;
                     -ENOBUFS: it has too many watchers. docs/advanced/watch.md */
    PACTFS_EVENTS /* file of WATCH, buf (array of struct pactfs_event), size (bytes), offset: a
                     timeout in ms -> how many; 0: none in that time. -ESTALE: the directory is
                     gone; -EBUSY: another call waits for it; -ECANCELED: it was closed meanwhile */
};

#define PACTFS_LOST 1 /* of BEGIN: it has lost several times; others shall let it through */
/* Of BEGIN: calls with this txn read the volume as it was at `offset`, nanoseconds since 1970 (0:
 * the earliest state that is kept; then offset says of when it is), and get -EROFS when they would
 * change something. It lasts until COMMIT or ROLLBACK, also when the volume's primary changes.
 * -ESTALE: that is not kept, or the clocks were wrong then; -EAGAIN: no node can tell now;
 * -EINVAL: it is in the future. With a path, which is the name of a
 * snapshot: as it was then (-ENOENT: there is none). docs/operate/snapshots.md */
#define PACTFS_AT 2
/* Of BEGIN: it goes over all volumes that are connected beside each other, 16 at most (-EINVAL).
 * Calls on each may name it, and all that they change takes effect together. COMMIT, ROLLBACK: on
 * any of them. */
#define PACTFS_ALL 4
/* Of COMMIT, in a volume with `replicate = available-optimistic`, both sides of a cut go on, and of
 * transactions that fit no order some are undone when the sides meet. With this flag the result is
 * 1 when that may happen to this one, because a replica does not have it yet; 0: it stays. A
 * program that has to be sure waits until STAYS says 1 of a file that it wrote, and looks whether
 * it holds that. docs/advanced/multi-site.md */
#define PACTFS_TELL 8

/* Of MKDIR, SYMLINK, LINK, UNLINK, RMDIR, RENAME, and of OPEN and WRITE that make a file: in a
 * volume with `replicate = gossip` or `bayou`, in which others make the same name without knowing
 * of it, the change is made when more than half of the replicas have decided it. All replicas have
 * FORCED changes in one order; an IMMEDIATE one has one place among all other changes, too, and
 * needs every replica. The call waits for them. -EOPNOTSUPP in other volumes.
 * docs/advanced/multi-site.md */
#define PACTFS_FORCED    0x10000000
#define PACTFS_IMMEDIATE 0x20000000

/* Zero what an operation does not name. */
struct pactfs_call {
    enum pactfs_op op;
    struct pactfs_txn *txn; /* NULL: it happens by itself */
    const char *path, *path2;
    struct pactfs_file *file; /* in the place of a path. Opened in the same transaction, or none */
    void *buf;
    size_t size;
    uint64_t offset;
    int flags;
    mode_t mode;
    void *ctx;      /* the caller's */
    int64_t result; /* negative: an error */
    struct stat st;
    struct pactfs_call *next; /* the library's, until it has ended */
    void *waiter;             /* likewise */
};

struct pactfs_entry {
    uint64_t ino;
    mode_t type; /* S_IFMT of it */
    char name[PACTFS_NAME_MAX];
};

struct pactfs_snapshot {
    uint64_t ns;   /* of which moment it is, since 1970 */
    int scheduled; /* the contract asked for it, and deletes it */
    char name[PACTFS_NAME_MAX];
};

enum pactfs_change {
    PACTFS_CREATED = 1,
    PACTFS_MODIFIED,
    PACTFS_ATTRIB, /* mode, owner, modification time or extended attributes */
    PACTFS_CLOSED, /* by a writer, all of whose writes can be read */
    PACTFS_RENAMED,
    PACTFS_REMOVED,
    PACTFS_MOVED_IN, /* a directory brings its contents */
    PACTFS_MOVED_OUT,
    PACTFS_RESCAN /* events at and below the path may be missing: read it again */
};

struct pactfs_event {
    enum pactfs_change change;
    int directory;
    uint64_t ino;               /* 0 for a rescan of everything */
    uint64_t ns;                /* when it was committed, since 1970 */
    char path[PACTFS_PATH_MAX]; /* below the watched directory; "": that directory itself */
    char from[PACTFS_PATH_MAX]; /* RENAMED: the old path */
};

/* Reaches a volume of the cell to which the machine's `home` belongs (pactfs init, pactfs join), as
 * the user of its certificate. Waits some seconds at most. On an error a sentence is in `why`
 * (PACTFS_TEXT_MAX bytes; may be NULL). */
int pactfs_connect(const char *home, const char *volume, struct pactfs **out, char *why);
/* Another volume of the same cell, for transactions over both (PACTFS_ALL): they share a thread.
 * `first` must stay connected meanwhile; then they may be disconnected in any order. */
int pactfs_connect_beside(struct pactfs *first, const char *volume, struct pactfs **out, char *why);
/* Waits until all that was answered has been made, and frees it. No call may be under way; open
 * files and transactions end with it. NULL: nothing. */
void pactfs_disconnect(struct pactfs *volume);

/* Makes the call and waits. Returns call->result. */
int64_t pactfs_do(struct pactfs *volume, struct pactfs_call *call);
/* Makes them all, at once and in no order, and waits for all; each has its result. Returns the
 * first that is an error, or 0. Much faster than one after another: they travel together. None may
 * need what another of them does. */
int64_t pactfs_do_all(struct pactfs *volume, struct pactfs_call *calls, size_t count);

/* Makes the call; the struct is the library's until pactfs_next gives it back, exactly once. */
void pactfs_submit(struct pactfs *volume, struct pactfs_call *call);
/* For poll(2): readable while a submitted call has ended and was not given back. It stays the
 * library's. */
int pactfs_fd(const struct pactfs *volume);
struct pactfs_call *pactfs_next(struct pactfs *volume); /* NULL: none has ended */

/* --- short for the calls that are made most; txn may be NULL --- */

int pactfs_stat(struct pactfs *volume, struct pactfs_txn *txn, const char *path, struct stat *st);
/* From the beginning; returns the bytes, `size` at most. */
int64_t pactfs_read(struct pactfs *volume, struct pactfs_txn *txn, const char *path, void *buf,
                    size_t size);
/* The whole file anew; it is made when it is not there. Not one moment for others, unless in a
 * transaction. */
int pactfs_write(struct pactfs *volume, struct pactfs_txn *txn, const char *path, const void *buf,
                 size_t size);
int pactfs_mkdir(struct pactfs *volume, struct pactfs_txn *txn, const char *path, mode_t mode);
int pactfs_unlink(struct pactfs *volume, struct pactfs_txn *txn, const char *path);
int pactfs_rename(struct pactfs *volume, struct pactfs_txn *txn, const char *from, const char *to);
int pactfs_begin(struct pactfs *volume, int flags, struct pactfs_txn **out);
int pactfs_begin_at(struct pactfs *volume, uint64_t ns, struct pactfs_txn **out); /* PACTFS_AT */
int pactfs_begin_snapshot(struct pactfs *volume, const char *name, struct pactfs_txn **out);
int pactfs_commit(struct pactfs *volume, struct pactfs_txn *txn);
int pactfs_commit_tell(struct pactfs *volume, struct pactfs_txn *txn); /* PACTFS_TELL */
int pactfs_stays(struct pactfs *volume, const char *path);
int pactfs_token(struct pactfs *volume, char *token, size_t size);
int pactfs_await(struct pactfs *volume, const char *token, uint64_t timeout_ms);
int pactfs_rollback(struct pactfs *volume, struct pactfs_txn *txn);
int pactfs_watch(struct pactfs *volume, const char *path, struct pactfs_file **out);
/* Returns how many of the `count` events it has filled. */
int64_t pactfs_events(struct pactfs *volume, struct pactfs_file *watch, struct pactfs_event *events,
                      size_t count, uint64_t timeout_ms);

#ifdef __cplusplus
}
#endif

#endif
