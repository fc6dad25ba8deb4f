/* SPDX-License-Identifier: MIT
 *
 * clones.c: see clones.h.
 */
#include "node/cell/machines/clones.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/hex.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/ask.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/machines/former.h"
#include "node/cell/machines/hello.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/registry/manager.h"

#define PROBE_MS   2000u /* for the original to answer a node */
#define CHECK_MS   3000u /* for that node to answer the one that starts */
#define ASKED_MAX  12u
#define NOTES_MAX  8u
#define SHOWN_NS   (3600000 * CELL_MS)
#define PATH_BYTES (HOME_PATH_MAX + 32)

struct clones {
    int64_t id, started_ms; /* of this process */
    struct incarnation *incarnation;
    struct clone_note {
        uint32_t node;
        uint64_t at_ns;
        char address[RECORD_ADDR_MAX];
    } notes[NOTES_MAX];
    uint32_t added; /* a new note replaces the oldest */
};

/* --- the clone's side --- */

static const char *marker_in(const char *home, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/" CLONE_FILE, home);
    return path;
}

void clone_forget(const char *home)
{
    char path[PATH_BYTES];
    unlink(marker_in(home, path));
}

static enum err refuse(const char *home, const struct cell_file *file, const char *original,
                       struct store_error *error)
{
    char path[PATH_BYTES];
    struct store_error unwritten; /* then each start asks the cell again */
    enum err err = err_say(error, ERR_EXIST,
                           "this home is a clone: node '%s' is running already, at %.100s. To add "
                           "this machine to the cell, join with a new home. To use this home "
                           "instead of the other, stop the other and run 'pactfs up' here.",
                           file->self, original);
    (void)whole_file_write(marker_in(home, path), bytes_from(error->text), 0600, &unwritten);
    return err;
}

/* It shows the client's certificate, because the node's would end the original's connections. */
static enum err ask_cell(const char *home, const struct cell_file *file,
                         const char *const *addresses, struct store_error *error)
{
    char tls[PATH_BYTES], *line = NULL;
    struct store_error silence;
    if (!addresses[0])
        return OK;
    json_t *request = json_pack("{s:s, s:o, s:s}", "request", "node-starts", "node",
                                json_number(file->node), "address", file->listen);
    char *text = allocated(json_dumps(request, JSON_COMPACT));
    snprintf(tls, sizeof tls, "%s/tls", home);
    const struct transport_call call = {
        .dir = tls, .name = "client", .addresses = addresses, .text = text, .timeout_ms = CHECK_MS};
    json_t *answer =
        transport_call(&call, &line, &silence) == OK ? json_loads(line, 0, NULL) : NULL;
    const char *original = json_get_string(answer, "running_at");
    enum err err = address_is_sound(original) ? refuse(home, file, original, error) : OK;
    json_decref(answer);
    json_decref(request);
    free(line);
    free(text);
    return err;
}

enum err clone_check(const char *home, const struct cell_file *file, struct store_error *error)
{
    const char *own[FORMER_MAX + 1] = {NULL}, *others[ASKED_MAX + 1] = {NULL};
    char path[PATH_BYTES];
    struct former former;
    char *refusal = whole_file_read(marker_in(home, path), NULL);
    enum err err = refusal ? err_say(error, ERR_EXIST, "%s", refusal) : OK; /* CL4 */
    free(refusal);
    former_load(home, &former);
    for (uint32_t i = 0; i < former.count; i++)
        own[i] = former.addresses[i];
    for (uint32_t i = 0, count = 0; i < file->node_count && count < ASKED_MAX; i++)
        if (file->nodes[i].number != file->node)
            others[count++] = file->nodes[i].address;
    if (err == OK)
        err = ask_cell(home, file, own, error);
    return err == OK ? ask_cell(home, file, others, error) : err;
}

/* --- CL5 --- */

static struct incarnation_cell look_at_cell(void *ctx)
{
    const struct cell *cell = ctx;
    struct incarnation_cell seen = {.nodes = cell->catalog->node_count,
                                    .displaced = registry_is_displaced(cell)};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        const bool is_own = node->number == cell->file.node;
        if (!node->registry)
            continue;
        seen.members++;
        seen.connected += is_own || transport_who(cell->transport, node->number);
        seen.met += is_own || hello_address(cell, node->number);
        seen.has_member |= is_own;
    }
    return seen;
}

