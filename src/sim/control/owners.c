/* SPDX-License-Identifier: MIT
 *
 * owners.c: with the option `amendments`, the cell has a Byzantine volume. Its owner replaces
 * replicas from two terminals at once, and some amendments are forged.
 *
 * Promise
 *   amendment   Each change of the volume's replicas exchanges one, is signed by the owner, and
 *               was planned while the others ran. Exactly its members may run a replica.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/cell/amendment.h"
#include "sim/control/control.h"
#include "sim/signer.h"

#define NAME      "byzantine"
#define MEMBERS   4u
#define OWNER_KEY 0u /* the nodes have the keys of their numbers */
#define STREAM    389u
#define TERMINALS 2u

#define BROKEN(world, ...) run_broken((world)->system.run, "amendment", __VA_ARGS__)

struct owners {
    struct world *world;
    struct chance chance;
    struct env_timer timer;
    uint8_t first[CHARTER_BYTES];
    uint32_t epoch; /* in the registry */
    struct signed_amendment {
        uint8_t bytes[CHARTER_AMENDED_BYTES];
        size_t len; /* 0: none waits */
    } terminals[TERMINALS];
};

static struct signer *signer_of(uint32_t number)
{
    return sim_signer_new(1, number);
}

static void key_of(uint32_t number, uint8_t key[SIGN_KEY])
{
    struct signer *signer = signer_of(number);
    memcpy(key, signer->key, SIGN_KEY);
    free(signer);
}

static void done(struct edit *edit, enum err err)
{
    plane_log(edit->plane, PLANE_INFO, "the owner's command: %s", err_name(err));
    free(edit);
}

/* --- the oracle --- */

void owners_check(struct world *world, const struct record_volume *before,
                  const struct record_volume *next)
{
    struct store_error why = {"it is admitted"};
    uint32_t added = 0;
    for (uint32_t n = 1; n <= world->last_number; n++) {
        struct signer *signer = signer_of(n);
        bool was = false, is = false;
        for (uint32_t i = 0; i < MEMBERS; i++) {
            was |= before->replicas[i] == n;
            is |= next->replicas[i] == n;
        }
        added += is && !was;
        if ((charter_admits(next, n, signer, &why) == OK) != is)
            BROKEN(world, "node %u is %s member, but: %s", n, is ? "a" : "no", why.text);
        free(signer);
    }
    if (before->replica_count &&
        (added != 1 || trusted_epoch(next->charter) != ++world->owners->epoch))
        BROKEN(world, "amendment %u brings %u new members", trusted_epoch(next->charter), added);
}

/* --- the owner --- */

static bool make_plan(struct owners *owners, struct plane *plane, const struct cell_volume *volume,
                      struct amendment_plan *plan)
{
    const uint8_t *uuid = volume->record.identity.uuid;
    struct placement_on on = {.count = MEMBERS};
    struct survey survey;
    memcpy(on.nodes, volume->record.replicas, MEMBERS * sizeof *on.nodes);
    for (uint32_t i = chance_below(&owners->chance, 4) ? 1 : 2; i > 0; i--) {
        uint32_t at = chance_below(&owners->chance, MEMBERS);
        on.nodes[at] = 1 + chance_below(&owners->chance, owners->world->last_number);
    }
    if (amendment_applies(volume, &plan->why) != OK ||
        amendment_plan(plan, &plane->catalog, volume, &on) != OK)
        return false;
    survey_init(&survey, plane, volume);
    for (struct copy_row *row = survey.rows; row < survey.rows + survey.count; row++) {
        if (store_is_open(machine_with(plane, row->node), uuid))
            survey_note(row, &(struct rm_status){.part = "backup", .whole = true});
    }
    const struct machine *successor = machine_with(plane, plan->comes);
    return amendment_check_members(plan, &survey) == OK && machine_runs(successor) &&
           amendment_check_successor(plan, &plane->catalog, store_is_open(successor, uuid)) == OK;
}

