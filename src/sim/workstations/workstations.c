/* SPDX-License-Identifier: MIT
 *
 * workstations.c: see workstations.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "core/fs/inode.h"
#include "core/wire/binding.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/workstations/private.h"

#define USER WORKSTATION_USER

const struct site_plan site_plans[SITES] = {
    [SITE_LAB] = {"lab", SITES, FS_DIR | 0755},
    [SITE_HOME] = {"home", SITE_LAB, FS_DIR | 0700, USER, USER},
    [SITE_DESK] = {"desk", SITE_LAB, FS_DIR | 0700, USER, USER},
    [SITE_DROP] = {"drop", SITE_LAB, FS_DIR | 01777},
    [SITE_NOTICE] = {"notice", SITE_LAB, FS_REG | 0644},
    [SITE_ATTIC] = {"attic", SITE_LAB, FS_DIR | 0700},
    [SITE_GATE] = {"gate", SITE_LAB, FS_DIR | 0755},
    [SITE_INNER] = {"inner", SITE_GATE, FS_DIR | 01777},
    [SITE_INNER_DATA] = {"data", SITE_INNER, FS_REG | 0666},
    [SITE_INNER_OWN] = {"own", SITE_INNER, FS_REG | 0600, USER, USER},
    [SITE_PROJECT] = {"project", SITE_LAB, FS_DIR | 01770, 0, PROJECT_GROUP},
    [SITE_PROJECT_DATA] = {"data", SITE_PROJECT, FS_REG | 0660, 0, PROJECT_GROUP},
    [SITE_PROJECT_OWN] = {"own", SITE_PROJECT, FS_REG | 0600, USER, USER},
    [SITE_PUBLIC] = {"public", SITE_LAB, FS_REG | 0644, .attribute = "trusted.a"},
    [SITE_BLIND] = {"blind", SITE_LAB, FS_DIR | 0711},
    [SITE_KNOWN] = {"known", SITE_BLIND, FS_REG | 0600, .attribute = "user.a", .has_secret = true},
    [SITE_VAULT] = {"vault", SITE_LAB, FS_DIR | 0700},
    [SITE_UNLISTED] = {SECRET, SITE_BLIND, FS_REG | 0600},
    [SITE_VAULT_DIR] = {SECRET, SITE_VAULT, FS_DIR | 0777},
    [SITE_VAULT_DATA] = {"data", SITE_VAULT_DIR, FS_REG | 0666, .has_secret = true},
};

/* --- the gate --- */

const char *workstations_refuse(const struct scenario *s)
{
    const struct contract contract = cluster_contract(s, s->nodes);
    const bool has_rogue = scenario_option_number(s, "rogue-ms", 0);
    if (!has_rogue && !scenario_option_number(s, "bound", 0))
        return NULL;
    if (contract_traits(&contract)->independent || contract.apart || s->workload == WORKLOAD_TREE)
        return "bound and rogue-ms need one order of changes, and another workload than tree";
    if (has_rogue && scenario_fault_kinds(s) & (FAULT_BIT(CLIENT_KILL) | FAULT_BIT(CLIENT_DEATH)))
        return "rogue-ms needs a scenario without client-kill and client-death";
    if (has_rogue && s->nodes + s->clients + scenario_option_number(s, "lockers", 0) >= HONEST_NODE)
        return "with rogue-ms, nodes, clients and lockers together are at most 61";
    return NULL;
}

bool workstation_is(const struct cluster *cluster, uint32_t number)
{
    const uint32_t index = number - cluster->place.first_agent;
    if (cluster->workstations && (number == HONEST_NODE || number == ROGUE_NODE))
        return true;
    return index > 0 && index < cluster->agent_count && index <= cluster->bound;
}

void workstation_limit(struct remote_options *options)
{
    options->direct = options->backup_reads = options->delegations = false;
}

struct fs_cred workstation_user(const struct workstations *all)
{
    static const uint32_t groups[] = {USER, PROJECT_GROUP};
    return (struct fs_cred){.uid = USER,
                            .gid = USER,
                            .groups = groups,
                            .group_count = all && all->is_in_project ? 2 : 1,
                            .bound = true};
}

bool workstations_admit(const struct cluster *cluster, uint32_t from, struct message *message)
{
    if (!workstation_is(cluster, from))
        return true;
    const struct fs_cred user = workstation_user(cluster->workstations);
    const enum err err = binding_admit(&user, true, message);
    if (err != OK && from != ROGUE_NODE)
        run_broken(cluster_run(cluster), "error", "the gate refuses an honest client's %s: %s",
                   message_kind_name(message->kind), err_name(err));
    return err == OK;
}

