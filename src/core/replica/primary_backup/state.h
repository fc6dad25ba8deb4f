/* SPDX-License-Identifier: MIT
 *
 * state.h: the state of one replica manager. safety.h has the safety properties, and primary.c the
 * rules by which they hold.
 */
#ifndef PACTFS_REPLICA_PRIMARY_STATE_H
#define PACTFS_REPLICA_PRIMARY_STATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/mutants_strong.h"
#include "core/registry/records.h"
#include "core/replica/clients/clients.h"
#include "core/replica/primary_backup/chunks.h"
#include "core/replica/primary_backup/detector.h"
#include "core/replica/primary_backup/durability.h"
#include "core/replica/primary_backup/export.h"
#include "core/replica/primary_backup/fence.h"
#include "core/replica/primary_backup/outbid.h"
#include "core/replica/primary_backup/peer.h"
#include "core/replica/primary_backup/role.h"
#include "core/replica/primary_backup/room.h"
#include "core/replica/primary_backup/safety.h"
#include "core/replica/primary_backup/view_change.h"
#include "core/replica/primary_backup/window.h"
#include "core/replica/repair/repair.h"
#include "core/store/snapshots.h"

/* How replicas agree on who is the primary, and on what is committed: in views that the registry
 * keeps (view_change.c, lease.c), or by votes (core/replica/primary_backup/quorum). */
struct agreement {
    void (*begin)(struct primary *p); /* the replica manager has been made */
    void (*end)(struct primary *p);   /* or NULL */
    void (*tick)(struct primary *p);
    bool (*busy)(const struct primary *p); /* the store is working for it; NULL: never */
    /* The registry says so, or another replica; revision 0: another replica. */
    void (*learn)(struct primary *p, const struct view *view, uint64_t revision);
    void (*fenced)(struct primary *p); /* fence.h */
    bool (*serves)(const struct primary *p);
    uint64_t (*serves_for)(const struct primary *p);
    bool (*confirms)(struct primary *p, uint64_t since); /* see group_ops */
    void (*heartbeat)(struct primary *p);                /* to everybody, now */
    bool (*has_room)(const struct primary *p);           /* likewise */
    enum store_space (*space)(const struct primary *p);  /* of all the disks that count */
    /* Could changes be committed without this replica and all that are short of space? */
    bool (*others_suffice)(const struct primary *p);
    /* Somebody says something, whatever it is; or NULL. */
    void (*hears)(struct primary *p, uint32_t from, const struct message *m);
    void (*lost)(struct primary *p, struct peer *peer); /* the connection broke; or NULL */
    /* Up to where all is committed, and on all the disks that count. */
    void (*count)(const struct primary *p, struct log_pos *committed, struct log_pos *stable);
    /* As backup: does what is on the disk here count in this view? */
    bool (*counts)(const struct primary *p);
    /* As backup or candidate: are records taken from there now? */
    bool (*takes)(const struct primary *p, uint32_t from, const struct message *m);
    void (*took)(struct primary *p); /* one was */
    /* What is here, in an answer to the primary, where that is not simply the log; or NULL. */
    void (*says)(const struct primary *p, struct message *m);
    bool (*is_member)(const struct primary *p); /* has that been agreed on? NULL: yes */
    /* Where some members vote and have no data; or NULL. */
    bool (*has_copy)(const struct primary *p, uint32_t node);
    void (*tell_witness)(struct primary *p, struct peer *peer);
    uint64_t (*patience)(const struct primary *p); /* silence of the primary so long: a failure */
    void (*wanted)(struct primary *p);             /* a client asks for the primary; or NULL */
    void (*stand)(struct primary *p);              /* the primary is silent: another shall be it */
    void (*pass)(struct primary *p, uint32_t to);  /* `to` shall be it, which has everything */
    /* False: it is none of its messages. */
    bool (*deliver)(struct primary *p, uint32_t from, const struct message *m);
    bool stays; /* a member that lacks something joins again, and is a member meanwhile */
    const char *when_diverged; /* the log line, after the number of the node */
};
extern const struct agreement by_views; /* view_change.c */
extern const struct agreement by_votes; /* core/replica/primary_backup/quorum/voting.c */

