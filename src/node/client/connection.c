/* SPDX-License-Identifier: MIT
 *
 * connection.c: see connection.h. A chain, each link begun by the end of the one before:
 *   certificate read -> the nodes say where the volume is -> a session at its primary
 */
#include "node/client/connection.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "io/os/memory.h"
#include "io/tls/signer.h"
#include "node/cell/machines/discovery.h"
#include "node/client/description.h"
#include "node/client/home_keys.h"
#include "node/client/proof.h"
#include "node/client/seen_file.h"
#include "node/journal.h"

#define GRACE_MS   500u
#define AGAIN_NS   UINT64_C(250000000)  /* between two looks for a cell that may be starting */
#define STALLED_NS UINT64_C(1000000000) /* beyond the time of a failover */

void connection_say(const struct connection *connection, const char *format, ...)
{
    char line[900];
    va_list arguments;
    if (connection->quiet)
        return;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    journal("%s", line);
}

/* --- messages --- */

/* A mount that is flagged read-only must not wait for the next tick: its kernel refuses writes. */
static void follow_grants(struct connection *connection)
{
    connection->found_ns = 0; /* it asks again */
    if (connection->grants_learned && !connection->closing)
        location_follow(connection, connection->env->ops->mono_ns(connection->env));
}

static void called(struct connection *connection, uint32_t from, const struct message *message)
{
    json_t *call =
        json_loadb((const char *)message->call.text.data, message->call.text.len, 0, NULL);
    if (json_get_true(call, "grants_changed"))
        follow_grants(connection);
    else if (json_get_true(call, "amended"))
        connection->found_ns = 0; /* it asks again */
    else if (json_object_get(call, "new_nodes"))
        location_add_nodes(connection, json_object_get(call, "new_nodes"));
    else if (json_object_get(call, "renamed"))
        connection->found_ns = 0; /* the next tick asks for the volume's name */
    else if (json_get_true(call, "describe"))
        description_send(connection, from);
    else
        proof_asked(connection, from, message);
    json_decref(call);
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct connection *connection = ctx;
    struct message message;
    arena_reset(&connection->arena);
    if (wire_receive(bytes, &connection->arena, &message) != OK)
        return;
    struct arena answer = connection->arena; /* what is said meanwhile has memory of its own */
    arena_init(&connection->arena);
    if (message.kind == MESSAGE_ANSWER)
        location_answered(connection, &message);
    else if (message.kind == MESSAGE_CALL)
        called(connection, from, &message);
    else if (connection->stack.remote && memcmp(message.volume, connection->uuid, 16) == 0)
        stack_deliver(&connection->stack, from, &message);
    arena_free(&connection->arena);
    connection->arena = answer;
}

/* Counting tells a connection that has ended from an attempt that has failed. */
static void count_connections(struct connection *connection)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < connection->file->node_count; i++)
        count += transport_who(connection->transport, connection->file->nodes[i].number) != NULL;
    connection->node_lost |= count < connection->connected;
    connection->connected = count;
}

static void joined(void *ctx, uint32_t peer, const struct identity *identity)
{
    (void)peer, (void)identity;
    count_connections(ctx);
}

static void lost(void *ctx, uint32_t peer)
{
    struct connection *connection = ctx;
    count_connections(connection);
    stack_lost(&connection->stack, peer);
}

/* --- a cell that may be starting --- */

/* False: patience has ended, and `ready` is to hear of it. */
static bool try_again(struct connection *connection)
{
    uint64_t now = connection->env->ops->mono_ns(connection->env);
    uint64_t waited = now - connection->begun_ns;
    if (waited >= connection->patience_ns && (!connection->told || waited >= connection->outage_ns))
        return false;
    connection->again_ns = now + AGAIN_NS;
    if (connection->waits)
        connection->waits(connection->events.ctx, connection->error.text);
    connection->error.text[0] = 0;
    return true;
}

/* --- the session --- */

static void begun(void *ctx, enum err err)
{
    struct connection *connection = ctx;
    struct remote_status status;
    char view[256];
    if (connection->closing || !connection->awaited)
        return;
    remote_status(connection->stack.remote, &status);
    if (err == ERR_TIMEOUT)
        snprintf(connection->error.text, sizeof connection->error.text,
                 "no replica of the volume '%s' serves it (%s). See: pactfs explain %s",
                 connection->volume,
                 status.view.number ? view_print(&status.view, view, sizeof view)
                                    : "none of them answers",
                 connection->volume);
    else if (err != OK)
        snprintf(connection->error.text, sizeof connection->error.text,
                 "the volume '%s' refuses this client: %s.", connection->volume, err_text(err));
    if (err != ERR_TIMEOUT || !try_again(connection))
        connection->ready(connection->events.ctx, err);
}

