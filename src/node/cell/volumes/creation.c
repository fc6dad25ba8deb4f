/* SPDX-License-Identifier: MIT
 *
 * creation.c: the request "volume-create". It waits for nodes that are starting, runs
 * COMMAND_CREATE, and waits for the replicas.
 */
#include <sys/random.h>

#include "core/cell/admit.h"
#include "core/cell/advice.h"
#include "core/cell/amendment.h"
#include "io/json.h"
#include "io/tls/signer.h"
#include "node/cell/report.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/order.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"

#define REPLICAS_NS (30000 * CELL_MS)
#define STEP_NS     (100 * CELL_MS)

struct creation {
    struct order order; /* first */
    struct contract contract;
    uint8_t charter[CHARTER_BYTES];
    struct env_timer timer;
    uint64_t until_ns;
    uint32_t told; /* members of the view, in the last line of progress */
    struct survey_call call;
};

static struct cell *cell_of(const struct creation *creation)
{
    return creation->order.ask->cell;
}

static bool is_late(const struct creation *creation)
{
    return cell_now(cell_of(creation)) >= creation->until_ns || cell_of(creation)->stopping;
}

static void again(struct creation *creation, void (*fire)(struct env_timer *timer))
{
    struct env *env = cell_of(creation)->env;
    creation->timer.fire = fire;
    env->ops->timer_start(env, &creation->timer, STEP_NS);
}

/* --- waiting for the replicas --- */

static void created(struct creation *creation)
{
    struct cell_command *command = &creation->order.command;
    const struct cell_volume *volume = volume_of(cell_of(creation), command->identity.uuid);
    char uuid[33];
    record_uuid_print(command->identity.uuid, uuid);
    json_t *answer = json_pack("{s:b, s:s, s:o, s:I}", "ok", 1, "uuid", uuid, "view",
                               volume ? report_view(&volume->view) : json_null(), "missing",
                               (json_int_t)command->missing);
    const char *lone = advice_lone_registry(cell_of(creation)->catalog);
    if (lone && cell_of(creation)->file.registry != CELL_REGISTRY_EXTERNAL)
        json_object_set_new(answer, "registry_only_on", json_string(lone));
    trusted_add(answer, &command->record);
    order_finish(&creation->order, answer);
}

static void watch(struct env_timer *timer);

/* A running node whose replica takes no changes yet, or NULL. */
static const struct cell_node *unready_node(const struct survey *survey)
{
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (!row->writes && node_alive(survey->plane->cell, row->node))
            return cell_node(survey->plane->cell, row->node);
    return NULL;
}

static void surveyed(struct survey *survey)
{
    struct creation *creation = OWNER(survey, struct creation, call.survey);
    struct cell_command *command = &creation->order.command;
    const struct cell_node *unready = unready_node(survey);
    if (!unready)
        created(creation);
    else if (!is_late(creation))
        again(creation, watch);
    else
        order_fail(&creation->order,
                   err_say(&command->why, ERR_TIMEOUT,
                           "The volume was created, but its replica on %s is not ready; see: "
                           "pactfs volume show %s",
                           unready->record.name, command->name));
}

static void watch(struct env_timer *timer)
{
    struct creation *creation = OWNER(timer, struct creation, timer);
    struct cell_command *command = &creation->order.command;
    struct cell *cell = cell_of(creation);
    const struct cell_volume *volume = volume_of(cell, command->identity.uuid);
    uint32_t members = volume ? volume->view.count : 0, of = command->record.replica_count;
    if (volume && members >= of && contract_is_lazy(&creation->contract) && !cell->stopping) {
        /* These replicas enter the view before they have a copy. One that is partitioned in
         * between cannot serve its site. */
        creation->call = (struct survey_call){.cell = cell, .done = surveyed};
        survey_begin(&creation->call, volume);
    } else if (members >= of || (is_late(creation) && members > 0)) {
        created(creation);
    } else if (is_late(creation)) {
        order_fail(&creation->order, err_say(&command->why, ERR_NO_VIEW,
                                             "The volume was created, but no node serves it yet; "
                                             "see: pactfs volume show %s",
                                             command->name));
    } else {
        if (members != creation->told)
            ask_progress(creation->order.ask,
                         json_pack("{s:{s:s, s:i, s:i}}", "progress", "text",
                                   "a replica has joined", "members", (int)members, "of", (int)of));
        creation->told = members;
        again(creation, watch);
    }
}

