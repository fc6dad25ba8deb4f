/* SPDX-License-Identifier: MIT
 *
 * supervisor.c: see supervisor.h.
 */
#include "cli/txn/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/admin.h"
#include "cli/txn/lost_rights.h"
#include "core/base/assert.h"
#include "core/metrics/shown.h"
#include "io/os/clock.h"
#include "io/os/descendants.h"
#include "io/os/process.h"

#define GRACE_MS  5000u /* between SIGTERM and SIGKILL */
#define AGAIN_MS  100u  /* a process may have forked while it was killed */
#define NOTICE_MS 3000u

struct supervisor {
    struct mounting_end *end;
    struct txn_feed feed;
    struct txn_lost_rights rights;
    int signals;
    pid_t command;
    enum { COMMAND_RUNS, BACKGROUND_RUNS, STOPPING } state;
    uint64_t due_ms; /* of the notice, or of SIGKILL; 0: none */
};

/* --- the command --- */

static void say(const char *before, const char *name, const char *after, const char *cause)
{
    struct text shown = {0};
    text_add_shown(&shown, bytes_from(name));
    dprintf(STDERR_FILENO, "pactfs: %s%s%s%s\n", before, text_string(&shown), after, cause);
    text_free(&shown);
}

_Noreturn static void become(const struct txn_command *command, int input, const sigset_t *mask)
{
    for (int number = 1; number < NSIG; number++)
        if (sigismember(&command->endings, number) == 1)
            (void)signal(number, SIG_DFL);
    sigprocmask(SIG_SETMASK, mask, NULL);
    dup2(input, STDIN_FILENO);
    if (chdir(command->cwd) != 0) {
        say("", command->cwd, " does not exist in the transaction: ", strerror(errno));
        _exit(126);
    }
    if (command->worker.function)
        _exit(txn_worker_call(&command->worker) ? EXIT_DONE : EXIT_FAILED);
    execvp(command->words[0], command->words);
    int number = errno;
    say("", command->words[0], " cannot be run: ", strerror(number));
    _exit(number == ENOENT ? 127 : 126);
}

/* --- watching --- */

/* TS3 */
static void stop_all(struct supervisor *s)
{
    if (s->state == STOPPING)
        return;
    s->state = STOPPING;
    s->due_ms = monotonic_ms() + GRACE_MS;
    descendants_signal(SIGTERM);
    descendants_signal(SIGCONT);
}

static void read_signals(struct supervisor *s)
{
    for (struct signalfd_siginfo info; read(s->signals, &info, sizeof info) == sizeof info;) {
        if (info.ssi_signo == SIGCHLD || info.ssi_signo == SIGPIPE)
            continue;
        if ((pid_t)info.ssi_pid != getppid()) /* the mount's process knows its own reason */
            s->end->signal = (int)info.ssi_signo;
        stop_all(s);
    }
}

/* False: no descendant is left. */
static bool reap(struct supervisor *s)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid != s->command)
            continue;
        s->command = 0;
        s->end->status = status;
        if (status != 0) {
            stop_all(s);
        } else if (s->state == COMMAND_RUNS) {
            s->state = BACKGROUND_RUNS;
            s->due_ms = monotonic_ms() + NOTICE_MS;
        }
    }
    return pid == 0;
}

static void on_due(struct supervisor *s)
{
    struct text names = {0};
    INVARIANT(s->state != COMMAND_RUNS);
    if (s->state == STOPPING) {
        descendants_signal(SIGKILL);
        s->due_ms = monotonic_ms() + AGAIN_MS;
        return;
    }
    descendants_describe(&names);
    say("the transaction commits when its background processes have ended: ", text_string(&names),
        "", "");
    text_free(&names);
    s->due_ms = 0;
}