uint64_t connection_patience_ns(const struct contract *contract)
{
    return volume_options(contract, CLIENT_FILES, NULL).client.patience_ns;
}

struct volume_options connection_options(const struct connection *connection)
{
    enum client_use use = connection->isolated ? CLIENT_TRANSACTIONS : CLIENT_FILES;
    return volume_options(&connection->contract, use, &connection->events);
}

static void end_remote(struct connection *connection)
{
    stack_close(&connection->stack);
    signer_free(connection->signer);
    connection->signer = NULL;
}

static struct signer *client_key(const struct connection *connection)
{
    struct signer *kept =
        connection->kept_key ? connection->kept_key(connection->events.ctx) : NULL;
    return kept ? kept : signer_new();
}

static void begin(struct connection *connection)
{
    struct stack_options all = {.volume = connection_options(connection),
                                .owner = connection->home_key,
                                .charter = &connection->trusted.charter,
                                .memory = memory_budget(),
                                .heard = connection->heard};
    struct remote_options *options = &all.volume.client;
    uint64_t within = CONNECTION_OPEN_MS * UINT64_C(1000000);
    options->env = connection->env;
    options->net = connection->net;
    options->nodes = connection->replicas;
    options->node_count = connection->replica_count;
    options->near = connection->file->node;
    /* Chunk servers refuse them. */
    options->direct &= !connection->guest && !connection->judged && !connection->restricted;
    /* Only the primary checks a bound user's reads and locks. */
    options->backup_reads &= !connection->judged;
    options->delegations &= !connection->judged;
    if (options->lazy)
        options->seen = seen_file_read(connection);
    memcpy(options->volume, connection->uuid, sizeof options->volume);
    if (all.volume.jury)
        all.signer = connection->signer = client_key(connection);
    connection->opened_with = connection->contract;
    connection->is_outdated = false;
    stack_open(&connection->stack, &all);
    location_tell_limits(connection);
    whence_free(&connection->whence); /* of a try before */
    whence_init(&connection->whence, remote_executor(connection->stack.remote));
    connection->whence.holds = connection->knows ? connection->knows : connection->events.holds;
    connection->whence.ctx = connection->events.ctx;
    if (within < 2 * connection->contract.failover_ns)
        within = 2 * connection->contract.failover_ns;
    remote_begin(connection->stack.remote, within, begun, connection);
}

static void found(struct connection *connection, const json_t *answer);

static void find(struct connection *connection)
{
    location_ask(
        connection,
        json_pack("{s:s, s:s}", "request", "resolve", "volume", forward_volume(connection)),
        CONNECTION_FIND_MS, found);
}

void connection_retry(struct connection *connection, uint64_t now)
{
    if (!connection->again_ns || now < connection->again_ns || connection->closing)
        return;
    connection->again_ns = 0;
    end_remote(connection); /* it has found no replica that serves */
    find(connection);
}

/* Where replicas may lie, the cell is believed no more than this machine knows. */
static enum err believe(struct connection *connection, const json_t *answer)
{
    struct trust trust = {.home = connection->home,
                          .name =
                              connection->by_uuid ? forward_volume(connection) : connection->volume,
                          .contract = &connection->contract,
                          .said = answer};
    if (connection->judged && !connection->guest &&
        contract_traits(&connection->contract)->byzantine)
        return err_say(
            &connection->error, ERR_PERM,
            "This machine is bound to one user, and cannot use the volume '%s': its replicas trust "
            "the owner's key to act as any user. Use a machine that is trusted with the files of "
            "all users",
            connection->volume);
    enum err err = trust_check(&trust, &connection->trusted, &connection->error);
    if (err != OK || !contract_traits(&connection->contract)->byzantine)
        return err;
    if (connection->trusted.warning.text[0])
        connection_say(connection, "%s", connection->trusted.warning.text);
    signer_free(connection->home_key);
    return home_key_any(&trust, &connection->trusted.charter, &connection->home_key,
                        &connection->error);
}

