/* SPDX-License-Identifier: MIT
 *
 * search_path.c: lets a job find the programs that its submitter's shell would.
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/run/run.h"
#include "core/base/assert.h"
#include "jobs/reach.h"
#include "jobs/worker/serve.h"

static bool has_own_path(const struct fields *job)
{
    const char *variable;
    for (uint32_t at = 0; (variable = fields_next(job, "env", &at));)
        if (strncmp(variable, "PATH=", strlen("PATH=")) == 0)
            return true;
    return false;
}

static bool has_program(const char *dir, const char *name)
{
    char path[HOME_PATH_MAX];
    struct stat st;
    return snprintf(path, sizeof path, "%s/%s", dir, name) < (int)sizeof path &&
           stat(path, &st) == 0 && S_ISREG(st.st_mode) && access(path, X_OK) == 0;
}

static bool is_of_system(const char *dir)
{
    for (const char *const *top = job_system_dirs; *top; top++)
        if (job_path_within(dir, *top))
            return true;
    return false;
}

static bool is_required(const struct fields *job, const char *uuid)
{
    const char *volume;
    for (uint32_t at = 0; (volume = fields_next(job, "volume", &at));)
        if (strncmp(volume, uuid, JOB_UUID_LEN) == 0)
            return true;
    return false;
}

/* A volume that is merely in PATH must not make the job wait for a worker that has it. */
static bool is_passed_on(struct fields *job, const char *dir, bool has_command)
{
    struct mounted_volume volume;
    if (!volume_holding(dir, &volume))
        return is_of_system(dir);
    if (has_command)
        reach_require(job, &volume);
    return is_required(job, volume.uuid);
}

void choose_search_path(struct fields *job, const char *command, struct text *variable)
{
    const char *given = getenv("PATH");
    if (!given || has_own_path(job))
        return;
    char *list = allocated(strdup(given)), *rest = list, dir[PATH_MAX];
    bool found = strchr(command, '/') != NULL;
    text_add(variable, "PATH=");
    for (const char *entry; (entry = strsep(&rest, ":"));) {
        if (!realpath(entry, dir))
            continue;
        bool has_command = !found && has_program(dir, command);
        found |= has_command;
        if (!strchr(dir, ':') && is_passed_on(job, dir, has_command))
            text_add(variable, "%s:", dir);
        else if (has_command)
            complain("warning: the job runs the worker's %s, because it cannot see %s. Put the "
                     "program into a volume, or pass --env PATH",
                     command, dir);
    }
    text_add(variable, "%s", job_search_path(geteuid()));
    free(list);
}
