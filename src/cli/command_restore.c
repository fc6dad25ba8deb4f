/* SPDX-License-Identifier: MIT
 *
 * command_restore.c: pactfs restore: brings a file or a tree of a mount back as it was.
 *
 * A cell's volume is mounted as it was then, for as long as it takes; a local one shows its
 * snapshots itself. A copy gets its name when it is complete, so an interruption loses nothing.
 * --overwrite changes what is there in place (backup/rollback.h), in a transaction if it can.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/snapshot.h"
#include "admin/wait.h"
#include "backup/rollback.h"
#include "cli/cli.h"
#include "cli/dir_path.h"
#include "cli/relay/earlier.h"
#include "cli/snapshot_local.h"
#include "cli/txn/function.h"
#include "core/client/snapshots.h"
#include "io/fuse/volume_attribute.h"
#include "io/nofollow.h"
#include "io/os/process.h"
#include "io/os/volume_inode.h"

#define PLACE_MAX   (HOME_PATH_MAX + 300)
#define VIEW_WAIT_S 60u /* programs on the mount would wait for a view change, too */
#define UNMOUNT_MS  30000u

struct restoring {
    const char *at;              /* as it was given */
    char exact[FS_NAME_MAX + 1]; /* the same, in a form that means it later too */
    char path[HOME_PATH_MAX];    /* what is to come back, or its topmost missing parent */
    char below[HOME_PATH_MAX];   /* from such a parent to it: "/a/b"; or "" */
    char from[PLACE_MAX];        /* where it is as it was */
    char draft[PLACE_MAX];       /* the copy, beside `path`, while it is made */
    char beside[PLACE_MAX];      /* what it is called when `path` is taken */
    char then[HOME_PATH_MAX];    /* where the volume is mounted as it was; "": nowhere */
    char home[HOME_PATH_MAX];
    const char *mount;                   /* where the volume is mounted as it is */
    struct entry_at source, destination; /* `from` and `path` */
    struct rollback rollback;
    pid_t cleaner; /* see start_cleaner */
    int lifeline;  /* it acts when this pipe is closed */
};

/* --- signals --- */

static volatile sig_atomic_t interrupted;

static void interrupt(int number)
{
    interrupted = number;
}

/* A signal ends the copying; what was begun is put away then. */
static void hear_signals(void)
{
    const struct sigaction action = {.sa_handler = interrupt, .sa_flags = SA_RESTART};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
}

/* --- as it was --- */

/* The mount's process may still be starting, or ending by itself. */
static void remove_mount(struct restoring *r)
{
    struct mount_entry entry;
    for (struct wait wait = {.interval_ms = 100, .deadline_ms = UNMOUNT_MS}; wait_next(&wait);) {
        if (mounts_find(r->home, r->then, &entry))
            json_decref(mounts_stop(r->home, &entry, true));
        if (rmdir(r->then) == 0 || errno != EBUSY)
            break;
    }
    *strrchr(r->then, '/') = 0;
    rmdir(r->then);
    r->then[0] = 0;
}

static struct entry_at open_entry(const char *path);

/* The lifeline carries the path of the draft, once that is known. */
static void clean_up_after(struct restoring *r)
{
    size_t len = 0;
    ssize_t got;
    while ((got = read(STDIN_FILENO, r->draft + len, sizeof r->draft - len)) > 0)
        len += (size_t)got;
    if (got < 0)
        return;
    remove_mount(r);
    if (len && !r->draft[len - 1])
        (void)rollback_remove(&r->rollback, open_entry(r->draft));
}

/* Forks a process that removes the mount and the draft if this one is killed, even with its process
 * group. */
