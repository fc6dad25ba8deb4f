/* SPDX-License-Identifier: MIT
 *
 * transaction.c: the command of a transaction: started, waited for, and what becomes of its work.
 *
 * Law
 *   X1  It commits only if the command exited with 0, all its descendants ended by themselves, and
 *       it was not told to terminate. Everything that they wrote has come to the primary, and no
 *       error was answered that they did not hear of.
 *   X2  When the transaction cannot commit any more, the command is ended at once: all that it does
 *       is in vain.
 */
#include "node/mount/transaction.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/transaction/editions.h"
#include "core/client/transaction/joint.h"
#include "core/client/transaction/txn_view.h"
#include "core/contract/traits.h"
#include "io/os/descendants.h"
#include "node/mount/mounting_private.h"

#define AGAIN_MS 200u
#define LATE_MS  2000u /* for volumes that do not answer, once the outcome is known */

struct transacting {
    struct joint joint;
    struct isolated *isolated; /* the part of the first volume */
    uv_signal_t child;
    uv_timer_t limit;
    struct txn_view *views; /* one for each part */
    uint32_t relocked;      /* of those */
    enum { COMMAND_WAITS, COMMAND_RUNS, COMMAND_STOPPED, COMMAND_FINISHED } command;
    bool begun;
    bool timed_out;
    bool joined, settled; /* something was asked of the volumes; nothing is any more */
    void (*next)(void *mounting);
};

static struct mounting_end *end_of(const struct mounting *mounting)
{
    return mounting->options->transaction->end;
}

/* --- the command --- */

static void end_command(struct mounting *mounting)
{
    if (mounting->transacting->command != COMMAND_RUNS)
        return;
    kill(mounting->options->transaction->supervisor, SIGTERM);
    if (!mounting->stopping)
        uv_timer_stop(&mounting->transacting->limit);
}

static void too_long(uv_timer_t *timer)
{
    struct mounting *mounting = timer->data;
    struct transacting *t = mounting->transacting;
    if (t->command == COMMAND_WAITS && mounting->stopping)
        return;
    t->timed_out = true;
    end_command(mounting);
    if (t->command == COMMAND_WAITS) { /* for a silent client, or for other transactions */
        end_of(mounting)->outcome = TRANSACTION_TIMED_OUT;
        mounting_fail(mounting);
    }
}

static void on_child(uv_signal_t *handle, int number)
{
    struct mounting *mounting = handle->data;
    struct transacting *t = mounting->transacting;
    pid_t supervisor = mounting->options->transaction->supervisor;
    int status;
    (void)number;
    if (t->command != COMMAND_RUNS || waitpid(supervisor, &status, WNOHANG) != supervisor)
        return;
    if (WIFSIGNALED(status)) /* its orphans are this process's children now */
        descendants_signal(SIGKILL);
    t->command = status == 0 && !mounting->stopping ? COMMAND_FINISHED : COMMAND_STOPPED;
    if (!mounting->stopping)
        uv_timer_stop(&t->limit);
    mounting_stop(mounting);
}

static void run(struct mounting *mounting)
{
    struct transacting *t = mounting->transacting;
    const struct mounting_transaction *transaction = mounting->options->transaction;
    INVARIANT(t->command == COMMAND_WAITS && uv_signal_start(&t->child, on_child, SIGCHLD) == 0);
    if (write(transaction->start_fd, "", 1) != 1) { /* the supervisor was terminated */
        mounting_fail(mounting);
        return;
    }
    t->command = COMMAND_RUNS;
}

