/* SPDX-License-Identifier: MIT
 *
 * members.h: the controller of etcd's membership. Every node runs one. It compares the members that
 * the cell needs with those that etcd lists, and returns this node's next action. It is never told
 * the outcome: an action that failed is still due at the next call.
 *
 * Definitions
 *   works      a voter answered a linearisable read during the last probe
 *   suspect    a voter whose node is down, reports a fault, or does not claim it
 *   failed     suspect for MEMBERS_REPLACE_NS, and it does not work
 *   vacancy    one of the three places that no voter fills, or a failed or leaving one
 *   candidate  a running node that stays in the cell, has no voter, and has a suitable etcd
 *
 * Invariants
 *   ME1  The registry grows only if it can reach three voters: two are no safer than one. But if
 *        all voters leave, one candidate takes over.
 *   ME2  A new member is a learner. It is promoted after it has started, and after the failed voter
 *        that it replaces was removed. Except for the second voter, the others must be a majority
 *        without it. So a candidate that fails on the way costs nothing.
 *   ME3  A voter is removed only right after a probe in which a majority of the other voters
 *        worked; all of them, if it works itself. If it has lost its data, one working member
 *        proves a majority without it.
 *   ME4  A member that lost its data never starts again, because the others rely on its promises.
 *   ME5  A member's data is discarded only after a working member's list has lacked it for a while.
 *        It goes into quarantine unless the registry is known to hold all of it.
 *   ME6  Candidates take vacancies by rank: those without a fault first, then by number. Each rank
 *        waits a limited time for those before it.
 *   ME7  A voter whose keys differ from those of a majority is replaced by a new member. A restored
 *        home forgets its votes, so one term can have two leaders, and Raft does not notice that.
 *   ME8  If the other history has a later term, the voter refuses the leader's log and never works.
 *        It is replaced too, if its node has seen changes that the registry lacks.
 *   ME9  A voter is replaced if a clone of its node has announced another address for clients in
 *        its name. etcd announces that address only when it starts, so no probe would reach it.
 *   ME10 A voter that answers with another history than the accepted one (acceptance.h) does not
 *        work, and is replaced.
 *   ME11 While fewer than three voters work and the cell has the nodes for three, the first voter
 *        that works has a wait (waits.h). A firewall can hide a member from all nodes but its own.
 */
#ifndef PACTFS_CORE_CELL_MEMBERS_H
#define PACTFS_CORE_CELL_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/cell/waits.h"

#define REGISTRY_MEMBERS   3u
#define MEMBERS_MAX        16u /* in etcd's list */
#define MEMBERS_REPLACE_NS UINT64_C(20000000000)
#define MEMBERS_STEP_NS    UINT64_C(200000000) /* call again so long after each action */

/* Versions of etcd are 100 * major + minor. */
#define MEMBERS_VERSION_UNKNOWN 0u
#define MEMBERS_VERSION_MISSING 1u /* etcd is not installed, or does not run */

/* Stored in the node's record: never renumber. */
enum member_fault {
    MEMBER_FAULT_NONE,
    MEMBER_FAULT_REPLACED, /* a spare took its place while the node was down */
    MEMBER_FAULT_NO_ETCD,
    MEMBER_FAULT_OLD_ETCD, /* older than the cluster, which would refuse it */
    MEMBER_FAULT_CRASHES,
    MEMBER_FAULT_UNREACHABLE, /* it runs, but hangs or has no contact with the other members */
};

struct members_node {
    uint32_t number;
    bool alive, leaving;
    bool claims; /* its record says that it runs a voter */
    enum member_fault fault;
};

struct members_entry {
    uint64_t id;
    uint32_t node; /* 0: not known. At most one entry names this node */
    bool learner;
    bool started; /* it has announced itself to the others, once */
    bool works;
    bool foreign;      /* ME10, by the last probe */
    uint16_t ports[2]; /* for clients, and for other members; 0: not known */
    uint64_t digest;   /* of its keys, at the same revision as the others'; 0: not known */
};

enum members_evidence {
    MEMBERS_CACHED, /* the list of an earlier call, or none yet */
    MEMBERS_LISTED, /* it has just arrived, from a member that may lag */
    MEMBERS_PROBED, /* likewise after a probe; from a member that works, if there is one */
};

