/* SPDX-License-Identifier: MIT
 *
 * membership.c: inviting a cell into the ring, joining it, and leaving it.
 *
 * A code is "RING-" and an invitation (core/registry/invitation.h), whose secret is a ticket: the
 * minute at which it expires, and a hash of that and the ring's secret. The inviting cell exchanges
 * a valid ticket for the ring's secret, and so keeps no list of codes.
 */
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/random.h>

#include "core/cell/edit.h"
#include "core/registry/invitation.h"
#include "io/json.h"
#include "io/uv/env_uv.h"
#include "node/cell/commands.h"
#include "node/cell/ring/private.h"

#define PREFIX       "RING-"
#define CODE_MINUTES 30
#define MINUTE_NS    INT64_C(60000000000)
#define ADMIT_MS     5000u
#define POLL_NS      (20 * CELL_MS)
#define VISIBLE_NS   (4000 * CELL_MS)

/* A request that changes the registry, and is answered when this node sees the result. */
struct change {
    struct edit edit; /* first */
    struct ask *ask;
    bool (*finish)(struct change *change); /* false: not yet */
    struct env_timer timer;
    uint64_t until_ns;
    uint8_t secret[RING_TOKEN];
    /* joining */
    struct env_wait wait;
    struct ring_peer_call call;
    json_t *answer;
    uint8_t buffer[RING_MEMBERS_MAX];
    struct bytes contacts;
    struct store_error error;
};

static void finish_when_visible(struct env_timer *timer)
{
    struct change *change = OWNER(timer, struct change, timer);
    struct cell *cell = change->edit.cell;
    cell_ring_wake(cell);
    if (!change->finish(change)) {
        if (cell_now(cell) < change->until_ns) {
            cell->env->ops->timer_start(cell->env, timer, POLL_NS);
            return;
        }
        ask_fail(change->ask, ERR_TIMEOUT,
                 "The cell's leader has not taken up the change. All nodes need this version of "
                 "PactFS; see: pactfs ring show");
    }
    cell->env->ops->timer_stop(cell->env, timer);
    free(change);
}

static void changed(struct edit *edit, enum err err)
{
    struct change *change = (struct change *)edit;
    if (err == OK) {
        change->until_ns = cell_now(edit->cell) + VISIBLE_NS;
        change->timer.fire = finish_when_visible;
        finish_when_visible(&change->timer);
        return;
    }
    if (change->error.text[0])
        ask_fail(change->ask, err, "%s", change->error.text);
    else
        ask_fail_registry(change->ask, err);
    free(change);
}

static struct change *change_new(struct ask *ask, enum err (*make)(struct edit *edit),
                                 bool (*finish)(struct change *change))
{
    struct change *change = ask_edit(sizeof *change, ask, make, changed);
    change->ask = ask;
    change->finish = finish;
    return change;
}

/* --- inviting --- */

static void make_ticket(const struct cell *cell, uint32_t minute, uint8_t out[INVITATION_SECRET])
{
    uint8_t hash[RING_TOKEN];
    struct cursor cursor = cursor_over(out, INVITATION_SECRET);
    put_u32(&cursor, minute);
    cell_ring_derive(cell, "ring invitation", (struct bytes){out, sizeof minute}, hash);
    put_bytes(&cursor, hash, cursor_left(&cursor));
}

/* The first invitation creates the ring. */
static enum err invite_make(struct edit *edit)
{
    const struct change *change = (const struct change *)edit;
    if (cell_ring_secret(edit->cell))
        return OK;
    edit_expect(edit, RING_SECRET_KEY, 0);
    edit_put(edit, RING_SECRET_KEY, (struct bytes){change->secret, RING_TOKEN});
    return OK;
}

