/* SPDX-License-Identifier: MIT
 *
 * home.c: see home.h for the layout and the law.
 */
#include "node/home.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "io/nofollow.h"
#include "io/whole_file.h"

#define COMMAND_MAX 200
#define END_MS      5000 /* a process that was killed is gone in this time */

static enum err refuse_errno(struct store_error *error, const char *what, const char *path)
{
    int number = errno;
    return err_say(error, err_from_errno(number), "%s %.300s: %s.", what, path, strerror(number));
}

/* What a node keeps in its home; only `contract` may be there before it has made its lock. */
static bool ours(const char *name)
{
    static const char *const names[] = {"volume.new", "contract",  "lock", "control",
                                        "state.json", "state.new", "log",  "log.1"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

static bool of_a_cell(const char *name)
{
    return strcmp(name, "cell.json") == 0 || strcmp(name, "making") == 0;
}

/* Looks through a directory: a volume, only what an interrupted start leaves, or something else. */
static enum err look_inside(DIR *dir, const char *path, enum home_kind *kind,
                            struct store_error *error)
{
    char foreign[256] = "", early[256] = "";
    bool locked = false;
    *kind = HOME_EMPTY;
    for (struct dirent *entry; (entry = readdir(dir));) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        if (strcmp(entry->d_name, "volume") == 0)
            *kind = HOME_VOLUME;
        else if (of_a_cell(entry->d_name))
            *kind = HOME_CELL;
        else if (strcmp(entry->d_name, "lock") == 0)
            locked = true;
        else if (!ours(entry->d_name))
            snprintf(foreign, sizeof foreign, "%s", entry->d_name);
        else if (strcmp(entry->d_name, "contract") != 0)
            snprintf(early, sizeof early, "%s", entry->d_name);
    }
    if (!locked && !foreign[0])
        memcpy(foreign, early, sizeof foreign);
    if (*kind != HOME_EMPTY || !foreign[0])
        return OK;
    return err_say(error, ERR_NOT_A_STORE,
                   "%.200s is not a PactFS home: it holds '%.100s' and no volume. Name an empty or "
                   "a new directory.",
                   path, foreign);
}

enum err home_inspect(const char *path, enum home_kind *kind, struct store_error *error)
{
    DIR *dir = opendir(path);
    if (!dir && errno == ENOENT) {
        *kind = HOME_MISSING;
        return OK;
    }
    if (!dir && errno == ENOTDIR)
        return err_say(
            error, ERR_NOT_A_STORE,
            "%.300s is not a directory, so it cannot be a PactFS home; name another place.", path);
    if (!dir && errno == EACCES)
        return err_say(error, ERR_ACCES,
                       "cannot access %.300s: it belongs to another user. Run the command as that "
                       "user (sudo -u), or name a home of your own.",
                       path);
    if (!dir)
        return refuse_errno(error, "cannot access", path);
    enum err err = look_inside(dir, path, kind, error);
    closedir(dir);
    return err;
}

/* "pactfs up '/a home'", to be pasted; a path that a sentence has no room for stays HOME. */
static const char *command_on(const char *command, const char *path, char out[COMMAND_MAX])
{
    struct text text = {0};
    text_add(&text, "pactfs %s ", command);
    size_t len = text.len;
    text_add_shell(&text, path);
    if (text.len < COMMAND_MAX)
        snprintf(out, COMMAND_MAX, "%s", text_string(&text));
    else
        snprintf(out, COMMAND_MAX, "%.*sHOME", (int)len, text_string(&text));
    text_free(&text);
    return out;
}

/* Is what is there of the kind that the caller can use? */
static enum err fits(const struct home_open_options *options, const char *path, enum home_kind kind,
                     struct store_error *error)
{
    char command[COMMAND_MAX];
    if (kind == HOME_MISSING && !options->create && !options->cell)
        return err_say(error, ERR_NOENT, "there is no PactFS home at %.200s. Start one with: %s",
                       path, command_on("up", path, command));
    if (kind == HOME_MISSING && !options->create)
        return err_say(error, ERR_NOENT,
                       "there is no PactFS home at %.300s. Create a cell with: pactfs init", path);
    if (kind == HOME_CELL && !options->cell)
        return err_say(error, ERR_NOT_A_STORE,
                       "%.200s is the home of a machine in a cell. Start it with: %s", path,
                       command_on("serve", path, command));
    if (kind == HOME_VOLUME && options->cell)
        return err_say(error, ERR_NOT_A_STORE,
                       "%.300s is the home of a local volume. Name another directory. If you do "
                       "not need that volume, you can instead stop it and move its home away.",
                       path);
    if (kind == HOME_EMPTY && !options->create)
        return err_say(error, ERR_NOT_A_STORE, "%.300s holds no volume.", path);
    return OK;
}

static enum err make_directory(struct home *home, struct store_error *error)
{
    if (mkdir(home->path, 0700) == 0) {
        home->made = true;
        return OK;
    }
    if (errno == ENOENT)
        return err_say(error, ERR_NOENT,
                       "cannot create %.300s: its parent does not exist. Create that first, or "
                       "name another place.",
                       home->path);
    return refuse_errno(error, "cannot create", home->path);
}

static enum err take_lock(struct home *home, bool read_only, struct store_error *error)
{
    home->lock_fd = openat(home->fd, "lock", O_RDONLY | O_CLOEXEC);
    if (home->lock_fd < 0 && errno == ENOENT && read_only)
        return OK; /* nobody ever ran here */
    if (home->lock_fd < 0 && errno == ENOENT)
        home->lock_fd = openat(home->fd, "lock", O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (home->lock_fd < 0)
        return refuse_errno(error, "cannot open the lock file in", home->path);
    if (flock(home->lock_fd, LOCK_EX | LOCK_NB) == 0)
        return OK;
    if (errno != EWOULDBLOCK)
        return refuse_errno(error, "cannot lock", home->path);
    struct home_state state;
    char command[COMMAND_MAX];
    home_load_state(home->path, &state);
    if (state.pid > 0)
        return err_say(error, ERR_LOCKED,
                       "%.200s is in use by another process (%ld). Stop it with: %s", home->path,
                       state.pid, command_on("down", home->path, command));
    return err_say(error, ERR_LOCKED,
                   "%.300s is in use by another process. Wait for it to end, or stop it.",
                   home->path);
}

/* In a user namespace the machine's root has another number, which /proc shows. */
static bool is_foreign(uid_t owner, enum home_trust trust)
{
    struct stat proc;
    return (trust == HOME_TRUSTS_CALLER ? link_is_foreign(owner) : owner != 0) &&
           !(stat("/proc", &proc) == 0 && proc.st_uid == owner);
}

/* With an ACL, the group's bits stand for all whom it names. */
static bool others_can_write(const char *path, const struct stat *st, enum home_trust trust)
{
    const char *group = trust == HOME_TRUSTS_CALLER ? getenv("SUDO_GID") : NULL;
    const bool is_own = st->st_gid == 0 || (group && strtoul(group, NULL, 10) == st->st_gid);
    return (st->st_mode & S_IWOTH) ||
           ((st->st_mode & S_IWGRP) &&
            (!is_own || lgetxattr(path, "system.posix_acl_access", NULL, 0) > 0));
}

static enum err refuse_owner(const char *path, uid_t owner, struct store_error *error)
{
    return err_say(error, ERR_PERM,
                   "%.200s belongs to user %u, who could redirect root's writes in the home. Run "
                   "pactfs as that user (sudo -u), or use a home in a directory such as /srv. Move "
                   "an existing home there, and then give it to root (chown -R).",
                   path, owner);
}

static enum err check_entries(const char *home, enum home_trust trust, struct store_error *error)
{
    char path[HOME_PATH_MAX + NAME_MAX + 1];
    enum err err = OK;
    DIR *dir = opendir(home);
    for (const struct dirent *entry; dir && err == OK && (entry = readdir(dir));) {
        struct statx st;
        snprintf(path, sizeof path, "%s/%s", home, entry->d_name);
        if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, STATX_TYPE | STATX_UID,
                  &st) == 0 &&
            (S_ISDIR(st.stx_mode) || S_ISLNK(st.stx_mode)) && is_foreign(st.stx_uid, trust))
            err = refuse_owner(path, st.stx_uid, error);
    }
    if (dir)
        closedir(dir);
    return err;
}

