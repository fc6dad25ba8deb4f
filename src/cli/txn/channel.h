/* SPDX-License-Identifier: MIT
 *
 * channel.h: the messages between a user's `pactfs txn` (proxy.h) and root's process that serves
 * its view (service.h), on a SOCK_SEQPACKET socket.
 *
 *   user                          root
 *   BEGIN, with descriptors  ->
 *                            <-   ENTER, with the user and the mount namespace, and a socket
 *                            <-   STOP, if the transaction cannot commit any more
 *   ENDED                    ->
 *                            <-   OUTCOME, also in place of ENTER
 *
 * On that socket root sends the ID of each thread that creates a file, and waits for the ID and the
 * result of mounting_transaction.creating: a struct txn_creation each way.
 */
#ifndef PACTFS_CLI_TXN_CHANNEL_H
#define PACTFS_CLI_TXN_CHANNEL_H

#include "node/mount/mounting.h"

#define TXN_CHANNEL_VERSION 1u
#define TXN_FILES_MAX       (MOUNTING_OTHERS + 2)

enum txn_kind { TXN_BEGIN = 1, TXN_ENTER, TXN_STOP, TXN_ENDED, TXN_OUTCOME };

/* It is sent as it is. Any bytes are a message, and the receiver ends its texts. */
struct txn_message {
    uint32_t version, kind;
    uint32_t timeout_s, lost_ms;   /* BEGIN: as in mounting_transaction */
    uint32_t finished;             /* ENDED: the supervisor has exited with 0 */
    int32_t status, signal;        /* ENDED: as in mounting_end */
    uint32_t outcome, err, parted; /* OUTCOME: likewise */
    char volumes[(MOUNTING_OTHERS + 1) * VOLUME_UUID_TEXT]; /* ENTER: TRANSACTION_VOLUMES */
    char text[1024];                                        /* OUTCOME: an error; ENTER: warnings */
};

struct txn_creation {
    uint32_t thread, may;
};

/* Those of BEGIN are the user's root directory, and then each named mount. */
struct txn_files {
    int fds[TXN_FILES_MAX];
    uint32_t count;
};

/* Sets the version. `files` may be NULL. False: the other end is gone. */
bool txn_send(int channel, struct txn_message *message, const struct txn_files *files);
/* Waits for a message. The descriptors are the caller's; with `files` NULL they are closed.
 * UNREACHABLE: the other end is gone; NOTSUP: it has another version. */
enum err txn_receive(int channel, struct txn_message *message, struct txn_files *files);
void txn_files_close(struct txn_files *files);

#endif
