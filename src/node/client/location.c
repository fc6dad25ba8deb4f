/* SPDX-License-Identifier: MIT
 *
 * location.c: a question to the cell's nodes, a few at a time, until one answers; and where the
 * volume is, by such questions.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/machines/discovery.h"
#include "node/client/connection.h"
#include "node/discovery/network.h"
#include "node/discovery/ring_file.h"

#define WAVE           4u /* nodes asked at once */
#define WAVE_NS        UINT64_C(300000000)
#define MS             UINT64_C(1000000)
#define RESTING_NS     (10 * FOLLOW_NS) /* in place of that: core/client/session/rest.h */
#define FOLLOW_NS      (UINT64_C(60000) * MS)
#define LOST_NS        (UINT64_C(1000) * MS) /* between two questions while nobody answers */
#define FOLLOW_MS      5000u
#define SILENT_NS      (UINT64_C(400) * MS)   /* then the cell is searched, beside the question */
#define SEEK_NS        (UINT64_C(1000) * MS)  /* between two searches; twice as long each time, */
#define SEEK_MOST_NS   (UINT64_C(30000) * MS) /* up to this: the cell may be off for days */
#define TROUBLES_MAX   3u
#define GUEST_KEEPS_NS (UINT64_C(1000) * MS)

/* --- one question --- */

static void end_question(struct connection *connection, const json_t *answer)
{
    struct question question = connection->question;
    connection->question = (struct question){0};
    question.done(connection, answer);
    free(question.text);
    json_decref(question.refusal);
}

/* The volume may be in another cell by now. */
static void finish(struct connection *connection, const json_t *answer)
{
    struct question *question = &connection->question;
    question->held = question->volume[0] && forward_holds(connection, question->volume, answer);
    if (!question->held)
        end_question(connection, answer);
}

static void ask_wave(struct connection *connection, uint64_t now)
{
    struct question *question = &connection->question;
    struct message call = {
        .kind = MESSAGE_CALL, .serial = question->serial, .call.text = bytes_from(question->text)};
    for (uint32_t i = 0; i < WAVE && question->asked < connection->file->node_count; i++) {
        uint32_t at = (question->first + question->asked++) % connection->file->node_count;
        enum err err = wire_send(connection->net, connection->file->nodes[at].number, &call, NULL,
                                 0, &connection->arena);
        question->refused += err != OK;
        arena_reset(&connection->arena);
    }
    question->wave_ns = now + WAVE_NS;
}

void location_ask(struct connection *connection, json_t *request, uint32_t within_ms,
                  void (*done)(struct connection *connection, const json_t *answer))
{
    struct question *question = &connection->question;
    uint64_t now = connection->env->ops->mono_ns(connection->env);
    INVARIANT(!question->text && request);
    question->text = allocated(json_dumps(request, JSON_COMPACT));
    question->begun_ns = now;
    question->within_ns = within_ms * MS;
    question->serial = connection->env->ops->random(connection->env);
    question->deadline_ns = now + question->within_ns;
    question->first = (uint32_t)(question->serial % connection->file->node_count);
    question->done = done;
    if (strcmp(json_get_string(request, "request"), "resolve") == 0)
        snprintf(question->volume, sizeof question->volume, "%s",
                 json_get_string(request, "volume"));
    json_decref(request);
    ask_wave(connection, now);
}

bool location_refused(const json_t *answer)
{
    return refusal_code(answer) == ERR_NO_VOLUME || refusal_code(answer) == ERR_PERM;
}

void location_answered(struct connection *connection, const struct message *message)
{
    struct question *question = &connection->question;
    if (!question->text || question->held || message->serial != question->serial)
        return;
    json_t *answer =
        json_loadb((const char *)message->call.text.data, message->call.text.len, 0, NULL);
    connection->seeking.wait_ns = 0; /* somebody is there */
    if (json_get_true(answer, "ok") || location_refused(answer) ||
        json_object_get(answer, "migration")) {
        finish(connection, answer);
    } else {
        json_decref(question->refusal);
        question->refusal = json_incref(answer);
        question->refused++;
    }
    json_decref(answer);
}

/* All that were asked cannot be reached, or cannot answer. */
static bool hopeless(const struct connection *connection)
{
    const struct question *question = &connection->question;
    uint32_t unreached = 0;
    for (uint32_t i = 0; i < question->asked; i++) {
        uint32_t at = (question->first + i) % connection->file->node_count;
        unreached +=
            transport_trouble(connection->transport, connection->file->nodes[at].number)[0] != 0;
    }
    return question->asked == connection->file->node_count &&
           question->refused + unreached >= question->asked;
}

