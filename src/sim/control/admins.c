/* SPDX-License-Identifier: MIT
 *
 * admins.c: administrators who give random commands at random nodes, on few names. Each request
 * takes the path of a node's dispatcher: a barrier, the lookup of the name, and the command.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/cell/admit.h"
#include "core/cell/departure.h"
#include "core/cell/purge.h"
#include "sim/control/control.h"

#define POLL_NS (300 * CELL_MS)

static const char *const kind_words[COMMAND_KINDS] = {"create",  "set",   "rename",  "delete",
                                                      "restore", "purge", "release", "relocate",
                                                      "choose",  "leave", "stay"};

struct request {
    struct cell_command command; /* first */
    struct admin *admin;
    enum err (*make)(struct edit *edit); /* of the command itself, with delete_as_expendable */
};

static struct run *run_of(const struct admin *admin)
{
    return admin->world->system.run;
}

static uint32_t below(struct admin *admin, uint32_t n)
{
    return chance_below(&admin->chance, n);
}

static void begin_request(struct env_timer *timer);

static void after(struct admin *admin, uint64_t ns, void (*fire)(struct env_timer *timer))
{
    admin->timer.fire = fire;
    admin->world->env->ops->timer_start(admin->world->env, &admin->timer, ns);
}

static void rest(struct admin *admin)
{
    admin->at = NULL;
    if (admin->index < admin->world->admin_count && !run_of(admin)->healed)
        after(admin,
              chance_exponential(&admin->chance,
                                 world_option(admin->world, "admin-ms", 500) * CELL_MS),
              begin_request);
}

/* --- the outcome --- */

/* As a node does while an administrator waits for a departure. */
static void await_departure(struct env_timer *timer)
{
    struct admin *admin = OWNER(timer, struct admin, timer);
    if (!admin->world->nodes[admin->awaited].leaving || below(admin, 20) == 0) {
        rest(admin);
        return;
    }
    if (machine_runs(admin->at))
        departure_hasten(admin->at->plane, admin->awaited);
    after(admin, POLL_NS, await_departure);
}

static void check_outcome(struct admin *admin, const struct cell_command *command, enum err err)
{
    bool may_be_idle = command->edit.dry_run || command->edit.repeatable;
    uint32_t most = command->edit.dry_run ? 0 : command->edit.repeatable ? UINT32_MAX : 1;
    /* After an unknown outcome, finding its writes is enough, whoever has made them. */
    if (admin->commits > most ||
        (err == OK && !admin->commits && !may_be_idle && !command->edit.in_doubt))
        run_broken(run_of(admin), "commands", "request %u of administrator %u took effect %u times",
                   admin->serial, admin->index, admin->commits);
    if (err == OK || err == ERR_TIMEOUT || (command->edit.repeatable && command->edit.in_doubt))
        return;
    admin->refused_serial = admin->serial;
    if (admin->commits)
        run_broken(run_of(admin), "commands",
                   "request %u of administrator %u was refused, but took effect", admin->serial,
                   admin->index);
}

static void done(struct edit *edit, enum err err)
{
    struct request *request = (struct request *)edit;
    struct admin *admin = request->admin;
    run_say(run_of(admin), edit->caller, "%s %s", err_name(err), request->command.why.text);
    check_outcome(admin, &request->command, err);
    if (admin->follows_advice)
        advice_judge_outcome(admin, &request->command, err);
    if (err == OK && admin->kind == COMMAND_LEAVE && !edit->dry_run) {
        admin->awaited = request->command.node;
        after(admin, POLL_NS, await_departure);
    } else {
        rest(admin);
    }
    free(request);
}

/* --- the arguments --- */

static uint32_t any_node(struct admin *admin)
{
    const struct catalog *catalog = &admin->at->plane->catalog;
    return catalog->nodes[below(admin, catalog->node_count)].record.number;
}

static void draw_contract(struct admin *admin, const struct cell_volume *volume)
{
    bool votes = volume ? contract_traits(&volume->contract)->quorum : below(admin, 4) == 0;
    bool chunks = volume ? volume->contract.preset == PRESET_LARGE : below(admin, 4) == 0;
    bool by_rack = below(admin, 4) == 0;
    const unsigned fewest = (unsigned)world_option(admin->world, "fewest-replicas", 2);
    unsigned replace_s = 8 + below(admin, 8);
    char witness[RECORD_NAME_MAX];
    if (volume && below(admin, 4))
        (void)snprintf(witness, sizeof witness, "%.60s", volume->contract.witness);
    else
        (void)snprintf(witness, sizeof witness, "%s", admin->world->nodes[any_node(admin)].name);
    if (votes)
        (void)snprintf(admin->contract, sizeof admin->contract,
                       "preset = mirror\nwitness = %s\nreplace = never", witness);
    else
        (void)snprintf(admin->contract, sizeof admin->contract,
                       "preset = %s\nreplicas = %u\nreplace = %us\n%s", chunks ? "large" : "strong",
                       fewest + below(admin, 3), replace_s, by_rack ? "domain = rack\n" : "");
}

