/* SPDX-License-Identifier: MIT
 *
 * volume_requests.c: making, changing, deleting and moving volumes.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "core/contract/pages.h"
#include "core/contract/returning.h"
#include "core/contract/traits.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "io/tls/signer.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/labels/labels.h"
#include "node/cell/machines/clock.h"
#include "node/cell/maintenance.h"
#include "node/cell/registry/edit.h"
#include "node/cell/report.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/admit.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/cold.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/places.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"

#define CREATE_MS    30000u /* to wait for all replicas */
#define CREATE_STEP  (100 * CELL_MS)
#define BEGINS_NS    INT64_C(10000000000) /* within this a machine that has joined runs */
#define HAND_OVER_MS 15000u

/* What an administrator asks of a volume: an edit of its record that knows who asked. */
struct order {
    struct edit edit;
    struct ask *ask;
    uint8_t uuid[16];
    char name[RECORD_NAME_MAX];
    char *text; /* of the contract */
    enum err why;
    struct contract_fault fault;
    /* volume-create, once it is written */
    struct env_timer timer;
    uint64_t until_ns;
    uint32_t told;
    struct survey survey;
    struct record_volume record;
    struct contract contract;
    struct placement_on on; /* volume-set: as well */
    const char *selector;   /* that `on` stands for, or NULL */
    bool elsewhere;         /* volume-set: `on` is new */
    uint8_t charter[CHARTER_BYTES];
};

/* `volume`: that it is about; NULL: a new one. */
static struct order *order_new(struct ask *ask, const struct cell_volume *volume,
                               enum err (*make)(struct edit *edit),
                               void (*done)(struct edit *edit, enum err err))
{
    struct order *order = edit_new_awaited(sizeof *order, ask->cell, make, done);
    order->ask = ask;
    if (volume)
        memcpy(order->uuid, volume->record.identity.uuid, sizeof order->uuid);
    return order;
}

static void order_free(struct order *order)
{
    free(order->text);
    free(order);
}

static void order_failed(struct order *order, enum err err)
{
    if (order->fault.text[0])
        ask_fail(order->ask, err, "%s", order->fault.text);
    else
        ask_fail_registry(order->ask, err);
    order_free(order);
}

__attribute__((format(printf, 3, 4))) static enum err refuse(struct order *order, enum err err,
                                                             const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(order->fault.text, sizeof order->fault.text, format, arguments);
    va_end(arguments);
    return err;
}

static void key_of(char key[REGISTRY_KEY_MAX + 1], const char *kind, const struct order *order)
{
    record_key_uuid(key, kind, order->uuid);
}

/* The record as it is known here, to be changed; its name and revision are expected. */
static enum err expect(struct edit *edit, struct order *order, struct record_volume *record,
                       char key[REGISTRY_KEY_MAX + 1])
{
    struct cell_volume *volume = volume_of(edit->cell, order->uuid);
    if (!volume || !volume->revision)
        return refuse(order, ERR_NO_VOLUME, "The volume is gone.");
    *record = volume->record;
    key_of(key, "volume", order);
    edit_expect(edit, key, volume->revision);
    return OK;
}

/* Where the copies shall be is kept beside the record, which older nodes would write without it. */
static void put_on(struct edit *edit, const struct order *order)
{
    place_put(edit, order->uuid, &order->on, order->selector);
}

/* The name is this volume's: in the change that says so in its record. */
static void put_name(struct edit *edit, const struct order *order, const char *name)
{
    char key[REGISTRY_KEY_MAX + 1], uuid[33];
    INVARIANT(edit->condition_count > 0); /* V1: the record's revision */
    record_uuid_print(order->uuid, uuid);
    record_key_text(key, "name", name);
    edit_expect(edit, key, 0);
    edit_put_text(edit, key, uuid);
}

/* --- create --- */

/* The label selector that a request has in place of node numbers, or NULL. */
static const char *selector_in(const json_t *list)
{
    return json_array_size(list) == 1 ? json_string_value(json_array_get(list, 0)) : NULL;
}

