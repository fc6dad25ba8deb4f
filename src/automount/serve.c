/* SPDX-License-Identifier: MIT
 *
 * serve.c: the file system of names: what the kernel asks, answered by one thread that never waits.
 *
 *     /           @ -> the first cell, and a directory for each cell
 *     /CELL       a directory for each volume that the cell lists
 *     /CELL/NAME  empty; the volume is mounted on it
 *
 * A program can be in a volume's empty directory only when it has looked before (N1), or when the
 * volume was unmounted a moment ago. It is told ESTALE there, whereupon the kernel walks the path
 * again from its beginning; then it waits for the mount.
 */
#define FUSE_USE_VERSION 314

#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse_lowlevel.h>
#include <mntent.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* not of disks */
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "automount/space.h"
#include "core/base/assert.h"
#include "io/whole_file.h"
#include "node/journal.h"
#include "node/service.h"

#define OWN_INO    2u /* the link @ */
#define STILL_S    3600.0
#define MOMENT_S   1.0
#define WANTED_MS  5000u
#define LOOKING_MS 3000u /* so long after its last look a program that listed volumes only looks */
#define TICK_MS    100
#define TABLE_MS   1000u /* between two looks at the table of mounts, at least */
#define END_MS     60000u
#define FAMILY     3u

/* --- who asks --- */

static int parent_of(int pid)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    char *text = whole_file_read(path, NULL);
    const char *at = text ? strrchr(text, ')') : NULL; /* the name before it may hold anything */
    int parent = at && strlen(at) > 4 ? (int)strtol(at + 4, NULL, 10) : 0;
    free(text);
    return parent;
}

/* Those who mount, and whom they call, must not wait for themselves. */
static bool is_ours(fuse_req_t req)
{
    char path[64];
    int pid = fuse_req_ctx(req)->pid;
    snprintf(path, sizeof path, "/proc/self/task/%d", pid);
    if (pid > 0 && access(path, F_OK) == 0)
        return true;
    for (unsigned i = 0; i < FAMILY && pid > 1; i++) {
        pid = parent_of(pid);
        if (pid == getpid())
            return true;
    }
    return false;
}

static void note_lister(struct space *space, int pid)
{
    uint32_t place = 0;
    while (place < SPACE_LISTERS && space->listers[place].pid != pid)
        place++;
    if (place == SPACE_LISTERS)
        place = space->next_lister++ % SPACE_LISTERS;
    space->listers[place].pid = pid;
    space->listers[place].ms = monotonic_ms();
}

static bool only_looks(struct space *space, int pid)
{
    for (uint32_t i = 0; i < SPACE_LISTERS; i++)
        if (space->listers[i].pid == pid && monotonic_ms() - space->listers[i].ms < LOOKING_MS) {
            space->listers[i].ms = monotonic_ms();
            return true;
        }
    return false;
}

/* Is it about to make something? Of all calls, the kernel begins only these not anew when a look
 * into a directory ends with ESTALE. Who may not know, takes them for looks. */
static bool makes(int pid)
{
    static const long calls[] = {SYS_mkdirat, SYS_mknodat, SYS_symlinkat,
                                 SYS_linkat,
#ifdef SYS_mkdir
                                 SYS_mkdir,   SYS_mknod,   SYS_symlink,
                                 SYS_link
#endif
    };
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/syscall", pid);
    char *text = whole_file_read(path, NULL);
    long call = text && text[0] >= '0' && text[0] <= '9' ? strtol(text, NULL, 10) : -1;
    bool found = false;
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        found = found || calls[i] == call;
    free(text);
    return found;
}

/* --- answers --- */

static struct space_cell *cell_at(struct space *space, fuse_ino_t ino)
{
    uint64_t place = ino >> 32;
    return place && place <= space->cell_count ? &space->cells[place - 1] : NULL;
}

/* NULL: it is a cell's directory, or above. */
static struct space_volume *volume_at(struct space *space, fuse_ino_t ino)
{
    struct space_cell *cell = cell_at(space, ino);
    uint64_t place = ino & UINT32_MAX;
    return cell && place && place <= cell->count ? cell->volumes[place - 1] : NULL;
}

