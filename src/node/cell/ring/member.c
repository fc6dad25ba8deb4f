/* SPDX-License-Identifier: MIT
 *
 * member.c: running the cell's member of the ring, and keeping its state in the registry; see
 * ring.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/edit.h"
#include "core/registry/invitation.h"
#include "io/dns/dns.h"
#include "io/tls/signer.h"
#include "io/uv/env_uv.h"
#include "node/cell/ring/private.h"

#define TICK_NS       (RING_TICK_MS * CELL_MS)
#define IDLE_TICK_NS  (1000 * CELL_MS) /* outside a ring */
#define EDIT_PAUSE_NS (1000 * CELL_MS) /* after a failure */
#define RENEW_S       (RING_LIFETIME_S / 3)

/* --- the registry's keys --- */

/* Saved keys do not count: the cell may have left the ring since. */
static const struct key_entry *ring_entry(const struct cell *cell, const char *key)
{
    return catalog_key(cell->catalog, cell->catalog->filled ? key : "");
}

static void keys_changed(struct registry_watch *watch)
{
    ((struct cell *)watch->ctx)->ring->unsaved = true;
}

static void key_changed(struct registry_watch *watch, const struct registry_item *item)
{
    (void)item;
    keys_changed(watch);
}

const uint8_t *cell_ring_secret(const struct cell *cell)
{
    struct bytes secret = ring_entry(cell, RING_SECRET_KEY)->value;
    return secret.len == RING_TOKEN ? secret.data : NULL;
}

static struct signer *signer_of(const struct cell *cell)
{
    if (!cell->ring->signer)
        cell->ring->signer = allocated(signer_new());
    return cell->ring->signer;
}

bool cell_ring_known(struct ask *ask)
{
    if (!ask->cell->catalog->filled) {
        ask_fail(ask, ERR_REGISTRY, "This node has not heard from its registry yet.");
        return false;
    }
    signer_of(ask->cell);
    return true;
}

void cell_ring_derive(const struct cell *cell, const char *purpose, struct bytes more,
                      uint8_t out[RING_TOKEN])
{
    const struct bytes pieces[] = {bytes_from(purpose), {cell_ring_secret(cell), RING_TOKEN}, more};
    struct signer *signer = signer_of(cell);
    INVARIANT(pieces[1].data != NULL);
    signer->ops->digest(signer, pieces, 3, out);
}

void cell_ring_client_token(const struct cell *cell, uint8_t out[RING_TOKEN])
{
    cell_ring_derive(cell, "ring client", bytes_from(""), out);
}

const struct ring_record *cell_ring_record(struct cell *cell)
{
    struct cell_ring *ring = cell->ring;
    const struct key_entry *entry = ring_entry(ring->cell, RING_RECORD_KEY);
    if (entry->revision != ring->record_revision)
        ring_record_read(signer_of(cell), entry->value, &ring->record);
    ring->record_revision = entry->revision;
    return &ring->record;
}

uint32_t cell_ring_contacts(const struct cell *cell, struct ring_record out[RING_CONTACTS])
{
    struct bytes value = ring_entry(cell, RING_CONTACTS_KEY)->value;
    struct cursor cursor = cursor_over(value.data, value.len);
    return ring_members_get(signer_of(cell), &cursor, out, RING_CONTACTS);
}

static struct bytes file_contents(const struct cell *cell, uint8_t out[RING_FILE_MAX])
{
    struct bytes contacts = ring_entry(cell, RING_CONTACTS_KEY)->value;
    if (!cell_ring_secret(cell) || contacts.len > RING_MEMBERS_MAX)
        return (struct bytes){out, 0};
    cell_ring_client_token(cell, out);
    memcpy(out + RING_TOKEN, contacts.data, contacts.len);
    return (struct bytes){out, RING_TOKEN + contacts.len};
}

void cell_ring_offer(const struct ask *ask, json_t *answer)
{
    uint8_t buffer[RING_FILE_MAX];
    /* Not for nodes, whose requests may be a guest's that they forward. */
    if ((ask->role == GATE_CLIENT || ask->role == GATE_ADMINISTRATOR) &&
        json_object_get(ask->json, "ring_known") && ask->cell->catalog->filled)
        ring_file_offer(file_contents(ask->cell, buffer), ask->json, answer);
}

/* One key, written if it and the secret are still what this node knows. */
struct saving {
    struct edit edit; /* first */
    const char *key;
    uint64_t revision, secret_revision;
    size_t len;
    uint8_t value[RING_MEMBERS_MAX];
};

static enum err saving_make(struct edit *edit)
{
    const struct saving *saving = (const struct saving *)edit;
    if (ring_entry(edit->cell, saving->key)->revision != saving->revision ||
        ring_entry(edit->cell, RING_SECRET_KEY)->revision != saving->secret_revision)
        return OK; /* the next tick looks again */
    edit_expect(edit, RING_SECRET_KEY, saving->secret_revision);
    edit_expect(edit, saving->key, saving->revision);
    edit_put(edit, saving->key, (struct bytes){saving->value, saving->len});
    return OK;
}

