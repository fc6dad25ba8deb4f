/* SPDX-License-Identifier: MIT
 *
 * fs.h: the file service as one pure function.
 *
 *     fs_apply(workspace, volume, operation, result) -> error
 *
 * An operation carries everything that would otherwise come from the world: the caller's
 * credentials, the time, the inode number to use for what it makes. fs_apply reads and writes
 * only the workspace, so the same call gives the same result wherever it runs: at a coordinator,
 * at every replica in one order, in a client under a lease, in a transaction.
 *
 * Outcomes: OK: *result is filled, the workspace's write set has grown by the operation's effect.
 * ERR_NEED: the workspace lacks something; nothing was written; supply ws->needs and call again.
 * Any other error: nothing was written. Memory of the result is the workspace's and lives until
 * ws_reset.
 */
#ifndef PACTFS_FS_FS_H
#define PACTFS_FS_FS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/err.h"
#include "core/env/env.h"
#include "core/lock/lock.h"
#include "core/store/policy.h"
#include "core/txn/workspace.h"

#define FS_ROOT_INO    1u
#define FS_NAME_MAX    255u
#define FS_SYMLINK_MAX 4095u
#define FS_LINK_MAX    UINT32_C(0x7fffffff)
#define FS_FILE_MAX    (UINT64_C(1) << 50) /* bytes */
#define FS_XATTR_MAX   65536u              /* bytes of one value */
#define FS_IO_MAX      (1u << 20)          /* bytes of one read or write */
#define FS_COPY_MAX    (1u << 20)          /* bytes of one copy; longer ones are cut short */
#define FS_TICK_NS     4000000             /* as coarse as Linux's clock of files may be */
#define FS_TRIM_MAX    4096u               /* blocks freed by one operation; see fs_result.again */

struct fs_volume {
    uint64_t salt; /* of the hashes of names, so that nobody can make them collide; never changes */
    uint32_t trim_max;               /* in the place of FS_TRIM_MAX, 16 to WS_SCAN_MAX; or 0 */
    bool versioned;                  /* changes are counted: VS4 of version.h */
    struct version_window retention; /* for reports of quotas; only a replica knows it */
};

struct fs_cred {
    uint32_t uid, gid;
    const uint32_t *groups; /* supplementary groups */
    uint32_t group_count;
    /* The caller (a kernel with default_permissions) has checked permissions already; the rules
     * that change results (set-id bits, sticky inheritance, ACLs) hold all the same. */
    bool checked;
    bool cap_fsetid; /* may keep set-id bits; a mount gives it to uid 0 */
    bool walks; /* uses only what it finds by names, and says under which: ino2, name2. reach.c */
    bool bound; /* of a client that is bound to this user: replica/clients/paths.c */
    bool restricted; /* of a client that has only grants, and so confers no privilege: perm.h */
};

