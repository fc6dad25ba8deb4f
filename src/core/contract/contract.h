/* SPDX-License-Identifier: MIT
 *
 * contract.h: what a volume promises, as `key = value` lines.
 *
 * A contract starts from a preset, a name for a set of values, and may name single keys behind it.
 * Among them are: `local`, one copy on one node; `strong`, several copies by primary copy;
 * `mirror`, two copies and a witness that vote; `fast-read`, copies that all answer reads;
 * `config`, copies that do so whatever becomes of the others; `offline`, as `strong`, and machines
 * may take the volume along; `edge`, copies that each take changes alone; `calendar`, the same with
 * one committed order; `bft`, copies of which some may lie. What is legal and what is promised
 * depends on the scheme (`replicate`), not on the preset: rules.h. Keys and values of the wider
 * model are known by name, so that they can be refused with the reason.
 *
 * Grammar: a line is empty, a comment from # to its end, or KEY = VALUE; blanks around both are
 * ignored. A key occurs once. `preset`, if named, comes first; it is `local` otherwise. Text is
 * printable ASCII and tabs, once settings.h has made it plain: capitals and quotes do not matter.
 * Durations are whole numbers with a unit: 500ms, 2s, 10m, 1h, 7d.
 *
 * Law
 *   C1  contract_parse and contract_compose accept exactly the contracts that this version keeps;
 *       there is no other way to make one.
 *   C2  contract_parse(contract_print(c)) gives c.
 */
#ifndef PACTFS_CONTRACT_CONTRACT_H
#define PACTFS_CONTRACT_CONTRACT_H

#include "core/base/bytes.h"
#include "core/base/err.h"
#include "core/contract/cold.h"
#include "core/contract/kept.h"
#include "core/membership/view.h"

#define CONTRACT_TEXT_MAX  16384u /* bytes of a contract's text */
#define CONTRACT_PRINT_MAX 2400u  /* bytes that contract_print writes, at most, with the NUL */
#define CONTRACT_WORDS_MAX 32u    /* KEY=VALUE words on top of a text */
#define CONTRACT_NODE_MAX  64u    /* bytes of a node's name, with its NUL */
#define CONTRACT_VOTES_MAX 15u    /* votes of one replica */
#define CONTRACT_LAST_MAX  100u   /* versions_last */

enum contract_preset {
    PRESET_LOCAL,
    PRESET_STRONG,
    PRESET_MIRROR,
    PRESET_FAST_READ,
    PRESET_CONFIG,
    PRESET_OFFLINE,
    PRESET_EDGE,
    PRESET_BFT,
    PRESET_CALENDAR,
    PRESET_VM,
    PRESET_LARGE, /* only a name: its contract has PRESET_STRONG, which release 0.3 can read */
    PRESETS
};
/* How the copies agree; one copy agrees with itself. */
enum contract_replicate {
    REPLICATE_ONE,
    REPLICATE_PRIMARY,
    REPLICATE_QUORUM,
    /* Each replica answers reads from its own copy. A change needs all replicas; all that are
     * there; or those, if they are more than half of all. */
    REPLICATE_WRITE_ALL,
    REPLICATE_AVAILABLE,
    REPLICATE_PARTITION, /* virtual-partition */
    /* Each replica takes any request, applies all changes in one order, and answers reads. */
    REPLICATE_ACTIVE,
    /* Each replica answers its clients alone, and the replicas tell each other later. */
    REPLICATE_GOSSIP,
    REPLICATE_BAYOU, /* and more than half of them commit one order */
    /* available-optimistic: those that reach each other are as one copy; both sides of a cut go
     * on, and what does not fit together is undone. */
    REPLICATE_OPTIMIST,
    /* Some of them may lie: a machine believes what the others say. */
    REPLICATE_BYZANTINE,
};
enum contract_read { READ_PRIMARY, READ_ONE, READ_QUORUM, READ_LATEST };
/* Follows from the scheme. */
enum contract_write { WRITE_PRIMARY, WRITE_QUORUM, WRITE_ALL, WRITE_AVAILABLE, WRITE_GOSSIP };
enum contract_share { SHARE_UNIX, SHARE_SESSION, SHARE_TRANSACTION, SHARE_IMMUTABLE };
/* What becomes of a file that another machine has changed since it was opened here. */
/* SERIAL: as ABORT, but whoever has written a file anew, without looking, holds as with IGNORE. */
enum contract_conflict { CONFLICT_ABORT, CONFLICT_IGNORE, CONFLICT_KEEP_BOTH, CONFLICT_SERIAL };
enum contract_access { ACCESS_CACHE, ACCESS_REMOTE, ACCESS_WHOLE_FILE };
enum contract_cache { CACHE_INVALIDATE, CACHE_WRITE_BACK, CACHE_UPDATE, CACHE_EXPIRE };
/* Do the replicas remember their clients? */
enum contract_server { SERVER_STATEFUL, SERVER_STATELESS };
/* CLOSE: as WRITE, and each close of a file makes a version with a number (fs/closed.h). */
enum contract_versions { VERSIONS_NONE, VERSIONS_WRITE, VERSIONS_CLOSE };
/* When all of the view have a change on their disks: when it is answered, or when it is synced. */
enum contract_durable { DURABLE_ANSWERED, DURABLE_SYNCED };
/* Who mounts the volume: a user; or its machines by themselves, when it is used, or at once. */
enum contract_mount { MOUNT_EXPLICIT, MOUNT_AUTO, MOUNT_BOOT };
/* May machines read it that nobody knows: those that joined with a code for guests? */
enum contract_guests { GUESTS_NONE, GUESTS_READ };
enum contract_data { DATA_LOG, DATA_CHUNKS }; /* where large files are: core/chunk */
enum contract_isolate { ISOLATE_OPTIMISTIC, ISOLATE_2PL, ISOLATE_TIMESTAMP };
/* Of transactions over several volumes: the first volume decides, or more than half of them. */
enum contract_commit { COMMIT_2PC, COMMIT_3PC };
/* Of REPLICATE_ACTIVE: in which order all see changes; and when, if that is left to programs: at
 * locks and fsync. */