static bool start_cleaner(struct restoring *r)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    r->cleaner = fork();
    if (r->cleaner == 0) {
        process_isolate((struct streams){ends[0], PROCESS_NULL, PROCESS_NULL});
        (void)signal(SIGPIPE, SIG_IGN);
        if (chdir("/") == 0)
            clean_up_after(r);
        _exit(0);
    }
    close(ends[0]);
    r->lifeline = ends[1];
    if (r->cleaner < 0)
        close(r->lifeline);
    else
        setpgid(r->cleaner, r->cleaner); /* it may not have run yet */
    return r->cleaner > 0;
}

static void unmount_then(struct restoring *r)
{
    if (r->then[0])
        remove_mount(r);
    if (r->cleaner <= 0)
        return;
    kill(r->cleaner, SIGKILL);
    (void)process_wait(r->cleaner);
    close(r->lifeline);
}

/* The mount lies inside a directory with mode 0700, because a mount hides the mode of its mount
 * point. Files may have been closed to other users since that state. */
static int mount_then(struct restoring *r, struct mount_start *start)
{
    char dir[] = "/tmp/pactfs-restore-XXXXXX", real[PATH_MAX];
    if (!mkdtemp(dir) || !realpath(dir, real))
        return complain("cannot make a directory in /tmp: %s", strerror(errno));
    snprintf(r->then, sizeof r->then, "%.4000s/then", real);
    if (!start_cleaner(r))
        return complain("cannot start a process: %s", strerror(errno));
    start->death_signal = SIGTERM;
    return mount_volume(start, r->then, true);
}

/* --- the copy --- */