enum fs_code {
    FS_FORMAT = 1, /* makes the root directory: mode, cred, flags (snapshots.h) */
    FS_LOOKUP,     /* ino, name -> attr; "." and ".." too */
    FS_GETATTR,    /* ino -> attr */
    FS_SETATTR,    /* ino, set, attr -> attr */
    FS_ACCESS,     /* ino, mask (R 4, W 2, X 1) */
    FS_OPEN,       /* ino, mask: permission to open; flags FS_OPEN_TRUNCATE -> attr */
    FS_READLINK,   /* ino, flags FS_READ_ATIME -> value, attr */
    FS_MKNOD,     /* ino, name, new_ino, mode (with type; regular files too), umask, rdev -> attr */
    FS_MKDIR,     /* ino, name, new_ino, mode, umask -> attr */
    FS_SYMLINK,   /* ino, name, new_ino, value (target) -> attr */
    FS_TMPFILE,   /* ino (directory), new_ino, mode, umask -> attr: a file without a name */
    FS_LINK,      /* ino (target), ino2 (directory), name2 -> attr */
    FS_UNLINK,    /* ino, name -> attr of what was unlinked (nlink 0: it is an orphan now) */
    FS_RMDIR,     /* ino, name -> attr likewise */
    FS_RENAME,    /* ino, name, ino2, name2, flags, new_ino (with FS_RENAME_WHITEOUT) -> attr of
                   what was moved, attr2 of what was replaced (ino 0: nothing) */
    FS_READ,      /* ino, offset, length, flags FS_READ_ATIME -> pieces, length */
    FS_WRITE,     /* ino, offset, value, owner, flags FS_WRITE_* -> length, attr */
    FS_FALLOCATE, /* ino, offset, length, flags FALLOC_FL_* -> attr */
    FS_SEEK,      /* ino, offset, flags SEEK_DATA 3 or SEEK_HOLE 4 -> offset. Or FS_SEEK_* */
    FS_COPY,      /* ino, offset, ino2, offset2, length, flags -> length, attr2 (of ino2) */
    FS_READDIR,   /* ino, offset (cookie, 0 = start), length (most entries), flags
                     FS_READDIR_* -> entries */
    FS_SETXATTR,  /* ino, name, value, flags XATTR_CREATE 1, XATTR_REPLACE 2 */
    FS_GETXATTR,  /* ino, name -> value */
    FS_LISTXATTR, /* ino -> value: names, each with its NUL */
    FS_REMOVEXATTR, /* ino, name */
    FS_RECLAIM,     /* ino: an orphan that nobody has open any more ceases to exist; OK when it is
                       gone already */
    FS_LOCK,        /* ino, lock, flags FS_LOCK_*, wait -> lock. Says whether
                       the caller may lock the file so; replica control does the rest */
    FS_BEGIN,       /* txn, flags FS_BEGIN_*: a transaction begins. NOSYS here: replica control has
                       transactions (replica/clients/transaction.h) */
    FS_COMMIT,   /* txn, flags FS_COMMIT_*; here: work -> nothing. What was done there takes effect
                       now. ABORTED: not everything that it read is as it was */
    FS_ROLLBACK, /* txn: it is forgotten. NOSYS here */
    FS_PREPARE, /* txn, value (who takes part, as staged_encode gives it), flags FS_PREPARE_*; here:
                    work -> nothing. What was done there will take effect, or not, as is decided.
                    ABORTED as of COMMIT */
    FS_DECIDE,  /* txn, flags (enum decision): what becomes of what was prepared. OK, too, when that
                    has been done; ABORTED: it cannot be any more */
    FS_INHERIT, /* a step after which more counts for the limit that it lies in: quota_tree.c. Only
                   for whoever looks after the volume */
    FS_CODE_COUNT
};

const char *fs_code_name(enum fs_code code); /* "mkdir"; static */

enum fs_set { /* bits of fs_op.set */
              FS_SET_MODE = 1,
              FS_SET_UID = 2,
              FS_SET_GID = 4,
              FS_SET_SIZE = 8,
              FS_SET_ATIME = 16,
              FS_SET_MTIME = 32,
              FS_SET_CTIME = 64,      /* given by a kernel with a write-back cache */
              FS_SET_ATIME_NOW = 128, /* the operation's time; needs only write permission */
              FS_SET_MTIME_NOW = 256,
              FS_SET_BTIME = 512,   /* for restoring */
              FS_SET_SEALED = 1024, /* of a file: its contents never change again */
};

enum {
    FS_OPEN_TRUNCATE = 1,
    FS_READ_ATIME = 1,    /* update the access time by the relatime rule: when not newer than mtime
                            or ctime, or a day old */
    FS_WRITE_APPEND = 1,  /* at the end of the file, whatever `offset` says */
    FS_WRITE_CACHED = 2,  /* from a kernel's write-back cache: it sees to times and set-id bits */
    FS_WRITE_CHANGES = 4, /* the value is what an offline machine did: replica/reconcile/take.h */
    /* The primary may share chunks, and then copy more than FS_COPY_MAX: core/chunk/share.h. Only
     * then can the source be in a snapshot: ino is FS_SNAPSHOTS_INO, and snapshot_time and attr.ino
     * name the file. Else NOTSUP */
    FS_COPY_SHARE = 1,
    FS_READDIR_PLUS = 1,  /* with attributes */
    FS_READDIR_ATIME = 2, /* as FS_READ_ATIME */
    /* first_block -> next_block; value: of each block its number (8 bytes), which pages hold
     * data (4), the time of its stamp (8). For `length`, see core/replica/changes.h */
    FS_SEEK_BLOCKS = 16,
    FS_SEEK_CHANGES = 17, /* in the volume as it was: core/replica/changes.h. INVAL here */
    /* ino, version (an offline client and an order) -> version_ino: the inode that has what the
     * client wrote to `ino` since */
    FS_SEEK_VERSION = 24,
    FS_LOCK_WAIT = 1,     /* until it can be had */
    FS_LOCK_TEST = 2,     /* only tells what is in the way */
    FS_LOCK_DELEGATE = 4, /* asks for a delegation */
    FS_RENAME_NOREPLACE = 1,
    FS_RENAME_EXCHANGE = 2,
    FS_RENAME_WHITEOUT = 4, /* leaves a character device 0:0 in its place: to an overlay, a name
                               that was removed */
    FS_BEGIN_ALONE = 1,     /* it has lost too often: others' changes wait for a while. length: the
 milliseconds that its last attempt took, or 0 */
    FS_BEGIN_JOINT = 2, /* it goes over several volumes: value: them, 16 bytes each; now: the same
                           for all */
    FS_PREPARE_COMMITS = 1, /* it is decided: it takes effect */
    FS_PREPARE_READS = 2,   /* it changes nothing: is what it has read as it was? */
    FS_BEGIN_AT = 16,       /* only reads, the volume as it was: `state_time` is of a stamp; the
                           last commit not behind it counts (0: the earliest state there is)
                           -> state_time: names the state at every primary */
    FS_COMMIT_KEEP = 32, /* ABORTED does not end the transaction: it goes on, over its snapshot */
};

