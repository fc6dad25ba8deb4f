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
    uint32_t first; /* a node of the source */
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

static void take_nodes(struct link *link, struct bytes text)
{
    struct cell_file *source = zalloc(sizeof *source);
    json_t *nodes = json_loadb((const char *)text.data, text.len, 0, NULL);
    bool sound = cell_nodes_read(nodes, source);
    for (uint32_t i = 0; sound && i < source->node_count; i++)
        transport_place(link->transport, source->nodes[i].number, source->nodes[i].address);
    json_decref(nodes);
    free(source);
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
    if (!link->arrival || partition->deaf || wire_decode(bytes, &link->arena, &message) != OK)
        return;
    bool ours = memcmp(message.volume, link->move->uuid, sizeof message.volume) == 0;
    note_heard(link, from);
    if (message.kind == MESSAGE_ANSWER)
        take_nodes(link, message.call.text);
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

static void begin_arrival(struct link *link, const struct cell_file *source)
{
    struct move *move = link->move;
    struct cell *cell = move->cell;
    struct net *net = transport_net(link->transport);
    uint32_t nodes[CELL_NODES_MAX];
    INVARIANT(!link->arrival && source->node_count > 0 && source->node_count <= CELL_NODES_MAX);
    for (uint32_t i = 0; i < source->node_count; i++) {
        nodes[i] = source->nodes[i].number;
        transport_place(link->transport, nodes[i], source->nodes[i].address);
    }
    link->first = source->nodes[0].number;
    net->ops->listen(net, deliver, link);
    link->net.ops = &link_ops;
    const struct arrival_options options = {
        .env = cell->env,
        .net = &link->net,
        .registry = cell->registry,
        .self = cell->file.node,
        .sources = nodes,
        .source_count = source->node_count,
        .timing = contract_timing(&volume_of(cell, move->uuid)->contract),
        .say = says,
        .failed = failed,
        .import = import_of,
        .ctx = link};
    link->arrival = arrival_new(&options, &move->in, move->in_revision);
}

struct link *link_open(struct move *move)
{
    struct cell *cell = move->cell;
    struct store_error error = {"the list of its nodes is not understood"};
    struct link *link = zalloc(sizeof *link);
    struct cell_file *source = zalloc(sizeof *source);
    char uuid[33];
    INVARIANT(!move->link && move_in(move) && move->in.state <= MIGRATION_DECIDED);
    record_uuid_print(move->uuid, uuid);
    snprintf(link->dir, sizeof link->dir, "%s/migration-%s", cell->tls, uuid);
    link->move = move;
    const struct transport_options options = {
        .loop = &cell->loop, .dir = link->dir, .name = "client", .ctx = link};
    bool opened = cell_nodes_read(json_object_get(move->credentials, "nodes"), source) &&
                  source->node_count > 0 && write_files(link, &error) == OK &&
                  transport_open(&options, &link->transport, &error) == OK;
    if (opened) {
        arena_init(&link->arena);
        begin_arrival(link, source);
    } else {
        journal_error("volume %s: cannot connect to the cell '%s': %s", move->in.name,
                      move->in.other.name, error.text);
        free(link);
    }
    free(source);
    return opened ? link : NULL;
}

static void closed(void *ctx)
{
    struct link *link = ctx;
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

void link_ask_for_nodes(struct link *link)
{
    struct message call = {.kind = MESSAGE_CALL};
    call.call.text = bytes_from(ORIGIN_NODES);
    arena_reset(&link->arena);
    if (link->gateway) /* the next tick asks again */
        (void)wire_send(&link->net, link->gateway, &call, NULL, 0, &link->arena);
}

const char *link_trouble(const struct link *link)
{
    return transport_trouble(link->transport, link->first);
}
