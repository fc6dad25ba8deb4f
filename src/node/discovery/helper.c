/* SPDX-License-Identifier: MIT
 *
 * helper.c: see helper.h. Not by posix_spawn: only a signal that the child asks for itself ends it
 * whatever this process dies of.
 */
#include "node/discovery/helper.h"

#include <errno.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Between fork and exec: only what is safe there. */
static _Noreturn void become(const char *const *words, int in, int out, pid_t parent)
{
    struct sigaction action = {.sa_handler = SIG_DFL};
    sigset_t none;
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (getppid() != parent) /* it died before we asked */
        _exit(1);
    setpgid(0, 0); /* Ctrl-C is not meant for it */
    for (int signal = 1; signal < NSIG; signal++)
        sigaction(signal, &action, NULL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    dup2(in, 0);
    dup2(out, 1);
    dup2(out, 2);
    close_range(3, ~0u, 0);
    execvp(words[0], (char *const *)(uintptr_t)words);
    _exit(HELPER_MISSING);
}

/* A file in memory with the text, to be read from its beginning. */
static int file_with(const char *text)
{
    int fd = memfd_create("pactfs", MFD_CLOEXEC);
    size_t len = strlen(text);
    if (fd >= 0 && (write(fd, text, len) != (ssize_t)len || lseek(fd, 0, SEEK_SET) != 0)) {
        close(fd);
        return -1;
    }
    return fd;
}

bool helper_start(struct helper *helper, const char *const *words, const char *input)
{
    pid_t parent = getpid(), pid = -1;
    int in = file_with(input), out = file_with("");
    if (in >= 0 && out >= 0)
        pid = fork();
    if (pid == 0)
        become(words, in, out, parent);
    if (in >= 0)
        close(in);
    if (pid < 0 && out >= 0)
        close(out);
    if (pid > 0)
        *helper = (struct helper){pid, out};
    return pid > 0;
}

int helper_ended(struct helper *helper, char *line, size_t size)
{
    int status = 0;
    if (!helper->pid)
        return -1;
    pid_t ended = waitpid(helper->pid, &status, WNOHANG);
    if (ended == 0 || (ended < 0 && errno == EINTR))
        return -1;
    ssize_t len = pread(helper->said, line, size - 1, 0);
    line[len > 0 ? len : 0] = '\0';
    line[strcspn(line, "\n")] = '\0';
    close(helper->said);
    *helper = (struct helper){0};
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

void helper_stop(struct helper *helper)
{
    if (!helper->pid)
        return;
    kill(helper->pid, SIGKILL);
    while (waitpid(helper->pid, NULL, 0) < 0 && errno == EINTR)
        ;
    close(helper->said);
    *helper = (struct helper){0};
}
