/* SPDX-License-Identifier: MIT
 *
 * home.h: what a simulated node has beside its store: its incarnation and its replica's guard, both
 * production's (core/cell), with simulated facts and effects.
 */
#ifndef PACTFS_SIM_CLUSTER_HOME_H
#define PACTFS_SIM_CLUSTER_HOME_H

#include "core/cell/guard.h"
#include "sim/registry/registry.h"
#include "sim/run/system.h"

#define HOMES_MEMBERS 3u /* the first nodes have the registry's members, if any has */

struct sim_home;

/* What a system does for the homes of its nodes. */
struct home_ops {
    /* Sets `state`, `store`, `manager` and `stopping`. */
    void (*look)(struct sim_home *home, struct guard_facts *facts);
    struct sim_disk *(*disk)(struct sim_home *home);
    void (*restart)(struct sim_home *home); /* the process */
    /* These two may be NULL if the replica is always wanted. The process outlives the first. */
    void (*close)(struct sim_home *home);
    void (*dispose)(struct sim_home *home);
};

/* The homes of one volume's replicas. */
struct sim_homes {
    const struct home_ops *ops;
    struct run *run;
    struct sim_registry *registry;
    const struct contract *contract;
    struct record_volume record;
    struct view charter;            /* the view, where the registry has none */
    struct sim_home *of[GROUP_MAX]; /* as record.replicas at first */
    uint32_t first, count;
    struct chance chance;
    bool have_members;
    bool may_be_outdated; /* a disk was replaced; else a fence breaks the promise `current` */
    struct quarantined_disk {
        struct sim_disk *disk;
        uint32_t node;
    } * quarantine;
    uint32_t quarantined, quarantine_room;
};

struct sim_home {
    struct sim_homes *homes;
    uint32_t number;
    struct incarnation_id saved[GROUP_MAX]; /* its copy of the registry */
    /* of the living process */
    struct env *env;
    struct registry *registry;
    struct incarnation *incarnation;
    struct guard *guard;
    struct lineage lineage;
    enum replica_contents contents;
    struct env_timer tick, preserving;
    struct registry_watch volume_watch, view_watch;
    char volume_key[REGISTRY_KEY_MAX + 1], view_key[REGISTRY_KEY_MAX + 1];
    struct record_volume record;
    struct view view;
    uint64_t revision, view_revision;
    bool knows_volume, knows_view;
    struct home_hello {
        uint32_t lost;
        bool answered; /* by that node's present process */
    } hellos[GROUP_MAX];
    struct home_question {
        struct env_timer timer;
        struct sim_home *home;
        struct guard_question *question; /* NULL: this is free */
    } questions[GROUP_MAX];
};

/* After `ops` to `contract`, `first` and `count` are set: registers the volume on all nodes. */
void homes_begin(struct sim_homes *homes, const struct store_identity *identity);
/* The volume's record names all nodes but this one, or 0. */
void homes_assign(struct sim_homes *homes, uint32_t without);
void homes_end(struct sim_homes *homes);

/* A process has opened the store. The result is for rm_options. */
struct rm_guard *home_start(struct sim_home *home, struct env *env, struct store *store);
/* Its replica manager is about to stop. */
void home_closes(struct sim_home *home, const struct replica_manager *manager, struct store *store);
/* The process has died or ended, if there was one. */
void home_bury(struct sim_home *home);
/* The replica's directory is lost. The home keeps its incarnation, as a real one does. */
void home_lose_store(struct sim_home *home);

struct incarnation_id home_registered(const struct sim_homes *homes, uint32_t number);
struct incarnation_home home_on_disk(const struct sim_disk *disk);
/* An outdated home is fenced at its next start, even if its replica has just caught up. */
bool home_restarts_fenced(const struct sim_homes *homes, uint32_t number,
                          const struct sim_disk *disk);

#endif
