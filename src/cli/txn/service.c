/* SPDX-License-Identifier: MIT
 *
 * service.c: see service.h. This process serves the views. To it, its child is the supervisor of
 * the command: the child ends when the user's real supervisor has.
 */
#include "cli/txn/service.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "admin/admin.h"
#include "cli/txn/channel.h"
#include "cli/txn/covers.h"
#include "cli/txn/namespaces.h"
#include "cli/txn/places.h"
#include "core/base/assert.h"
#include "io/os/process.h"

#define WAIT_MS 10000 /* for the user's first message, and for its command to stop */

struct service {
    const char *home;
    int channel;
    struct ucred user;
    struct txn_message begin;
    struct txn_places places;
    struct txn_covers covers;
    int creations[2];         /* the ends of that socket: root's, and the user's */
    struct mounting_end *end; /* shared with the child */
};

/* --- the request --- */

/* No file system is asked: the descriptor may be of one that the user serves. */
static bool identify(int fd, const char *path, struct statx *st)
{
    return statx(fd, path, AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO | STATX_MNT_ID, st) == 0 &&
           (st->stx_mask & STATX_MNT_ID);
}

/* TU2. A mount is in one namespace only. */
static enum err check_root(int fd, struct store_error *error)
{
    struct statx theirs, ours;
    if (identify(fd, "", &theirs) && identify(AT_FDCWD, "/", &ours) &&
        theirs.stx_mnt_id == ours.stx_mnt_id && theirs.stx_ino == ours.stx_ino)
        return OK;
    return err_say(
        error, ERR_PERM,
        "a transaction on root's mount needs Linux 5.8, and the mount namespace and root "
        "directory of the mount's process. Run it outside the container or sandbox, or "
        "as root.");
}

static bool take_if_named(void *ctx, const struct path_mount *mount)
{
    struct path_mount *named = ctx;
    if (mount->id != named->id)
        return false;
    *named = *mount;
    return true;
}

static enum err add_mount(struct service *s, int fd)
{
    struct path_mount mount = {0};
    struct statx st = {0};
    if (identify(fd, "", &st))
        mount.id = st.stx_mnt_id;
    if (!path_mount_each(makedev(st.stx_dev_major, st.stx_dev_minor), take_if_named, &mount))
        return err_say(&s->end->error, ERR_NOENT, "a named directory is in no mounted volume.");
    return txn_places_add_mount(&s->places, &mount, s->home, &s->end->error);
}

/* TU1 */
static enum err read_request(struct service *s)
{
    struct pollfd channel = {.fd = s->channel, .events = POLLIN};
    struct txn_files files = {0};
    socklen_t size = sizeof s->user;
    enum err err = ERR_INVAL;
    if (getsockopt(s->channel, SOL_SOCKET, SO_PEERCRED, &s->user, &size) != 0 ||
        fcntl(s->channel, F_SETFL, 0) != 0 || poll(&channel, 1, WAIT_MS) != 1 ||
        txn_receive(s->channel, &s->begin, &files) != OK || s->begin.kind != TXN_BEGIN ||
        files.count < 2)
        err_say(&s->end->error, err, "the mount's process did not understand the request.");
    else
        err = check_root(files.fds[0], &s->end->error);
    for (uint32_t i = 1; i < files.count && err == OK; i++)
        err = add_mount(s, files.fds[i]);
    txn_files_close(&files);
    return err;
}

/* TU3. The user's half refuses to start beside any other mount of the volumes. */
static const char *view_of(void *ctx, const struct path_mount *mount)
{
    return txn_places_knows(ctx, mount) ? txn_places_view_of(ctx, mount) : NULL;
}

/* TU4. The views are mounted at the named paths, which may have been hidden since the request. */
static enum err check_paths(const struct service *s)
{
    for (uint32_t i = 0; i < s->places.count; i++)
        if (!txn_covers_replace(&s->covers, s->places.items[i].dir))
            return err_say(&s->end->error, ERR_NOENT, "%.300s is no longer mounted. Try again.",
                           s->places.items[i].dir);
    return txn_covers_are_roots(&s->covers, &s->end->error);
}

/* --- the child --- */

/* TU2. It ends as the user, who owns the new namespaces, and cannot trace it. */
_Noreturn static void hand_over(struct service *s, int parent)
{
    struct txn_message enter = {.kind = TXN_ENTER};
    struct txn_files files = {.fds[2] = s->creations[1], .count = 3};
    struct text volumes = {0};
    const uid_t uid = s->user.uid;
    const gid_t gid = s->user.gid;
    char mapped;
    txn_places_volumes(&s->places, &volumes);
    (void)snprintf(enter.volumes, sizeof enter.volumes, "%s", text_string(&volumes));
    (void)snprintf(enter.text, sizeof enter.text, "%s", text_string(&s->covers.warnings));
    process_keep_only((const int[]){s->channel, s->creations[1], parent}, 3);
    if (setgroups(0, NULL) != 0 || setresgid(gid, gid, gid) != 0 || setresuid(uid, uid, uid) != 0 ||
        prctl(PR_SET_DUMPABLE, 0) != 0 || unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0 ||
        write(parent, "", 1) != 1 || read(parent, &mapped, 1) != 1 ||
        (files.fds[0] = open("/proc/self/ns/user", O_RDONLY | O_CLOEXEC)) < 0 ||
        (files.fds[1] = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC)) < 0) {
        txn_namespaces_refuse(&s->end->error, errno);
        _exit(EXIT_FAILED);
    }
    _exit(txn_send(s->channel, &enter, &files) ? EXIT_DONE : EXIT_FAILED);
}

