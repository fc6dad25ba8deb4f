/* SPDX-License-Identifier: MIT
 *
 * link.c: a target node's connection to the source cell, where it is a client with the certificate
 * of this move. The files are in HOME/tls/migration-UUID while the link is open.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/chunk/origin.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/chunks/report.h"
#include "node/cell/migration/private.h"
#include "node/cell/volumes/host.h"

#define PLACE_MAX  (HOME_PATH_MAX + 128)
#define GRACE_MS   100u
#define GATEWAY_NS (3000 * CELL_MS) /* of silence, until another node becomes the gateway */

struct link {
    struct move *move;
    char dir[PLACE_MAX];
    struct transport *transport;
    struct net net; /* around it: a partition on request (node/cell/partition.h) holds here too */
    struct arrival *arrival;
    struct arena arena;
    json_t *credentials;                        /* that are in use */
    uint32_t nodes[CELL_NODES_MAX], node_count; /* of the source */
    uint32_t gateway;
    uint64_t gateway_heard;
};

static enum err link_send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    const struct link *link = OWNER(net, struct link, net);
    struct net *inner = transport_net(link->transport);
    return link->move->cell->partition.mute ? OK : inner->ops->send(inner, to, pieces, count);
}

static struct net_flow link_flow(struct net *net, uint32_t peer)
{
    return net_flow_of(transport_net(OWNER(net, struct link, net)->transport), peer);
}

static const struct net_ops link_ops = {.send = link_send, .flow = link_flow};

static void place(struct link *link, uint32_t index, uint32_t node, const char *address)
{
    INVARIANT(index < CELL_NODES_MAX);
    transport_place(link->transport, node, address);
    link->nodes[index] = node;
    link->node_count = index + 1;
}

/* CN2. False: the link is a move's, or no contact has named the nodes yet. */
static bool take_partner(struct link *link)
{
    const struct move *move = link->move;
    struct partner partner;
    struct node_address one;
    uint32_t count = 0;
    if (partner_of(move->cell->catalog, move->uuid, move->in.serial, &partner))
        while (addresses_next(&partner.addresses, &one) && one.node)
            place(link, count++, one.node, one.address);
    return count > 0;
}

/* False: the list is not valid. `is_news`: the source has just sent it. */
static bool take_nodes(struct link *link, const json_t *nodes, bool is_news)
{
    struct cell_file *source = zalloc(sizeof *source);
    const bool sound = cell_nodes_read(nodes, source) && source->node_count > 0;
    if (sound && is_news)
        contact_take_nodes(link->move, source);
    if (sound && link->transport && !take_partner(link))
        for (uint32_t i = 0; i < source->node_count; i++)
            place(link, i, source->nodes[i].number, source->nodes[i].address);
    free(source);
    return sound;
}

static void take_answer(struct link *link, const struct message *message)
{
    const struct bytes text = message->call.text;
    json_t *answer = json_loadb((const char *)text.data, text.len, 0, NULL);
    const json_t *credentials = json_object_get(answer, "credentials");
    if (take_nodes(link, credentials ? json_object_get(credentials, "nodes") : answer, true) &&
        credentials)
        settings_take(link->move, message->serial, answer);
    json_decref(answer);
}

static void note_heard(struct link *link, uint32_t from)
{
    uint64_t now = cell_now(link->move->cell);
    if (!link->gateway || now - link->gateway_heard > GATEWAY_NS)
        link->gateway = from;
    if (link->gateway == from)
        link->gateway_heard = now;
}

static void take_chunk(const struct link *link, uint32_t from, const struct message *message)
{
    const struct cell_volume *volume = volume_of(link->move->cell, link->move->uuid);
    struct chunk_keeper *keeper = volume ? chunks_keeper_of(volume) : NULL;
    if (keeper)
        chunk_keeper_origin_answered(keeper, from, message);
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct link *link = ctx;
    const struct partition *partition = &link->move->cell->partition;
    struct message message;
    arena_reset(&link->arena);
    if (!link->arrival || partition->deaf || wire_receive(bytes, &link->arena, &message) != OK)
        return;
    bool ours = memcmp(message.volume, link->move->uuid, sizeof message.volume) == 0;
    note_heard(link, from);
    if (message.kind == MESSAGE_ANSWER)
        take_answer(link, &message);
    else if (ours && message.kind == MESSAGE_CHUNK_ANSWER)
        take_chunk(link, from, &message);
    else if (ours)
        arrival_deliver(link->arrival, from, &message);
}

static struct migration_import import_of(void *ctx)
{
    return import_progress(((const struct link *)ctx)->move);
}

static void says(void *ctx, const char *line)
{
    const struct link *link = ctx;
    journal("volume %s, from the cell '%s': %s", link->move->in.name, link->move->in.other.name,
            line);
}

static void failed(void *ctx, enum err err)
{
    const struct link *link = ctx;
    const struct cell_volume *volume = volume_of(link->move->cell, link->move->uuid);
    if (volume && volume->host)
        host_arrival_failed(volume->host, err);
}

static enum err write_files(const struct link *link, struct store_error *error)
{
    static const char *const files[][2] = {
        {"ca", "ca.crt"}, {"certificate", "client.crt"}, {"key", "client.key"}};
    char path[PLACE_MAX + 16];
    enum err err = OK;
    mkdir(link->dir, 0700); /* what fails here is told by the write */
    for (size_t i = 0; i < sizeof files / sizeof *files && err == OK; i++) {
        const char *text = json_get_string(link->move->credentials, files[i][0]);
        snprintf(path, sizeof path, "%s/%s", link->dir, files[i][1]);
        err = whole_file_write(path, bytes_from(text ? text : ""), 0600, error);
    }
    return err;
}

