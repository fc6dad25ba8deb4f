/* SPDX-License-Identifier: MIT
 *
 * sandbox.c: a job's sandbox, made by bubblewrap (J4). It has the system's directories read-only,
 * the job's volumes, a few directories on the local disk, and namespaces of its own.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/json.h"
#include "io/os/process.h"
#include "jobs/worker/worker.h"

/* --- the command line --- */

void sandbox_add_own(struct fields *line, const struct sandbox *box, const char *how,
                     const char *name, const char *inside)
{
    struct text path = {0};
    text_add(&path, "%s/%s/%s", box->worker->scratch_path, box->name, name);
    line_add_parents(line, inside);
    LINE_ADD(line, how, path.data, inside);
    text_free(&path);
}

/* Init needs these to become the job's owner. */
static void add_privileges(struct fields *line, const struct sandbox *box)
{
    if (geteuid() != 0) {
        LINE_ADD(line, "--unshare-user");
    } else if (box->criu < 0) {
        LINE_ADD(line, "--cap-drop", "ALL", "--cap-add", "CAP_SETUID", "--cap-add", "CAP_SETGID",
                 "--cap-add", "CAP_SETPCAP", "--cap-add", "CAP_KILL");
    } else {
        LINE_ADD(line, "--cap-add", "ALL");
        sandbox_add_own(line, box, "--bind", "criu", INIT_CRIU_DIR);
    }
}

/* Does the job see a volume or a directory of the machine there? */
static bool is_bound(const struct sandbox *box, const char *path)
{
    for (uint32_t i = 0; i < box->worker->shown.count; i++)
        if (job_path_within(path, box->worker->shown.list[i].value))
            return true;
    for (uint32_t i = 0; i < box->bindings.count; i++)
        if (job_path_within(path, box->bindings.list[i].path))
            return true;
    return false;
}

/* Of /tmp/a/b/mount, that is /tmp/a. */
static void note_scaffold(const struct sandbox *box, const char *path, struct fields *scaffolds)
{
    char top[JOB_PATH_MAX];
    for (int area = AREA_TMP; area < AREAS; area++) {
        const size_t len = strlen(area_paths[area]);
        const bool below = job_path_within(path, area_paths[area]) && path[len];
        const char *end = below ? strchr(path + len + 1, '/') : NULL;
        if (!end)
            continue;
        snprintf(top, sizeof top, "%.*s", (int)(end - path), path);
        if (!is_bound(box, top) && !fields_have(scaffolds, "dir", top))
            fields_add(scaffolds, "dir", top);
    }
}

/* A scaffold is a directory that exists only to hold mount points and links. It looks like the
 * user's directory of that name, so a write to it must fail (J9). Those in a temporary directory
 * need a file system of their own for that. */
static void find_scaffolds(const struct sandbox *box, const struct job *job,
                           struct fields *scaffolds)
{
    struct job_volume volume;
    const char *path, *target;
    for (uint32_t i = 0; i < box->worker->shown.count; i++)
        note_scaffold(box, box->worker->shown.list[i].value, scaffolds);
    for (uint32_t at = 0; job_next_volume(&job->fields, &at, &volume);)
        note_scaffold(box, volume.path, scaffolds);
    for (uint32_t at = 0; job_next_link(&job->fields, &at, &path, &target);)
        note_scaffold(box, path, scaffolds);
}

static void add_mounts(struct fields *line, const struct sandbox *box, const struct job *job)
{
    struct fields scaffolds = {0};
    find_scaffolds(box, job, &scaffolds);
    for (int area = 0; area < AREAS; area++)
        sandbox_add_own(line, box, "--bind", area_names[area], area_paths[area]);
    if (fields_get(&job->fields, "shadow")[0])
        sandbox_add_own(line, box, "--ro-bind", SANDBOX_SHADOWS, JOB_SHADOWS);
    for (uint32_t i = 0; i < scaffolds.count; i++)
        LINE_ADD(line, "--perms", "0755", "--tmpfs", scaffolds.list[i].value);
    system_add(line, box, job->owner);
    bindings_add(line, box, job);
    for (uint32_t i = 0; i < scaffolds.count; i++)
        LINE_ADD(line, "--remount-ro", scaffolds.list[i].value);
    if (!is_bound(box, "/dev"))
        LINE_ADD(line, "--remount-ro", "/dev");
    LINE_ADD(line, "--remount-ro", "/");
    fields_free(&scaffolds);
}