struct members_facts {
    uint64_t now_ns; /* monotonic, not 0 */
    uint32_t self;
    /* The registry's nodes. None if it has not told them, or does not know this one. */
    const struct members_node *nodes;
    uint32_t node_count;
    uint64_t claims_revision; /* changes when a node's claim does */
    bool rescued;             /* the registry was, or was written back to, at any time */
    bool refuses;             /* the registry that answers (acceptance.h) */
    uint32_t expel;           /* a node that leaves, and waits for its member's removal; or 0 */
    /* etcd */
    enum members_evidence evidence;
    struct members_entry list[MEMBERS_MAX];
    uint32_t count;
    uint32_t cluster_version;
    /* this machine */
    uint32_t installed_version;
    bool supervised; /* its etcd was started, and is restarted whenever it exits */
    bool has_data;
    bool outran;              /* this node has seen changes that the registry lacks */
    bool moved;               /* etcd lists its member under another address */
    bool announced_elsewhere; /* likewise, but the address for clients */
};

enum members_verb {
    MEMBERS_WAIT,
    MEMBERS_LIST,  /* call again with MEMBERS_LISTED */
    MEMBERS_PROBE, /* call again with MEMBERS_PROBED */
    MEMBERS_ADD,   /* a learner for this node */
    MEMBERS_START, /* this node's etcd */
    MEMBERS_UPDATE,
    MEMBERS_PROMOTE,
    MEMBERS_REMOVE,
    MEMBERS_RECORD,     /* write `claims` and `fault` into the record of `node` */
    MEMBERS_QUARANTINE, /* stop this node's etcd, and put its data into quarantine */
    MEMBERS_ERASE,      /* likewise, but erase the data */
    MEMBERS_EXPELLED,   /* facts->expel has no member */
    MEMBERS_NEEDED,     /* its member cannot go now; call again without facts->expel */
};

struct members_action {
    enum members_verb verb;
    uint64_t id;   /* the member to update, promote or remove */
    uint32_t node; /* whose it is. NEEDED: whose member does not work; 0: there is no other */
    bool compares; /* the probe also reads the digests */
    bool claims;
    enum member_fault fault;
    const char *why; /* of a removal, for the log; static */
};

/* Zero it when the process starts. Times are since when; 0: it is not so. */
struct members_state {
    struct members_suspect {
        uint64_t id, since_ns;
    } suspects[MEMBERS_MAX], blocker; /* blocker: another node's learner */
    uint64_t vacant_ns;
    uint64_t listed_ns, listed_revision;
    uint64_t changed_ns, digest; /* of the list */
    uint32_t replaced;           /* the node whose voter this one removed last */
    struct controller_step step; /* ME11, by the last probe */
    uint64_t probed_ns;
    /* this node's member */
    uint64_t launched_ns, unreachable_ns, unlisted_ns;
    uint64_t compared_ns; /* when its keys last passed ME7, if all have worked ever since */
    bool rejoined;        /* ME8: its member has worked since `outran` became true */
    bool announced;       /* ME9: it was listed with this process's address for clients */
    uint64_t renewed_ns;  /* when it was last removed because it crashed */
    uint32_t crashes;     /* in a row */
    uint32_t updates;     /* attempts to record its address */
    bool was_learner;     /* when it was last listed */
};

/* Call it once a second, and MEMBERS_STEP_NS after each action; never while one is under way. */
struct members_action members_decide(struct members_state *state,
                                     const struct members_facts *facts);
/* For waits_note, once a second. Without a majority it is idle: no member can be judged. */
struct controller_step members_step(const struct members_state *state, uint64_t now_ns);
/* This node's etcd process was launched, or has exited. */
void members_note_process(struct members_state *state, bool launched, uint64_t now_ns);

/* "old-etcd"; NULL for MEMBER_FAULT_NONE, and for the value of a newer release. */
const char *member_fault_name(enum member_fault fault);
/* The cause and the remedy, to follow the node's name. NULL likewise. */
const char *member_fault_text(enum member_fault fault);

/* Would a cluster of that version refuse a member of the installed one? */
bool members_too_old(uint32_t installed, uint32_t cluster);

#endif
