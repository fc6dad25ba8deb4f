/* SPDX-License-Identifier: MIT
 *
 * kinds.h: the kinds of messages and their fields. "-> X" names the answer. Kinds with the same
 * fields share a struct. A kind without a struct has only the envelope of message.h.
 */
#ifndef PACTFS_WIRE_KINDS_H
#define PACTFS_WIRE_KINDS_H

#include "core/fs/fs.h"
#include "core/membership/view.h"

enum message_kind {
    /* between a client and the replicas of its volume */
    MESSAGE_WHERE = 1, /* -> MOVED */
    MESSAGE_MOVED,     /* also answers whatever the sender may not serve */
    MESSAGE_OPEN,      /* asks for a session; `serial` is random -> OPENED */
    MESSAGE_OPENED,
    MESSAGE_CLOSE,
    MESSAGE_RENEW, /* -> RENEWED, with err SESSION if the session has ended */
    MESSAGE_RENEWED,
    MESSAGE_REQUEST, /* -> REPLY */
    MESSAGE_REPLY,
    MESSAGE_HOLDS, /* which of these inodes does the client's kernel reference? -> HELD */
    MESSAGE_HELD,
    MESSAGE_RECALL, /* of leases; `serial` counts the recalls -> RECALLED, which echoes it */
    MESSAGE_RECALLED,
    MESSAGE_CLAIM = 16, /* which locks does the client hold? -> CLAIMED */
    MESSAGE_CLAIMED,
    MESSAGE_GRANTED, /* an awaited lock is free: ask again */
    MESSAGE_WATCH,   /* body: events.h -> EVENTS, when there are some */
    MESSAGE_EVENTS,
    MESSAGE_CLOSES, /* body: events.h; `serial` counts the earlier notices -> CLOSES_NOTED */
    MESSAGE_CLOSES_NOTED,
    MESSAGE_EXECUTES, /* which inodes does the client execute? -> EXECUTED, which echoes `serial` */
    MESSAGE_EXECUTED,

    /* between the replicas of one volume */
    MESSAGE_HEARTBEAT = 32, /* -> HEARD */
    MESSAGE_HEARD,
    MESSAGE_RECORD, /* -> ACK */
    MESSAGE_ACK,
    MESSAGE_FLUSH, /* a candidate asks for the records that it lacks, or a vote -> FLUSHED */
    MESSAGE_FLUSHED,
    MESSAGE_RESIGN, /* the sender serves no more: suspect it at once */
    MESSAGE_JOIN,   /* -> RECORD, or SNAPSHOT if the log does not reach back */
    MESSAGE_SNAPSHOT,
    MESSAGE_DIGEST, /* -> LEAVES */
    MESSAGE_LEAVES,
    MESSAGE_KEYS, /* -> NAMES */
    MESSAGE_NAMES,
    MESSAGE_FETCH, /* -> OBJECTS */
    MESSAGE_OBJECTS,
    MESSAGE_TAKE_OVER, /* the primary hands the view to the receiver */
    MESSAGE_SYNC,      /* -> ACK; a client sends it to the primary for all of its requests */

    /* between the primaries of two volumes */
    MESSAGE_INQUIRE, /* -> INFORM */
    MESSAGE_INFORM,
    MESSAGE_PROBE, /* deadlock detection */

    /* of one scheme, which encodes `body` itself */
    MESSAGE_WITNESS = 64, /* body: the voters -> ACK */
    MESSAGE_NUMBERS = 72, /* a replica asks for inode numbers for its transactions -> NUMBERED */
    MESSAGE_NUMBERED,
    MESSAGE_WORK, /* a part of a transaction's changes -> WANTED for the next, or REPLY */
    MESSAGE_WANTED,
    MESSAGE_PBFT_ASK = 80, /* replica/pbft/letter.h */
    MESSAGE_PBFT_ANSWER,
    MESSAGE_PBFT_PROPOSE, /* from here on among replicas: replica/pbft/private.h */
    MESSAGE_PBFT_VOTE,
    MESSAGE_PBFT_CHANGE,
    MESSAGE_PBFT_DECIDED,
    MESSAGE_PBFT_WANT,
    MESSAGE_PBFT_STATE,
    MESSAGE_HAVE = 88, /* body: the sender's vector clock -> UPDATES */
    MESSAGE_UPDATES,
    MESSAGE_DECIDES, /* Paxos: replica/gossip/bayou/council.h */
    MESSAGE_COMPARES,
    MESSAGE_ORDERER_BEAT = 94, /* the heartbeat of optimistic replication */