static void committed(struct edit *edit, enum err err)
{
    struct creation *creation = (struct creation *)edit;
    if (err != OK) {
        order_fail(&creation->order, err);
        return;
    }
    creation->until_ns = cell_now(edit->cell) + REPLICAS_NS;
    watch(&creation->timer);
}

/* --- the charter of a Byzantine volume --- */

static void chartered(void *ctx, const struct charter *charter, const char *trouble)
{
    struct creation *creation = ctx;
    struct cell_command *command = &creation->order.command;
    if (!charter) {
        order_fail(&creation->order, err_say(&command->why, ERR_UNREACHABLE, "%s", trouble));
        return;
    }
    command->charter = charter_encode(charter, creation->charter);
    charter_uuid(trusted_signer(cell_of(creation)), command->charter, command->identity.uuid);
    edit_begin(&command->edit);
}

static enum err check_charter(struct creation *creation, struct charter *charter)
{
    struct cell_command *command = &creation->order.command;
    const char *owner = json_get_string(creation->order.ask->json, "owner");
    enum err err = charter_plan(command, creation->contract.replicas, charter);
    if (err != OK)
        return err;
    if (!owner || !signer_key_read(owner, charter->administrator))
        return err_say(&command->why, ERR_USAGE,
                       "The request has no 'owner', the public key of the volume's owner.");
    if (!trusted_signer(cell_of(creation)))
        return err_say(&command->why, ERR_CERTIFICATE,
                       "This node has no key to sign with; see its log.");
    return OK;
}

/* The charter fixes the replicas, so they are chosen first and then pinned. */
static void begin_charter(struct creation *creation)
{
    struct trusted_wish wish = {.cell = cell_of(creation), .done = chartered, .ctx = creation};
    enum err err = check_charter(creation, &wish.charter);
    if (err != OK) {
        order_fail(&creation->order, err);
        return;
    }
    trusted_gather(&wish);
}

/* --- the request --- */

static void await_nodes(struct env_timer *timer)
{
    struct creation *creation = OWNER(timer, struct creation, timer);
    struct cell_command *command = &creation->order.command;
    bool names_nodes = command->on.count || command->selector;
    if (!is_late(creation) &&
        admit_should_wait(command->edit.plane, &creation->contract, names_nodes))
        again(creation, await_nodes);
    else if (contract_traits(&creation->contract)->byzantine)
        begin_charter(creation);
    else
        edit_begin(&command->edit);
}

static enum err draw_identity(struct cell_command *command)
{
    struct store_identity *identity = &command->identity;
    identity->created = plane_wall(command->edit.plane);
    if (getrandom(identity->uuid, sizeof identity->uuid, 0) != sizeof identity->uuid ||
        getrandom(&identity->salt, sizeof identity->salt, 0) != sizeof identity->salt)
        return err_say(&command->why, ERR_IO, "The kernel gives no random numbers.");
    return OK;
}

static enum err read_id(struct order *order, const char *name, uint32_t *id)
{
    const json_int_t number = json_get_integer(order->ask->json, name);
    *id = (uint32_t)number;
    return number >= 0 && number < UINT32_MAX
               ? OK
               : err_say(&order->command.why, ERR_USAGE, "The request's '%s' is out of range.",
                         name);
}

void request_volume_create(struct ask *ask)
{
    const char *name = ask_text(ask, "name", RECORD_NAME_MAX - 1);
    if (!name)
        return;
    if (!record_name_sound(name)) {
        ask_fail(ask, ERR_USAGE,
                 "'%s' is not a valid volume name: use letters, digits, '-', '_' and '.', not "
                 "beginning with '-' or '.'.",
                 name);
        return;
    }
    struct creation *creation = order_new(sizeof *creation, ask, COMMAND_CREATE, NULL, committed);
    struct order *order = &creation->order;
    memcpy(order->command.name, name, strlen(name) + 1);
    enum err err = order_read(order, json_object_get(ask->json, "replicas"), &creation->contract);
    if (err == OK)
        err = read_id(order, "root_uid", &order->command.root_uid);
    if (err == OK)
        err = read_id(order, "root_gid", &order->command.root_gid);
    if (err == OK)
        err = draw_identity(&order->command);
    if (err != OK) {
        order_fail(order, err);
        return;
    }
    creation->until_ns = cell_now(ask->cell) + ADMIT_WAIT_NS;
    await_nodes(&creation->timer);
}
