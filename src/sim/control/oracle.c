/* SPDX-License-Identifier: MIT
 *
 * oracle.c: judges each change of the registry as it commits. It keeps its own tables, and shares
 * only the decoders with the control plane.
 *
 * Promises
 *   commands    A command acts on the volume that has the name at that moment, and never after it
 *               was refused. Live volumes have different names.
 *   departure   No command leaves a running node that is leaving without successors. A node is not
 *               removed while it runs and has replicas.
 *   placement   No node has more replicas than the limit, or gets one while it is leaving.
 *   repair      A replica whose copy advances is not replaced, and the last current one stays.
 *   purge       Only a deleted volume is purged: by a command, after a day, or if its last deletion
 *               made it expendable and it lies on a full disk.
 */
#include <stdlib.h>

#include "sim/control/control.h"
#include "sim/control/storage.h"

#define DAY_NS (60 * SECOND) /* see DAY_FACTOR in machine.c */

struct commit {
    struct world *world;
    bool is_command;
    struct admin *admin; /* whose present request it is, or NULL */
    struct volume_state *volume;
    uint32_t leaver; /* the node that begins to leave */
};

#define BROKEN(commit, ...) run_broken((commit)->world->system.run, __VA_ARGS__)

bool oracle_names(const struct record_volume *record, uint32_t node)
{
    for (uint32_t i = 0; i < record->replica_count; i++)
        if (record->replicas[i] == node)
            return true;
    return false;
}

static bool is_live(const struct volume_state *volume)
{
    return volume->exists && !volume->record.deleted;
}

/* The index of the live volume with that name, other than `but`; volume_count: there is none. */
static uint32_t owner_of(const struct world *world, const char *name,
                         const struct volume_state *but)
{
    uint32_t i = 0;
    while (i < world->volume_count && (&world->volumes[i] == but || !is_live(&world->volumes[i]) ||
                                       strcmp(world->volumes[i].record.name, name) != 0))
        i++;
    return i;
}

void oracle_note_name(const struct world *world, struct admin *admin)
{
    uint32_t owner = owner_of(world, admin->name, NULL), at = 0;
    admin->was_free |= owner == world->volume_count;
    while (at < admin->owner_count && admin->owners[at] != owner)
        at++;
    if (owner < world->volume_count && at == admin->owner_count &&
        at < sizeof admin->owners / sizeof *admin->owners)
        admin->owners[admin->owner_count++] = owner;
}

uint32_t oracle_staying(const struct world *world, const struct volume_state *volume)
{
    uint32_t count = 0;
    for (uint32_t n = 1; n <= world->last_number; n++)
        count +=
            world->nodes[n].exists && !world->nodes[n].leaving && placement_allows(&volume->on, n);
    return count;
}

/* --- volumes --- */

static void check_subject(const struct commit *commit, const struct volume_state *volume)
{
    const struct admin *admin = commit->admin;
    if (!admin || admin->kind == COMMAND_CREATE)
        return;
    uint32_t owner = owner_of(commit->world, admin->name, volume);
    if (strcmp(volume->record.name, admin->name) != 0 || owner < commit->world->volume_count)
        BROKEN(commit, "commands", "a command for %s reaches the volume that is called %s now",
               admin->name, volume->record.name);
}

static void check_removal(const struct commit *commit, const struct volume_state *volume,
                          const struct record_volume *next, const struct copy *copy)
{
    const struct world *world = commit->world;
    bool keeps_current = !volume->view.number;
    for (uint32_t i = 0; i < volume->view.count; i++)
        keeps_current |= oracle_names(next, volume->view.members[i]);
    if (!keeps_current)
        BROKEN(commit, "repair", "%s loses its last current replica, on node %u", next->name,
               copy->node);
    const struct machine *machine = world->nodes[copy->node].machine;
    bool runs = machine && machine->number == copy->node && machine->plane;
    bool advances = runs && copy->advanced_ns &&
                    world_now(world) - copy->advanced_ns < 2 * SECOND &&
                    copy->done_ns >= 4 * SECOND && copy->done_ns < volume->copy_ns;
    if (advances && next->replica_count == volume->record.replica_count)
        BROKEN(commit, "repair", "the copy of %s on node %u is given up, although it advances",
               next->name, copy->node);
}

