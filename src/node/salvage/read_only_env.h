/* SPDX-License-Identifier: MIT
 *
 * read_only_env.h: the real env, but every call that would change a file answers READ_ONLY.
 */
#ifndef PACTFS_NODE_SALVAGE_READ_ONLY_ENV_H
#define PACTFS_NODE_SALVAGE_READ_ONLY_ENV_H

#include "io/uv/env_uv.h"

/* As env_uv_new and env_uv_free. Never NULL. `quiet`: it logs nothing. */
struct env *read_only_env_new(uv_loop_t *loop, bool quiet);
void read_only_env_free(struct env *env);

/* Between these calls, index_open gives an empty, writable index in a temporary directory, which
 * stays usable after the second call has unlinked it. False: no such directory can be made. */
bool read_only_env_begin_scratch(struct env *env);
void read_only_env_end_scratch(struct env *env);

/* From now on the env opens these contents, which it keeps in memory, in place of the file. Call it
 * before the loop runs. */
enum err read_only_env_shadow(struct env *env, const char *path, struct bytes contents);

#endif