enum contract_order { ORDER_TOTAL, ORDER_CAUSAL, ORDER_FIFO };
enum contract_sync { SYNC_ALWAYS, SYNC_WEAK, SYNC_RELEASE, SYNC_ENTRY };
/* How replicas that answer alone tell each other of changes: both ways; by those who have something
 * new; by those who ask; by those who have just heard it, until it is old news. */
enum contract_propagate { PROPAGATE_BOTH, PROPAGATE_PUSH, PROPAGATE_PULL, PROPAGATE_RUMOUR };

/* The replica on that node has so many votes. Contracts have small letters only: whoever compares
 * names takes capitals for them. */
struct contract_vote {
    char node[CONTRACT_NODE_MAX];
    uint32_t votes; /* 0 to CONTRACT_VOTES_MAX */
};

/* See grace.h. The default is not stored, because release 0.4 refuses the key. */
struct contract_grace {
    bool is_set;
    uint64_t ns;
};

struct contract {
    enum contract_preset preset;
    enum contract_replicate replicate;
    enum contract_share share;
    enum contract_conflict conflict; /* of SHARE_SESSION; else CONFLICT_ABORT */
    enum contract_versions versions;
    enum contract_read read;
    enum contract_write write;
    enum contract_access access;
    enum contract_server server;   /* STATELESS with ACCESS_REMOTE only */
    enum contract_cache cache;     /* unless ACCESS_REMOTE */
    enum contract_isolate isolate; /* of several copies, with SERVER_STATEFUL */
    enum contract_commit commit;   /* likewise */
    enum contract_durable durable; /* of several copies */
    enum contract_mount mount;     /* likewise */
    enum contract_guests guests;   /* likewise */
    enum contract_data data;       /* CHUNKS with REPLICATE_PRIMARY only */
    struct cold_policy cold;       /* with DATA_CHUNKS; else zeros */
    struct contract_grace grace;
    bool page_cache; /* with leases and SHARE_UNIX */
    bool by_rack;    /* with REPLICATE_PRIMARY */
    bool apart; /* REPLICATE_PRIMARY: machines may take it along, and change it while cut off */
    uint64_t away_ns;       /* apart: for so long it is remembered what they have not seen; or 0 */
    uint32_t replicas;      /* 1 to GROUP_MAX; 1 only with REPLICATE_ONE and _PRIMARY */
    uint32_t least;         /* with fewer members in the view, writes wait: 1 to replicas */
    uint64_t expire_ns;     /* CACHE_EXPIRE: how old an answer may be; else 0 */
    uint64_t failover_ns;   /* see membership/view.h; 0 for one copy */
    uint64_t lease_ns;      /* of clients (lease.h); 0: it follows from failover_ns */
    uint64_t replace_ns;    /* a replica away so long is replaced by a spare node; 0: never */
    uint64_t repair_rate;   /* bytes a second for repair and rebalancing; 0: no limit */
    uint64_t versions_ns;   /* a version stays so long after the next one; VERSIONS_NONE: 0 */
    uint32_t versions_last; /* VERSIONS_CLOSE: so many of each file, however old they are; or 0 */
    uint32_t snapshots[KEPT_PERIODS]; /* that are taken by themselves: so many of each are kept */
    uint64_t size_bytes; /* the volume takes so much of each disk at most; 0: as much as it has */
    enum contract_order order;         /* of REPLICATE_ACTIVE */
    enum contract_sync sync;           /* likewise; ALWAYS unless order is TOTAL */
    enum contract_propagate propagate; /* of REPLICATE_GOSSIP and _BAYOU */
    uint32_t rumour; /* PROPAGATE_RUMOUR: telling old news ends it once in so many times; else 0 */
    /* Of REPLICATE_QUORUM; else 0. Each node that is named here has a replica. */
    uint32_t read_votes, write_votes; /* that a read asks, and a write needs: scheme_quorum.c */
    uint32_t witnesses;               /* of the replicas, so many vote and have no data */
    char witness[CONTRACT_NODE_MAX];  /* the node that has to be the one witness; "": any */
    uint32_t vote_count;              /* replicas that are not here have one vote each */
    struct contract_vote votes[GROUP_MAX];
};

