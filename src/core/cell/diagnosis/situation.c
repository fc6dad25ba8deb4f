/* SPDX-License-Identifier: MIT
 *
 * situation.c: see private.h and diagnosis.h.
 */
#include <stdio.h>

#include "core/base/date.h"
#include "core/cell/diagnosis/private.h"

#define CLOCK_MS    10000
#define START_BYTES (UINT64_C(1) << 20)

const struct node_facts *node_numbered(const struct cell_facts *facts, uint64_t number)
{
    EACH_ROW (node, facts->nodes)
        if (node->number == number)
            return node;
    return NULL;
}

const struct stored_facts *stored_in(const struct home_facts *home, const char *uuid)
{
    for (size_t i = 0; home && i < home->replicas.count; i++)
        if (same_text(home->replicas.at[i].uuid, uuid))
            return &home->replicas.at[i];
    return NULL;
}

const struct volume_report *replica_on_node(const struct node_facts *node, const char *uuid)
{
    EACH_ROW (volume, node->status.volumes)
        if (same_text(volume->uuid, uuid))
            return volume;
    return NULL;
}

/* --- several homes of one node --- */

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int compare_homes(const struct home_facts *a, const struct home_facts *b)
{
    return saved_compare(&(struct saved_report){.revision = a->revision, .history = a->history},
                         &(struct saved_report){.revision = b->revision, .history = b->history});
}

static const struct disk_report *listed_disk(const struct home_facts *home, uint64_t number)
{
    for (size_t i = 0; home && i < home->disks.count; i++)
        if (home->disks.at[i].number.n == number)
            return &home->disks.at[i];
    return NULL;
}

static int compare_disks(const struct home_facts *a, const struct home_facts *b)
{
    int sum = 0;
    EACH_ROW (disk, a->disks) {
        const struct disk_report *other = listed_disk(b, disk->number.n);
        if (other)
            sum += compare(disk->generation.n, other->generation.n);
    }
    return sum;
}

/* The time of the last change of files. A mere start, as in a drill, does not advance it. */
static uint64_t contents_us(const struct home_facts *home)
{
    uint64_t newest = 0;
    EACH_ROW (replica, home->replicas)
        if (replica->contents_us.n > newest)
            newest = replica->contents_us.n;
    return newest;
}

static bool is_better(const struct home_facts *a, const struct home_facts *b)
{
    const int order[] = {compare(b->clone, a->clone),
                         compare_disks(a, b),
                         compare(contents_us(a), contents_us(b)),
                         compare(b->read_only, a->read_only),
                         compare(a->running, b->running),
                         compare_homes(a, b)};
    for (size_t i = 0; i < sizeof order / sizeof *order; i++)
        if (order[i])
            return order[i] > 0;
    return false;
}

const struct home_facts *best_home(const struct cell_facts *facts, const struct node_facts *node)
{
    const struct home_facts *best = NULL;
    if (!node || (node->status.known && !running_home(facts, node)))
        return NULL; /* a node that answers from elsewhere has its home there */
    EACH_ROW (home, facts->homes)
        if (home->node == node->number && !home->removed && (!best || is_better(home, best)))
            best = home;
    return best;
}

const struct home_facts *running_home(const struct cell_facts *facts, const struct node_facts *node)
{
    EACH_ROW (home, facts->homes)
        if (home->node == node->number && home->running)
            return home;
    return NULL;
}

static const struct home_facts *home_in_use(const struct cell_facts *facts,
                                            const struct home_facts *home)
{
    return best_home(facts, node_numbered(facts, home->node));
}

bool is_unused(const struct cell_facts *facts, const struct home_facts *home)
{
    return home->role.is == HOME_OF_NOBODY || (home->node && home_in_use(facts, home) != home);
}

bool has_diverged(const struct cell_facts *facts, const struct home_facts *home,
                  const struct stored_facts *replica)
{
    const struct stored_facts *used = stored_in(home_in_use(facts, home), replica->uuid);
    if (!used || replica->state.is != STORED_COMPLETE)
        return false;
    EACH_ROW (gap, used->gaps)
        if (gap->after_us.n < replica->contents_us.n && replica->contents_us.n < gap->before_us.n)
            return true;
    return false;
}

/* --- nodes --- */

/* DG1 */
static bool is_known_to_run(const struct cell_facts *facts, const struct node_facts *node)
{
    return node->status.known || (node->alive.yes && current_node(facts));
}