/* From the top, so that each directory is out of others' reach before the next is examined. */
enum err home_secure(const char *path, enum home_trust trust, struct store_error *error)
{
    char dir[HOME_PATH_MAX];
    struct stat st;
    if (geteuid() != 0)
        return OK;
    for (size_t len = 1;; len += 1 + strcspn(path + len + 1, "/")) {
        snprintf(dir, sizeof dir, "%.*s", (int)len, path);
        if (lstat(dir, &st) != 0)
            return OK;
        if (is_foreign(st.st_uid, trust))
            return refuse_owner(dir, st.st_uid, error);
        const bool is_home = !path[len];
        if (S_ISDIR(st.st_mode) && others_can_write(dir, &st, trust) &&
            (is_home ? st.st_uid != 0 || chmod(dir, st.st_mode & 07755) != 0
                     : !(st.st_mode & S_ISVTX)))
            return err_say(error, ERR_PERM,
                           "other users can write to %.200s, and so could redirect root's writes "
                           "in the home. Take that right away (chmod go-w), or put the home "
                           "into a directory such as /srv.",
                           dir);
        if (is_home)
            return check_entries(path, trust, error);
    }
}

void home_close(struct home *home)
{
    if (home->lock_fd >= 0)
        close(home->lock_fd);
    if (home->fd >= 0)
        close(home->fd);
    home->fd = home->lock_fd = -1;
}