static bool preserve(void *ctx)
{
    const struct link *link = ctx;
    const struct host *host = volume_of(link->move->cell, link->move->uuid)->host;
    INVARIANT(host->arrival == link->arrival);
    return guard_preserves(host->guard, host->store, STAMP_ZERO);
}

static uint64_t awaiting(void *ctx)
{
    return migration_awaiting(move_out(((const struct link *)ctx)->move)).number;
}

static struct bytes anchor(void *ctx)
{
    const struct move *move = ((const struct link *)ctx)->move;
    char key[REGISTRY_KEY_MAX + 1];
    return catalog_key(move->cell->catalog, record_key_uuid(key, MIGRATION_ANCHOR, move->uuid))
        ->value;
}

static struct arrival_options options_of(struct link *link)
{
    const struct cell *cell = link->move->cell;
    INVARIANT(link->node_count > 0);
    return (struct arrival_options){
        .env = cell->env,
        .net = &link->net,
        .registry = cell->registry,
        .self = cell->file.node,
        .sources = link->nodes,
        .source_count = link->node_count,
        .timing = contract_timing(&volume_of(cell, link->move->uuid)->contract),
        .say = says,
        .failed = failed,
        .import = import_of,
        .preserve = preserve,
        .awaiting = awaiting,
        .anchor = anchor,
        .ctx = link};
}

static void use_credentials(struct link *link)
{
    json_decref(link->credentials);
    link->credentials = json_incref(link->move->credentials);
    take_nodes(link, json_object_get(link->credentials, "nodes"), false);
}

static void begin_arrival(struct link *link)
{
    struct net *net = transport_net(link->transport);
    INVARIANT(!link->arrival);
    use_credentials(link);
    net->ops->listen(net, deliver, link);
    link->net.ops = &link_ops;
    const struct arrival_options options = options_of(link);
    link->arrival = arrival_new(&options, &link->move->in, link->move->in_revision);
}

void link_refresh(struct link *link)
{
    const struct cell_volume *volume = volume_of(link->move->cell, link->move->uuid);
    struct store_error error;
    if (!volume || !volume->sound)
        return;
    if (link->move->credentials && !json_equal(link->credentials, link->move->credentials) &&
        write_files(link, &error) == OK &&
        transport_renew(link->transport, &error) == OK) /* else the next tick tries again */
        use_credentials(link);
    (void)take_partner(link); /* else the nodes stay */
    const struct arrival_options options = options_of(link);
    arrival_reconfigure(link->arrival, &options);
}

bool link_expires_soon(const struct link *link)
{
    char path[PLACE_MAX + 16];
    struct identity own;
    struct store_error error;
    (void)snprintf(path, sizeof path, "%s/client.crt", link->dir);
    return identity_load(path, &own, &error) == OK &&
           own.not_after - cell_wall(link->move->cell) / 1000000000 < identity_lasts(own.role) / 2;
}

struct link *link_open(struct move *move)
{
    struct cell *cell = move->cell;
    struct store_error error = {"the list of its nodes is not understood"};
    struct link *link = zalloc(sizeof *link);
    char uuid[33];
    INVARIANT(!move->link && move_in(move) && move->in.state != MIGRATION_CANCELLED);
    record_uuid_print(move->uuid, uuid);
    snprintf(link->dir, sizeof link->dir, "%s/migration-%s", cell->tls, uuid);
    link->move = move;
    const struct transport_options options = {
        .loop = &cell->loop, .dir = link->dir, .name = "client", .ctx = link};
    bool opened = take_nodes(link, json_object_get(move->credentials, "nodes"), false) &&
                  write_files(link, &error) == OK &&
                  transport_open(&options, &link->transport, &error) == OK;
    if (opened) {
        arena_init(&link->arena);
        begin_arrival(link);
    } else {
        journal_error("volume %s: cannot connect to the cell '%s': %s", move->in.name,
                      move->in.other.name, error.text);
        free(link);
    }
    return opened ? link : NULL;
}

static void closed(void *ctx)
{
    struct link *link = ctx;
    json_decref(link->credentials);
    arena_free(&link->arena);
    free(link);
}

void link_close(struct link *link)
{
    INVARIANT(link->arrival && link->move->link == link);
    arrival_free(link->arrival);
    link->arrival = NULL;
    home_remove_tree(link->dir);
    transport_close(link->transport, GRACE_MS, closed, link);
}

struct arrival *link_arrival(const struct link *link)
{
    return link->arrival;
}

struct net *link_net(struct link *link)
{
    return &link->net;
}

uint32_t link_gateway(const struct link *link)
{
    return link->gateway;
}

static void call(struct link *link, uint32_t node, uint64_t serial, const char *text)
{
    const struct message message = {
        .kind = MESSAGE_CALL, .serial = serial, .call.text = bytes_from(text)};
    arena_reset(&link->arena);
    (void)wire_send(&link->net, node, &message, NULL, 0, &link->arena);
}

void link_call(struct link *link, uint64_t serial, const char *text)
{
    if (link->gateway)
        call(link, link->gateway, serial, text);
}

void link_call_all(struct link *link, uint64_t serial, const char *text)
{
    for (uint32_t i = 0; i < link->node_count; i++)
        call(link, link->nodes[i], serial, text);
}

const char *link_trouble(const struct link *link)
{
    return transport_trouble(link->transport, link->nodes[0]);
}