enum node_condition node_condition(const struct cell_facts *facts, const struct node_facts *node)
{
    const struct home_facts *home = best_home(facts, node);
    if (node->unasked)
        return NODE_UNASKED;
    EACH_ROW (other, facts->homes)
        if (home && other != home && other->node == node->number && other->running)
            return NODE_OLD_HOME;
    if ((home && home->read_only) || node->status.read_only.yes)
        return NODE_READ_ONLY;
    if (home && home->foreign_address)
        return NODE_MOVED;
    if (node->status.known)
        return NODE_RUNNING;
    if (!home)
        return is_known_to_run(facts, node) ? NODE_UNREACHABLE : NODE_ABSENT;
    if (home->running)
        return NODE_HUNG;
    if (home->total.n && home->available.n < START_BYTES)
        return NODE_DISK_FULL;
    return home->busy_port.n ? NODE_PORT_TAKEN : NODE_STOPPED;
}

bool is_busy_copying(const struct cell_facts *facts, const struct node_facts *node)
{
    bool copies = false;
    EACH_ROW (other, facts->nodes)
        if (nodes_have(other->status.unreachable, node->number))
            return false;
    EACH_ROW (volume, facts->volumes)
        EACH_ROW (replica, volume->replicas)
            copies |= replica->node == node->number && replica->part.is == PLAYS_JOINING;
    /* Doctor's own machine may be the one that a firewall keeps out. */
    return copies && facts->scope.is == SCOPE_OVERVIEW &&
           node_condition(facts, node) == NODE_UNREACHABLE;
}

static bool reaches_most_members(const struct status_report *status)
{
    const struct registry_facts quorum = quorum_facts(&status->registry.quorum);
    uint32_t reached = 0;
    for (const struct voter_facts *m = quorum.members; m < quorum.members + quorum.count; m++)
        reached += m->node != status->node.number && m->state == VOTER_WORKS &&
                   !nodes_have(status->unreachable, m->node);
    return status->running && 2 * reached > quorum.count;
}

bool lacks_registry(const struct cell_facts *facts, const struct node_facts *node)
{
    if (!node->status.known || !is_no(node->current))
        return false;
    return current_node(facts) ||
           (facts->scope.is == SCOPE_ONE_NODE && !node->status.unregistered &&
            reaches_most_members(&node->status));
}

const struct node_facts *wrongly_down(const struct cell_facts *facts,
                                      const struct wait_report *wait)
{
    const struct node_facts *node = node_numbered(facts, wait->node);
    return node && same_text(wait->cause, "node-down") && lacks_registry(facts, node) ? node : NULL;
}

const struct home_facts *shut_out(const struct cell_facts *facts)
{
    const struct home_facts *removed = NULL;
    bool is_refused = false;
    EACH_ROW (node, facts->nodes) {
        if (node->status.known)
            return NULL;
        is_refused |= node->certificate_refused;
    }
    EACH_ROW (home, facts->homes) {
        if (!home->removed)
            return NULL;
        removed = home;
    }
    return is_refused ? removed : NULL;
}

const char *home_path(const struct cell_facts *facts, const struct node_facts *node)
{
    return node->status.home ? node->status.home : facts->any_home ? facts->any_home : "HOME";
}

bool clock_is_wrong(const struct node_facts *node)
{
    return node->clock_ms.n > CLOCK_MS || node->clock_ms.n < -CLOCK_MS ||
           node->status.clock.state.is == TIME_OUTVOTED;
}

bool space_is_low(struct count total, struct count available)
{
    return total.known && available.known && space_is_scarce(total.n, available.n);
}

bool certificate_ends(const struct cell_facts *facts, struct count not_after)
{
    return not_after.n && not_after.n < facts->now_s.n + CERTIFICATE_OVERDUE_S;
}

const struct node_facts *current_node(const struct cell_facts *facts)
{
    const struct node_facts *found = NULL;
    EACH_ROW (node, facts->nodes) {
        if (node->current.yes && node->status.registry.known)
            return node;
        found = !found && node->current.yes ? node : found;
    }
    return found;
}

static const struct registry_report unknown_registry = {.known = false};

const struct registry_report *registry_status(const struct cell_facts *facts)
{
    const struct registry_report *found = &unknown_registry;
    EACH_ROW (node, facts->nodes)
        if (!found->known || node->status.registry.space_alarm.yes)
            found = &node->status.registry;
    return found;
}