static void follow_copies(const struct commit *commit, struct volume_state *volume,
                          const struct record_volume *next)
{
    struct copy copies[GROUP_MAX] = {0};
    for (uint32_t i = 0; i < next->replica_count; i++)
        copies[i] = (struct copy){.node = next->replicas[i],
                                  .done_ns = volume->exists ? 0 : volume->copy_ns};
    for (uint32_t old = 0; old < volume->record.replica_count; old++) {
        for (uint32_t i = 0; i < next->replica_count; i++)
            if (copies[i].node == volume->copies[old].node)
                copies[i] = volume->copies[old];
        if (!oracle_names(next, volume->copies[old].node) && volume->exists &&
            !view_is_away(&volume->view))
            check_removal(commit, volume, next, &volume->copies[old]);
    }
    memcpy(volume->copies, copies, sizeof copies);
}

static void count_replicas(const struct commit *commit, const struct volume_state *volume,
                           const struct record_volume *next)
{
    struct world *world = commit->world;
    for (uint32_t i = 0; is_live(volume) && i < volume->record.replica_count; i++)
        world->nodes[volume->record.replicas[i]].replicas--;
    for (uint32_t i = 0; !next->deleted && i < next->replica_count; i++) {
        struct node_state *node = &world->nodes[next->replicas[i]];
        if (++node->replicas > world->replicas_max)
            BROKEN(commit, "placement", "node %u gets %u replicas", next->replicas[i],
                   node->replicas);
        if (!oracle_names(&volume->record, next->replicas[i]) && (node->leaving || !node->exists))
            BROKEN(commit, "placement", "node %u leaves, and gets a replica of %s",
                   next->replicas[i], next->name);
    }
}

static void write_volume(struct commit *commit, struct volume_state *volume, struct bytes value)
{
    struct world *world = commit->world;
    struct record_volume next;
    struct contract_fault fault;
    struct arena arena;
    const uint32_t min_replicas = volume->contract.least;
    arena_init(&arena);
    INVARIANT(record_decode_volume(value, &arena, &next) == OK);
    INVARIANT(contract_parse(next.contract, &volume->contract, &fault) == OK);
    /* The commands name no min-replicas, so only more replicas raise it. */
    if (volume->exists && min_replicas == 1 && volume->contract.least > 1 &&
        volume->record.replica_count == 1)
        BROKEN(commit, "placement", "%s has one replica, and its changes wait for more", next.name);
    if (next.charter.len)
        owners_check(world, &volume->record, &next);
    arena_free(&arena);
    next.contract = next.charter = (struct bytes){NULL, 0};
    check_subject(commit, volume);
    bool takes_name = !is_live(volume) || strcmp(volume->record.name, next.name) != 0;
    if (!next.deleted && takes_name && owner_of(world, next.name, volume) < world->volume_count)
        BROKEN(commit, "commands", "two volumes are called %s", next.name);
    count_replicas(commit, volume, &next);
    follow_copies(commit, volume, &next);
    if (next.deleted && !volume->record.deleted) {
        volume->deleted_ns = (uint64_t)next.deleted / (CELL_DELETED_S / 60);
        volume->expendable = volume->in_the_way = false;
    }
    volume->record = next;
    volume->exists = true;
    commit->volume = volume;
}

static void purge_volume(const struct commit *commit, struct volume_state *volume)
{
    if (!volume->record.deleted ||
        (!commit->is_command && !(volume->expendable && volume->in_the_way) &&
         world_now(commit->world) - volume->deleted_ns < DAY_NS))
        BROKEN(commit, "purge", "%s is purged before its time", volume->record.name);
    volume->exists = false;
}

static void write_pins(struct volume_state *volume, struct bytes value)
{
    char text[GROUP_MAX * 6 + 1] = "";
    INVARIANT(value.len < sizeof text);
    volume->on.count = 0;
    if (value.data)
        memcpy(text, value.data, value.len);
    for (char *at = text; *at; at += *at == ',')
        volume->on.nodes[volume->on.count++] = (uint32_t)strtoul(at, &at, 10);
}

static void write_of_volume(struct commit *commit, const struct registry_write *write,
                            struct volume_state *volume)
{
    commit->world->volume_changes += volume->contract.data == DATA_CHUNKS;
    if (key_begins(write->key, "volume/") && write->value.data)
        write_volume(commit, volume, write->value);
    else if (key_begins(write->key, "volume/"))
        purge_volume(commit, volume);
    else if (key_begins(write->key, "view/") && write->value.data)
        INVARIANT(record_decode_view(write->value, &volume->view) == OK);
    else if (key_begins(write->key, "on/"))
        write_pins(volume, write->value);
    else if (key_begins(write->key, "label/volume/"))
        volume->expendable = write->value.data != NULL;
    else if (key_begins(write->key, "label/on/"))
        volume->by_labels = write->value.data != NULL;
    else if (key_begins(write->key, "chosen/"))
        volume->chosen =
            write->value.data ? (int32_t)strtoul((const char *)write->value.data, NULL, 10) : -1;
}