/* Without a key it looks for one each time: the user may have copied it here. */
void connection_amend(struct connection *connection, const json_t *answer)
{
    const struct trust trust = {
        .home = connection->home, .name = connection->volume, .said = answer};
    struct trusted *trusted = &connection->trusted;
    struct store_error why = {""};
    const bool warned = trusted->warning.text[0];
    if (!connection->stack.jury)
        return;
    const bool amended = trust_follow(&trust, connection->uuid, trusted);
    if (trusted->warning.text[0] && !warned)
        connection_say(connection, "%s", trusted->warning.text);
    if (!amended && connection->home_key)
        return;
    if (connection->home_key && !charter_has_key(&trusted->charter, connection->home_key->key)) {
        signer_free(connection->home_key);
        connection->home_key = NULL;
    }
    if (!connection->home_key &&
        home_key_any(&trust, &trusted->charter, &connection->home_key, &why) != OK && amended)
        connection_say(connection, "%s", why.text);
    if (amended)
        connection_say(connection, "the replicas or keys of the volume have changed (amendment %u)",
                       trusted->charter.epoch);
    stack_amend(&connection->stack, &trusted->charter, connection->home_key);
}

static void found(struct connection *connection, const json_t *answer)
{
    const char *error = json_get_string(answer, "error");
    if (connection->closing)
        return;
    if (json_get_true(answer, "ok") && location_take(connection, answer)) {
        enum err err = believe(connection, answer);
        if (err == OK)
            location_take_name(connection, answer);
        if (err == OK)
            begin(connection);
        else
            connection->ready(connection->events.ctx, err);
        return;
    }
    if (error)
        snprintf(connection->error.text, sizeof connection->error.text, "%s", error);
    else if (answer)
        snprintf(connection->error.text, sizeof connection->error.text,
                 "the volume '%s' is of a kind that this version cannot mount.",
                 connection->volume);
    else
        location_explain(connection);
    /* An existing mount outlasts a deleted volume or a withdrawn grant: both can come back. */
    bool final = json_get_true(answer, "ok") || (location_refused(answer) && !connection->resumes);
    if (final || !try_again(connection))
        connection->ready(connection->events.ctx, ERR_UNREACHABLE);
}

/* --- life --- */

void connection_aim(struct connection *connection, const struct volume_id *volume)
{
    snprintf(connection->volume, sizeof connection->volume, "%s", volume->name);
    snprintf(connection->forward.volume, sizeof connection->forward.volume, "%s", volume->uuid);
    connection->by_uuid = volume->uuid[0] && !volume->by_name;
}

enum err connection_open(struct connection *connection)
{
    arena_init(&connection->arena);
    connection->file = zalloc(sizeof *connection->file);
    snprintf(connection->forward.home, sizeof connection->forward.home, "%s", connection->home);
    enum err err = cell_file_load(connection->home, connection->file, &connection->error);
    memcpy(connection->forward.cell, connection->file->uuid, sizeof connection->forward.cell);
    if (err == OK && connection->file->node_count == 0)
        err = err_say(&connection->error, ERR_UNREACHABLE,
                      "%.300s/cell.json names no node of the cell.", connection->home);
    return err == OK ? certificate_choose(connection) : err;
}

static void transport_ended(void *ctx)
{
    struct connection *connection = ctx;
    if (--connection->transports > 0)
        return;
    connection->transport = NULL;
    connection->closed(connection->closed_ctx);
}

/* To the cell whose files `opened` has read. */
static enum err open_transport(struct connection *connection, const struct connection *opened,
                               struct store_error *error)
{
    struct transport *transport = NULL;
    struct transport_options options = {.loop = connection->loop,
                                        .dir = opened->tls,
                                        .name = opened->certificate,
                                        .joined = joined,
                                        .lost = lost,
                                        .ctx = connection};
    enum err err = transport_open(&options, &transport, error);
    if (err != OK)
        return err;
    connection->transports++;
    if (connection->transport) {
        connection->net->ops->listen(connection->net, NULL, NULL);
        transport_close(connection->transport, 0, transport_ended, connection);
    }
    connection->transport = transport;
    connection->net = transport_net(transport);
    connection->net->ops->listen(connection->net, deliver, connection);
    for (uint32_t i = 0; i < opened->file->node_count; i++)
        transport_place(transport, opened->file->nodes[i].number, opened->file->nodes[i].address);
    return OK;
}

