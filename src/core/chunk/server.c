/* SPDX-License-Identifier: MIT
 *
 * server.c: see server.h.
 */
#include "core/chunk/server.h"

#include <bsd/sys/queue.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/shared_copy.h"
#include "core/chunk/client.h"
#include "core/chunk/copy_quarantine.h"
#include "core/chunk/loop_read.h"
#include "core/registry/records.h"

#define HELD_MOST (UINT64_C(64) << 20)
#define MS        UINT64_C(1000000)
#define TICK_NS   (50 * MS) /* while another server is waited for */

struct work {
    struct env_job job;
    TAILQ_ENTRY(work) link;
    struct chunk_server *server;
    struct disk *disk; /* NULL: the node has no such disk */
    struct lane *lane;
    struct chunk_call call; /* of a pull, to its source; of an append, to the next copy */
    bool source_failed;
    bool stored; /* an append's own part is over, and it waits for the next copy */
    enum err next_err;
    struct chunk_copy suspect; /* the copy that has given it */
    uint32_t from;
    uint64_t serial, held, arrived_ns;
    struct copy_files files;
    struct chunk_packet request; /* its payload or names lie in `memory` */
    uint8_t *memory;             /* of a read: the frames that were read */
    struct shared *owner; /* of an append's payload, or of `memory`; NULL: that is malloc'd */
    struct work *joined;  /* the append that continues this one in the same job */
    struct copy_list list;
    struct chunk_name found;
    struct chunk_form form; /* of that copy */
    struct env_space space;
    enum err err;
};

TAILQ_HEAD(works, work);

struct lane {
    struct works waiting, running;
    uint32_t free; /* workers that it may still take */
};

struct disk {
    LIST_ENTRY(disk) link;
    uint32_t number;
    enum chunk_disk_state state;
    struct chunk_disk_condition condition;
    struct copy_quarantine quarantine;
    struct lane changes, reads;
    struct works pulling;            /* and appends that are `stored` */
    struct loop_reader *loop_reader; /* NULL: workers do all reads */
    uint64_t held;
    char path[];
};

struct chunk_server {
    struct env *env;
    struct net *net;
    LIST_HEAD(, disk) disks; /* removed ones stay: a worker may still use them */
    struct chunk_client client;
    struct env_timer tick;
    void (*submit)(void *ctx, uint32_t disk, struct env_job *job);
    void *ctx;
    const struct copy_quarantine_ops *quarantine;
    uint64_t incarnation;
    bool stopped;
    struct arena arena;
};

/* --- on a worker --- */

static enum err use_copy(const struct work *work, const struct copy_files *files,
                         struct chunk_name name)
{
    return work->request.op == CHUNK_CHECK ? copy_exists(files, name)
                                           : copy_read(files, &work->request, work->memory);
}

/* CQ2 */
static enum err use_or_restore(const struct work *work, struct chunk_name name)
{
    char data[COPY_ROOT_MAX];
    enum err err = use_copy(work, &work->files, name);
    if (err != ERR_NOENT)
        return err;
    struct copy_files files =
        copy_quarantine_restore(&work->disk->quarantine, &work->files, name, data);
    return use_copy(work, &files, name);
}

/* Leaves the missing names at the start of the request's. */
static enum err find_missing(struct work *work)
{
    struct chunk_name *names = (struct chunk_name *)(void *)work->memory;
    uint32_t count = 0;
    for (uint32_t i = 0; i < work->request.name_count; i++) {
        enum err err = use_or_restore(work, names[i]);
        if (err == ERR_NOENT)
            names[count++] = names[i];
        else if (err != OK)
            return err;
    }
    work->request.name_count = count;
    return OK;
}

static enum err delete_all(const struct work *work)
{
    enum err err = OK;
    for (uint32_t i = 0; i < work->request.name_count; i++) {
        struct chunk_name name = work->request.names[i];
        enum err one = work->request.op == CHUNK_DELETE
                           ? copy_delete(&work->files, name)
                           : copy_quarantine_put(&work->disk->quarantine, &work->files, name,
                                                 work->arrived_ns);
        err = err != OK ? err : one;
    }
    return err;
}

static enum err append_all(const struct work *work)
{
    struct chunk_packet requests[COPY_APPENDS_MAX];
    uint32_t count = 0;
    for (const struct work *one = work; one; one = one->joined) {
        INVARIANT(count < COPY_APPENDS_MAX);
        requests[count++] = one->request;
    }
    return copy_append(&work->files, requests, count);
}

