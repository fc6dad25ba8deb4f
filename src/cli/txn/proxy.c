/* SPDX-License-Identifier: MIT
 *
 * proxy.c: see proxy.h.
 */
#include "cli/txn/proxy.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/txn/attributes.h"
#include "cli/txn/channel.h"
#include "cli/txn/namespaces.h"
#include "core/base/assert.h"
#include "io/fuse/volume_attribute.h"
#include "io/os/descendants.h"
#include "io/os/mountinfo.h"
#include "io/os/process.h"

/* --- reaching root's half --- */

/* Returns the address's length; 0: the mount serves no transactions. */
static socklen_t address_of(const struct path_mount *mount, struct sockaddr_un *address)
{
    struct fields node = {0};
    txn_attribute_read(mount->point, NODE_ATTRIBUTE, &node);
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    const int len = snprintf(address->sun_path + 1, sizeof address->sun_path - 1, "%.100s",
                             fields_get(&node, "transactions"));
    fields_free(&node);
    return len > 0 ? (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len) : 0;
}

static bool add_word(struct txn_proxy *proxy, const char *word)
{
    struct sockaddr_un address;
    if (proxy->count > MOUNTING_OTHERS)
        return false;
    struct path_mount *mount = &proxy->mounts[proxy->count++];
    char *path = realpath(word, NULL);
    const bool served =
        path && path_mount_find(path, mount) == PATH_IN_VOLUME && address_of(mount, &address);
    free(path);
    return served;
}

void txn_proxy_choose(struct txn_proxy *proxy, const char *const *words)
{
    bool served = geteuid() != 0;
    for (; served && *words; words++)
        served = add_word(proxy, *words);
    if (!served)
        proxy->count = 0;
}

