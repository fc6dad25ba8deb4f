/* SPDX-License-Identifier: MIT
 *
 * listener.c: see listener.h.
 */
#include "csi/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "admin/admin.h"
#include "core/base/assert.h"
#include "io/control/control.h"
#include "io/os/process.h"

/* Returns the last component. */
static const char *split(const char *path, char folder[HOME_PATH_MAX])
{
    const char *name = strrchr(path, '/') + 1;
    INVARIANT(path[0] == '/');
    snprintf(folder, HOME_PATH_MAX, "%.*s", (int)(name - path), path);
    return name;
}

int listener_connect(const char *path)
{
    char folder[HOME_PATH_MAX];
    const char *name = split(path, folder);
    return control_connect(folder, name);
}

/* `folder` ends with a slash. A failure shows when it is opened. */
static void make_folders(char *folder)
{
    for (char *slash = folder; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = 0;
        mkdir(folder, 0750);
    }
}

static bool clear_way(const char *path)
{
    struct stat st;
    if (lstat(path, &st) != 0)
        return true;
    if (!S_ISSOCK(st.st_mode)) {
        complain("%s exists and is not a socket; choose another path", path);
        return false;
    }
    const int other = listener_connect(path);
    if (other < 0) {
        unlink(path);
        return true;
    }
    close(other);
    complain("another process listens on %s; stop it first", path);
    return false;
}

/* Through the folder's descriptor, because the address of a socket has only 108 bytes. */
static bool bind_in(int fd, int folder, const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const int length =
        snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", folder, name);
    errno = ENAMETOOLONG;
    if ((size_t)length >= sizeof address.sun_path)
        return false;
    const mode_t mask = umask(0117);
    const bool bound = bind(fd, (const struct sockaddr *)&address, sizeof address) == 0;
    umask(mask);
    return bound;
}

bool listener_open(struct listener *listener, const char *path)
{
    char folder[HOME_PATH_MAX];
    struct stat st;
    const char *name = split(path, folder);
    *listener = (struct listener){.path = path, .fd = -1};
    make_folders(folder);
    if (!clear_way(path))
        return false;
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const int at = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0 && at >= 0 && bind_in(fd, at, name) && listen(fd, SOMAXCONN) == 0 &&
        lstat(path, &st) == 0)
        *listener = (struct listener){.path = path, .fd = fd, .ino = st.st_ino};
    else
        complain("cannot listen on %s: %s", path, strerror(errno));
    if (at >= 0)
        close(at);
    if (fd >= 0 && listener->fd < 0)
        close(fd);
    return listener->fd >= 0;
}

void listener_close(struct listener *listener)
{
    struct stat st;
    if (listener->fd < 0)
        return;
    if (lstat(listener->path, &st) == 0 && st.st_ino == listener->ino)
        unlink(listener->path);
    close(listener->fd);
    listener->fd = -1;
}

int listener_accept(const struct listener *listener, pid_t *caller)
{
    struct ucred peer = {0};
    socklen_t size = sizeof peer;
    const int fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC);
    if (fd >= 0)
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size);
    *caller = peer.pid;
    return fd;
}

int signals_open(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGCHLD);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGCHLD, SIG_DFL);
    sigprocmask(SIG_BLOCK, &set, NULL);
    const int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    INVARIANT(fd >= 0);
    return fd;
}

bool signals_end(int fd)
{
    struct signalfd_siginfo info;
    bool end = false;
    while (read(fd, &info, sizeof info) == sizeof info)
        end |= info.ssi_signo != SIGCHLD;
    return end;
}

pid_t worker_fork(int fd)
{
    const int kept[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, fd};
    sigset_t none;
    const pid_t pid = process_fork_tied(SIGKILL);
    if (pid != 0)
        return pid;
    process_keep_only(kept, sizeof kept / sizeof *kept);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    return 0;
}
