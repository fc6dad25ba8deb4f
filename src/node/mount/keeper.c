/* SPDX-License-Identifier: MIT
 *
 * keeper.c: see keeper.h. The processes share a `struct state`, whose descriptor is named in their
 * environment. All other descriptors keep their numbers.
 *
 * Invariants
 *   KP1  A keeper takes over only when the link has hung up. The mount's process has then closed
 *        its files, and none of its threads runs any more.
 *   KP2  It starts the next keeper first, so a process that dies while it starts is replaced too.
 *   KP3  That keeper has the old program until the new one serves, so a failed upgrade is undone.
 *   KP4  After STRIKES_MOST the keeper ends instead. Programs then get ENOTCONN.
 *   KP5  Only these two processes can write to the lifeline.
 */
#include "node/mount/keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/ledger.h"
#include "io/os/clock.h"
#include "io/os/process.h"
#include "io/whole_file.h"
#include "node/journal.h"

#define VARIABLE      "PACTFS_KEEPER"
#define WORDS_BYTES   32768u
#define EXIT_MS       200 /* for the dead process's locks to be released */
#define STRIKES_MOST  100u
#define STRIKES_FAULT 10u /* a kill counts 1, and only before the process has served */
#define STRIKES_FREE  30u /* each further one delays the restart by STRIKE_MS */
#define STRIKE_MS     10u
#define STABLE_NS     UINT64_C(10000000000)

enum { LIFELINE_WRITER = KEPT_FILES, STATE_FILE, FILES };

struct state {
    uint32_t layout;
    int files[FILES];
    pid_t pid; /* of the keeper that the mount's process inherits */
    uint32_t strikes;
    volatile sig_atomic_t cause; /* should the mount's process end now */
    uint64_t serving_ns;         /* since when it serves; 0: not yet */
    struct keeper_notes notes;
    char program[PATH_MAX]; /* with KEEPER_PLANNED */
    uint32_t words_size;
    char words[WORDS_BYTES];
    struct volume_id volume; /* the state of an older program ends before it */
    pid_t beside;            /* with KEEPER_PLANNED: see keeper_hand_over */
};

struct keeper {
    struct state *state;
    int link;  /* a pipe from the mount's process to its keeper: the own end, or -1 */
    pid_t pid; /* or 0 */
    bool outdated, dismissed;
};

/* --- telling a crash from a kill: the keeper is not the parent, and sees no exit status --- */

static struct state *watched;
static struct sigaction earlier[NSIG];

static void on_fault(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (watched)
        watched->cause = KEEPER_FAULTED;
    sigaction(number, &earlier[number], NULL);
    if (info->si_code <= 0) /* else the instruction faults again */
        raise(number);
}

static void watch_faults(struct state *state)
{
    static const int fatal[] = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
    const struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    INVARIANT(!watched);
    watched = state;
    for (size_t i = 0; i < sizeof fatal / sizeof *fatal; i++)
        sigaction(fatal[i], &action, &earlier[fatal[i]]);
}

/* --- passing the state on --- */

static struct state *map_state(int fd)
{
    void *state = mmap(NULL, sizeof(struct state), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    return state == MAP_FAILED ? NULL : state;
}

static void set_flags(const struct keeper *keeper, int flags)
{
    for (int i = 0; i < FILES; i++)
        if (keeper->state->files[i] >= 0)
            fcntl(keeper->state->files[i], F_SETFD, flags);
    fcntl(keeper->link, F_SETFD, flags);
}

static bool receive(struct keeper *keeper)
{
    char *rest;
    const char *text = getenv(VARIABLE);
    if (!text)
        return false;
    const int fd = (int)strtol(text, &rest, 10);
    (void)posix_fallocate(fd, 0, sizeof(struct state)); /* if it fails, `volume` reads as zero */
    *keeper = (struct keeper){.state = map_state(fd), .link = (int)strtol(rest, NULL, 10)};
    unsetenv(VARIABLE);
    if (!keeper->state || keeper->state->layout != LEDGER_LAYOUT) {
        journal_error("this program cannot take over the mount: its state has another layout");
        _exit(EXIT_FAILURE);
    }
    set_flags(keeper, FD_CLOEXEC);
    return true;
}

/* One allocation. setenv is not safe beside other threads. */
static char **environment(const struct state *state, int link)
{
    const size_t room = 64;
    size_t count = 0;
    while (environ[count])
        count++;
    char **all = zalloc((count + 2) * sizeof *all + room);
    memcpy(all, environ, count * sizeof *all);
    all[count] = (char *)(all + count + 2);
    snprintf(all[count], room, VARIABLE "=%d %d", state->files[STATE_FILE], link);
    return all;
}

/* A signal to the whole group or service is for the mount's process, which dismisses the keeper. */
static const int group_signals[] = {SIGTERM, SIGINT, SIGHUP};

static int spawn_with(const struct state *state, int link, pid_t *pid)
{
    char title[] = KEEPER_TITLE, parent[16], *words[] = {title, parent, NULL};
    char **variables = environment(state, link);
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t blocked;
    snprintf(parent, sizeof parent, "%d", (int)getpid());
    sigemptyset(&blocked);
    for (size_t i = 0; i < sizeof group_signals / sizeof *group_signals; i++)
        sigaddset(&blocked, group_signals[i]);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &blocked);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, link, link);
    for (int i = 0; i < FILES; i++)
        if (state->files[i] >= 0)
            posix_spawn_file_actions_adddup2(&actions, state->files[i], state->files[i]);
    const int error = posix_spawn(pid, KEEPER_SELF, &actions, &attributes, words, variables);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    free(variables);
    return error;
}

