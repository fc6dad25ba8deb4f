/* SPDX-License-Identifier: MIT
 *
 * server.c: see server.h.
 */
#include "core/chunk/server.h"

#include <bsd/sys/queue.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/copy_file.h"

#define HELD_MOST (UINT64_C(64) << 20)
#define READERS   2u /* the node's stores need workers, too */

struct work {
    struct env_job job;
    TAILQ_ENTRY(work) link;
    struct chunk_server *server;
    struct lane *lane;
    uint32_t from;
    uint64_t serial, held;
    struct copy_files files;
    struct chunk_packet request; /* its payload or names lie in `memory` */
    uint8_t *memory;             /* of a read: the frames that were read */
    struct copy_list list;
    struct env_space space;
    enum err err;
};

TAILQ_HEAD(works, work);

struct lane {
    struct works waiting, running;
    uint32_t free; /* workers that it may still take */
};

struct chunk_server {
    struct env *env;
    struct net *net;
    struct lane changes, reads;
    uint64_t held;
    bool stopped;
    struct arena arena;
    char disk[];
};

/* --- on a worker --- */

static enum err delete_all(const struct work *work)
{
    enum err err = OK;
    for (uint32_t i = 0; i < work->request.name_count; i++) {
        enum err one = copy_delete(&work->files, work->request.names[i]);
        err = err != OK ? err : one;
    }
    return err;
}

static void run(struct env_job *job)
{
    struct work *work = OWNER(job, struct work, job);
    const struct chunk_packet *request = &work->request;
    if (request->op == CHUNK_APPEND) {
        work->err = copy_append(&work->files, request);
    } else if (request->op == CHUNK_READ) {
        work->memory = allocated(malloc((size_t)request->pages * CHUNK_FRAME));
        work->err = copy_read(&work->files, request, work->memory);
    } else if (request->op == CHUNK_DELETE) {
        work->err = delete_all(work);
    } else if (request->op == CHUNK_LIST) {
        work->list.shard = request->shard;
        work->err = copy_list(&work->files, &work->list);
    }
    if (copy_space(&work->files, &work->space) != OK)
        work->space = (struct env_space){0, 0};
}

/* --- on the loop --- */

static void answer(const struct work *work)
{
    struct chunk_server *server = work->server;
    struct message message = {
        .kind = (enum message_kind)MESSAGE_CHUNK_ANSWER, .serial = work->serial, .err = work->err};
    struct chunk_packet packet = {
        .op = work->request.op, .total = work->space.total, .available = work->space.available};
    if (work->err == OK && packet.op == CHUNK_READ) {
        packet.pages = work->request.pages;
        packet.payload = (struct bytes){work->memory, (size_t)packet.pages * CHUNK_FRAME};
    } else if (work->err == OK && packet.op == CHUNK_LIST) {
        packet.names = work->list.names;
        packet.name_count = work->list.count;
        packet.shard = work->list.shard;
    }
    memcpy(message.volume, work->files.volume, sizeof message.volume);
    if (!server->stopped) /* an answer that cannot be sent is asked for again */
        (void)chunk_packet_send(server->net, work->from, &message, &packet, &server->arena);
}

static void work_free(struct work *work)
{
    INVARIANT(work->server->held >= work->held);
    work->server->held -= work->held;
    free(work->memory);
    free(work->list.names);
    free(work);
}

static void start(struct chunk_server *server, struct lane *lane)
{
    struct work *work;
    while (!server->stopped && lane->free && (work = TAILQ_FIRST(&lane->waiting))) {
        TAILQ_REMOVE(&lane->waiting, work, link);
        INVARIANT(lane != &server->changes || TAILQ_EMPTY(&lane->running)); /* S2 */
        TAILQ_INSERT_TAIL(&lane->running, work, link);
        lane->free--;
        server->env->ops->submit(server->env, &work->job);
    }
}

