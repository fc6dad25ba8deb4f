/* SPDX-License-Identifier: MIT
 *
 * transaction.c: the command of a transaction: started, waited for, and what becomes of its work.
 *
 * Law
 *   X1  It commits only if the command ended with exit code 0 by itself, everything that it had
 *       written has come to the primary, and no error was answered that it did not hear of.
 *   X2  When the transaction cannot commit any more, the command is ended at once: all that it does
 *       is in vain.
 */
#include "node/mount/transaction.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/transaction/editions.h"
#include "core/client/transaction/joint.h"
#include "core/contract/traits.h"
#include "core/metrics/shown.h"
#include "node/mount/mounting_private.h"

#define GRACE_MS 5000u /* between SIGTERM and SIGKILL */
#define AGAIN_MS 200u
#define LATE_MS  2000u /* for volumes that do not answer, once the outcome is known */

struct transacting {
    struct joint joint;
    struct isolated *isolated; /* the part of the first volume */
    uv_signal_t child;
    uv_timer_t limit;
    pid_t pid; /* 0: it does not run */
    int status;
    bool begun, ended; /* ended: by itself, with `status` */
    bool timed_out;
    bool joined, settled; /* something was asked of the volumes; nothing is any more */
    void (*next)(void *mounting);
};

static struct mounting_end *end_of(const struct mounting *mounting)
{
    return mounting->options->transaction->end;
}

/* --- the command --- */

static void say_failure(const char *name, const char *what, int number)
{
    struct text shown = {0};
    text_add_shown(&shown, bytes_from(name));
    dprintf(STDERR_FILENO, "pactfs: %s %s: %s\n", text_string(&shown), what, strerror(number));
    text_free(&shown);
}

_Noreturn static void become(const struct mounting_transaction *transaction)
{
    static const int usual[] = {SIGPIPE, SIGHUP, SIGINT, SIGTERM, SIGQUIT, SIGCHLD, SIGALRM};
    sigset_t none;
    sigemptyset(&none);
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        signal(usual[i], SIG_DFL);
    sigprocmask(SIG_SETMASK, &none, NULL);
    setpriority(PRIO_PROCESS, 0, transaction->nice);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    dup2(transaction->stderr_fd, STDERR_FILENO);
    if (chdir(transaction->cwd) != 0) {
        say_failure(transaction->cwd, "does not exist in the transaction", errno);
        _exit(126);
    }
    execvp(transaction->command[0], transaction->command);
    int number = errno;
    say_failure(transaction->command[0], "cannot be run", number);
    _exit(number == ENOENT ? 127 : 126);
}

static void kill_hard(uv_timer_t *timer)
{
    const struct transacting *t = ((struct mounting *)timer->data)->transacting;
    if (t->pid)
        kill(t->pid, SIGKILL);
}

static void end_command(struct mounting *mounting)
{
    struct transacting *t = mounting->transacting;
    if (!t->pid)
        return;
    kill(t->pid, SIGTERM);
    uv_timer_start(&t->limit, kill_hard, GRACE_MS, 0);
}

static void too_long(uv_timer_t *timer)
{
    struct mounting *mounting = timer->data;
    mounting->transacting->timed_out = true;
    end_command(mounting);
}

static void on_child(uv_signal_t *handle, int number)
{
    struct mounting *mounting = handle->data;
    struct transacting *t = mounting->transacting;
    (void)number;
    if (!t->pid || waitpid(t->pid, &t->status, WNOHANG) != t->pid)
        return;
    t->pid = 0;
    t->ended = true;
    uv_timer_stop(&t->limit);
    mounting_stop(mounting);
}