static void saved(struct edit *edit, enum err err)
{
    struct cell_ring *ring = edit->cell->ring;
    ring->editing = false;
    ring->edit_ns = err == OK ? 0 : cell_now(edit->cell) + EDIT_PAUSE_NS;
    free(edit);
}

static bool may_save(const struct cell_ring *ring)
{
    return !ring->editing && cell_now(ring->cell) >= ring->edit_ns;
}

static void save(struct cell_ring *ring, const char *key, struct bytes value)
{
    struct saving *saving = edit_new(sizeof *saving, &ring->cell->plane, saving_make, saved);
    INVARIANT(value.len <= sizeof saving->value);
    saving->key = key;
    saving->revision = ring_entry(ring->cell, key)->revision;
    saving->secret_revision = ring_entry(ring->cell, RING_SECRET_KEY)->revision;
    saving->len = value.len;
    memcpy(saving->value, value.data, value.len);
    ring->editing = true;
    edit_begin(&saving->edit);
}

/* --- the cell's record --- */

/* Of a large cell, running nodes come first. */
static void add_addresses(const struct cell *cell, struct ring_location *location)
{
    for (uint32_t pass = 0; pass < 2; pass++)
        for (uint32_t i = 0;
             i < cell->catalog->node_count && location->address_count < RING_ADDRESSES; i++) {
            const struct record_node *node = &cell->catalog->nodes[i].record;
            bool first =
                cell->catalog->node_count <= RING_ADDRESSES || node_alive(cell, node->number);
            const char *address =
                node->number == cell->file.node ? cell->file.listen : node->address;
            if (!node->leaving && first == (pass == 0) && invitation_address_sound(address))
                memcpy(location->addresses[location->address_count++], address, RECORD_ADDR_MAX);
        }
}

static bool is_current(const struct ring_record *record, const struct ring_location *wanted)
{
    struct ring_location old;
    if (!record->of_cell || record->expires < wanted->expires - RENEW_S ||
        record->expires > wanted->expires + 3600) /* signed by a clock that was ahead */
        return false;
    ring_record_location(record, &old);
    for (uint32_t i = 0; i < old.address_count; i++)
        if (strcmp(old.addresses[i], wanted->addresses[i]) != 0)
            return false;
    return old.address_count == wanted->address_count ||
           record->len + strlen(wanted->addresses[old.address_count]) >= RING_RECORD_MAX;
}

static void sign_record(struct cell_ring *ring, struct ring_location *location)
{
    struct cell *cell = ring->cell;
    struct signer *authority = NULL;
    struct ring_record record;
    char path[HOME_PATH_MAX + 32];
    uint64_t now_ms = (uint64_t)cell_wall(cell) / CELL_MS;
    snprintf(path, sizeof path, "%s/ca.crt", cell->tls);
    ring->trouble.text[0] = '\0';
    if (authority_fingerprint(path, location->fingerprint, &ring->trouble) != OK ||
        signer_open(cell->tls, "ca", false, &authority, &ring->trouble) != OK) {
        ring->edit_ns = cell_now(cell) + EDIT_PAUSE_NS;
        return;
    }
    memcpy(location->subject, cell->file.uuid, sizeof location->subject);
    memcpy(location->cell, cell->file.uuid, sizeof location->cell);
    memcpy(location->name, cell->file.name, sizeof location->name);
    location->number = ring->record.number < now_ms ? now_ms : ring->record.number + 1; /* RN2 */
    ring_record_sign(authority, location, &record);
    signer_free(authority);
    save(ring, RING_RECORD_KEY, (struct bytes){record.bytes, record.len});
}

/* True: the registry's record is the best that this node can have. */
static bool renew_record(struct cell_ring *ring)
{
    struct ring_location wanted = {.expires = cell_wall(ring->cell) / 1000000000 + RING_LIFETIME_S};
    const struct ring_record *record = cell_ring_record(ring->cell);
    add_addresses(ring->cell, &wanted);
    if (is_current(record, &wanted))
        return true;
    if (wanted.address_count && may_save(ring))
        sign_record(ring, &wanted);
    return record->of_cell && ring->trouble.text[0];
}

/* --- calls to other members --- */

struct sending {
    struct env_wait wait; /* first */
    struct cell_ring *ring;
    uint64_t generation;
    enum ring_task task;
    struct ring_peer_call call;
    json_t *answer;
    struct store_error error;
};

static void send_in_thread(struct env_wait *wait)
{
    struct sending *sending = (struct sending *)wait;
    sending->answer = ring_peer_ask(&sending->call, &sending->error);
}