enum err connection_switch(struct connection *connection, struct connection *other,
                           struct store_error *error)
{
    enum err err = open_transport(connection, other, error);
    if (err != OK)
        return err;
    discovery_end(connection->seeking.discovery);
    connection->seeking = (struct seeking){.discovery = NULL};
    free(connection->file);
    connection->file = other->file;
    other->file = NULL;
    memcpy(connection->tls, other->tls, sizeof connection->tls);
    memcpy(connection->forward.home, other->forward.home, sizeof connection->forward.home);
    memcpy(connection->forward.cell, other->forward.cell, sizeof connection->forward.cell);
    connection->certificate = other->certificate;
    connection->certificate_read = other->certificate_read;
    connection->guest = other->guest;
    connection->judged = other->judged;
    connection->uid = other->uid;
    connection->renew_ns = connection->found_ns = 0;
    return OK;
}

enum err connection_begin(struct connection *connection)
{
    enum err err = open_transport(connection, connection, &connection->error);
    if (err != OK)
        return err;
    connection->begun_ns = connection->env->ops->mono_ns(connection->env);
    connection->awaited = !connection->known || !location_remember(connection, connection->known) ||
                          contract_traits(&connection->contract)->byzantine;
    if (connection->awaited) {
        find(connection);
    } else {
        begin(connection);
        connection->ready(connection->events.ctx, OK);
    }
    return OK;
}

/* Replicas do not leave it to a guest to find only what it may use. */
struct executor *connection_executor(struct connection *connection)
{
    return connection->guest ? &connection->whence.executor
                             : remote_executor(connection->stack.remote);
}

struct joint_part *connection_join(const struct connection *connection, struct joint *joint)
{
    struct joint_part *part =
        joint_add(joint, remote_executor(connection->stack.remote), connection->uuid);
    part->isolated.seals = connection_options(connection).seals;
    part->cell = connection->forward.cell;
    joint->three_phase &= connection->contract.commit == COMMIT_3PC;
    return part;
}

void connection_tick(struct connection *connection, uint64_t now)
{
    location_follow(connection, now);
    proof_tick(connection);
    deletion_tick(connection, now);
    seen_file_write(connection, now);
    certificate_tick(connection, now);
}

void connection_give_up(struct connection *connection)
{
    if (connection->stack.remote)
        remote_give_up(connection->stack.remote);
}

enum err connection_refusal(const struct connection *connection, struct store_error *why)
{
    if (connection->deletion.deleted)
        return err_say(
            why, ERR_STALE,
            connection->restricted
                ? "the volume '%s' is not granted to this machine any more, or was deleted"
                : "the volume '%s' has been deleted",
            connection->volume);
    if (connection->refused)
        return err_say(why, ERR_ACCES, "the cell refuses this machine: %s",
                       certificate_remedy(connection).text);
    return OK;
}

const char *connection_settings(const struct connection *connection, char out[CLIENT_SETTINGS_MAX])
{
    struct contract running = connection->opened_with;
    if (!connection->stack.remote || connection->isolated || connection->guest)
        return NULL;
    if (running.cache == CACHE_WRITE_BACK && !contract_has_tokens(&running) &&
        !remote_writes_back(connection->stack.remote))
        running.cache = CACHE_INVALIDATE;
    return contract_client_settings(&running, out);
}

bool connection_stalled(const struct connection *connection)
{
    return !connection->stack.remote ||
           remote_silent(connection->stack.remote) > connection->contract.failover_ns + STALLED_NS;
}

void connection_close(struct connection *connection, void (*closed)(void *ctx), void *ctx)
{
    connection->closing = true;
    connection->closed = closed;
    connection->closed_ctx = ctx;
    seen_file_write(connection, UINT64_MAX);
    end_remote(connection);
    signer_free(connection->home_key);
    connection->home_key = NULL;
    whence_free(&connection->whence);
    location_stop(connection);
    if (connection->transport)
        transport_close(connection->transport, GRACE_MS, transport_ended, connection);
    else
        closed(ctx);
}

void connection_free(struct connection *connection)
{
    discovery_end(connection->seeking.discovery);
    connection->seeking.discovery = NULL;
    arena_free(&connection->arena);
    json_decref(connection->told);
    json_decref(connection->writable);
    connection->told = NULL;
    free(connection->file);
    connection->file = NULL;
}