bool transacting_signal(struct mounting *mounting, int number)
{
    if (!mounting->options->transaction)
        return false;
    if (number == SIGINT) /* the parent sends SIGTERM, unless its caller has it ignore this one */
        return true;
    if (!end_of(mounting)->signal)
        end_of(mounting)->signal = number;
    if (!mounting->transacting || mounting->transacting->command == COMMAND_WAITS)
        return false;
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

struct executor *transacting_view(struct mounting *mounting, const struct joint_part *part)
{
    struct transacting *t = mounting->transacting;
    INVARIANT(part >= t->joint.parts && part < t->joint.parts + t->joint.count);
    return &t->views[part - t->joint.parts].snapshots.executor;
}

void transacting_options(const struct mounting *mounting, struct mount_options *options)
{
    options->transacts = true;
    options->creating = mounting->options->transaction->creating;
    options->creating_ctx = mounting->options->transaction->ctx;
}

struct executor *transacting_executor(struct mounting *mounting)
{
    return mounting->transacting ? transacting_view(mounting, mounting->transacting->joint.parts)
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
    t->views = zalloc(joint->count * sizeof *t->views);
    for (uint32_t i = 0; i < joint->count; i++) {
        txn_view_init(&t->views[i], &joint->parts[i].isolated, env->ops->wall_ns(env));
        joint->parts[i].isolated.attempt_ms = mounting->options->transaction->lost_ms;
        joint->parts[i].isolated.lost = lost;
        joint->parts[i].isolated.lost_ctx = mounting;
    }
    t->joined = true;
    joint_begin(joint, mounting->options->transaction->lost_ms != 0, begun, mounting);
}

void transacting_begin(struct mounting *mounting)
{
    struct transacting *t = zalloc(sizeof *t);
    mounting->transacting = t;
    INVARIANT(uv_signal_init(&mounting->loop, &t->child) == 0);
    INVARIANT(uv_timer_init(&mounting->loop, &t->limit) == 0);
    t->child.data = t->limit.data = mounting;
    if (mounting->options->transaction->timeout_ms)
        uv_timer_start(&t->limit, too_long, mounting->options->transaction->timeout_ms, 0);
    other_volumes_reach(mounting, begin);
}

/* --- the end --- */

static enum mounting_outcome outcome_of(const struct mounting *mounting, enum err err)
{
    const struct transacting *t = mounting->transacting;
    const struct mounting_end *end = end_of(mounting);
    enum err broken = joint_broken(&t->joint);
    bool gone = broken == ERR_SNAPSHOT_GONE || broken == ERR_SESSION;
    if (t->timed_out)
        return TRANSACTION_TIMED_OUT;
    if (end->signal && t->command != COMMAND_FINISHED)
        return TRANSACTION_TERMINATED;
    if (err == ERR_SNAPSHOT_GONE || gone)
        return TRANSACTION_GONE;
    if (err == ERR_ABORTED || broken == ERR_ABORTED)
        return TRANSACTION_OVERTAKEN;
    if (err == ERR_LIMIT || broken == ERR_LIMIT)
        return TRANSACTION_TOO_LARGE;
    if (broken != OK)
        return TRANSACTION_REFUSED;
    if (t->command != COMMAND_FINISHED)
        return end->status && !end->error.text[0] ? TRANSACTION_ROLLED_BACK
                                                  : TRANSACTION_INTERRUPTED;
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
    end->outcome = outcome_of(mounting, err);
    end->err = err != OK ? err : joint_broken(&t->joint);
    end->parted = joint_parted(&t->joint);
    uv_timer_start(&t->limit, no_more, LATE_MS, AGAIN_MS);
}

static bool has_changed(const struct joint *joint)
{
    bool changed = false;
    for (uint32_t i = 0; i < joint->count; i++)
        changed |= joint->parts[i].isolated.changed;
    return changed;
}

/* X1 */
static void decide(void *ctx)
{
    struct mounting *mounting = ctx;
    struct transacting *t = mounting->transacting;
    if (t->command == COMMAND_FINISHED && (t->timed_out || end_of(mounting)->signal))
        t->command = COMMAND_STOPPED;
    if (t->command != COMMAND_FINISHED)
        joint_roll_back(&t->joint, decided, mounting);
    else if (t->relocked < t->joint.count && has_changed(&t->joint))
        txn_view_relock(&t->views[t->relocked++], decide, mounting);
    else
        joint_commit(&t->joint, decided, mounting);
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
    else
        decide(mounting);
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
    struct transacting *t = mounting->transacting;
    if (mounting->options->transaction && !end_of(mounting)->error.text[0])
        end_of(mounting)->error = mounting->connection.error;
    if (t && t->joined) {
        for (uint32_t i = 0; i < t->joint.count; i++)
            txn_view_free(&t->views[i]);
        free(t->views);
        joint_free(&t->joint);
    }
    free(t);
    mounting->transacting = NULL;
}