static enum err perform(struct work *work)
{
    const struct chunk_packet *request = &work->request;
    switch (request->op) {
    case CHUNK_APPEND:
    case CHUNK_PULL:
        return append_all(work);
    case CHUNK_READ:
    case CHUNK_VERIFY:
        work->owner = shared_new((size_t)request->pages * CHUNK_FRAME, &work->memory);
        return use_or_restore(work, request->name);
    case CHUNK_FIND:
        return copy_find(&work->files, request, &work->found, &work->form);
    case CHUNK_DELETE:
    case CHUNK_QUARANTINE:
        return delete_all(work);
    case CHUNK_LIST:
        work->list.shard = request->shard;
        return copy_list(&work->files, &work->list);
    case CHUNK_CHECK:
        return find_missing(work);
    default:
        INVARIANT(request->op == CHUNK_SPACE);
        return OK;
    }
}

/* S5: the disk is there before and after. */
static void run(struct env_job *job)
{
    struct work *work = OWNER(job, struct work, job);
    bool present = copy_disk_present(&work->files) == OK;
    if (present)
        work->err = perform(work);
    if (!present || copy_disk_present(&work->files) != OK)
        work->err = ERR_IO;
    else if (copy_space(&work->files, &work->space) != OK)
        work->space = (struct env_space){0, 0};
}

/* --- on the loop --- */

static uint32_t list_disks(const struct chunk_server *server, uint32_t numbers[CHUNK_DISKS_MAX])
{
    uint32_t count = 0;
    for (const struct disk *disk = LIST_FIRST(&server->disks); disk; disk = LIST_NEXT(disk, link))
        if (disk->number && disk->state != CHUNK_DISK_UNKNOWN) {
            INVARIANT(count < CHUNK_DISKS_MAX);
            numbers[count++] = disk->number;
        }
    return count;
}

/* Moves the wanted frames of a read together, and counts them. */
static uint32_t drop_unwanted(const struct work *work)
{
    uint32_t kept = 0;
    for (uint32_t page = 0; page < work->request.pages; page++) {
        if (chunk_page_set_has(&work->request.unwanted, page))
            continue;
        if (kept < page)
            memcpy(work->memory + (size_t)kept * CHUNK_FRAME,
                   work->memory + (size_t)page * CHUNK_FRAME, CHUNK_FRAME);
        kept++;
    }
    return kept;
}

static void answer(const struct work *work)
{
    struct chunk_server *server = work->server;
    uint32_t disks[CHUNK_DISKS_MAX];
    struct message message = {
        .kind = MESSAGE_CHUNK_ANSWER, .serial = work->serial, .err = work->err};
    struct chunk_packet packet = {.op = work->request.op,
                                  .total = work->space.total,
                                  .available = work->space.available,
                                  .source_failed = work->source_failed,
                                  .source = work->suspect,
                                  .disk_state = work->disk ? work->disk->state : CHUNK_DISK_UNKNOWN,
                                  .incarnation = server->incarnation};
    if (work->disk)
        packet.condition = work->disk->condition;
    if (packet.op == CHUNK_SPACE) {
        packet.disks = disks;
        packet.disk_count = list_disks(server, disks);
    } else if (work->err == OK && packet.op == CHUNK_READ) {
        packet.pages = drop_unwanted(work);
        packet.payload = (struct bytes){work->memory, (size_t)packet.pages * CHUNK_FRAME};
        packet.owner = work->owner;
    } else if (work->err == OK && packet.op == CHUNK_LIST) {
        packet.names = work->list.names;
        packet.name_count = work->list.count;
        packet.shard = work->list.shard;
    } else if (work->err == OK && packet.op == CHUNK_CHECK) {
        packet.names = work->request.names;
        packet.name_count = work->request.name_count;
    } else if (work->err == OK && packet.op == CHUNK_FIND) {
        packet.name = work->found;
        packet.form = work->form;
    }
    memcpy(message.volume, work->files.volume, sizeof message.volume);
    if (!server->stopped) /* an answer that cannot be sent is asked for again */
        (void)chunk_packet_send(server->net, work->from, &message, &packet, &server->arena);
}

static void work_free(struct work *work)
{
    if (work->held) {
        INVARIANT(work->disk->held >= work->held);
        work->disk->held -= work->held;
    }
    if (!work->owner)
        free(work->memory);
    shared_unref(work->owner);
    free(work->list.names);
    free(work);
}

