/* SPDX-License-Identifier: MIT
 *
 * helper.c: see helper.h.
 */
#include "io/fuse/helper.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "io/os/process.h"
#include "io/whole_file.h"

/* Whoever looks for the mount's process by its command line, or kills it so, must not find this
 * one. The kernel shows the memory of the arguments. */
static void retitle(const char *title, pid_t mount)
{
    size_t room = 0;
    char *line = whole_file_read("/proc/self/cmdline", &room);
    if (line && strcmp(line, program_invocation_name) == 0) {
        memset(program_invocation_name, 0, room);
        snprintf(program_invocation_name, room, "%s %d", title, (int)mount);
    }
    free(line);
    prctl(PR_SET_NAME, title);
}

/* A signal to the mount's group or service must not end this process before the mount's. */
static void detach(void)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setsid();
    (void)!chdir("/");
}

/* It forks twice, so that nobody here has to wait for the process. */
int helper_fork(const char *title, void (*serve)(void *ctx), void *ctx)
{
    const pid_t mount = getpid(), child = fork();
    if (child < 0)
        return errno;
    if (child > 0)
        return process_wait(child) == 0 ? 0 : EAGAIN;
    retitle(title, mount);
    const pid_t grandchild = fork();
    if (grandchild == 0) {
        detach();
        serve(ctx);
    }
    _exit(grandchild < 0 ? EXIT_FAILURE : EXIT_SUCCESS);
}
