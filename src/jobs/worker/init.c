/* SPDX-License-Identifier: MIT
 *
 * init.c: pactfs job-init UID GID JOB, process 1 of a sandbox. It starts the command without
 * privileges, enforces its limits, reaps orphans, and runs CRIU. worker.h has its orders and
 * events.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/keyctl.h>
#include <locale.h>
#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/wait.h"
#include "core/base/assert.h"
#include "io/os/clock.h"
#include "io/os/process.h"
#include "io/whole_file.h"
#include "jobs/worker/serve.h"
#include "jobs/worker/worker.h"

#define HANDLER_MS      3000u
#define LINGER_MS       5000u /* for processes that outlive the command */
#define SAMPLE_LEAST_MS 10u   /* between two samples of the memory in use */
#define SAMPLE_MOST_MS  200u
#define GROWTH_PER_MS   (8u << 20) /* bytes; few programs allocate faster */
#define CRIU_HOOK       INIT_CRIU_DIR "/hook"
#define CRIU_IMAGES     INIT_CRIU_DIR "/images"

/* CRIU calls it at each stage. Init waits for CRIU meanwhile, so the hook can use its pipes. */
static const char hook[] = "#!/bin/sh\n"
                           "case $CRTOOLS_SCRIPT_ACTION in post-dump | pre-resume)\n"
                           "    echo frozen >/proc/1/fd/4 && read -r answer </proc/1/fd/3 &&\n"
                           "        [ \"$answer\" = go ]\n"
                           "esac\n";
STATIC_ASSERT(INIT_ORDERS == 3 && INIT_EVENTS == 4, "the hook's descriptors");

struct init {
    struct fields job;
    uid_t user;
    gid_t group;
    const char *id;
    pid_t command;
    uint64_t started_ms, elapsed_ms; /* the latter before this attempt */
    enum {
        TREE_RUNS,
        TREE_LINGERS,     /* the command has ended */
        TREE_TERMINATING, /* all have got SIGTERM */
        TREE_KILLED,
    } tree;
    uint64_t kill_ms; /* when lingering or terminating ends */
    int code;         /* of the command; -1: it has not ended */
};

bool init_read_line(int fd, char line[INIT_LINE_MAX])
{
    for (size_t len = 0; len < INIT_LINE_MAX && read(fd, &line[len], 1) == 1; len++)
        if (line[len] == '\n') {
            line[len] = 0;
            return true;
        }
    return false;
}

/* --- the command --- */

static bool drop_privileges(const struct init *init)
{
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {{0}};
    /* Root would get its bounding set back at exec. */
    for (int cap = 0, has; geteuid() == 0 && (has = prctl(PR_CAPBSET_READ, cap)) >= 0; cap++)
        if (has && prctl(PR_CAPBSET_DROP, cap) != 0)
            return false;
    if (setresgid(init->group, init->group, init->group) != 0 ||
        setresuid(init->user, init->user, init->user) != 0)
        return false;
    /* Namespaces do not cover the worker's session keyring. It fails where there are none. */
    syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL);
    return syscall(SYS_capset, &header, none) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0;
}

static void set_environment(const struct init *init)
{
    const char *variable;
    clearenv();
    const struct passwd *user = getpwuid(init->user);
    if (user) {
        setenv("USER", user->pw_name, 1);
        setenv("LOGNAME", user->pw_name, 1);
    }
    setenv("PATH", job_search_path(init->user), 1);
    setenv("HOME", "/tmp", 1);
    setenv("LANG", "C.UTF-8", 1);
    setenv("PACTFS_JOB", init->id, 1);
    setenv("PACTFS_IN", JOB_IN, 1);
    setenv("PACTFS_OUT", JOB_OUT, 1);
    for (uint32_t at = 0; (variable = fields_next(&init->job, "env", &at));)
        putenv(allocated(strdup(variable)));
}