static void draw_pins(struct admin *admin, struct cell_command *command)
{
    uint32_t kind = below(admin, 8);
    if (kind == 0)
        command->selector = below(admin, 2) ? "side=0" : "rack";
    for (uint32_t i = kind == 1 ? 2 + below(admin, 3) : 0; i > 0; i--) {
        uint32_t node = any_node(admin);
        if (!command->on.count || !placement_allows(&command->on, node))
            command->on.nodes[command->on.count++] = node;
    }
    command->replaces_on = kind <= 2;
}

static void draw_volume(struct admin *admin, struct cell_command *command)
{
    struct world *world = admin->world;
    world->volumes =
        grow(world->volumes, world->volume_count, &world->volume_room, sizeof *world->volumes);
    uint64_t copy_ms = 1 + below(admin, (uint32_t)world_option(world, "copy-ms", 2000));
    world->volumes[world->volume_count] =
        (struct volume_state){.chosen = -1, .copy_ns = copy_ms * CELL_MS};
    memcpy(command->identity.uuid, &world->volume_count, sizeof world->volume_count);
    command->identity.created = plane_wall(admin->at->plane);
    world->volume_count++;
    memcpy(command->name, admin->name, sizeof command->name);
}

static void draw_arguments(struct admin *admin, struct cell_command *command,
                           const struct cell_volume *volume)
{
    if (volume)
        command->identity = volume->record.identity;
    else if (admin->kind == COMMAND_CREATE)
        draw_volume(admin, command);
    if (admin->kind == COMMAND_CREATE || admin->kind == COMMAND_SET) {
        draw_contract(admin, volume);
        draw_pins(admin, command);
        command->contract = admin->contract;
    }
    if (admin->kind == COMMAND_RENAME || (admin->kind == COMMAND_RESTORE && below(admin, 2)))
        (void)snprintf(command->name, sizeof command->name, "v%u",
                       below(admin, admin->world->names));
    uint32_t replica =
        volume ? volume->record.replicas[below(admin, volume->record.replica_count)] : 0;
    command->node = admin->kind == COMMAND_CHOOSE ? replica : any_node(admin);
    command->move = (struct replica_move){.from = replica,
                                          .to = any_node(admin),
                                          .primary = below(admin, 2) == 0,
                                          .cancelled = below(admin, 4) == 0};
    command->edit.dry_run = below(admin, 16) == 0;
}

/* --- a request --- */

static struct request *request_new(struct admin *admin, bool names_volume)
{
    struct request *request = command_new(sizeof *request, admin->at->plane, admin->kind, done);
    char caller[40];
    request->admin = admin;
    request->command.accepts_loss = admin->serial % 4 != 0;
    (void)snprintf(caller, sizeof caller, "admin %u %u", admin->index, admin->serial);
    edit_as_command(&request->command.edit, caller, names_volume ? admin->name : NULL);
    return request;
}