/* Group commit: the waiting appends that continue this one share its job and its sync. */
static void join_appends(struct lane *lane, struct work *last)
{
    struct work *work = TAILQ_FIRST(&lane->waiting), *next;
    for (uint32_t count = 1; work && work->request.op == CHUNK_APPEND && count < COPY_APPENDS_MAX;
         work = next) {
        next = TAILQ_NEXT(work, link);
        if (memcmp(work->files.volume, last->files.volume, sizeof work->files.volume) != 0 ||
            !copy_continues(&last->request, &work->request))
            continue;
        TAILQ_REMOVE(&lane->waiting, work, link);
        TAILQ_INSERT_TAIL(&lane->running, work, link);
        last = last->joined = work;
        count++;
    }
}

static void start(struct chunk_server *server, struct lane *lane)
{
    struct work *work;
    while (!server->stopped && lane->free && (work = TAILQ_FIRST(&lane->waiting))) {
        TAILQ_REMOVE(&lane->waiting, work, link);
        INVARIANT(lane != &work->disk->changes || TAILQ_EMPTY(&lane->running)); /* S2 */
        TAILQ_INSERT_TAIL(&lane->running, work, link);
        lane->free--;
        if (work->request.op == CHUNK_APPEND)
            join_appends(lane, work);
        if (server->submit)
            server->submit(server->ctx, work->disk->number, &work->job);
        else
            server->env->ops->submit(server->env, &work->job);
    }
}

static struct loop_reader *loop_reader_for(const struct work *work)
{
    return work->request.op == CHUNK_READ ? work->disk->loop_reader : NULL;
}

/* S1 */
static void finish(struct work *work)
{
    if (work->err == OK && loop_reader_for(work))
        loop_reader_note(loop_reader_for(work), work->request.name.chunk);
    chunk_call_cancel(&work->server->client, &work->call);
    if (work->err == OK && work->next_err != OK) {
        work->err = work->next_err;
        work->source_failed = true;
    }
    answer(work);
    work_free(work);
}

static void done(struct env_job *job)
{
    struct work *work = OWNER(job, struct work, job);
    struct chunk_server *server = work->server;
    struct lane *lane = work->lane;
    const struct env_space space = work->space;
    const enum err err = work->err;
    for (struct work *next; work; work = next) {
        next = work->joined;
        TAILQ_REMOVE(&lane->running, work, link);
        work->space = space;
        work->err = err;
        work->stored = err == OK && work->call.active && !MUTANT(chunk_chain_answers_early);
        if (work->stored)
            TAILQ_INSERT_TAIL(&work->disk->pulling, work, link);
        else
            finish(work);
    }
    lane->free++;
    start(server, lane);
}

static void enqueue(struct work *work)
{
    uint32_t op = work->request.op;
    bool changes =
        op == CHUNK_APPEND || op == CHUNK_PULL || op == CHUNK_DELETE || op == CHUNK_QUARANTINE;
    if (op == CHUNK_DELETE && work->disk->condition.ahead) /* S7 */
        work->request.op = CHUNK_QUARANTINE;
    work->lane = changes ? &work->disk->changes : &work->disk->reads;
    TAILQ_INSERT_TAIL(&work->lane->waiting, work, link);
    start(work->server, work->lane);
}

static bool reads_on_loop(struct work *work)
{
    struct loop_reader *reader = loop_reader_for(work);
    return reader && loop_read_begin(reader, &work->files, &work->request, work);
}

/* S3 */
static void loop_read_done(void *ctx, uint8_t *frames)
{
    struct work *work = ctx;
    work->memory = frames;
    if (frames)
        finish(work);
    else
        enqueue(work);
}

/* A message's memory is not the server's to keep. */
static const void *keep(struct work *work, const void *data, size_t len)
{
    INVARIANT(!work->memory && len > 0);
    work->memory = allocated(malloc(len));
    return memcpy(work->memory, data, len);
}

/* --- pulls and chains --- */

static void tick(struct env_timer *timer)
{
    struct chunk_server *server = OWNER(timer, struct chunk_server, tick);
    chunk_client_tick(&server->client);
    if (!TAILQ_EMPTY(&server->client.calls))
        server->env->ops->timer_start(server->env, timer, TICK_NS);
}

/* work->call has its node and `done`. */
static void call_other(struct work *work, const struct chunk_packet *request)
{
    struct chunk_server *server = work->server;
    if (TAILQ_EMPTY(&server->client.calls))
        server->env->ops->timer_start(server->env, &server->tick, TICK_NS);
    work->call.timeout_ns = work->request.wait_ms * MS;
    memcpy(server->client.volume, work->files.volume, sizeof server->client.volume);
    chunk_call(&server->client, &work->call, request);
}

