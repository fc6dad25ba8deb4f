/* SPDX-License-Identifier: MIT
 *
 * group_link.c: see group_link.h.
 */
#include "node/client/group_link.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/control/control.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "io/os/clock.h"

#define READ_BYTES (128u << 10)
#define ANSWER_S   20

int group_end_errno(enum group_end end)
{
    static const int numbers[GROUP_ENDS] = {
        [GROUP_MISMATCH] = EINVAL,       [GROUP_FULL] = EUSERS,
        [GROUP_SILENT] = EHOSTUNREACH,   [GROUP_TIMEOUT] = ETIMEDOUT,
        [GROUP_NO_HISTORY] = ENODATA,    [GROUP_TOO_SLOW] = ENOBUFS,
        [GROUP_EXCLUDED] = ECONNABORTED, [GROUP_DISCONNECTED] = ECONNRESET,
        [GROUP_MALFORMED] = EPROTO};
    return numbers[end];
}

/* --- events --- */

bool group_link_next(struct group_link *link, struct group_event *event)
{
    struct bytes rest = byte_queue_from(&link->input, link->decoded), frame;
    enum group_frame found = group_frame_next(&rest, GROUP_EVENT_MAX, &frame);
    if (link->ended || found == GROUP_FRAME_PARTIAL)
        return false;
    link->decoded = link->input.len - rest.len;
    if (found == GROUP_FRAME_TOO_LONG || !group_event_decode(frame, event, &link->view))
        *event = (struct group_event){
            .kind = GROUP_END,
            .end = GROUP_MALFORMED,
            .bytes = bytes_from("the node is not understood; is it of another version?")};
    if (event->kind == GROUP_END) {
        link->ended = true;
        link->end = event->end;
        err_say(&link->error, OK, "%.*s", (int)event->bytes.len, (const char *)event->bytes.data);
    }
    return true;
}

void group_link_read(struct group_link *link)
{
    byte_queue_drop(&link->input, link->decoded);
    link->decoded = 0;
    ssize_t got =
        recv(link->fd, byte_queue_reserve(&link->input, READ_BYTES), READ_BYTES, MSG_DONTWAIT);
    if (got > 0) {
        link->input.len += (size_t)got;
    } else if (got == 0 || (errno != EAGAIN && errno != EINTR)) {
        const struct group_event end = {.kind = GROUP_END,
                                        .end = GROUP_DISCONNECTED,
                                        .bytes = bytes_from("the node has stopped")};
        byte_queue_drop(&link->input, link->input.len);
        group_event_put(&link->input, &end, NULL);
    }
}

bool group_link_wait(struct group_link *link, struct group_event *event, int timeout_ms)
{
    uint64_t began_ns = timeout_ms > 0 ? clock_ns(CLOCK_MONOTONIC) : 0;
    int left_ms = timeout_ms;
    while (!group_link_next(link, event)) {
        struct pollfd wait = {.fd = link->fd, .events = POLLIN};
        if (link->ended || poll(&wait, 1, left_ms) == 0)
            return false;
        group_link_read(link);
        if (timeout_ms > 0) {
            uint64_t took_ms = (clock_ns(CLOCK_MONOTONIC) - began_ns) / 1000000;
            left_ms = took_ms < (uint64_t)timeout_ms ? timeout_ms - (int)took_ms : 0;
        }
    }
    return true;
}

/* --- joining and leaving --- */

static bool send_request(int fd, const struct group_request *request)
{
    json_t *json = json_pack("{s:s, s:s, s:b, s:b, s:b, s:I, s:I}", "request", "group", "name",
                             request->name, "history", request->history, "safe", request->safe,
                             "force", request->force, "keep", (json_int_t)request->keep_bytes,
                             "buffer", (json_int_t)request->buffer_bytes);
    if (request->order != CAST_ORDERS)
        json_object_set_new(json, "order", json_string(group_order_name(request->order)));
    char *line = allocated(json_dumps(json, JSON_COMPACT));
    size_t len = strlen(line);
    line[len++] = '\n';
    bool sent = send(fd, line, len, MSG_NOSIGNAL) == (ssize_t)len;
    free(line);
    json_decref(json);
    return sent;
}

/* A byte at a time, because frames follow the line. NULL: there was no answer. */
static json_t *read_answer(int fd)
{
    const struct timeval timeout = {.tv_sec = ANSWER_S};
    char line[1024];
    size_t len = 0;
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    while (len < sizeof line) {
        ssize_t got = recv(fd, &line[len], 1, 0);
        if (got == 0 || (got < 0 && errno != EINTR))
            break;
        if (got == 1 && line[len++] == '\n')
            return json_loadb(line, len, 0, NULL);
    }
    return NULL;
}

static int ask_node(struct group_link *link, const struct group_request *request)
{
    json_t *answer = send_request(link->fd, request) ? read_answer(link->fd) : NULL;
    const char *sentence = json_get_string(answer, "error");
    int number = 0;
    if (refusal_is_unknown(answer)) {
        number = EOPNOTSUPP;
        sentence = "the running node has no groups; it must be a cell's node of this version";
    } else if (sentence) {
        number = refusal_code(answer) == ERR_LIMIT ? EUSERS : ECONNRESET;
    } else if (!json_get_true(answer, "ok")) {
        number = ECONNRESET;
        sentence = "the node does not answer; it serves only its own user and root";
    }
    if (number)
        err_say(&link->error, OK, "%s", sentence);
    json_decref(answer);
    return number;
}

int group_link_open(struct group_link *link, const char *home, const struct group_request *request)
{
    struct group_event event = {0};
    INVARIANT(record_name_sound(request->name));
    *link = (struct group_link){.fd = control_connect(home, NULL)};
    if (link->fd < 0 && errno == EACCES) {
        err_say(&link->error, OK, "the node in %.300s serves only its own user and root", home);
        return EACCES;
    }
    if (link->fd < 0) {
        err_say(&link->error, OK, "no node runs in %.300s", home);
        return ECONNREFUSED;
    }
    int number = ask_node(link, request);
    if (number)
        return number;
    group_link_wait(link, &event, -1); /* the node has the deadlines */
    link->joined = event.joined;
    if (event.kind == GROUP_JOINED)
        return 0;
    return group_end_errno(link->end) ? group_end_errno(link->end) : EPROTO;
}

void group_link_leave(struct group_link *link)
{
    shutdown(link->fd, SHUT_WR);
}

void group_link_close(struct group_link *link)
{
    if (link->fd >= 0)
        close(link->fd);
    link->fd = -1;
    byte_queue_free(&link->input);
}
