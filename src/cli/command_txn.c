/* SPDX-License-Identifier: MIT
 *
 * command_txn.c: a command whose changes to a volume take effect together, or not at all.
 *
 * Each attempt has two processes. One serves the transaction's view (node/mount/transaction.h), and
 * its child runs the command (txn/supervisor.h). This one waits for both, and tries again.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* ours is meant */
#include <sys/wait.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/txn/supervisor.h"
#include "core/base/assert.h"
#include "core/base/hash_table.h"
#include "io/fuse/volume_attribute.h"
#include "io/os/process.h"
#include "node/mount/mounting.h"

#define RETRY_MOST   1000000u
#define ALONE_AFTER  3u  /* attempts */
#define EXIT_TIMEOUT 124 /* as timeout(1) */

struct attempt {
    struct mounting_options options;
    struct mounting_transaction transaction;
    struct txn_command command;
    uint32_t number; /* from 0 */
};

/* Between all processes of all attempts. */
struct shared_state {
    struct mounting_end end;
    struct txn_input input;
};

static struct shared_state *shared;
static volatile pid_t running;

static void terminate(int number)
{
    int saved = errno;
    if (!shared->end.signal)
        shared->end.signal = number;
    if (running > 0)
        kill(running, SIGTERM);
    errno = saved;
}

/* A signal that the caller ignores, as nohup does, stays ignored. */
static void catch_endings(sigset_t *caught)
{
    static const int endings[] = {SIGTERM, SIGHUP, SIGINT, SIGQUIT};
    struct sigaction action = {.sa_handler = terminate}, before;
    sigemptyset(caught);
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        if (sigaction(endings[i], NULL, &before) != 0 || before.sa_handler == SIG_IGN)
            continue;
        sigaction(endings[i], &action, NULL);
        sigaddset(caught, endings[i]);
    }
    (void)signal(SIGCHLD, SIG_DFL); /* else no exit code could be read */
}

/* --- one attempt --- */

static bool write_text(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool good = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    if (fd >= 0)
        close(fd);
    return good;
}

/* Others than root get the right to mount in a user namespace, in which they are who they are. */
static bool enter_users(uid_t uid, gid_t gid)
{
    char users[64], groups[64];
    snprintf(users, sizeof users, "%u %u 1", uid, uid);
    snprintf(groups, sizeof groups, "%u %u 1", gid, gid);
    return write_text("/proc/self/setgroups", "deny") && write_text("/proc/self/uid_map", users) &&
           write_text("/proc/self/gid_map", groups);
}

static bool enter_namespace(struct store_error *error)
{
    uid_t uid = geteuid();
    gid_t gid = getegid();
    if (unshare(CLONE_NEWNS | (uid == 0 ? 0 : CLONE_NEWUSER)) == 0 &&
        (uid == 0 || enter_users(uid, gid)) &&
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0)
        return true;
    err_say(error, ERR_MOUNT,
            "cannot create a mount namespace (%s). Run the command as root, or allow user "
            "namespaces (sysctl user.max_user_namespaces).",
            strerror(errno));
    return false;
}

/* What libraries and the mount say is for nobody here. */
static void be_silent(void)
{
    int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null >= 0)
        dup2(null, STDERR_FILENO);
}

_Noreturn static void carry_out(struct attempt *attempt)
{
    struct mounting_transaction *transaction = &attempt->transaction;
    struct store_error *error = &transaction->end->error;
    transaction->alone = attempt->number >= ALONE_AFTER;
    attempt->options.transaction = transaction;
    setenv(TRANSACTION_VARIABLE, attempt->options.dir, 1);
    if (!enter_namespace(error) ||
        txn_supervisor_start(&attempt->command, transaction, error) != OK)
        _exit(EXIT_FAILED);
    be_silent();
    _exit(mounting_run(&attempt->options));
}

