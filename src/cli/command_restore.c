/* SPDX-License-Identifier: MIT
 *
 * command_restore.c: pactfs restore: brings a file or a tree of a mount back as it was.
 *
 * The volume is mounted as it was then, for as long as it takes, and cp(1) copies from there, with
 * owners, modes, times, attributes and links. The copy gets its name when it is whole, so whatever
 * interrupts that, nothing that was there is lost.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/snapshot.h"
#include "cli/cli.h"
#include "cli/dir_path.h"
#include "core/client/snapshots.h"
#include "core/fs/quota.h"

#define PLACE_MAX (HOME_PATH_MAX + 300)

struct restoring {
    const char *at;           /* as it was given */
    char path[HOME_PATH_MAX]; /* what is to come back */
    char from[PLACE_MAX];     /* where it is as it was */
    char draft[PLACE_MAX];    /* the copy, beside `path`, while it is made */
    char beside[PLACE_MAX];   /* what it is called when `path` is taken */
    char then[HOME_PATH_MAX]; /* where the volume is mounted as it was; "": nowhere */
    char home[HOME_PATH_MAX];
};

/* --- running others --- */

static volatile pid_t running;

static void hand_on(int number)
{
    if (running > 0)
        kill(running, number);
}

static bool run(const char *const *words)
{
    pid_t pid;
    int status = -1;
    if (posix_spawnp(&pid, words[0], NULL, NULL, (char *const *)(uintptr_t)words, environ) != 0)
        return false;
    running = pid;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    running = 0;
    return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

/* Who interrupts it interrupts the copying; what was begun is put away then. */
static void hear_signals(void)
{
    const struct sigaction action = {.sa_handler = hand_on};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
}

static void remove_tree(const char *path)
{
    run((const char *[]){"rm", "-rf", "--", path, NULL});
}

/* --- as it was --- */

static int mount_then(struct restoring *r, struct mount_start *start)
{
    char dir[] = "/tmp/pactfs-restore-XXXXXX";
    if (!mkdtemp(dir))
        return complain("cannot make a directory in /tmp: %s", strerror(errno));
    int code = mount_volume(start, dir, true);
    if (code == EXIT_DONE)
        snprintf(r->then, sizeof r->then, "%s", dir);
    else
        rmdir(dir);
    return code;
}

static void unmount_then(const struct restoring *r)
{
    struct mount_entry entry;
    if (!r->then[0])
        return;
    if (mounts_find(r->home, r->then, &entry))
        json_decref(mounts_stop(r->home, &entry, true));
    rmdir(r->then);
}

/* --- the copy --- */

static bool exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0;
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

static int copy(struct restoring *r)
{
    if (run((const char *[]){"cp", "-a", "-T", "--", r->from, r->draft, NULL}))
        return EXIT_DONE;
    remove_tree(r->draft);
    return complain("%s could not be copied whole, so nothing was brought back", r->path);
}

/* A directory that takes the place of another takes over its limit. */
static int keep_limit(const struct restoring *r)
{
    char value[QUOTA_TEXT_MAX], wish[64];
    struct quota_report limit;
    struct stat is, will;
    ssize_t len = getxattr(r->path, QUOTA_ATTRIBUTE, value, sizeof value);
    bool own = len > 0 && quota_read((struct bytes){(const uint8_t *)value, (size_t)len}, &limit) &&
               lstat(r->path, &is) == 0 && is.st_ino == limit.account.id;
    if (!own || lstat(r->draft, &will) != 0 || !S_ISDIR(will.st_mode))
        return EXIT_DONE;
    snprintf(wish, sizeof wish, "bytes=%llu files=%llu", (unsigned long long)limit.limit_bytes,
             (unsigned long long)limit.limit_files);
    return setxattr(r->draft, QUOTA_ATTRIBUTE, wish, strlen(wish), 0) == 0
               ? EXIT_DONE
               : complain("%s has a limit, which what takes its place cannot get: %s", r->path,
                          strerror(errno));
}

/* In the place of what is there, which goes when that is done. */
static int put_over(struct restoring *r)
{
    if (keep_limit(r) != EXIT_DONE) {
        remove_tree(r->draft);
        return EXIT_FAILED;
    }
    if (renameat2(AT_FDCWD, r->draft, AT_FDCWD, r->path, RENAME_EXCHANGE) != 0) {
        int code = complain("%s cannot be replaced: %s", r->path, strerror(errno));
        remove_tree(r->draft);
        return code;
    }
    remove_tree(r->draft);
    printf("%s is as it was\n", r->path);
    return EXIT_DONE;
}

static int put(struct restoring *r, bool over)
{
    if (renameat2(AT_FDCWD, r->draft, AT_FDCWD, r->path, RENAME_NOREPLACE) == 0) {
        printf("%s is back\n", r->path);
        return EXIT_DONE;
    }
    if (over)
        return put_over(r);
    if (renameat2(AT_FDCWD, r->draft, AT_FDCWD, r->beside, RENAME_NOREPLACE) == 0) {
        printf("%s is there, and stays; as it was, it is beside it: %s\n", r->path,
               shell_word(r->beside));
        return EXIT_DONE;
    }
    int code =
        complain("%s and %s are both there; remove one of them, or say --over", r->path, r->beside);
    remove_tree(r->draft);
    return code;
}

static int bring_back(struct restoring *r, bool over)
{
    char above[HOME_PATH_MAX];
    snprintf(above, sizeof above, "%s", r->path);
    *strrchr(above, '/') = 0;
    name_beside(r);
    if (!exists(r->from))
        return complain("%s was not there then", r->path);
    if (!exists(above))
        return complain("%s is gone as well; bring that back: pactfs restore %s --at %s", above,
                        shell_word(above), shell_word(r->at));
    if (!over && exists(r->path) && exists(r->beside))
        return complain("%s and %s are both there; remove one of them, or say --over", r->path,
                        r->beside);
    int code = copy(r);
    return code == EXIT_DONE ? put(r, over) : code;
}

/* --- where --- */

/* A directory that is there now, or the one above, may have been elsewhere then. */
static void follow_directory(struct restoring *r, const struct cell_home *home,
                             const struct mount_start *start)
{
    char above[HOME_PATH_MAX];
    const char *name = strrchr(r->path, '/');
    struct stat st;
    snprintf(above, sizeof above, "%.*s", (int)(name - r->path), r->path);
    bool itself = lstat(r->path, &st) == 0 && S_ISDIR(st.st_mode);
    if (exists(r->from) || (!itself && stat(above, &st) != 0))
        return;
    struct dir_paths paths = {.errand = snapshot_errand(home, start->volume)};
    uint64_t time = start->state ? start->state : stamp_time(start->at_ns);
    if (paths.errand && dir_paths_begin(&paths, time, start->state != 0) == OK) {
        const char *then = dir_path(&paths, st.st_ino);
        if (then)
            snprintf(r->from, sizeof r->from, "%s%s%s", r->then, then, itself ? "" : name);
    }
    inode_paths_free(&paths.known);
    errand_close(paths.errand);
}

static int from_cell(const struct arguments *arguments, struct restoring *r,
                     const struct mount_entry *entry)
{
    struct mount_start start = {.home = r->home, .volume = entry->volume};
    struct cell_home *home = cell_home_at(r->home);
    int code = home ? snapshot_or_moment(home, r->at, &start)
                    : complain("%s is no home of a cell", r->home);
    if (code == EXIT_DONE)
        code = mount_then(r, &start);
    snprintf(r->from, sizeof r->from, "%s%s", r->then, r->path + strlen(entry->dir));
    if (code == EXIT_DONE) {
        follow_directory(r, home, &start);
        code = bring_back(r, option_given(arguments, "--over"));
    }
    free(home);
    unmount_then(r);
    return code;
}

/* From what the mount at `dir` itself shows: a volume of this machine has no other earlier state.
 * The directory is followed if it has moved; one that was made anew since is looked for by name. */
static int from_local(const struct arguments *arguments, struct restoring *r, const char *dir)
{
    const char *name = strrchr(r->path, '/');
    snprintf(r->from, sizeof r->from, "%s/.snapshots/%s", dir, r->at);
    if (strchr(r->at, '/') || !exists(r->from))
        return complain("the volume at %s has no snapshot '%s'; ls %s/.snapshots lists them", dir,
                        r->at, dir);
    snprintf(r->from, sizeof r->from, "%.*s/.snapshots/%s%s", (int)(name - r->path), r->path, r->at,
             name);
    if (!exists(r->from))
        snprintf(r->from, sizeof r->from, "%s/.snapshots/%s%s", dir, r->at, r->path + strlen(dir));
    return bring_back(r, option_given(arguments, "--over"));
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
        if (stat(dir, &top) == 0 && top.st_ino == FS_ROOT_INO && stat(list, &st) == 0 &&
            st.st_ino >> SNAPSHOTS_SHIFT == SNAPSHOTS_SLOTS)
            return true;
    }
    return false;
}

