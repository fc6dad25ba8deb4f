/* SPDX-License-Identifier: MIT
 *
 * earlier.c: see earlier.h.
 */
#include "cli/relay/earlier.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/snapshot.h"
#include "cli/dir_path.h"
#include "cli/txn/namespaces.h"
#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/json.h"
#include "io/nofollow.h"
#include "node/client/relay.h"

#define VIEW_WAIT_S 60u
#define PLACE_MAX   64u

/* --- the request: JSON has only UTF-8, and a path has any bytes --- */

static json_t *path_json(const char *path)
{
    const size_t len = strlen(path);
    char *digits = zalloc(2 * len + 1);
    json_t *json = json_string(hex_print((const uint8_t *)path, len, digits));
    free(digits);
    return json;
}

static bool read_path(const json_t *request, const char *key, char out[HOME_PATH_MAX])
{
    const char *digits = json_get_string(request, key);
    const size_t len = digits ? strlen(digits) / 2 : HOME_PATH_MAX;
    memset(out, 0, HOME_PATH_MAX);
    return len < HOME_PATH_MAX && hex_read(digits, (uint8_t *)out, len);
}

int earlier_ask(struct errand *errand, const struct earlier_wish *wish, struct store_error *why)
{
    int dir = -1;
    json_t *answer = relay_call(errand_channel(errand),
                                json_pack("{s:o, s:o, s:I, s:o}", "at", path_json(wish->at), "path",
                                          path_json(wish->path), "dir", (json_int_t)wish->dir,
                                          "name", path_json(wish->name)),
                                &dir);
    if (dir < 0)
        err_say(why, ERR_FAILED, "%s", answer_text(answer, "error"));
    json_decref(answer);
    return dir;
}

/* --- the earlier state --- */

static const char *in_place(const struct earlier *earlier, const char *name, char out[PLACE_MAX])
{
    (void)snprintf(out, PLACE_MAX, "%s/%s", earlier->place, name);
    return out;
}

static enum err failed(const char *what, struct store_error *why)
{
    return err_say(why, ERR_IO, "root's mount cannot %s: %s.", what, strerror(errno));
}

static enum err mount_state(struct earlier *earlier, struct mount_start *start,
                            struct store_error *why)
{
    char place[] = "/tmp/pactfs-restore-XXXXXX";
    if (txn_namespaces_create(why) != OK)
        return ERR_IO;
    if (!mkdtemp(place))
        return failed("make a directory in /tmp", why);
    memcpy(earlier->place, place, sizeof place);
    char then[PLACE_MAX];
    if (mount("none", place, "tmpfs", 0, "mode=700") != 0 ||
        mkdir(in_place(earlier, "then", then), 0700) != 0)
        return failed("make a mount point", why);
    struct mount_start there = *start;
    there.dir = then;
    json_t *answer = mounts_start(&there, NULL);
    const enum err err = answer_ok(answer)
                             ? OK
                             : err_say(why, ERR_IO, "%s",
                                       answer ? answer_text(answer, "error")
                                              : "the earlier state cannot be mounted.");
    json_decref(answer);
    return err;
}

/* RE1. -1, with errno. */
static int open_as_user(const struct earlier *earlier, const char *path)
{
    const struct fs_cred *cred = &earlier->user->cred;
    char then[PLACE_MAX];
    struct stat st;
    errno = EINVAL;
    if (path[0] != '/' || strstr(path, "/../") || strcmp(strrchr(path, '/'), "/..") == 0 ||
        setgroups(cred->group_count, cred->groups) != 0)
        return -1;
    const int top = open(in_place(earlier, "then", then), O_PATH | O_CLOEXEC);
    if (top < 0)
        return -1;
    (void)setfsgid(cred->gid);
    (void)setfsuid(cred->uid);
    errno = EACCES;
    const bool became =
        (uid_t)setfsuid((uid_t)-1) == cred->uid && (gid_t)setfsgid((gid_t)-1) == cred->gid;
    const int fd = became ? open_without_links(top, path + strspn(path, "/")) : -1;
    const int number = fd < 0 ? errno : EPERM;
    const bool owned = fd >= 0 && fstat(fd, &st) == 0 && st.st_uid == cred->uid;
    (void)setfsuid(0);
    (void)setfsgid(0);
    close(top);
    if (fd >= 0 && !owned)
        close(fd);
    errno = number;
    return owned ? fd : -1;
}

