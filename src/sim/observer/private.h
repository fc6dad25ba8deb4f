/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the observer share.
 *
 *     observer.c     takes the probes, and keeps the tree of records
 *     invariants.c   judges
 *     events.c       triggers for strikes, their victims, and rare situations
 *     state.c        the abstract state
 */
#ifndef PACTFS_SIM_OBSERVER_PRIVATE_H
#define PACTFS_SIM_OBSERVER_PRIVATE_H

#include "core/client/session/probe.h"
#include "core/replica/primary_backup/probe.h"
#include "sim/cluster/cluster.h"
#include "sim/observer/observer.h"
#include "sim/observer/records.h"

/* The end of a log. */
struct observed_end {
    uint32_t record; /* RECORD_UNKNOWN: there is none */
    struct stamp stamp;
};

/* A node's replica: that of its clone, while one runs. */
struct observed {
    uint32_t index, number;
    const struct env *env;        /* of its process; NULL: it is down */
    struct primary_probe probe;   /* while it is down, as at its end, but with no role */
    uint32_t last, durable;       /* records; RECORD_UNKNOWN unless the store is whole */
    uint64_t since_ns;            /* when its process or its term began */
    uint64_t state;               /* abstract */
    bool excused;                 /* see observer_excuse */
    uint64_t proposed_before;     /* a view that was under way when its disk was last replaced */
    struct observed_end original; /* the log of the process that is paused while its clone runs */
};

struct observed_lease {
    uint64_t until; /* on the client's clock */
    uint64_t at_ns; /* of its last renewal */
    struct observed_grantor {
        uint32_t node;
        uint64_t view;
    } grantor, newest; /* newest: of all messages so far */
};

struct observer {
    struct cluster *cluster;
    struct run *run;
    bool has_views; /* else the replicas vote */
    bool judges;
    struct record_tree records;
    uint32_t acknowledged; /* the last record that a primary has found committed */
    uint32_t changed;      /* the same, but not while changes waited for earlier leases */
    uint32_t newest_record;
    struct observed_service {
        uint32_t last, newest_record;
    } served; /* when a primary was last seen to serve: the end of its log, and of the tree */
    struct stamp root;
    struct view view; /* the registry's */
    char view_key[REGISTRY_KEY_MAX + 1];
    uint64_t revision;
    uint32_t replaced_primary; /* of the view before */
    uint32_t former;           /* the last primary that was another node; or 0 */
    bool view_went_back;
    uint32_t quarantined;
    uint64_t healed_ns; /* 0: the faults go on */
    bool recovered;     /* a primary has accepted changes since then */
    uint64_t state;
    uint32_t count;
    struct observed replicas[GROUP_MAX];
    struct observed_lease leases[SCENARIO_CLIENTS_MAX];
};

#define EACH_REPLICA(o, r) \
    for (const struct observed *(r) = (o)->replicas; (r) < (o)->replicas + (o)->count; (r)++)

static inline bool holds(const struct observer *o, uint32_t last, uint32_t record)
{
    return record_tree_holds(&o->records, last, record);
}

/* observer.c */
const struct observed *replica_of(const struct observer *o, uint32_t number); /* or NULL */
const struct cluster_node *process_of(const struct observer *o, const struct observed *r);
/* The replica's probe as of now: `serves` and `owes` also change with time. It must be up. */
struct primary_probe probe_again(const struct observer *o, const struct observed *r);
bool lease_lasts(const struct observer *o, uint32_t agent);
/* A client whose lease lasts, and is older than the replica's term or process; or NULL. */
const struct cluster_agent *earlier_holder(const struct observer *o, const struct observed *r);
/* Has it a last record that no other replica has? */
bool has_unique_record(const struct observer *o, const struct observed *r);

/* invariants.c */
void check_replica(struct observer *o, const struct observed *was, const struct observed *r);
void check_view(struct observer *o, const struct view *was);
void check_take_over(struct observer *o, const struct observed *sender, const struct message *m);
void check_all(struct observer *o);

/* events.c */
void note_replica(struct observer *o, const struct observed *was, const struct observed *r);
void note_view(struct observer *o, const struct view *was);
void note_all(struct observer *o);

/* state.c */
enum log_relation {
    LOG_TORN,
    LOG_BEHIND, /* it lacks acknowledged records */
    LOG_CURRENT,
    LOG_UNIQUE,         /* it has a last record that no other replica has */
    LOG_FOREIGN,        /* it continues the log of the view's primary */
    LOG_FORKED_EARLIER, /* than the log of the view's primary, by the timestamps */
    LOG_FORKED_LATER,
};

/* Never LOG_UNIQUE. */
enum log_relation relation_of_log(const struct observer *o, struct observed_end end);
enum log_relation relation_of(const struct observer *o, const struct observed *r);
bool note_states(struct observer *o); /* false: the volume's is as before */

#endif