/* A source whose disk is not there has not said that the copy is bad. */
static void pulled(struct chunk_call *call, enum err err, const struct chunk_packet *source)
{
    struct work *work = OWNER(call, struct work, call);
    size_t len = (size_t)work->request.pages * CHUNK_FRAME;
    TAILQ_REMOVE(&work->disk->pulling, work, link);
    if (err == OK && source->payload.len == len) {
        work->request.payload = (struct bytes){keep(work, source->payload.data, len), len};
        enqueue(work);
        return;
    }
    work->err = err != OK && source && source->total ? err : ERR_TIMEOUT;
    work->source_failed = true;
    answer(work);
    work_free(work);
}

static void pull(struct work *work)
{
    const struct chunk_packet *request = &work->request;
    struct chunk_packet read = {.op = CHUNK_READ,
                                .disk = request->source.disk,
                                .name = {request->name.chunk, request->source.id},
                                .page = request->page,
                                .pages = request->pages};
    TAILQ_INSERT_TAIL(&work->disk->pulling, work, link);
    work->call = (struct chunk_call){.node = request->source.node, .done = pulled};
    call_other(work, &read);
}

static void forwarded(struct chunk_call *call, enum err err, const struct chunk_packet *next)
{
    struct work *work = OWNER(call, struct work, call);
    work->next_err = err;
    if (err == OK || (next && next->source_failed))
        work->suspect = err == OK ? (struct chunk_copy){0} : next->source;
    if (!work->stored)
        return;
    TAILQ_REMOVE(&work->disk->pulling, work, link);
    finish(work);
}

/* The next copy is written while this one is. */
static void forward(struct work *work)
{
    struct chunk_packet next = work->request;
    INVARIANT(next.op == CHUNK_APPEND && next.chain_count > 0);
    work->suspect = *next.chain++;
    next.chain_count--;
    next.disk = work->suspect.disk;
    next.name.copy = work->suspect.id;
    next.wait_ms = chunk_next_wait_ms(next.wait_ms);
    work->call = (struct chunk_call){.node = work->suspect.node, .done = forwarded};
    call_other(work, &next);
}

/* --- requests --- */

static struct disk *disk_of(const struct chunk_server *server, uint32_t number)
{
    struct disk *disk = LIST_FIRST(&server->disks);
    while (disk && (disk->number != number || disk->state == CHUNK_DISK_UNKNOWN))
        disk = LIST_NEXT(disk, link);
    return disk;
}

static bool chain_is_sound(const struct chunk_packet *request)
{
    for (uint32_t i = 0; i < request->chain_count; i++)
        if (!request->chain[i].node || request->chain[i].node > RECORD_NODE_LAST)
            return false;
    return !request->chain_count || (request->op == CHUNK_APPEND && request->wait_ms);
}

static enum err admit(const struct disk *disk, uint32_t from, const struct chunk_packet *request)
{
    uint32_t op = request->op;
    bool has_pages =
        op == CHUNK_APPEND || op == CHUNK_READ || op == CHUNK_PULL || op == CHUNK_VERIFY;
    bool has_names =
        op == CHUNK_DELETE || op == CHUNK_CHECK || op == CHUNK_QUARANTINE || op == CHUNK_FIND;
    if (!has_pages && !has_names && op != CHUNK_SPACE && op != CHUNK_LIST)
        return ERR_NOTSUP;
    if (from > RECORD_NODE_LAST && op != CHUNK_READ && op != CHUNK_APPEND)
        return ERR_PERM; /* S6 */
    if ((has_pages && !request->pages) || (op == CHUNK_APPEND) != (request->payload.len > 0) ||
        (!has_names && request->name_count) ||
        (op == CHUNK_PULL && (!request->source.node || !request->wait_ms)) ||
        !chain_is_sound(request))
        return ERR_INVAL;
    if (!disk)
        return ERR_IO;
    if (op == CHUNK_DELETE && disk->condition.unchecked)
        return ERR_AGAIN;                           /* S7 */
    return disk->held < HELD_MOST ? OK : ERR_AGAIN; /* S4 */
}

static void keep_request(struct work *work, struct shared *owner)
{
    struct chunk_packet *request = &work->request;
    size_t len = request->name_count * sizeof *request->names;
    if (len)
        request->names = keep(work, request->names, len);
    if (request->op == CHUNK_APPEND || request->op == CHUNK_PULL)
        len = (size_t)request->pages * CHUNK_FRAME;
    if (request->op == CHUNK_APPEND)
        request->owner = work->owner = shared_keep(owner, &request->payload);
    work->held = sizeof *work + len;
    work->disk->held += work->held;
    work->files.disk = work->disk->path;
    work->files.number = work->disk->number;
}

bool chunk_server_takes(const struct message *message)
{
    return message->kind == MESSAGE_CHUNK_REQUEST ||
           (message->kind == MESSAGE_CHUNK_ANSWER && message->serial & CHUNK_SERVER_SERIAL);
}

