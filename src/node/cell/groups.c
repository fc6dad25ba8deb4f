/* SPDX-License-Identifier: MIT
 *
 * groups.c: see groups.h.
 */
#include "node/cell/groups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/multicast/groups/groups.h"
#include "core/wire/message.h"
#include "io/json.h"
#include "node/cell/cell_private.h"

#define READ_BYTES      (128u << 10)
#define WRITES_PER_TURN 64u /* to one program, so that a long history does not hold up the loop */

struct program {
    uv_poll_t poll;
    LIST_ENTRY(program) link;
    struct group_member *member;
    char group[RECORD_NAME_MAX];
    int fd, events;
    bool blocked; /* the socket takes no more */
    bool ended;
};

struct cell_groups {
    struct cell *cell;
    struct groups *groups;
    uv_prepare_t turn;
    LIST_HEAD(, program) programs;
    uint8_t input[READ_BYTES];
};

/* --- a program's socket --- */

static void closed(uv_handle_t *handle)
{
    struct program *program = OWNER(handle, struct program, poll);
    close(program->fd);
    free(program);
}

static void disconnect(struct program *program)
{
    group_member_release(program->member);
    LIST_REMOVE(program, link);
    uv_close((uv_handle_t *)&program->poll, closed);
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct program *program = OWNER(poll, struct program, poll);
    struct cell_groups *all = poll->data;
    if (status < 0) {
        disconnect(program);
        return;
    }
    if (events & UV_WRITABLE)
        program->blocked = false;
    if (!(events & UV_READABLE))
        return;
    ssize_t got = recv(program->fd, all->input, sizeof all->input, MSG_DONTWAIT);
    if (got > 0)
        group_member_input(program->member, (struct bytes){all->input, (size_t)got});
    else if (got == 0)
        group_member_input_end(program->member);
    else if (errno != EAGAIN && errno != EINTR)
        disconnect(program);
}

/* False: the program has closed its socket. */
static bool write_events(struct program *program)
{
    for (unsigned writes = 0; !program->blocked; writes++) {
        struct bytes output = group_member_output(program->member);
        if (output.len == 0)
            return true;
        ssize_t sent = send(program->fd, output.data, output.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0 && errno != EAGAIN && errno != EINTR)
            return false;
        if (sent > 0)
            group_member_output_taken(program->member, (size_t)sent);
        program->blocked = sent < (ssize_t)output.len || writes == WRITES_PER_TURN;
    }
    return true;
}

/* A program that does not read learns of the end when it tries to send. */
static void note_end(struct program *program)
{
    enum group_end end = GROUP_LEFT;
    const char *sentence = program->ended ? NULL : group_member_ended(program->member, &end);
    if (!sentence)
        return;
    program->ended = true;
    shutdown(program->fd, SHUT_RD);
    if (end != GROUP_LEFT)
        journal("group %s: %s", program->group, sentence);
}

static void serve(struct program *program)
{
    note_end(program);
    if (!write_events(program) || group_member_finished(program->member)) {
        disconnect(program);
        return;
    }
    int events = (group_member_wants_input(program->member) ? UV_READABLE : 0) |
                 (program->blocked ? UV_WRITABLE : 0);
    if (events != program->events)
        INVARIANT(uv_poll_start(&program->poll, events, on_socket) == 0);
    program->events = events;
}

/* libuv runs the handle that was started last first, so the transport's flush follows this. */
static void on_turn(uv_prepare_t *turn)
{
    struct cell_groups *all = OWNER(turn, struct cell_groups, turn);
    groups_turn(all->groups);
    for (struct program *program = LIST_FIRST(&all->programs), *next; program; program = next) {
        next = LIST_NEXT(program, link);
        serve(program);
    }
}

/* --- the cell --- */

static void send_packet(void *ctx, uint32_t node, const struct env_iov pieces[2])
{
    struct cell *cell = ctx;
    const struct message message = {.kind = MESSAGE_MULTICAST};
    arena_reset(&cell->out);
    wire_send(&cell->versions.net, node, &message, pieces, pieces[1].len ? 2 : 1, &cell->out);
}

