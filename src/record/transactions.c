/* SPDX-License-Identifier: MIT
 *
 * transactions.c: transactions over all the directories, each a `pactfs txn`.
 *
 *     recorder -> client -> pactfs txn DIR... -> record-client, which carries out the acts
 *
 * Law
 *   T1  Whether a transaction has happened is what pactfs txn says when it has ended; what its acts
 *       were answered does not count before.
 *   T2  When an act fails, so does the whole.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/metrics/shown.h"
#include "io/os/process.h"
#include "record/client.h"

#define SELF     "/proc/self/exe"
#define TOLD_MAX 1 /* by each client: why pactfs txn could not do it */

/* --- pactfs txn --- */

_Noreturn static void become_txn(const struct client *client, int socket)
{
    const char *words[2 * RECORD_DIRS_MAX + 8];
    unsigned count = 0;
    words[count++] = "pactfs";
    words[count++] = "txn";
    for (unsigned i = 0; i < client->dir_count; i++)
        words[count++] = client->paths[i];
    words[count++] = "--";
    words[count++] = SELF;
    words[count++] = "record-client";
    words[count++] = workload_word(client->kind);
    for (unsigned i = 0; i < client->dir_count; i++)
        words[count++] = client->paths[i];
    words[count] = NULL;
    dup2(socket, STDIN_FILENO);
    dup2(socket, STDOUT_FILENO);
    dup2(client->said, STDERR_FILENO);
    execv(SELF, (char *const *)(uintptr_t)words);
    _exit(EX_OSERR);
}

static bool begin_txn(struct client *client)
{
    int pair[2];
    if (client->said < 0)
        client->said = memfd_create("pactfs-record", MFD_CLOEXEC);
    if (client->said < 0 || ftruncate(client->said, 0) != 0 ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return false;
    client->txn = process_fork_tied(SIGTERM);
    if (client->txn == 0)
        become_txn(client, pair[1]);
    close(pair[1]);
    client->txn_socket = pair[0];
    if (client->txn < 0)
        close(pair[0]);
    return client->txn > 0;
}

static void say_why(struct client *client)
{
    char text[600];
    ssize_t len = pread(client->said, text, sizeof text, 0);
    if (len > 0 && client->told++ < TOLD_MAX && write(STDERR_FILENO, text, (size_t)len) < 0)
        client->told = TOLD_MAX;
}

/* T1 */
static enum outcome end_txn(struct client *client)
{
    close(client->txn_socket);
    int status = process_wait(client->txn);
    INVARIANT(status != -1);
    client->txn = 0;
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return OUTCOME_DONE;
    if (!WIFEXITED(status) || WEXITSTATUS(status) == EX_IOERR)
        return OUTCOME_UNKNOWN;
    if (WEXITSTATUS(status) != EX_TEMPFAIL)
        say_why(client);
    return OUTCOME_FAILED;
}

/* Its acts, by the process inside. False: that is gone. */
static bool hand_on(struct client *client, const struct order *order, struct reply *reply)
{
    char chunk[4096];
    if (!give_all(client->txn_socket, order, sizeof *order) ||
        !take_all(client->txn_socket, reply, sizeof *reply))
        return false;
    for (uint32_t left = reply->bytes; left > 0;) {
        uint32_t part = left < sizeof chunk ? left : (uint32_t)sizeof chunk;
        if (!take_all(client->txn_socket, chunk, part))
            return false;
        text_add_bytes(&client->answer, chunk, part);
        left -= part;
    }
    return true;
}

struct reply transaction_part(struct client *client, const struct order *order)
{
    struct reply reply = {.outcome = OUTCOME_FAILED};
    uint64_t began = monotonic_ns();
    bool runs = order->begins ? begin_txn(client) : client->txn != 0;
    if (runs && order->count > 0 && !hand_on(client, order, &reply)) {
        text_clear(&client->answer);
        reply = (struct reply){.outcome = OUTCOME_FAILED};
    } else if (runs && order->count == 0) {
        reply.outcome = OUTCOME_DONE;
    }
    if (runs && (order->ends || reply.outcome != OUTCOME_DONE))
        reply.outcome = end_txn(client);
    reply.began_ns = began;
    reply.ended_ns = monotonic_ns();
    reply.bytes = (uint32_t)client->answer.len;
    return reply;
}

/* --- inside --- */

int record_inside(enum workload_kind kind, const char *const *dirs, unsigned count)
{
    static struct client client;
    client = (struct client){.kind = kind, .inside = true, .dir_count = count};
    INVARIANT(count <= RECORD_DIRS_MAX);
    for (unsigned i = 0; i < count; i++) {
        client.dirs[i] = open(dirs[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (client.dirs[i] < 0) {
            const char *why = strerror(errno);
            struct text dir = {0};
            text_add_shown(&dir, bytes_from(dirs[i]));
            fprintf(stderr, "pactfs: %s cannot be opened in the transaction: %s\n",
                    text_string(&dir), why);
            text_free(&dir);
            return EX_NOINPUT;
        }
    }
    return client_run(&client, STDIN_FILENO) ? 0 : 1;
}
