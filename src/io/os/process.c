/* SPDX-License-Identifier: MIT
 *
 * process.c: see process.h.
 */
#include "io/os/process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/assert.h"

static void plan_streams(posix_spawn_file_actions_t *actions, struct streams streams)
{
    const int sources[] = {streams.in, streams.out, streams.err};
    INVARIANT(posix_spawn_file_actions_init(actions) == 0);
    for (int fd = 0; fd < 3; fd++)
        if (sources[fd] == PROCESS_NULL)
            INVARIANT(posix_spawn_file_actions_addopen(actions, fd, "/dev/null", O_RDWR, 0) == 0);
        else if (sources[fd] != PROCESS_KEEP)
            INVARIANT(posix_spawn_file_actions_adddup2(actions, sources[fd], fd) == 0);
}

static void plan_signals(posix_spawnattr_t *attributes)
{
    sigset_t signals;
    INVARIANT(posix_spawnattr_init(attributes) == 0);
    posix_spawnattr_setflags(attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(attributes, &signals);
    sigfillset(&signals);
    posix_spawnattr_setsigdefault(attributes, &signals);
}

int process_spawn(const char *const *words, struct streams streams, pid_t *pid)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    INVARIANT(words[0] != NULL);
    plan_streams(&actions, streams);
    plan_signals(&attributes);
    int error = posix_spawnp(pid, words[0], &actions, &attributes, (char *const *)words, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}

int process_wait(pid_t pid)
{
    int status = 0;
    INVARIANT(pid > 0);
    while (waitpid(pid, &status, 0) < 0)
        if (errno != EINTR)
            return -1;
    return status;
}

int process_run(const char *const *words, struct streams streams)
{
    pid_t pid = 0;
    int error = process_spawn(words, streams, &pid);
    errno = error;
    return error ? -1 : process_wait(pid);
}

bool process_has_exited(pid_t pid)
{
    struct pollfd process = {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
    if (process.fd < 0)
        return kill(pid, 0) != 0 && errno == ESRCH;
    bool exited = poll(&process, 1, 0) == 1;
    close(process.fd);
    return exited;
}

pid_t process_fork_tied(int signal)
{
    pid_t parent = getpid(), pid = fork();
    if (pid != 0)
        return pid;
    prctl(PR_SET_PDEATHSIG, signal);
    if (getppid() != parent) /* it died before the child asked */
        _exit(1);
    return 0;
}

void process_isolate(struct streams streams)
{
    const int sources[] = {streams.in, streams.out, streams.err};
    struct sigaction action = {.sa_handler = SIG_DFL};
    sigset_t none;
    setpgid(0, 0);
    for (int signal = 1; signal < NSIG; signal++)
        sigaction(signal, &action, NULL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    for (int fd = 0; fd < 3; fd++)
        if (sources[fd] != PROCESS_KEEP)
            dup2(sources[fd] == PROCESS_NULL ? open("/dev/null", O_RDWR) : sources[fd], fd);
    close_range(3, ~0u, 0);
}

void process_keep_only(const int *fds, size_t count)
{
    for (int from = 0;;) {
        int next = -1;
        for (size_t i = 0; i < count; i++)
            if (fds[i] >= from && (next < 0 || fds[i] < next))
                next = fds[i];
        if (next < 0) {
            closefrom(from);
            return;
        }
        /* ThreadSanitizer takes close(2) in a thread's private table for a race. */
        if (from < next && close_range((unsigned)from, (unsigned)next - 1, 0) != 0)
            for (; from < next; from++) /* before Linux 5.9 */
                close(from);
        from = next + 1;
    }
}

struct lone_call {
    void (*call)(void *ctx);
    void *ctx;
};

static void *run_without_files(void *argument)
{
    const struct lone_call *lone = argument;
    sigset_t all;
    sigfillset(&all);
    sigdelset(&all, SIGSEGV);
    pthread_sigmask(SIG_BLOCK, &all, NULL); /* libuv's handler writes to a pipe */
    if (unshare(CLONE_FILES) == 0)
        closefrom(STDERR_FILENO + 1);
    lone->call(lone->ctx);
    return NULL;
}

void process_call_without_files(void (*call)(void *ctx), void *ctx)
{
    struct lone_call lone = {call, ctx};
    pthread_t thread;
    if (pthread_create(&thread, NULL, run_without_files, &lone) == 0)
        pthread_join(thread, NULL);
    else
        call(ctx);
}

void process_allow_many_files(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0)
        return;
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
}