static bool invite_finish(struct change *change)
{
    struct cell *cell = change->edit.cell;
    struct invitation invitation = {.role = ROLE_CLIENT};
    struct ring_location location;
    char code[INVITATION_TEXT_MAX];
    uint32_t minute = (uint32_t)(cell_wall(cell) / MINUTE_NS + CODE_MINUTES + 1);
    if (!cell_ring_secret(cell) || !cell_ring_record(cell)->len)
        return false;
    ring_record_location(cell_ring_record(cell), &location);
    STATIC_ASSERT(sizeof invitation.addresses == sizeof location.addresses, "all addresses fit");
    invitation.address_count = location.address_count;
    memcpy(invitation.addresses, location.addresses, sizeof invitation.addresses);
    memcpy(invitation.fingerprint, location.fingerprint, sizeof invitation.fingerprint);
    make_ticket(cell, minute, invitation.secret);
    invitation_print(&invitation, code);
    ask_finish(change->ask, json_pack("{s:b, s:s+, s:I}", "ok", 1, "code", PREFIX, code, "expires",
                                      (json_int_t)minute * 60));
    return true;
}

void request_ring_invite(struct ask *ask)
{
    if (!cell_ring_known(ask))
        return;
    struct change *change = change_new(ask, invite_make, invite_finish);
    INVARIANT(getrandom(change->secret, RING_TOKEN, 0) == RING_TOKEN);
    edit_begin(&change->edit);
}

static bool has_ticket(const struct ask *ask)
{
    uint8_t ticket[INVITATION_SECRET], expected[INVITATION_SECRET];
    if (!cell_ring_secret(ask->cell) ||
        ring_unhex(json_object_get(ask->json, "ticket"), ticket, sizeof ticket).len !=
            sizeof ticket)
        return false;
    struct cursor cursor = cursor_over(ticket, sizeof ticket);
    uint32_t minute = get_u32(&cursor);
    make_ticket(ask->cell, minute, expected);
    return CRYPTO_memcmp(ticket, expected, sizeof ticket) == 0 &&
           cell_wall(ask->cell) / MINUTE_NS < minute;
}

void request_ring_admit(struct ask *ask)
{
    struct ring_record members[1 + RING_CONTACTS];
    uint8_t buffer[RING_MEMBERS_MAX] = {0};
    struct cursor cursor = cursor_over(buffer, sizeof buffer);
    if (!cell_ring_known(ask))
        return;
    if (!has_ticket(ask) || !cell_ring_record(ask->cell)->len) {
        ask_fail(ask, ERR_PERM,
                 "The code has expired, or its cell has left the ring. Ask for a new one.");
        return;
    }
    members[0] = *cell_ring_record(ask->cell);
    uint32_t count = 1 + cell_ring_contacts(ask->cell, members + 1);
    ring_members_put(&cursor, members, count < RING_CONTACTS ? count : RING_CONTACTS);
    ask_finish(ask, json_pack("{s:b, s:o, s:o}", "ok", 1, "secret",
                              ring_hex((struct bytes){cell_ring_secret(ask->cell), RING_TOKEN}),
                              "members",
                              ring_hex((struct bytes){buffer, (size_t)(cursor.at - buffer)})));
}

/* --- joining --- */

static bool is_in_that_ring(const struct change *change)
{
    const uint8_t *secret = cell_ring_secret(change->edit.cell);
    return secret && memcmp(secret, change->secret, RING_TOKEN) == 0;
}

/* A ring that nobody else has joined is simply replaced. */
static enum err join_make(struct edit *edit)
{
    struct change *change = (struct change *)edit;
    edit_read(edit, RING_SECRET_KEY);
    if (cell_ring_secret(edit->cell) && !is_in_that_ring(change) &&
        catalog_key(edit->cell->catalog, RING_CONTACTS_KEY)->revision)
        return err_say(&change->error, ERR_EXIST,
                       "This cell is in another ring. Leave that first: pactfs ring leave");
    edit_put(edit, RING_SECRET_KEY, (struct bytes){change->secret, RING_TOKEN});
    edit_put(edit, RING_CONTACTS_KEY, change->contacts);
    return OK;
}

static bool join_finish(struct change *change)
{
    if (!is_in_that_ring(change))
        return false;
    ask_done(change->ask);
    return true;
}

static void admit_in_thread(struct env_wait *wait)
{
    struct change *change = OWNER(wait, struct change, wait);
    change->answer = ring_peer_ask(&change->call, &change->error);
}