static struct stat attributes(fuse_ino_t ino)
{
    return (struct stat){.st_ino = ino,
                         .st_mode = ino == OWN_INO ? S_IFLNK | 0777 : S_IFDIR | 0755,
                         .st_nlink = ino == OWN_INO ? 1 : 2,
                         .st_uid = geteuid(),
                         .st_gid = getegid()};
}

static void reply_entry(fuse_req_t req, fuse_ino_t ino, double valid)
{
    struct fuse_entry_param entry = {
        .ino = ino, .attr = attributes(ino), .attr_timeout = MOMENT_S, .entry_timeout = valid};
    fuse_reply_entry(req, &entry);
}

static void reply_volume(fuse_req_t req, const struct space_volume *volume)
{
    reply_entry(req, volume->ino, volume->state == SPACE_MOUNTED ? MOMENT_S : 0);
}

static void wait_for(struct space *space, const struct space_waiter *who)
{
    struct space_waiter *waiter = allocated(malloc(sizeof *waiter));
    *waiter = *who;
    waiter->since_ms = monotonic_ms();
    waiter->next = space->waiters;
    space->waiters = waiter;
}

static void answer(const struct space_waiter *waiter, bool late)
{
    struct space_volume *volume =
        waiter->volume ? waiter->volume : space_find(waiter->cell, waiter->name);
    if (waiter->volume && late && volume->state != SPACE_MOUNTED)
        volume->failed_ms = monotonic_ms();
    if (waiter->volume || (volume && volume->listed))
        reply_volume(waiter->request, volume);
    else
        fuse_reply_err(waiter->request, late ? ETIMEDOUT : ENOENT);
}

/* Those whom `fits` chooses. */
static void answer_some(struct space *space,
                        bool (*fits)(const struct space_waiter *waiter, const void *what),
                        const void *what, bool late)
{
    for (struct space_waiter **link = &space->waiters, *waiter; (waiter = *link);) {
        if (!fits(waiter, what)) {
            link = &waiter->next;
            continue;
        }
        *link = waiter->next;
        answer(waiter, late);
        free(waiter);
    }
}

static bool awaits_volume(const struct space_waiter *waiter, const void *what)
{
    return waiter->volume == what;
}

static bool awaits_cell(const struct space_waiter *waiter, const void *what)
{
    return waiter->cell == what;
}

static bool is_late(const struct space_waiter *waiter, const void *what)
{
    const struct space_cell *cell = waiter->volume ? waiter->volume->cell : waiter->cell;
    uint64_t most = cell->silent ? SPACE_WAIT_MS : SPACE_START_MS;
    return *(const uint64_t *)what - waiter->since_ms >= most;
}

void space_answer_volume(struct space_volume *volume)
{
    answer_some(volume->cell->space, awaits_volume, volume, false);
}

void space_answer_cell(struct space_cell *cell)
{
    answer_some(cell->space, awaits_cell, cell, cell->silent);
}

bool space_is_awaited(const struct space_volume *volume)
{
    for (const struct space_waiter *w = volume->cell->space->waiters; w; w = w->next)
        if (w->volume == volume)
            return true;
    return false;
}

/* --- looking up --- */

static bool is_wanted(const struct space_volume *volume)
{
    return volume->wanted_ms && monotonic_ms() - volume->wanted_ms < WANTED_MS;
}

static void look_up_volume(struct space_cell *cell, const char *name, fuse_req_t req)
{
    struct space *space = cell->space;
    struct space_volume *volume = space_find(cell, name);
    if (!volume || (!volume->listed && volume->state == SPACE_IDLE)) {
        struct space_waiter waiter = {.request = req, .cell = cell};
        if (!record_name_sound(name) || space->ending || !space_ask(cell)) {
            fuse_reply_err(req, cell->silent ? ETIMEDOUT : ENOENT);
            return;
        }
        snprintf(waiter.name, sizeof waiter.name, "%s", name);
        wait_for(space, &waiter);
        return;
    }
    int pid = fuse_req_ctx(req)->pid;
    bool looks = !is_wanted(volume) && /* N2, N1 */
                 (volume->pin < 0 || (only_looks(space, pid) && !makes(pid)));
    if (volume->state == SPACE_MOUNTED || looks || space->ending || space_failed(volume) ||
        is_ours(req)) {
        reply_volume(req, volume);
        return;
    }
    if (volume->state == SPACE_IDLE)
        space_mount(volume);
    space_ask(cell); /* does it answer? */
    wait_for(space, &(struct space_waiter){.request = req, .volume = volume});
}

