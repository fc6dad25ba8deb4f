/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the replica manager share. The law is in primary.c.
 */
#ifndef PACTFS_REPLICA_PRIMARY_PRIVATE_H
#define PACTFS_REPLICA_PRIMARY_PRIVATE_H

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
#include "core/replica/primary_backup/primary.h"
#include "core/replica/primary_backup/room.h"
#include "core/replica/primary_backup/stream.h"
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
    void (*count)(const struct primary *p, struct stamp *committed, struct stamp *stable);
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
    void (*diverged)(struct primary *p, struct peer *peer); /* it has what no view has */
    uint64_t (*patience)(const struct primary *p); /* silence of the primary so long: a failure */
    void (*wanted)(struct primary *p);             /* a client asks for the primary; or NULL */
    void (*stand)(struct primary *p);              /* the primary is silent: another shall be it */
    void (*pass)(struct primary *p, uint32_t to);  /* `to` shall be it, which has everything */
    /* False: it is none of its messages. */
    bool (*deliver)(struct primary *p, uint32_t from, const struct message *m);
    bool stays; /* a member that lacks something joins again, and is a member meanwhile */
};
extern const struct agreement by_views; /* view_change.c */
extern const struct agreement by_votes; /* core/replica/primary_backup/quorum/voting.c */

#define ALONG_MAX 64u /* machines that take the volume along, and are connected */

struct primary {
    struct replica_manager face; /* comes first */
    const struct agreement *agreement;
    struct votes *votes; /* of core/replica/primary_backup/quorum; else NULL */
    struct group group;  /* what clients/ and repair/ see of it */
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
    bool short_said;    /* that there is no room on the disk here */
    uint64_t full_told; /* the replicas with a full disk, as the primary said last: room.c, E6 */

    enum primary_part part;
    uint64_t revision; /* of the view's key; 0: not known */
    char view_key[REGISTRY_KEY_MAX + 1];
    struct registry_watch watch;
    uint64_t serves_from;     /* L9 */
    bool rescued;             /* its next reign will be: see struct group */
    bool watching, view_read; /* the registry has been read once */
    bool registry_fresh;      /* by this candidate */
    struct proposal proposal;
    struct fence fence;
    struct rm_place assigned[GROUP_MAX]; /* group.wanted of them */
    struct peer peers[GROUP_MAX + ALONG_MAX];
    uint32_t peer_count;
    struct env_timer tick;
    uint64_t ticked, woke; /* the last tick; and the end of the last pause, or 0 */
    uint64_t read_to;      /* what came before has been read */
    uint64_t next_heartbeat;
    struct detector detector;

    /* the log */
    struct window window;
    struct record *own_unacked; /* the first that is not durable here */
    struct stamp durable;
    struct durability durability;
    struct lineage *lineage; /* the guard's */
    struct store_sync sync;
    struct stamp sync_stamp;
    uint64_t sync_began;
    bool syncing;
    enum err broken; /* the store failed */
    bool broken_told;

    /* as primary */
    uint64_t reign_began;
    struct stamp settle; /* L4 */
    bool settled;
    struct {
        uint32_t to;
        uint64_t since;
        void (*done)(void *ctx, enum err err);
        void *ctx;
    } handing;
    struct export export;
    struct outbid outbid;

    uint32_t answer_us; /* so long others take to answer this primary; 0: not measured */
    bool quiet;         /* the primary has nothing to do, and says something rarely */

    /* as backup, candidate, joiner */
    uint64_t heard;        /* when the primary was last heard of */
    uint64_t frozen_until; /* nothing is taken from the primary of this view before; L5 */
    uint64_t candidate_since;
    uint64_t deferred_in;            /* the number of a view: generation.c, GN3 */
    uint64_t stands_back_until;      /* others shall be candidates before */
    bool primary_resigned, resigned; /* the primary said so; this node did */
    uint64_t next_join, gap_told;
    uint64_t reads_until; /* the reader's lease: reader.c */
    struct {              /* likewise */
        struct stamp committed;
        uint64_t view, rests; /* rests: since when nothing has changed */
        struct view found;    /* of an earlier life */
        struct store_pin pin; /* of the state `held`; ZERO: there is none */
        struct stamp held;
    } noted;

    void (*stopped)(void *ctx);
    void *stopped_ctx;
    uint64_t stop_since;
    struct {
        bool active, asked, made; /* made: the first view, by this process */
        uint64_t revision;        /* of the first view, seen before the registry's answer */
        void (*done)(void *ctx, enum err err);
        void *ctx;
        struct registry_change change;
        struct store_sync sync;
    } found;
    struct rm_status status;
};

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

/* The time since `began`, or since what was promised has ended. */
static inline uint64_t since_promises(const struct primary *p, uint64_t began)
{
    uint64_t now = now_ns(p);
    uint64_t until = p->part == PART_PRIMARY ? clients_leased_until(p->clients)
                                             : clients_granted_until(p->clients);
    uint64_t from = began > until ? began : until;
    return now > from ? now - from : 0;
}

/* asked.c */
extern const struct group_ops primary_group;
extern const struct repair_ops primary_repair;

/* generation.c */
void generation_note(struct primary *p);                            /* never inside on_record */
void generation_confirm(struct primary *p, struct stamp committed); /* the primary says so */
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
struct peer *peer_find(struct primary *p, uint32_t node); /* NULL: there is none */
struct peer *peer_need(struct primary *p, uint32_t node); /* NULL: too many */
bool is_assigned(const struct primary *p, uint32_t node); /* shall it have a replica? */
/* A machine that takes the volume along, or to which it moves: it is sent the records, and counts
 * for nothing. */
bool follows_along(const struct primary *p, uint32_t node);
const struct rm_place *place_find(const struct primary *p, uint32_t node); /* or NULL */
/* Durability of what was committed is asked for. Never inside on_record. */
void sync_kick(struct primary *p);
void broke(struct primary *p, enum err err); /* the store failed */
void set_whole(struct primary *p, bool whole);

/* look.c: see rm_ops */
void primary_status(const struct replica_manager *rm, struct rm_status *out);
void primary_check(const struct replica_manager *rm);

#endif