/* The replica manager of one volume on one node, in whichever role. */
struct primary {
    struct replica_manager face; /* comes first */
    const struct agreement *agreement;
    struct votes *votes; /* of core/replica/primary_backup/quorum; else NULL */
    struct group group;  /* what clients/ and repair/ see of it, with the view */
    struct clients *clients;
    struct repair *repair;
    struct rate_limit *repair_rate; /* as in rm_options */
    struct chunk_keeper *chunks;    /* or NULL */
    struct env *env;
    struct registry *registry;
    struct store *store;
    struct replica *replica;
    struct contract contract;
    struct timing timing;
    uint32_t self, uid, gid;
    void (*failed)(void *ctx, enum err err);

    struct role role;
    struct peer peers[PEERS_MAX];
    uint32_t peer_count;
    struct rm_place assigned[GROUP_MAX]; /* group.wanted of them */

    /* views */
    char view_key[REGISTRY_KEY_MAX + 1];
    uint64_t revision; /* of that key; 0: not known */
    struct registry_watch watch;
    bool watching, view_read; /* the registry has been read once */
    struct proposal proposal;
    struct hand_over hand_over;
    struct fence fence;
    struct outbid outbid;
    struct export export;
    uint64_t stands_back_until; /* other replicas shall be candidates until then */
    uint64_t deferred_in;       /* the number of a view: generation.c, GN3 */
    bool rescued;               /* its next term will be: see struct group */

    /* time */
    struct env_timer tick;
    uint64_t ticked, woke; /* the last tick; and the end of the last pause, or 0 */
    uint64_t read_to;      /* messages that came before have been read */
    struct detector detector;
    bool quiet; /* the primary is idle, and sends heartbeats rarely */

    /* the log */
    struct oplog *log;
    struct window window;
    struct log_pos durable;     /* on the disk here */
    struct record *own_unacked; /* the first record after that */
    struct durability durability;
    struct lineage *lineage; /* the guard's */
    struct store_sync sync;
    struct log_pos sync_to;
    uint64_t sync_began;
    bool syncing;
    enum err broken; /* the store failed */
    bool broken_told;
    bool short_said;    /* that the disk here is short of space */
    uint64_t full_told; /* the replicas with a full disk, as the primary said last: room.c, E6 */
    struct {            /* reader.c, RL4 and RL5 */
        struct log_pos committed;
        uint64_t view, rests; /* rests: since when nothing has changed */
        struct view found;    /* of an earlier incarnation */
        struct store_pin pin; /* of the state `held` */
        struct log_pos held;  /* LOG_START: there is none */
    } noted;

    /* beginning and end */
    struct {
        bool active, asked, made; /* made: the first view, by this process */
        uint64_t revision;        /* of the first view, seen before the registry's answer */
        void (*done)(void *ctx, enum err err);
        void *ctx;
        struct registry_change change;
        struct store_sync sync;
    } found;
    void (*stopped)(void *ctx);
    void *stopped_ctx;
    uint64_t stop_since;
    struct rm_status status;
};

/* For lookups that serve readers and writers alike. */
static inline struct primary *unconst(const struct primary *p)
{
    return (struct primary *)(uintptr_t)p;
}

/* --- the role and its data: role.h, RO2 --- */

static inline bool is_primary(const struct primary *p)
{
    return p->role.kind == ROLE_PRIMARY;
}

static inline bool is_candidate(const struct primary *p)
{
    return p->role.kind == ROLE_CANDIDATE;
}

static inline struct term *as_primary(const struct primary *p)
{
    INVARIANT(is_primary(p));
    return &unconst(p)->role.as.term;
}

