/* SPDX-License-Identifier: MIT
 *
 * trap.c: see trap.h.
 */
#include "io/lmdb/trap.h"

#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

#include "core/base/assert.h"

static const int faults[] = {SIGSEGV, SIGBUS};
static struct sigaction previous[2];
static pthread_mutex_t installing = PTHREAD_MUTEX_INITIALIZER;
static _Thread_local sigjmp_buf *volatile landing;
static _Thread_local bool unblocked;

/* After the return, the instruction faults again; a signal that was sent has to be sent again. */
static void on_fault(int number, siginfo_t *info, void *context)
{
    bool sent = info->si_code <= 0;
    (void)context;
    if (landing && !sent)
        siglongjmp(*landing, 1);
    sigaction(number, &previous[number == SIGBUS], NULL);
    if (sent)
        raise(number);
}

static void on_assertion(MDB_env *env, const char *message)
{
    (void)env;
    (void)message;
    if (landing)
        siglongjmp(*landing, 1);
}

void lmdb_trap_install(MDB_env *env)
{
    const struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_NODEFER};
    struct sigaction now;
    INVARIANT(mdb_env_set_assert(env, on_assertion) == 0);
    pthread_mutex_lock(&installing);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++)
        if (sigaction(faults[i], NULL, &now) == 0 && now.sa_sigaction != on_fault)
            sigaction(faults[i], &action, &previous[i]);
    pthread_mutex_unlock(&installing);
}

/* Threads start with all signals blocked, and a blocked fault ends the process. */
static void unblock_faults(void)
{
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++)
        sigaddset(&set, faults[i]);
    unblocked = pthread_sigmask(SIG_UNBLOCK, &set, NULL) == 0;
}

int lmdb_trap(int (*run)(void *ctx), void *ctx)
{
    sigjmp_buf here;
    INVARIANT(!landing);
    if (!unblocked)
        unblock_faults();
    if (sigsetjmp(here, 0)) {
        landing = NULL;
        return MDB_CORRUPTED;
    }
    landing = &here;
    int rc = run(ctx);
    landing = NULL;
    return rc;
}