static void done(struct env_job *job)
{
    struct work *work = OWNER(job, struct work, job);
    struct chunk_server *server = work->server;
    struct lane *lane = work->lane;
    TAILQ_REMOVE(&lane->running, work, link);
    lane->free++;
    answer(work);
    work_free(work);
    start(server, lane);
}

static enum err admit(const struct chunk_server *server, const struct chunk_packet *request)
{
    bool moves_pages = request->op == CHUNK_APPEND || request->op == CHUNK_READ;
    if (request->op < CHUNK_SPACE || request->op > CHUNK_LIST || request->disk != 0)
        return ERR_NOTSUP;
    if ((moves_pages && !request->pages) ||
        (request->op == CHUNK_APPEND) != (request->payload.len > 0) ||
        (request->op != CHUNK_DELETE && request->name_count))
        return ERR_INVAL;
    return server->held < HELD_MOST ? OK : ERR_AGAIN; /* S4 */
}

/* The message's memory is not the server's to keep. */
static void keep_request(struct work *work)
{
    struct chunk_packet *request = &work->request;
    bool names = request->name_count > 0;
    size_t len = names ? request->name_count * sizeof *request->names : request->payload.len;
    work->held = sizeof *work + len;
    work->server->held += work->held;
    if (!len)
        return;
    work->memory = allocated(malloc(len));
    memcpy(work->memory, names ? (const void *)request->names : request->payload.data, len);
    if (names)
        request->names = (const struct chunk_name *)(void *)work->memory;
    else
        request->payload.data = work->memory;
}

void chunk_server_deliver(struct chunk_server *server, uint32_t from, const struct message *message)
{
    struct work *work = zalloc(sizeof *work);
    INVARIANT((uint32_t)message->kind == MESSAGE_CHUNK_REQUEST);
    work->job = (struct env_job){.run = run, .done = done};
    work->server = server;
    work->from = from;
    work->serial = message->serial;
    work->files = (struct copy_files){.env = server->env, .disk = server->disk};
    memcpy(work->files.volume, message->volume, sizeof work->files.volume);
    arena_reset(&server->arena);
    work->err =
        chunk_packet_decode(message->body, message->payload, &server->arena, &work->request);
    if (work->err == OK)
        work->err = admit(server, &work->request);
    if (work->err != OK) {
        answer(work);
        work_free(work);
        return;
    }
    bool changes = work->request.op == CHUNK_APPEND || work->request.op == CHUNK_DELETE;
    work->lane = changes ? &server->changes : &server->reads;
    keep_request(work);
    TAILQ_INSERT_TAIL(&work->lane->waiting, work, link);
    start(server, work->lane);
}

/* --- making and ending --- */

static void lane_init(struct lane *lane, uint32_t workers)
{
    TAILQ_INIT(&lane->waiting);
    TAILQ_INIT(&lane->running);
    lane->free = workers;
}

struct chunk_server *chunk_server_new(struct env *env, struct net *net, const char *disk)
{
    size_t len = strlen(disk);
    struct chunk_server *server = zalloc(sizeof *server + len + 1);
    INVARIANT(len < COPY_ROOT_MAX);
    server->env = env;
    server->net = net;
    memcpy(server->disk, disk, len);
    lane_init(&server->changes, 1);
    lane_init(&server->reads, READERS);
    arena_init(&server->arena);
    return server;
}

void chunk_server_stop(struct chunk_server *server)
{
    server->stopped = true;
}

static void works_free(struct works *works)
{
    for (struct work *work = TAILQ_FIRST(works), *next; work; work = next) {
        next = TAILQ_NEXT(work, link);
        work_free(work);
    }
}

void chunk_server_free(struct chunk_server *server)
{
    if (!server)
        return;
    works_free(&server->changes.waiting);
    works_free(&server->changes.running);
    works_free(&server->reads.waiting);
    works_free(&server->reads.running);
    INVARIANT(server->held == 0);
    arena_free(&server->arena);
    free(server);
}