static int open_moved(const struct earlier *earlier, const struct mount_start *start,
                      const struct earlier_wish *wish)
{
    struct dir_paths paths = {.errand = earlier->user->errand};
    const uint64_t time = start->state ? start->state : stamp_time(start->at_ns);
    const char *dir =
        dir_paths_begin(&paths, time, start->state != 0) == OK ? dir_path(&paths, wish->dir) : NULL;
    char *path = dir ? path_below(dir, wish->name) : NULL;
    const int fd = path ? open_as_user(earlier, path) : -1;
    free(path);
    inode_paths_free(&paths.known);
    errno = ENOENT;
    return fd;
}

static enum err refuse_path(struct store_error *why)
{
    if (errno == ENOENT || errno == ENOTDIR)
        return err_say(why, ERR_NOENT, "it did not exist then; choose another --at.");
    if (errno == EPERM)
        return err_say(why, ERR_PERM,
                       "it belonged to another user then. Its owner or root can restore it.");
    return err_say(why, ERR_ACCES, "its earlier state cannot be read: %s.", strerror(errno));
}

/* RE2. -1, with errno. */
static int detach(const struct earlier *earlier, int source)
{
    char shown[PLACE_MAX], entry[PLACE_MAX], from[PLACE_MAX];
    struct statx st;
    in_place(earlier, "shown/" EARLIER_ENTRY, entry);
    (void)snprintf(from, sizeof from, "/proc/self/fd/%d", source);
    if (statx(source, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &st) != 0 ||
        mkdir(in_place(earlier, "shown", shown), 0700) != 0 || chmod(shown, 0755) != 0 ||
        (S_ISDIR(st.stx_mode) ? mkdir(entry, 0700) : mknod(entry, S_IFREG | 0600, 0)) != 0 ||
        mount(from, entry, NULL, MS_BIND, NULL) != 0)
        return -1;
    return open_tree(AT_FDCWD, shown, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
}

static enum err show(struct earlier *earlier, const struct earlier_wish *wish, int *dir,
                     struct store_error *why)
{
    struct mount_start start = {.home = earlier->home->path,
                                .volume = earlier->volume,
                                .flags = "nosuid,nodev,noexec", /* RE3 */
                                .wait_s = VIEW_WAIT_S};
    if (snapshot_or_moment(earlier->home, wish->at, &start) != EXIT_DONE)
        return err_say(why, ERR_INVAL,
                       "the volume does not answer, or a wrong clock hides its state "
                       "at that time. Name a snapshot, or see: pactfs version list FILE");
    const enum err err = mount_state(earlier, &start, why);
    if (err != OK)
        return err;
    int source = open_as_user(earlier, wish->path);
    if (source < 0 && errno == ENOENT && wish->dir)
        source = open_moved(earlier, &start, wish);
    if (source < 0)
        return refuse_path(why);
    *dir = detach(earlier, source);
    const enum err shown = *dir >= 0 ? OK : failed("show the earlier state", why);
    close(source);
    return shown;
}

json_t *earlier_show(struct earlier *earlier, const json_t *request, int *dir)
{
    char at[HOME_PATH_MAX], path[HOME_PATH_MAX], name[HOME_PATH_MAX];
    const struct earlier_wish wish = {at, path, (uint64_t)json_get_integer(request, "dir"), name};
    struct store_error why;
    *dir = -1;
    if (earlier->place[0] || !read_path(request, "at", at) || !read_path(request, "path", path) ||
        !read_path(request, "name", name) || strlen(at) > FS_NAME_MAX)
        return json_refusal(ERR_USAGE, "root's mount did not understand the request.");
    const enum err err = show(earlier, &wish, dir, &why);
    return err == OK ? json_pack("{s:b}", "ok", 1) : json_refusal(err, why.text);
}

void earlier_end(struct earlier *earlier)
{
    char then[PLACE_MAX], entry[PLACE_MAX];
    struct mount_entry mounted;
    if (!earlier->place[0])
        return;
    (void)umount2(in_place(earlier, "shown/" EARLIER_ENTRY, entry), MNT_DETACH | UMOUNT_NOFOLLOW);
    if (mounts_find(earlier->home->path, in_place(earlier, "then", then), &mounted))
        json_decref(mounts_stop(earlier->home->path, &mounted, true));
    (void)umount2(earlier->place, MNT_DETACH);
    (void)rmdir(earlier->place);
}