enum err home_open(const struct home_open_options *options, struct home *home,
                   struct store_error *error)
{
    enum home_kind kind;
    memset(home, 0, sizeof *home);
    home->fd = home->lock_fd = -1;
    if (strlen(options->path) >= HOME_PATH_MAX)
        return err_say(error, ERR_NAMETOOLONG, "the path of the home is too long");
    snprintf(home->path, sizeof home->path, "%s", options->path);
    snprintf(home->volume, sizeof home->volume, "%s/volume", home->path);
    enum err err = home_inspect(home->path, &kind, error);
    if (err != OK)
        return err;
    err = fits(options, home->path, kind, error);
    if (err == OK && kind == HOME_MISSING)
        err = make_directory(home, error);
    if (err != OK)
        return err;
    home->fd = open(home->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    err = home->fd < 0 ? refuse_errno(error, "cannot open", home->path)
                       : home_secure(home->path, HOME_TRUSTS_CALLER, error);
    if (err == OK)
        err = take_lock(home, options->read_only, error);
    if (err != OK) {
        home_close(home);
        if (home->made)
            rmdir(home->path);
    }
    return err;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *walk)
{
    (void)st;
    (void)type;
    (void)walk;
    return remove(path);
}

void home_remove_tree(const char *path)
{
    nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

enum err home_make_volume(struct env *env, struct home *home, bool *made, struct store_error *error)
{
    char fresh[sizeof home->volume + 8];
    INVARIANT(home->lock_fd >= 0); /* H1 */
    *made = false;
    if (faccessat(home->fd, "volume", F_OK, 0) == 0)
        return OK;
    snprintf(fresh, sizeof fresh, "%s.new", home->volume);
    home_remove_tree(fresh);
    if (mkdir(fresh, 0700) != 0)
        return refuse_errno(error, "cannot create", fresh);
    struct store_options options = {.path = fresh, .node = 1, .limits = store_limits_default()};
    enum err err = store_format(env, &options, error);
    if (err == OK && rename(fresh, home->volume) != 0)
        err = refuse_errno(error, "cannot rename", fresh);
    if (err == OK && fsync(home->fd) != 0)
        err = refuse_errno(error, "cannot sync", home->path);
    if (err != OK)
        home_remove_tree(fresh);
    *made = err == OK;
    return err;
}

void home_unmake(struct home *home)
{
    static const char *const left[] = {"state.json", "state.new", "log", "log.1", "lock"};
    INVARIANT(home->lock_fd >= 0); /* H1 */
    home_remove_tree(home->volume);
    for (size_t i = 0; i < sizeof left / sizeof *left; i++)
        unlinkat(home->fd, left[i], 0);
    if (home->made)
        rmdir(home->path);
}

/* A small file; the caller's, NULL with errno. */
static char *read_in(const char *directory, const char *name, size_t *len)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return whole_file_read(path, len);
}

enum err home_contract(const char *path, struct contract *contract, struct store_error *error)
{
    struct contract_fault fault;
    size_t len;
    char *text = read_in(path, "contract", &len);
    *contract = contract_default();
    if (!text && (errno == ENOENT || errno == ENOTDIR))
        return OK;
    if (!text)
        return refuse_errno(error, "cannot read the contract in", path);
    enum err err = contract_parse((struct bytes){(uint8_t *)text, len}, contract, &fault);
    free(text);
    if (err == OK && contract_traits(contract)->replicated)
        return err_say(error, ERR_CONTRACT,
                       "%.120s/contract: preset = %s keeps replicas on several machines, and this "
                       "home is of one; make such a volume in a cell with pactfs volume create",
                       path, contract_preset_name(contract->preset));
    if (err == OK)
        return OK;
    return err_say(error, err, "%.120s/contract, line %u: %.330s", path, fault.line, fault.text);
}

enum err home_save_state(const struct home *home, const struct home_state *state)
{
    INVARIANT(home->lock_fd >= 0); /* H1 */
    json_t *json = json_pack("{s:i, s:I, s:s?, s:s?, s:s*}", "version", 1, "pid",
                             (json_int_t)state->pid, "mount", state->mount[0] ? state->mount : NULL,
                             "last_mount", state->last[0] ? state->last : NULL, "last_flags",
                             state->last_flags[0] ? state->last_flags : NULL);
    if (!json)
        return ERR_INVAL; /* a mount's name that is not UTF-8 */
    enum err err = OK;
    int fd =
        openat(home->fd, "state.new", O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 || json_dumpfd(json, fd, JSON_INDENT(2)) != 0 ||
        renameat(home->fd, "state.new", home->fd, "state.json") != 0)
        err = err_from_errno(errno);
    if (fd >= 0)
        close(fd);
    json_decref(json);
    return err;
}

void home_load_state(const char *path, struct home_state *state)
{
    memset(state, 0, sizeof *state);
    char *text = read_in(path, "state.json", NULL);
    json_t *json = text ? json_loads(text, 0, NULL) : NULL;
    const char *mount = json_get_string(json, "mount");
    const char *last = json_get_string(json, "last_mount");
    const char *flags = json_get_string(json, "last_flags");
    snprintf(state->last_flags, sizeof state->last_flags, "%s", flags ? flags : "");
    state->pid = (long)json_get_integer(json, "pid");
    if (mount)
        snprintf(state->mount, sizeof state->mount, "%s", mount);
    if (last || mount)
        snprintf(state->last, sizeof state->last, "%s", last ? last : mount);
    json_decref(json);
    free(text);
}

void home_wait_for_end(const struct home_state *state)
{
    char process[64];
    if (state->pid <= 0)
        return;
    snprintf(process, sizeof process, "/proc/%ld", state->pid);
    int fd = (int)syscall(SYS_pidfd_open, (pid_t)state->pid, 0);
    char *name = fd >= 0 ? read_in(process, "comm", NULL) : NULL;
    /* The number may belong to somebody else by now. */
    if (name && strncmp(name, "pactfs", 6) == 0) {
        struct pollfd ended = {.fd = fd, .events = POLLIN};
        poll(&ended, 1, END_MS);
    }
    free(name);
    if (fd >= 0)
        close(fd);
}

static uint64_t kernel_ms(const char *name)
{
    char *text = read_in("/proc/sys/vm", name, NULL);
    uint64_t ms = text ? strtoull(text, NULL, 10) * 10 : 0;
    free(text);
    return ms;
}

struct explain_state home_explain_state(void)
{
    struct store_limits limits = store_limits_default();
    /* The limit is when the sync begins; the promise leaves the disk the rest of the second. */
    uint64_t seconds = limits.unsynced_ns / 1000000000 + 1;
    return (struct explain_state){.unsynced_ms = seconds * 1000,
                                  .dirty_expire_ms = kernel_ms("dirty_expire_centisecs"),
                                  .dirty_writeback_ms = kernel_ms("dirty_writeback_centisecs"),
                                  .writeback = true};
}