static void build_line(struct fields *line, const struct sandbox *box, const struct job *job,
                       gid_t group)
{
    INVARIANT(job_check(&job->fields, NULL) == OK);
    INVARIANT(geteuid() == 0 || geteuid() == job->owner); /* J4 */
    LINE_ADD(line, "bwrap", "--unshare-pid", "--unshare-net", "--unshare-ipc", "--unshare-uts",
             "--as-pid-1", "--die-with-parent", "--new-session", "--clearenv", "--chdir", "/",
             "--proc", "/proc", "--dev", "/dev", "--dir", "/job", "--dir", "/run", "--info-fd");
    fields_add_number(line, "word", INIT_INFO);
    add_privileges(line, box);
    add_mounts(line, box, job);
    STATIC_ASSERT(INIT_PROGRAM == 6, "the path below");
    LINE_ADD(line, "--", "/proc/self/fd/6", "job-init");
    fields_add_number(line, "word", job->owner);
    fields_add_number(line, "word", group);
    fields_add(line, "word", job->id);
}

/* --- the process --- */

/* Leaves only `fds` open, under the numbers of their places, and behind them the bindings'. */
static bool arrange_descriptors(const struct bindings *bindings, const int fds[INIT_FDS])
{
    int all[INIT_FDS + JOB_PATHS_MAX];
    const int count = INIT_FDS + (int)bindings->count;
    for (int i = 0; i < count; i++) {
        int fd = i < INIT_FDS ? fds[i] : bindings->list[i - INIT_FDS].subdir;
        if ((all[i] = fd) >= 0 && (all[i] = fcntl(fd, F_DUPFD, count)) < 0)
            return false;
    }
    for (int i = 0; i < count; i++)
        if (all[i] < 0)
            close(i);
        else if (dup2(all[i], i) < 0)
            return false;
    return close_range((unsigned)count, ~0u, 0) == 0;
}

static _Noreturn void exec_bwrap(const struct sandbox *box, const struct job *job, int *fds)
{
    struct fields line = {0};
    sigset_t none;
    /* The owner's supplementary groups stay for the job. */
    gid_t group = become_user(job->owner);
    setfsuid(geteuid());
    setfsgid(getegid());
    build_line(&line, box, job, group);
    char **words = zarray(line.count + 1, sizeof *words);
    for (uint32_t i = 0; i < line.count; i++)
        words[i] = line.list[i].value;
    if (!arrange_descriptors(&box->bindings, fds))
        _exit(EXIT_FAILED);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    umask(022);
    execvp(words[0], words);
    dprintf(STDERR_FILENO, "bwrap cannot be started: %s. Install bubblewrap", strerror(errno));
    _exit(EXIT_FAILED);
}

static bool make_pipe(int *reading, int *writing)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    *reading = ends[0];
    *writing = ends[1];
    return true;
}

/* The output pipes are the owner's, who may open them again as /dev/stdout. */
static bool open_descriptors(struct sandbox *box, const struct job *job, int fds[INIT_FDS])
{
    for (int i = 0; i < 2; i++)
        if (!make_pipe(&box->output[i], &fds[STDOUT_FILENO + i]) ||
            fchown(box->output[i], job->owner, (gid_t)-1) != 0 ||
            fcntl(box->output[i], F_SETFL, O_NONBLOCK) != 0)
            return false;
    return make_pipe(&fds[INIT_ORDERS], &box->orders) &&
           make_pipe(&box->events, &fds[INIT_EVENTS]) &&
           (fds[STDIN_FILENO] = open("/dev/null", O_RDONLY | O_CLOEXEC)) >= 0 &&
           (fds[INIT_PROGRAM] = open("/proc/self/exe", O_RDONLY | O_CLOEXEC)) >= 0 &&
           (fds[INIT_INFO] = memfd_create("info", MFD_CLOEXEC)) >= 0 &&
           (fds[INIT_JOB] = memfd_create("job", MFD_CLOEXEC)) >= 0 &&
           fields_write(fds[INIT_JOB], &job->fields);
}