static const char *node_name(void *ctx, uint32_t number)
{
    const struct cell_node *node = cell_node(ctx, number);
    return node ? node->record.name : NULL;
}

/* Made at the first use: a node without groups does no work for them. */
static struct cell_groups *groups_of(struct cell *cell)
{
    if (cell->groups)
        return cell->groups;
    struct cell_groups *all = zalloc(sizeof *all);
    all->cell = cell;
    all->groups = groups_new(&(struct groups_options){.env = cell->env,
                                                      .registry = cell->registry,
                                                      .net = &cell->versions.net,
                                                      .node = cell->file.node,
                                                      .send = send_packet,
                                                      .node_name = node_name,
                                                      .ctx = cell});
    INVARIANT(uv_prepare_init(&cell->loop, &all->turn) == 0);
    INVARIANT(uv_prepare_start(&all->turn, on_turn) == 0);
    cell->groups = all;
    return all;
}

void cell_groups_deliver(struct cell *cell, uint32_t from, struct bytes packet)
{
    if (!cell->stopping)
        groups_deliver(groups_of(cell)->groups, from, packet);
}

void cell_groups_stop(struct cell *cell)
{
    if (cell->groups)
        groups_stop(cell->groups->groups);
}

/* --- the request --- */

static bool read_size(const json_t *json, const char *name, uint64_t *bytes)
{
    if (json_object_get(json, name))
        *bytes = (uint64_t)json_get_integer(json, name);
    return *bytes >= GROUP_BYTES_MIN && *bytes <= GROUP_BYTES_MAX;
}

/* NULL, or what is wrong. */
static const char *read_request(const json_t *json, struct group_request *out)
{
    const char *name = json_get_string(json, "name"), *order = json_get_string(json, "order");
    *out = (struct group_request){.order = order ? group_order_parse(order) : CAST_ORDERS,
                                  .history = json_get_true(json, "history"),
                                  .safe = json_get_true(json, "safe"),
                                  .force = json_get_true(json, "force"),
                                  .keep_bytes = GROUP_KEEP_DEFAULT,
                                  .buffer_bytes = GROUP_BUFFER_DEFAULT};
    if (!name || !record_name_sound(name))
        return "A group's name has 1 to 63 letters, digits, '-', '_' and '.'.";
    snprintf(out->name, sizeof out->name, "%s", name);
    if (json_object_get(json, "order") && out->order == CAST_ORDERS)
        return "The order is fifo, causal, sequencer or agreed.";
    if (!read_size(json, "keep", &out->keep_bytes) ||
        !read_size(json, "buffer", &out->buffer_bytes))
        return "The sizes of the history and of the buffer are 1 MiB to 1 GiB.";
    return NULL;
}

static void attach(struct cell_groups *all, struct group_member *member, const char *group, int fd)
{
    static const char accepted[] = "{\"ok\":true}\n";
    struct program *program = zalloc(sizeof *program);
    program->member = member;
    program->fd = fd;
    snprintf(program->group, sizeof program->group, "%s", group);
    INVARIANT(uv_poll_init(&all->cell->loop, &program->poll, fd) == 0);
    program->poll.data = all;
    LIST_INSERT_HEAD(&all->programs, program, link);
    if (send(fd, accepted, sizeof accepted - 1, MSG_DONTWAIT | MSG_NOSIGNAL) !=
        (ssize_t)sizeof accepted - 1)
        disconnect(program);
}

void request_group(struct ask *ask)
{
    struct group_request request;
    const char *wrong = read_request(ask->json, &request);
    if (wrong) {
        ask_fail(ask, ERR_USAGE, "%s", wrong);
        return;
    }
    struct cell_groups *all = groups_of(ask->cell);
    struct group_member *member = group_member_join(all->groups, &request);
    int fd = member ? control_detach(ask->control) : -1;
    if (fd >= 0) {
        attach(all, member, request.name, fd);
        ask_done(ask);
    } else if (member) {
        group_member_release(member);
        ask_fail(ask, ERR_LIMIT, "The node has no descriptor left for the connection.");
    } else {
        ask_fail(ask, ERR_LIMIT, "This node has %u members of groups, which is the maximum.",
                 GROUPS_MEMBERS_MAX);
    }
}