static void say(void *ctx, const char *line)
{
    (void)ctx;
    journal_error("%s", line);
}

struct clones *clones_new(struct cell *cell)
{
    struct clones *clones = zalloc(sizeof *clones);
    clones->id = (int64_t)(cell->env->ops->random(cell->env) >> 1 | 1);
    clones->started_ms = cell_wall(cell) / (int64_t)CELL_MS;
    clones->incarnation = incarnation_new(&(struct incarnation_options){.env = cell->env,
                                                                        .registry = cell->registry,
                                                                        .node = cell->file.node,
                                                                        .home = cell->home.path,
                                                                        .look = look_at_cell,
                                                                        .say = say,
                                                                        .ctx = cell});
    return clones;
}

void clones_leave(struct cell *cell)
{
    incarnation_stop(cell->machines.clones->incarnation);
}

struct incarnation *clones_incarnation(const struct cell *cell)
{
    return cell->machines.clones->incarnation;
}

struct lookup {
    char key[REGISTRY_KEY_MAX + 1];
    struct incarnation_id found;
};

static void look_up(void *ctx, const struct registry_item *item)
{
    struct lookup *lookup = ctx;
    if (strcmp(item->key, lookup->key) == 0)
        lookup->found = incarnation_decode(item->value);
}

struct incarnation_id clones_registered(struct cell *cell, uint32_t node)
{
    struct lookup lookup = {.found = {0, 0}};
    local_copy_restore(cell, record_key_number(lookup.key, "incarnation", node), look_up, &lookup);
    return lookup.found;
}

static void put_hex(json_t *json, const char *name, struct bytes bytes)
{
    char text[2 * INCARNATION_HOME_BYTES + 1];
    json_object_set_new(json, name, json_string(hex_print(bytes.data, bytes.len, text)));
}

static bool get_hex(const json_t *json, const char *name, uint8_t *bytes, size_t len)
{
    const char *text = json_get_string(json, name);
    return text && hex_read(text, bytes, len);
}

void clones_answer(struct cell *cell, uint32_t node, json_t *answer)
{
    uint8_t bytes[INCARNATION_HOME_BYTES];
    const struct incarnation_home home = incarnation_home(cell->machines.clones->incarnation);
    put_hex(answer, "home", incarnation_home_encode(&home, bytes));
    put_hex(answer, "your_incarnation", incarnation_encode(clones_registered(cell, node), bytes));
}

void clones_compare(struct cell *cell, uint32_t node, struct incarnation_id registered,
                    const json_t *answer)
{
    uint8_t bytes[INCARNATION_HOME_BYTES];
    struct incarnation *own = cell->machines.clones->incarnation;
    if (get_hex(answer, "your_incarnation", bytes, INCARNATION_BYTES))
        incarnation_hear(own, incarnation_decode((struct bytes){bytes, INCARNATION_BYTES}));
    if (catalog_is_member(cell->catalog, node) && get_hex(answer, "home", bytes, sizeof bytes)) {
        const struct incarnation_home home =
            incarnation_home_decode((struct bytes){bytes, sizeof bytes});
        incarnation_meet_member(own, &home, registered);
    }
}

/* --- naming it --- */

static void note(struct cell *cell, const struct cell_node *node, const char *address)
{
    struct clones *clones = cell->machines.clones;
    struct clone_note *entry = NULL;
    for (uint32_t i = 0; i < NOTES_MAX; i++)
        if (clones->notes[i].node == node->record.number &&
            strcmp(clones->notes[i].address, address) == 0)
            entry = &clones->notes[i];
    if (!entry) {
        journal_error("a clone of node '%s' at %s was refused", node->record.name, address);
        entry = &clones->notes[clones->added++ % NOTES_MAX];
    }
    entry->node = node->record.number;
    entry->at_ns = cell_now(cell);
    snprintf(entry->address, sizeof entry->address, "%s", address);
}

void clones_report(struct cell *cell, struct arena *arena, struct status_report *status)
{
    status->clones.known = true;
    for (uint32_t i = 0; i < NOTES_MAX; i++) {
        const struct clone_note *entry = &cell->machines.clones->notes[i];
        const struct cell_node *node = cell_node(cell, entry->node);
        uint64_t age = cell_now(cell) - entry->at_ns;
        if (node && age < SHOWN_NS)
            *ADD_ROW(arena, status->clones) =
                (struct clone_report){true, entry->node, node->record.name, entry->address,
                                      count_of(age / (1000 * CELL_MS))};
    }
}

