/* SPDX-License-Identifier: MIT
 *
 * thread_pool.h: threads of their own for jobs that may block for long, such as those of one disk.
 * They take no worker of the env, so they delay no other job.
 */
#ifndef PACTFS_IO_UV_THREAD_POOL_H
#define PACTFS_IO_UV_THREAD_POOL_H

#include <uv.h>

#include "core/env/env.h"

struct thread_pool;

/* A thread is started when a job finds none free, up to `most`, and ends after half a minute
 * without one. The pool lives as long as the process, and does not keep the loop running. */
struct thread_pool *thread_pool_new(uv_loop_t *loop, uint32_t most);
/* Likewise, without a loop: the worker calls tell(job), which sees to the job's `done`. */
struct thread_pool *thread_pool_new_with(uint32_t most, void (*tell)(struct env_job *job));
/* Of one without a loop, when all its jobs have finished. */
void thread_pool_free(struct thread_pool *pool);
/* As env.submit. */
void thread_pool_submit(struct thread_pool *pool, struct env_job *job);

#endif
