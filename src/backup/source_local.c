/* SPDX-License-Identifier: MIT
 *
 * source_local.c: operations for the node of a local volume, as node/local/reading.h says. On each
 * line answers come in the order of the questions.
 */
#include <openssl/evp.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/source.h"
#include "core/base/assert.h"
#include "core/wire/message.h"
#include "io/control/control.h"
#include "io/json.h"
#include "node/local/reading.h"

#define ROOM_LEAST (64u << 10)

static struct node_lines *node_of(struct executor *executor)
{
    return (struct node_lines *)(void *)executor;
}

/* --- answers --- */

static void finish(struct node_line *line, enum err err)
{
    struct request *request = line->first;
    line->first = request->next;
    if (!line->first)
        line->last = &line->first;
    line->asked--;
    request->err = err;
    request->done(request);
}

static void lose(struct node_line *line)
{
    line->lost = true;
    uv_read_stop((uv_stream_t *)&line->pipe);
    while (line->first)
        finish(line, ERR_UNREACHABLE);
}

/* The result lives in the memory of the request. */
static enum err take_reply(struct request *request, const char *text, size_t len)
{
    struct message reply;
    struct arena *arena = &request->ws.arena;
    uint8_t *bytes = arena_alloc(arena, len + 1);
    int got = EVP_DecodeBlock(bytes, (const unsigned char *)text, (int)len);
    for (size_t i = len; i > 0 && text[i - 1] == '=' && got > 0; i--)
        got--; /* it counts what fills the last three bytes */
    if (got <= 0 || wire_decode((struct bytes){bytes, (size_t)got}, arena, &reply) != OK ||
        reply.kind != MESSAGE_REPLY)
        return ERR_DECODE;
    if (request->into && reply.err == OK) {
        if (reply.payload.len > request->op.length ||
            reply.payload.len != reply.reply.result.length)
            return ERR_DECODE;
        memcpy(request->into, reply.payload.data, reply.payload.len);
    }
    request->result = reply.reply.result;
    return reply.err;
}

/* A node that is stopping is busy; one of an earlier version does not know the question. */
static enum err refusal_of(const char *text, size_t len)
{
    json_t *refusal = json_loadb(text, len, 0, NULL);
    const char *code = json_get_string(refusal, "code");
    bool stopping = code && strcmp(code, err_name(ERR_BUSY)) == 0;
    json_decref(refusal);
    return stopping ? ERR_UNREACHABLE : ERR_NOTSUP;
}

static void take_line(struct node_line *line, const char *text, size_t len)
{
    static const char start[] = READING_REPLY;
    size_t head = sizeof start - 1;
    if (len >= head + 2 && memcmp(text, start, head) == 0)
        finish(line, take_reply(line->first, text + head, len - head - 2));
    else
        finish(line, refusal_of(text, len));
}

static void give_room(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct node_line *line = handle->data;
    (void)suggested;
    if (line->room - line->used < ROOM_LEAST) {
        line->room = line->room ? 2 * line->room : 2 * ROOM_LEAST;
        line->buf = allocated(realloc(line->buf, line->room));
    }
    *buf = uv_buf_init(line->buf + line->used, (unsigned)(line->room - line->used));
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct node_line *line = stream->data;
    char *end;
    size_t taken = 0;
    (void)buf;
    if (got < 0) {
        lose(line);
        return;
    }
    line->used += (size_t)got;
    while (line->first &&
           (end = memchr(line->buf + line->looked, '\n', line->used - line->looked))) {
        size_t at = (size_t)(end - line->buf);
        take_line(line, line->buf + taken, at - taken);
        taken = line->looked = at + 1;
    }
    line->used -= taken;
    memmove(line->buf, line->buf + taken, line->used);
    line->looked = line->used;
}

/* --- questions --- */

struct question_sent {
    uv_write_t write;
    char text[];
};

static void on_written(uv_write_t *write, int status)
{
    (void)status; /* then the reading ends, too */
    free(write);
}

static void send_question(struct arena *arena, struct node_line *line,
                          const struct request *request)
{
    static const char start[] = "{\"request\":\"read\",\"message\":\"", stop[] = "\"}\n";
    struct message message = {.kind = MESSAGE_REQUEST, .request.op = request->op};
    struct bytes bytes = wire_encode(&message, arena);
    struct question_sent *sent =
        allocated(malloc(sizeof *sent + sizeof start + sizeof stop + bytes.len / 3 * 4 + 8));
    size_t len = sizeof start - 1;
    memcpy(sent->text, start, len);
    len += (size_t)EVP_EncodeBlock((unsigned char *)sent->text + len, bytes.data, (int)bytes.len);
    memcpy(sent->text + len, stop, sizeof stop);
    uv_buf_t buf = uv_buf_init(sent->text, (unsigned)(len + sizeof stop - 1));
    if (uv_write(&sent->write, (uv_stream_t *)&line->pipe, &buf, 1, on_written) != 0)
        free(sent);
    arena_reset(arena);
}

/* The line with the fewest questions; NULL: there is none any more. */
static struct node_line *idlest(struct node_lines *node)
{
    struct node_line *best = NULL;
    for (uint32_t i = 0; i < node->open; i++)
        if (!node->lines[i].lost && (!best || node->lines[i].asked < best->asked))
            best = &node->lines[i];
    return best;
}

static bool execute(struct executor *executor, struct request *request)
{
    struct node_lines *node = node_of(executor);
    struct node_line *line = idlest(node);
    if (!line) {
        request->err = ERR_UNREACHABLE;
        return true;
    }
    request->next = NULL;
    *line->last = request;
    line->last = &request->next;
    line->asked++;
    send_question(&node->arena, line, request);
    return false;
}

static bool has_room(const struct executor *executor)
{
    (void)executor;
    return true;
}

static uint64_t new_ino(struct executor *executor)
{
    (void)executor;
    return 0;
}

static const struct executor_ops line_ops = {
    .execute = execute, .sync = sync_nothing, .has_room = has_room, .new_ino = new_ino};

/* --- beginning and end --- */

static bool open_line(struct node_line *line, uv_loop_t *loop, const char *home)
{
    int fd = control_connect(home, NULL);
    if (fd < 0)
        return false;
    line->last = &line->first;
    INVARIANT(uv_pipe_init(loop, &line->pipe, 0) == 0);
    INVARIANT(uv_pipe_open(&line->pipe, fd) == 0);
    line->pipe.data = line;
    INVARIANT(uv_read_start((uv_stream_t *)&line->pipe, give_room, on_read) == 0);
    return true;
}

enum err node_lines_open(struct node_lines *node, uv_loop_t *loop, const char *home)
{
    *node = (struct node_lines){.executor = {.ops = &line_ops}};
    arena_init(&node->arena);
    while (node->open < NODE_LINES && open_line(&node->lines[node->open], loop, home))
        node->open++;
    return node->open ? OK : ERR_UNREACHABLE;
}

void node_lines_close(struct node_lines *node)
{
    for (uint32_t i = 0; i < node->open; i++) {
        INVARIANT(!node->lines[i].first);
        uv_close((uv_handle_t *)&node->lines[i].pipe, NULL);
    }
}

void node_lines_free(struct node_lines *node)
{
    for (uint32_t i = 0; i < node->open; i++)
        free(node->lines[i].buf);
    arena_free(&node->arena);
}