/* In every role but the primary's, also as a candidate. */
static inline struct following *as_follower(const struct primary *p)
{
    INVARIANT(!is_primary(p));
    return &unconst(p)->role.as.other.following;
}

static inline struct candidacy *as_candidate(const struct primary *p)
{
    INVARIANT(is_candidate(p));
    return &unconst(p)->role.as.other.candidacy;
}

/* L4 */
static inline bool is_settled(const struct primary *p)
{
    return is_primary(p) && as_primary(p)->settled;
}

static inline struct primary *primary_of(struct replica_manager *rm)
{
    return (struct primary *)(void *)rm;
}

static inline uint64_t now_ns(const struct primary *p)
{
    return p->env->ops->mono_ns(p->env);
}

/* Up to when this node can judge others by what they did not say: after it has stood still itself,
 * that may be there, and yet to be read. */
static inline uint64_t judged_to(const struct primary *p)
{
    return MUTANT(own_pause_blamed) ? now_ns(p) : p->read_to;
}

static inline uint64_t silence_since(const struct primary *p, uint64_t then)
{
    return judged_to(p) > then ? judged_to(p) - then : 0;
}

/* The time since `began`, or since the leases ended that this replica waits for. */
static inline uint64_t time_since_leases(const struct primary *p, uint64_t began)
{
    uint64_t now = now_ns(p);
    uint64_t until =
        is_primary(p) ? clients_leased_until(p->clients) : clients_horizon(p->clients)->granted;
    uint64_t from = began > until ? began : until;
    return now > from ? now - from : 0;
}

/* asked.c */
extern const struct group_ops primary_group;
extern const struct repair_ops primary_repair;

/* generation.c */
void generation_note(struct primary *p);                              /* never inside on_record */
void generation_confirm(struct primary *p, struct log_pos committed); /* the primary says so */
bool generation_refuses(const struct primary *p, const struct view *view);
/* A member has records that it cannot send to this candidate. True: that member goes first. */
bool generation_defers(struct primary *p);

/* join.c */
void join_asked(struct primary *p, uint32_t from, const struct message *message);
void join_tick(struct primary *p, struct peer *peer);

/* reader.c: members that answer reads. As primary: into a heartbeat / may its lease last? */
void reader_promise(struct primary *p, struct peer *peer, struct message *heartbeat);
bool reader_lasts(const struct primary *p, const struct peer *peer);
/* As backup: a heartbeat came / may it answer? As candidate: may others be left out? */
void reader_promised(struct primary *p, const struct message *heartbeat);
bool reader_serves(const struct primary *p);
bool reader_may_leave_out(const struct primary *p);
/* Members that answer reads whatever becomes of the others (RL4, RL5): may this one do so now? */
bool reader_goes_on(const struct primary *p);
/* A message that came before the registry has said anything. */
void reader_hears(struct primary *p, uint32_t from, const struct message *m);
/* Notes in the store what it needs to go on after a new start / reads that then. */
void reader_note(struct primary *p);
void reader_begin(struct primary *p);
/* Keeps the latest state readable of which it knows that it is committed / does so no more. */
void reader_hold(struct primary *p);
void reader_release(struct primary *p);
/* What reader_note has noted. False: it is no such note. */
bool reader_decode(struct bytes note, struct stamp *committed, struct view *view);

/* primary.c */
bool is_assigned(const struct primary *p, uint32_t node); /* shall it have a replica? */
const struct rm_place *place_find(const struct primary *p, uint32_t node); /* or NULL */
/* Durability of what was committed is asked for. Never inside on_record. */
void sync_kick(struct primary *p);
void broke(struct primary *p, enum err err); /* the store failed */
void set_whole(struct primary *p, bool whole);

/* look.c: see rm_ops */
void primary_status(const struct replica_manager *rm, struct rm_status *out);
void primary_check(const struct replica_manager *rm);

#endif