static void told(void *ctx, enum err err, json_t *answer)
{
    (void)ctx, (void)err, (void)answer; /* a clone that goes on is observed again */
}

/* To all nodes, this one included. */
static void tell_cell(struct cell *cell, uint32_t node, const struct node_process *clone,
                      const char *original)
{
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        json_t *json = json_pack("{s:s, s:o, s:s, s:I, s:s}", "request", "clone-found", "node",
                                 json_number(node), "address", clone->address, "process",
                                 (json_int_t)clone->id, "original", original);
        call_node(cell, cell->catalog->nodes[i].record.number,
                  &(struct call_options){.json = json, .timeout_ms = PROBE_MS, .done = told});
    }
}

/* NULL: the request was refused. */
static const char *ask_address(struct ask *ask, const char *name)
{
    const char *address = json_get_string(ask->json, name);
    if (address_is_sound(address))
        return address;
    ask_fail(ask, ERR_USAGE, "The request's '%s' is not HOST:PORT.", name);
    return NULL;
}

void request_clone_found(struct ask *ask)
{
    struct cell *cell = ask->cell;
    struct store_error error = {""};
    const struct cell_node *node = ask_node(ask, "node");
    const char *address = node ? ask_address(ask, "address") : NULL;
    const char *original = address ? ask_address(ask, "original") : NULL;
    if (!original)
        return;
    if (json_get_integer(ask->json, "process") != cell->machines.clones->id) {
        note(cell, node, address);
        ask_done(ask);
        return;
    }
    (void)refuse(cell->home.path, &cell->file, original, &error);
    journal_error("%s", error.text);
    /* An orderly stop would hand over and resign in the original's name. */
    _exit(1);
}

/* --- CL2 --- */

static void probed(void *ctx, enum err err, json_t *answer)
{
    struct ask *ask = ctx;
    struct cell *cell = ask->cell;
    (void)answer; /* any answer is the original's: the node that starts has no port yet */
    if (err != OK || cell->stopping) {
        ask_done(ask);
        return;
    }
    const struct cell_node *node = ask_node(ask, "node");
    if (!node)
        return;
    /* If it has given up and disconnected, the answer may be its own. */
    const struct identity *who = transport_who(cell->transport, ask->peer);
    if (who && strcmp(who->name, node->record.name) == 0) {
        struct node_process clone = {.id = 0};
        snprintf(clone.address, sizeof clone.address, "%s", json_get_string(ask->json, "address"));
        tell_cell(cell, node->record.number, &clone, node->record.address);
    }
    ask_finish(ask, json_pack("{s:b, s:s}", "ok", 1, "running_at", node->record.address));
}

void request_node_starts(struct ask *ask)
{
    const struct cell_node *node = ask_node(ask, "node");
    if (node && ask_address(ask, "address"))
        call_node(ask->cell, node->record.number,
                  &(struct call_options){.json = json_pack("{s:s}", "request", "nodes"),
                                         .timeout_ms = PROBE_MS,
                                         .done = probed,
                                         .ctx = ask});
}

/* --- CL3 --- */

json_t *clones_self(const struct cell *cell)
{
    return json_pack("{s:I, s:I, s:s}", "id", (json_int_t)cell->machines.clones->id, "started_ms",
                     (json_int_t)cell->machines.clones->started_ms, "address", cell->file.listen);
}

bool node_process_read(const json_t *json, struct node_process *out)
{
    const char *address = json_get_string(json, "address");
    out->id = json_get_integer(json, "id");
    out->started_ms = json_get_integer(json, "started_ms");
    if (out->id <= 0 || !address_is_sound(address))
        return false;
    snprintf(out->address, sizeof out->address, "%s", address);
    return true;
}

bool clones_observe(struct cell *cell, uint32_t node, struct sightings *sightings,
                    const struct node_process *process)
{
    const struct node_process *clone = sightings_add(sightings, process);
    bool is_clone = clone == &sightings->last;
    if (clone)
        tell_cell(cell, node, clone, is_clone ? sightings->previous.address : process->address);
    return is_clone;
}
