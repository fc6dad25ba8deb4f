/* SPDX-License-Identifier: MIT
 *
 * serve.c: the process of the name space: it mounts the file system of answers.c, and reads its
 * requests.
 */
#define FUSE_USE_VERSION 314

#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse_lowlevel.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* not of disks */
#include <unistd.h>

#include "automount/space.h"
#include "io/fuse/mounted.h"
#include "io/fuse/triggers.h"
#include "node/journal.h"
#include "node/service.h"

#define START_MS 5u    /* until it is ready */
#define TICK_MS  100u  /* while programs wait */
#define IDLE_MS  1000u /* otherwise */
#define TABLE_MS 1000u /* between two looks at the table of mounts, at least */
#define END_MS   60000u

static volatile sig_atomic_t told_to_end;
static pthread_t serving;

/* Any thread may get it; the one that serves has to wake up. */
static void on_signal(int number)
{
    told_to_end = 1;
    if (!pthread_equal(pthread_self(), serving))
        pthread_kill(serving, number);
}

static void release_pins(struct space *space)
{
    for (uint32_t i = 0; i < space->cell_count; i++)
        for (uint32_t j = 0; j < space->cells[i].count; j++) {
            struct space_node *volume = space->cells[i].nodes[j];
            if (volume->pin >= 0)
                close(volume->pin);
            volume->pin = -1;
        }
    if (space->tree >= 0)
        close(space->tree);
    space->tree = -1;
}

/* Ends all threads, and with them the mounts. */
static void begin_end(struct space *space)
{
    space->ending = true;
    close(space->end[1]);
    release_pins(space);
    for (uint32_t i = 0; i < space->cell_count; i++)
        pthread_cond_signal(&space->cells[i].wake);
}

struct ticks {
    uint64_t last_ms, end_ms;
    uint32_t pause_ms; /* until the next one */
};

/* False: it is over. */
static bool tick(struct space *space, struct ticks *ticks)
{
    uint64_t now = monotonic_ms();
    pthread_mutex_lock(&space->lock);
    if (told_to_end && !space->ending) {
        begin_end(space);
        ticks->end_ms = now + END_MS;
    }
    if (now - ticks->last_ms >= TICK_MS) {
        ticks->last_ms = now;
        space_answer(space);
        space_mount_due(space);
    }
    ticks->pause_ms = space->waiters || space->ending ? TICK_MS : IDLE_MS;
    bool goes_on = !space->ending || (space->threads > 0 && now < ticks->end_ms);
    pthread_mutex_unlock(&space->lock);
    return goes_on;
}

/* What the kernel's table of mounts calls this one. */
static void print_source(char source[32])
{
    snprintf(source, 32, "pactfs@%ld", (long)getpid());
}

static bool is_mounted(void)
{
    char source[32];
    struct mount_table table;
    bool found = !mount_table_open(&table, 0);
    print_source(source);
    for (struct mount_entry entry; !found && mount_table_next(&table, &entry);)
        found = strcmp(entry.source, source) == 0;
    mount_table_close(&table);
    return found;
}

/* The table of mounts, which changes with every volume. The kernel does not tell who has a `tree`
 * that DIR was unmounted. */
struct table_watch {
    bool changed;
    uint64_t looked_ms;
};

static void watch(struct table_watch *table)
{
    uint64_t now = monotonic_ms();
    if (!table->changed || now - table->looked_ms < TABLE_MS)
        return;
    *table = (struct table_watch){.looked_ms = now};
    if (!is_mounted())
        told_to_end = 1;
}

static void receive(struct fuse_session *session, struct fuse_buf *buf, struct pollfd *device)
{
    int got = fuse_session_receive_buf(session, buf);
    if (got > 0)
        fuse_session_process_buf(session, buf);
    else if (got != -EINTR && got != -EAGAIN)
        told_to_end = 1; /* unmounted from outside */
    if (got == 0 || got == -ENODEV)
        device->fd = -1;
}

/* False: it is too early. The threads of the cells need this one to answer them first. */
static bool announce(struct space *space, int ready_fd)
{
    pthread_mutex_lock(&space->lock);
    const bool is_ready = space_is_ready(space);
    pthread_mutex_unlock(&space->lock);
    if (!is_ready)
        return false;
    if (ready_fd >= 0)
        setsid(); /* before, it was in the group of whoever mounts (admin/start.c) */
    service_answer(ready_fd, json_pack("{s:b, s:I}", "ok", 1, "pid", (json_int_t)getpid()));
    service_ready();
    return true;
}

static void loop(struct space *space, struct fuse_session *session, int ready_fd)
{
    struct fuse_buf buf = {.mem = NULL};
    struct pollfd events[] = {
        {.fd = fuse_session_fd(session), .events = POLLIN},
        {.fd = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC), .events = POLLPRI}};
    struct table_watch table = {.changed = true};
    struct ticks ticks = {};
    for (bool announced = false; tick(space, &ticks);) {
        announced = announced || announce(space, ready_fd);
        const uint32_t pause_ms = !announced ? START_MS : table.changed ? TICK_MS : ticks.pause_ms;
        int ready = poll(events, 2, (int)pause_ms);
        table.changed = table.changed || (ready > 0 && events[1].revents);
        watch(&table);
        if (ready > 0 && events[0].revents)
            receive(session, &buf, &events[0]);
        if (space->successor)
            space_hand_over(space, fuse_session_fd(session));
    }
    if (events[1].fd >= 0)
        close(events[1].fd);
    free(buf.mem);
}