/* --- nodes --- */

static void write_node(struct commit *commit, uint32_t number, struct bytes value)
{
    struct node_state *node = &commit->world->nodes[number];
    struct record_node record = {.leaving = false};
    INVARIANT(number < NUMBERS_MAX && (!value.data || record_decode_node(value, &record) == OK));
    if (!value.data && !node->leaving)
        BROKEN(commit, "departure", "node %u is removed, although it is not leaving", number);
    if (record.leaving && !node->leaving)
        commit->leaver = number;
    if (value.data)
        memcpy(node->name, record.name, sizeof node->name);
    node->exists = value.data != NULL;
    node->leaving = record.leaving;
}

static bool seems_alive(const struct world *world, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct bytes value;
    uint64_t revision;
    return sim_registry_peek(world->registry, record_key_number(key, "alive", node), &value,
                             &revision);
}

static void check_successors(const struct commit *commit, const struct volume_state *volume)
{
    const struct world *world = commit->world;
    uint32_t wanted = volume->contract.replicas;
    if (volume->on.count && volume->on.count < wanted)
        wanted = volume->on.count;
    for (uint32_t i = 0; is_live(volume) && i < volume->record.replica_count; i++)
        if (world->nodes[volume->record.replicas[i]].leaving &&
            oracle_staying(world, volume) < wanted)
            BROKEN(commit, "departure", "node %u is leaving, and %s has too few other nodes",
                   volume->record.replicas[i], volume->record.name);
}

/* --- a change --- */

static void read_caller(struct commit *commit, struct bytes value)
{
    char *at = (char *)value.data;
    commit->is_command = true;
    if (!key_begins(at, "admin "))
        return;
    struct admin *admin = &commit->world->admins[strtoul(at + strlen("admin "), &at, 10)];
    uint32_t serial = (uint32_t)strtoul(at, NULL, 10);
    if (serial == admin->refused_serial)
        BROKEN(commit, "commands", "request %u of administrator %u takes effect after its refusal",
               serial, admin->index);
    if (serial != admin->serial)
        return;
    commit->admin = admin;
    admin->commits++;
}

void oracle_commits(void *ctx, const struct registry_write *writes, size_t count)
{
    struct commit commit = {.world = ctx};
    struct world *world = ctx;
    uint8_t uuid[16];
    joins_judge(world, writes, count);
    for (size_t i = 0; i < count; i++)
        if (strcmp(writes[i].key, COMMAND_KEY) == 0)
            read_caller(&commit, writes[i].value);
    const bool is_advised = commit.admin && commit.admin->follows_advice;
    const struct holdings before = is_advised ? advice_holdings(world) : (struct holdings){0};
    for (size_t i = 0; i < count; i++) {
        const char *last = strrchr(writes[i].key, '/');
        if (key_begins(writes[i].key, "node/"))
            write_node(&commit, (uint32_t)strtoul(last + 1, NULL, 10), writes[i].value);
        else if (strcmp(writes[i].key, "stopping") == 0)
            stops_check(world, writes[i].value);
        else if (last && record_uuid(last + 1, uuid))
            write_of_volume(&commit, &writes[i], volume_state(world, uuid));
    }
    storage_commits(world, writes, count);
    const struct admin *admin = commit.admin;
    if (is_advised)
        advice_judge_commit(admin, before);
    if (admin && commit.volume && admin->kind == COMMAND_RESTORE)
        check_successors(&commit, commit.volume);
    /* A dead node may leave without successors. */
    if (commit.leaver && seems_alive(world, commit.leaver) &&
        machine_runs(world->nodes[commit.leaver].machine))
        for (uint32_t i = 0; i < world->volume_count; i++)
            if (placement_allows(&world->volumes[i].on, commit.leaver))
                check_successors(&commit, &world->volumes[i]);
    for (uint32_t i = 0; commit.volume && i < world->admin_count; i++)
        if (world->admins[i].at)
            oracle_note_name(world, &world->admins[i]);
}