static enum err await_init(struct sandbox *box, int info, struct store_error *error)
{
    char line[INIT_LINE_MAX], said[400] = "";
    if (init_read_line(box->events, line) && lseek(info, 0, SEEK_SET) == 0) {
        json_t *json = json_loadfd(info, JSON_DISABLE_EOF_CHECK, NULL);
        box->init = (pid_t)json_get_integer(json, "child-pid");
        box->pid_namespace = (uint64_t)json_get_integer(json, "pid-namespace");
        json_decref(json);
    }
    if (box->init > 0)
        return OK;
    sandbox_stop(box);
    ssize_t len = read(box->output[1], said, sizeof said - 1);
    return err_say(error, ERR_IO, "the sandbox cannot be created: %.*s", (int)strcspn(said, "\n"),
                   len > 0 ? said : "");
}

static enum err create_lease(struct sandbox *box, const struct job *job, struct store_error *error)
{
    char path[48];
    snprintf(path, sizeof path, "/proc/%d/ns/pid", box->init);
    box->pinned_namespace = open(path, O_RDONLY | O_CLOEXEC);
    if (!box->pid_namespace)
        return err_say(error, ERR_IO, "bubblewrap is too old: jobs need version 0.4 or later");
    if (!job_lease_create(&box->lease, (struct job_lease_name){box->pid_namespace, job->owner}))
        return err_say(error, ERR_IO, "the job's lease cannot be written to /dev/shm: %s",
                       strerror(errno));
    return OK;
}

static enum err start(struct sandbox *box, const struct job *job, struct store_error *error)
{
    int fds[INIT_FDS];
    memset(fds, -1, sizeof fds);
    if (open_descriptors(box, job, fds) && (box->bwrap = fork()) == 0)
        exec_bwrap(box, job, fds);
    for (int i = 0; i < INIT_INFO; i++)
        file_close(&fds[i]);
    enum err err = box->bwrap > 0
                       ? await_init(box, fds[INIT_INFO], error)
                       : err_say(error, ERR_IO, "the sandbox cannot start: %s", strerror(errno));
    file_close(&fds[INIT_INFO]);
    return err == OK ? create_lease(box, job, error) : err;
}

static bool write_shadow(int shadows, const char *program)
{
    const char *slash = strrchr(program, '/');
    char name[JOB_ID_LEN + 1];
    struct text script = {0};
    text_add(&script, "#!/bin/sh\nprogram=");
    text_add_shell(&script, program);
    text_add(&script, "\necho \"pactfs: the job cannot see $program, which your shell would run, "
                      "or the file that it links to. Put it into a volume, or name the worker's "
                      "program by its full path\" >&2\nexit 127\n");
    int dir = dir_make(shadows, job_shadow_dir(program, (size_t)(slash - program), name), 0755);
    int fd = dir < 0 ? -1 : file_open(dir, slash + 1, O_WRONLY | O_CREAT | O_TRUNC);
    bool good = fd >= 0 && fchmod(fd, 0755) == 0 && file_write(fd, script.data, script.len);
    file_close(&fd);
    file_close(&dir);
    text_free(&script);
    return good;
}

static bool write_shadows(const struct sandbox *box, const struct job *job)
{
    const char *program;
    int dir = dir_make(box->dir, SANDBOX_SHADOWS, 0755);
    bool good = dir >= 0;
    for (uint32_t at = 0; good && (program = fields_next(&job->fields, "shadow", &at));)
        good = write_shadow(dir, program) || errno == ENAMETOOLONG;
    file_close(&dir);
    return good;
}

