/* SPDX-License-Identifier: MIT
 *
 * read_only_env.c: see read_only_env.h.
 */
#include "node/salvage/read_only_env.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/json.h"
#include "io/lmdb/index_lmdb.h"
#include "io/uv/files.h"
#include "node/home.h"

struct read_only {
    struct env_ops ops;
    json_t *shadows;             /* path: descriptor */
    char scratch[HOME_PATH_MAX]; /* or "" */
};

static struct read_only *state_of(struct env *env)
{
    return OWNER((void *)(uintptr_t)env->ops, struct read_only, ops);
}

static enum err open_file(struct env *env, const char *path, enum env_open how,
                          struct env_file **out)
{
    char shadow[48];
    const json_t *fd = json_object_get(state_of(env)->shadows, path);
    snprintf(shadow, sizeof shadow, "/proc/self/fd/%d", (int)json_integer_value(fd));
    return how == ENV_READ ? posix_file_open(env, fd ? shadow : path, how, out) : ERR_READ_ONLY;
}

static enum err open_index(struct env *env, const char *path, struct env_index **out)
{
    const char *scratch = state_of(env)->scratch;
    return scratch[0] ? index_lmdb_open(env, scratch, out) : index_lmdb_open_read_only(path, out);
}

static enum err refuse(struct env *env, const char *path)
{
    (void)env;
    (void)path;
    return ERR_READ_ONLY;
}

static enum err refuse_rename(struct env *env, const char *from, const char *to)
{
    (void)to;
    return refuse(env, from);
}

static void log_nothing(struct env *env, const char *line)
{
    (void)env;
    (void)line;
}

struct env *read_only_env_new(uv_loop_t *loop, bool quiet)
{
    struct env *env;
    INVARIANT(env_uv_new(loop, &env) == OK);
    struct read_only *state = zalloc(sizeof *state);
    state->shadows = json_object();
    state->ops = *env->ops;
    state->ops.file_open = open_file;
    state->ops.index_open = open_index;
    state->ops.dir_make = state->ops.file_remove = state->ops.index_remove = refuse;
    state->ops.file_rename = refuse_rename;
    if (quiet)
        state->ops.log = log_nothing;
    env->ops = &state->ops;
    return env;
}

void read_only_env_free(struct env *env)
{
    struct read_only *state = state_of(env);
    const char *path;
    json_t *fd;
    env_uv_free(env);
    json_object_foreach(state->shadows, path, fd)
    {
        close((int)json_integer_value(fd));
    }
    json_decref(state->shadows);
    free(state);
}

bool read_only_env_begin_scratch(struct env *env)
{
    struct read_only *state = state_of(env);
    const char *const places[] = {getenv("TMPDIR"), "/var/tmp", "/tmp", "/dev/shm"};
    INVARIANT(!state->scratch[0]);
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        if (!places[i] || places[i][0] != '/')
            continue;
        snprintf(state->scratch, sizeof state->scratch, "%s/pactfs-index-XXXXXX", places[i]);
        if (mkdtemp(state->scratch))
            return true;
    }
    state->scratch[0] = '\0';
    return false;
}

void read_only_env_end_scratch(struct env *env)
{
    struct read_only *state = state_of(env);
    INVARIANT(state->scratch[0]);
    (void)index_lmdb_remove(env, state->scratch);
    state->scratch[0] = '\0';
}

enum err read_only_env_shadow(struct env *env, const char *path, struct bytes contents)
{
    json_t *shadows = state_of(env)->shadows;
    int fd = memfd_create("segment", MFD_CLOEXEC);
    if (fd < 0)
        return ERR_NOMEM;
    if (write(fd, contents.data, contents.len) != (ssize_t)contents.len) {
        close(fd);
        return ERR_NOMEM;
    }
    if (json_object_get(shadows, path))
        close((int)json_get_integer(shadows, path));
    json_object_set_new_nocheck(shadows, path, json_integer(fd));
    return OK;
}
