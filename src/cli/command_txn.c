/* SPDX-License-Identifier: MIT
 *
 * command_txn.c: a command whose changes to a volume take effect together, or not at all.
 *
 * Each attempt is a process of its own (node/mount/transaction.h) in a mount namespace of its own,
 * where the transaction's view covers the mounts; this one waits for it, and tries again.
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
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "core/base/assert.h"
#include "io/os/process.h"
#include "node/mount/mounting.h"

#define RETRY_MOST   1000000u
#define ALONE_AFTER  3u  /* attempts */
#define EXIT_TIMEOUT 124 /* as timeout(1) */

struct attempt {
    struct mounting_options options;
    struct mounting_transaction transaction;
    uint32_t number; /* from 0 */
};

static volatile pid_t running;

static void hand_on(int number)
{
    if (running > 0)
        kill(running, number);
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

static bool enter_namespace(char text[512])
{
    uid_t uid = geteuid();
    gid_t gid = getegid();
    if (unshare(CLONE_NEWNS | (uid == 0 ? 0 : CLONE_NEWUSER)) == 0 &&
        (uid == 0 || enter_users(uid, gid)) &&
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0)
        return true;
    snprintf(text, 512,
             "cannot create a mount namespace (%s). Run the command as root, or allow user "
             "namespaces (sysctl user.max_user_namespaces).",
             strerror(errno));
    return false;
}

/* What libraries and the mount say is for nobody here; the command gets its stderr back. */
static void be_silent(struct mounting_transaction *transaction)
{
    int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    transaction->stderr_fd = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
    if (null >= 0)
        dup2(null, STDERR_FILENO);
}

_Noreturn static void carry_out(struct attempt *attempt)
{
    struct mounting_transaction *transaction = &attempt->transaction;
    transaction->nice = getpriority(PRIO_PROCESS, 0);
    transaction->alone = attempt->number >= ALONE_AFTER;
    attempt->options.transaction = transaction;
    if (!enter_namespace(transaction->end->text))
        _exit(EXIT_FAILED);
    setenv(TRANSACTION_VARIABLE, attempt->options.dir, 1);
    be_silent(transaction);
    _exit(mounting_run(&attempt->options));
}

static enum mounting_outcome try(struct attempt *attempt)
{
    struct mounting_end *end = attempt->transaction.end;
    int status;
    *end = (struct mounting_end){.outcome = TRANSACTION_NOT_BEGUN};
    fflush(NULL);
    running = process_fork_tied(SIGTERM);
    if (running == 0)
        carry_out(attempt);
    if (running < 0)
        snprintf(end->text, sizeof end->text, "cannot start a process: %s.", strerror(errno));
    while (running > 0 && waitpid(running, &status, 0) < 0)
        if (errno != EINTR)
            running = 0;
    if (running > 0 && WIFSIGNALED(status) && end->outcome == TRANSACTION_NOT_BEGUN) {
        end->outcome = TRANSACTION_UNKNOWN; /* at any moment */
        snprintf(end->text, sizeof end->text, "its process was killed, possibly");
    }
    running = 0;
    return end->outcome;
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
                        end->text[0] ? end->text
                                     : "it was stopped or unmounted before its command ended");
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
                 end->text[0] ? end->text : "the volume became unreachable");
        return EXIT_UNKNOWN;
    case TRANSACTION_NOT_BEGUN:
        break;
    }
    return complain("%s", end->text[0] ? end->text : "the transaction's process has ended");
}

static int run(struct attempt *attempt, uint64_t retry)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN}, forward = {.sa_handler = hand_on};
    struct mounting_end *end = attempt->transaction.end;
    sigaction(SIGINT, &ignore, NULL); /* the command gets it from the terminal */
    sigaction(SIGQUIT, &ignore, NULL);
    sigaction(SIGTERM, &forward, NULL);
    sigaction(SIGHUP, &forward, NULL);
    enum mounting_outcome outcome = try(attempt);
    while ((outcome == TRANSACTION_OVERTAKEN || outcome == TRANSACTION_GONE) &&
           attempt->number < retry) {
        wait_backoff(attempt->number++);
        outcome = try(attempt);
    }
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

/* The mount that the transaction's view covers: the one that was named, also if it is a bind mount.
 * The command's paths through any other would bypass the transaction. */
static int choose_mount(const struct volume_ref *ref, struct mounting_place *place)
{
    place->volume = ref->id;
    if (ref->mount.at[0])
        return complain("%s is a read-only mount of an earlier state; name a current mount",
                        ref->through.point);
    snprintf(place->subdirectory, sizeof place->subdirectory, "%s",
             ref->through.root[0] ? ref->through.root + 1 : "");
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
    if (places->count > 0 && place->subdirectory[0] &&
        strcmp(place->dir, places->items[0].dir) != 0)
        return complain(
            "%s shows only a subdirectory. Name it first, or name a mount of the whole volume",
            place->dir);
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

/* They stay ordinary clients, through which the command can see the committed state. */
struct bypasses {
    const struct places *places;
    json_t *points; /* a set */
};

static bool add_bypass(void *ctx, const struct path_mount *mount)
{
    struct bypasses *found = ctx;
    for (uint32_t i = 0; i < found->places->count; i++)
        if (strcmp(mount->point, found->places->items[i].dir) == 0 ||
            lies_in(mount->point, found->places->items[i].dir))
            return false;
    json_object_set_new_nocheck(found->points, mount->point, json_true());
    return false;
}

static void add_bypasses(void *ctx, const char *home, const struct mount_entry *entry)
{
    const struct bypasses *found = ctx;
    struct path_mount mount;
    (void)home;
    if (entry->at[0] || entry->committed) /* read-only */
        return;
    for (uint32_t i = 0; i < found->places->count; i++)
        if (mounts_shows(entry, &found->places->items[i].volume) &&
            path_mount_find(entry->dir, &mount) == PATH_IN_VOLUME)
            path_mount_each(mount.device, add_bypass, ctx);
}

static void warn_of_bypasses(const struct places *places)
{
    struct bypasses found = {places, json_object()};
    struct text list = {0};
    const char *point;
    json_t *unused;
    mounts_everywhere(add_bypasses, &found);
    json_object_foreach(found.points, point, unused)
        text_add(&list, "%s%s", list.len ? ", " : "", point);
    if (list.len)
        complain("warning: the transaction does not cover other mounts of its volumes. Changes "
                 "through them take effect at once, and are not rolled back: %s",
                 text_string(&list));
    text_free(&list);
    json_decref(found.points);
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
    struct mounting_end *end =
        mmap(NULL, sizeof *end, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (end == MAP_FAILED)
        return complain("out of memory");
    struct attempt attempt = {.options = {.home = places.home,
                                          .volume = places.items[0].volume,
                                          .dir = places.items[0].dir,
                                          .ready_fd = -1},
                              .transaction = {.command = arguments->rest,
                                              .cwd = cwd,
                                              .timeout_ms = seconds * 1000,
                                              .others = places.items + 1,
                                              .other_count = places.count - 1,
                                              .end = end}};
    if (places.items[0].subdirectory[0])
        attempt.options.subdirectory = places.items[0].subdirectory;
    warn_of_bypasses(&places);
    return run(&attempt, retry);
}
