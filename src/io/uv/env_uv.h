/* SPDX-License-Identifier: MIT
 *
 * env_uv.h: the real env: libuv's loop and workers, POSIX files, LMDB.
 */
#ifndef PACTFS_IO_UV_ENV_UV_H
#define PACTFS_IO_UV_ENV_UV_H

#include <sys/queue.h>
#include <uv.h>

#include "core/env/env.h"

/* An env over a loop that the caller keeps and runs. NOMEM. On error *out is not set. */
enum err env_uv_new(uv_loop_t *loop, struct env **out);

/* How file_read_later is made. */
enum env_uv_reads {
    ENV_UV_READS_BEST,       /* by the kernel where it lets us (io_uring), else by workers */
    ENV_UV_READS_BY_WORKERS, /* for tests */
};

/* As env_uv_new, which means ENV_UV_READS_BEST. */
enum err env_uv_new_reading(uv_loop_t *loop, enum env_uv_reads how, struct env **out);

/* Ends an env whose jobs and reads are all done and whose files and indexes are closed. Timers
 * still running are stopped; run the loop once more before closing it, so that libuv lets go of its
 * handles. */
void env_uv_free(struct env *env);

uv_loop_t *env_uv_loop(struct env *env);

/* Work that may wait for the loop, which a job never does: the loop waits for jobs, and there are
 * few workers. A question to the kernel about a mount of this process is of this kind: it asks the
 * loop, before it answers. Embed it, fill run and done; the memory is the caller's and must live
 * until done, which runs once, on the loop, never from inside env_uv_wait. */
struct env_wait {
    void (*run)(struct env_wait *wait);  /* on a thread of its own; may take as long as it likes */
    void (*done)(struct env_wait *wait); /* on the loop; may free it */
    STAILQ_ENTRY(env_wait) link;         /* for the implementation */
};
void env_uv_wait(struct env *env, struct env_wait *wait);

/* How much memory an index that is opened from now on may keep mapped, in bytes; see
 * index_lmdb_limit. */
void env_uv_cache(struct env *env, size_t bytes);

/* From now on dir_space reports so many bytes less as available on the file system of `fd`. */
void env_uv_reserve(struct env *env, int fd, uint64_t bytes);

/* Whether reads for later go without workers; known after the first of them. */
bool env_uv_reads_by_ring(const struct env *env);
/* How many of them the kernel has not answered yet; 0 where workers read. */
uint32_t env_uv_reads_in_flight(const struct env *env);

#endif