    /* between any two peers */
    MESSAGE_CALL = 96, /* an administrative request -> ANSWER */
    MESSAGE_ANSWER,
    MESSAGE_GREETING,        /* only of the next version, for tests */
    MESSAGE_MULTICAST = 112, /* payload: multicast/groups/packet.h */
    MESSAGE_MIGRATION,       /* payload: migration/packet.h */
    MESSAGE_CHUNK_REQUEST,   /* to a chunk server; body: chunk/packet.h -> CHUNK_ANSWER */
    MESSAGE_CHUNK_ANSWER,
    MESSAGE_CHUNK_LOAN, /* likewise from a client to the primary -> CHUNK_LENT */
    MESSAGE_CHUNK_LENT,
};

/* --- parts of several kinds --- */

/* A leaf of the hash tree over a snapshot: the objects from the end of the one before it up to and
 * including `last`. */
struct message_leaf {
    struct object_key last;
    uint32_t count;
    uint64_t hash;
};

struct message_name {
    struct object_key key;
    struct stamp stamp;
    uint64_t hash; /* of what it holds, where that was asked for; 0: it is not there */
};

/* Leased objects that the request did not need: see replica/clients/prefetch.c. Each list has
 * WIRE_OBJECTS_MAX items at most. */
struct message_prefetch {
    const struct ws_found *objects;
    const struct ws_range *ranges;
    const uint64_t *exclusive; /* the inodes among them on which nobody else has a lease */
    uint32_t object_count, range_count, exclusive_count;
    uint64_t recall; /* not 0: the only exclusive lease is a time slice, under this recall number */
};

/* A request names the state of its client's cache. The reply may list all inodes that were written
 * since: see client/cache/memo.c. */
struct message_written {
    struct stamp since; /* zero: nothing is asked, or known */
    const uint64_t *inos;
    uint32_t count;
};

#define WIRE_MAPPED_MAX 512u

/* Which pages of a file hold data, in its blocks `from` to `to`. Unlisted blocks are holes. */
struct message_block_map {
    uint64_t from, to;      /* both inclusive */
    const uint64_t *blocks; /* ascending */
    const uint32_t *pages;  /* for each of them, a bit for each page */
    uint32_t count;         /* WIRE_MAPPED_MAX at most */
};

/* What an agent may answer by itself. The law is in replica/clients/client_leases.c. */
struct message_lease {
    uint64_t left_ns; /* it may, for so long; 0: nothing new is promised */
    uint64_t epoch;   /* what was supplied in another is void; 0: nothing is said of leases */
    uint64_t salt;    /* of the volume's names, where there are objects */
    bool known;       /* REPLY: objects and `inos` are all that the answer rests on or changed */
    const struct ws_found *objects; /* REPLY: small ones, present or not */
    uint32_t object_count;
    const struct ws_range *ranges; /* REPLY: what is in them is among the objects; no limit */
    uint32_t range_count;
    bool exclusive; /* REPLY: nobody else has a lease on the inodes of the objects */
    const struct message_prefetch *prefetch;   /* REPLY; or NULL */
    const struct message_block_map *block_map; /* REPLY: of the file that was written; or NULL */
};

/* Of a client that answers changes before they are made: see replica/clients/write_back.c. */
struct message_behind {
    bool able;              /* it does so */
    uint64_t sequence;      /* the number of this change, or in RENEW of the last; 0: none */
    uint64_t after;         /* it takes effect behind that one */
    uint64_t first;         /* all before that one have an answer of the primary */
    uint64_t round_trip_ns; /* REQUEST: its shortest to the primary; 0: unknown */
    uint64_t order;         /* REQUEST: its number among all of the client's; 0: unknown */
    uint64_t released;      /* RENEW: leases last used up to this order are exclusive no more */
    bool followed;          /* REQUEST: the next change comes at once, and may share its record */
    bool lacks_blocks;      /* REQUEST: this write has waited for lack of the file's block map */
    uint32_t followers;     /* REPLY: so many next changes were made too, and get no reply */
};

/* Whether a change from before a suspension is made, if it has not been. */
enum replay_rule {
    REPLAY_NONE,         /* it is not such a one */
    REPLAY_IF_UNCHANGED, /* if its precondition holds; else ABORTED */
    REPLAY_NEVER,        /* LOCK_LOST */
    REPLAY_DEPENDS,      /* on a refused change; only in the journal, and sent as NEVER */
};