static enum err take_admission(struct change *change)
{
    const json_t *answer = change->answer;
    const char *refusal = json_get_string(answer, "error");
    struct ring_record members[RING_CONTACTS];
    if (!answer)
        return ERR_UNREACHABLE;
    if (refusal)
        return err_say(&change->error, ERR_PERM, "The inviting cell refuses: %.300s", refusal);
    change->contacts =
        ring_unhex(json_object_get(answer, "members"), change->buffer, sizeof change->buffer);
    struct cursor cursor = cursor_over(change->buffer, change->contacts.len);
    if (ring_unhex(json_object_get(answer, "secret"), change->secret, RING_TOKEN).len !=
            RING_TOKEN ||
        !ring_members_get(change->edit.cell->ring->signer, &cursor, members, RING_CONTACTS))
        return err_say(&change->error, ERR_DECODE, "The inviting cell's answer is not understood.");
    return OK;
}

static void admitted(struct env_wait *wait)
{
    struct change *change = OWNER(wait, struct change, wait);
    enum err err = take_admission(change);
    json_decref(change->answer);
    if (err == OK)
        edit_begin(&change->edit);
    else
        changed(&change->edit, err);
}

static enum err read_code(const struct cell *cell, const char *code, struct invitation *out,
                          struct store_error *error)
{
    struct invitation_fault fault = {""};
    uint8_t own[INVITATION_FINGERPRINT];
    char path[HOME_PATH_MAX + 32];
    code += strspn(code, " \t\r\n");
    if (strncasecmp(code, PREFIX, strlen(PREFIX)) != 0)
        return err_say(error, ERR_USAGE,
                       "A ring's code begins with " PREFIX ". An administrator of a cell in the "
                       "ring gets one from the command 'ring invite'.");
    if (invitation_parse(bytes_from(code + strlen(PREFIX)), out, &fault) != OK)
        return err_say(error, ERR_USAGE,
                       "The code is mistyped or incomplete; copy it again, whole.");
    snprintf(path, sizeof path, "%s/ca.crt", cell->tls);
    enum err err = authority_fingerprint(path, own, error);
    if (err == OK && memcmp(own, out->fingerprint, sizeof own) == 0)
        return err_say(error, ERR_USAGE, "This cell has made the code. Use it in another cell.");
    return err;
}

void request_ring_join(struct ask *ask)
{
    struct invitation invitation = {.address_count = 0};
    struct store_error error = {""};
    const char *code = ask_text(ask, "code", 4 * (size_t)INVITATION_TEXT_MAX);
    if (!code || !cell_ring_known(ask))
        return;
    enum err err = read_code(ask->cell, code, &invitation, &error);
    if (err != OK) {
        ask_fail(ask, err, "%s", error.text);
        return;
    }
    struct change *change = change_new(ask, join_make, join_finish);
    struct ring_peer_call *call = &change->call;
    call->to.address_count = invitation.address_count;
    memcpy(call->to.addresses, invitation.addresses, sizeof call->to.addresses);
    memcpy(call->to.fingerprint, invitation.fingerprint, sizeof call->to.fingerprint);
    call->request = json_pack("{s:s, s:o}", "request", "ring-admit", "ticket",
                              ring_hex((struct bytes){invitation.secret, INVITATION_SECRET}));
    call->timeout_ms = ADMIT_MS;
    call->trusted = true; /* an administrator has named the addresses */
    change->wait = (struct env_wait){.run = admit_in_thread, .done = admitted};
    env_uv_wait(ask->cell->env, &change->wait);
}

/* --- leaving --- */

/* The record stays, so that its number goes on growing (RN2). */
static enum err leave_make(struct edit *edit)
{
    edit_delete(edit, RING_SECRET_KEY);
    edit_delete(edit, RING_CONTACTS_KEY);
    return OK;
}

static bool leave_finish(struct change *change)
{
    if (cell_ring_secret(change->edit.cell))
        return false;
    ask_done(change->ask);
    return true;
}

void request_ring_leave(struct ask *ask)
{
    if (!cell_ring_known(ask))
        return;
    if (ask->dry_run)
        ask_finish(ask,
                   json_pack("{s:b, s:b}", "ok", 1, "member", cell_ring_secret(ask->cell) != NULL));
    else
        edit_begin(&change_new(ask, leave_make, leave_finish)->edit);
}