/* Any user can listen at an abstract address. */
static int connect_to_root(const struct path_mount *mount)
{
    struct sockaddr_un address;
    struct ucred peer;
    socklen_t size = sizeof peer;
    const socklen_t len = address_of(mount, &address);
    const int channel = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (channel < 0 || connect(channel, (struct sockaddr *)&address, len) != 0 ||
        getsockopt(channel, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
        return -1;
    errno = EPERM;
    return peer.uid == 0 ? channel : -1;
}

/* Returns the channel; -1, with errno set. */
static int begin(const struct txn_proxy *proxy, const struct mounting_transaction *transaction)
{
    struct txn_message message = {.kind = TXN_BEGIN,
                                  .timeout_s = (uint32_t)((transaction->timeout_ms + 999) / 1000),
                                  .lost_ms = transaction->lost_ms};
    struct txn_files files = {.count = proxy->count + 1};
    for (uint32_t i = 0; i < files.count; i++)
        if ((files.fds[i] = open(i ? proxy->mounts[i - 1].point : "/", O_PATH | O_CLOEXEC)) < 0)
            return -1;
    const int channel = connect_to_root(&proxy->mounts[0]);
    if (channel < 0)
        return -1;
    (void)txn_send(channel, &message, &files); /* receiving tells what went wrong */
    txn_files_close(&files);
    return channel;
}

/* --- the command --- */

/* TC1 of covers.h. Views do not have the attribute. */
static enum err refuse_live_mounts(const char *volumes, struct store_error *error)
{
    struct mount_table table;
    enum err err = OK;
    if (!mount_table_open(&table, 0))
        return err_say(error, ERR_IO, "cannot read the mount table. Mount /proc.");
    for (struct mount_entry entry; err == OK && mount_table_next(&table, &entry);) {
        char uuid[VOLUME_UUID_TEXT] = "";
        if (mount_type_is_pactfs(entry.type) &&
            getxattr(entry.dir, VOLUME_ATTRIBUTE, uuid, sizeof uuid - 1) > 0 &&
            strstr(volumes, uuid))
            err = err_say(error, ERR_BUSY,
                          "%.300s shows the same volume from another home, and would bypass the "
                          "transaction. Unmount it, or run the command as root.",
                          entry.dir);
    }
    mount_table_close(&table);
    return err;
}

/* False: root's half is gone. */
static bool answer_creation(int creations, const struct mounting_transaction *transaction)
{
    struct txn_creation creation;
    if (recv(creations, &creation, sizeof creation, 0) != sizeof creation)
        return false;
    creation.may =
        !transaction->creating || transaction->creating(transaction->ctx, creation.thread);
    return send(creations, &creation, sizeof creation, MSG_NOSIGNAL) > 0;
}

/* The parent's SIGTERM, and root's STOP or end, become a SIGTERM for the supervisor. */
static bool await_supervisor(const struct mounting_transaction *transaction, int channel,
                             int creations)
{
    const pid_t supervisor = transaction->supervisor;
    struct mounting_end *end = transaction->end;
    struct signalfd_siginfo info;
    sigset_t watched;
    int status = 0;
    sigemptyset(&watched);
    sigaddset(&watched, SIGTERM);
    sigaddset(&watched, SIGCHLD);
    sigprocmask(SIG_BLOCK, &watched, NULL);
    struct pollfd events[] = {{.fd = signalfd(-1, &watched, SFD_NONBLOCK), .events = POLLIN},
                              {.fd = creations, .events = POLLIN},
                              {.fd = channel, .events = POLLIN}};
    INVARIANT(events[0].fd >= 0);
    for (bool stopped = false; waitpid(supervisor, &status, WNOHANG) == 0;) {
        if (!stopped && (end->signal || events[2].revents)) {
            stopped = true;
            kill(supervisor, SIGTERM);
        }
        (void)poll(events, stopped ? 2 : 3, -1);
        if (events[1].revents && !answer_creation(creations, transaction))
            events[1].fd = -1;
        while (read(events[0].fd, &info, sizeof info) == sizeof info)
            if (info.ssi_signo == SIGTERM && !end->signal)
                end->signal = SIGTERM;
    }
    if (WIFSIGNALED(status)) /* its orphans are this process's children now */
        descendants_signal(SIGKILL);
    return status == 0 && !end->signal;
}

/* True: the command has finished its work. */
static bool run_command(int channel, int creations, const struct txn_message *enter,
                        struct txn_command *command, struct mounting_transaction *transaction)
{
    struct mounting_end *end = transaction->end;
    setenv(TRANSACTION_VOLUMES, enter->volumes, 1);
    text_add(&command->covers.warnings, "%s", enter->text);
    if (refuse_live_mounts(enter->volumes, &end->error) != OK ||
        txn_supervisor_start(command, transaction, &end->error) != OK)
        return false;
    (void)signal(SIGPIPE, SIG_IGN);
    const bool started = write(transaction->start_fd, "", 1) == 1;
    return await_supervisor(transaction, channel, creations) && started;
}

/* --- the attempt --- */

static void take_outcome(const struct txn_message *message, struct mounting_end *end)
{
    end->outcome = message->outcome <= TRANSACTION_UNKNOWN ? (enum mounting_outcome)message->outcome
                                                           : TRANSACTION_UNKNOWN;
    end->err = (enum err)message->err;
    end->parted = message->parted != 0;
    if (!end->signal)
        end->signal = message->signal;
    if (!end->error.text[0])
        err_say(&end->error, end->err, "%s", message->text);
}

/* False: this user was told to terminate while root's half waited for the cell. */
static bool await_message(int channel, const struct mounting_end *end)
{
    struct pollfd event = {.fd = channel, .events = POLLIN};
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    while (!end->signal && ppoll(&event, 1, NULL, &before) < 0)
        ;
    sigprocmask(SIG_SETMASK, &before, NULL);
    return !end->signal;
}

void txn_proxy_run(const struct txn_proxy *proxy, struct txn_command *command,
                   struct mounting_transaction *transaction)
{
    struct mounting_end *end = transaction->end;
    struct txn_message message, ended = {.kind = TXN_ENDED};
    struct txn_files namespaces;
    const int channel = begin(proxy, transaction);
    if (channel < 0) {
        err_say(&end->error, ERR_UNREACHABLE,
                "cannot reach the process of the mount %.300s: %s. Run the command in its network "
                "namespace, or as root.",
                proxy->mounts[0].point, strerror(errno));
        return;
    }
    if (!await_message(channel, end))
        return;
    enum err err = txn_receive(channel, &message, &namespaces);
    if (err == OK && message.kind == TXN_ENTER && namespaces.count >= 2) {
        const int creations = namespaces.count == 3 ? namespaces.fds[--namespaces.count] : -1;
        err = txn_namespaces_enter(namespaces.fds[0], namespaces.fds[1], &end->error);
        txn_files_close(&namespaces);
        ended.finished =
            err == OK && run_command(channel, creations, &message, command, transaction);
        ended.status = end->error.text[0] ? 0 : end->status;
        ended.signal = end->signal;
        end->outcome = ended.finished ? TRANSACTION_UNKNOWN : TRANSACTION_INTERRUPTED;
        (void)txn_send(channel, &ended, NULL);
        do
            err = txn_receive(channel, &message, NULL);
        while (err == OK && message.kind == TXN_STOP);
    }
    if (err == OK && message.kind == TXN_OUTCOME)
        take_outcome(&message, end);
    else if (end->outcome == TRANSACTION_UNKNOWN)
        err_say(&end->error, err, "root's process for it was killed");
    else if (end->outcome == TRANSACTION_NOT_BEGUN)
        err_say(&end->error, err, "%s",
                err == ERR_NOTSUP ? "the mount runs another version of PactFS. As root: pactfs "
                                    "handover"
                                  : "the mount's process did not accept the transaction; it serves "
                                    "32 of one user at once. Try again");
}