/* The child says when it has its user namespace, and waits for the groups. */
static pid_t start_hand_over(struct service *s)
{
    int ends[2];
    char unshared;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return -1;
    const pid_t pid = fork();
    if (pid == 0)
        hand_over(s, ends[1]);
    close(ends[1]);
    if (read(ends[0], &unshared, 1) == 1) {
        txn_namespaces_map_groups(pid, s->channel, s->user.gid);
        (void)send(ends[0], "", 1, MSG_NOSIGNAL);
    }
    close(ends[0]);
    return pid;
}

/* As TS2 of supervisor.h. */
static int await_command(const struct service *s, const sigset_t *ending)
{
    struct pollfd events[] = {{.fd = s->channel, .events = POLLIN},
                              {.fd = signalfd(-1, ending, SFD_CLOEXEC), .events = POLLIN}};
    struct txn_message message = {.kind = TXN_STOP};
    const bool stopped = events[1].fd < 0 || poll(events, 2, -1) < 0 || events[1].revents;
    if (stopped) {
        (void)txn_send(s->channel, &message, NULL);
        (void)poll(events, 1, WAIT_MS);
    }
    if (!events[0].revents || txn_receive(s->channel, &message, NULL) != OK ||
        message.kind != TXN_ENDED)
        return EXIT_FAILED;
    s->end->status = message.status;
    if (message.signal)
        s->end->signal = message.signal;
    return message.finished && !stopped ? EXIT_DONE : EXIT_FAILED;
}

static int stand_in(struct service *s, int start_fd)
{
    sigset_t ending;
    char start;
    sigemptyset(&ending);
    sigaddset(&ending, SIGTERM);
    if (read(start_fd, &start, 1) != 1 || txn_covers_enter(&s->covers, &s->end->error) != OK)
        return EXIT_FAILED;
    const pid_t pid = start_hand_over(s);
    txn_covers_free(&s->covers);
    if (pid < 0 || process_wait(pid) != 0)
        return EXIT_FAILED;
    sigprocmask(SIG_BLOCK, &ending, NULL);
    return await_command(s, &ending);
}

/* --- this process --- */

static bool creating(void *ctx, uint32_t thread)
{
    const struct service *s = ctx;
    struct pollfd answer = {.fd = s->creations[0], .events = POLLIN};
    struct txn_creation creation = {.thread = thread};
    if (send(answer.fd, &creation, sizeof creation, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        return false;
    for (int ready; (ready = poll(&answer, 1, WAIT_MS)) != 0;) {
        if (ready < 0)
            continue;
        if (recv(answer.fd, &creation, sizeof creation, MSG_DONTWAIT) != sizeof creation)
            return false;
        if (creation.thread == thread)
            return creation.may != 0;
    }
    return false;
}

static void serve(struct service *s)
{
    int start[2];
    INVARIANT(s->places.count > 0);
    struct mounting_transaction transaction = {.timeout_ms = s->begin.timeout_s * UINT64_C(1000),
                                               .lost_ms = s->begin.lost_ms,
                                               .others = s->places.items + 1,
                                               .other_count = s->places.count - 1,
                                               .end = s->end,
                                               .creating = creating,
                                               .ctx = s};
    const struct mounting_options options = {.home = s->places.home,
                                             .volume = s->places.items[0].volume,
                                             .dir = s->places.items[0].dir,
                                             .transaction = &transaction,
                                             .ready_fd = -1};
    const bool connected = pipe2(start, O_CLOEXEC) == 0 &&
                           socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, s->creations) == 0;
    transaction.supervisor = connected ? process_fork_tied(SIGTERM) : -1;
    if (transaction.supervisor < 0) {
        err_say(&s->end->error, ERR_IO, "cannot start a process: %s.", strerror(errno));
        return;
    }
    close(start[transaction.supervisor == 0]);
    if (transaction.supervisor == 0)
        _exit(stand_in(s, start[0]));
    close(s->creations[1]);
    transaction.start_fd = start[1];
    txn_covers_free(&s->covers);
    (void)mounting_run(&options);
}

int txn_service_main(const char *home)
{
    static struct service s;
    prctl(PR_SET_NAME, "pactfs");
    s.home = home;
    s.channel = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3); /* the mount's end closes descriptor 0 */
    s.covers = (struct txn_covers){.view_of = view_of, .ctx = &s.places};
    s.end = mmap(NULL, sizeof *s.end, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (s.end == MAP_FAILED || s.channel < 0)
        return EXIT_FAILED;
    struct store_error *error = &s.end->error;
    if (read_request(&s) == OK && txn_namespaces_create(error) == OK) {
        txn_places_find_mounts(&s.places, home);
        if (txn_covers_plan(&s.covers, error) == OK && check_paths(&s) == OK)
            serve(&s);
    }
    struct txn_message outcome = {.kind = TXN_OUTCOME,
                                  .outcome = s.end->outcome,
                                  .err = s.end->err,
                                  .parted = s.end->parted,
                                  .signal = s.end->signal};
    (void)snprintf(outcome.text, sizeof outcome.text, "%s", error->text);
    return txn_send(s.channel, &outcome, NULL) ? EXIT_DONE : EXIT_FAILED;
}