/* Nodes that were asked for by number: all known, none twice. False: the question was failed. */
static bool named_nodes(struct ask *ask, const json_t *list, struct placement_on *on)
{
    size_t i;
    json_t *entry;
    on->count = 0;
    if (selector_in(list))
        return true;
    json_array_foreach((json_t *)(uintptr_t)list, i, entry)
    {
        struct cell_node *node = cell_node(ask->cell, (uint32_t)json_integer_value(entry));
        bool twice = node && on->count && placement_allows(on, node->record.number);
        if (!node || twice || on->count == GROUP_MAX) {
            ask_fail(ask, ERR_USAGE,
                     "The replicas have to be on up to %u different nodes of the cell, by number.",
                     GROUP_MAX);
            return false;
        }
        on->nodes[on->count++] = node->record.number;
    }
    return true;
}

static bool choose(struct order *order)
{
    struct ask *ask = order->ask;
    const json_t *named = json_object_get(ask->json, "replicas");
    const struct applicant applicant = {
        .name = order->name, .uuid = order->uuid, .contract = &order->contract, .on = &order->on};
    struct placement_on replicas;
    struct store_error why;
    if (!named_nodes(ask, named, &order->on))
        return false;
    order->selector = selector_in(named);
    const struct place_wish wish = {order->selector, &order->contract, NULL};
    enum err err = wish.selector ? place_choose(ask->cell, &wish, &order->on, &why) : OK;
    if (err == OK)
        err = admit_volume(ask->cell, &applicant, &replicas, &why);
    if (err != OK) {
        ask_fail(ask, err, "%s", why.text);
        return false;
    }
    order->record.replica_count = replicas.count;
    memcpy(order->record.replicas, replicas.nodes, sizeof *replicas.nodes * replicas.count);
    return true;
}

/* A machine that has just joined counts as soon as the registry says that it runs, and which
 * version. So do the others when this node has just started, as after a power failure. */
static bool some_begin(const struct cell *cell, const struct contract *contract)
{
    bool started = cell_now(cell) - cell->started_ns < (uint64_t)BEGINS_NS;
    for (uint32_t i = 0; i < cell->node_count; i++) {
        const struct record_node *node = &cell->nodes[i].record;
        bool ready = node_alive(cell, node->number) && places_speaks(contract, node);
        if (!node->leaving && !ready && (started || cell_wall(cell) - node->joined < BEGINS_NS))
            return true;
    }
    return false;
}

/* Are there nodes for all replicas now? */
static bool all_ready(struct cell *cell, const struct contract *contract)
{
    struct placement_node nodes[CELL_NODES_MAX];
    struct placement p = {.nodes = nodes, .room = ADMIT_ROOM_LEAST, .wanted = contract->replicas};
    p.node_count = nodes_for_placement(cell, contract, nodes);
    placement_begin(&p);
    return p.count == contract->replicas &&
           places_sound(cell, contract, &(struct placement_on){0}, NULL) != ERR_NOTSUP;
}

/* --- where replicas may lie --- */

static void chartered(void *ctx, const struct charter *charter, const char *trouble)
{
    struct order *order = ctx;
    struct record_volume *record = &order->record;
    if (!charter) {
        refuse(order, ERR_UNREACHABLE, "%s", trouble);
        order_failed(order, ERR_UNREACHABLE);
        return;
    }
    record->charter = charter_encode(charter, order->charter);
    charter_uuid(trusted_signer(order->ask->cell), record->charter, order->uuid);
    memcpy(record->identity.uuid, order->uuid, sizeof order->uuid);
    edit_begin(&order->edit);
}

