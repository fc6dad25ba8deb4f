/* SPDX-License-Identifier: MIT
 *
 * joins.c: machines that join through core/cell/enrolment.h, at any node and beside all commands.
 * They share invitations and names, and some come with a wrong role or an invalid invitation.
 *
 * Promise
 *   enrolment   Only a valid invitation admits, and only one machine unless it is reusable. Names
 *               are unique, and numbers are never used again. A machine is admitted once, is told
 *               the truth, and is not refused without a reason.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/cell/enrolment.h"
#include "sim/control/control.h"

#define VALID_NS (INT64_C(3) * 86400 * 1000000000) /* more than the clocks jump */

#define BROKEN(world, ...) run_broken((world)->system.run, "enrolment", __VA_ARGS__)

struct invitation_state {
    enum node_role role;
    bool reusable, expired, revoked;
    uint32_t uses;
};

/* Its bytes are the value of given/HASH. */
struct receipt {
    uint32_t machine, serial, invitation, number;
};

struct request {
    struct enrolment enrolment; /* first */
    struct machine *machine;
    struct receipt receipt;
};

static uint32_t below(const struct world *world, uint32_t n)
{
    return run_below(world->system.run, n);
}

static struct invitation_state *invitation_of(const struct machine *machine)
{
    return &machine->world->invitations[machine->applicant.invitation];
}

static struct receipt receipt_in(struct bytes value)
{
    struct receipt receipt;
    INVARIANT(value.len == sizeof receipt);
    memcpy(&receipt, value.data, sizeof receipt);
    return receipt;
}

/* --- the oracle --- */

static bool may_join(const struct machine *machine)
{
    const struct invitation_state *invitation = invitation_of(machine);
    return !invitation->expired && !invitation->revoked &&
           invitation->role == machine->applicant.role &&
           (invitation->reusable || !invitation->uses);
}

static void judge_receipt(struct world *world, struct receipt receipt)
{
    struct machine *machine = &world->machines[receipt.machine];
    if (receipt.serial != machine->applicant.serial || machine->applicant.admitted)
        BROKEN(world, "applicant %u is admitted twice, or after its refusal", receipt.serial);
    else if (!may_join(machine))
        BROKEN(world, "invitation %u admits applicant %u wrongly", receipt.invitation,
               receipt.serial);
    world->invitations[receipt.invitation].uses++;
    machine->applicant.admitted = true;
    if (!receipt.number)
        return;
    if (receipt.number <= world->last_number)
        BROKEN(world, "the number %u is given out again", receipt.number);
    INVARIANT(receipt.number < NUMBERS_MAX);
    machine->number = world->last_number = receipt.number;
    world->nodes[receipt.number].machine = machine;
}

static void judge_name(const struct world *world, struct bytes value)
{
    struct record_node node;
    INVARIANT(record_decode_node(value, &node) == OK);
    for (uint32_t n = 1; n <= world->last_number; n++)
        if (n != node.number && world->nodes[n].exists &&
            strcmp(world->nodes[n].name, node.name) == 0)
            BROKEN(world, "nodes %u and %u are both called %s", n, node.number, node.name);
}

void joins_judge(struct world *world, const struct registry_write *writes, size_t count)
{
    for (const struct registry_write *write = writes; write < writes + count; write++)
        if (key_begins(write->key, "given/"))
            judge_receipt(world, receipt_in(write->value));
        else if (key_begins(write->key, "node/") && write->value.data)
            judge_name(world, write->value);
}

static void judge_answer(const struct request *request, enum err err)
{
    const struct machine *machine = request->machine;
    const struct application *applicant = &machine->applicant;
    bool right;
    if (err == ERR_EXIST)
        right = !applicant->admitted && !applicant->any_name;
    else if (err != OK)
        right = !applicant->admitted && !may_join(machine);
    else if (applicant->role == ROLE_GUEST)
        right = !applicant->admitted && may_join(machine);
    else
        right = applicant->admitted &&
                request->receipt.number == (applicant->role == ROLE_NODE ? machine->number : 0);
    if (!right)
        BROKEN(machine->world, "applicant %u gets a wrong answer: %s %s", applicant->serial,
               err_name(err), request->enrolment.why.text);
}

/* --- at the node that is asked --- */

static bool is_revoked(const struct enrolment *e)
{
    return invitation_of(((const struct request *)e)->machine)->revoked;
}

static bool owns(struct enrolment *e, struct bytes receipt)
{
    struct request *request = (struct request *)e;
    request->receipt = receipt_in(receipt);
    return request->receipt.serial == request->machine->applicant.serial;
}

/* A new node has its rack and an incarnation from the start. */
static enum err issue(struct enrolment *e, const char *receipt_key)
{
    struct request *request = (struct request *)e;
    const struct machine *machine = request->machine;
    char key[REGISTRY_KEY_MAX + 1], labels[32];
    request->receipt =
        (struct receipt){(uint32_t)(machine - machine->world->machines), machine->applicant.serial,
                         machine->applicant.invitation, e->number};
    edit_put(&e->edit, receipt_key,
             (struct bytes){(const uint8_t *)&request->receipt, sizeof request->receipt});
    if (e->number) {
        edit_put_text(&e->edit, record_key_number(key, "label/node", e->number),
                      machine_labels(machine, labels));
        edit_put_text(&e->edit, record_key_number(key, "incarnation", e->number), "1");
    }
    return OK;
}

