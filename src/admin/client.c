/* SPDX-License-Identifier: MIT
 *
 * client.c: one line of JSON there, lines of JSON back, each wait with a deadline.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "admin/admin.h"
#include "core/base/assert.h"
#include "io/control/control.h"
#include "io/control/refusal.h"
#include "io/json.h"

#define ROOM_LEAST 4096u
#define ROOM_MOST  (64u << 20) /* a line of thousands of volumes has some MiB */

bool client_open_named(struct client *client, const char *folder, const char *name)
{
    *client = (struct client){.fd = control_connect(folder, name)};
    return client->fd >= 0;
}

bool client_open(struct client *client, const char *home)
{
    return client_open_named(client, home, NULL);
}

void client_close(struct client *client)
{
    if (client->fd >= 0)
        close(client->fd);
    free(client->buf);
    *client = (struct client){.fd = -1};
}

bool client_send(struct client *client, json_t *request)
{
    char *line = request ? json_dumps(request, JSON_COMPACT) : NULL;
    json_decref(request);
    if (!line)
        return false;
    size_t len = strlen(line);
    line[len] = '\n';
    for (size_t sent = 0; sent <= len;) {
        ssize_t n = send(client->fd, line + sent, len + 1 - sent, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0) {
            free(line);
            return false;
        }
        sent += (size_t)n;
    }
    free(line);
    return true;
}

/* Reads more; false at the end, on errors, and when nothing came in time. */
static bool read_more(struct client *client, int timeout_ms)
{
    struct pollfd wait = {.fd = client->fd, .events = POLLIN};
    int ready;
    if (client->taken)
        memmove(client->buf, client->buf + client->taken, client->used - client->taken);
    client->used -= client->taken;
    client->taken = 0;
    if (client->used == ROOM_MOST)
        return false;
    if (client->used == client->room) {
        client->room = client->room ? 2 * client->room : ROOM_LEAST;
        client->buf = allocated(realloc(client->buf, client->room));
    }
    do
        ready = poll(&wait, 1, timeout_ms);
    while (ready < 0 && errno == EINTR);
    if (ready <= 0)
        return false;
    ssize_t got;
    do
        got = read(client->fd, client->buf + client->used, client->room - client->used);
    while (got < 0 && errno == EINTR);
    if (got <= 0)
        return false;
    client->used += (size_t)got;
    return true;
}

json_t *client_read(struct client *client, int timeout_ms)
{
    for (;;) {
        char *start = client->buf ? client->buf + client->taken : NULL;
        char *end = start ? memchr(start, '\n', client->used - client->taken) : NULL;
        if (end) {
            client->taken = (size_t)(end - client->buf) + 1;
            return json_loadb(start, (size_t)(end - start), 0, NULL);
        }
        if (!read_more(client, timeout_ms))
            return NULL;
    }
}

json_t *client_ask(struct client *client, const char *name, int timeout_ms)
{
    if (!client_send(client, json_pack("{s:s}", "request", name)))
        return NULL;
    return client_read(client, timeout_ms);
}

json_t *client_ask_to_end(struct client *client, const char *name, bool force, int timeout_ms)
{
    if (!client_send(client, json_pack("{s:s, s:b}", "request", name, "force", force)))
        return NULL;
    return client_read(client, timeout_ms);
}

bool answer_ok(const json_t *answer)
{
    return json_get_true(answer, "ok");
}

int complain_answer(const json_t *answer)
{
    const char *sentence = json_get_string(answer, "error");
    if (!answer_ok(answer))
        output_code(err_name(refusal_code(answer)));
    if (sentence)
        return complain("%s", sentence);
    return complain("PactFS did not answer in time, has exited, or belongs to another user; its "
                    "log is in the home.");
}