/* What libfuse said last: it explains itself only there. */
static char last_words[256] = "no reason given";

static void listen_to_libfuse(enum fuse_log_level level, const char *format, va_list args)
{
    (void)level;
    vsnprintf(last_words, sizeof last_words, format, args);
    last_words[strcspn(last_words, "\n")] = 0;
}

/* Without root, libfuse runs fusermount3, which gives its reason only to the standard error. */
static bool mount_session(struct fuse_session *session, const char *dir)
{
    const int log = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
    const int heard = log < 0 ? -1 : memfd_create("fusermount3", MFD_CLOEXEC);
    if (heard >= 0)
        dup2(heard, STDERR_FILENO);
    const bool mounted = fuse_session_mount(session, dir) == 0;
    if (heard >= 0) {
        const ssize_t length = pread(heard, last_words, sizeof last_words - 1, 0);
        if (length > 0) {
            last_words[length] = '\0';
            last_words[strcspn(last_words, "\n")] = '\0';
        }
        dup2(log, STDERR_FILENO);
        close(heard);
    }
    if (log >= 0)
        close(log);
    return mounted;
}

/* The kernel has greeted an earlier program, and libfuse serves nothing before that. The answer
 * finds no request, which libfuse takes for an interrupted one. */
static void greet(struct fuse_session *session)
{
    struct {
        struct fuse_in_header header;
        struct fuse_init_in init;
    } request = {{.len = sizeof request, .opcode = FUSE_INIT, .unique = UINT64_MAX - 1},
                 {.major = FUSE_KERNEL_VERSION, .minor = 31, .flags = FUSE_MAX_PAGES}};
    fuse_session_process_buf(session, &(struct fuse_buf){.size = sizeof request, .mem = &request});
}

static struct fuse_session *open_session(struct space *space)
{
    char text[160], source[32], inherited[32];
    print_source(source);
    snprintf(text, sizeof text, "fsname=%s,subtype=" SPACE_TYPE "%s", source,
             geteuid() == 0 || space->allow_other ? ",allow_other" : "");
    snprintf(inherited, sizeof inherited, "/dev/fd/%d", space->device);
    char *argv[] = {(char *)"pactfs", (char *)"-o", text, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, argv);
    struct fuse_session *session =
        fuse_session_new(&args, &space_operations, sizeof space_operations, space);
    fuse_opt_free_args(&args);
    if (session && !mount_session(session, space->device < 0 ? space->dir : inherited)) {
        fuse_session_destroy(session);
        session = NULL;
    }
    if (session && space->device >= 0)
        greet(session);
    return session;
}

/* Gives the mounts of an earlier program their threads. */
static bool begin_threads(struct space *space)
{
    pthread_mutex_lock(&space->lock);
    const bool follows = space_follow(space);
    for (uint32_t i = 0; i < space->cell_count; i++)
        for (uint32_t j = 0; j < space->cells[i].count; j++)
            if (space->cells[i].nodes[j]->state == SPACE_MOUNTED)
                space_mount(space->cells[i].nodes[j]);
    pthread_mutex_unlock(&space->lock);
    return follows;
}

/* Private: what is mounted in DIR is not mounted there as well. */
static int open_tree_of(const char *dir)
{
    struct mount_attr private = {.propagation = MS_PRIVATE};
    int tree = open_tree(AT_FDCWD, dir, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree >= 0 && mount_setattr(tree, "", AT_EMPTY_PATH, &private, sizeof private) != 0) {
        close(tree);
        tree = -1;
    }
    return tree;
}

int space_serve(struct space *space, int ready_fd)
{
    struct sigaction action = {.sa_handler = on_signal};
    char sentence[HOME_PATH_MAX + 300];
    fuse_set_log_func(listen_to_libfuse);
    serving = pthread_self();
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGINT, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    struct fuse_session *session = pipe2(space->end, O_CLOEXEC) == 0 ? open_session(space) : NULL;
    space->tree = session ? open_tree_of(space->dir) : -1;
    if (!session || !begin_threads(space)) {
        snprintf(sentence, sizeof sentence, "%s: the mount failed: %s", space->dir, last_words);
        service_failed(ready_fd, ERR_MOUNT, sentence);
        if (session)
            fuse_session_unmount(session);
        return EXIT_FAILED;
    }
    journal("%s is served by pactfs %s", space->dir, PACTFS_VERSION);
    loop(space, session, ready_fd);
    if (is_mounted() && space->device >= 0) /* else DIR may be somebody else's by now */
        mounted_release(space->dir, MNT_DETACH | UMOUNT_NOFOLLOW);
    else if (is_mounted())
        fuse_session_unmount(session);
    fuse_session_destroy(session);
    return EXIT_DONE;
}