void location_stop(struct connection *connection)
{
    forward_stop(connection);
    free(connection->question.text);
    json_decref(connection->question.refusal);
    connection->question = (struct question){0};
}

/* The sentence about one node without its full stop; they are put together. */
static int print_trouble(const struct connection *connection, uint32_t i, char *buf, size_t size)
{
    const struct cell_place *place = &connection->file->nodes[i];
    const char *trouble = transport_trouble(connection->transport, place->number);
    int length = (int)strlen(trouble);
    if (length > 0 && trouble[length - 1] == '.')
        length--;
    if (length == 0)
        return snprintf(buf, size, "%s%.100s does not answer", i ? "; " : "", place->address);
    return snprintf(buf, size, "%s%.*s", i ? "; " : "", length < 120 ? length : 120, trouble);
}

void location_explain(struct connection *connection)
{
    char *text = connection->error.text;
    size_t size = sizeof connection->error.text;
    uint32_t count = connection->file->node_count;
    size_t used = (size_t)snprintf(
        text, size, "no node of the cell '%s' is reachable: ", connection->file->name);
    for (uint32_t i = 0; i < count && i < TROUBLES_MAX && used < size; i++)
        used += (size_t)print_trouble(connection, i, text + used, size - used);
    if (used < size)
        snprintf(text + used, size - used,
                 "%s. If it has new machines, name one that runs: pactfs node list HOST:PORT",
                 count > TROUBLES_MAX ? "; nor do the others" : "");
}

/* --- where the volume is --- */

static bool take_contract(struct connection *connection, const json_t *answer)
{
    /* Nodes of 0.6 may send a simplified "contract". */
    const char *exact = json_get_string(answer, "exact_contract");
    const char *text = exact ? exact : json_get_string(answer, "contract");
    struct contract_fault fault;
    struct contract contract;
    if (!text || contract_parse(bytes_from(text), &contract, &fault) != OK)
        return false;
    if (connection->guest)
        contract_for_guest(&contract, GUEST_KEEPS_NS);
    contract.apart = json_object_get(answer, "apart") != NULL;
    connection->contract = contract;
    connection->is_outdated =
        connection->stack.remote && !connection->isolated &&
        (contract_change_effects(&connection->opened_with, &contract) & EFFECT_MOUNTS);
    return true;
}

static bool same_places(const struct cell_file *a, const struct cell_file *b)
{
    return a->node_count == b->node_count &&
           memcmp(a->nodes, b->nodes, sizeof *a->nodes * a->node_count) == 0;
}

/* Nodes that are not named any more are forgotten. Takes `fresh` over. */
static void use_places(struct connection *connection, struct cell_file *fresh)
{
    for (uint32_t i = 0; i < connection->file->node_count; i++)
        if (!cell_file_node(fresh, connection->file->nodes[i].number))
            transport_place(connection->transport, connection->file->nodes[i].number, NULL);
    for (uint32_t i = 0; i < fresh->node_count; i++)
        transport_place(connection->transport, fresh->nodes[i].number, fresh->nodes[i].address);
    free(connection->file);
    connection->file = fresh;
}

/* Takes `fresh` over. A node looks after its own file; here nobody else does. */
static void keep_places(struct connection *connection, struct cell_file *fresh)
{
    struct store_error error = {""};
    if (fresh->node == 0 && !same_places(fresh, connection->file) &&
        cell_file_save(connection->forward.home, fresh, &error) != OK)
        connection_say(connection, "%s", error.text);
    use_places(connection, fresh);
}

static void take_places(struct connection *connection, const json_t *answer)
{
    struct cell_file *fresh = zalloc(sizeof *fresh);
    *fresh = *connection->file;
    fresh->node_count = 0;
    if (cell_nodes_read(json_object_get(answer, "nodes"), fresh) && fresh->node_count > 0)
        keep_places(connection, fresh);
    else
        free(fresh);
}

void location_add_nodes(struct connection *connection, const json_t *nodes)
{
    struct cell_file *added = zalloc(sizeof *added), *fresh = zalloc(sizeof *fresh);
    *fresh = *connection->file;
    if (cell_nodes_read(nodes, added))
        for (uint32_t i = 0; i < added->node_count; i++)
            (void)cell_file_place(fresh, &added->nodes[i]); /* the next answer makes space */
    keep_places(connection, fresh);
    free(added);
    connection->found_ns = 0;
}

/* --- when nobody answers whom it knows --- */

/* Somebody else may have learnt more: the node of this machine, or a person (pactfs node list
 * HOST:PORT). */
