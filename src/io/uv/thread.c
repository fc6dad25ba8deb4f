/* SPDX-License-Identifier: MIT
 *
 * thread.c: see thread.h.
 */
#include "io/uv/thread.h"

#include <signal.h>
#include <string.h>

#include "core/base/assert.h"

#define STACK_BYTES (8u << 20) /* as the main thread has by default */

bool thread_start(pthread_t *thread, const char *name, void *(*run)(void *ctx), void *ctx)
{
    sigset_t all, before;
    pthread_attr_t attributes;
    INVARIANT(strlen(name) < 16);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    bool started = pthread_create(thread, &attributes, run, ctx) == 0;
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (started)
        (void)pthread_setname_np(*thread, name); /* needs /proc */
    return started;
}
