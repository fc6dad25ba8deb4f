/* SPDX-License-Identifier: MIT
 *
 * moves.c: the registry's records of moves, and the protocol's objects for them; see migration.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/presence.h"
#include "core/contract/traits.h"
#include "core/migration/packet.h"
#include "core/registry/invitation.h"
#include "io/json.h"
#include "node/cell/migration/private.h"
#include "node/cell/volumes/host.h"

/* --- rows --- */

struct move *move_of(const struct cell *cell, const uint8_t uuid[16])
{
    struct move *move = cell->migration ? cell->migration->moves : NULL;
    while (move && memcmp(move->uuid, uuid, sizeof move->uuid) != 0)
        move = move->next;
    return move;
}

static struct move *move_need(struct cell *cell, const uint8_t uuid[16])
{
    struct move *move = move_of(cell, uuid);
    if (move)
        return move;
    move = zalloc(sizeof *move);
    move->cell = cell;
    memcpy(move->uuid, uuid, sizeof move->uuid);
    move->next = cell->migration->moves;
    cell->migration->moves = move;
    return move;
}

const struct migration *move_out(const struct move *move)
{
    return move && move->out_revision ? &move->out : NULL;
}

const struct migration *move_in(const struct move *move)
{
    return move && move->in_revision ? &move->in : NULL;
}

bool move_arrives(const struct move *move)
{
    return move_in(move) && move->in.state == MIGRATION_COPYING;
}

bool move_forwards(const struct move *move)
{
    return migration_forwards(move_out(move), move_in(move));
}

struct move *move_named(const struct cell *cell, const char *name, const struct cell_volume *volume)
{
    uint8_t uuid[16];
    struct move *last = NULL;
    if (volume && !volume->record.deleted)
        return move_of(cell, volume->record.identity.uuid);
    if (record_uuid(name, uuid))
        return move_of(cell, uuid);
    for (struct move *move = cell->migration->moves; move; move = move->next)
        if (move_forwards(move) && strcmp(move->out.name, name) == 0 &&
            (!last || move->out.changed > last->out.changed))
            last = move;
    bool deleted_later = volume && !view_is_away(&volume->view) && last &&
                         volume->record.deleted > last->out.changed;
    if (volume && (!last || deleted_later))
        return move_of(cell, volume->record.identity.uuid);
    return last;
}

bool migration_known(const struct cell *cell)
{
    return cell->migration && cell->migration->known;
}

const char *migration_left_for(const struct cell *cell, const uint8_t uuid[16])
{
    const struct move *move = move_of(cell, uuid);
    return move_forwards(move) ? move->out.other.name : NULL;
}

bool migration_departs(const struct cell *cell, const struct cell_volume *volume)
{
    const struct migration *out = move_out(move_of(cell, volume->record.identity.uuid));
    return out && out->state == MIGRATION_COPYING;
}

bool migration_switches(const struct cell *cell, const struct cell_volume *volume)
{
    struct departure_progress progress = {.switches = false};
    if (migration_departs(cell, volume))
        departure_progress(move_of(cell, volume->record.identity.uuid)->departure, &progress);
    return progress.switches;
}

/* --- for requests --- */

uint32_t move_running_replica(const struct move *move)
{
    uint32_t at = 0;
    while (at + 1 < move->in.count && !node_alive(move->cell, move->in.replicas[at]))
        at++;
    return move->in.replicas[at];
}

void move_answer(const struct move *move, uint32_t to, uint64_t serial, json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    if (text && strlen(text) <= WIRE_TEXT_MAX)
        cell_send(move->cell, to,
                  &(struct message){
                      .kind = MESSAGE_ANSWER, .serial = serial, .call.text = bytes_from(text)});
    free(text);
    json_decref(json);
}

struct transfer move_records(const struct move *move)
{
    return move ? (struct transfer){move->out, move->in, move->out_revision, move->in_revision}
                : (struct transfer){.out_revision = 0};
}

bool move_here(struct ask *ask, const uint8_t uuid[16], struct ring_location *out)
{
    const struct cell *cell = ask->cell;
    struct store_error error = {""};
    char path[HOME_PATH_MAX + 32];
    memset(out, 0, sizeof *out);
    snprintf(path, sizeof path, "%s/ca.crt", cell->tls);
    enum err err = authority_fingerprint(path, out->fingerprint, &error);
    if (err != OK) {
        ask_fail(ask, err, "%s", error.text);
        return false;
    }
    memcpy(out->subject, uuid, sizeof out->subject);
    memcpy(out->cell, cell->file.uuid, sizeof out->cell);
    memcpy(out->name, cell->file.name, sizeof out->name);
    memcpy(out->addresses[out->address_count++], cell->file.listen, RECORD_ADDR_MAX);
    for (uint32_t i = 0; i < cell->catalog->node_count && out->address_count < RING_ADDRESSES;
         i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        if (node->number != cell->file.node && !node->leaving &&
            invitation_address_sound(node->address))
            memcpy(out->addresses[out->address_count++], node->address, RECORD_ADDR_MAX);
    }
    return true;
}

