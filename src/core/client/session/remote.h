/* SPDX-License-Identifier: MIT
 *
 * remote.h: the agent's part of a volume whose replica managers are elsewhere: finds the primary,
 * follows views, asks again until there is an answer, each request with an identity, so that it
 * takes effect once (slots as in NFSv4.1, RFC 8881 section 2.10.6).
 *
 * Law
 *   R1  Every request is finished exactly once. The mount sees an error only when the operation
 *       itself gives one, when the volume could not be reached for `patience_ns` (TIMEOUT for what
 *       certainly did not happen, IO otherwise; but see unstable_outwaits), or when the session
 *       ended meanwhile (IO, for what may have happened; with `stateless` UNSURE, see
 *       replica/clients/answers.c).
 *   R2  A slot has one request at a time; its serial grows by one with each new request, and a
 *       request that is sent again is the same, but for the view that it names, the newest known,
 *       and for a reference to its bytes (direct/direct.h).
 *   R3  What is known is kept: a view is never exchanged for an older one.
 *   R4  With `read_one`, answers of a later request are never from an older state than those of an
 *       earlier one (requests carry the greatest stamp seen).
 *   R5  What is answered from leases is what the primary would answer at that moment (leases.c).
 *   R6  With `stateless` a session is lost only with the volume's key; and while the primary does
 *       not answer, it is asked by way of another replica.
 *   R7  With `any` a request that is not answered soon is with several replicas, and waits for none
 *       in particular: route_any.c.
 *   R8  With `lazy` no answer lacks anything that an earlier one rested on: seen.h, route_near.c.
 */
#ifndef PACTFS_AGENT_REMOTE_H
#define PACTFS_AGENT_REMOTE_H

#include "core/base/range_set.h"
#include "core/client/executor.h"
#include "core/contract/contract.h"
#include "core/membership/view.h"
#include "core/wire/message.h"

#define REMOTE_SLOTS_MAX 256u

struct remote;
struct unsent_region;

struct remote_options {
    struct env *env;
    struct net *net;
    uint8_t volume[16];
    const uint32_t *nodes; /* that may have a replica: tried until one knows the view; copied */
    uint32_t node_count;   /* 1 to GROUP_MAX */
    struct timing timing;
    uint32_t slots;       /* requests at once, 1 to REMOTE_SLOTS_MAX; 0: 64 */
    uint64_t patience_ns; /* 0: never gives up */
    bool stateless;       /* the replicas remember nothing of it; not with caches */
    bool leased;       /* locks end unless they are renewed for timing.visit; so with `stateless` */
    bool any;          /* and each of them answers for the volume: no primary matters */
    bool lazy;         /* and each answers alone, and hears later what the others did */
    struct bytes seen; /* with `lazy`: as remote_seen gave it to a mount before; copied */
    /* With `lazy`: when no replica has had what was seen here for so long, it is forgotten, so that
     * programs can go on; 0: never. That is a fork (`forked`), unless nothing has been answered
     * yet. `forgot` hears of it first, and may be NULL. */
    uint64_t forgets_ns;
    void (*forgot)(void *ctx);
    bool read_one;           /* reads go to `near` (0: any member) instead of the primary; with
                             `caches` those that bring nothing to keep */
    uint32_t near;           /* with `any` and `lazy`: is asked first */
    bool alone;              /* with read_one: `near` answers whatever becomes of the others */
    bool hosted;             /* transactions run at `near`, and not only at the primary */
    bool caches;             /* answers under leases what it was told before */
    bool delegations;        /* with `caches`: see core/contract/delegation.h */
    bool leased_reads;       /* likewise */
    bool backup_reads;       /* likewise */
    bool direct;             /* uses chunk servers, if the primary offers that */
    bool behind;             /* answers changes before they are made: see write_back.c */
    bool releases_idle;      /* with `behind`: see cache/idle_leases.h */
    bool tokens;             /* with `behind`: and others go on reading meanwhile; see tokens.c */
    bool total;              /* with `tokens`: all see all changes in one order: TK5 of tokens.c */
    enum contract_sync sync; /* with `tokens`: when others' changes have to be seen: acquired.c */
    bool synced; /* a change that was answered is on the disks only when it has been synced */
    bool reports_closes;  /* the volume has a change feed: see closes.h */
    bool guards_programs; /* see core/contract/programs.h */
    /* Outlives it; see journal/unsent.h. NULL: unsent changes end with the process or session. */
    struct unsent_region *journal;
    uint64_t only_session; /* not 0: it cannot resume another, because a key names the session */
    /* With a journal: the session had been suspended, with so many changes unsent. May be NULL. */
    void (*resumed)(void *ctx, uint32_t changes);
    /* Are refused changes still kept, and may the program still run? An unknown one may. See
     * journal/fencing.h. NULL: a fence is never lifted. */
    bool (*stays_fenced)(void *ctx, struct program_id program);
    /* A change that was answered could not be made, or was lost with the session: the next sync
     * says so, too. May be NULL. */
    void (*failed)(void *ctx, enum err err);
    /* Which of these inodes does the kernel still know? Leaves those in `inos`, returns how many.
     * NULL: none. */
    uint32_t (*holds)(void *ctx, uint64_t *inos, uint32_t count);
    /* Covers all inodes that `holds` would keep. NULL: the primary has to assume the worst. */
    void (*references)(void *ctx, struct range_set *inodes);
    /* Lists at most `most` inodes that are being executed; returns how many. NULL: none are. */
    uint32_t (*executes)(void *ctx, uint64_t *inos, uint32_t most);
    /* Others are about to change these inodes: what was answered about them with keep_ns (names in
     * them, attributes, extended attributes, data) must not be used from now on. When it is gone,
     * remote_forgotten(remote, token) has to be called, once, maybe before this returns: until then
     * the others wait, for timing.failover / 2 at most. An answer that was given with keep_ns
     * before this call, and is taken in after it, has to be void, too. `inos` is valid during the
     * call. NULL: nobody keeps anything.
     * Of the owner's own changes it is not told. While one is under way, others may see its effect
     * before its answer is here: whoever keeps answers lets go of those about the inodes that it
     * changes before it asks for it, and keeps none until it has been answered. */
    void (*recalled)(void *ctx, const uint64_t *inos, uint32_t count, uint64_t token);
    /* The session had to be begun anew (the volume was out of reach for timing.session). */
    void (*renewed)(void *ctx);
    /* The volume has lost changes that this client has seen (position.h). Files that are open must
     * not be used any more. Requests fail until this has returned. May be NULL. */
    void (*forked)(void *ctx);
    /* Likewise, but only unsynced ones, so open files stay valid. May be NULL. */
    void (*lapsed)(void *ctx);
    /* With the session so many locks were lost, which others may hold now. Their owners get
     * LOCK_LOST. NULL: whoever asks is told. */
    void (*locks_lost)(void *ctx, uint32_t count);
    void *ctx;
};