/* These go to the job's standard error, ahead of the output that they may explain. */
static void warn_of_differences(const struct init *init, const char *program)
{
    const uint64_t wanted = fields_number(&init->job, "digest");
    const uint64_t found = wanted ? file_digest(program) : 0;
    if (found && found != wanted)
        complain("warning: the worker has another version of %s than the submitter. To run yours, "
                 "put it into a volume",
                 program);
    if (fields_get(&init->job, "locale")[0] && !setlocale(LC_ALL, ""))
        complain("warning: the worker lacks the locale that LANG or LC_* names, so the job runs in "
                 "the C locale");
}

static _Noreturn void fail_to_start(const char *what, int code)
{
    complain("%s: %s", what, strerror(errno));
    _exit(code);
}

static _Noreturn void exec_command(const struct init *init)
{
    const char **words = zarray(init->job.count + 1, sizeof *words);
    const char *dir = fields_get(&init->job, "dir");
    for (uint32_t at = 0, count = 0; (words[count] = fields_next(&init->job, "arg", &at));)
        count++;
    setsid(); /* CRIU dumps whole sessions */
    process_isolate((struct streams){PROCESS_NULL, PROCESS_KEEP, PROCESS_KEEP});
    if (!drop_privileges(init))
        fail_to_start("the job cannot drop its privileges", 126);
    INVARIANT(getuid() == init->user && geteuid() == init->user && words[0]); /* J4 */
    if (chdir(dir) != 0)
        fail_to_start(dir, 126);
    if (fields_get(&init->job, "umask")[0])
        umask(fields_number(&init->job, "umask") & 0777);
    set_environment(init);
    const char *program = fields_get(&init->job, "program");
    warn_of_differences(init, program);
    execvp(program[0] ? program : words[0], (char *const *)(uintptr_t)words);
    if (!program[0] || errno != ENOENT)
        fail_to_start(words[0], errno == ENOENT ? 127 : 126);
    complain("the job cannot see %s, or the interpreter or file that it refers to. Put the program "
             "into a volume, or install it on the worker",
             program);
    _exit(127);
}

/* For CRIU it skips the low numbers. The file that sets the next number is read-only here. */
static void start_command(struct init *init)
{
    for (pid_t pid = 0; job_uses_criu(&init->job) && pid >= 0 && pid < INIT_JOB_PID - 1;) {
        /* NOLINTNEXTLINE(clang-analyzer-security.insecureAPI.vfork,bugprone-unsafe-functions) */
        if ((pid = vfork()) == 0)
            _exit(0);
        process_wait(pid);
    }
    init->started_ms = monotonic_ms();
    if ((init->command = fork()) == 0)
        exec_command(init);
    if (init->command < 0)
        fail_to_start("the job cannot start", EXIT_FAILED);
}

static bool has_handler(pid_t pid, int number)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/status", pid);
    char *status = whole_file_read(path, NULL);
    const char *caught = status ? strstr(status, "\nSigCgt:") : NULL;
    bool has = caught && (strtoull(caught + strlen("\nSigCgt:"), NULL, 16) >> (number - 1) & 1);
    free(status);
    return has;
}

/* A program that has just started gets time to install its handler. One that uses sigwait never
 * does. */
static void signal_command(const struct init *init, int number)
{
    for (struct wait wait = {.interval_ms = 10, .deadline_ms = HANDLER_MS}; wait_next(&wait);)
        if (monotonic_ms() - init->started_ms >= HANDLER_MS || has_handler(init->command, number))
            break;
    kill(init->command, number);
}

/* --- CRIU --- */

static bool write_hook(void)
{
    int fd = open(CRIU_HOOK, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700);
    bool good = fd >= 0 && file_write(fd, hook, sizeof hook - 1);
    file_close(&fd);
    return good;
}