static void look_up_cell(struct space *space, const char *name, fuse_req_t req)
{
    if (strcmp(name, "@") == 0) {
        reply_entry(req, OWN_INO, STILL_S);
        return;
    }
    for (uint32_t i = 0; i < space->cell_count; i++)
        if (strcmp(space->cells[i].name, name) == 0) {
            reply_entry(req, space->cells[i].ino, STILL_S);
            return;
        }
    fuse_reply_err(req, ENOENT);
}

/* What a program gets that is in a volume's empty directory; 0: it may be there. */
static int inside(struct space_volume *volume, fuse_req_t req)
{
    if (is_ours(req))
        return 0;
    if (space_failed(volume))
        return EHOSTDOWN;
    volume->wanted_ms = monotonic_ms();
    return ESTALE;
}

static void op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct space *space = fuse_req_userdata(req);
    pthread_mutex_lock(&space->lock);
    struct space_volume *volume = volume_at(space, parent);
    if (volume) {
        int error = inside(volume, req);
        fuse_reply_err(req, error ? error : ENOENT);
    } else if (parent == FUSE_ROOT_ID) {
        look_up_cell(space, name, req);
    } else {
        look_up_volume(cell_at(space, parent), name, req);
    }
    pthread_mutex_unlock(&space->lock);
}

/* --- the rest --- */

static void op_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *file)
{
    struct stat st = attributes(ino);
    (void)file;
    fuse_reply_attr(req, &st, MOMENT_S);
}

static void op_readlink(fuse_req_t req, fuse_ino_t ino)
{
    struct space *space = fuse_req_userdata(req);
    (void)ino;
    fuse_reply_readlink(req, space->cells[0].name);
}

/* The error of whoever opens a directory, or makes it its own. */
static int enter(fuse_req_t req, fuse_ino_t ino)
{
    struct space *space = fuse_req_userdata(req);
    pthread_mutex_lock(&space->lock);
    struct space_volume *volume = volume_at(space, ino);
    int error = volume ? inside(volume, req) : 0;
    pthread_mutex_unlock(&space->lock);
    return error;
}

static void op_access(fuse_req_t req, fuse_ino_t ino, int mask)
{
    (void)mask;
    fuse_reply_err(req, enter(req, ino));
}

static void op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *file)
{
    int error = enter(req, ino);
    if (error)
        fuse_reply_err(req, error);
    else
        fuse_reply_open(req, file);
}

struct listing {
    fuse_req_t req;
    char *buf;
    size_t used, size;
};

/* False: there is no room left. */
static bool put(struct listing *listing, const char *name, fuse_ino_t ino, off_t next)
{
    struct stat st = attributes(ino);
    size_t left = listing->size - listing->used;
    size_t need =
        fuse_add_direntry(listing->req, listing->buf + listing->used, left, name, &st, next);
    if (need > left)
        return false;
    listing->used += need;
    return true;
}

static void list_cells(const struct space *space, struct listing *listing, uint64_t from)
{
    for (uint64_t i = from; i <= space->cell_count; i++) {
        const struct space_cell *cell = i ? &space->cells[i - 1] : NULL;
        if (!put(listing, cell ? cell->name : "@", cell ? cell->ino : OWN_INO, (off_t)i + 3))
            return;
    }
}

static void list_volumes(const struct space_cell *cell, struct listing *listing, uint64_t from)
{
    for (uint64_t i = from; i < cell->count; i++) {
        const struct space_volume *volume = cell->volumes[i];
        if (volume->listed && !put(listing, volume->name, volume->ino, (off_t)i + 3))
            return;
    }
}