const struct registry_report *current_registry(const struct cell_facts *facts)
{
    const struct node_facts *node = current_node(facts);
    return node ? &node->status.registry : &unknown_registry;
}

/* A node that has the registry lists only nodes that are alive. */
const struct node_facts *out_of_reach(const struct cell_facts *facts, const struct node_facts *node)
{
    EACH_ROW (number, node->status.unreachable) {
        const struct node_facts *other = node_numbered(facts, *number);
        if (other && (node->current.yes || is_known_to_run(facts, other)))
            return other;
    }
    return NULL;
}

/* Release 0.3 does not say. */
static bool may_have_key(const struct node_facts *node)
{
    return node->unasked || (node->status.known && !is_no(node->status.certificate.authority_key));
}

const struct node_facts *key_heir(const struct cell_facts *facts)
{
    const struct node_facts *first = NULL;
    EACH_ROW (node, facts->nodes) {
        const bool stays = node_condition(facts, node) == NODE_RUNNING && !node->leaving.yes;
        if ((stays || may_have_key(node)) && (!first || node->number < first->number))
            first = node;
    }
    return first && !may_have_key(first) ? first : NULL;
}

const struct node_facts *oldest_release(const struct cell_facts *facts)
{
    const struct node_facts *oldest = NULL;
    uint64_t newest = 0;
    EACH_ROW (node, facts->nodes) {
        const uint64_t release = node->status.wire.version.n;
        if (release && (!oldest || release < oldest->status.wire.version.n))
            oldest = node;
        newest = release > newest ? release : newest;
    }
    return oldest && oldest->status.wire.version.n < newest ? oldest : NULL;
}

static bool knows_address(const struct home_facts *home, const struct node_facts *node)
{
    EACH_ROW (known, home->nodes)
        if (known->number == node->number)
            return same_text(known->address, node->address);
    return false;
}

/* A client needs one right address. A node needs all of them, until it has the registry. */
const struct node_facts *unknown_address(const struct cell_facts *facts,
                                         const struct home_facts *home)
{
    const struct node_facts *self = node_numbered(facts, home->node), *unknown = NULL;
    if (!home->nodes.count || home->removed ||
        (home->node && (!home->status.known || (self && self->current.yes))))
        return NULL;
    EACH_ROW (node, facts->nodes) {
        if (node == self || !node->status.known)
            continue;
        if (!knows_address(home, node))
            unknown = node;
        else if (!self)
            return NULL;
    }
    return unknown;
}

bool is_orphan(const struct cell_facts *facts, const struct data_disk_facts *disk)
{
    EACH_ROW (node, facts->nodes) {
        EACH_ROW (used, node->status.disks)
            if (used->state.is != DISK_IS_UNAVAILABLE &&
                (used->number.known ? used->number.n == disk->number.n
                                    : same_text(used->path, disk->path)))
                return false;
        if (!node->status.known && listed_disk(best_home(facts, node), disk->number.n) &&
            node_condition(facts, node) != NODE_READ_ONLY)
            return false;
    }
    return true;
}

/* --- volumes and controllers --- */

bool needs_care(const struct volume_report *volume)
{
    return volume->health.is != IS_HEALTHY && !volume->deleted.n && !volume->elsewhere;
}

const char *volume_word(const struct cell_facts *facts, const struct volume_report *volume)
{
    EACH_ROW (other, facts->volumes)
        if (other != volume && same_text(other->name, volume->name))
            return volume->uuid;
    return volume->name;
}

bool awaits_review(const struct entry_report *entry)
{
    return (entry->kind.is == ENTRY_IS_REPLICA || entry->kind.is == ENTRY_IS_WITNESS) &&
           !entry->acknowledged;
}

bool wait_is_told(const struct wait_report *wait)
{
    return wait->age_s.n >= WAIT_TOLD_S;
}

const char *print_moment(uint64_t us, char buf[48])
{
    const uint64_t seconds = us / 1000000;
    const unsigned of_day = (unsigned)(seconds % 86400);
    const struct date date = date_of(seconds / 86400);
    snprintf(buf, 48, "%u-%02u-%02uT%02u:%02u:%02uZ", (unsigned)date.year, date.month % 100,
             date.day % 100, of_day / 3600, of_day / 60 % 60, of_day % 60);
    return buf;
}
