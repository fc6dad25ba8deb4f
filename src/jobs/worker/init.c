/* SPDX-License-Identifier: MIT
 *
 * init.c: pactfs job-init UID GID JOB, process 1 of a sandbox. It starts the command without
 * privileges, reaps orphans, and runs CRIU. worker.h has its orders and events.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/keyctl.h>
#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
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

#define HANDLER_MS  3000u
#define LINGER_MS   5000u /* for processes that outlive the command */
#define CRIU_HOOK   INIT_CRIU_DIR "/hook"
#define CRIU_IMAGES INIT_CRIU_DIR "/images"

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
    uint64_t started_ms;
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

/* --- /dev/shm --- */

/* One byte and one descriptor. */
struct parcel {
    struct msghdr message;
    struct iovec data;
    char byte;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static struct cmsghdr *parcel_prepare(struct parcel *parcel)
{
    *parcel = (struct parcel){.message = {.msg_iov = &parcel->data,
                                          .msg_iovlen = 1,
                                          .msg_control = parcel->control,
                                          .msg_controllen = sizeof parcel->control},
                              .data = {&parcel->byte, 1}};
    return (struct cmsghdr *)(void *)parcel->control;
}

static void send_shm(void)
{
    struct parcel parcel;
    struct cmsghdr *header = parcel_prepare(&parcel);
    int dir = dir_open(AT_FDCWD, area_paths[AREA_SHM]);
    header->cmsg_len = CMSG_LEN(sizeof dir);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(header), &dir, sizeof dir);
    sendmsg(INIT_SHM, &parcel.message, MSG_NOSIGNAL); /* the worker reports a failure */
    file_close(&dir);
}

int init_receive_shm(int socket)
{
    struct parcel parcel;
    struct cmsghdr *header = parcel_prepare(&parcel);
    int dir = -1;
    if (recvmsg(socket, &parcel.message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) == 1 &&
        header->cmsg_type == SCM_RIGHTS && header->cmsg_len == CMSG_LEN(sizeof dir))
        memcpy(&dir, CMSG_DATA(header), sizeof dir);
    return dir;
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
    execvp(words[0], (char *const *)(uintptr_t)words);
    fail_to_start(words[0], errno == ENOENT ? 127 : 126);
}

/* For CRIU it skips the low numbers. The file that sets the next number is read-only here. */
static void start_command(struct init *init)
{
    for (pid_t pid = 0; job_uses_criu(&init->job) && pid >= 0 && pid < INIT_JOB_PID - 1;) {
        if ((pid = vfork()) == 0) /* NOLINT(clang-analyzer-security.insecureAPI.vfork) */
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
}

/* --- the loop --- */

static void obey(struct init *init, const char *order)
{
    if (strcmp(order, "start") == 0)
        start_command(init);
    else if (strncmp(order, "restore ", 8) == 0)
        restore(init, order + 8);
    else if (strncmp(order, "signal ", 7) == 0 && init->command > 0)
        signal_command(init, (int)strtol(order + 7, NULL, 10));
    else if (strcmp(order, "dump") == 0)
        dump(init);
    else if (strcmp(order, "check") == 0)
        run_criu((const char *const[]){"cpuinfo", "dump", NULL});
}

static bool has_children(void)
{
    pid_t pid;
    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
        continue;
    return pid == 0;
}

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

/* J9: the `gzip` of `tee >(gzip >file)` still writes when its shell has ended. A daemon would never
 * end, so the wait has a limit. */
static void await_background(void)
{
    for (struct wait wait = {.interval_ms = 10, .deadline_ms = LINGER_MS}; wait_next(&wait);)
        if (!has_children())
            return;
    name_processes();
}

static bool command_has_ended(const struct init *init, int children)
{
    struct signalfd_siginfo info;
    int status;
    while (read(children, &info, sizeof info) > 0)
        continue;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
        if (pid == init->command) {
            await_background();
            dprintf(INIT_EVENTS, "exit %d\n",
                    WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
            return true;
        }
    return false;
}

int sandbox_init(const struct arguments *arguments)
{
    struct init init = {.user = (uid_t)strtoul(arguments->words[0], NULL, 10),
                        .group = (gid_t)strtoul(arguments->words[1], NULL, 10),
                        .id = arguments->words[2]};
    char order[INIT_LINE_MAX];
    sigset_t signals;
    if (getpid() != 1 || !fields_read(INIT_JOB, &init.job))
        return complain("only a worker starts job-init; see: pactfs run --help");
    prctl(PR_SET_DUMPABLE, 0); /* a job of the same user cannot reach its descriptors */
    send_shm();
    close_range(INIT_JOB, ~0u, 0);
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    struct pollfd fds[] = {{INIT_ORDERS, POLLIN, 0},
                           {signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK), POLLIN, 0}};
    if (fds[1].fd < 0)
        fail_to_start("signalfd", EXIT_FAILED);
    dprintf(INIT_EVENTS, "ready\n");
    while (poll(fds, 2, -1) >= 0 && !command_has_ended(&init, fds[1].fd)) {
        if (fds[0].revents && !init_read_line(INIT_ORDERS, order))
            break;
        if (fds[0].revents)
            obey(&init, order);
    }
    _exit(EXIT_DONE); /* LeakSanitizer cannot run here */
}