/* Who the replicas are is fixed from the beginning, and so all of them have to be there. */
static void begin_charter(struct order *order)
{
    struct cell *cell = order->ask->cell;
    const struct record_volume *record = &order->record;
    const char *owner = json_get_string(order->ask->json, "owner");
    struct trusted_wish wish = {.cell = cell, .done = chartered, .ctx = order};
    enum err err = OK;
    if (!owner || !signer_key_read(owner, wish.charter.administrator))
        err = refuse(order, ERR_USAGE,
                     "The request has no 'owner', the public key of the volume's owner.");
    else if (record->replica_count < order->contract.replicas)
        err = refuse(order, ERR_NO_VIEW,
                     "With Byzantine fault tolerance, all %u replicas must exist from the "
                     "beginning, and %u %s. Add nodes: pactfs invite",
                     order->contract.replicas, record->replica_count,
                     record->replica_count == 1 ? "node runs and has free space"
                                                : "nodes run and have free space");
    else if (!trusted_signer(cell))
        err = refuse(order, ERR_CERTIFICATE, "This node has no key to sign with; see its log.");
    if (err != OK) {
        order_failed(order, err);
        return;
    }
    wish.charter.salt = record->identity.salt;
    wish.charter.created = record->identity.created;
    order->selector = NULL; /* labels choose the first replicas, and move none */
    order->on.count = 0;
    for (uint32_t node = 1; node <= RECORD_NODE_LAST; node++)
        for (uint32_t i = 0; i < record->replica_count; i++)
            if (record->replicas[i] == node) {
                wish.charter.members[wish.charter.count++].node = node;
                order->on.nodes[order->on.count++] = node;
            }
    trusted_gather(&wish);
}

static void gather(struct env_timer *timer)
{
    struct order *order = OWNER(timer, struct order, timer);
    struct cell *cell = order->ask->cell;
    bool names_nodes = json_array_size(json_object_get(order->ask->json, "replicas")) > 0;
    if (cell_now(cell) < order->until_ns && !cell->stopping && some_begin(cell, &order->contract) &&
        (names_nodes || !all_ready(cell, &order->contract))) {
        order->timer.fire = gather;
        cell->env->ops->timer_start(cell->env, &order->timer, CREATE_STEP);
    } else if (!choose(order)) {
        order_free(order);
    } else if (contract_traits(&order->contract)->byzantine) {
        begin_charter(order);
    } else {
        edit_begin(&order->edit);
    }
}