static void await_event(struct supervisor *s)
{
    struct pollfd events[] = {{.fd = s->signals, .events = POLLIN},
                              {.fd = s->rights.listener, .events = POLLIN},
                              txn_feed_awaits(&s->feed)};
    uint64_t now = monotonic_ms();
    if (s->due_ms && now >= s->due_ms) {
        on_due(s);
        return;
    }
    poll(events, s->state == STOPPING ? 2 : 3, s->due_ms ? (int)(s->due_ms - now) : -1);
    if (events[1].revents && !txn_lost_rights_answer(&s->rights, &s->end->error))
        stop_all(s);
    if (events[2].revents && !txn_feed_step(&s->feed)) {
        err_say(&s->end->error, ERR_IO, "cannot read the standard input: %s.", strerror(errno));
        stop_all(s);
    }
    read_signals(s);
}

static enum err launch(struct supervisor *s, const struct txn_command *command)
{
    sigset_t watched = command->endings, mask;
    sigaddset(&watched, SIGTERM);
    sigaddset(&watched, SIGCHLD);
    sigaddset(&watched, SIGPIPE);
    sigprocmask(SIG_BLOCK, &watched, &mask);
    if (s->end->signal) /* it came before, to the handler that this process has inherited */
        return ERR_ABORTED;
    s->signals = signalfd(-1, &watched, SFD_NONBLOCK | SFD_CLOEXEC);
    int input = s->signals < 0 ? -1 : txn_feed_begin(&s->feed, command->input);
    s->command = input < 0 ? -1 : process_fork_tied(SIGKILL);
    if (s->command == 0)
        become(command, input, &mask);
    if (s->command < 0)
        return err_say(&s->end->error, ERR_IO, "cannot start a process for the command: %s.",
                       strerror(errno));
    return OK;
}

static int supervise(struct txn_command *command, struct mounting_end *end, int start_fd)
{
    struct supervisor s = {.end = end, .rights.listener = -1};
    char start;
    (void)signal(SIGTERM, SIG_DFL); /* until there is a command to stop */
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    if (read(start_fd, &start, 1) != 1 || txn_covers_enter(&command->covers, &end->error) != OK ||
        txn_inherited_reopen(&command->inherited, &end->error) != OK)
        return EXIT_FAILED;
    if (command->covers.warnings.len)
        dprintf(STDERR_FILENO, "%s", text_string(&command->covers.warnings));
    txn_covers_free(&command->covers);
    if (geteuid() != 0 && command->words && txn_lost_rights_watch(&s.rights, &end->error) != OK)
        return EXIT_FAILED;
    if (launch(&s, command) != OK)
        return EXIT_FAILED;
    while (reap(&s)) /* TS1 */
        await_event(&s);
    read_signals(&s); /* the command may have caught the same one, and exited with 0 */
    txn_feed_end(&s.feed);
    txn_inherited_note_offsets(&command->inherited);
    INVARIANT(s.state != COMMAND_RUNS && (s.state == STOPPING || end->status == 0)); /* TS2 */
    return s.state == STOPPING ? EXIT_FAILED : EXIT_DONE;
}

enum err txn_supervisor_start(struct txn_command *command, struct mounting_transaction *transaction,
                              struct store_error *error)
{
    int start[2] = {-1, -1};
    if (!descendants_visible())
        return err_say(
            error, ERR_NOTSUP,
            "a transaction needs /proc to follow its processes. Mount it for this PID namespace.");
    enum err err = txn_covers_plan(&command->covers, error);
    if (err != OK)
        return err;
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* should the supervisor be killed */
    transaction->supervisor = pipe2(start, O_CLOEXEC) == 0 ? process_fork_tied(SIGTERM) : -1;
    if (transaction->supervisor < 0)
        return err_say(error, ERR_IO, "cannot start a process: %s.", strerror(errno));
    close(start[transaction->supervisor == 0]);
    if (transaction->supervisor == 0)
        _exit(supervise(command, transaction->end, start[0]));
    transaction->start_fd = start[1];
    txn_covers_free(&command->covers);
    return OK;
}