static void op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
                       struct fuse_file_info *file)
{
    static const char *const dots[] = {".", ".."};
    struct space *space = fuse_req_userdata(req);
    struct listing listing = {.req = req, .buf = allocated(malloc(size)), .size = size};
    uint64_t from = (uint64_t)offset;
    (void)file;
    for (; from < 2 && put(&listing, dots[from], ino, (off_t)from + 1); from++)
        ;
    pthread_mutex_lock(&space->lock);
    struct space_cell *cell = cell_at(space, ino);
    note_lister(space, fuse_req_ctx(req)->pid);
    if (from >= 2 && ino == FUSE_ROOT_ID)
        list_cells(space, &listing, from - 2);
    else if (from >= 2 && cell && !volume_at(space, ino))
        list_volumes(cell, &listing, from - 2);
    if (cell && !volume_at(space, ino))
        space_refresh(cell);
    pthread_mutex_unlock(&space->lock);
    fuse_reply_buf(req, listing.buf, listing.used);
    free(listing.buf);
}

static const struct fuse_lowlevel_ops operations = {.lookup = op_lookup,
                                                    .getattr = op_getattr,
                                                    .readlink = op_readlink,
                                                    .access = op_access,
                                                    .opendir = op_opendir,
                                                    .readdir = op_readdir};

/* --- the process --- */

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
            struct space_volume *volume = space->cells[i].volumes[j];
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

/* False: it is over. */
static bool tick(struct space *space, uint64_t *end_ms)
{
    uint64_t now = monotonic_ms();
    pthread_mutex_lock(&space->lock);
    answer_some(space, is_late, &now, true);
    if (told_to_end && !space->ending) {
        begin_end(space);
        *end_ms = now + END_MS;
    }
    if (!space->ending)
        space_mount_boot(space);
    bool goes_on = !space->ending || (space->threads > 0 && now < *end_ms);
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
    FILE *table = setmntent("/proc/self/mounts", "re");
    bool found = !table;
    print_source(source);
    for (struct mntent *one; !found && (one = getmntent(table));)
        found = strcmp(one->mnt_fsname, source) == 0;
    if (table)
        endmntent(table);
    return found;
}

/* The table of mounts, which changes with every volume. The kernel does not tell who has a `tree`
 * that DIR was unmounted. */
struct mounted {
    bool changed;
    uint64_t looked_ms;
};

static void watch(struct mounted *table)
{
    uint64_t now = monotonic_ms();
    if (!table->changed || now - table->looked_ms < TABLE_MS)
        return;
    *table = (struct mounted){.looked_ms = now};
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

static void loop(struct space *space, struct fuse_session *session)
{
    struct fuse_buf buf = {.mem = NULL};
    struct pollfd events[] = {
        {.fd = fuse_session_fd(session), .events = POLLIN},
        {.fd = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC), .events = POLLPRI}};
    struct mounted table = {.changed = true};
    uint64_t end_ms = 0;
    while (tick(space, &end_ms)) {
        int ready = poll(events, 2, TICK_MS);
        table.changed = table.changed || (ready > 0 && events[1].revents);
        watch(&table);
        if (ready > 0 && events[0].revents)
            receive(session, &buf, &events[0]);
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

static struct fuse_session *open_session(struct space *space)
{
    char text[160], source[32];
    bool root = geteuid() == 0; /* fusermount3 mounts nothing where it may not write */
    print_source(source);
    snprintf(text, sizeof text, "fsname=%s,subtype=" SPACE_TYPE "%s%s", source, root ? ",ro" : "",
             root || space->allow_other ? ",allow_other" : "");
    char *argv[] = {(char *)"pactfs", (char *)"-o", text, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, argv);
    struct fuse_session *session = fuse_session_new(&args, &operations, sizeof operations, space);
    fuse_opt_free_args(&args);
    if (session && fuse_session_mount(session, space->dir) != 0) {
        fuse_session_destroy(session);
        session = NULL;
    }
    return session;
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
    if (!session || !space_follow(space)) {
        snprintf(sentence, sizeof sentence, "%s: the mount failed: %s", space->dir, last_words);
        service_failed(ready_fd, ERR_MOUNT, sentence);
        if (session)
            fuse_session_unmount(session);
        return EXIT_FAILED;
    }
    if (ready_fd >= 0)
        setsid(); /* before, it was in the group of whoever mounts (admin/start.c) */
    service_answer(ready_fd, json_pack("{s:b, s:I}", "ok", 1, "pid", (json_int_t)getpid()));
    service_ready();
    journal("%s is mounted", space->dir);
    loop(space, session);
    if (is_mounted()) /* else DIR may be somebody else's by now */
        fuse_session_unmount(session);
    fuse_session_destroy(session);
    return EXIT_DONE;
}