static void run(struct mounting *mounting)
{
    struct transacting *t = mounting->transacting;
    const struct mounting_transaction *transaction = mounting->options->transaction;
    INVARIANT(uv_signal_start(&t->child, on_child, SIGCHLD) == 0);
    t->pid = fork();
    if (t->pid == 0)
        become(transaction);
    if (t->pid < 0) {
        t->pid = 0;
        snprintf(mounting->connection.error.text, sizeof mounting->connection.error.text,
                 "cannot start a process for the command: %s.", strerror(errno));
        mounting_fail(mounting);
    } else if (transaction->timeout_ms) {
        uv_timer_start(&t->limit, too_long, transaction->timeout_ms, 0);
    }
}

bool transacting_signal(struct mounting *mounting, int number)
{
    const struct transacting *t = mounting->transacting;
    if (!t || !t->pid)
        return false;
    if (number != SIGINT) /* from the terminal, the command has got that itself */
        end_command(mounting);
    return true;
}

/* --- the transaction --- */

static void lost(void *ctx, enum err err)
{
    (void)err;
    end_command(ctx);
}

void transacting_broken(struct mounting *mounting)
{
    if (mounting->transacting)
        isolated_break(mounting->transacting->isolated, ERR_IO);
}

struct executor *transacting_executor(struct mounting *mounting)
{
    return mounting->transacting ? &mounting->transacting->isolated->executor
                                 : connection_executor(&mounting->connection);
}

static void taken_back(void *ctx, enum err err)
{
    (void)ctx;
    (void)err;
}

static void say_why(struct mounting *mounting, enum err err)
{
    char *text = mounting->connection.error.text;
    size_t size = sizeof mounting->connection.error.text;
    bool joint = mounting->transacting->joint.count > 1;
    struct connection *connection = &mounting->connection;
    if (contract_offers(&connection->contract,
                        joint ? FEATURE_JOINT_TRANSACTIONS : FEATURE_TRANSACTIONS,
                        connection->volume, &connection->error) != OK ||
        other_volumes_offer(mounting->others, &connection->error) != OK)
        return;
    if (joint)
        snprintf(text, size, "cannot begin a transaction over these volumes: %s.", err_text(err));
    else if (contract_certifies(&connection->contract) && err == ERR_NOTSUP)
        snprintf(text, size,
                 "the volume '%s' has no transactions before all its nodes have this version of "
                 "PactFS.",
                 mounting->connection.volume);
    else
        snprintf(text, size, "cannot begin a transaction on the volume '%s': %s.",
                 mounting->connection.volume, err_text(err));
}

static void begun(void *ctx, enum err err)
{
    struct mounting *mounting = ctx;
    if (mounting->stopping) {
        if (err == OK)
            joint_roll_back(&mounting->transacting->joint, taken_back, mounting);
        return;
    }
    if (err != OK) {
        if (err == ERR_ABORTED) /* another transaction is in doubt; --retry covers both */
            end_of(mounting)->outcome = TRANSACTION_OVERTAKEN;
        else if (err == ERR_SNAPSHOT_GONE || err == ERR_SESSION)
            end_of(mounting)->outcome = TRANSACTION_GONE;
        say_why(mounting, err);
        mounting_fail(mounting);
        return;
    }
    mounting->transacting->begun = true;
    if (other_volumes_mount(mounting->others))
        mounting_mount(mounting, run);
}

/* Nobody asks anything of the volumes any more. */
static void settled(void *ctx)
{
    struct mounting *mounting = ctx;
    struct transacting *t = mounting->transacting;
    t->settled = true;
    uv_timer_stop(&t->limit);
    if (t->next)
        t->next(mounting);
}

static void begin(struct mounting *mounting)
{
    struct transacting *t = mounting->transacting;
    struct env *env = mounting->connection.env;
    struct joint *joint = &t->joint;
    joint_init(joint, env->ops->random(env) >> 1 | 1, (int64_t)env->ops->wall_ns(env));
    joint->ended = settled;
    joint->ctx = mounting;
    joint->three_phase = true;
    t->isolated = &connection_join(&mounting->connection, joint)->isolated;
    other_volumes_join(mounting->others, joint);
    for (uint32_t i = 0; i < joint->count; i++) {
        joint->parts[i].isolated.lost = lost;
        joint->parts[i].isolated.lost_ctx = mounting;
    }
    t->joined = true;
    joint_begin(joint, mounting->options->transaction->alone, begun, mounting);
}