/* Env and net stay the caller's and must outlive it; what arrives is handed to remote_deliver.
 * NOMEM. */
enum err remote_new(const struct remote_options *options, struct remote **out);
/* No request may be under way, not even in its `done`. Tells the primary that the session ends.
 * NULL: nothing. */
void remote_free(struct remote *remote);
/* At once, as if the process had died; requests under way are the caller's to abandon. */
void remote_abandon(struct remote *remote);

/* Its `sync` waits for the changes that were asked for before it. With options.synced it then asks
 * for their durability; else an answered change is durable on all of the view. Its `reclaims` is
 * true and its new_ino 0. */
struct executor *remote_executor(struct remote *remote);

/* done(ctx, err) once there is a session: OK; TIMEOUT after `within_ns`, or NOSPC then if a primary
 * had no space for it; what a primary answered that will give none. Requests may be made before;
 * they wait. */
void remote_begin(struct remote *remote, uint64_t within_ns, void (*done)(void *ctx, enum err err),
                  void *ctx);
void remote_deliver(struct remote *remote, uint32_t from, const struct message *message);
/* The connection to `node` broke: what it was asked is asked again, of whoever is primary. */
void remote_lost(struct remote *remote, uint32_t node);
/* Nodes that may have a replica, as known now; at most GROUP_MAX of them are kept. */
void remote_nodes(struct remote *remote, const uint32_t *nodes, uint32_t count);
/* What remote_options.recalled asked for has been done. */
void remote_forgotten(struct remote *remote, uint64_t token);
/* Nobody waits any longer: what is under way ends before it returns, and what is asked from now on
 * ends at once, as if `patience_ns` had passed. */
void remote_give_up(struct remote *remote);
/* The same, because no answer will come: what certainly did not happen ends with `err`. */
void remote_refuse(struct remote *remote, enum err err);
/* There may be answers again. */
void remote_hope(struct remote *remote);
/* What the grants of a restricted client mean for its requests. */
struct remote_limits {
    bool asks_to_write;    /* only a replica says whether a file may be opened for writing */
    bool keeps_no_answers; /* grants change without a change of the volume (cache/memo.c) */
    bool avoids_root;      /* user 0 is sent as SCOPE_NO_CALLER (core/wire/scopes.h) */
};
void remote_limit(struct remote *remote, struct remote_limits limits);

/* With `lazy`: what all answers so far rest on. Valid until the next one. */
struct bytes remote_seen(const struct remote *remote);
/* For how long nothing that was asked has been answered, in nanoseconds; 0: nothing is asked. */
uint64_t remote_silent(const struct remote *remote);

/* What the disks of the volume have left: as of the last few seconds, when it is asked for now and
 * then. False: nothing was said of it yet. */