/* A path that leads through a symbolic link names something else, maybe outside the volume. */
static bool exists(const char *path)
{
    int fd = open_without_links(AT_FDCWD, path);
    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

static const char *last_name(const char *path)
{
    return strrchr(path, '/') + 1;
}

static struct entry_at open_entry(const char *path)
{
    char above[PLACE_MAX];
    snprintf(above, sizeof above, "%.*s", (int)(last_name(path) - path), path);
    return (struct entry_at){open_without_links(AT_FDCWD, above), last_name(path)};
}

/* The path with more at its end; a name that would be too long loses some of its own. */
static void name_with(const char *path, const char *more, char out[PLACE_MAX])
{
    const char *name = strrchr(path, '/') + 1;
    size_t most = NAME_MAX - strlen(more), len = strlen(name);
    snprintf(out, PLACE_MAX, "%.*s%s", (int)(name - path + (ssize_t)(len < most ? len : most)),
             path, more);
}

/* "thesis.before-upgrade", with what may not be in a name put right. */
static void name_beside(struct restoring *r)
{
    char word[128], draft[64];
    snprintf(word, sizeof word, ".%s", r->at);
    for (char *c = word; *c; c++)
        if (*c == '/' || *c == ' ')
            *c = '_';
    snprintf(draft, sizeof draft, ".restoring-%ld", (long)getpid());
    name_with(r->path, word, r->beside);
    name_with(r->path, draft, r->draft);
}

/* `outcome`: what has become of the destination. */
static int say_failure(const struct restoring *r, const char *outcome)
{
    const struct rollback *rollback = &r->rollback;
    const char *below = text_string(&rollback->failed);
    char size[32];
    if (rollback->error == EXDEV)
        return complain("a file system is mounted on %s%s, and no snapshot has its files; unmount "
                        "it first. %s",
                        r->path, below, outcome);
    if (rollback->error == EWOULDBLOCK)
        return complain("%s%s is locked by a program on this or another machine. Stop that program "
                        "first, or restore a copy without --overwrite. %s",
                        r->path, below, outcome);
    if (rollback->foreign_parent)
        return complain("%s%s was removed too, and you cannot give it its former owner and group. "
                        "Ask its owner or root, or create the directories above %s%s yourself. %s",
                        r->path, below, r->path, r->below, outcome);
    if (rollback->lacking)
        return complain("%s needs %s more than the quota or the volume has free. %s", r->path,
                        print_bytes(rollback->lacking, size, sizeof size), outcome);
    return complain("%s%s cannot be restored: %s. %s", r->path, below,
                    rollback->error == EINTR ? "interrupted" : strerror(rollback->error), outcome);
}

static int say_lost_metadata(const struct restoring *r)
{
    int code = EXIT_DONE;
    if (r->rollback.not_chowned)
        code = complain("%llu files and directories did not get their former owner or group; root "
                        "can restore those",
                        (unsigned long long)r->rollback.not_chowned);
    if (r->rollback.attributes_lost)
        code = complain("%llu extended attributes were not restored; run the command as root",
                        (unsigned long long)r->rollback.attributes_lost);
    return code;
}

/* An earlier state does not show its quotas, so it is not known which directories had one. */
static void say_quotas(const struct restoring *r)
{
    if (r->rollback.new_directories)
        printf("quotas of removed directories are not restored; if one had a quota, set it again "
               "with: pactfs quota set DIR SIZE\n");
}

static int say_restored(const struct restoring *r)
{
    printf("restored %s\n", r->path);
    say_quotas(r);
    return say_lost_metadata(r);
}

/* In memory that the transaction's processes share. */
struct transacted {
    struct restoring *restoring;
    struct rollback result; /* only its numbers are valid */
    char failed[HOME_PATH_MAX];
};

static bool roll_back_inside(void *ctx, int dir)
{
    struct transacted *t = ctx;
    struct restoring *r = t->restoring;
    if (r->rollback.sharing == SHARING_DONE)
        r->rollback.sharing = SHARING_REFUSED;
    const bool good =
        rollback_run(&r->rollback, r->source, (struct entry_at){dir, r->destination.name});
    t->result = r->rollback;
    snprintf(t->failed, sizeof t->failed, "%s", text_string(&r->rollback.failed));
    return good;
}

static void say_why_not_atomic(const struct restoring *r, const struct mounting_end *end,
                               struct store_error *why)
{
    if (end->outcome == TRANSACTION_ROLLED_BACK)
        err_say(why, ERR_NOTSUP, "a transaction cannot share the chunks of large files.");
    else if (end->outcome == TRANSACTION_TOO_LARGE)
        err_say(why, ERR_LIMIT, "the changes are too large for a transaction.");
    else if (end->error.text[0])
        *why = end->error;
    else if (r->then[0] && r->rollback.other_ids)
        err_say(why, ERR_PERM,
                "on your own mount, a transaction cannot keep other owners, groups or ACLs.");
    else
        err_say(why, ERR_NOTSUP, "this mount serves no transaction.");
}

/* False: nothing was done, and `why` has the reason. */
static bool put_over_atomically(const struct arguments *arguments, struct restoring *r, int *code,
                                struct store_error *why)
{
    char above[HOME_PATH_MAX];
    struct mounting_end end;
    struct transacted *t =
        mmap(NULL, sizeof *t, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (t == MAP_FAILED) {
        *code = complain("out of memory. Nothing was changed");
        return true;
    }
    t->restoring = r;
    snprintf(above, sizeof above, "%.*s", (int)(last_name(r->path) - r->path), r->path);
    const struct txn_function function = {.mount = r->mount,
                                          .dir = above,
                                          .serves_itself = r->then[0] && !r->rollback.other_ids,
                                          .run = roll_back_inside,
                                          .ctx = t};
    *code = txn_function_run(arguments, &function, &end);
    hear_signals();
    const bool impossible = end.outcome == TRANSACTION_NOT_BEGUN ||
                            end.outcome == TRANSACTION_TOO_LARGE ||
                            (end.outcome == TRANSACTION_ROLLED_BACK && t->result.must_share);
    if (impossible) {
        say_why_not_atomic(r, &end, why);
    } else if (end.outcome == TRANSACTION_COMMITTED) {
        r->rollback.not_chowned = t->result.not_chowned;
        r->rollback.attributes_lost = t->result.attributes_lost;
        r->rollback.new_directories = t->result.new_directories;
        *code = say_restored(r);
    } else if (end.outcome == TRANSACTION_ROLLED_BACK) {
        r->rollback.error = t->result.error ? t->result.error : EINTR;
        text_add(&r->rollback.failed, "%s", t->failed);
        *code = say_failure(r, "Nothing was changed");
    }
    munmap(t, sizeof *t);
    return !impossible;
}

/* The warning comes first, because a process that is killed says nothing. */
static int put_over_in_place(const struct arguments *arguments, struct restoring *r,
                             const struct store_error *why)
{
    const char *again = NEXT_COMMAND(arguments, .options = {{"--at", r->exact}});
    (void)complain(
        "warning: this restore is not atomic: %s If it is interrupted, finish it with: %s",
        why->text, again);
    if (rollback_run(&r->rollback, r->source, r->destination))
        return say_restored(r);
    (void)say_failure(r, "It is partly restored");
    return complain("to finish it: %s", again);
}

static int put_over(const struct arguments *arguments, struct restoring *r)
{
    struct store_error why;
    int code = EXIT_FAILED;
    if (!rollback_check(&r->rollback, r->source, r->destination))
        return say_failure(r, "Nothing was changed");
    if (interrupted)
        return complain("interrupted; nothing was changed");
    return put_over_atomically(arguments, r, &code, &why) ? code
                                                          : put_over_in_place(arguments, r, &why);
}

static int say_both_there(const struct restoring *r)
{
    return complain("%s and %s both exist; remove one of them, or use --overwrite", r->path,
                    r->beside);
}

static int name_copy(const struct restoring *r, struct entry_at draft)
{
    if (renameat2(draft.dir, draft.name, draft.dir, r->destination.name, RENAME_NOREPLACE) == 0) {
        printf("restored %s%s\n", r->path, r->below);
        if (r->below[0])
            printf("its parents from %s on were restored too, without their other files\n",
                   r->path);
        say_quotas(r);
    } else if (errno == EEXIST && r->below[0]) {
        return complain("%s was created meanwhile; repeat the command", r->path);
    } else if (errno == EEXIST && renameat2(draft.dir, draft.name, draft.dir, last_name(r->beside),
                                            RENAME_NOREPLACE) == 0) {
        printf("restored as %s. Use --overwrite to replace %s\n", shell_word(r->beside), r->path);
    } else {
        return errno == EEXIST ? say_both_there(r)
                               : complain("%s cannot be restored: %s", r->path, strerror(errno));
    }
    return EXIT_DONE;
}

/* In a directory that is closed to this user, none was begun. */
static bool may_have_draft(const struct restoring *r)
{
    return exists(r->draft) || (errno != ENOENT && errno != EACCES);
}

static int put_copy(struct restoring *r)
{
    const struct entry_at draft = {r->destination.dir, last_name(r->draft)};
    if (exists(r->path) && exists(r->beside))
        return say_both_there(r);
    if (exists(r->draft))
        return complain("%s is in the way; remove it, or try again", r->draft);
    if (r->cleaner > 0 && write(r->lifeline, r->draft, strlen(r->draft) + 1) < 0)
        return complain("the restore cannot begin: %s", strerror(errno));
    bool copied = rollback_check(&r->rollback, r->source, draft) &&
                  rollback_run(&r->rollback, r->source, draft);
    int code = copied ? name_copy(r, draft) : say_failure(r, "Nothing was restored");
    if (code != EXIT_DONE && !rollback_remove(&r->rollback, draft) && may_have_draft(r))
        complain("the unfinished copy %s could not be removed; remove it", r->draft);
    return code == EXIT_DONE ? say_lost_metadata(r) : code;
}

/* --- --dry-run --- */

struct changes {
    const char *top;
    unsigned long long count;
};

static void print_change(void *ctx, const char *path, bool stays)
{
    struct changes *changes = ctx;
    printf("%s: %s%s\n", stays ? "overwrite" : "remove", changes->top, path);
    changes->count++;
}

static int preview(const struct arguments *arguments, struct restoring *r, bool over)
{
    const struct entry_at draft = {r->destination.dir, last_name(r->draft)};
    struct changes changes = {.top = r->path};
    if (!over && exists(r->path) && exists(r->beside))
        return say_both_there(r);
    if (!rollback_check(&r->rollback, r->source, over ? r->destination : draft))
        return say_failure(r, "Nothing was changed");
    if (r->below[0])
        return dry_run_report(arguments, NULL, "create %s%s, and its parents from %s on", r->path,
                              r->below, r->path);
    if (!over)
        return dry_run_report(arguments, NULL, "create %s", exists(r->path) ? r->beside : r->path);
    if (!rollback_preview(&r->rollback, r->source, r->destination,
                          &(struct rollback_viewer){print_change, &changes}))
        return say_failure(r, "Nothing was changed");
    return dry_run_report(arguments, NULL,
                          "roll %s back, and remove or overwrite %llu files and directories",
                          r->path, changes.count);
}

static bool is_in_mount(int dir, const char *mount)
{
    int top = open_without_links(AT_FDCWD, mount);
    if (top < 0)
        return false;
    bool same = mount_id_of(top) == mount_id_of(dir);
    close(top);
    return same;
}

static int bring_back(const struct arguments *arguments, struct restoring *r)
{
    bool over = option_given(arguments, "--overwrite") && !r->below[0] && exists(r->path);
    char wanted[PLACE_MAX + HOME_PATH_MAX];
    snprintf(wanted, sizeof wanted, "%s%s", r->from, r->below);
    name_beside(r);
    if (!exists(wanted))
        return errno == ENOENT || errno == ENOTDIR
                   ? complain("%s%s did not exist then; choose another --at", r->path, r->below)
                   : complain("the earlier state of %s%s cannot be read: %s", r->path, r->below,
                              strerror(errno));
    r->rollback.only = r->below[0] ? r->below : NULL;
    int code;
    r->source = open_entry(r->from);
    r->destination = open_entry(r->path);
    if (r->source.dir < 0 || r->destination.dir < 0)
        code = complain("%s cannot be restored: %s", r->path, strerror(errno));
    else if (!is_in_mount(r->destination.dir, r->mount))
        code = complain("%s lies in another file system, which is mounted below %s; unmount that "
                        "first",
                        r->path, r->mount);
    else if (dry_run(arguments))
        code = preview(arguments, r, over);
    else
        code = over ? put_over(arguments, r) : put_copy(r);
    if (r->source.dir >= 0)
        close(r->source.dir);
    if (r->destination.dir >= 0)
        close(r->destination.dir);
    rollback_free(&r->rollback);
    return code;
}

/* --- where --- */

/* If directories above the path are missing, the topmost is restored, with nothing in it but the
 * way to the path. So they all appear at once. */
static void cut_at_missing_parent(struct restoring *r, struct volume_ref *volume)
{
    char above[HOME_PATH_MAX];
    size_t len = strlen(r->path);
    memcpy(above, r->path, sizeof above);
    for (char *slash; (slash = strrchr(above, '/')) && slash != above;) {
        *slash = 0;
        if (exists(above) || errno != ENOENT)
            break;
        len = strlen(above);
    }
    snprintf(r->below, sizeof r->below, "%s", r->path + len);
    r->path[len] = 0;
    if (volume && strlen(volume->inside) >= strlen(r->below))
        volume->inside[strlen(volume->inside) - strlen(r->below)] = 0;
}

/* The path's inode if it is a directory now (*itself), else the one above; 0: neither exists. */
static uint64_t nearest_directory(const char *path, bool *itself)
{
    char above[HOME_PATH_MAX];
    struct stat st;
    snprintf(above, sizeof above, "%.*s", (int)(strrchr(path, '/') - path), path);
    *itself = volume_lstat(path, &st) == 0 && S_ISDIR(st.st_mode);
    return *itself || volume_stat(above, &st) == 0 ? st.st_ino : 0;
}

/* A directory that is there now, or the one above, may have been elsewhere then. */
static void follow_directory(struct restoring *r, const struct cell_home *home,
                             const struct mount_start *start)
{
    const char *name = strrchr(r->path, '/');
    bool itself;
    const uint64_t dir = nearest_directory(r->path, &itself);
    if (exists(r->from) || !dir)
        return;
    struct dir_paths paths = {.errand = snapshot_errand(home, start->volume)};
    uint64_t time = start->state ? start->state : stamp_time(start->at_ns);
    if (paths.errand && dir_paths_begin(&paths, time, start->state != 0) == OK) {
        const char *then = dir_path(&paths, dir);
        if (then)
            snprintf(r->from, sizeof r->from, "%s%s%s", r->then, then, itself ? "" : name);
    }
    inode_paths_free(&paths.known);
    errand_close(paths.errand);
}

static bool shares_chunks(const char *mount)
{
    return getxattr(mount, SHARING_ATTRIBUTE, NULL, 0) > 0;
}

/* Linux shares nothing between two mounts, so the source is what the volume's own mount shows of
 * the snapshot. A real directory may hide `.snapshots`. */
static void prefer_sharing(struct restoring *r, const struct mount_start *start)
{
    char from[PLACE_MAX];
    struct stat st;
    if (!start->snapshot || !shares_chunks(r->mount))
        return;
    int top = snprintf(from, sizeof from, "%s/" SNAPSHOTS_NAME "/%s", r->mount, start->snapshot);
    const char *below = r->from + strlen(r->then);
    if ((size_t)top + strlen(below) >= sizeof from || volume_lstat(from, &st) != 0 ||
        !(st.st_ino >> SNAPSHOTS_SHIFT))
        return;
    memcpy(from + top, below, strlen(below) + 1);
    if (!exists(from))
        return;
    r->rollback.sharing = SHARING_DONE;
    memcpy(r->from, from, strlen(from) + 1);
}

/* The mount table has the path that a mounted subdirectory had when this machine last saw it, and
 * another machine may have renamed it since. */
static int find_present_path(const struct volume_ref *volume, char inside[HOME_PATH_MAX])
{
    const char *root = volume->origin.root;
    struct stat st;
    memcpy(inside, volume->inside, HOME_PATH_MAX);
    if (!root[0])
        return EXIT_DONE;
    struct dir_paths paths = {.errand = volume_errand(volume)};
    if (!paths.errand)
        return EXIT_FAILED;
    const char *now =
        volume_stat(volume->origin.point, &st) == 0 ? dir_path(&paths, st.st_ino) : NULL;
    const bool found = now && snprintf(inside, HOME_PATH_MAX, "%s%s", now,
                                       volume->inside + strlen(root)) < (int)HOME_PATH_MAX;
    inode_paths_free(&paths.known);
    errand_close(paths.errand);
    return found
               ? EXIT_DONE
               : complain("the directory that is mounted at %s is not in '%s' any more. Restore it "
                          "in a mount of the whole volume",
                          volume->origin.point, volume->id.name);
}

static int from_cell(const struct arguments *arguments, struct restoring *r,
                     const struct volume_ref *volume)
{
    const struct cell_home *home = volume->cell;
    struct mount_start start = {
        .home = r->home, .volume = volume_key(&volume->id), .wait_s = VIEW_WAIT_S};
    char inside[HOME_PATH_MAX];
    memcpy(r->home, home->path, sizeof r->home);
    r->mount = volume->origin.point;
    int code = find_present_path(volume, inside);
    if (code == EXIT_DONE)
        code = snapshot_or_moment(home, r->at, &start);
    if (code == EXIT_DONE && !start.snapshot)
        snprintf(r->exact, sizeof r->exact, "@%llu.%09llu",
                 (unsigned long long)start.at_ns / 1000000000,
                 (unsigned long long)start.at_ns % 1000000000);
    if (code == EXIT_DONE)
        code = mount_then(r, &start);
    snprintf(r->from, sizeof r->from, "%.200s%s", r->then, inside);
    if (code == EXIT_DONE) {
        follow_directory(r, home, &start);
        if (!volume->origin.root[0])
            prefer_sharing(r, &start);
        code = bring_back(arguments, r);
    }
    unmount_then(r);
    return code;
}

/* Root's mount shows the user this one path as it was. All other paths here are absolute. */
static int from_relay(const struct arguments *arguments, struct restoring *r,
                      const struct volume_ref *volume)
{
    struct store_error why;
    bool itself;
    struct earlier_wish wish = {
        .at = r->exact, .path = volume->inside, .dir = nearest_directory(r->path, &itself)};
    wish.name = itself ? "" : last_name(r->path);
    r->mount = volume->origin.point;
    snprintf(r->from, sizeof r->from, "./" EARLIER_ENTRY);
    struct errand *errand = volume_errand(volume);
    int code = errand ? snapshot_or_time(errand, r->at, r->exact) : EXIT_FAILED;
    const int dir = code == EXIT_DONE ? earlier_ask(errand, &wish, &why) : -1;
    if (code == EXIT_DONE && dir < 0)
        code = complain("%s cannot be restored: %s", r->path, why.text);
    else if (code == EXIT_DONE)
        code = fchdir(dir) == 0 ? bring_back(arguments, r)
                                : complain("the earlier state cannot be read: %s", strerror(errno));
    if (dir >= 0) {
        close(dir);
        code = chdir("/") == 0 ? code : EXIT_FAILED;
    }
    errand_close(errand);
    return code;
}

/* From what the mount at `dir` itself shows: a volume of this machine has no other earlier state.
 * The directory is followed if it has moved; one that was made anew since is looked for by name. */
static int from_local(const struct arguments *arguments, struct restoring *r, const char *dir)
{
    const char *name = strrchr(r->path, '/');
    snprintf(r->from, sizeof r->from, "%s/.snapshots/%s", dir, r->at);
    r->mount = dir;
    r->rollback.sharing = shares_chunks(dir) ? SHARING_DONE : SHARING_NONE;
    if (strchr(r->at, '/') || !r->at[0] || strcmp(r->at, ".") == 0 || strcmp(r->at, "..") == 0 ||
        !exists(r->from))
        return snapshot_local_missing(dir, r->at);
    snprintf(r->from, sizeof r->from, "%.*s/.snapshots/%s%s", (int)(name - r->path), r->path, r->at,
             name);
    if (!exists(r->from))
        snprintf(r->from, sizeof r->from, "%s/.snapshots/%s%s", dir, r->at, r->path + strlen(dir));
    return bring_back(arguments, r);
}

/* Somebody else has mounted it: all may look into snapshots, and not into that user's home. `dir`
 * becomes where that is. */
static bool has_snapshots(const char *path, char dir[HOME_PATH_MAX])
{
    char list[HOME_PATH_MAX + sizeof "/" SNAPSHOTS_NAME];
    struct stat top, st;
    snprintf(dir, HOME_PATH_MAX, "%s", path);
    for (char *slash; (slash = strrchr(dir, '/')) && slash != dir;) {
        *slash = 0;
        snprintf(list, sizeof list, "%s/" SNAPSHOTS_NAME, dir);
        if (stat(dir, &top) == 0 && top.st_ino == FS_ROOT_INO && volume_stat(list, &st) == 0 &&
            st.st_ino >> SNAPSHOTS_SHIFT == SNAPSHOTS_SLOTS)
            return true;
    }
    return false;
}

static bool has_snapshot(const char *dir, const char *name)
{
    char path[PLACE_MAX];
    snprintf(path, sizeof path, "%s/" SNAPSHOTS_NAME "/%.255s", dir, name);
    return !strchr(name, '/') && exists(path);
}

static int refuse_mount_point(const struct restoring *r, const struct volume_ref *volume)
{
    if (volume->inside[0])
        return complain("%s is a mount point. Restore the files in it, or restore %s in a mount of "
                        "the whole volume",
                        r->path, volume->inside);
    if (volume->kind != REF_LOCAL_VOLUME)
        return complain(
            "%s is the whole volume; mount its earlier state with: pactfs mount --at %s %s DIR",
            r->path, shell_word(r->at), volume->id.name);
    return complain("%s is the whole volume; its snapshots are in %s/.snapshots", r->path,
                    shell_word(r->path));
}

/* The path then has two pasts: that of the hidden directory, and that of the mounted one. */
static bool is_bound_into_itself(const struct volume_ref *volume)
{
    return strcmp(volume->through.point, volume->origin.point) != 0 &&
           path_inside(volume->through.point, volume->origin.point);
}

static int ask_for_moment(const struct arguments *arguments)
{
    const unsigned flags = RESOLVE_FILE | RESOLVE_LOCAL | RESOLVE_OFFLINE | RESOLVE_RELAYED;
    struct volume_ref volume;
    struct store_error why;
    const bool found = volume_find(arguments, arguments->words[0], flags, &volume, &why) == OK;
    const char *name = !found ? "VOLUME" : shell_word(volume.through.point);
    complain("name a snapshot or a time: %s",
             NEXT_COMMAND(arguments, .options = {{"--at", "TIME"}}));
    complain("to list the snapshots: pactfs snapshot list %s", name);
    if (!found || volume.kind != REF_LOCAL_VOLUME)
        complain("to list deleted files, with their times: pactfs trash list %s", name);
    if (found)
        volume_ref_free(&volume);
    return EXIT_USAGE;
}

int command_restore(const struct arguments *arguments)
{
    struct restoring r = {.at = option_value(arguments, "--at"), .rollback.stop = &interrupted};
    struct volume_ref volume;
    struct store_error why;
    char dir[HOME_PATH_MAX];
    if (!r.at)
        return ask_for_moment(arguments);
    snprintf(r.exact, sizeof r.exact, "%s", r.at);
    int code = named_path(arguments->words[0], r.path);
    if (code != EXIT_DONE)
        return code;
    hear_signals();
    enum err err = volume_find(arguments, r.path, RESOLVE_FILE | RESOLVE_LOCAL | RESOLVE_RELAYED,
                               &volume, &why);
    const bool relayed = err == OK && volume.kind == REF_RELAYED_VOLUME;
    const bool foreign = err == ERR_ACCES || relayed || (volume.cell && !volume.mount.id[0]);
    if (err == OK)
        memcpy(r.path, volume.path, sizeof r.path);
    cut_at_missing_parent(&r, err == OK ? &volume : NULL);
    if (foreign && has_snapshots(r.path, dir) && (!relayed || has_snapshot(dir, r.at)))
        code = from_local(arguments, &r, dir);
    else if (err != OK)
        code = complain_error(&why, err);
    else if (is_bound_into_itself(&volume))
        code = complain(
            "another directory of the volume is mounted on %s. Unmount that first, or name %s",
            volume.through.point, r.path);
    else if (strcmp(r.path, volume.origin.point) == 0)
        code = refuse_mount_point(&r, &volume);
    else if (relayed)
        code = from_relay(arguments, &r, &volume);
    else if (volume.cell)
        code = from_cell(arguments, &r, &volume);
    else
        code = from_local(arguments, &r, volume.origin.point);
    volume_ref_free(&volume);
    return code;
}