/* Of a client with a journal: see replica/clients/suspension.c. */
struct message_resume {
    uint64_t incarnation;    /* counts its processes; 0: it has no journal */
    uint64_t generation;     /* counts the suspensions of its session */
    uint64_t locks_lost;     /* RENEWED: the last generation that began without its locks */
    uint64_t precondition;   /* REQUEST: core/fs/precondition.h */
    enum replay_rule replay; /* REQUEST */
    struct bytes taken;      /* RENEWED: single locks that it has lost (core/lock/taken.h) */
    bool inquires;           /* RENEW: it only asks for `next` (client/journal/reboot.c) */
    uint64_t next; /* RENEWED: its first change that has not been made; 0: that is unknown */
};

/* A position in the volume's history (core/base/timeline.h). A question has that of its client, and
 * only the first two members. replica/clients/positions.h says what an answer has. */
struct message_seen {
    uint64_t timeline; /* that wrote `offset`; 0: it is not known */
    uint64_t offset;
    uint64_t stable;       /* up to this offset, the disks of all members have the history */
    struct bytes ancestry; /* encoded; or empty */
};

/* Numbers for new inodes: from <= n < to. */
struct message_numbers {
    uint64_t from, to;
};

struct message_space {
    uint64_t total, left; /* bytes for the volume; total 0: unknown */
    uint32_t state;       /* between replicas: enum store_space */
    bool counts_quotas;   /* always set: a primary of 0.6 asks for it */
    uint64_t near_quota;  /* to a client: a quota_bit for each account that is */
    bool has_quotas;      /* to a client: so df has to ask about the root directory */
};

/* --- clients --- */

struct message_moved {
    struct view view; /* number 0: the sender knows none */
};

struct message_open {
    bool writes_back;
    struct message_seen position;
    uint64_t lost_offset; /* PS5 of replica/clients/positions.h; or 0 */
};

struct message_renew {
    uint64_t sent_ns; /* the client's clock */
    bool caches;
    uint64_t epoch; /* of its leases */
    struct message_behind behind;
    uint64_t numbers_end; /* of its inode numbers; 0: a lazy replica shall give new ones */
    struct message_resume resume;
    struct message_seen position;
    uint64_t pause_ns; /* it would like to renew only after so long: client/session/rest.h */
};

/* OPENED, RENEWED */
struct message_terms {
    struct view view;
    struct message_space space; /* of the replica that has the least left */
    uint32_t direct_least;      /* bytes from which I/O goes to the chunk servers; 0: never */
    struct message_numbers numbers;
    uint64_t sent_ns;             /* RENEWED: echoed */
    struct message_lease lease;   /* RENEWED */
    struct message_resume resume; /* RENEWED, if the client's generation is over */
    /* RENEWED: the directories that QUOTA_ANY_DIRECTORY means, as a range_set; empty: all. */
    struct bytes near_trees;
    struct message_seen position;
    uint64_t pause_ns; /* RENEWED: that the client may make; 0: the usual one */
    uint64_t wall_ns;  /* for a bound client: the replica's clock */
};

struct message_request {
    struct fs_op op;   /* new_ino only with behind.sequence; the value of FS_WRITE is the payload */
    struct stamp seen; /* the newest state that the client knows */
    bool caches;       /* it keeps what the reply supplies, and answers RECALL */
    bool durable;      /* answer when all is on the disks */
    bool holds_locks;  /* only in a letter to PBFT replicas */
    uint64_t epoch;    /* of the lease under which a backup may answer this read; or 0 */
    struct message_behind behind;
    struct message_resume resume;
    struct message_written written;
    struct message_seen position;
    uint64_t sent_ms;     /* the client's clock, for replica/clients/client_clock.h; or 0 */
    uint64_t user_digest; /* binding.h: of the user as whom a bound client answers itself; or 0 */
};

struct message_reply {
    struct fs_result result; /* without pieces: the data is the payload */
    struct stamp stamp;      /* the state that the result rests on */
    struct stamp seen;       /* a later state that the client has seen with it; or zero */
    struct stamp before;     /* how far the replica was: see client/cache/memo.c */
    bool parted;             /* a replica lacks the change, and may go on without it */
    uint32_t followers;      /* as in message_behind */
    struct message_lease lease;
    const uint64_t *inos; /* used, but not leased */
    uint32_t ino_count;
    uint64_t near_quota;      /* adds to that of message_space */
    uint64_t near_trees_hash; /* of the current near_trees of message_terms; 0: unknown */
    struct message_written written;
    struct message_seen position;
};