struct fs_attr {
    uint64_t ino, size, blocks; /* blocks of 512 bytes in use */
    uint32_t mode, uid, gid, nlink;
    uint64_t rdev;
    int64_t atime, mtime, ctime, btime; /* nanoseconds since 1970 */
    uint64_t flags;                     /* FS_ATTR_* */
    int64_t version, data_version;      /* version.h; 0: unknown */
};
#define FS_ATTR_SEALED    1u /* its contents never change again */
#define FS_ATTR_SCHEDULED 2u /* a snapshot that nobody asked for but the contract */

/* What an open file may be used for: whoever opened it has sealed that, and needs not remember it
 * (replica/clients/stateless.c). */
struct fs_handle {
    uint32_t rights; /* R 4, W 2; 0: there is none */
    uint8_t seal[ENV_SEAL];
};

/* What a transaction has done, in a workspace of its own. */
struct fs_work {
    struct workspace *ws;
    struct write_set writes; /* of ws */
    /* FS_PREPARE: what others may not use before it is decided, as in a value of staged.h */
    const uint64_t *locks;
    uint32_t lock_count;
    const uint64_t *made; /* inodes that it has made, in order */
    uint32_t made_count;
    uint32_t step_bytes; /* that take effect in one record; STAGED_BYTES at most */
};

/* Parameters of FS_SEEK_CHANGES: core/replica/changes.h. */
struct fs_changes {
    uint32_t kind;  /* OBJECT_INODE: inodes that have changed; OBJECT_BLOCK: only their data has */
    bool nameless;  /* also removed files, to which a concurrent change may give a name again */
    uint64_t since; /* the time of a stamp; 0: all that there are */
    uint64_t block; /* the first that counts, of `ino` */
};

/* What a listing of a file's versions has covered: replica/clients/closed_list.c. */
struct fs_listed {
    uint64_t limit;    /* version numbers from here on; 0: none */
    uint64_t until_ns; /* times from here on */
};

/* The version of a file that an open file stays with: replica/open_version.h. */
struct open_version {
    uint64_t ino; /* 0: nothing is known */
    struct stamp token;
};

/* Here and in the result, `code` and `flags` select one member of each union. */
struct fs_op {
    enum fs_code code;
    struct fs_cred cred;
    int64_t now; /* nanoseconds since 1970 */
    uint64_t ino, ino2, new_ino;
    struct bytes name, name2;
    struct bytes value;
    struct shared *owner; /* of value.data for FS_WRITE; may be NULL */
    union {
        uint64_t offset;
        uint64_t state_time;   /* FS_BEGIN_AT, and the list of versions */
        uint64_t wait;         /* FS_LOCK: its number */
        uint64_t base_version; /* that a closed file began from: closed.h */
        uint64_t first_block;  /* FS_SEEK_BLOCKS */
        uint64_t from_ino;     /* the lists of removed files and conflicts: the last next_ino */
    };
    union {
        uint64_t offset2;
        uint64_t from_sub;  /* with from_ino */
        uint64_t directory; /* in which a snapshot is taken or deleted: snapshots.h */
    };
    uint64_t length;
    uint64_t lock_number; /* FS_LOCK: counts the client's lock requests (lock/delegation.h) */
    struct stamp version; /* the token of an open_version; time 0: none */
    struct fs_changes changes;
    struct fs_listed listed;
    union {
        uint64_t rdev;
        uint64_t snapshot_time; /* FS_COPY_SHARE */
    };
    uint32_t mode, umask, mask, flags, set;
    struct fs_attr attr;
    struct lock lock;
    struct fs_handle handle;    /* of the open file that it is done through */
    uint64_t txn;               /* the transaction that it belongs to; 0: none */
    const struct fs_work *work; /* COMMIT, PREPARE: outlives the operation. Never sent */
    uint32_t life; /* random, of an agent whose machine takes the volume along; else 0 */
};