void transacting_begin(struct mounting *mounting)
{
    struct transacting *t = zalloc(sizeof *t);
    mounting->transacting = t;
    INVARIANT(uv_signal_init(&mounting->loop, &t->child) == 0);
    INVARIANT(uv_timer_init(&mounting->loop, &t->limit) == 0);
    t->child.data = t->limit.data = mounting;
    other_volumes_reach(mounting, begin);
}

/* --- the end --- */

static enum mounting_outcome outcome_of(const struct transacting *t, enum err err)
{
    enum err broken = joint_broken(&t->joint);
    bool gone = broken == ERR_SNAPSHOT_GONE || broken == ERR_SESSION;
    if (t->timed_out)
        return TRANSACTION_TIMED_OUT;
    if (err == ERR_SNAPSHOT_GONE || gone)
        return TRANSACTION_GONE;
    if (err == ERR_ABORTED || broken == ERR_ABORTED)
        return TRANSACTION_OVERTAKEN;
    if (err == ERR_LIMIT || broken == ERR_LIMIT)
        return TRANSACTION_TOO_LARGE;
    if (broken != OK)
        return TRANSACTION_REFUSED;
    if (!t->ended)
        return TRANSACTION_INTERRUPTED;
    if (t->status != 0)
        return TRANSACTION_ROLLED_BACK;
    return err == OK                            ? TRANSACTION_COMMITTED
           : err == ERR_IO || err == ERR_UNSURE ? TRANSACTION_UNKNOWN
                                                : TRANSACTION_REFUSED;
}

/* The volumes settle what they have not heard of. */
static void no_more(uv_timer_t *timer)
{
    struct mounting *mounting = timer->data;
    connection_give_up(&mounting->connection);
    other_volumes_give_up(mounting->others);
}

static void decided(void *ctx, enum err err)
{
    struct mounting *mounting = ctx;
    struct transacting *t = mounting->transacting;
    struct mounting_end *end = end_of(mounting);
    end->outcome = outcome_of(t, err);
    end->status = t->status;
    end->err = err != OK ? err : joint_broken(&t->joint);
    end->parted = joint_parted(&t->joint);
    uv_timer_start(&t->limit, no_more, LATE_MS, AGAIN_MS);
}

void transacting_end(struct mounting *mounting, void (*next)(void *mounting))
{
    struct transacting *t = mounting->transacting;
    if (!t || !t->joined || t->settled) {
        next(mounting);
        return;
    }
    t->next = next;
    uv_timer_stop(&mounting->deadline); /* a failover may have to be waited out */
    alarm(0);
    if (!t->begun)
        uv_timer_start(&t->limit, no_more, 0, AGAIN_MS); /* until that is answered */
    else if (t->ended && t->status == 0 && !t->timed_out)
        joint_commit(&t->joint, decided, mounting);
    else
        joint_roll_back(&t->joint, decided, mounting);
}

void transacting_close(struct mounting *mounting)
{
    struct transacting *t = mounting->transacting;
    if (!t)
        return;
    end_command(mounting); /* should it still run, nothing is left for it here */
    uv_close((uv_handle_t *)&t->child, NULL);
    uv_close((uv_handle_t *)&t->limit, NULL);
}

void transacting_free(struct mounting *mounting)
{
    if (mounting->options->transaction)
        snprintf(end_of(mounting)->text, sizeof end_of(mounting)->text, "%s",
                 mounting->connection.error.text);
    if (mounting->transacting && mounting->transacting->joined)
        joint_free(&mounting->transacting->joint);
    free(mounting->transacting);
    mounting->transacting = NULL;
}