/* In a child. `first` has the action and its own options. */
static _Noreturn void exec_criu(const char *const *first, int log)
{
    static const char *const common[] = {"--no-default-config",
                                         "--images-dir",
                                         CRIU_IMAGES,
                                         "--action-script",
                                         CRIU_HOOK,
                                         "--cpu-cap=cpu",
                                         "--manage-cgroups=ignore",
                                         NULL};
    const char *words[24] = {"criu"};
    size_t count = 1;
    for (; *first; first++)
        words[count++] = *first;
    for (const char *const *word = common; *word; word++)
        words[count++] = *word;
    INVARIANT(count < sizeof words / sizeof *words);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    log = fcntl(log, F_DUPFD, INIT_FDS);
    dup2(STDOUT_FILENO, 3); /* the job's pipes, for a restore */
    dup2(STDERR_FILENO, 4);
    dup2(log, STDOUT_FILENO);
    dup2(log, STDERR_FILENO);
    close_range(5, ~0u, 0);
    setenv("PATH", job_search_path(0), 1);
    if (chdir(INIT_CRIU_DIR) == 0)
        execvp(words[0], (char *const *)(uintptr_t)words);
    dprintf(STDERR_FILENO, "Error: criu cannot be started: %s\n", strerror(errno));
    _exit(EXIT_FAILED);
}

