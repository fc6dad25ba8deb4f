/* SPDX-License-Identifier: MIT
 *
 * verdict.c: see verdict.h.
 */
#include "core/cell/report/verdict.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/hex.h"

#define UNLISTED_NODE UINT32_MAX /* one without a replica or a registry member */

_Static_assert((int)SAYS_NOTHING == (int)STATEMENT_SILENT, "the words are the statements");
_Static_assert((int)IS_UNDECIDED == (int)IS_HEALTHY + HEALTH_UNKNOWN, "and the states");
_Static_assert((int)VOTES_OUT == (int)VOTES_WORKS + VOTER_OUT, "and the voters' states");

/* Sums of such numbers cannot overflow. */
static uint32_t small(struct count count)
{
    return count.n < UINT16_MAX ? (uint32_t)count.n : UINT16_MAX;
}

/* --- parts --- */

struct registry_facts quorum_facts(const struct quorum_report *quorum)
{
    struct registry_facts facts = {.unreachable = quorum->unreachable.yes,
                                   .wanted = small(quorum->wanted)};
    EACH_ROW (one, quorum->members)
        if (facts.count < REGISTRY_FACTS_MAX)
            facts.members[facts.count++] = (struct voter_facts){
                one->node, one->name,
                one->state.is ? (enum voter_state)(one->state.is - VOTES_WORKS) : VOTER_OUT};
    return facts;
}

struct quorum_report quorum_report_of(const struct registry_facts *facts, struct arena *arena)
{
    struct quorum_report quorum = {.known = true,
                                   .unreachable = flag_of(facts->unreachable),
                                   .wanted = count_of(facts->wanted),
                                   .members.known = true};
    for (const struct voter_facts *m = facts->members; m < facts->members + facts->count; m++)
        *ADD_ROW(arena, quorum.members) =
            (struct voter_report){.node = m->node,
                                  .name = m->name,
                                  .state.is = (enum voter_word)(VOTES_WORKS + (int)m->state)};
    return quorum;
}

struct stamp_report stamp_report_of(struct stamp stamp)
{
    return (struct stamp_report){true, count_of(stamp.time >> 12), count_of(stamp.time & 0xfff),
                                 count_of(stamp.node)};
}

struct stamp stamp_of_report(const struct stamp_report *stamp)
{
    return (struct stamp){stamp->us.n << 12 | (stamp->counter.n & 0xfff), (uint32_t)stamp->node.n};
}

struct view_report view_report_of(const struct view *view, struct arena *arena)
{
    if (!view->number)
        return (struct view_report){.known = false};
    return (struct view_report){.known = true,
                                .number = count_of(view->number),
                                .primary = count_of(view->primary),
                                .members = nodes_of_array(arena, view->members, view->count)};
}

const char *saved_history_text(const struct hello_report *report, struct arena *arena)
{
    uint8_t bytes[HELLO_REPORT_BYTES];
    return hex_print(bytes, hello_report_encode(report, bytes).len,
                     arena_alloc(arena, 2 * HELLO_REPORT_BYTES + 1));
}

bool saved_history_read(const char *text, struct hello_report *out)
{
    const size_t len = strlen(or_empty(text)) / 2;
    uint8_t *bytes = zalloc(len + 1);
    const bool sound =
        text && hex_read(text, bytes, len) && hello_report_decode((struct bytes){bytes, len}, out);
    free(bytes);
    return sound;
}

/* Nodes before release 0.6 report no history. */
int saved_compare(const struct saved_report *a, const struct saved_report *b)
{
    struct hello_report of_a, of_b;
    if (saved_history_read(a->history, &of_a) && saved_history_read(b->history, &of_b))
        return branch_is_newer(&of_a.branch, &of_b.branch) -
               branch_is_newer(&of_b.branch, &of_a.branch);
    return (a->revision.n > b->revision.n) - (a->revision.n < b->revision.n);
}

/* --- questions --- */

bool status_has_registry(const struct status_report *status)
{
    return status->registry.reachable.yes && !status->unregistered;
}

bool report_contract(const struct volume_report *volume, struct contract *out)
{
    struct contract_fault fault;
    return volume->contract[0] && contract_parse(bytes_from(volume->contract), out, &fault) == OK;
}

uint32_t report_members(const struct volume_report *volume)
{
    const node_rows away = volume->votes.known ? volume->votes.away : volume->away;
    uint32_t count = 0;
    EACH_ROW (member, volume->view.members) {
        bool is_there = !nodes_have(away, *member);
        EACH_ROW (replica, volume->replicas)
            is_there &= replica->node != *member || replica->part.is != PLAYS_AWAY;
        count += is_there;
    }
    return count;
}

