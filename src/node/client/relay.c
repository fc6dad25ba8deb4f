/* SPDX-License-Identifier: MIT
 *
 * relay.c: see relay.h. A message is one packet with its length and the descriptor, followed by
 * packets of at most PACKET_MAX bytes.
 */
#include "node/client/relay.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/json.h"

#define PACKET_MAX  32768u /* well below a socket's buffer */
#define MESSAGE_MAX (4 * FS_IO_MAX)

union rights {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

/* Any user can listen at an abstract address. */
static bool is_roots(int channel)
{
    struct ucred peer;
    socklen_t size = sizeof peer;
    if (getsockopt(channel, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
        return false;
    errno = EPERM;
    return peer.uid == 0;
}

int relay_connect(const char *address)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    const int len = snprintf(to.sun_path + 1, sizeof to.sun_path - 1, "%.100s", address);
    const socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
    const int channel = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (channel < 0 || (connect(channel, (struct sockaddr *)&to, size) == 0 && is_roots(channel)))
        return channel;
    const int number = errno;
    close(channel);
    errno = number;
    return -1;
}

/* --- sending --- */

static bool send_length(int channel, uint32_t length, int file)
{
    union rights rights = {.bytes = {0}};
    struct iovec data = {&length, sizeof length};
    struct msghdr packet = {.msg_iov = &data, .msg_iovlen = 1};
    if (file >= 0) {
        rights.header = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof file), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(rights.bytes + CMSG_LEN(0), &file, sizeof file);
        packet.msg_control = &rights;
        packet.msg_controllen = sizeof rights;
    }
    return TEMP_FAILURE_RETRY(sendmsg(channel, &packet, MSG_NOSIGNAL)) == sizeof length;
}

static bool send_bytes(int channel, struct bytes bytes)
{
    for (size_t at = 0; at < bytes.len; at += PACKET_MAX) {
        const size_t len = bytes.len - at < PACKET_MAX ? bytes.len - at : PACKET_MAX;
        if (TEMP_FAILURE_RETRY(send(channel, bytes.data + at, len, MSG_NOSIGNAL)) != (ssize_t)len)
            return false;
    }
    return true;
}

bool relay_send(int channel, const struct message *message, int file)
{
    struct arena arena;
    arena_init(&arena);
    const struct bytes head = wire_encode(message, &arena);
    const bool sent = send_length(channel, (uint32_t)(head.len + message->payload.len), file) &&
                      send_bytes(channel, head) && send_bytes(channel, message->payload);
    arena_free(&arena);
    return sent;
}

/* --- receiving --- */

/* 0: there is no message. */
static uint32_t receive_length(int channel, int *file)
{
    uint32_t length = 0;
    union rights rights = {.bytes = {0}};
    struct iovec data = {&length, sizeof length};
    struct msghdr packet = {.msg_iov = &data,
                            .msg_iovlen = 1,
                            .msg_control = &rights,
                            .msg_controllen = CMSG_LEN(sizeof *file)};
    const ssize_t len = TEMP_FAILURE_RETRY(recvmsg(channel, &packet, MSG_CMSG_CLOEXEC));
    if (len >= 0 && rights.header.cmsg_type == SCM_RIGHTS &&
        rights.header.cmsg_len == CMSG_LEN(sizeof *file))
        memcpy(file, rights.bytes + CMSG_LEN(0), sizeof *file);
    return len == sizeof length && length <= MESSAGE_MAX ? length : 0;
}

static bool receive_bytes(int channel, uint8_t *into, size_t length)
{
    for (size_t at = 0; at < length;) {
        const ssize_t len = TEMP_FAILURE_RETRY(recv(channel, into + at, length - at, 0));
        if (len <= 0)
            return false;
        at += (size_t)len;
    }
    return true;
}

bool relay_receive(int channel, struct arena *arena, struct message *out, int *file)
{
    int got = -1;
    const uint32_t length = receive_length(channel, &got);
    uint8_t *bytes = length ? arena_alloc(arena, length) : NULL;
    const bool sound = bytes && receive_bytes(channel, bytes, length) &&
                       wire_decode((struct bytes){bytes, length}, arena, out) == OK;
    if (got >= 0 && (!sound || !file))
        close(got);
    if (file)
        *file = sound ? got : -1;
    return sound;
}

/* --- calls --- */

bool relay_send_json(int channel, enum message_kind kind, json_t *json, int file)
{
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    const bool sent =
        relay_send(channel, &(struct message){.kind = kind, .call.text = bytes_from(text)}, file);
    free(text);
    json_decref(json);
    return sent;
}

json_t *relay_call(int channel, json_t *request, int *file)
{
    struct arena arena;
    struct message message;
    json_t *answer = NULL;
    const bool sent = relay_send_json(channel, MESSAGE_CALL, request, *file);
    *file = -1;
    arena_init(&arena);
    if (sent && relay_receive(channel, &arena, &message, file) && message.kind == MESSAGE_ANSWER)
        answer = json_loadb((const char *)message.call.text.data, message.call.text.len, 0, NULL);
    arena_free(&arena);
    return answer ? answer
                  : json_refusal(ERR_UNREACHABLE, "root's mount does not answer. It may be serving "
                                                  "too many of your commands; try again.");
}