static void sign(struct owners *owners, struct plane *plane, const struct cell_volume *volume,
                 struct signed_amendment *out)
{
    struct amendment_plan plan = {0};
    struct charter next;
    if (!make_plan(owners, plane, volume, &plan))
        return;
    INVARIANT(charter_decode(volume->record.charter, &next) == OK);
    struct charter_member *member = &next.members[charter_find(&next, plan.goes)];
    member->node = plan.comes;
    key_of(plan.comes, member->key);
    next.epoch++;
    for (uint32_t i = 0; i < MEMBERS; i++)
        if (!machine_runs(machine_with(plane, next.members[i].node)))
            BROKEN(owners->world, "node %u may be replaced while node %u is down", plan.goes,
                   next.members[i].node);
    struct signer *signer = signer_of(chance_below(&owners->chance, 6) ? OWNER_KEY : plan.comes);
    out->len = charter_amend(signer, volume->record.charter, &next, out->bytes).len;
    free(signer);
}

static void hand_in(struct plane *plane, const struct cell_volume *volume,
                    struct signed_amendment *waiting)
{
    struct amendment *amendment = edit_new(sizeof *amendment, plane, amendment_make, done);
    struct signer *signer = signer_of(plane->catalog.self);
    memcpy(amendment->bytes, waiting->bytes, waiting->len);
    amendment->len = waiting->len;
    waiting->len = 0;
    edit_as_command(&amendment->edit, "owner", NAME);
    enum err err = amendment_verify(amendment, volume, signer);
    free(signer);
    if (err == OK)
        edit_begin(&amendment->edit);
    else
        done(&amendment->edit, err);
}

static void act(struct env_timer *timer)
{
    struct owners *owners = OWNER(timer, struct owners, timer);
    struct world *world = owners->world;
    struct signed_amendment *terminal =
        &owners->terminals[chance_below(&owners->chance, TERMINALS)];
    const struct machine *at = machine_any(world, &owners->chance);
    const struct cell_volume *volume = at ? catalog_volume_named(&at->plane->catalog, NAME) : NULL;
    if (world->system.run->healed)
        return;
    if (volume && terminal->len)
        hand_in(at->plane, volume, terminal);
    else if (volume)
        sign(owners, at->plane, volume, terminal);
    world->env->ops->timer_start(world->env, timer,
                                 chance_exponential(&owners->chance, SECOND / 2));
}

static void create(struct owners *owners, struct plane *plane)
{
    struct world *world = owners->world;
    struct cell_command *command = command_new(sizeof *command, plane, COMMAND_CREATE, done);
    struct charter charter = {.count = 0};
    memcpy(command->name, NAME, sizeof NAME);
    command->contract = "preset = bft";
    command->identity.created = plane_wall(plane);
    if (charter_plan(command, MEMBERS, &charter) != OK) {
        run_broken(world->system.run, "start", "%s", command->why.text);
        free(command);
        return;
    }
    key_of(OWNER_KEY, charter.administrator);
    for (uint32_t i = 0; i < MEMBERS; i++)
        key_of(charter.members[i].node, charter.members[i].key);
    command->charter = charter_encode(&charter, owners->first);
    struct signer *signer = signer_of(OWNER_KEY);
    charter_uuid(signer, command->charter, command->identity.uuid);
    free(signer);
    world->volumes =
        grow(world->volumes, world->volume_count, &world->volume_room, sizeof *world->volumes);
    world->chartered = world->volume_count++;
    world->volumes[world->chartered] =
        (struct volume_state){.chosen = -1, .record.identity = command->identity};
    edit_as_command(&command->edit, "owner", NULL);
    edit_begin(&command->edit);
}

void owners_begin(struct world *world)
{
    if (!world_option(world, "amendments", 0))
        return;
    struct owners *owners = world->owners = zalloc(sizeof *owners);
    owners->world = world;
    owners->chance = run_stream(world->system.run, STREAM);
    owners->timer.fire = act;
    create(owners, world->machines[0].plane);
    world->env->ops->timer_start(world->env, &owners->timer, SECOND);
}
