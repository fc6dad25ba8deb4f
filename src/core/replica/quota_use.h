/* SPDX-License-Identifier: MIT
 *
 * quota_use.h: what users and directories use changes in the record that changes their files, and
 * a change that would go beyond a limit is refused: for whoever commits. A volume without limits is
 * asked once whether it has any.
 */
#ifndef PACTFS_REPLICA_QUOTA_USE_H
#define PACTFS_REPLICA_QUOTA_USE_H

#include "core/base/range_set.h"
#include "core/fs/quota.h"
#include "core/store/store.h"

/* The directories that QUOTA_ANY_DIRECTORY stands for. */
struct near_trees {
    struct range_set near; /* to their own quotas */
    struct range_set all;  /* and those that lie in them */
    bool outdated;         /* `near` has changed since the rest was derived */
    uint8_t *encoded;      /* `all` */
    size_t length;         /* 0: unknown, or none is near */
    uint64_t hash;         /* likewise */
};

struct group;

struct quotas {
    const struct group *group; /* of the replicas; NULL: there are no others */
    bool known;                /* the rest is as the store says */
    bool kept;                 /* there are limits, or uses */
    bool annexed;              /* there may be an annex or a default (fs/quota_state.h) */
    bool counts;               /* there is a head */
    struct quota_head head;    /* then */
    bool emptied;              /* a directory may have nothing left that counts for it */
    bool idle;                 /* nothing is left to be counted */
    bool awaits_reclaim;       /* the last commit would fit if its accounts retained nothing */
    uint32_t trimmed_to;       /* 1 + the number of versions to which charges are being trimmed */
    uint64_t trim_from;        /* the next inode for that; 0: none is left */
    uint32_t agents;           /* that may answer changes before they are made */
    uint64_t near;             /* bits of those who are near a limit (quota_bit) */
    bool surprised;            /* somebody is near one who was not when it was told last */
    uint64_t lenient_ns;       /* until then such a change may exceed a limit */
    uint64_t looked_ns;        /* when that was looked for; 0: not since a limit was set */
    struct near_trees trees;
    struct arena arena;
};

void quotas_init(struct quotas *quotas);
void quotas_free(struct quotas *quotas);
/* Others may have committed something. */
void quotas_forget(struct quotas *quotas);
/* Looks into the store, unless it is known. */
enum err quotas_know(struct quotas *quotas, struct store *store);

/* Who is near a limit? Others have to ask before they promise anything. */
uint64_t quotas_near(struct quotas *quotas, struct store *store, uint64_t now_ns);
/* The account uses so much, as was counted in the background. */
void quotas_counted(struct quotas *quotas, struct store *store, struct quota_account account,
                    const struct quota_use *use);
/* A change was refused that an agent had answered. True: it could not know yet that somebody is
 * near a limit, so what a program has written would be lost; let it exceed the limit. */
bool quotas_forgive(struct quotas *quotas, uint64_t now_ns);

/* Q9 of fs/quota_state.h: do all replicas know the annex, and retained bytes? */
bool quotas_may_annex(const struct quotas *quotas);

/* What a commit is for. */
enum quota_intent {
    QUOTA_CHANGES,   /* anything else */
    QUOTA_TRIMS,     /* the pages that it writes are only the edges of what it cuts out */
    QUOTA_MUST,      /* it removes names, or was promised: it is charged, but not refused */
    QUOTA_MAINTAINS, /* likewise, but no user has asked for its history: an access time, say */
};

/* Before `writes` are committed to the store, and nothing else is: adds the uses that change with
 * them. *all is valid until the next call. DQUOT: a limit would be exceeded; NOTSUP: Q9 of
 * fs/quota_state.h; also errors of the store. */
enum err quotas_add(struct quotas *quotas, struct store *store, const struct write_set *writes,
                    enum quota_intent intent, struct write_set *all);
/* A write for `writes` above, by which the charges of the file follow the volume's policy (QK2 of
 * fs/quota_kept.h). `stored` is its record. */
struct write quotas_trim_write(uint64_t ino, struct bytes stored);
/* They were committed. True: there is something to be done in the background (quota_work.h). */
bool quotas_added(struct quotas *quotas, const struct write_set *writes);

#endif