static void done(struct enrolment *e, enum err err)
{
    struct request *request = (struct request *)e;
    struct machine *machine = request->machine;
    struct world *world = machine->world;
    if (err == OK && e->verdict == ENROLMENT_UNPREPARED) {
        e->prepared = true;
        edit_begin(&e->edit);
        return;
    }
    run_say(world->system.run, "join", "applicant %u: %s %s", machine->applicant.serial,
            err_name(err), e->why.text);
    machine->applicant.at = NULL;
    if (err == OK || e->why.text[0]) {
        judge_answer(request, err);
        if (below(world, 4)) /* otherwise the answer is lost */
            machine->applicant.serial = 0;
    }
    if (!machine->applicant.serial && world->nodes[machine->number].exists) {
        machine->lost = false;
        if (!world->rack_down[machine->rack])
            machine_start(machine);
    }
    free(request);
}

/* --- at the new machine --- */

static void ask(struct machine *machine)
{
    static const struct enrolment_ops ops = {is_revoked, owns, issue, done};
    struct application *applicant = &machine->applicant;
    applicant->at = machine_any(machine->world, machine->world->system.run->chance);
    if (!applicant->at)
        return;
    struct request *request = enrolment_new(sizeof *request, applicant->at->plane, &ops);
    struct enrolment *e = &request->enrolment;
    request->machine = machine;
    (void)snprintf(e->hash, sizeof e->hash, "%u", applicant->invitation);
    (void)snprintf(e->applicant, sizeof e->applicant, "%u-%u", applicant->invitation,
                   applicant->serial);
    e->role = applicant->role;
    e->wanted = applicant->name;
    e->address = MACHINE_ADDRESS;
    e->any_name = applicant->any_name;
    edit_begin(&e->edit);
}

static void invite(struct world *world)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    uint32_t kind = below(world, 16);
    const struct invitation_state state = {.role = kind == 0   ? ROLE_GUEST
                                                   : kind == 1 ? ROLE_CLIENT
                                                               : ROLE_NODE,
                                           .expired = kind == 2,
                                           .revoked = kind == 3,
                                           .reusable = below(world, 3) == 0};
    const struct record_invite record = {.role = state.role,
                                         .expires = (int64_t)world->env->ops->wall_ns(world->env) +
                                                    (state.expired ? -VALID_NS : VALID_NS),
                                         .uid = -1,
                                         .reusable = state.reusable};
    world->invitations =
        grow(world->invitations, world->invitation_count, &world->invitation_room, sizeof state);
    world->invitations[world->invitation_count] = state;
    arena_init(&arena);
    sim_registry_set(world->registry, record_key_number(key, "invite", world->invitation_count++),
                     record_encode_invite(&record, &arena));
    arena_free(&arena);
}

/* Machines that apply in the same second want the same name, or that of the last node. */
static void apply(struct machine *machine)
{
    struct world *world = machine->world;
    struct application *applicant = &machine->applicant;
    if (!world->invitation_count || below(world, 3))
        invite(world);
    *applicant = (struct application){.serial = ++world->applicants,
                                      .invitation = world->invitation_count - 1,
                                      .any_name = below(world, 2) == 0};
    applicant->role = below(world, 16) ? invitation_of(machine)->role : ROLE_ADMINISTRATOR;
    (void)snprintf(applicant->name, sizeof applicant->name, "n%u",
                   world->last_number + (below(world, 3) > 0));
    machine->lost = true; /* until it has the answer */
    keys_free(&machine->saved);
}

void joins_tick(struct world *world)
{
    bool arrive = below(world, 4) == 0 && world->last_number + world->machine_count < NUMBERS_MAX;
    for (uint32_t i = 0; i < world->machine_count; i++) {
        struct machine *machine = &world->machines[i];
        if (!world->nodes[machine->number].exists && !machine->applicant.serial) {
            machine_stop(machine, true);
            if (arrive && !world->rack_down[machine->rack])
                apply(machine);
        }
        if (machine->applicant.serial && !machine->applicant.at)
            ask(machine);
    }
}

void joins_lose(struct world *world, const struct machine *machine)
{
    for (uint32_t i = 0; i < world->machine_count; i++)
        if (world->machines[i].applicant.at == machine)
            world->machines[i].applicant.at = NULL;
}

bool joins_idle(const struct world *world)
{
    bool has_numbers = world->last_number + world->machine_count < NUMBERS_MAX;
    for (const struct machine *m = world->machines; m < world->machines + world->machine_count; m++)
        if (m->applicant.serial || (has_numbers && !world->nodes[m->number].exists))
            return false;
    return true;
}