/* Where the bytes of a read come from, in order; their lengths add up to result.length. */
enum fs_piece_type { FS_PIECE_HOLE, FS_PIECE_STORE, FS_PIECE_MEMORY };
struct fs_piece {
    enum fs_piece_type type;
    uint32_t length;
    struct object_key block; /* STORE: which block; a piece never crosses one */
    uint32_t offset;         /* in it */
    const uint8_t *data;     /* MEMORY */
};

struct fs_entry {
    struct bytes name;
    uint64_t cookie;     /* of this entry: give it as offset to go on behind it */
    struct fs_attr attr; /* FS_READDIR_PLUS: all of it; otherwise ino and the type bits of mode */
};

struct fs_result {
    struct fs_attr attr, attr2;
    struct bytes value;
    union {
        uint64_t offset;
        uint64_t state_time;     /* FS_BEGIN_AT, and the list of versions */
        uint64_t next_block;     /* FS_SEEK_BLOCKS: where to go on; 0: that was all */
        uint64_t next_ino;       /* FS_SEEK_CHANGES likewise; the list of removed files */
        uint64_t version_ino;    /* FS_SEEK_VERSION */
        uint64_t version_number; /* of a file that was closed: closed.h */
        uint64_t delegation;     /* FS_LOCK: the lock_number, if it is granted */
        uint64_t taken;          /* FS_WRITE_CHANGES: the number of the last change */
        uint64_t last_serial;    /* UNSURE from PBFT replicas: replica/pbft/letter.h */
        uint64_t rule_failed;    /* not 0: `value` is the rule's error */
        uint64_t update_count;   /* that a lazy replica gives to another */
    };
    union {
        uint64_t length;
        uint64_t next_sub;   /* with next_ino */
        uint64_t clock;      /* with state_time: names the lazy replica's clock, or 0 */
        uint64_t fault_line; /* with rule_failed */
    };
    struct open_version version;
    struct fs_listed listed;
    const struct fs_piece *pieces;
    uint32_t piece_count;
    const struct fs_entry *entries;
    uint32_t entry_count;
    struct lock lock;        /* LOCK that tests: what is in the way; type LOCK_NONE: nothing */
    struct fs_handle handle; /* OPEN: for what is done through it; or none */
    bool end;                /* READDIR: there is nothing behind the last entry */
    /* A file with more than FS_TRIM_MAX blocks beyond the new end: this step cut a part off (from
     * the end, the file is that much shorter); commit, then call the same operation again until
     * `again` is false. Zeroing many blocks goes in steps likewise. */
    bool again;
};

enum err fs_apply(struct workspace *ws, const struct fs_volume *volume, const struct fs_op *op,
                  struct fs_result *result);

/* True when it changes nothing, but for times of access. */
bool fs_only_reads(const struct fs_op *op);
/* A read will not note when it happened. False: it would not anyway. */
bool fs_forget_atime(struct fs_op *op);
/* Is the inode in the list, which is in order? */
bool fs_made(const uint64_t *made, uint32_t count, uint64_t ino);
/* True when it changes something although it belongs to a transaction. */
bool fs_settles(enum fs_code code);
/* True when it may make an inode, of which it answers the attributes. */
bool fs_makes_inode(enum fs_code code);
/* True when `new_ino` is to be set: of these, and of a rename that leaves something. */
bool fs_takes_number(const struct fs_op *op);

/* Prints "rename 1/'a' 7/'b' uid=1000" for logs and transcripts; returns buf. */
const char *fs_op_print(const struct fs_op *op, char *buf, size_t size);

#endif