void chunk_server_deliver(struct chunk_server *server, uint32_t from, const struct message *message)
{
    INVARIANT(chunk_server_takes(message));
    if (server->stopped)
        return;
    if (message->kind == MESSAGE_CHUNK_ANSWER) {
        chunk_client_answered(&server->client, from, message);
        return;
    }
    struct work *work = zalloc(sizeof *work);
    work->job = (struct env_job){.run = run, .done = done};
    work->server = server;
    work->from = from;
    work->arrived_ns = chunk_client_now(&server->client);
    work->serial = message->serial;
    work->files.env = server->env;
    memcpy(work->files.volume, message->volume, sizeof work->files.volume);
    if (!server->incarnation)
        server->incarnation = server->env->ops->random(server->env) | 1;
    arena_reset(&server->arena);
    work->err =
        chunk_packet_decode(message->body, message->payload, &server->arena, &work->request);
    work->disk = disk_of(server, work->request.disk);
    if (work->err == OK)
        work->err = admit(work->disk, from, &work->request);
    if (work->err != OK) {
        answer(work);
        work_free(work);
        return;
    }
    keep_request(work, message->owner);
    if (work->request.chain_count)
        forward(work);
    if (work->request.op == CHUNK_PULL)
        pull(work);
    else if (!reads_on_loop(work))
        enqueue(work);
}

/* --- making and ending --- */

static void lane_init(struct lane *lane, uint32_t workers)
{
    TAILQ_INIT(&lane->waiting);
    TAILQ_INIT(&lane->running);
    lane->free = workers;
}

void chunk_server_set_disk(struct chunk_server *server, uint32_t number, const char *path,
                           enum chunk_disk_state state)
{
    struct disk *disk = disk_of(server, number);
    size_t len = strlen(path);
    INVARIANT(len < COPY_ROOT_MAX && (!disk || strcmp(disk->path, path) == 0));
    if (!disk) {
        disk = zalloc(sizeof *disk + len + 1);
        disk->number = number;
        disk->quarantine.ops = server->quarantine;
        memcpy(disk->path, path, len);
        lane_init(&disk->changes, 1);
        lane_init(&disk->reads, CHUNK_DISK_JOBS - 1);
        TAILQ_INIT(&disk->pulling);
        LIST_INSERT_HEAD(&server->disks, disk, link);
    }
    disk->state = state;
}

void chunk_server_set_condition(struct chunk_server *server, uint32_t number,
                                struct chunk_disk_condition condition)
{
    struct disk *disk = disk_of(server, number);
    INVARIANT(disk);
    disk->condition = condition;
}

void chunk_server_set_quarantine(struct chunk_server *server, const struct copy_quarantine_ops *ops)
{
    struct disk *home = LIST_FIRST(&server->disks);
    INVARIANT(home && home->number == 0);
    server->quarantine = home->quarantine.ops = ops;
}

void chunk_server_set_workers(struct chunk_server *server,
                              void (*submit)(void *ctx, uint32_t disk, struct env_job *job),
                              void *ctx)
{
    server->submit = submit;
    server->ctx = ctx;
}

void chunk_server_read_home_on_loop(struct chunk_server *server)
{
    struct disk *home = disk_of(server, 0);
    INVARIANT(home && !home->loop_reader);
    home->loop_reader = loop_reader_new(server->env, loop_read_done);
}

struct chunk_server *chunk_server_new(struct env *env, struct net *net, const char *home)
{
    struct chunk_server *server = zalloc(sizeof *server);
    server->env = env;
    server->net = net;
    server->tick.fire = tick;
    chunk_client_init(&server->client, env, net, (const uint8_t[16]){0});
    server->client.of_server = true;
    arena_init(&server->arena);
    chunk_server_set_disk(server, 0, home, CHUNK_DISK_IN_USE);
    return server;
}

void chunk_server_stop(struct chunk_server *server)
{
    server->stopped = true;
    server->env->ops->timer_stop(server->env, &server->tick);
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
    if (!server->stopped)
        chunk_server_stop(server);
    for (struct disk *disk = LIST_FIRST(&server->disks), *next; disk; disk = next) {
        next = LIST_NEXT(disk, link);
        loop_reader_free(disk->loop_reader);
        works_free(&disk->pulling);
        works_free(&disk->changes.waiting);
        works_free(&disk->changes.running);
        works_free(&disk->reads.waiting);
        works_free(&disk->reads.running);
        INVARIANT(disk->held == 0);
        free(disk);
    }
    chunk_client_free(&server->client);
    arena_free(&server->arena);
    free(server);
}