static int spawn(struct keeper *keeper)
{
    int ends[2];
    pid_t pid;
    INVARIANT(keeper->pid == 0 && keeper->link < 0); /* KP1: two would both take over */
    if (pipe2(ends, O_CLOEXEC) != 0)
        return errno;
    const int error = spawn_with(keeper->state, ends[0], &pid);
    close(ends[0]);
    if (error) {
        close(ends[1]);
        return error;
    }
    keeper->pid = pid;
    keeper->link = ends[1];
    return 0;
}

/* --- the keeper --- */

/* KP1. A thread of the dead process may wait in the kernel for a reply of the next one. */
static void await_death(struct keeper *keeper, pid_t mount)
{
    struct pollfd process = {.fd = (int)syscall(SYS_pidfd_open, mount, 0), .events = POLLIN};
    struct pollfd link = {.fd = keeper->link};
    while (poll(&link, 1, -1) < 0)
        ;
    if (process.fd >= 0) {
        (void)poll(&process, 1, EXIT_MS);
        close(process.fd);
    }
    close(keeper->link);
    keeper->link = -1;
}

/* KP4 */
static void count_death(struct state *state)
{
    const bool faulted = state->cause == KEEPER_FAULTED, served = state->serving_ns != 0;
    if (served && (!faulted || clock_ns(CLOCK_MONOTONIC) - state->serving_ns > STABLE_NS))
        state->strikes = 0;
    state->strikes += faulted ? STRIKES_FAULT : !served;
    state->notes.cause = (uint32_t)state->cause;
    state->notes.restarts++;
    state->notes.crashes += state->cause != KEEPER_PLANNED;
    state->cause = KEEPER_KILLED;
    state->serving_ns = 0;
}

/* KP3: the next keeper was started before, and stays in the old namespace. False with errno. */
static bool enter_namespace(const struct state *state)
{
    if (state->notes.cause != KEEPER_PLANNED || !state->beside)
        return true;
    const int process = (int)syscall(SYS_pidfd_open, state->beside, 0); /* closed by exec */
    return process >= 0 && setns(process, CLONE_NEWNS) == 0;
}

static void become_mount(const struct keeper *keeper)
{
    struct state *state = keeper->state;
    const char *program = state->notes.cause == KEEPER_PLANNED ? state->program : KEEPER_SELF;
    char **words = zarray((size_t)state->words_size + 1, sizeof *words), **word = words;
    char **variables = environment(state, keeper->link);
    for (char *at = state->words; at < state->words + state->words_size; at += strlen(at) + 1)
        *word++ = at;
    set_flags(keeper, 0);
    if (enter_namespace(state))
        execve(program, words, variables);
    journal_error("cannot run %s: %s", program, strerror(errno));
    state->cause = KEEPER_FAULTED;
    free(variables);
    free(words);
}

int keeper_main(int argc, char **argv)
{
    struct keeper keeper;
    int kept[FILES + 4] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    if (argc != 2 || !receive(&keeper))
        return EXIT_FAILURE;
    struct state *state = keeper.state;
    prctl(PR_SET_NAME, KEEPER_TITLE);
    kept[3] = keeper.link;
    memcpy(kept + 4, state->files, sizeof state->files);
    process_keep_only(kept, FILES + 4);
    await_death(&keeper, (pid_t)strtol(argv[1], NULL, 10));
    for (size_t i = 0; i < sizeof group_signals / sizeof *group_signals; i++)
        signal(group_signals[i], signal(group_signals[i], SIG_IGN)); /* discards a pending one */
    count_death(state);
    if (state->strikes >= STRIKES_MOST) {
        journal_error("the mount's process keeps dying, and is not started again: programs get "
                      "errors. Unmount %s, and mount it again",
                      state->notes.dir);
        return EXIT_FAILURE;
    }
    if (state->strikes > STRIKES_FREE)
        poll(NULL, 0, (int)((state->strikes - STRIKES_FREE) * STRIKE_MS));
    (void)spawn(&keeper); /* KP2; keeper_tend tries again */
    state->pid = keeper.pid;
    become_mount(&keeper);
    return EXIT_FAILURE;
}