bool move_possible(struct ask *ask)
{
    const struct cell *cell = ask->cell;
    if (!cell->migration->known || !cell->catalog->known) {
        ask_fail(ask, ERR_REGISTRY,
                 "The registry of the cell '%s' is unreachable. See: pactfs status",
                 cell->file.name);
        return false;
    }
    return true;
}

/* --- the source --- */

static struct replica_manager *manager_of(void *ctx, struct timing *timing)
{
    const struct move *move = ctx;
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    if (!volume || !host_manager(volume) || migration_refuses(&volume->host->contract))
        return NULL;
    *timing = contract_timing(&volume->host->contract);
    return host_manager(volume);
}

static bool may_switch(void *ctx)
{
    return clearance_given(ctx);
}

/* Once the volume returns, the store's later changes are the other cell's, and SB3 applies. */
static bool preserve(void *ctx, struct stamp copied)
{
    const struct move *move = ctx;
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    if (move_arrives(move))
        return false;
    if (!move_forwards(move))
        return true;
    return guard_preserves(volume->host->guard, host_store(volume), copied);
}

static const struct migration *incoming(void *ctx)
{
    return move_in(ctx);
}

static void departure_says(void *ctx, const char *line)
{
    const struct move *move = ctx;
    journal("volume %s: the switch to the cell '%s' is tried again later: %s", move->out.name,
            move->out.other.name, line);
}

/* `record` replaces move->out. Only a cell that has gone on beside the other has such a lapse. */
static void log_departure(const struct move *move, const struct migration *record)
{
    const bool went_on = migration_promoted(record) && record->lapse > record->other.number;
    if (!migration_known(move->cell) || !migration_decided(record) ||
        (migration_decided(&move->out) && move->out.serial == record->serial))
        return;
    if (went_on)
        journal_error("volume %s: %s, but the cell '%s' still serves it. This cell stops, and its "
                      "changes go into quarantine",
                      record->name,
                      out_state(&move->out) == OUT_RESCUED
                          ? "it was rescued here"
                          : "this cell has gone back to an earlier state, as after a restore",
                      record->other.name);
    else
        journal("volume %s: it has moved to the cell '%s'%s", record->name, record->other.name,
                record->forced ? ", whose standby was promoted by force" : "");
}

static void take_out(struct move *move, const struct migration *record, uint64_t revision)
{
    struct cell *cell = move->cell;
    INVARIANT(memcmp(record->other.subject, move->uuid, sizeof move->uuid) == 0);
    if (revision <= move->out_revision)
        return;
    log_departure(move, record);
    move->out = *record;
    move->out_revision = revision;
    if (move->departure)
        departure_update(move->departure, record, revision);
    else
        move->departure = departure_new(&(struct departure_options){.env = cell->env,
                                                                    .net = &cell->versions.net,
                                                                    .registry = cell->registry,
                                                                    .manager = manager_of,
                                                                    .may_switch = may_switch,
                                                                    .preserve = preserve,
                                                                    .incoming = incoming,
                                                                    .say = departure_says,
                                                                    .ctx = move},
                                        record, revision);
}

/* MN2 */
bool migration_inbox(struct cell *cell, uint32_t from, const struct identity *identity,
                     const struct message *message)
{
    const size_t prefix = sizeof MIGRATION_SUBJECT - 1;
    struct migration_packet report;
    uint8_t uuid[16];
    if (!identity || identity->role != ROLE_CLIENT ||
        strncmp(identity->name, MIGRATION_SUBJECT, prefix) != 0 ||
        !record_uuid(identity->name + prefix, uuid)) {
        poll_note_client(cell, from, identity, message);
        return false;
    }
    struct move *move = move_of(cell, uuid);
    if (move_lends_chunks(move) && identity->serial == move->out.serial &&
        origin_deliver(move, from, message))
        return true;
    if (move_out(move) && migration_stands_by(&move->out) && identity->serial == move->out.serial &&
        settings_answer(move, from, message))
        return true;
    if (memcmp(uuid, message->volume, sizeof uuid) != 0 || !migration_target_sends(message)) {
        cell->refused.rights++;
        return true;
    }
    if (!move_out(move))
        return true; /* this node has not heard of the move yet */
    INVARIANT(move->departure != NULL);
    bool current = identity->serial == move->out.serial;
    if (message->kind != MESSAGE_MIGRATION) {
        if (current && move->out.state == MIGRATION_COPYING)
            host_deliver(cell, from, message);
    } else if (migration_packet_decode(message->payload, &report) == OK &&
               (current || report.ticket < move->out.ticket)) {
        departure_deliver(move->departure, from, message);
    }
    return true;
}

/* --- the target --- */

static bool has_replica(const struct move *move)
{
    for (uint32_t i = 0; i < move->in.count; i++)
        if (move->in.replicas[i] == move->cell->file.node)
            return true;
    return false;
}