/* Why a text is not a contract, or a change not legal. */
struct contract_fault {
    uint32_t line;  /* from 1; 0: the text as a whole, or a word on top of it */
    char text[480]; /* a sentence without its full stop: what is wrong, and what would be right */
};

struct contract contract_of(enum contract_preset preset);      /* with nothing changed */
struct contract contract_default(void);                        /* of `local` */
const char *contract_preset_name(enum contract_preset preset); /* "strong"; static */
/* One word for a contract: its preset, or its scheme where that is another one. Static. */
const char *contract_name(const struct contract *contract);
const char *contract_share_name(enum contract_share share); /* "session"; static */
const char *contract_mount_name(enum contract_mount mount); /* "auto"; static */
/* What `least` is when it is not given: half of the replicas, rounded up. */
uint32_t contract_default_least(uint32_t replicas);
/* The times by which replicas and clients of such a volume go. */
struct timing contract_timing(const struct contract *contract);
/* Does a replica go on alone, whatever becomes of the others, which hear of its changes later? */
static inline bool contract_is_lazy(const struct contract *contract)
{
    return contract->replicate >= REPLICATE_GOSSIP && contract->replicate <= REPLICATE_OPTIMIST;
}
/* May any replica answer a read? */
static inline bool contract_reads_any(const struct contract *contract)
{
    return contract->read == READ_ONE || contract->read == READ_LATEST;
}
/* Does each replica answer reads from its own copy, with what is newest? */
static inline bool contract_reads_here(const struct contract *contract)
{
    return contract->replicate >= REPLICATE_WRITE_ALL && contract->replicate <= REPLICATE_ACTIVE &&
           (contract->replicate != REPLICATE_ACTIVE || contract->read == READ_LATEST);
}
/* Does it do so also when it hears nobody, with what it has? */
static inline bool contract_reads_alone(const struct contract *contract)
{
    return contract->replicate == REPLICATE_ACTIVE && contract->read == READ_ONE;
}
/* Does each machine answer its changes before others have them? See core/client/cache/tokens.c. */
static inline bool contract_has_tokens(const struct contract *contract)
{
    return contract->replicate == REPLICATE_ACTIVE &&
           (contract->order != ORDER_TOTAL || contract->sync != SYNC_ALWAYS ||
            contract->cache == CACHE_WRITE_BACK);
}
/* And all see all changes in one order all the same. */
static inline bool contract_has_total_tokens(const struct contract *contract)
{
    return contract_has_tokens(contract) && contract->order == ORDER_TOTAL &&
           contract->sync == SYNC_ALWAYS;
}
/* Gives what follows from `order`, `sync` and `cache` its value: read, access, cache and server. */
void contract_follow(struct contract *contract);
/* Does a transaction run without locks, and is judged by its place in the order of all changes? */
static inline bool contract_certifies(const struct contract *contract)
{
    return contract->replicate == REPLICATE_OPTIMIST ||
           (contract->replicate == REPLICATE_ACTIVE && !contract_has_tokens(contract));
}
/* Does a transaction end when a replica fails or comes back before it commits? */
static inline bool contract_ends_with_view(const struct contract *contract)
{
    return contract->replicate == REPLICATE_AVAILABLE || contract->replicate == REPLICATE_PARTITION;
}
/* REPLICATE_QUORUM: the votes of the replica on that node, and of all replicas. */
uint32_t contract_votes_of(const struct contract *contract, const char *node);
uint32_t contract_votes(const struct contract *contract);
/* Does `votes` or `witness` name the node, in whichever letters? */
bool contract_mentions(const struct contract *contract, const char *node);
/* False: there is no preset of that name in this version. */
bool contract_preset_find(const char *name, enum contract_preset *preset);

/* Reads a contract. CONTRACT: *fault says why, *out is untouched. */
enum err contract_parse(struct bytes text, struct contract *out, struct contract_fault *fault);

/* Reads a text and, on top of it, words KEY=VALUE (ended by NULL): each takes the place of the
 * text's line with that key. `preset` may be the first word when the text is empty. Words that
 * are not KEY=VALUE, two with the same key, and more than CONTRACT_WORDS_MAX are refused, too. */
enum err contract_compose(struct bytes text, const char *const *words, struct contract *out,
                          struct contract_fault *fault);
/* The same, of `preset` where nobody names one. */
enum err contract_compose_for(enum contract_preset preset, struct bytes text,
                              const char *const *words, struct contract *out,
                              struct contract_fault *fault);

/* Writes the contract's full text, each key on its line, into buf with a NUL; returns its length.
 * CONTRACT_PRINT_MAX bytes always suffice. */
size_t contract_print(const struct contract *contract, char *buf, size_t size);

/* May a living volume go from one to the other? CONTRACT: *fault names the key, and why not. */
enum err contract_change_legal(const struct contract *before, const struct contract *after,
                               struct contract_fault *fault);

#endif