bool remote_space(struct remote *remote, struct env_space *out);
bool remote_has_quotas(const struct remote *remote); /* likewise */

/* By which the replicas know a request that has been sent. */
struct remote_identity {
    const struct request *request;
    uint64_t session, serial;
    uint32_t slot;
    struct stamp seen; /* all answers before it rested on no more; zero: unknown */
};
/* Those of all changes that have been sent and not answered; at most `most`. Returns how many. */
uint32_t remote_unanswered(const struct remote *remote, struct remote_identity *out, uint32_t most);
/* The bytes of the write that was sent as this, and is not answered; none: it is not under way. */
struct bytes remote_sent(const struct remote *remote, uint64_t session, uint32_t slot,
                         uint64_t serial);
uint64_t remote_session(const struct remote *remote); /* by which the replicas know it; or 0 */
/* False: it writes through. A session that began so stays so. */
bool remote_writes_back(const struct remote *remote);
/* Has it answered changes that the primary has not made? */
bool remote_owes(const struct remote *remote);
bool remote_owes_inode(const struct remote *remote, uint64_t ino); /* of this one? */
/* Nobody else can have changed what they are about. */
bool remote_is_promised(const struct remote *remote);
/* Somebody else makes these from now on, in this order: here they end, and nobody hears of it.
 * `sent`: how the primary knows it; serial 0: it never came to that. remote_refuse has to follow,
 * and remote_hope. */
void remote_hand_over(struct remote *remote,
                      void (*each)(void *ctx, const struct fs_op *op,
                                   const struct remote_identity *sent),
                      void *ctx);
/* All that was handed over is durable there. */
void remote_heir_done(struct remote *remote);
/* Somebody who can make them when the primary is gone (D8 of write_back.c). */
struct remote_heir {
    /* Could it make this now? Else it is not answered before it is made. */
    bool (*ready)(void *ctx, const struct fs_op *op);
    /* An answer has come that rests on this. False: it has to wait. */
    bool (*takes)(void *ctx, struct stamp stamp);
    /* The session has ended, or something could not be made: what was answered is lost, unless it
     * is handed over before this returns. */
    void (*loses)(void *ctx);
    /* As remote_options.forked, and in its place if it returns true: programs do not use the
     * session then. May be NULL. */
    bool (*forks)(void *ctx);
    void *ctx;
};
/* Copied; NULL: there is nobody any more. */
void remote_set_heir(struct remote *remote, const struct remote_heir *heir);
/* With an heir, numbers for what is made here: `from`, and each fourth behind it that is less than
 * `to`. Without them the primary gives them, and its answers are waited for. */
void remote_set_numbers(struct remote *remote, uint64_t from, uint64_t to);
uint64_t remote_numbers_left(const struct remote *remote);
/* May something happen yet that ended here without an answer? No more when enough has been asked
 * and answered since. */
bool remote_strays(const struct remote *remote);
/* For how long nothing was heard of the primary, whether or not anything was asked. One that
 * only turns this client away, as it does on the minority side of a partition, is not heard. */
uint64_t remote_unheard(const struct remote *remote);
/* The locks that programs here hold are somebody else's to remember from now on. */
void remote_give_locks(struct remote *remote, void (*each)(void *ctx, const struct lock *lock),
                       void *ctx);
/* Others have this one now: its owner gets LOCK_LOST. */
void remote_lose_lock(struct remote *remote, const struct lock *lock);

struct remote_status {
    struct view view;
    bool serves; /* the primary is known to answer */
    uint64_t session, requests, repeated, view_changes, sessions_begun;
    uint64_t longest_ns; /* the longest that a request took since the last look */
    uint64_t silent_ns;  /* remote_silent */
    uint64_t pause_ns;   /* between its renewals while it rests (rest.h); else 0 */
    uint64_t idle_ns;    /* since it was last asked for something */
    uint32_t in_flight;
    uint64_t answered; /* of the requests: without asking */
    uint64_t recalled; /* inodes that others changed meanwhile */
    uint32_t cached;   /* inodes of which something is known */
    uint64_t cached_bytes;
    uint64_t direct_read, direct_written; /* bytes from and to chunk servers */
    uint64_t direct_fallbacks;            /* requests that went through the primary after all */
};
void remote_status(struct remote *remote, struct remote_status *out);
/* Its locks on the files that are delegated to it, or may be by the time that the primary hears. */
void remote_each_delegated(const struct remote *remote,
                           void (*each)(void *ctx, const struct lock *lock), void *ctx);
void remote_check(const struct remote *remote); /* asserts R2; slow; for tests */
/* Each object that would be used for an answer now, until one answers false; for tests. */
bool remote_each_cached(const struct remote *remote,
                        bool (*each)(void *ctx, const struct ws_found *object), void *ctx);

#endif