static bool make_directories(struct sandbox *box, const struct job *job)
{
    gid_t group = become_user(job->owner);
    become_user(0);
    if (mkdirat(box->worker->scratch, box->name, 0700) != 0 ||
        (box->dir = dir_open(box->worker->scratch, box->name)) < 0 || flock(box->dir, LOCK_EX) != 0)
        return false;
    /* Root without capabilities has to pass through them, to mount a volume below /tmp. */
    for (int i = 0; i < AREAS; i++)
        if ((box->areas[i] = dir_make(box->dir, area_names[i], 0755)) < 0 ||
            fchown(box->areas[i], job->owner, group) != 0)
            return false;
    return system_write_hosts(box->dir) && write_shadows(box, job) &&
           (!job_uses_criu(&job->fields) || (box->criu = dir_make(box->dir, "criu", 0700)) >= 0);
}

enum err sandbox_make(struct sandbox *box, const struct worker *worker, const struct job *job,
                      struct store_error *error)
{
    *box = (struct sandbox){.worker = worker,
                            .dir = -1,
                            .areas = {-1, -1, -1, -1, -1},
                            .criu = -1,
                            .pinned_namespace = -1,
                            .orders = -1,
                            .events = -1,
                            .output = {-1, -1}};
    queue_new_id(box->name);
    enum err err = bindings_open(box, job, error);
    if (err != OK)
        return err;
    if (!make_directories(box, job))
        return err_say(error, ERR_IO, "%.300s cannot be written: %s", worker->scratch_path,
                       strerror(errno));
    return start(box, job, error);
}

bool sandbox_order(const struct sandbox *box, const char *line)
{
    return dprintf(box->orders, "%s\n", line) > 0;
}

/* Linux ends a PID namespace with its process 1, and bwrap outlives both. */
void sandbox_stop(struct sandbox *box)
{
    struct pollfd events = {box->events, POLLIN, 0};
    if (box->bwrap <= 0)
        return;
    renewal_stop();
    job_lease_end(&box->lease);
    /* Init has the pipe open while it lives, and its number is not free before. */
    if (box->init > 0 && poll(&events, 1, 0) >= 0 && !(events.revents & POLLHUP))
        kill(box->init, SIGKILL);
    file_close(&box->orders);
    process_wait(box->bwrap);
    box->bwrap = 0;
}

void sandbox_remove(struct sandbox *box)
{
    sandbox_stop(box);
    job_lease_remove(&box->lease);
    file_close(&box->pinned_namespace);
    bindings_close(&box->bindings);
    if (box->dir >= 0 && !file_exists(box->dir, SANDBOX_ORIGIN))
        tree_remove(box->worker->scratch, box->name);
    for (int i = 0; i < AREAS; i++)
        file_close(&box->areas[i]);
    int *rest[] = {&box->dir, &box->criu, &box->orders, &box->events, box->output, box->output + 1};
    for (size_t i = 0; i < sizeof rest / sizeof *rest; i++)
        file_close(rest[i]);
}

enum err sandbox_probe(const struct worker *worker, struct store_error *error)
{
    struct job job = {.id = "probe", .owner = geteuid()};
    struct sandbox box;
    char line[INIT_LINE_MAX];
    fields_add_number(&job.fields, "version", JOB_VERSION);
    fields_add(&job.fields, "arg", "true");
    fields_add(&job.fields, "dir", JOB_IN);
    if (worker->criu)
        fields_add(&job.fields, "checkpoint", JOB_CRIU);
    enum err err = sandbox_make(&box, worker, &job, error);
    if (err == OK && worker->criu &&
        !(sandbox_order(&box, "check") && init_read_line(box.events, line) &&
          strcmp(line, "criu-ok") == 0))
        err = criu_failure(&box, error);
    sandbox_remove(&box);
    fields_free(&job.fields);
    return err;
}