/* Both processes of the attempt hold the pipe's other end. */
static void await_processes(int lifeline[2])
{
    char nothing;
    close(lifeline[1]);
    while (read(lifeline[0], &nothing, 1) < 0 && errno == EINTR)
        ;
    close(lifeline[0]);
}

static void try(struct attempt *attempt)
{
    struct mounting_end *end = attempt->transaction.end;
    int lifeline[2] = {-1, -1};
    end->outcome = TRANSACTION_NOT_BEGUN;
    end->status = 0;
    end->error.text[0] = 0;
    fflush(NULL);
    const pid_t pid = running = pipe2(lifeline, O_CLOEXEC) == 0 ? process_fork_tied(SIGTERM) : -1;
    if (pid == 0)
        carry_out(attempt);
    if (pid < 0) {
        err_say(&end->error, ERR_IO, "cannot start a process: %s.", strerror(errno));
        return;
    }
    await_processes(lifeline);
    running = 0;
    const int status = process_wait(pid);
    if (WIFSIGNALED(status) && end->outcome == TRANSACTION_NOT_BEGUN) {
        end->outcome = TRANSACTION_UNKNOWN; /* at any moment */
        err_say(&end->error, ERR_IO, "its process was killed, possibly");
    }
}

/* --- all of them --- */

static int report(const struct mounting_end *end, uint32_t tries)
{
    switch (end->outcome) {
    case TRANSACTION_COMMITTED:
        if (end->parted)
            complain("not all replicas have this transaction: one is unreachable or lags. If that "
                     "replica accepts conflicting writes, reintegration may undo the transaction; "
                     "pactfs conflicts lists it then");
        return EXIT_DONE;
    case TRANSACTION_INTERRUPTED:
        return complain("transaction rolled back: %s",
                        end->error.text[0]
                            ? end->error.text
                            : "it was stopped or unmounted before its command ended");
    case TRANSACTION_TERMINATED:
        complain("transaction rolled back: it got the signal SIG%s", sigabbrev_np(end->signal));
        return WIFEXITED(end->status) && end->status ? WEXITSTATUS(end->status) : 128 + end->signal;
    case TRANSACTION_ROLLED_BACK:
        INVARIANT(end->status != 0);
        return WIFEXITED(end->status) ? WEXITSTATUS(end->status) : 128 + WTERMSIG(end->status);
    case TRANSACTION_OVERTAKEN:
        complain("transaction rolled back: it conflicted with other writers (%u of %u attempts). "
                 "Try again, or use --retry",
                 tries, tries);
        return EXIT_AGAIN;
    case TRANSACTION_GONE:
        complain("transaction rolled back: the primary changed. Try again");
        return EXIT_AGAIN;
    case TRANSACTION_TOO_LARGE:
        return complain("transaction rolled back: it is too large. Split it; "
                        "docs/guides/transactions.md has the limits");
    case TRANSACTION_TIMED_OUT:
        complain("transaction rolled back: the command took longer than --timeout");
        return EXIT_TIMEOUT;
    case TRANSACTION_REFUSED:
        return complain("transaction rolled back: %s%s", err_text(end->err),
                        end->err == ERR_XDEV ? ", or its volumes are in different cells" : "");
    case TRANSACTION_UNKNOWN:
        complain("%s during the commit: it is not known whether the transaction committed or "
                 "rolled back. Check the files",
                 end->error.text[0] ? end->error.text : "the volume became unreachable");
        return EXIT_UNKNOWN;
    case TRANSACTION_NOT_BEGUN:
        break;
    }
    return complain("%s",
                    end->error.text[0] ? end->error.text : "the transaction's process has ended");
}

static bool may_succeed_again(enum mounting_outcome outcome)
{
    return outcome == TRANSACTION_OVERTAKEN || outcome == TRANSACTION_GONE;
}

