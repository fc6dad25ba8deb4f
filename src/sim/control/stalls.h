/* SPDX-License-Identifier: MIT
 *
 * stalls.h: the findings about work that stands still (findings.c), their truth (stalls.c), and an
 * administrator who follows their advice (advice.c).
 */
#ifndef PACTFS_SIM_CONTROL_STALLS_H
#define PACTFS_SIM_CONTROL_STALLS_H

#include "core/cell/diagnosis/diagnosis.h"

struct admin;
struct cell_command;
struct machine;
struct volume_state;
struct world;

/* Since when something has had this digest; 0: it is not being watched. */
struct stillness {
    uint64_t digest, since_ns;
};

/* A wait that the diagnosis warns of. */
struct sim_finding {
    struct wait_report wait;
    const struct volume_state *volume; /* or NULL */
    uint32_t leaver;
    bool of_replicas; /* as in struct cell_wait */
};

struct sim_findings {
    bool known;
    size_t count;
    struct sim_finding *at;
};

/* --- findings.c --- */

/* At a running node. The result is valid until control returns to the loop. */
struct diagnosis findings_diagnose(const struct machine *observer, struct arena *arena);
struct sim_findings findings_of_waits(struct world *world, const struct diagnosis *diagnosis,
                                      struct arena *arena);

/* --- stalls.c --- */

void stalls_check(struct world *world); /* once a second */

/* --- advice.c --- */

/* The command that an administrator has been advised to run. */
struct advised {
    char words[200];
    bool admits_loss;
    uint64_t revision; /* of the catalog on which the advice rests */
};

/* What the volumes have that advice must not take silently. */
struct holdings {
    uint32_t stored, live, held; /* volumes: not purged; not deleted; that keep unused chunks */
    uint32_t replicas;           /* that their contracts and pins ask for */
};

/* Chooses some advice at admin->at, and begins its command. False: there is none. */
bool advice_follow(struct admin *admin);
void advice_judge_outcome(const struct admin *admin, const struct cell_command *command,
                          enum err err);
struct holdings advice_holdings(const struct world *world);
/* For the oracle: the administrator's command has committed. */
void advice_judge_commit(const struct admin *admin, struct holdings before);

#endif