static enum err delete_as_expendable(struct edit *edit)
{
    const struct request *request = (struct request *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    const enum err err = request->make(edit);
    record_key_uuid(key, "label/volume", request->command.identity.uuid);
    if (err == OK)
        edit_put_text(edit, key, PURGE_LABEL "\n");
    return err;
}

/* The answer of a lookup must have been true at some time since the request began. */
static void check_lookup(struct admin *admin, const struct cell_volume *volume)
{
    const struct volume_state *found =
        volume && !volume->record.deleted ? volume_state(admin->world, volume->record.identity.uuid)
                                          : NULL;
    bool was_true = !found && admin->was_free;
    for (uint32_t i = 0; i < admin->owner_count; i++)
        was_true |= found == &admin->world->volumes[admin->owners[i]];
    if (!was_true)
        run_broken(run_of(admin), "commands", "node %u looks the name %s up in a stale catalog",
                   admin->at->number, admin->name);
}

static void look_up(struct barrier *barrier, enum err err)
{
    struct admin *admin = OWNER(barrier, struct admin, barrier);
    const struct catalog *catalog = &barrier->plane->catalog;
    bool names_volume = admin->kind != COMMAND_CREATE && admin->kind < COMMAND_LEAVE;
    const struct cell_volume *volume = catalog_volume_named(catalog, admin->name);
    if (err == OK)
        check_lookup(admin, volume);
    if (err == ERR_CONFLICT || !catalog->node_count ||
        (names_volume && (!volume || !volume->revision))) {
        rest(admin);
        return;
    }
    struct request *request = request_new(admin, names_volume);
    draw_arguments(admin, &request->command, names_volume ? volume : NULL);
    if (admin->kind == COMMAND_DELETE && world_option(admin->world, "expendable", 0) &&
        below(admin, 2)) {
        request->make = request->command.edit.make;
        request->command.edit.make = delete_as_expendable;
    }
    run_say(run_of(admin), request->command.edit.caller, "%s %s or node %u, at n%u",
            kind_words[admin->kind], admin->name, request->command.node, admin->at->number);
    if (request->command.contract)
        run_say(run_of(admin), request->command.edit.caller, "%s, pins: %u %s", admin->contract,
                request->command.on.count,
                request->command.selector ? request->command.selector : "");
    edit_begin(&request->command.edit);
}

static void prepare_named(struct admin *admin, enum command_kind kind, const char *name)
{
    admin->serial++;
    admin->kind = kind;
    admin->commits = admin->owner_count = 0;
    admin->was_free = false;
    (void)snprintf(admin->name, sizeof admin->name, "%s", name);
    oracle_note_name(admin->world, admin);
}

static void prepare(struct admin *admin, enum command_kind kind, uint32_t number)
{
    char name[16];
    (void)snprintf(name, sizeof name, "v%u", number);
    prepare_named(admin, kind, name);
}

struct cell_command *admin_command(struct admin *admin, enum command_kind kind,
                                   const struct cell_volume *volume, const char *word)
{
    prepare_named(admin, kind, word);
    struct cell_command *command = &request_new(admin, volume != NULL)->command;
    if (volume)
        command->identity = volume->record.identity;
    return command;
}

static void begin_request(struct env_timer *timer)
{
    static const uint8_t kinds[] = {
        COMMAND_CREATE, COMMAND_CREATE,   COMMAND_CREATE, COMMAND_SET,         COMMAND_SET,
        COMMAND_RENAME, COMMAND_RENAME,   COMMAND_DELETE, COMMAND_RESTORE,     COMMAND_PURGE,
        COMMAND_CHOOSE, COMMAND_RELOCATE, COMMAND_LEAVE,  COMMAND_CANCEL_LEAVE};
    struct admin *admin = OWNER(timer, struct admin, timer);
    admin->at = run_of(admin)->healed ? NULL : machine_any(admin->world, &admin->chance);
    if (!admin->at || admin->follows_advice) {
        if (!admin->at || !advice_follow(admin))
            rest(admin);
        return;
    }
    enum command_kind kind = (enum command_kind)kinds[below(admin, sizeof kinds)];
    if (world_option(admin->world, "fewest-replicas", 2) == 1 && below(admin, 2))
        kind = COMMAND_SET;
    if (world_option(admin->world, "departures", 0) && below(admin, 2))
        kind = COMMAND_LEAVE;
    prepare(admin, kind, below(admin, admin->world->names));
    admin->barrier = (struct barrier){
        .plane = admin->at->plane, .name = admin->name, .timeout_ns = 3 * SECOND, .done = look_up};
    barrier_begin(&admin->barrier);
}

/* --- all of them --- */

static bool is_idle(void *ctx)
{
    return !((struct admin *)ctx)->at;
}

static bool has_nodes(void *ctx)
{
    const struct plane *plane = ctx;
    const struct contract contract = contract_of(PRESET_STRONG);
    return plane->catalog.known && !admit_should_wait(plane, &contract, true);
}

void admins_fill(struct world *world, uint32_t count)
{
    struct admin *admin = &world->admins[ADMINS_MAX - 1];
    struct run *run = world->system.run;
    *admin = (struct admin){
        .world = world, .index = ADMINS_MAX - 1, .chance = run_stream(run, ADMINS_MAX)};
    sim_run_until(run->sim, has_nodes, world->machines[0].plane, 2 * ADMIT_WAIT_NS);
    for (uint32_t i = 0; i < count && !run->result->broken; i++) {
        admin->at = &world->machines[0];
        prepare(admin, COMMAND_CREATE, i);
        struct request *request = request_new(admin, false);
        draw_volume(admin, &request->command);
        request->command.contract = "preset = strong\ndomain = rack\nreplace = 10s\n";
        edit_begin(&request->command.edit);
        if (!sim_run_until(run->sim, is_idle, admin, 20 * SECOND) || admin->commits != 1)
            run_broken(run, "start", "the volume %s cannot be created", admin->name);
    }
}

void admins_begin(struct world *world)
{
    INVARIANT(world->admin_count < ADMINS_MAX);
    for (uint32_t i = 0; i < world->admin_count; i++) {
        world->admins[i] =
            (struct admin){.world = world, .index = i, .chance = run_stream(world->system.run, i)};
        world->admins[i].follows_advice = i == world_option(world, "admins", 0);
        rest(&world->admins[i]);
    }
}

void admins_lose(struct world *world, const struct machine *machine)
{
    for (uint32_t i = 0; i < world->admin_count; i++)
        if (world->admins[i].at == machine) {
            world->env->ops->timer_stop(world->env, &world->admins[i].timer);
            rest(&world->admins[i]);
        }
}

bool admins_idle(const struct world *world)
{
    for (uint32_t i = 0; i < world->admin_count; i++)
        if (world->admins[i].at)
            return false;
    return true;
}
