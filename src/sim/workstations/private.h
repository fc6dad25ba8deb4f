/* SPDX-License-Identifier: MIT
 *
 * private.h: what the administrator and the two workstations of workstations.h share.
 */
#ifndef PACTFS_SIM_WORKSTATIONS_PRIVATE_H
#define PACTFS_SIM_WORKSTATIONS_PRIVATE_H

#include "sim/cluster/cluster.h"
#include "sim/workstations/workstations.h"

#define MS            UINT64_C(1000000)
#define PROJECT_GROUP 3000u
#define HONEST_NODE   62u /* in the network */
#define ROGUE_NODE    63u
#define SECRET        "top-secret" /* is only where the user may not read it */

/* The inodes that exist from the start. Those that a right opens follow each other: a directory,
 * a file of root that the user may write, and a file of the user. */
enum site {
    SITE_LAB,
    SITE_HOME, /* the rogue's */
    SITE_DESK, /* the honest workstation's */
    SITE_DROP, /* everybody's */
    SITE_NOTICE,
    SITE_ATTIC,
    SITE_GATE,
    SITE_INNER,
    SITE_INNER_DATA,
    SITE_INNER_OWN,
    SITE_PROJECT,
    SITE_PROJECT_DATA,
    SITE_PROJECT_OWN,
    SITE_PUBLIC, /* from here on, the user may never change them */
    SITE_BLIND,
    SITE_KNOWN,
    SITE_VAULT,
    SITE_UNLISTED,
    SITE_VAULT_DIR, /* and from here on, never reach them */
    SITE_VAULT_DATA,
    SITES
};
#define SITES_OF_RIGHT 3u

struct site_plan {
    const char *name;
    enum site parent;
    uint32_t mode, uid, gid;
    const char *attribute; /* whose value is SECRET; or NULL */
    bool has_secret;
};
extern const struct site_plan site_plans[SITES];

struct workstations {
    struct cluster *cluster;
    uint64_t pause_ns;
    uint64_t inos[SITES];
    int64_t began_ns; /* wall clock */
    bool is_in_project;
    enum site closed;     /* SITE_INNER or SITE_PROJECT, once that has returned; else SITES */
    uint64_t withdrawals; /* so far */
    struct lab_admin *admin;
    struct honest *honest;
    struct rogue *rogue;
};

struct fs_cred workstation_user(const struct workstations *all);
/* Decodes a message to a workstation, and checks `secrecy`. False: the run is broken. */
bool workstation_hears(struct workstations *all, struct bytes bytes, struct arena *arena,
                       struct message *out);

/* Each of them works until the faults have ended. It is stopped before it is freed. */
struct lab_admin *lab_admin_new(struct workstations *all);
bool lab_admin_rests(const struct lab_admin *admin);
void lab_admin_stop(struct lab_admin *admin);
void lab_admin_free(struct lab_admin *admin);

struct honest *honest_new(struct workstations *all);
bool honest_rests(const struct honest *honest);
void honest_free(struct honest *honest);

struct rogue *rogue_new(struct workstations *all);
bool rogue_rests(const struct rogue *rogue);
void rogue_free(struct rogue *rogue);

#endif