static bool read_places(struct connection *connection)
{
    struct store_error error = {""};
    struct cell_file *fresh = zalloc(sizeof *fresh);
    bool news = cell_file_load(connection->forward.home, fresh, &error) == OK &&
                fresh->node_count > 0 && !same_places(fresh, connection->file);
    if (news)
        use_places(connection, fresh);
    else
        free(fresh);
    return news;
}

/* On another network: whoever was silent for long, and so is rarely tried, is tried at once. */
static void hurry(const struct connection *connection)
{
    for (uint32_t i = 0; i < connection->file->node_count; i++) {
        const struct cell_place *place = &connection->file->nodes[i];
        transport_place(connection->transport, place->number, NULL);
        transport_place(connection->transport, place->number, place->address);
    }
}

/* A machine that wakes up, or is plugged in again, looks at once. */
static bool may_search(struct connection *connection, uint64_t now)
{
    struct seeking *seeking = &connection->seeking;
    if (now < seeking->next_ns && now - seeking->looked_ns < SEEK_NS)
        return false;
    uint64_t network = network_print();
    bool other = network != seeking->network, first = !seeking->network;
    seeking->looked_ns = now;
    seeking->network = network;
    if (other && !first)
        hurry(connection);
    if (now < seeking->next_ns && !other)
        return false;
    seeking->wait_ns = other || !seeking->wait_ns ? SEEK_NS : 2 * seeking->wait_ns;
    if (seeking->wait_ns > SEEK_MOST_NS)
        seeking->wait_ns = SEEK_MOST_NS;
    seeking->next_ns = now + seeking->wait_ns;
    return true;
}

/* Nobody answers whom this machine knows: others of the cell may, elsewhere. True: it knows them
 * now. */
static bool seek(struct connection *connection, uint64_t now, bool lost)
{
    struct seeking *seeking = &connection->seeking;
    if (seeking->discovery) {
        if (!discovery_over(seeking->discovery))
            return false;
        discovery_end(seeking->discovery);
        seeking->discovery = NULL;
        return read_places(connection);
    }
    if ((!lost && now - connection->question.begun_ns < SILENT_NS) || !may_search(connection, now))
        return false;
    if (read_places(connection))
        return true;
    seeking->discovery = discovery_begin(connection->forward.home, connection->quiet);
    return false;
}

static void ask_anew(struct connection *connection, uint64_t now)
{
    struct question *question = &connection->question;
    json_decref(question->refusal);
    question->refusal = NULL;
    question->asked = question->refused = 0;
    question->first = (uint32_t)(question->serial % connection->file->node_count);
    question->deadline_ns = now + question->within_ns;
    ask_wave(connection, now);
}

/* A question that forward.c has held is put to the next cell, or ends. */
static void forward_question(struct connection *connection, uint64_t now)
{
    struct question *question = &connection->question;
    enum forward_step step = forward_tick(connection);
    const char *trouble = connection->forward.trouble;
    if (step == FORWARD_FOLLOWED) {
        snprintf(question->volume, sizeof question->volume, "%s", forward_volume(connection));
        json_t *request = json_pack("{s:s, s:s}", "request", "resolve", "volume", question->volume);
        free(question->text);
        question->text = allocated(json_dumps(request, JSON_COMPACT));
        json_decref(request);
        question->held = false;
        question->serial++;
        question->begun_ns = now;
        ask_anew(connection, now);
    } else if (step != FORWARD_WAITS) {
        json_t *refusal = trouble[0] ? refusal_new(ERR_MOVED, "%s", trouble) : NULL;
        end_question(connection, refusal);
        json_decref(refusal);
    }
}

void location_tick(struct connection *connection, uint64_t now)
{
    struct question *question = &connection->question;
    if (!question->text) {
        connection_retry(connection, now);
        return;
    }
    if (question->held) {
        forward_question(connection, now);
        return;
    }
    bool lost = hopeless(connection);
    if (seek(connection, now, lost))
        ask_anew(connection, now);
    else if ((now >= question->deadline_ns || lost) && !connection->seeking.discovery)
        finish(connection, question->refusal);
    else if (now >= question->wave_ns && question->asked < connection->file->node_count)
        ask_wave(connection, now);
}

static void take_replicas(struct connection *connection, const json_t *answer)
{
    const json_t *replicas = json_object_get(answer, "replicas");
    connection->replica_count = 0;
    for (size_t i = 0; i < json_array_size(replicas) && i < GROUP_MAX; i++) {
        json_int_t node = json_integer_value(json_array_get(replicas, i));
        if (node > 0 && node <= RECORD_NODE_LAST)
            connection->replicas[connection->replica_count++] = (uint32_t)node;
    }
}