static enum err create_make(struct edit *edit)
{
    struct order *order = (struct order *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    struct store_error why;
    enum err err = admit_name(edit->cell, order->name, order->uuid, &why);
    if (err != OK)
        return refuse(order, err, "%s", why.text);
    key_of(key, "volume", order);
    edit_expect(edit, key, 0);
    edit_put(edit, key, record_encode_volume(&order->record, &edit->arena));
    put_name(edit, order, order->name);
    if (order->on.count)
        put_on(edit, order);
    return OK;
}

static void created(struct order *order, const struct cell_volume *volume)
{
    char uuid[33];
    record_uuid_print(order->uuid, uuid);
    uint32_t missing = copies_missing(order->ask->cell, &order->on, order->contract.replicas);
    json_t *answer = json_pack("{s:b, s:s, s:o, s:I}", "ok", 1, "uuid", uuid, "view",
                               volume ? report_view(&volume->view) : json_null(), "missing",
                               (json_int_t)missing);
    trusted_add(answer, &order->record);
    ask_finish(order->ask, answer);
    order_free(order);
}

static void watch_creation(struct env_timer *timer);

static void watch_again(struct order *order)
{
    struct env *env = order->ask->cell->env;
    order->timer.fire = watch_creation;
    env->ops->timer_start(env, &order->timer, CREATE_STEP);
}

static bool is_late(const struct order *order)
{
    return cell_now(order->ask->cell) >= order->until_ns || order->ask->cell->stopping;
}

/* A running node whose replica takes no changes yet, or NULL. */
static const struct cell_node *unready_node(const struct survey *survey)
{
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (!row->writes && node_alive(survey->cell, row->node))
            return cell_node(survey->cell, row->node);
    return NULL;
}

static void creation_surveyed(struct survey *survey)
{
    struct order *order = OWNER(survey, struct order, survey);
    const struct cell_node *unready = unready_node(survey);
    if (!unready) {
        created(order, volume_of(survey->cell, order->uuid));
    } else if (is_late(order)) {
        ask_fail(order->ask, ERR_TIMEOUT,
                 "The volume was created, but its replica on %s is not ready; see: pactfs volume "
                 "show %s",
                 unready->record.name, order->name);
        order_free(order);
    } else {
        watch_again(order);
    }
}

/* Until all replicas are in the view, or for so long. */
static void watch_creation(struct env_timer *timer)
{
    struct order *order = OWNER(timer, struct order, timer);
    struct cell *cell = order->ask->cell;
    const struct cell_volume *volume = volume_of(cell, order->uuid);
    uint32_t members = volume ? volume->view.count : 0, of = order->record.replica_count;
    bool late = is_late(order);
    if (volume && members >= of && contract_is_lazy(&order->contract) && !cell->stopping) {
        /* These replicas enter the view before they have a copy. One that is partitioned in
         * between cannot serve its site. */
        order->survey = (struct survey){.cell = cell, .done = creation_surveyed};
        survey_begin(&order->survey, volume);
    } else if (members >= of || (late && members > 0)) {
        created(order, volume);
    } else if (late) {
        ask_fail(order->ask, ERR_NO_VIEW,
                 "The volume was created, but no node serves it yet; see: pactfs volume show %s",
                 order->name);
        order_free(order);
    } else {
        if (members != order->told)
            ask_progress(order->ask,
                         json_pack("{s:{s:s, s:i, s:i}}", "progress", "text",
                                   "a replica has joined", "members", (int)members, "of", (int)of));
        order->told = members;
        watch_again(order);
    }
}

static void create_done(struct edit *edit, enum err err)
{
    struct order *order = (struct order *)edit;
    if (err != OK) {
        order_failed(order, err);
        return;
    }
    order->until_ns = cell_now(edit->cell) + CREATE_MS * CELL_MS;
    watch_creation(&order->timer);
}

/* The contract's text of a request, legal; a copy in order->text. */
static bool take_contract(struct order *order, struct contract *contract)
{
    const char *text = json_get_string(order->ask->json, "contract");
    if (!text) {
        refuse(order, ERR_USAGE, "The request has no 'contract'.");
        return false;
    }
    struct bytes bytes = bytes_from(text);
    if (contract_parse(bytes, contract, &order->fault) != OK)
        return false;
    if (!contract_traits(contract)->replicated) {
        refuse(order, ERR_CONTRACT,
               "preset local is for a single machine (pactfs up); in a cell, use another one, such "
               "as preset strong.");
        return false;
    }
    char printed[CONTRACT_PRINT_MAX]; /* which nodes of release 0.2 can read: see PAGES_LINE */
    contract_print_portable(contract, printed, sizeof printed);
    order->text = allocated(strdup(contract->page_cache ? printed : text));
    return true;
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
    struct order *order = order_new(ask, NULL, create_make, create_done);
    if (!take_contract(order, &order->contract)) {
        order_failed(order, ERR_CONTRACT);
        return;
    }
    struct record_volume *record = &order->record;
    snprintf(order->name, sizeof order->name, "%s", name);
    memcpy(record->name, order->name, sizeof record->name);
    record->created = record->identity.created = cell_wall(ask->cell);
    record->made_by = ask->cell->file.node;
    record->contract = bytes_from(order->text);
    if (getrandom(order->uuid, sizeof order->uuid, 0) != sizeof order->uuid ||
        getrandom(&record->identity.salt, sizeof record->identity.salt, 0) < 0) {
        refuse(order, ERR_IO, "The kernel gives no random numbers.");
        order_failed(order, ERR_IO);
        return;
    }
    memcpy(record->identity.uuid, order->uuid, sizeof order->uuid);
    order->until_ns = cell_now(ask->cell) + (uint64_t)BEGINS_NS;
    gather(&order->timer);
}

/* --- set --- */

/* By the request's selector; or by the volume's own, to take in a new witness. */
static enum err select_places(struct order *order, const struct cell_volume *volume,
                              const struct contract *contract, bool new_witness,
                              struct store_error *why)
{
    struct cell *cell = order->ask->cell;
    const json_t *on = json_object_get(order->ask->json, "on");
    const char *own = place_selector(cell, volume);
    order->selector = json_is_array(on) ? selector_in(on) : new_witness && own[0] ? own : NULL;
    order->elsewhere = json_is_array(on) || order->selector;
    const struct place_wish wish = {order->selector, contract, volume};
    return wish.selector ? place_choose(cell, &wish, &order->on, why) : OK;
}

/* A change that leaves the placement as it is passes, also while racks are missing. */
static enum err check_domains(const struct order *order, const struct cell_volume *volume,
                              const struct contract *contract, struct store_error *why)
{
    const struct cell *cell = order->ask->cell;
    const struct placement_on *on = order->elsewhere ? &order->on : &volume->on;
    if (!order->elsewhere && contract->by_rack == volume->contract.by_rack &&
        contract->replicas <= volume->contract.replicas)
        return OK;
    if (contract->data == DATA_CHUNKS && on->count && on->count < contract->replicas)
        return err_say(why, ERR_NO_VIEW,
                       "With data = chunks, each of the %u replicas of a chunk needs a node, and "
                       "the volume would have %u. Name more nodes, or lower replicas.",
                       contract->replicas, on->count);
    return places_have_racks(cell, contract, on, why);
}

static enum err set_make(struct edit *edit)
{
    struct order *order = (struct order *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    struct record_volume record;
    struct contract contract;
    struct contract_fault fault;
    const char *was = json_get_string(order->ask->json, "was");
    enum err err = expect(edit, order, &record, key);
    if (err != OK)
        return err;
    const struct cell_volume *volume = volume_of(edit->cell, order->uuid);
    if (was && strcmp(was, volume->text) != 0)
        return refuse(
            order, ERR_CONFLICT,
            "Another command has changed the contract meanwhile; check it, and try again.");
    record.contract = bytes_from(order->text);
    err = contract_parse(record.contract, &contract, &fault);
    if (err == OK && volume->sound)
        err = contract_change_legal(&volume->contract, &contract, &fault);
    if (err != OK)
        return refuse(order, err, "%s", fault.text);
    record.returns_to_log =
        volume->sound && volume->contract.data == DATA_CHUNKS && contract.data == DATA_LOG;
    if (record.returns_to_log) {
        char *text = arena_alloc(&edit->arena, CONTRACT_PRINT_MAX);
        record.contract = bytes_from(contract_print_returning(&contract, text));
        contract.data = DATA_CHUNKS;
    }
    struct store_error why;
    err = places_read(edit->cell, &contract, &record, &why);
    bool new_witness = volume->sound && strcasecmp(volume->contract.witness, contract.witness) != 0;
    if (err == OK && new_witness)
        err = places_witness_may_move(edit->cell, volume, &contract, &why);
    if (err == OK)
        err = select_places(order, volume, &contract, new_witness, &why);
    if (err == OK && (order->elsewhere || new_witness))
        err =
            places_sound(edit->cell, &contract, order->elsewhere ? &order->on : &volume->on, &why);
    if (err == OK)
        err = check_domains(order, volume, &contract, &why);
    if (err == OK && (order->elsewhere || !cold_equal(&volume->contract.cold, &contract.cold) ||
                      contract.by_rack != volume->contract.by_rack))
        err =
            cold_possible(edit->cell, &contract, order->elsewhere ? &order->on : &volume->on, &why);
    if (err != OK)
        return refuse(order, err, "%s", why.text);
    if (order->elsewhere && contract_traits(&contract)->byzantine)
        return refuse(order, ERR_CONTRACT,
                      "The volume's first record names its replicas, and only its owner can amend "
                      "it. That needs a newer version of the pactfs command.");
    if (order->elsewhere && order->on.count && order->on.count < contract.least)
        return refuse(
            order, ERR_NO_VIEW,
            "The contract needs %u replicas to write, and %u %s named: changes would wait.",
            contract.least, order->on.count, order->on.count == 1 ? "node is" : "nodes are");
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    if (order->elsewhere)
        put_on(edit, order);
    return OK;
}

static void set_done(struct edit *edit, enum err err)
{
    struct order *order = (struct order *)edit;
    const struct cell_volume *volume = volume_of(edit->cell, order->uuid);
    const struct placement_on *on = order->elsewhere || !volume ? &order->on : &volume->on;
    if (err != OK) {
        order_failed(order, err);
        return;
    }
    uint32_t missing = copies_missing(edit->cell, on, order->contract.replicas);
    ask_finish(order->ask, json_pack("{s:b, s:I, s:b}", "ok", 1, "missing", (json_int_t)missing,
                                     "named", on->count > 0));
    order_free(order);
}

static void set_contract(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    const json_t *on = json_object_get(ask->json, "on");
    struct placement_on named;
    if (!named_nodes(ask, on, &named))
        return;
    struct order *order = order_new(ask, volume, set_make, set_done);
    order->on = named;
    order->edit.dry_run = ask->dry_run;
    if (take_contract(order, &order->contract))
        edit_begin(&order->edit);
    else
        order_failed(order, ERR_CONTRACT);
}

void request_volume_set(struct ask *ask)
{
    cell_return_check(ask, set_contract);
}

/* --- delete, restore --- */

static enum err delete_make(struct edit *edit)
{
    struct order *order = (struct order *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    struct record_volume record;
    enum err err = expect(edit, order, &record, key);
    if (err != OK)
        return err;
    if (record.deleted)
        return refuse(order, ERR_NO_VOLUME, "The volume '%s' is deleted already.", record.name);
    record.deleted = cell_clock_latest(edit->cell);
    order->record.deleted = record.deleted;
    if (order->ask->dry_run)
        return OK;
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    edit_delete(edit, record_key_text(key, "name", record.name));
    return OK;
}

static void deleted(struct edit *edit, enum err err)
{
    struct order *order = (struct order *)edit;
    if (err != OK) {
        order_failed(order, err);
        return;
    }
    ask_finish(order->ask,
               json_pack("{s:b, s:I}", "ok", 1, "until",
                         (json_int_t)(order->record.deleted / 1000000000) + CELL_DELETED_S));
    order_free(order);
}

void request_volume_delete(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct order *order = order_new(ask, volume, delete_make, deleted);
    edit_begin(&order->edit);
}

static bool is_taken(const struct cell *cell, const char *name)
{
    const struct cell_volume *volume = volume_named(cell, name);
    return volume && !volume->record.deleted;
}

static void choose_free_name(const struct cell *cell, char name[RECORD_NAME_MAX])
{
    size_t stem = strnlen(name, RECORD_NAME_MAX - sizeof "-restored-4294967295");
    snprintf(name + stem, RECORD_NAME_MAX - stem, "-restored");
    for (unsigned n = 2; is_taken(cell, name); n++)
        snprintf(name + stem, RECORD_NAME_MAX - stem, "-restored-%u", n);
}

static enum err restore_make(struct edit *edit)
{
    struct order *order = (struct order *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    struct record_volume record;
    enum err err = expect(edit, order, &record, key);
    if (err != OK)
        return err;
    if (!record.deleted)
        return refuse(order, ERR_EXIST, "The volume '%s' is not deleted.", record.name);
    record.deleted = 0;
    if (order->name[0])
        memcpy(record.name, order->name, sizeof record.name);
    else if (is_taken(edit->cell, record.name))
        choose_free_name(edit->cell, record.name);
    memcpy(order->record.name, record.name, sizeof record.name);
    if (is_taken(edit->cell, record.name))
        return refuse(order, ERR_EXIST,
                      "There is another volume '%s' now; give this one another name.", record.name);
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    put_name(edit, order, record.name);
    return OK;
}

static void restored(struct edit *edit, enum err err)
{
    struct order *order = (struct order *)edit;
    if (err != OK) {
        order_failed(order, err);
        return;
    }
    ask_finish(order->ask, json_pack("{s:b, s:s}", "ok", 1, "name", order->record.name));
    order_free(order);
}

void request_volume_restore(struct ask *ask)
{
    const char *name = json_get_string(ask->json, "name");
    struct cell_volume *volume = ask_deleted_volume(ask);
    if (!volume)
        return;
    if (name && !record_name_sound(name)) {
        ask_fail(ask, ERR_USAGE, "'%.80s' is not a valid volume name.", name);
        return;
    }
    struct order *order = order_new(ask, volume, restore_make, restored);
    if (name)
        snprintf(order->name, sizeof order->name, "%s", name);
    edit_begin(&order->edit);
}

/* --- move --- */

static void refuse_blocked(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    json_t *blocked = blockers_json(ask->cell, volume);
    if (!blocked) {
        ask_fail(ask, ERR_TIMEOUT,
                 "Requests did not end in time, so the primary stays. Try again.");
        return;
    }
    json_t *answer = refusal_new(ERR_BUSY, "The primary of '%s' cannot move now because of %s. %s",
                                 volume->record.name, json_get_string(blocked, "text"),
                                 json_get_string(blocked, "remedy"));
    json_object_set_new(answer, "blocked", blocked);
    ask_finish(ask, answer);
}

static void handed_over(void *ctx, enum err err)
{
    struct ask *ask = ctx;
    struct cell_volume *volume;
    if (err == ERR_NOTSUP)
        ask_fail(ask, ERR_MOVED, "The primary changed meanwhile; try again.");
    else if (err == ERR_HELD)
        refuse_blocked(ask);
    else if (err == ERR_INVAL)
        ask_fail(ask, err, "That node's replica is not in the view now; wait for its repair.");
    else if (err != OK)
        ask_fail(ask, err, "The primary role was not handed over: %s.", err_text(err));
    else if ((volume = ask_volume(ask)))
        ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "primary",
                                  json_object_get(ask->json, "to")
                                      ? json_incref(json_object_get(ask->json, "to"))
                                      : json_null()));
}

void request_hand_over(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    struct cell_node *to = volume ? ask_node(ask, "to") : NULL;
    if (!to)
        return;
    struct replica_manager *manager = host_manager(volume);
    if (!manager) {
        ask_fail(ask, ERR_MOVED, "This node has no running replica of '%s'.", volume->record.name);
        return;
    }
    struct places_view view;
    places_look(ask->cell, volume, &view);
    if (places_is_witness(&view, to->record.number)) {
        ask_fail(ask, ERR_INVAL,
                 "Node %u (%s) is a witness of '%s': it votes, and has no data, so it cannot be "
                 "the primary.",
                 to->record.number, to->record.name, volume->record.name);
        return;
    }
    host_hand_over(volume->host, to->record.number, SUCCESSOR_HAS_VERSIONS, handed_over, ask);
}

void request_volume_move(struct ask *ask)
{
    char uuid[33];
    struct cell_volume *volume = ask_volume(ask);
    struct cell_node *to = volume ? ask_node(ask, "to") : NULL;
    if (!to)
        return;
    struct store_error why;
    if (volume->sound &&
        contract_offers(&volume->contract, FEATURE_MOVE, volume->record.name, &why) != OK) {
        if (contract_is_lazy(&volume->contract))
            ask_fail(ask, ERR_NOTSUP,
                     "%s. To move a lost replica to another node: pactfs volume set %s --on NODES",
                     why.text, volume->record.name);
        else
            ask_fail(ask, ERR_NOTSUP, "%s", why.text);
        return;
    }
    if (!volume->view.number || !view_has(&volume->view, to->record.number)) {
        ask_fail(ask, ERR_INVAL,
                 "Node %u (%s) has no replica of '%s' in its view, so it cannot be its primary. "
                 "See: pactfs volume show %s",
                 to->record.number, to->record.name, volume->record.name, volume->record.name);
        return;
    }
    if (volume->view.primary == to->record.number) {
        ask_finish(ask, json_pack("{s:b, s:I}", "ok", 1, "primary", (json_int_t)to->record.number));
        return;
    }
    record_uuid_print(volume->record.identity.uuid, uuid);
    json_object_set_new(ask->json, "volume", json_string(uuid));
    json_object_set_new(ask->json, "to", json_integer((json_int_t)to->record.number));
    if (volume->view.primary == ask->cell->file.node) {
        request_hand_over(ask);
        return;
    }
    uint32_t primary = volume->view.primary;
    json_t *request = json_deep_copy(ask->json);
    json_object_set_new(request, "request", json_string("hand-over"));
    json_decref(ask->json);
    ask->json = request;
    ask->request = "hand-over";
    ask_forward(ask, primary, HAND_OVER_MS);
}