static bool link_is_current(const struct move *move)
{
    return move->link && arrival_record(link_arrival(move->link))->serial == move->in.serial;
}

struct arrival *migration_arrival(const struct cell_volume *volume, const struct cell *cell)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    if (!move || !link_is_current(move))
        return NULL;
    struct arrival *arrival = link_arrival(move->link);
    return arrival_record(arrival)->state == MIGRATION_COPYING ? arrival : NULL;
}

/* Opens and closes the link as the records say, and lets the replica follow. */
static void settle_link(struct move *move)
{
    struct cell *cell = move->cell;
    struct cell_volume *volume = volume_of(cell, move->uuid);
    if (!move_in(move) || cell->stopping)
        return;
    bool wanted = move->in.state <= MIGRATION_DECIDED && has_replica(move);
    const struct transfer t = move_records(move);
    const bool announces = in_state(&move->in) == IN_FORCED || transfer_announces(&t); /* SB5 */
    if (move_imports(move) || announces) /* long enough for replicas to be replaced */
        wanted = volume && !volume->record.deleted && (wanted || volume->host);
    if (link_is_current(move))
        arrival_update(link_arrival(move->link), &move->in, move->in_revision);
    if (move->link && volume)
        host_follow(cell, volume);
    bool lent = volume && volume->host && volume->host->arrival;
    if (move->link && !lent && !(wanted && link_is_current(move))) {
        link_close(move->link);
        move->link = NULL;
    }
    if (move->link || !wanted || !volume || !volume->sound ||
        (uint64_t)json_get_integer(move->credentials, "serial") != move->in.serial)
        return;
    move->link = link_open(move);
    host_follow(cell, volume);
}

/* --- the registry --- */

static bool is_key(const char *key, const char *kind, uint8_t uuid[16])
{
    size_t len = strlen(kind);
    return strncmp(key, kind, len) == 0 && key[len] == '/' && record_uuid(key + len + 1, uuid);
}

static uint64_t ticket_in(struct bytes value)
{
    json_t *json =
        value.data ? json_loadb((const char *)value.data, value.len, JSON_DECODE_ANY, NULL) : NULL;
    uint64_t ticket = (uint64_t)json_integer_value(json);
    json_decref(json);
    return ticket;
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct cell *cell = watch->ctx;
    struct migration record;
    uint8_t uuid[16];
    bool out = is_key(item->key, MIGRATION_OUT, uuid);
    bool link = is_key(item->key, MIGRATION_LINK, uuid);
    if (is_key(item->key, MIGRATION_PROOF, uuid)) {
        move_need(cell, uuid)->proof_ticket = ticket_in(item->value);
        return;
    }
    if (!out && !link && !is_key(item->key, MIGRATION_IN, uuid))
        return;
    struct move *move = move_need(cell, uuid);
    if (link) {
        json_decref(move->credentials);
        move->credentials =
            item->value.data ? json_loadb((const char *)item->value.data, item->value.len, 0, NULL)
                             : NULL;
    } else if (migration_decode(item->value, &record) != OK ||
               memcmp(record.other.subject, uuid, sizeof uuid) != 0) {
        journal_error("the registry's record %.60s is not understood", item->key);
    } else if (out) {
        take_out(move, &record, item->revision);
    } else if (item->revision > move->in_revision) {
        move->in = record;
        move->in_revision = item->revision;
    }
    settle_link(move);
}

static void caught_up(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->migration->known = true;
    if (!cell->stopping)
        contacts_tick(&cell->migration->contacts);
    contact_update_holds(cell);
}

void migration_tick(struct cell *cell)
{
    for (struct move *move = cell->migration->moves; move; move = move->next) {
        settle_link(move);
        const struct controller_step step = move_step(move);
        waits_note(&cell->plane, &step);
        if (move->link && move_imports(move))
            link_call(move->link, 0, ORIGIN_NODES);
        if (!link_is_current(move) || move->in.purpose != MIGRATION_STANDBY || cell->stopping)
            continue;
        link_refresh(move->link);
        if (migration_stands_by(&move->in))
            settings_tick(move);
    }
    contacts_tick(&cell->migration->contacts);
    contact_update_holds(cell);
    if (leads_cell(cell) && cell->migration->known)
        moves_publish(cell);
}

void migration_begin(struct cell *cell)
{
    cell->migration = zalloc(sizeof *cell->migration);
    contact_begin(cell);
    cell_watch(cell, (struct registry_watch){
                         .prefix = "migration/", .changed = changed, .caught_up = caught_up});
}

/* All stores are closed by now. */
void migration_end(struct cell *cell)
{
    contact_end(cell);
    hash_free(&cell->migration->clients);
    for (struct move *move = cell->migration->moves; move; move = move->next) {
        origin_end(move);
        departure_free(move->departure);
        move->departure = NULL;
        move->out_revision = 0;
        memset(&move->out, 0, sizeof move->out);
        if (move->link)
            link_close(move->link);
        move->link = NULL;
    }
}