/* --- the mount's process --- */

static bool save_words(struct state *state)
{
    size_t size = 0;
    char *words = whole_file_read("/proc/self/cmdline", &size);
    if (!words)
        return false;
    state->words_size = size < WORDS_BYTES ? (uint32_t)size : 0;
    memcpy(state->words, words, state->words_size);
    free(words);
    errno = E2BIG;
    return state->words_size > 0;
}

struct keeper *keeper_new(void)
{
    int lifeline[2];
    const int fd = memfd_create(KEEPER_TITLE, MFD_CLOEXEC);
    if (fd < 0)
        return NULL;
    struct state *state = ftruncate(fd, sizeof *state) == 0 ? map_state(fd) : NULL;
    if (!state || !save_words(state) || pipe2(lifeline, O_CLOEXEC) != 0) {
        if (state)
            munmap(state, sizeof *state);
        close(fd);
        return NULL;
    }
    state->layout = LEDGER_LAYOUT;
    for (int i = 0; i < FILES; i++)
        state->files[i] = -1;
    state->files[KEPT_LIFELINE] = lifeline[0];
    state->files[LIFELINE_WRITER] = lifeline[1];
    state->files[STATE_FILE] = fd;
    watch_faults(state);
    struct keeper *keeper = zalloc(sizeof *keeper);
    *keeper = (struct keeper){.state = state, .link = -1};
    return keeper;
}

struct keeper *keeper_inherit(void)
{
    struct keeper keeper;
    if (!receive(&keeper))
        return NULL;
    keeper.pid = keeper.state->pid;
    keeper.outdated = keeper.state->notes.cause == KEEPER_PLANNED; /* KP3 */
    watch_faults(keeper.state);
    return memcpy(zalloc(sizeof keeper), &keeper, sizeof keeper);
}

struct volume_id *keeper_volume(struct keeper *keeper)
{
    return &keeper->state->volume;
}

struct keeper_notes *keeper_notes(struct keeper *keeper)
{
    return &keeper->state->notes;
}

static void end_process(struct keeper *keeper)
{
    if (!keeper->pid)
        return;
    kill(keeper->pid, SIGKILL);
    process_wait(keeper->pid);
    close(keeper->link); /* KP1: not before */
    keeper->link = -1;
    keeper->pid = 0;
}

void keeper_hold(struct keeper *keeper, enum kept_file which, int fd)
{
    if (fd < 0 || keeper->state->files[which] >= 0 || keeper->dismissed)
        return;
    end_process(keeper); /* it would lack the file */
    keeper->state->files[which] = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
}

int keeper_file(const struct keeper *keeper, enum kept_file which)
{
    return keeper->state->files[which];
}

int keeper_tend(struct keeper *keeper)
{
    struct pollfd link = {.fd = keeper->link};
    if (!keeper->state->serving_ns)
        keeper->state->serving_ns = clock_ns(CLOCK_MONOTONIC);
    if (keeper->outdated || poll(&link, 1, 0) > 0)
        end_process(keeper);
    keeper->outdated = false;
    return keeper->pid || keeper->dismissed ? 0 : spawn(keeper);
}

pid_t keeper_pid(const struct keeper *keeper)
{
    return keeper->pid;
}

void keeper_dismiss(struct keeper *keeper)
{
    if (!keeper)
        return;
    keeper->dismissed = true;
    end_process(keeper);
    for (int i = 0; i < FILES; i++) {
        if (i == KEPT_LIFELINE || keeper->state->files[i] < 0)
            continue;
        close(keeper->state->files[i]); /* KP5 */
        keeper->state->files[i] = -1;
    }
}

void keeper_free(struct keeper *keeper)
{
    if (!keeper)
        return;
    keeper_dismiss(keeper);
    close(keeper->state->files[KEPT_LIFELINE]);
    watched = NULL;
    munmap(keeper->state, sizeof *keeper->state);
    free(keeper);
}

void keeper_hand_over(struct keeper *keeper, const char *program, pid_t beside)
{
    INVARIANT(keeper->pid != 0);
    keeper->state->beside = beside;
    snprintf(keeper->state->program, sizeof keeper->state->program, "%s", program);
    keeper->state->cause = KEEPER_PLANNED;
    _exit(EXIT_SUCCESS);
}

void keeper_fail(struct keeper *keeper)
{
    keeper->state->cause = KEEPER_FAULTED;
    _exit(EXIT_FAILURE);
}
