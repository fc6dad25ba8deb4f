/* SPDX-License-Identifier: MIT
 *
 * channel.c: see channel.h.
 */
#include "cli/txn/channel.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/assert.h"

union rights {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int) * TXN_FILES_MAX)];
};

bool txn_send(int channel, struct txn_message *message, const struct txn_files *files)
{
    union rights rights = {.bytes = {0}};
    struct iovec data = {message, sizeof *message};
    struct msghdr packet = {.msg_iov = &data, .msg_iovlen = 1};
    message->version = TXN_CHANNEL_VERSION;
    if (files) {
        const size_t size = sizeof(int) * files->count;
        INVARIANT(files->count > 0 && files->count <= TXN_FILES_MAX);
        rights.header = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(size), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(rights.bytes + CMSG_LEN(0), files->fds, size);
        packet.msg_control = &rights;
        packet.msg_controllen = CMSG_SPACE(size);
    }
    return TEMP_FAILURE_RETRY(sendmsg(channel, &packet, MSG_NOSIGNAL)) == sizeof *message;
}

enum err txn_receive(int channel, struct txn_message *message, struct txn_files *files)
{
    union rights rights = {.bytes = {0}};
    struct txn_files got = {0};
    struct iovec data = {message, sizeof *message};
    struct msghdr packet = {.msg_iov = &data,
                            .msg_iovlen = 1,
                            .msg_control = &rights,
                            .msg_controllen = CMSG_LEN(sizeof got.fds)};
    ssize_t len = -1;
    do /* a peer that left with a message unread may have sent one before */
        len = recvmsg(channel, &packet, MSG_CMSG_CLOEXEC);
    while (len < 0 && (errno == EINTR || errno == ECONNRESET));
    if (len >= 0 && packet.msg_controllen && rights.header.cmsg_type == SCM_RIGHTS) {
        got.count = (uint32_t)((rights.header.cmsg_len - CMSG_LEN(0)) / sizeof(int));
        INVARIANT(got.count <= TXN_FILES_MAX);
        memcpy(got.fds, rights.bytes + CMSG_LEN(0), sizeof(int) * got.count);
    }
    const bool sound = len == sizeof *message && !(packet.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) &&
                       message->version == TXN_CHANNEL_VERSION;
    message->volumes[sizeof message->volumes - 1] = message->text[sizeof message->text - 1] = 0;
    if (!files || !sound)
        txn_files_close(&got);
    if (files)
        *files = got;
    return sound ? OK : len <= 0 ? ERR_UNREACHABLE : ERR_NOTSUP;
}

void txn_files_close(struct txn_files *files)
{
    while (files->count)
        close(files->fds[--files->count]);
}
