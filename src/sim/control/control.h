/* SPDX-License-Identifier: MIT
 *
 * control.h: the system "control": every machine runs the control plane of core/cell, as a node
 * does, while administrators give commands. The replicas are a model (replicas.c), so that a cell
 * can have thousands. An oracle reads each change of the registry as it commits.
 *
 * A scenario's node is a rack of `rack-size` machines, and a fault strikes the whole rack.
 */
#ifndef PACTFS_SIM_CONTROL_CONTROL_H
#define PACTFS_SIM_CONTROL_CONTROL_H

#include "core/base/assert.h"
#include "core/cell/barrier.h"
#include "core/cell/command.h"
#include "core/cell/stop_lock.h"
#include "sim/control/stalls.h"
#include "sim/control/stores.h"
#include "sim/registry/registry.h"
#include "sim/run/system.h"

#define SECOND          (1000 * CELL_MS)
#define NUMBERS_MAX     1024u /* of nodes that have ever joined */
#define ADMINS_MAX      16u
#define MACHINE_ADDRESS "machine:4700" /* nothing connects to it */
#define DISK_BYTES      (UINT64_C(1) << 40)

struct world;

/* A machine's request to join, which it repeats until it has an answer. */
struct application {
    uint32_t serial; /* stands for its keys; 0: there is no request */
    uint32_t invitation;
    enum node_role role;
    char name[RECORD_NAME_MAX];
    bool any_name;
    struct machine *at; /* that works on it, or NULL */
    bool admitted;      /* as the oracle has seen */
};

struct machine {
    struct world *world;
    uint32_t rack;
    uint32_t number; /* 0: it has not joined */
    bool lost;       /* it stays down until it is removed; then another takes its place */
    uint64_t read_only_until;
    struct keys saved; /* its catalog, when it last stopped */
    struct application applicant;
    struct keys sample; /* rescues.c: its catalog at some time */
    uint64_t sample_revision;
    uint32_t sample_node;
    struct sightings sightings; /* standing.c */
    /* of its process */
    struct plane *plane; /* NULL: it is down */
    struct env *env;
    struct registry *connection;
    struct env_timer tick, replicas_tick, retire;
    struct host *hosts;
    struct expiry_summary summary;
    struct stop_lock stop_lock;
    uint64_t may_stop_until; /* it has been told that it has that lock */
};

/* The oracle's own reading of the registry, and the replicas' disks. */
struct volume_state {
    bool exists;
    struct record_volume record; /* without its contract */
    struct contract contract;
    struct view view;
    struct placement_on on;
    bool by_labels;
    int32_t chosen; /* -1: no administrator has placed it */
    uint64_t deleted_ns;
    bool expendable,
        in_the_way;   /* since its last deletion: that said so; a full disk has held it */
    uint64_t copy_ns; /* that a new replica takes */
    struct copy {
        uint32_t node;
        uint64_t done_ns, advanced_ns;
        uint64_t missed_ns;     /* of a voter: the repair that it needs, because it was away */
        uint64_t damaged_in;    /* the view in which its store was damaged; 0: it is intact */
        bool has_role, witness; /* as the primary chose when it joined; it keeps that role */
    } copies[GROUP_MAX];
    struct stillness still;
};

struct node_state {
    bool exists, leaving;
    char name[RECORD_NAME_MAX];
    struct machine *machine;
    uint32_t replicas;
    struct stillness still;
};

struct admin {
    struct world *world;
    uint32_t index;
    struct chance chance;
    struct env_timer timer;
    struct machine *at; /* NULL: it has no request under way */
    struct barrier barrier;
    uint32_t serial; /* of its present request */
    enum command_kind kind;
    char name[RECORD_NAME_MAX], contract[CONTRACT_PRINT_MAX];
    /* Since the request began: the volumes that have had the name, and whether none had. */
    uint32_t owners[16], owner_count;
    bool was_free;
    uint32_t commits;
    uint32_t refused_serial; /* the last request that was told that it had no effect */
    uint32_t awaited;        /* a node whose departure it waits for */
    bool follows_advice;
    struct advised advised;
};

/* A client of the workload: it writes a register by a command, and reads it behind a barrier. */
struct register_client {
    struct world *world;
    uint32_t txn;
    struct machine *at;
    struct barrier barrier;
};

struct world {
    struct system system;
    struct env *env; /* of the administrators and the oracle */
    struct sim_registry *registry;
    struct env_timer watchdog;
    uint32_t machine_count, rack_size, replicas_max, names;
    struct machine *machines;
    struct sim_disk *disks[SCENARIO_NODES_MAX];
    bool rack_down[SCENARIO_NODES_MAX];
    struct storage *storage; /* storage.h; or NULL */

    struct node_state nodes[NUMBERS_MAX];
    uint32_t last_number;
    struct invitation_state *invitations; /* joins.c */
    uint32_t invitation_count, invitation_room, applicants;
    struct volume_state *volumes;
    uint32_t volume_count, volume_room;
    struct owners *owners; /* or NULL */
    uint32_t chartered;    /* the index of their volume */
    struct quarantine_pair pairs[QUARANTINE_ENTRIES];
    uint32_t pair_count;
    uint32_t stopper;         /* the node in the key `stopping`, or 0 */
    uint64_t registry_faults; /* bit 63: an outage; below, the racks that are partitioned from it */
    struct stillness faults;
    uint64_t volume_changes;
    uint64_t healed_ns;
    uint32_t settled_s; /* for so long the controllers have had nothing to do */

