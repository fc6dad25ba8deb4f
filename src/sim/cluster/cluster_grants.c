/* SPDX-License-Identifier: MIT
 *
 * cluster_grants.c: with the option `restricted`, the workload runs in one directory, and some
 * machines are granted only that. The first never is: the simulator's own requests go through it.
 */
#include "core/wire/scopes.h"
#include "sim/cluster/cluster.h"

bool is_restricted(const struct cluster *cluster, uint32_t number)
{
    const uint32_t first = cluster->place.first_agent;
    return number > first && number - first < cluster->agent_count &&
           number - first <= cluster->restricted;
}

/* Of a name in the volume's root. */
static enum err ask(struct cluster_agent *agent, enum fs_code code, const char *name, uint64_t *ino)
{
    struct request request = {0};
    request_begin(&request);
    request.durable = true;
    request.op = (struct fs_op){.code = code,
                                .cred.checked = true,
                                .ino = FS_ROOT_INO,
                                .name = bytes_from(name),
                                .mode = 0755};
    const enum err err = agent_do(agent, &request);
    *ino = request.result.attr.ino;
    request_abandon(&request);
    return err;
}

bool granted_begin(struct cluster *cluster)
{
    if (!cluster->restricted)
        return true;
    scopes_add(&cluster->mounts.scopes, &(struct scope){.path = bytes_from(GRANTED)});
    const enum err err = ask(cluster->agents, FS_MKDIR, GRANTED, &cluster->acts.root);
    if (err)
        run_broken(cluster_run(cluster), "start", "the granted directory cannot be made: %s",
                   err_name(err));
    return !err;
}

void granted_attach(const struct cluster *cluster, uint32_t from, struct message *message)
{
    const struct text *scopes = &cluster->mounts.scopes;
    if (is_restricted(cluster, from))
        message->scopes = (struct bytes){(const uint8_t *)text_string(scopes), scopes->len};
}

void granted_inspect(struct cluster *cluster)
{
    static const struct {
        const char *name;
        enum fs_code code;
        enum err err;
    } probes[] = {{GRANTED, FS_LOOKUP, OK},
                  {"other", FS_LOOKUP, ERR_ACCES},
                  {"other", FS_MKDIR, ERR_ACCES},
                  {GRANTED, FS_RMDIR, ERR_ACCES}};
    struct cluster_agent *agent = &cluster->agents[1];
    uint64_t ino;
    if (!is_restricted(cluster, agent->number))
        return;
    for (size_t i = 0; i < sizeof probes / sizeof *probes; i++) {
        const enum err err = ask(agent, probes[i].code, probes[i].name, &ino);
        if (err != probes[i].err)
            run_broken(cluster_run(cluster), "grant", "a restricted client's %s of /%s gives %s",
                       fs_code_name(probes[i].code), probes[i].name, err_name(err));
    }
}
