/* SPDX-License-Identifier: MIT
 *
 * quota.h: limits for users, groups and directories, and how much each of them uses.
 *
 * Definitions
 *   account  a user, a group, or a directory with a limit: that with all that lies below it
 *   use      how many pages of data and how many inodes with a name belong to an account, and how
 *            many bytes it retains: in inodes without a name, and in the last numbered versions
 *            of files (quota_kept.h)
 *   tree     of an inode: the directory whose account it belongs to, by its number; 0: none
 *   above    of a directory with a limit: the tree that it lies in
 *
 * Law
 *   Q1  An inode has the tree of the directory in which it has its name. But: a directory with a
 *       limit is its own tree, and its record says what is above; a file that had several names
 *       when a limit came (INODE_STRAY) has the tree of one of them; and what lies in a directory
 *       that is marked (QUOTA_MARK) may have another yet. FS_INHERIT goes through those.
 *   Q2  The use of a directory is the sum over all inodes with its tree, and over all directories
 *       that have it above them.
 *   Q3  The use of a user or group is the sum over its inodes with numbers up to `counted` of the
 *       head. It is kept only while somebody has a limit, or used to: then there is a head.
 *   Q4  Uses change in the same record as the inodes (replica/quota_use.c). Nothing else writes
 *       them, but who counts (replica/quota_work.c). The retained bytes are never more than Q2
 *       and Q3 say. They are fewer for a while if release 0.6 has unlinked a file.
 *
 * Defaults, soft limits and old versions are in quota_state.h.
 *
 * All this lies in objects of kind SESSION, which no agent has leases on and of which no versions
 * are kept. To versions without limits they look like a session that nobody uses: as primaries
 * those remove it, instead of leaving uses that are wrong.
 */
#ifndef PACTFS_FS_QUOTA_H
#define PACTFS_FS_QUOTA_H

#include "core/fs/inode.h"

#define QUOTA_SESSION    (UINT64_MAX >> 1) /* the greatest number that a session can have */
#define QUOTA_IDS        (UINT64_C(1) << 52)
#define QUOTA_BYTES      40u        /* of a record, at most */
#define QUOTA_NESTED     4096u      /* limits within each other; more must be a ring */
#define QUOTA_DEFAULT_ID UINT32_MAX /* as a user or a group; no file can have it */
#define QUOTA_UNSET      UINT64_MAX

enum quota_type {
    QUOTA_HEAD,
    QUOTA_USER,
    QUOTA_GROUP,
    QUOTA_DIRECTORY,
    QUOTA_MARK, /* of a directory: what lies in it may have another tree */
    QUOTA_TYPES
};

struct quota_account {
    enum quota_type type;
    uint64_t id; /* uid, gid, inode; below QUOTA_IDS */
};

struct quota_limit {
    uint64_t bytes, files; /* 0: as many as there is room for */
    uint64_t above;
    bool ending; /* it was taken away; what belonged to the directory is about to leave it */
};

struct quota_terms {
    uint64_t soft_bytes, soft_files; /* 0: none */
    uint64_t grace_ms;
    uint64_t history_bytes; /* the allowance for old versions; QUOTA_UNSET: as the hard limit */
};
#define QUOTA_NO_TERMS ((struct quota_terms){.history_bytes = QUOTA_UNSET})
#define QUOTA_GRACE_MS (UINT64_C(7) * 24 * 3600 * 1000) /* unless another is given */

static inline bool quota_has_terms(const struct quota_terms *terms)
{
    return terms->soft_bytes || terms->soft_files || terms->history_bytes != QUOTA_UNSET;
}

struct quota_use {
    uint64_t pages, files;
    uint64_t retained; /* bytes; release 0.6 ignores them */
};

#define QUOTA_INODE_BYTES 256u /* an estimate, so that empty files are not free */

/* The bytes that an inode without a name retains. */
static inline uint64_t quota_of_orphan(uint64_t pages)
{
    return QUOTA_INODE_BYTES + pages * PAGE_BYTES;
}

struct quota_head {
    uint64_t counted; /* UINT64_MAX: all */
    uint64_t last;    /* the greatest inode when counting began; 0: it has not */
    bool ending;      /* the uses of users and groups are removed, and counted anew if need be */
};

static inline bool quota_same_account(struct quota_account a, struct quota_account b)
{
    return a.type == b.type && a.id == b.id;
}

static inline bool quota_is_default(struct quota_account account)
{
    return (account.type == QUOTA_USER || account.type == QUOTA_GROUP) &&
           account.id == QUOTA_DEFAULT_ID;
}

static inline struct object_key quota_key(enum quota_type type, uint64_t id, bool use)
{
    uint64_t sub = (uint64_t)type << 58 | id << 1 | use;
    return (struct object_key){OBJECT_SESSION, QUOTA_SESSION, sub};
}

static inline struct object_key quota_limit_key(struct quota_account account)
{
    return quota_key(account.type, account.id, false);
}

static inline struct object_key quota_use_key(struct quota_account account)
{
    return quota_key(account.type, account.id, true);
}

static inline struct object_key quota_head_key(void)
{
    return quota_key(QUOTA_HEAD, 0, false);
}

static inline bool quota_is(const struct object_key *key)
{
    return key->kind == OBJECT_SESSION && key->ino == QUOTA_SESSION;
}

