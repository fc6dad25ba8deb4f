/* SPDX-License-Identifier: MIT
 *
 * search_path.c: makes a job run the programs that its submitter's shell would, or none. The
 * command is resolved here. For the programs that it starts in turn, the job gets the submitter's
 * PATH and its shadows (core/jobs/job.h).
 */
#include <fcntl.h>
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

static bool has_program(const char *dir, const char *name)
{
    char path[HOME_PATH_MAX];
    struct stat st;
    return snprintf(path, sizeof path, "%s/%s", dir, name) < (int)sizeof path &&
           stat(path, &st) == 0 && S_ISREG(st.st_mode) && access(path, X_OK) == 0;
}

/* Those that exist, resolved, each once, with the key "dir". */
static void add_directories(struct fields *dirs, const char *search_path)
{
    char *list = allocated(strdup(search_path)), *rest = list, dir[PATH_MAX];
    for (const char *entry; (entry = strsep(&rest, ":"));)
        if (realpath(entry[0] ? entry : ".", dir) && dir[1] && !fields_have(dirs, "dir", dir))
            fields_add(dirs, "dir", dir);
    free(list);
}

/* The first from `from` on that has the program, or dirs->count. */
static uint32_t find_program(const struct fields *dirs, uint32_t from, const char *name)
{
    while (from < dirs->count && !has_program(dirs->list[from].value, name))
        from++;
    return from;
}

/* Every worker has these, and they are large. */
static bool is_of_distribution(const char *dir)
{
    return !strcmp(dir, "/usr/bin") || !strcmp(dir, "/usr/sbin") || !strcmp(dir, "/bin") ||
           !strcmp(dir, "/sbin");
}

/* Also in a volume: the Python of a virtual environment there may link to a home. True: there are
 * any. */
static bool add_shadows(struct fields *job, const struct fields *dirs, uint32_t which)
{
    const char *dir = dirs->list[which].value;
    const uint32_t before = job->count;
    struct fields names = {0};
    struct text path = {0};
    int fd = is_of_distribution(dir) ? -1 : dir_open(AT_FDCWD, dir);
    dir_names(fd, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = names.list[i].value;
        if (find_program(dirs, which + 1, name) == dirs->count ||
            find_program(dirs, 0, name) != which)
            continue;
        text_clear(&path);
        text_add(&path, "%s/%s", dir, name);
        fields_add(job, "shadow", path.data);
    }
    text_free(&path);
    fields_free(&names);
    file_close(&fd);
    return job->count > before;
}

static void add_digest(struct fields *job, const char *program)
{
    struct mounted_volume volume;
    char real[PATH_MAX];
    fields_add(job, "program", program);
    if (realpath(program, real) && volume_holding(real, &volume))
        reach_require(job, &volume);
    else
        fields_add_number(job, "digest", file_digest(program));
}

static int refuse(const struct fields *dirs, uint32_t which, const char *command)
{
    uint32_t other = find_program(dirs, which + 1, command);
    struct text instead = {0};
    while (other < dirs->count && !job_path_of_system(dirs->list[other].value))
        other = find_program(dirs, other + 1, command);
    if (other < dirs->count)
        text_add(&instead, " (%s/%s)", dirs->list[other].value, command);
    complain(
        "the job is refused: it cannot see %s/%s, which your shell would run. Put the program into "
        "a volume, copy it (--with FILE -- ./%s), or name the worker's by its full path%s",
        dirs->list[which].value, command, command, text_string(&instead));
    text_free(&instead);
    return EXIT_USAGE;
}

static int check_link(const char *program)
{
    struct mounted_volume volume;
    char real[PATH_MAX];
    if (!realpath(program, real) || job_path_of_system(real) || volume_holding(real, &volume))
        return EXIT_DONE;
    complain(
        "the job is refused: it cannot see %s, to which %s links. Put that file into a volume, or "
        "use a program in /usr; for a virtual environment: /usr/bin/python3 -m venv DIR",
        real, program);
    return EXIT_USAGE;
}

/* `bound`: the user says that workers show the directories of PATH. */
static int choose_program(struct fields *job, const struct fields *dirs, bool bound)
{
    const char *command = fields_get(job, "arg");
    struct mounted_volume volume;
    struct text program = {0};
    if (command[0] == '/')
        add_digest(job, command);
    const uint32_t which = strchr(command, '/') ? dirs->count : find_program(dirs, 0, command);
    if (which == dirs->count)
        return EXIT_DONE;
    const char *dir = dirs->list[which].value;
    if (volume_holding(dir, &volume))
        reach_require(job, &volume);
    else if (!bound && !job_path_of_system(dir))
        return refuse(dirs, which, command);
    text_add(&program, "%s/%s", dir, command);
    add_digest(job, program.data);
    const int code = bound ? EXIT_DONE : check_link(program.data);
    text_free(&program);
    return code;
}

int choose_search_path(struct fields *job, struct fields *variables)
{
    const char *ours = getenv("PATH"), *given = job_variable(job, "PATH");
    struct fields dirs = {0};
    struct text path = {0};
    if (!ours || (given && strcmp(given, ours) != 0))
        return EXIT_DONE;
    add_directories(&dirs, ours);
    const int code = choose_program(job, &dirs, given != NULL);
    const uint32_t own = dirs.count;
    add_directories(&dirs, job_search_path(geteuid()));
    text_add(&path, "PATH=");
    for (uint32_t i = 0; i < own && code == EXIT_DONE; i++) {
        const char *dir = dirs.list[i].value;
        char name[JOB_ID_LEN + 1];
        if (!strchr(dir, ':'))
            text_add(&path, "%s:", dir);
        if (add_shadows(job, &dirs, i))
            text_add(&path, JOB_SHADOWS "/%s:", job_shadow_dir(dir, strlen(dir), name));
    }
    text_add(&path, "%s", job_search_path(geteuid()));
    fields_add(variables, "env", path.data);
    text_free(&path);
    fields_free(&dirs);
    return code;
}