static bool run_criu(const char *const *words)
{
    int log = open(INIT_CRIU_DIR "/log", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    mkdir(CRIU_IMAGES, 0700);
    pid_t pid = log >= 0 && write_hook() ? fork() : -1;
    if (pid == 0)
        exec_criu(words, log);
    file_close(&log);
    bool good = pid > 0 && process_wait(pid) == 0;
    dprintf(INIT_EVENTS, "%s\n", good ? "criu-ok" : "criu-failed");
    return good;
}

static void dump(const struct init *init)
{
    char pid[16];
    snprintf(pid, sizeof pid, "%d", init->command);
    run_criu((const char *const[]){"dump", "--tree", pid, "--ghost-limit", "1G", NULL});
}

/* `pipes`: the inode numbers that stdout and stderr had. The job becomes our child when CRIU ends.
 */
static void restore(struct init *init, const char *pipes)
{
    char out[64], err[64], *rest;
    snprintf(out, sizeof out, "fd[3]:pipe:[%llu]", strtoull(pipes, &rest, 10));
    snprintf(err, sizeof err, "fd[4]:pipe:[%llu]", strtoull(rest, NULL, 10));
    if (run_criu((const char *const[]){"restore", "--restore-detached", "--inherit-fd", out,
                                       "--inherit-fd", err, NULL}))
        init->command = INIT_JOB_PID;
    init->started_ms = monotonic_ms();
}

/* --- ending the process tree --- */

static void name_processes(void)
{
    char line[INIT_LINE_MAX] = "killed", path[300];
    struct fields names = {0};
    int proc = dir_open(AT_FDCWD, "/proc");
    dir_names(proc, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        snprintf(path, sizeof path, "/proc/%s/comm", names.list[i].value);
        char *name = strtol(names.list[i].value, NULL, 10) > 1 ? whole_file_read(path, NULL) : NULL;
        size_t len = strlen(line);
        if (name)
            snprintf(line + len, sizeof line - len, " %.*s", (int)strcspn(name, "\n"), name);
        free(name);
    }
    dprintf(INIT_EVENTS, "%s\n", line);
    fields_free(&names);
    file_close(&proc);
}

/* As process 1 of its namespace, init reaches all of the job with -1, and nothing else. */
static void kill_tree(struct init *init)
{
    INVARIANT(getpid() == 1);
    kill(-1, SIGKILL);
    init->tree = TREE_KILLED;
}

static void terminate_tree(struct init *init, uint64_t grace_ms)
{
    const uint64_t kill_ms = monotonic_ms() + grace_ms;
    INVARIANT(getpid() == 1);
    if (init->tree < TREE_TERMINATING) {
        kill(-1, SIGTERM);
        kill(-1, SIGCONT);
        init->tree = TREE_TERMINATING;
        init->kill_ms = kill_ms;
    } else if (kill_ms < init->kill_ms) {
        init->kill_ms = kill_ms;
    }
}

/* Returns the milliseconds until the next look. */
static uint64_t enforce_memory(struct init *init)
{
    const uint64_t limit = fields_number(&init->job, "memory");
    const uint64_t used = limit ? memory_in_use(init->user, init->group, limit) : 0;
    if (used > limit) {
        kill_tree(init);
        dprintf(INIT_EVENTS, "limit memory\n");
    }
    const uint64_t ms = !limit ? SAMPLE_MOST_MS : used > limit ? 0 : (limit - used) / GROWTH_PER_MS;
    return ms < SAMPLE_LEAST_MS ? SAMPLE_LEAST_MS : ms > SAMPLE_MOST_MS ? SAMPLE_MOST_MS : ms;
}

/* Returns the timeout for poll. */
static int enforce(struct init *init)
{
    const uint64_t now = monotonic_ms(), timeout = fields_number(&init->job, "timeout");
    if (init->command <= 0 || init->tree == TREE_KILLED)
        return -1;
    if (init->tree < TREE_TERMINATING && timeout &&
        init->elapsed_ms + now - init->started_ms >= timeout) {
        dprintf(INIT_EVENTS, "limit time\n");
        terminate_tree(init, job_grace_ms(&init->job, NULL));
    }
    if (init->tree == TREE_RUNS || now < init->kill_ms)
        return (int)enforce_memory(init);
    if (init->tree == TREE_LINGERS)
        name_processes();
    else
        dprintf(INIT_EVENTS, "grace-over\n");
    kill_tree(init);
    return -1;
}

/* --- the loop --- */

static void obey(struct init *init, const char *order)
{
    if (strcmp(order, "start") == 0)
        start_command(init);
    else if (strncmp(order, "elapsed ", 8) == 0)
        init->elapsed_ms = strtoull(order + 8, NULL, 10);
    else if (strncmp(order, "restore ", 8) == 0)
        restore(init, order + 8);
    else if (strncmp(order, "terminate ", 10) == 0)
        terminate_tree(init, strtoull(order + 10, NULL, 10));
    else if (strncmp(order, "signal ", 7) == 0 && init->command > 0 && init->tree == TREE_RUNS)
        signal_command(init, (int)strtol(order + 7, NULL, 10));
    else if (strcmp(order, "dump") == 0 && init->tree == TREE_RUNS)
        dump(init);
    else if (strcmp(order, "check") == 0)
        run_criu((const char *const[]){"cpuinfo", "dump", NULL});
}

/* True: the command and all other processes have ended. J9: the `gzip` of `tee >(gzip >file)` still
 * writes when its shell has ended. A daemon would never end, so the wait has a limit. */
static bool reap(struct init *init, int children)
{
    struct signalfd_siginfo info;
    int status;
    pid_t pid;
    while (read(children, &info, sizeof info) > 0)
        continue;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        if (pid == init->command && init->code < 0)
            init->code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    if (init->code >= 0 && init->tree == TREE_RUNS) {
        init->tree = TREE_LINGERS;
        init->kill_ms = monotonic_ms() + LINGER_MS;
    }
    return init->code >= 0 && pid < 0;
}

int sandbox_init(const struct arguments *arguments)
{
    struct init init = {.user = (uid_t)strtoul(arguments->words[0], NULL, 10),
                        .group = (gid_t)strtoul(arguments->words[1], NULL, 10),
                        .id = arguments->words[2],
                        .code = -1};
    char order[INIT_LINE_MAX];
    sigset_t signals;
    if (getpid() != 1 || !fields_read(INIT_JOB, &init.job))
        return complain("only a worker starts job-init; see: pactfs run --help");
    prctl(PR_SET_DUMPABLE, 0); /* a job of the same user cannot reach its descriptors */
    close_range(INIT_JOB, ~0u, 0);
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    struct pollfd fds[] = {{INIT_ORDERS, POLLIN, 0},
                           {signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK), POLLIN, 0}};
    if (fds[1].fd < 0)
        fail_to_start("signalfd", EXIT_FAILED);
    dprintf(INIT_EVENTS, "ready\n");
    while (poll(fds, 2, enforce(&init)) >= 0) {
        if (reap(&init, fds[1].fd)) {
            dprintf(INIT_EVENTS, "exit %d\n", init.code);
            break;
        }
        if (fds[0].revents && !init_read_line(INIT_ORDERS, order))
            break;
        if (fds[0].revents)
            obey(&init, order);
    }
    _exit(EXIT_DONE); /* LeakSanitizer cannot run here */
}