void location_tell_limits(struct connection *connection)
{
    if (connection->stack.remote)
        remote_limit(connection->stack.remote,
                     (struct remote_limits){.asks_to_write = connection->limited,
                                            .keeps_no_answers = connection->limited,
                                            .avoids_root =
                                                connection->squashed && connection->names_callers});
}

bool location_remember(struct connection *connection, const json_t *known)
{
    uint8_t uuid[16];
    const char *text = json_get_string(known, "uuid");
    if (!text || !record_uuid(text, uuid) || !take_contract(connection, known))
        return false;
    memcpy(connection->uuid, uuid, sizeof uuid);
    connection->limited = json_get_true(known, "limited");
    connection->squashed = json_get_true(known, "root_squash");
    json_decref(connection->writable);
    connection->writable = json_deep_copy(json_object_get(known, "writable"));
    location_tell_limits(connection);
    take_replicas(connection, known);
    return connection->replica_count > 0;
}

bool location_take(struct connection *connection, const json_t *answer)
{
    if (!location_remember(connection, answer))
        return false;
    take_places(connection, answer);
    json_decref(connection->told);
    connection->told = json_deep_copy(answer);
    return true;
}

/* Later questions are by UUID: the old name may soon be another volume's. */
void location_take_name(struct connection *connection, const json_t *answer)
{
    const char *name = json_get_string(answer, "name");
    if (!name || !record_name_sound(name) || strcmp(name, connection->volume) == 0)
        return;
    record_uuid_print(connection->uuid, connection->forward.volume);
    snprintf(connection->volume, sizeof connection->volume, "%s", name);
    connection->by_uuid = true;
}

/* --- following it --- */

/* What is left where the least is left, of the replicas. */
static void took_nodes(struct connection *connection, const json_t *answer)
{
    const json_t *nodes = json_object_get(answer, "nodes"), *node;
    struct env_space space = {.total = UINT64_MAX, .available = UINT64_MAX};
    size_t i;
    json_array_foreach((json_t *)(uintptr_t)nodes, i, node)
    {
        json_int_t number = json_get_integer(node, "number");
        uint64_t total = (uint64_t)json_get_integer(node, "disk_total");
        uint64_t left = (uint64_t)json_get_integer(node, "disk_available");
        for (uint32_t k = 0; k < connection->replica_count; k++)
            if (connection->replicas[k] == (uint32_t)number && total && left < space.available)
                space = (struct env_space){.total = total, .available = left};
    }
    if (space.total != UINT64_MAX)
        connection->space = space;
    ring_file_take(connection->forward.home, answer);
}

static void found_again(struct connection *connection, const json_t *answer)
{
    uint8_t uuid[16];
    memcpy(uuid, connection->uuid, sizeof uuid);
    if (!json_get_true(answer, "ok")) {
        const char *error = json_get_string(answer, "error");
        if (error && !connection->unresolved && !connection->forward.away_ns)
            connection_say(connection, "%s", error);
        connection->unresolved = error != NULL;
        return;
    }
    connection->unresolved = false;
    certificate_accepted(connection);
    if (!location_take(connection, answer) || memcmp(uuid, connection->uuid, sizeof uuid) != 0) {
        memcpy(connection->uuid, uuid, sizeof uuid);
        return;
    }
    location_take_name(connection, answer);
    connection_amend(connection, answer);
    if (connection->grants_learned)
        connection->grants_learned(connection->events.ctx);
    remote_nodes(connection->stack.remote, connection->replicas, connection->replica_count);
    json_t *request = json_pack("{s:s}", "request", "nodes");
    if (connection->file->node == 0) /* a node keeps the file of its own home */
        ring_file_ask(connection->forward.home, request);
    location_ask(connection, request, FOLLOW_MS, took_nodes);
}

void location_follow(struct connection *connection, uint64_t now)
{
    struct remote_status status;
    char uuid[33];
    if (connection->question.text)
        return;
    remote_status(connection->stack.remote, &status);
    uint64_t since = now - connection->found_ns;
    bool silent = connection->refused || status.silent_ns > connection->contract.failover_ns;
    bool away = forward_due(connection, now);
    bool hurried = silent || connection->node_lost;
    const uint64_t usual_ns = status.pause_ns ? RESTING_NS : FOLLOW_NS;
    if (connection->found_ns && since < usual_ns && !(hurried && since >= LOST_NS) && !away)
        return;
    connection->found_ns = now;
    connection->node_lost = false;
    record_uuid_print(connection->uuid, uuid);
    location_ask(connection, json_pack("{s:s, s:s}", "request", "resolve", "volume", uuid),
                 FOLLOW_MS, found_again);
}
