/* SPDX-License-Identifier: MIT
 *
 * quota_state.h: one account as a whole, and what its quota permits: defaults, soft limits and the
 * charge for old versions. quota.h has the accounts, their hard limits and their use.
 *
 * Definitions
 *   history    the bytes of old versions and removed files that are charged to an account: those
 *              that it has superseded within the retention, or those that it retains (quota.h) if
 *              they are more. The same pages are often among both
 *   ceiling    the most that use and history may be together: the hard limit plus an allowance
 *   overdraft  history that was added beyond the ceiling, by changes that store no data
 *   metadata   the bytes of an account's inodes, names and attributes, as estimated. They are no
 *              part of its use, but have a bound of their own
 *   annex      an account's records of terms and of standing
 *
 * Invariants
 *   Q5  A user or group without a limit has the limit and the terms of QUOTA_DEFAULT_ID, unless
 *       its ID is 0.
 *   Q6  A grace period runs from the record that leaves a use above its soft limit, until one
 *       leaves it there no more. After the period the soft limit acts as a hard one.
 *   Q7  On a volume with versions, data is charged in the record that supersedes it, if the account
 *       has a ceiling. A charge ends no earlier than the retention, and at most an eighth later.
 *   Q8  No quota refuses a change that only removes files or pages.
 *   Q9  The annex has keys that release 0.6 never reads when it commits. A volume gets its first
 *       one only when all its replicas have WIRE_FEATURE_QUOTA_TERMS. Nor are retained bytes
 *       charged before.
 *   Q10 Metadata grows only up to the hard limit on bytes, or QUOTA_METADATA_LEAST if that is more.
 *       The standing has the part beyond one plain inode for each file. That is never more than
 *       there is, and is void while the account has no use.
 */
#ifndef PACTFS_FS_QUOTA_STATE_H
#define PACTFS_FS_QUOTA_STATE_H

#include "core/fs/inode.h"
#include "core/fs/quota.h"

#define QUOTA_CHARGES        10u
#define QUOTA_ANNEX_BYTES    (40u + QUOTA_CHARGES * 16u) /* of a record, at most */
#define QUOTA_NAME_BYTES     512u /* Q10: of an inode with its name, and of each further name */
#define QUOTA_METADATA_LEAST (UINT64_C(4) << 20)

/* Times are nanoseconds since 1970. */
struct quota_standing {
    uint64_t bytes_over_ns, files_over_ns; /* when the grace period began; 0: none runs */
    uint64_t overdraft;
    uint64_t metadata; /* Q10 */
    uint32_t count;
    struct quota_charge {
        uint64_t at_ns, bytes; /* superseded then, or shortly before */
    } charges[QUOTA_CHARGES];  /* the oldest first */
};

enum quota_origin {
    QUOTA_UNLIMITED,
    QUOTA_OWN,
    QUOTA_INHERITED, /* Q5 */
};

struct quota_state {
    struct quota_account account;
    enum quota_origin origin;
    struct quota_limit limit;
    struct quota_terms terms;
    struct quota_use use;
    struct quota_standing standing;
};

/* --- the annex --- */

enum quota_annex { QUOTA_TERMS, QUOTA_STANDING };

/* Q9: between the head and the first user. */
static inline struct object_key quota_annex_key(struct quota_account account, enum quota_annex part)
{
    return quota_key(QUOTA_HEAD, (uint64_t)account.type * QUOTA_IDS + account.id, part);
}

static inline bool quota_is_annex(const struct object_key *key)
{
    return quota_is(key) && key->sub > 1 && key->sub < quota_key(QUOTA_USER, 0, false).sub;
}

struct quota_account quota_annex_of(const struct object_key *key, enum quota_annex *part);

/* Into `out`, of QUOTA_ANNEX_BYTES, or from bytes: false when they are no such record. */
struct bytes quota_terms_encode(const struct quota_terms *terms, uint8_t *out);
/* Empty: the standing needs no record. */
struct bytes quota_standing_encode(const struct quota_standing *standing, uint8_t *out);
bool quota_terms_decode(struct bytes value, struct quota_terms *out);
bool quota_standing_decode(struct bytes value, struct quota_standing *out);

/* --- loading --- */

struct quota_source {
    enum err (*get)(void *ctx, struct object_key key, struct object_version *out);
    void *ctx;
    bool annexed; /* false: the volume is known to have no annex and no default */
};

/* The state as it is stored. CORRUPT, or an error of the source. */
enum err quota_load(const struct quota_source *source, struct quota_account account,
                    struct quota_state *out);
/* The same, for a state that has its own limit, if any, and its use already. */
enum err quota_load_annex(const struct quota_source *source, struct quota_state *state);

/* The quota was deleted, or its directory. The records stay until nothing counts for them. */
static inline bool quota_is_ending(const struct quota_state *state)
{
    return state->limit.ending || (state->account.type == QUOTA_DIRECTORY && !state->use.files);
}

/* --- judging --- */

/* Q10: the inode's part of the standing. */
uint64_t quota_metadata_of(const struct inode *inode);

/* Drops the charges and grace periods that have ended, and metadata that is void. The functions
 * below need that first. */
void quota_age(struct quota_state *state, const struct version_window *time);

uint64_t quota_history(const struct quota_state *state);
/* 0: there is none, because the account has no limit on bytes, or can have no history now. */
uint64_t quota_ceiling(const struct quota_state *state, const struct version_window *time);
/* The limits in force at that time (Q6); 0: none. */
struct quota_limit quota_enforced(const struct quota_state *state, uint64_t now_ns);
/* Everything but `counted`, and without regard to the directories above. */
struct quota_report quota_report_of(const struct quota_state *state,
                                    const struct version_window *time);

/* May the primary delay this operation until unlinked files are reclaimed? A client then must not
 * wait for it before it says which files it has open. It need not: the reply names no new inode. */
static inline bool quota_may_delay(const struct fs_op *op)
{
    return !op->txn &&
           (op->code == FS_FALLOCATE || (op->code == FS_WRITE && !(op->flags & FS_WRITE_CHANGES)));
}

/* What one record does to one account. */
struct quota_change {
    int64_t pages, files;
    uint64_t nameless; /* pages of a file that grows, and has no name: it must not by itself be
                          larger than what is left */
    int64_t history;   /* bytes; negative when a file without a name gets one */
    int64_t retained;  /* bytes */
    int64_t metadata;  /* bytes, as in the standing */
    bool stores;       /* it writes data that a program has given */
    bool creates;      /* a file without a name */
};

/* Applies the change. False: the quota forbids it. */
[[nodiscard]] bool quota_apply(struct quota_state *state, const struct quota_change *change,
                               const struct version_window *time);

#endif