/* Agents that answer changes before they are made have to know who is near a limit: the bit of a
 * user or group (others may have the same), or of all directories. */
#define QUOTA_ANY_DIRECTORY (UINT64_C(1) << 63)
static inline uint64_t quota_bit(struct quota_account account)
{
    return account.type == QUOTA_DIRECTORY ? QUOTA_ANY_DIRECTORY
                                           : UINT64_C(1) << ((account.id * 2 + account.type) % 63);
}
/* Of all that the inode counts for. */
static inline uint64_t quota_bits(const struct inode *inode)
{
    return quota_bit((struct quota_account){QUOTA_USER, inode->uid}) |
           quota_bit((struct quota_account){QUOTA_GROUP, inode->gid}) |
           (inode->tree ? QUOTA_ANY_DIRECTORY : 0);
}

/* What the key is about. *use: it is that of a use. */
struct quota_account quota_account_of(const struct object_key *key, bool *use);

/* Into `out`, of QUOTA_BYTES, or from bytes: false when they are no such record. */
struct bytes quota_limit_encode(const struct quota_limit *limit, uint8_t *out);
struct bytes quota_use_encode(const struct quota_use *use, uint8_t *out);
struct bytes quota_head_encode(const struct quota_head *head, uint8_t *out);
struct bytes quota_mark_encode(uint64_t from, uint8_t *out); /* the next bucket of names */
bool quota_limit_decode(struct bytes value, struct quota_limit *out);
bool quota_use_decode(struct bytes value, struct quota_use *out);
bool quota_head_decode(struct bytes value, struct quota_head *out);
bool quota_mark_decode(struct bytes value, uint64_t *from);

/* --- what people are told, and say --- */

/* An account as it is; limits that there are not: 0, and UINT64_MAX is left. */
struct quota_report {
    struct quota_account account;
    uint64_t used_bytes, used_files, limit_bytes, limit_files;
    uint64_t left_bytes, left_files;   /* here, and in what is above */
    uint64_t least_bytes, least_files; /* the smallest limits in force, likewise */
    uint32_t counted;                  /* percent */
    struct quota_terms terms;
    uint64_t used_history;  /* QUOTA_UNSET: it is not counted */
    uint64_t used_metadata; /* QUOTA_UNSET: it is far from any bound */
    uint64_t grace_left_ms; /* QUOTA_UNSET: no grace period runs */
    uint64_t inherited;     /* 1: the quota is the default */
};
#define QUOTA_TEXT_MAX 640u

/* "user", "group" or "directory". */
const char *quota_type_name(enum quota_type type);
/* One line without its end; returns its length. */
size_t quota_print(const struct quota_report *report, char out[QUOTA_TEXT_MAX]);
/* False: it is none. */
bool quota_read(struct bytes line, struct quota_report *out);

/* What is set. */
struct quota_wish {
    uint64_t bytes, files;
    struct quota_terms terms;
};
#define QUOTA_MOST (UINT64_C(1) << 60)
bool quota_terms_sound(const struct quota_terms *terms);
/* "bytes=1073741824 files=0". With terms the keys are hard_bytes and hard_files, so that release
 * 0.6 refuses the wish, and does not set half of it. Returns `out`. */
const char *quota_print_wish(const struct quota_wish *wish, char out[QUOTA_TEXT_MAX]);
/* False: it is not understood, or contradicts itself. */
bool quota_read_wish(struct bytes value, struct quota_wish *out);

/* --- attributes through which limits are set and asked for --- */

#define QUOTA_ATTRIBUTE       "system.pactfs.limit"       /* of the directory that it counts for */
#define QUOTA_ATTRIBUTE_USER  "system.pactfs.limit.user." /* and a uid, or "default" */
#define QUOTA_ATTRIBUTE_GROUP "system.pactfs.limit.group."
/* All accounts, one a line: behind "more" stands what follows "." to ask for the next. Only for
 * those who may set limits. */
#define QUOTA_ATTRIBUTE_ALL "system.pactfs.limits."
/* And the inode of a directory: that of the directory it lies in, a space, and its name there.
 * Likewise. */
#define QUOTA_ATTRIBUTE_NAME "system.pactfs.name."

#define QUOTA_NAME_MAX 64u
/* The attribute of a user or a group, or of any directory. Returns `out`. */
const char *quota_attribute_of(struct quota_account account, char out[QUOTA_NAME_MAX]);
bool quota_is_attribute(struct bytes name);
/* The account whose attribute the operation names; of type HEAD if it names none. */
struct quota_account quota_account_named(const struct fs_op *op);
/* For the operations on extended attributes. Uid 0 and the owner of the root directory may set
 * limits; users may ask for what is theirs. */
enum err quota_set(struct fs_call *call);
enum err quota_get(struct fs_call *call);
enum err quota_remove(struct fs_call *call);

/* --- names that come and go: Q1 --- */

/* What lies in the directory may have another tree than it, from this bucket of names on. */
void quota_mark(struct fs_call *call, uint64_t ino, uint64_t from);
/* The inode gets its (first, or another) name in `dir`. XDEV: it would belong to two. */
enum err quota_link(struct inode *inode, const struct inode *dir);
/* Its name moves. XDEV: a directory that is not empty, or a file with several names, would have to
 * leave the tree that it belongs to. */
enum err quota_move(struct fs_call *call, struct inode *moved, const struct inode *from,
                    const struct inode *to);

#endif
