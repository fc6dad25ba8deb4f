/* SPDX-License-Identifier: MIT
 *
 * thread.h: starts a thread that takes no signals; they are for the main loop.
 */
#ifndef PACTFS_IO_UV_THREAD_H
#define PACTFS_IO_UV_THREAD_H

#include <pthread.h>
#include <stdbool.h>

/* `name` is what `top -H` shows, at most 15 bytes. The thread is joinable. False: the system allows
 * no more threads. */
bool thread_start(pthread_t *thread, const char *name, void *(*run)(void *ctx), void *ctx);

#endif