    uint32_t admin_count;
    struct admin admins[ADMINS_MAX];
    struct register_client clients[SCENARIO_CLIENTS_MAX];
};

static inline uint64_t world_now(const struct world *world)
{
    return sim_now(world->system.run->sim);
}

static inline uint64_t world_option(const struct world *world, const char *key, uint64_t otherwise)
{
    return scenario_option_number(world->system.run->scenario, key, otherwise);
}

/* A volume's UUID begins with its index, unless it is the digest of a charter. */
static inline struct volume_state *volume_state(const struct world *world, const uint8_t uuid[16])
{
    uint32_t index;
    memcpy(&index, uuid, sizeof index);
    if (world->owners &&
        memcmp(uuid, world->volumes[world->chartered].record.identity.uuid, 16) == 0)
        index = world->chartered;
    INVARIANT(index < world->volume_count);
    return &world->volumes[index];
}

extern const struct system_ops system_control;

/* --- machine.c --- */

/* Makes it one of the nodes with which the cell begins. */
void machine_found(struct machine *machine);
const char *machine_labels(const struct machine *machine, char out[32]);
void machine_start(struct machine *machine);
void machine_stop(struct machine *machine, bool orderly);
bool machine_runs(const struct machine *machine); /* and is not paused; it may be NULL */
bool machine_has_space(const struct machine *machine);
struct machine *machine_of(const struct plane *plane);
/* A running machine; NULL: a few tries found none. */
struct machine *machine_any(struct world *world, struct chance *chance);

/* --- joins.c --- */

/* Once a second: nodes that have been removed stop, and new machines ask to join in their place. */
void joins_tick(struct world *world);
void joins_lose(struct world *world, const struct machine *machine);
bool joins_idle(const struct world *world);
/* The oracle's part; it sees each change first. */
void joins_judge(struct world *world, const struct registry_write *writes, size_t count);

/* --- standing.c --- */

/* Once a second: judges what the running node concludes about itself. */
void standing_check(struct machine *machine);
void standing_inspect(const struct world *world);

/* --- rescues.c --- */

/* Once a second: may keep a sample of the running node's catalog. */
void rescues_sample(struct machine *machine);
/* After the run: loses the registry, and rescues it from the samples. */
void rescues_run(struct world *world);

/* --- replicas.c --- */

struct machine *machine_with(const struct plane *plane, uint32_t number); /* or NULL */
struct copy *copy_on(const struct plane *plane, const struct cell_volume *volume, uint32_t node);
void replicas_follow(void *ctx, struct cell_volume *volume, struct volume_change change);
void replicas_tick(struct env_timer *timer);
void replicas_free(struct machine *machine);
bool replicas_status(struct plane *plane, const struct cell_volume *volume, struct rm_status *out);
void replicas_hand_over(struct plane *plane, struct cell_volume *volume, uint32_t to,
                        enum successor_history successor);

/* --- stops.c --- */

void stops_tick(struct machine *machine);
void stops_check(struct world *world, struct bytes value); /* the key changes */

/* --- owners.c --- */

void owners_begin(struct world *world);
/* For the oracle: the record of their volume changes. */
void owners_check(struct world *world, const struct record_volume *before,
                  const struct record_volume *next);

/* --- admins.c --- */

void admins_begin(struct world *world);
/* Creates so many volumes, one after the other. */
void admins_fill(struct world *world, uint32_t count);
/* The machine has died with their requests. */
void admins_lose(struct world *world, const struct machine *machine);
/* A new request at admin->at, for the caller to complete and begin. `volume` may be NULL. */
struct cell_command *admin_command(struct admin *admin, enum command_kind kind,
                                   const struct cell_volume *volume, const char *word);
bool admins_idle(const struct world *world);

/* --- registers.c --- */

void registers_submit(struct system *system, uint32_t client, uint32_t txn, bool durable);
/* Ends the operations at that machine, or with NULL at all, with an unknown outcome. */
void registers_lose(struct world *world, const struct machine *machine);

/* --- oracle.c --- */

/* As sim_registry_options.commits */
void oracle_commits(void *ctx, const struct registry_write *writes, size_t count);
/* Notes who has the name of the administrator's request now. */
void oracle_note_name(const struct world *world, struct admin *admin);
bool oracle_names(const struct record_volume *record, uint32_t node);
/* The nodes that stay, and that the volume's pins allow. */
uint32_t oracle_staying(const struct world *world, const struct volume_state *volume);

/* --- settled.c --- */

bool world_runs(const struct world *world, uint32_t node);
bool world_is_witness(const struct world *world, const struct volume_state *volume, uint32_t node);
/* It has lost all current replicas, or its votes, and needs a rescue. */
bool world_is_stranded(const struct world *world, const struct volume_state *volume);
/* False: `why` says what the controllers have yet to do. */
bool world_is_settled(const struct world *world, struct store_error *why);

#endif