static int run(struct attempt *attempt, uint64_t retry)
{
    struct mounting_end *end = attempt->transaction.end;
    catch_endings(&attempt->command.endings);
    if (retry)
        txn_input_open(&shared->input);
    try(attempt);
    while (may_succeed_again(end->outcome) && attempt->number < retry && !end->signal) {
        int failure = txn_input_rewind(&shared->input);
        if (failure) {
            complain("the command is not run again, because its standard input could not be saved "
                     "(%s). Give it a file, or set TMPDIR to a directory with free space",
                     strerror(failure));
            break;
        }
        wait_backoff(attempt->number++);
        if (!end->signal)
            try(attempt);
    }
    if (end->signal && (may_succeed_again(end->outcome) || end->outcome == TRANSACTION_NOT_BEGUN))
        end->outcome = TRANSACTION_TERMINATED;
    return report(end, attempt->number + 1);
}

static int choose_numbers(const struct arguments *arguments, uint64_t *retry, uint64_t *seconds)
{
    static const struct option_range retries = {"--retry", 0, RETRY_MOST};
    static const struct option_range timeout = {"--timeout", 1, 7 * 86400};
    return option_number(arguments, &retries, retry) && option_number(arguments, &timeout, seconds)
               ? EXIT_DONE
               : EXIT_USAGE;
}

/* Everything that belongs to the transaction. */
struct places {
    char home[HOME_PATH_MAX];
    struct mounting_place items[MOUNTING_OTHERS + 1];
    uint32_t count;
    struct hash_table mounts; /* of any volume, whose processes this user can see */
};

static bool lies_in(const char *inner, const char *outer)
{
    size_t len = strlen(outer);
    return strncmp(inner, outer, len) == 0 && inner[len] == '/';
}

/* 0: they may be in one transaction, or are one and the same. */
static int compare_places(const struct mounting_place *a, const struct mounting_place *b)
{
    if (strcmp(a->dir, b->dir) != 0 && strcmp(volume_key(&a->volume), volume_key(&b->volume)) == 0)
        return complain("%s and %s are mounts of the same volume; name one of them", a->dir,
                        b->dir);
    if (lies_in(a->dir, b->dir) || lies_in(b->dir, a->dir))
        return complain("%s and %s are nested; mount one of them elsewhere", a->dir, b->dir);
    return EXIT_DONE;
}

/* Where the view is mounted: over the mount that was named, also if it is a bind mount. */
static int choose_mount(const struct volume_ref *ref, struct mounting_place *place)
{
    place->volume = ref->id;
    if (ref->mount.at[0])
        return complain("%s is a read-only mount of an earlier state; name a current mount",
                        ref->through.point);
    if (ref->by_path)
        memcpy(place->dir, ref->through.point, sizeof place->dir);
    else if (!volume_ref_dir(ref, place->dir)) {
        complain(
            "the volume '%s' is not mounted on this machine. Mount it first: pactfs mount %s DIR",
            ref->id.name, ref->id.name);
        return EXIT_STOPPED;
    }
    return EXIT_DONE;
}

static int add_place(const struct arguments *arguments, const char *word, struct places *places)
{
    const unsigned flags = RESOLVE_PATH_FIRST | RESOLVE_OFFLINE;
    char home[HOME_PATH_MAX];
    struct volume_ref ref;
    if (places->count > MOUNTING_OTHERS)
        return complain("a transaction can span at most %u volumes", MOUNTING_OTHERS + 1);
    struct mounting_place *place = &places->items[places->count];
    if (volume_resolve(arguments, word, flags, &ref) != EXIT_DONE)
        return EXIT_STOPPED;
    const int chosen = choose_mount(&ref, place);
    if (chosen == EXIT_DONE)
        memcpy(home, ref.cell->path, sizeof home);
    volume_ref_free(&ref);
    if (chosen != EXIT_DONE)
        return chosen;
    if (places->count == 0)
        memcpy(places->home, home, sizeof home);
    else if (strcmp(home, places->home) != 0)
        return complain("%s and %s belong to different cells, or to two homes of one cell; mount "
                        "all volumes of a transaction from one home",
                        places->items[0].dir, place->dir);
    for (uint32_t i = 0; i < places->count; i++) {
        int code = compare_places(&places->items[i], place);
        if (code != EXIT_DONE || strcmp(places->items[i].dir, place->dir) == 0)
            return code;
    }
    places->count++;
    return EXIT_DONE;
}

