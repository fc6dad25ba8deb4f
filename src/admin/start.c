/* SPDX-License-Identifier: MIT
 *
 * start.c: this program once more, in the background.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/admin.h"
#include "admin/group.h"
#include "core/base/assert.h"
#include "io/os/process.h"

#define BACKGROUND_WORDS 56u
#define READY_FD         (STDERR_FILENO + 1)

struct words {
    const char *argv[BACKGROUND_WORDS + 1];
    unsigned count;
};

static void add(struct words *words, const char *word)
{
    INVARIANT(words->count < BACKGROUND_WORDS);
    words->argv[words->count++] = word;
}

_Noreturn static void become(const struct background *process, bool scope, int ready_fd)
{
    char fd[16], self[HOME_PATH_MAX];
    struct words words = {.count = 0};
    snprintf(fd, sizeof fd, "%d", READY_FD);
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    /* What autofs and systemd mount is mounted from their own group of processes. All others wait
     * until it is there, even if they are to mount it. */
    if (null < 0 || (!process->apart && setsid() < 0) || dup2(null, STDIN_FILENO) < 0 ||
        dup2(null, STDOUT_FILENO) < 0 || dup2(null, STDERR_FILENO) < 0 || chdir("/") != 0)
        _exit(1);
    /* Others may wait for locks and pipes that the caller has open. */
    if (ready_fd == READY_FD ? fcntl(ready_fd, F_SETFD, 0) != 0 : dup2(ready_fd, READY_FD) < 0)
        _exit(1);
    closefrom(READY_FD + 1);
    if (scope && !group_self(self, sizeof self))
        _exit(1);
    for (const char *const *word = group_scope; scope && *word; word++)
        add(&words, *word);
    add(&words, scope ? self : "pactfs");
    add(&words, process->words[0]);
    add(&words, "--ready-fd");
    add(&words, fd);
    for (unsigned i = 1; process->words[i]; i++)
        add(&words, process->words[i]);
    execvp(scope ? words.argv[0] : "/proc/self/exe", (char *const *)(uintptr_t)words.argv);
    _exit(1);
}

/* The last line. */
static json_t *listen_to(const struct background *process, struct client *pipe)
{
    json_t *answer = client_read(pipe, process->timeout_ms);
    while (answer && !json_object_get(answer, "ok")) {
        if (process->line)
            process->line(process->ctx, answer);
        json_decref(answer);
        answer = client_read(pipe, process->timeout_ms);
    }
    return answer;
}

static json_t *start_once(struct background *process, bool scope)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return NULL;
    fflush(stdout);
    pid_t child = process->death_signal ? process_fork_tied(process->death_signal) : fork();
    if (child == 0)
        become(process, scope, ends[1]);
    close(ends[1]);
    process->pid = child;
    struct client pipe = {.fd = ends[0]};
    json_t *answer = child < 0 ? NULL : listen_to(process, &pipe);
    if (!answer && child > 0)
        kill(child, SIGKILL); /* it said nothing in time; or has ended */
    if (!answer_ok(answer) && child > 0)
        waitpid(child, NULL, 0); /* it ends by itself: nothing is left when this returns */
    client_close(&pipe);
    return answer;
}

json_t *start_process(struct background *process)
{
    enum group_way way = process->apart ? group_way() : GROUP_STAYS;
    json_t *answer = start_once(process, way == GROUP_SCOPE);
    if (!answer && way == GROUP_SCOPE) /* nobody could give it one */
        answer = start_once(process, false);
    if (way == GROUP_ROOT && answer_ok(answer))
        group_leave(process->pid);
    const json_int_t keeper = json_integer_value(json_object_get(answer, "keeper"));
    if (way == GROUP_ROOT && keeper)
        group_leave((pid_t)keeper);
    return answer;
}

json_t *start_background(const char *const *words, int timeout_ms)
{
    return start_process(&(struct background){.words = words, .timeout_ms = timeout_ms});
}
