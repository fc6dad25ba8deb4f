/* SPDX-License-Identifier: MIT
 *
 * helper.c: see helper.h.
 */
#include "node/discovery/helper.h"

#include <errno.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/os/process.h"

/* Between fork and exec: only what is safe there. */
static _Noreturn void become(const char *const *words, int in, int out)
{
    process_isolate((struct streams){in, out, out});
    execvp(words[0], (char *const *)(uintptr_t)words);
    _exit(HELPER_MISSING);
}

/* A file in memory with the text, to be read from its beginning. Programs warn of a
 * password file that others may read. */
static int file_with(const char *text)
{
    int fd = memfd_create("pactfs", MFD_CLOEXEC);
    size_t len = strlen(text);
    if (fd >= 0 && (fchmod(fd, 0600) != 0 || write(fd, text, len) != (ssize_t)len ||
                    lseek(fd, 0, SEEK_SET) != 0)) {
        close(fd);
        return -1;
    }
    return fd;
}

bool helper_start(struct helper *helper, const char *const *words, const char *input)
{
    pid_t pid = -1;
    int in = file_with(input), out = file_with("");
    if (in >= 0 && out >= 0)
        pid = process_fork_tied(SIGTERM);
    if (pid == 0)
        become(words, in, out);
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
    process_wait(helper->pid);
    close(helper->said);
    *helper = (struct helper){0};
}