int command_restore(const struct arguments *arguments)
{
    struct restoring r = {.at = option_value(arguments, "--at")};
    struct mount_entry entry;
    char dir[HOME_PATH_MAX];
    if (!r.at) {
        complain("say as of when: pactfs restore PATH --at TIME|SNAPSHOT");
        return EXIT_USAGE;
    }
    int code = named_path(arguments->words[0], r.path);
    if (code != EXIT_DONE)
        return code;
    hear_signals();
    snprintf(dir, sizeof dir, "%s", r.path);
    if (mounts_above(arguments, dir, r.home, &entry)) {
        if (strcmp(entry.dir, r.path) == 0)
            return complain(
                "%s is the whole volume; see it as it was with: pactfs mount --at %s %s "
                "DIR",
                r.path, shell_word(r.at), entry.volume);
        return from_cell(arguments, &r, &entry);
    }
    if (mounts_local_above(r.path, dir))
        return strcmp(dir, r.path) != 0
                   ? from_local(arguments, &r, dir)
                   : complain("%s is the whole volume; see it as it was below %s/.snapshots", dir,
                              shell_word(dir));
    if (has_snapshots(r.path, dir))
        return from_local(arguments, &r, dir);
    return complain("%s is in no mounted volume of PactFS; pactfs status lists the mounts", r.path);
}