/* HOLDS, HELD; EXECUTED has only `inos` */
struct message_holds {
    const uint64_t *inos;
    uint32_t ino_count;
    bool all_references;     /* HOLDS, without inos: which inodes does it reference at all? */
    struct bytes references; /* HELD: these, as a range_set */
};

/* RECALL, RECALLED */
struct message_recall {
    uint64_t epoch;
    const uint64_t *inos;
    uint32_t ino_count;
};

/* CLAIM, CLAIMED */
struct message_claim {
    uint64_t delegated_ino;   /* the file whose delegation ends; 0: a new primary asks for all */
    uint64_t lock_number;     /* of the request for that delegation, else of the client's last */
    uint64_t generation;      /* CLAIMED: as in message_resume */
    const struct lock *locks; /* CLAIMED */
    uint32_t lock_count;
};

struct message_granted {
    uint64_t wait; /* its number */
};

struct message_watch {
    struct fs_op op; /* a listing of the watched directory, with the watcher's credentials */
};

struct message_closes {
    uint32_t count; /* of notices */
    bool watched;   /* NOTED: the volume has a watcher */
};

/* --- the log and views --- */

struct message_heartbeat {
    struct view view;
    uint64_t sent_ns; /* the primary's clock; 0: it wants no answer */
    struct stamp committed, last;
    uint64_t timeline;      /* of `last`, here and below; 0: it is not known, or from release 0.6 */
    uint64_t incarnation;   /* the receiver's, as far as the primary knows */
    uint64_t margin_ns;     /* that its failure detector adds to timeouts */
    uint64_t full_places;   /* a bit for each replica without space */
    uint64_t reads_from_ns; /* the receiver may answer reads from this time of its own clock */
    uint64_t reads_for_ns;
    uint32_t answer_us; /* voting: the latency of a quorum */
    bool quiet;         /* voting: the next heartbeat is late */
    bool must_join;     /* voting */
};

/* Which file contents of other clients a hoard wants within the records. It fetches the rest. */
enum wire_contents {
    CONTENTS_ALL = 0,
    CONTENTS_IF_IDLE = 1, /* small ones, while the link keeps up */
    CONTENTS_NONE = 2,
};

/* HEARD, ACK, JOIN */
struct message_position {
    struct stamp durable, last; /* the newest records that are synced, and received */
    uint64_t timeline;
    uint64_t incarnation;       /* the sender's: replica/primary_backup/durability.c */
    bool whole;                 /* its store is not torn */
    bool keeps_data;            /* an offline client keeps a request's data until the reply */
    uint32_t contents;          /* enum wire_contents */
    struct message_space space; /* not in JOIN */
    uint64_t sent_ns;           /* HEARD: echoed */
    uint64_t clock_ns;          /* HEARD: the sender's, if it wants to answer reads */
    uint64_t pause_ns;          /* a hoard rests, and wants heartbeats only so often; or 0 */
};

/* If the envelope names a request of the receiver, the payload is left out: it is that data. */
struct message_record {
    struct stamp before, stamp, committed;
    uint64_t timeline;      /* of `before`; or 0 */
    struct bytes head;      /* an encoded Record */
    bool durable;           /* a client waits for the sync */
    bool later;             /* nobody waits for it yet */
    uint32_t omitted_bytes; /* of the payload; the head says that these pages are elsewhere */
};

/* FLUSH, FLUSHED. With voting the envelope's `number` is the proposed view. */
struct message_flush {
    struct stamp last; /* the sender's newest record */
    bool forgot;       /* it may lack what it had acknowledged */
    bool fenced;       /* also what it had on its disk */
    bool doubts;       /* the registry may have gone back in time */
    bool gapless;      /* FLUSHED: it has sent all that the candidate lacks */
    bool pre_vote;
    uint64_t newest_view; /* voting: that of `last`; in a refusal, the one that it has promised */
    uint64_t incarnation; /* of a voter's store; else the candidate's, which FLUSHED repeats */
    uint64_t leases_ns;   /* so long client leases may last, for all that a voter knows */
    struct message_seen position; /* of `last` */
};

struct message_resign {
    uint64_t leases_ns;      /* so long client leases may last */
    uint64_t sent_ns;        /* voting: the primary's clock, if it grants leases */
    uint32_t successor;      /* voting: the preferred one, or 0 */
    struct stamp stops_with; /* it stops, and its whole log is durable up to there; else ZERO */
    uint64_t timeline;       /* of that record */
};

struct message_take_over {
    struct view view;
    bool leases_ended;
};

