/* SPDX-License-Identifier: MIT
 *
 * cluster_absence.c: the faults client-outage, client-kill, client-death and client-clock.
 */
#include "core/base/assert.h"
#include "core/contract/grace.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_contract.h"

#define MS        INT64_C(1000000)
#define STEP_MS   20000u
#define FAILOVERS 3u /* so long a machine may need to be heard again, and to send its changes */

enum successor { SUCCESSOR_OTHER_MACHINE, SUCCESSOR_REBOOT, SUCCESSOR_REMOUNT, SUCCESSORS };

const char *absence_refuses(const struct scenario *scenario)
{
    static const char *const obstacles[] = {"look-back-ms",  "limits-ms",  "appenders",
                                            "sharing",       "no-journal", "watchers-ms",
                                            "lock-files-ms", "barriers-ms"};
    const struct contract contract = cluster_contract(scenario, scenario->nodes);
    const bool kills =
        scenario_fault_kinds(scenario) & (FAULT_BIT(CLIENT_KILL) | FAULT_BIT(CLIENT_DEATH));
    bool plain = agents_mount(scenario) && contract.share == SHARE_UNIX && !contract.apart &&
                 contract.data != DATA_CHUNKS && scenario->workload != WORKLOAD_LOCKS;
    for (size_t i = 0; i < sizeof obstacles / sizeof *obstacles; i++)
        plain = plain && !scenario_option_number(scenario, obstacles[i], 0);
    return !kills || plain
               ? NULL
               : "client-kill and client-death need share = unix, data = log and offline = no, a "
                 "workload without transactions and locks, and none of the options "
                 "look-back-ms, limits-ms, appenders, sharing, no-journal, watchers-ms, "
                 "lock-files-ms and barriers-ms";
}

/* --- how long it is away --- */

/* Before each beginning and each end. */
static void measure(struct cluster_agent *agent)
{
    const struct contract *contract = &agent->cluster->contract;
    const uint64_t now = sim_now(cluster_run(agent->cluster)->sim);
    const uint64_t margin = FAILOVERS * contract->failover_ns;
    struct cluster_absence *absence = &agent->absence;
    if (!absence->outages && !absence->downs && (!absence->until || now > absence->until + margin))
        absence->since = now;
    absence->until = now;
    absence->outlasted_grace |= agent->cluster->options.client.behind &&
                                now - absence->since + margin > contract_grace_ns(contract);
}

bool absence_fences(const struct cluster *cluster)
{
    const struct scenario *s = cluster_run(cluster)->scenario;
    const struct contract *contract = &cluster->contract;
    bool cuts_off = scenario_option_number(s, "away-ms", 0);
    const bool refuses =
        cluster->fsyncs && scenario_fault_kinds(s) & (FAULT_BIT(DISK_FULL) | FAULT_BIT(DISK_ERROR));
    for (uint32_t i = 0; i < s->fault_count && cluster->fsyncs; i++)
        cuts_off |= !fault_hits_client(s->faults[i].kind);
    const bool within_grace =
        !contract->apart && !cluster->options.client.synced &&
        s->length_ns + FAILOVERS * contract->failover_ns <= contract_grace_ns(contract);
    return contract_has_tokens(contract) ||
           (cluster->options.client.behind && (refuses || (cuts_off && !within_grace)));
}

bool absence_excuses(const struct cluster_agent *agent)
{
    return agent->cluster->fences || agent->absence.outlasted_grace || agent->forks;
}

bool absence_holds(const struct cluster *cluster, uint64_t ino)
{
    const uint64_t last = cluster->mounts.dead_may_hold;
    for (uint64_t number = last + 1; last && number < cluster->acts.ino_room; number++)
        if (cluster->acts.inos[number] == ino)
            return false;
    return last > 0;
}

/* --- the faults --- */

/* Its kernel and its programs are gone. Its clients go on as programs of the successor. */
static void die(struct cluster_agent *agent, enum successor successor)
{
    const bool unsent = sim_journal_salvage(&agent->journal) > 0;
    agent_boot(agent);
    programs_abandon(agent);
    if (unsent)
        programs_lose(agent);
    agent->journal.region.restarts = false;
    agent->journal.region.boot += successor == SUCCESSOR_REBOOT;
    if (successor == SUCCESSOR_OTHER_MACHINE) {
        sim_journal_free(&agent->journal);
        sim_journal_init(&agent->journal, receipts_kept, agent->cluster);
    }
}

void absence_fault(struct cluster_agent *agent, enum fault_kind kind, bool begins,
                   uint32_t strength)
{
    struct cluster *cluster = agent->cluster;
    struct cluster_absence *absence = &agent->absence;
    if (kind == FAULT_CLIENT_CLOCK) {
        sim_wall_jump(agent->env, ((int64_t)(strength % (2 * STEP_MS)) - STEP_MS) * MS);
        return;
    }
    measure(agent);
    if (kind == FAULT_CLIENT_OUTAGE) {
        absence->outages = begins ? absence->outages + 1 : absence->outages - 1;
        sim_net_partition(cluster_run(cluster)->sim, UINT64_C(1) << agent->number,
                          absence->outages > 0);
        return;
    }
    /* A session whose OPEN had no answer yet is left behind. After a failover it may hold any
     * inode, until it expires. */
    if (begins && !absence->downs && !remote_session(agent->stack.remote))
        cluster->mounts.dead_may_hold = UINT32_MAX;
    if (begins && absence->downs++ == 0)
        agent_kill(agent);
    if (begins && kind == FAULT_CLIENT_DEATH)
        die(agent, (enum successor)(strength % SUCCESSORS));
    if (kind == FAULT_CLIENT_DEATH && cluster->mounts.dead_may_hold < cluster->inos)
        cluster->mounts.dead_may_hold = cluster->inos;
    if (!begins && --absence->downs == 0)
        agent_start(agent);
}