/* --- secrecy --- */

static bool has_hidden_inode(const struct workstations *all, const struct ws_found *objects,
                             uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        for (enum site site = SITE_VAULT_DIR; site < SITES; site++)
            if (objects[i].key.ino == all->inos[site])
                return true;
    return false;
}

static bool leases_hidden_inode(const struct workstations *all, const struct message_lease *lease)
{
    const struct message_prefetch *prefetch = lease->prefetch;
    return has_hidden_inode(all, lease->objects, lease->object_count) ||
           (prefetch && has_hidden_inode(all, prefetch->objects, prefetch->object_count));
}

bool workstation_hears(struct workstations *all, struct bytes bytes, struct arena *arena,
                       struct message *out)
{
    struct run *run = cluster_run(all->cluster);
    arena_reset(arena);
    const enum err err = wire_decode(bytes, arena, out);
    if (err != OK)
        run_broken(run, "error", "a workstation cannot read a message: %s", err_name(err));
    else if (memmem(bytes.data, bytes.len, SECRET, strlen(SECRET)))
        run_broken(run, "secrecy", "a workstation is sent what its user may not read");
    else if (out->kind == MESSAGE_REPLY && leases_hidden_inode(all, &out->reply.lease))
        run_broken(run, "secrecy", "a workstation gets a lease on an unreachable inode");
    return !run->result->broken;
}

/* --- their life --- */

static enum err perform(struct workstations *all, struct fs_op op, uint64_t *ino)
{
    struct request request = {};
    request_begin(&request);
    request.op = op;
    request.op.cred.checked = true;
    request.durable = true;
    const enum err err = cluster_do(all->cluster, &request);
    if (ino)
        *ino = request.result.attr.ino;
    request_abandon(&request);
    return err;
}

static enum err make_site(struct workstations *all, enum site site)
{
    const struct site_plan *plan = &site_plans[site];
    struct fs_op op = {.code = (plan->mode & FS_TYPE) == FS_DIR ? FS_MKDIR : FS_MKNOD,
                       .cred = {.uid = plan->uid, .gid = plan->gid},
                       .ino = plan->parent == SITES ? FS_ROOT_INO : all->inos[plan->parent],
                       .name = bytes_from(plan->name),
                       .mode = plan->mode};
    enum err err = perform(all, op, &all->inos[site]);
    op = (struct fs_op){.code = FS_WRITE, .ino = all->inos[site], .value = bytes_from(SECRET)};
    if (err == OK && plan->has_secret)
        err = perform(all, op, NULL);
    if (err != OK || !plan->attribute)
        return err;
    op.code = FS_SETXATTR;
    op.name = bytes_from(plan->attribute);
    return perform(all, op, NULL);
}

struct workstations *workstations_new(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    struct env *env = cluster_env(cluster);
    const uint64_t pause_ms = scenario_option_number(run->scenario, "rogue-ms", 0);
    if (!pause_ms)
        return NULL;
    struct workstations *all = zalloc(sizeof *all);
    *all = (struct workstations){.cluster = cluster,
                                 .pause_ns = pause_ms * MS,
                                 .began_ns = (int64_t)env->ops->wall_ns(env),
                                 .is_in_project = true,
                                 .closed = SITES};
    enum err err = OK;
    for (enum site site = 0; site < SITES && err == OK; site++)
        err = make_site(all, site);
    if (err != OK) {
        run_broken(run, "start", "the workstations' tree cannot be made: %s", err_name(err));
        free(all);
        return NULL;
    }
    all->admin = lab_admin_new(all);
    all->honest = honest_new(all);
    all->rogue = rogue_new(all);
    return all;
}

const char *workstations_unrest(const struct workstations *all)
{
    if (all && !rogue_rests(all->rogue))
        return "the rogue has a session";
    if (all && !honest_rests(all->honest))
        return "the honest workstation waits for an answer";
    return all && !lab_admin_rests(all->admin) ? "the administrator has not finished" : NULL;
}

void workstations_stop(struct workstations *all)
{
    if (!all)
        return;
    lab_admin_stop(all->admin);
    honest_free(all->honest);
    rogue_free(all->rogue);
}

void workstations_free(struct workstations *all)
{
    if (all)
        lab_admin_free(all->admin);
    free(all);
}