struct message_sync {
    struct stamp stamp;
};

struct message_witness {
    struct stamp last, committed;
    struct bytes ancestry; /* of both (core/base/timeline.h); empty before release 0.6 */
};

/* --- repair. `at` names a snapshot, or is zero for the present; `last` is the sender's newest
 * record. A question with `versions` is about the old versions too, and `kept_from` of the answer
 * is the sender's store_kept_from. It is 0 in any other answer, and from release 0.6. --- */

struct message_snapshot {
    struct stamp at;
    uint64_t kept_from;
    struct stamp left_out; /* the donor lacks the volume's snapshots up to here */
    struct bytes ancestry; /* of `at` (core/base/timeline.h); empty from release 0.6 */
};

/* DIGEST, KEYS */
struct message_range {
    struct stamp at;
    struct object_key from, to; /* a DIGEST has no end */
    bool versions;
    uint32_t most; /* DIGEST of the present: one leaf of so many objects, hashed by contents */
    const struct message_name *names; /* KEYS: instead of a range, the hashes of these */
    uint32_t name_count;
};

struct message_leaves {
    struct stamp at, last;
    uint64_t kept_from;
    struct stamp left_out;  /* of the present: as in a SNAPSHOT */
    struct object_key from; /* echoed */
    struct object_key next; /* where to go on */
    bool end;
    const struct message_leaf *items;
    uint32_t count;
};

struct message_names {
    struct stamp at, last;
    uint64_t kept_from;
    struct object_key from, to;       /* as asked, or less */
    const struct message_name *items; /* in order */
    uint32_t count;
};

struct message_fetch {
    struct stamp at;
    bool versions;
    bool bare;          /* without file data */
    bool has_versions;  /* the names have the stamps of the sender's own versions, or ZERO */
    uint32_t overflow;  /* as in store_export, */
    struct stamp after; /* likewise */
    uint32_t pages;     /* likewise */
    const struct message_name *names;
    uint32_t name_count;
};

struct message_objects {
    struct stamp at, last, left_out;
    uint64_t kept_from;
    struct stamp after, reached; /* of a part of one object: see store_export */
    uint32_t taken;              /* the first so many of those asked for */
    const struct message_name *names;
    uint32_t name_count;
    struct bytes head;            /* and the payload, as store_export made them */
    struct omitted_pages omitted; /* only after a fetch with has_versions */
};

/* --- transactions --- */

/* INQUIRE, INFORM */
struct message_inquiry {
    uint64_t txn;
    struct bytes sender; /* the UUID of its volume */
    uint32_t state;      /* INFORM: enum participant_state */
};

/* The initiator waits for `txn`: does that one wait at the receiver? */
struct message_probe {
    uint64_t txn, initiator;
    int64_t began; /* the initiator */
};

struct message_numbered {
    uint64_t term; /* the primary's first view */
    struct message_numbers numbers;
};

/* --- PBFT --- */

struct message_pbft_ask {
    uint32_t how; /* enum ask_how */
    bool whole;   /* answer with the contents, not only with their digest */
};

struct message_pbft_answer {
    struct message_space space;
    uint64_t granted; /* unasked, with serial 0: the wait whose lock is free */
};

struct message_pbft_state {
    uint32_t step; /* enum state_kind, which explains the rest */
    uint64_t height, reached;
    struct object_key from;
    bool end;
};

/* --- gossip --- */

struct message_have {
    uint64_t incarnation, your_incarnation;
    uint64_t floor; /* the time up to which the sender trims its journal */
    bool rebuilding;
    uint64_t seen_time;   /* while it is: the latest that its clients may have seen */
    uint32_t space_state; /* enum store_space */
    /* replica/gossip/pull.h */
    bool offers, wants_sample, pulls_far;
    uint64_t pull; /* the number of the sender's pull from the receiver; 0: there is none */
};

struct message_updates {
    uint64_t pull;  /* that they answer; 0: they are pushed */
    bool is_sample; /* the payload is only there to be timed */
};

struct message_compares {
    uint64_t run;
    uint32_t stage; /* 0: the question, with a vector clock as body */
    bool gentle;    /* of the question: leave the disk to clients */
    bool exact;     /* of an answer: nothing was undone for the hash */
    uint64_t hash;
};

/* --- nodes --- */

/* CALL, ANSWER */
struct message_call {
    struct bytes text; /* JSON */
};

struct message_greeting {
    uint32_t common_version;
};

struct message_migration {
    struct view view; /* of the old cell, in its orders */
};

#endif