/* --- other mounts of the volumes --- */

struct known_mount {
    uint64_t device;
    const char *view; /* NULL: it shows another volume, or an earlier state */
};

#define KNOWN_MOUNTS ((struct hash_shape){sizeof(uint64_t), sizeof(struct known_mount)})

static void note_mount(void *ctx, const char *home, const struct mount_entry *entry)
{
    struct places *places = ctx;
    struct path_mount mount = {.device = entry->device};
    (void)home;
    if (!entry->device) /* of release 0.3 or older */
        (void)path_mount_find(entry->dir, &mount);
    struct known_mount *known = hash_add(&places->mounts, KNOWN_MOUNTS, &mount.device, NULL);
    for (uint32_t i = 0; i < places->count && !entry->at[0] && !entry->committed; i++)
        if (mounts_shows(entry, &places->items[i].volume))
            known->view = places->items[i].dir;
}

/* A mount may hang. So it is asked only if its process is unknown, as another user's is. */
static const char *view_of(void *ctx, const struct path_mount *mount)
{
    const struct places *places = ctx;
    const struct known_mount *known = hash_find(&places->mounts, KNOWN_MOUNTS, &mount->device);
    char uuid[VOLUME_UUID_TEXT] = "";
    if (!known)
        (void)getxattr(mount->point, VOLUME_ATTRIBUTE, uuid, sizeof uuid - 1);
    for (const struct mounting_place *p = places->items; p < places->items + places->count; p++)
        if (strcmp(mount->point, p->dir) == 0 || strcmp(uuid, volume_key(&p->volume)) == 0)
            return p->dir;
    return known ? known->view : NULL;
}

static void name_volumes(const struct places *places)
{
    struct text uuids = {0};
    for (uint32_t i = 0; i < places->count; i++)
        text_add(&uuids, "%s%s", i ? "," : "", volume_key(&places->items[i].volume));
    setenv(TRANSACTION_VOLUMES, text_string(&uuids), 1);
    text_free(&uuids);
}

int command_txn(const struct arguments *arguments)
{
    static struct places places;
    char cwd[HOME_PATH_MAX];
    uint64_t retry = 0, seconds = 0;
    if (choose_numbers(arguments, &retry, &seconds) != EXIT_DONE)
        return EXIT_USAGE;
    if (!arguments->rest || !arguments->rest[0]) {
        complain("the command is missing, as in: pactfs txn %s -- COMMAND", arguments->words[0]);
        return EXIT_USAGE;
    }
    if (getenv(TRANSACTION_VARIABLE))
        return complain(
            "this is inside a transaction already, on %s; transactions cannot be nested",
            getenv(TRANSACTION_VARIABLE));
    if (!getcwd(cwd, sizeof cwd))
        return complain("the current directory cannot be named: %s", strerror(errno));
    for (uint32_t i = 0; arguments->words[i]; i++) {
        int code = add_place(arguments, arguments->words[i], &places);
        if (code != EXIT_DONE)
            return code;
    }
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return complain("out of memory");
    struct attempt attempt = {.options = {.home = places.home,
                                          .volume = places.items[0].volume,
                                          .dir = places.items[0].dir,
                                          .ready_fd = -1},
                              .transaction = {.timeout_ms = seconds * 1000,
                                              .others = places.items + 1,
                                              .other_count = places.count - 1,
                                              .end = &shared->end},
                              .command = {.words = arguments->rest,
                                          .cwd = cwd,
                                          .covers = {.view_of = view_of, .ctx = &places},
                                          .input = &shared->input}};
    mounts_everywhere(note_mount, &places);
    name_volumes(&places);
    return run(&attempt, retry);
}