static void sent(struct env_wait *wait)
{
    struct sending *sending = (struct sending *)wait;
    struct cell_ring *ring = sending->ring;
    struct ring_message reply;
    if (ring->member && sending->generation == ring->generation) {
        bool valid = ring_peer_read(signer_of(ring->cell), sending->answer, &reply);
        if (!valid)
            journal_debug("ring: no valid reply from %s. %s", sending->call.to.name,
                          sending->error.text);
        ring_reply(ring->member, sending->task, valid ? &reply : NULL);
        cell_ring_wake(ring->cell);
    }
    json_decref(sending->answer);
    free(sending);
}

static void send_request(void *ctx, enum ring_task task, const struct ring_record *to,
                         const struct ring_message *request)
{
    struct cell_ring *ring = ctx;
    struct sending *sending = zalloc(sizeof *sending);
    sending->wait = (struct env_wait){.run = send_in_thread, .done = sent};
    sending->ring = ring;
    sending->generation = ring->generation;
    sending->task = task;
    sending->call.request = ring_peer_request(ring->secret, request);
    sending->call.timeout_ms = RING_TIMEOUT_MS;
    /* A cell on loopback can have no other neighbours than such cells. */
    sending->call.trusted = !dns_address_sound(ring->cell->file.listen);
    ring_record_location(to, &sending->call.to);
    env_uv_wait(ring->cell->env, &sending->wait); /* RN3 */
}

/* --- the member --- */

static void stop_member(struct cell_ring *ring)
{
    ring_free(ring->member);
    ring->member = NULL;
    ring->generation++;
}

static void start_member(struct cell_ring *ring)
{
    struct env *env = ring->cell->env;
    memcpy(ring->secret, cell_ring_secret(ring->cell), RING_TOKEN);
    ring->member = ring_new(&ring->record, send_request, ring, env->ops->random(env));
    ring->contacts_revision = 0;
}

/* The registry's contacts reach the member, and the member's the registry. */
static void exchange_contacts(struct cell_ring *ring)
{
    const struct key_entry *entry = ring_entry(ring->cell, RING_CONTACTS_KEY);
    struct ring_record contacts[RING_CONTACTS];
    uint8_t buffer[RING_MEMBERS_MAX] = {0};
    struct cursor cursor = cursor_over(buffer, sizeof buffer);
    if (entry->revision != ring->contacts_revision)
        for (uint32_t i = 0, count = cell_ring_contacts(ring->cell, contacts); i < count; i++)
            ring_introduce(ring->member, &contacts[i]);
    ring->contacts_revision = entry->revision;
    for (uint32_t i = 0; i < ring->member->contact_count; i++)
        contacts[i] = ring->member->contacts[i].record;
    ring_members_put(&cursor, contacts, ring->member->contact_count);
    const struct bytes value = {buffer, (size_t)(cursor.at - buffer)};
    if (ring->member->contact_count && may_save(ring) &&
        (value.len != entry->value.len || memcmp(buffer, entry->value.data, value.len) != 0))
        save(ring, RING_CONTACTS_KEY, value);
}

static void lead(struct cell_ring *ring)
{
    struct cell *cell = ring->cell;
    if (renew_record(ring) && !ring->member)
        start_member(ring);
    if (!ring->member)
        return;
    ring_renew(ring->member, &ring->record);
    exchange_contacts(ring);
    ring_tick(ring->member, cell_now(cell) / CELL_MS, cell_wall(cell) / 1000000000);
}

static void tick(struct env_timer *timer)
{
    struct cell_ring *ring = OWNER(timer, struct cell_ring, timer);
    struct cell *cell = ring->cell;
    const uint8_t *secret = cell_ring_secret(cell);
    uint8_t buffer[RING_FILE_MAX];
    bool leads = secret && leads_cell(cell) && !cell->stopping;
    if (cell->catalog->known && ring->unsaved) {
        ring->unsaved = false;
        ring_file_write(cell->home.path, file_contents(cell, buffer));
    }
    if (ring->member && (!leads || memcmp(secret, ring->secret, RING_TOKEN) != 0))
        stop_member(ring);
    if (leads)
        lead(ring);
    cell->env->ops->timer_start(cell->env, timer,
                                secret || !cell->catalog->filled ? TICK_NS : IDLE_TICK_NS);
}

void cell_ring_wake(struct cell *cell)
{
    if (!cell->stopping)
        cell->env->ops->timer_start(cell->env, &cell->ring->timer, 0);
}

void cell_ring_begin(struct cell *cell)
{
    struct cell_ring *ring = cell->ring = zalloc(sizeof *ring);
    ring->cell = cell;
    ring->timer.fire = tick;
    cell_watch(cell, (struct registry_watch){
                         .prefix = "ring/", .changed = key_changed, .caught_up = keys_changed});
    cell->env->ops->timer_start(cell->env, &ring->timer, TICK_NS);
}

void cell_ring_end(struct cell *cell)
{
    cell->env->ops->timer_stop(cell->env, &cell->ring->timer);
    stop_member(cell->ring);
}
