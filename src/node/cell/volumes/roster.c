/* SPDX-License-Identifier: MIT
 *
 * roster.c: see roster.h.
 */
#include "node/cell/volumes/roster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/report/usage.h"
#include "core/contract/effects.h"
#include "io/json.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"
#include "node/report_json.h"

#define BY_PEER     ((struct hash_shape){sizeof(uint32_t), sizeof(struct roster_entry)})
#define VERSION_MAX 32u

static void forget(struct roster_entry *entry)
{
    json_decref(entry->client);
    json_decref(entry->locks);
    *entry = (struct roster_entry){.peer = entry->peer};
}

static void ask_one(struct cell *cell, struct roster_entry *entry)
{
    entry->asked_ns = cell_now(cell);
    cell_send(
        cell, entry->peer,
        &(struct message){.kind = MESSAGE_CALL, .call.text = bytes_from("{\"describe\":true}")});
}

void roster_note(struct cell *cell, uint32_t from, const struct identity *identity,
                 const struct message *message)
{
    struct hash_table *connected = &cell->roster.connected;
    const bool stays = message->kind == MESSAGE_RENEW || message->kind == MESSAGE_PBFT_ASK;
    if (!identity || !identity->role || identity->role == ROLE_NODE)
        return;
    struct roster_entry *entry = hash_find(connected, BY_PEER, &from);
    if (entry && message->kind == MESSAGE_CLOSE) {
        forget(entry);
        hash_remove(connected, BY_PEER, &from);
    }
    if (!stays && message->kind != MESSAGE_OPEN && message->kind != MESSAGE_REQUEST)
        return;
    if (!entry) {
        entry = hash_add(connected, BY_PEER, &from, NULL);
        (void)snprintf(entry->machine, sizeof entry->machine, "%s", identity->name); /* RR1 */
    }
    entry->version = message->version;
    entry->heard_ns = cell_now(cell);
    memcpy(entry->volume, message->volume, sizeof entry->volume);
    if (message->session && message->kind != MESSAGE_OPEN) /* that names the previous one */
        entry->session = message->session;
    if (stays && !entry->asked_ns)
        ask_one(cell, entry);
}

void roster_lost(struct cell *cell, uint32_t peer)
{
    struct roster *roster = &cell->roster;
    struct roster_entry *entry = hash_find(&roster->connected, BY_PEER, &peer);
    if (!entry)
        return;
    if (!roster->departed)
        roster->departed = zarray(ROSTER_DEPARTED, sizeof *roster->departed);
    struct roster_entry *oldest = &roster->departed[roster->departures++ % ROSTER_DEPARTED];
    forget(oldest);
    *oldest = *entry;
    json_decref(oldest->locks);
    oldest->locks = NULL;
    hash_remove(&roster->connected, BY_PEER, &peer);
}

const struct roster_entry *roster_departed(const struct roster *roster, uint64_t session)
{
    for (uint64_t age = 1; age <= roster->departures && age <= ROSTER_DEPARTED; age++) {
        const struct roster_entry *entry =
            &roster->departed[(roster->departures - age) % ROSTER_DEPARTED];
        if (entry->session == session)
            return entry;
    }
    return NULL;
}

/* --- descriptions --- */

void roster_ask(struct cell *cell, const uint8_t volume[16])
{
    const struct hash_table *connected = &cell->roster.connected;
    for (uint32_t i = 0; i < connected->count; i++) {
        struct roster_entry *entry = (struct roster_entry *)connected->entries + i;
        if (memcmp(entry->volume, volume, sizeof entry->volume) == 0)
            ask_one(cell, entry);
    }
}

bool roster_awaits(const struct cell *cell, const uint8_t volume[16], uint64_t since_ns)
{
    const struct roster_entry *entries = cell->roster.connected.entries;
    for (uint32_t i = 0; i < cell->roster.connected.count; i++)
        if (memcmp(entries[i].volume, volume, sizeof entries[i].volume) == 0 &&
            entries[i].asked_ns >= since_ns && entries[i].described_ns < since_ns)
            return true;
    return false;
}

static const char *if_short(const char *text, size_t most)
{
    return text && strlen(text) <= most ? text : NULL;
}

/* RR3: only declared members of bounded size are kept. */
static json_t *bounded_locks(const json_t *said, struct arena *arena)
{
    json_t *locks = json_array();
    for (size_t i = 0; i < json_array_size(said) && i < USAGE_DELEGATED_MAX; i++) {
        const struct lock_report *lock = REPORT_OF(lock_report, json_array_get(said, i), arena);
        const struct lock_report kept = {.inode = lock->inode,
                                         .kind.is = lock->kind.is,
                                         .exclusive = lock->exclusive,
                                         .start = lock->start,
                                         .end = lock->end,
                                         .waiting = flag_of(false),
                                         .pid = lock->pid};
        json_array_append_new(locks, REPORT_WRITE(lock_report, &kept));
    }
    return locks;
}

/* RR2 */
void request_client_description(struct ask *ask)
{
    LOCAL_ARENA(arena);
    struct roster_entry *entry =
        ask->control ? NULL : hash_find(&ask->cell->roster.connected, BY_PEER, &ask->peer);
    const struct client_report *said =
        REPORT_OF(client_report, json_object_get(ask->json, "client"), &arena);
    const struct client_report kept = {.version = if_short(said->version, VERSION_MAX),
                                       .mounted = said->mounted,
                                       .settings = if_short(said->settings, CLIENT_SETTINGS_MAX),
                                       .mount_point = if_short(said->mount_point, USAGE_POINT_MAX),
                                       .idle_ms = said->idle_ms};
    if (entry) {
        json_decref(entry->client);
        json_decref(entry->locks);
        entry->client = REPORT_WRITE(client_report, &kept);
        entry->locks = bounded_locks(json_object_get(ask->json, "locks"), &arena);
        entry->described_ns = entry->heard_ns = cell_now(ask->cell);
        if (said->session) /* messages to PBFT replicas show none */
            entry->session = strtoull(said->session, NULL, 16);
    }
    ask_done(ask);
}