bool report_has_replica(const struct volume_report *volume, uint32_t node)
{
    EACH_ROW (replica, volume->replicas)
        if (replica->node == node)
            return true;
    return nodes_have(volume->replica_nodes, node);
}

bool report_lacks_chunks(const struct volume_report *volume)
{
    return volume->chunks.missing.n || volume->chunks.misplaced.n;
}

/* Release 0.3 reports only the `problems` that it has seen since its start. */
static uint64_t damage_of(struct count unrepaired, struct count problems, bool scrub_failed)
{
    const uint64_t count = unrepaired.known ? unrepaired.n : problems.n;
    return count ? count : scrub_failed;
}

uint64_t report_own_damage(const struct volume_report *volume)
{
    return damage_of(volume->unrepaired, volume->problems, volume->scrub_failed);
}

uint64_t evidence_damage(const struct evidence_report *replica)
{
    return damage_of(replica->unrepaired, count_of(0), replica->scrub_failed);
}

bool store_is_damaged(const struct store_report *store)
{
    return damage_of(store->unrepaired, store->problems, false) > 0;
}

uint64_t report_damage(const struct volume_report *volume)
{
    uint64_t sum = 0;
    EACH_ROW (replica, volume->evidence)
        sum += evidence_damage(replica);
    return volume->evidence.known ? sum : report_own_damage(volume);
}

struct snapshot_losses report_snapshot_losses(const struct volume_report *volume)
{
    struct snapshot_losses losses = {.best = NULL};
    EACH_ROW (one, volume->evidence) {
        const uint64_t count = one->incomplete_snapshots.n;
        if (!one->incomplete_snapshots.known || one->state.is != SAYS_COMPLETE)
            continue;
        if (!losses.best || count < losses.least) {
            losses.least = count;
            losses.best = one->name;
        }
        if (!losses.worst || count > losses.most) {
            losses.most = count;
            losses.worst = one->name;
        }
        if (one->node == volume->view.primary.n)
            losses.at_primary = count;
    }
    return losses;
}

/* --- the facts of health.h --- */

static struct replica_facts replica_facts_of(const struct volume_report *volume,
                                             const struct replica_report *row)
{
    struct replica_facts facts = {.node = row->node,
                                  .name = or_empty(row->name)[0] ? row->name : "a node",
                                  .removed = row->removed,
                                  .standing = row->part.is == PLAYS_JOINING ? STANDING_JOINING
                                              : row->part.is == PLAYS_AWAY  ? STANDING_AWAY
                                                                            : STANDING_MEMBER,
                                  .votes = row->votes.known ? small(row->votes) : 1,
                                  .witness = row->witness.yes,
                                  .needs_transfer = row->needs_transfer,
                                  .lag_ms = row->commit_lag_ms.n};
    EACH_ROW (faulty, volume->liars)
        facts.faulty |= faulty->node == row->node;
    EACH_ROW (full, volume->no_space)
        facts.full |= full->node == row->node;
    return facts;
}

/* Without the registry, a node that has died since still counts as alive. Then only an answer shows
 * that a node runs, and that its link is to blame. */
static bool is_known_to_run(const struct health_facts *f, const struct replica_facts *replica)
{
    return !(f->registry.unreachable || f->registry_is_silent) ||
           (replica->statement != STATEMENT_SILENT && replica->statement != STATEMENT_NONE);
}

/* The evidence is in the order of the replicas. */
static void add_replicas(const struct volume_report *volume, struct health_facts *f)
{
    EACH_ROW (row, volume->replicas)
        if (f->replica_count < GROUP_MAX)
            f->replicas[f->replica_count++] = replica_facts_of(volume, row);
    EACH_ROW (node, volume->replica_nodes)
        if (f->replica_count < GROUP_MAX)
            f->replicas[f->replica_count++] =
                replica_facts_of(volume, &(struct replica_report){.node = *node});
    const uint32_t heard = volume->evidence.count < f->replica_count
                               ? (uint32_t)volume->evidence.count
                               : f->replica_count;
    for (uint32_t i = 0; i < heard; i++) {
        const struct evidence_report *own = &volume->evidence.at[i];
        f->replicas[i].statement = (enum statement)own->state.is;
        f->replicas[i].store_full = own->full.yes;
        f->replicas[i].disk_exhausted =
            own->disk_available.known && space_is_exhausted(own->disk_available.n);
        f->replicas[i].stalls =
            (struct disk_stalls){own->stalls.known, own->stalls.count.n, own->stalls.ms.n};
    }
    f->disk_use = volume->disk_use.use;
    for (uint32_t i = heard; i-- > 0;) {
        const struct evidence_report *own = &volume->evidence.at[i];
        for (uint32_t k = 0; k < f->replica_count; k++)
            if (nodes_have(own->unreachable, f->replicas[k].node) &&
                is_known_to_run(f, &f->replicas[k]))
                f->replicas[i].unreachable |= 1u << k;
        if (f->replicas[i].full || f->replicas[i].store_full || f->replicas[i].disk_exhausted)
            f->disk_use = own->disk_use.use;
    }
}

static struct chunk_facts chunk_facts_of(const struct volume_report *volume)
{
    const struct chunks_report *chunks = &volume->chunks;
    return (struct chunk_facts){.counted = chunks->counted.yes || chunks->current.yes,
                                .held = volume->chunks_held,
                                .s3_fails = chunks->s3_failure != NULL,
                                .cannot_cool = chunks->cold_obstacle != NULL,
                                .count = chunks->count.n,
                                .unreadable = chunks->unreadable.n,
                                .missing = chunks->missing.n,
                                .misplaced = chunks->misplaced.n,
                                .fatal_failures = small(chunks->fatal_failures),
                                .left_ms = chunks->left_ms.n};
}

static void add_changes(const struct volume_report *volume, struct health_facts *f)
{
    const struct migration_report *migration = &volume->migration;
    f->move_from = volume->move.known ? volume->move.from : NULL;
    f->move_to = volume->move.known ? volume->move.to : NULL;
    f->migration = migration->known ? migration->text : NULL;
    if (volume->elsewhere && volume->standby.known)
        f->migration = "served by another cell; see: pactfs standby list";
    f->migrates = migration->known && migration->phase.is != MOVE_IS_DONE &&
                  migration->phase.is != MOVE_IS_CANCELLED;
    f->silent_client = volume->silent_clients.count ? volume->silent_clients.at->machine : NULL;
}

static void health_facts_of(const struct volume_report *volume, struct health_facts *f)
{
    const struct votes_report *votes = &volume->votes;
    const struct snapshot_losses losses = report_snapshot_losses(volume);
    *f = (struct health_facts){.name = volume->name,
                               .deleted = volume->deleted.n != 0,
                               .elsewhere = volume->elsewhere,
                               .led = volume->serves.known,
                               .serves = volume->serves.yes,
                               .writes = volume->writes.yes,
                               .stranded = or_empty(volume->cause)[0] != '\0',
                               .registry_is_silent = is_no(volume->registry),
                               .reachable = report_members(volume),
                               .votes = {small(votes->all), small(votes->there), small(votes->read),
                                         small(votes->write), small(votes->copies)},
                               .missing_nodes = small(volume->missing),
                               .registry = quorum_facts(&volume->registry_quorum),
                               .chunks = chunk_facts_of(volume),
                               .failed = volume->failed.yes,
                               .full = volume->full.yes,
                               .size_reached = volume->size_reached,
                               .damage = report_damage(volume),
                               .lost_snapshots = losses.most,
                               .lost_snapshots_on = losses.worst,
                               .volume_use = volume->volume_use.use};
    f->contract_known = report_contract(volume, &f->contract);
    add_replicas(volume, f);
    add_changes(volume, f);
}

/* --- the verdict --- */

struct volume_health report_health(const struct volume_report *volume)
{
    struct health_facts facts;
    health_facts_of(volume, &facts);
    return health_assess(&facts);
}

static struct tolerance_report tolerance_report_of(const struct health_facts *facts,
                                                   const struct tolerance *t, struct arena *arena)
{
    node_rows needs = {.known = true};
    for (uint32_t i = 0; i < facts->replica_count + facts->registry.count; i++) {
        const uint32_t node = i < facts->replica_count
                                  ? facts->replicas[i].node
                                  : facts->registry.members[i - facts->replica_count].node;
        if (node && !nodes_have(needs, node) && tolerance_needs(facts, node))
            *ADD_ROW(arena, needs) = node;
    }
    return (struct tolerance_report){.known = true,
                                     .failures = count_of(t->failures),
                                     .designed = count_of(t->designed),
                                     .cause = tolerance_cause_name(t->cause),
                                     .text = report_text(arena, "%s", t->text),
                                     .needs = needs,
                                     .needs_all = flag_of(tolerance_needs(facts, UNLISTED_NODE))};
}

void report_judge(struct volume_report *row, const struct volume_report *volume,
                  struct arena *arena)
{
    struct health_facts facts;
    health_facts_of(volume, &facts);
    const struct volume_health health = health_assess(&facts);
    row->health.is = (enum health_word)(IS_HEALTHY + (int)health.state);
    row->health.text = NULL;
    report_complete(volume_report_schema(), row);
    row->health_text = report_text(arena, "%s", health.text);
    if (!health_shows(&health, SYMPTOM_NOT_JUDGED))
        row->tolerance = tolerance_report_of(&facts, &health.tolerance, arena);
}
