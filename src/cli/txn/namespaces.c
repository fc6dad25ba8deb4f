/* SPDX-License-Identifier: MIT
 *
 * namespaces.c: see namespaces.h.
 */
#include "cli/txn/namespaces.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/text.h"
#include "io/whole_file.h"

#define GROUPS_MOST 340u /* lines of a gid_map */

static bool write_text(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool good = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    if (fd >= 0)
        close(fd);
    return good;
}

static bool has_group_map(void)
{
    char *map = whole_file_read("/proc/self/gid_map", NULL);
    const bool has = map && map[0];
    free(map);
    return has;
}

static bool map_user(uid_t uid, gid_t gid)
{
    char users[64], groups[64];
    (void)snprintf(users, sizeof users, "%u %u 1", uid, uid);
    (void)snprintf(groups, sizeof groups, "%u %u 1", gid, gid);
    return write_text("/proc/self/uid_map", users) &&
           (has_group_map() || (write_text("/proc/self/setgroups", "deny") &&
                                write_text("/proc/self/gid_map", groups)));
}

void txn_namespaces_map_groups(pid_t pid, int socket, gid_t primary)
{
    gid_t groups[GROUPS_MOST];
    socklen_t size = sizeof groups;
    char setgroups[48], gid_map[48];
    struct text map = {0};
    if (getsockopt(socket, SOL_SOCKET, SO_PEERGROUPS, groups, &size) != 0)
        return;
    text_add(&map, "%u %u 1\n", primary, primary);
    for (size_t i = 0; i < size / sizeof *groups; i++) /* they are sorted */
        if (groups[i] != primary && (!i || groups[i] != groups[i - 1]))
            text_add(&map, "%u %u 1\n", groups[i], groups[i]);
    (void)snprintf(setgroups, sizeof setgroups, "/proc/%d/setgroups", pid);
    (void)snprintf(gid_map, sizeof gid_map, "/proc/%d/gid_map", pid);
    if (write_text(setgroups, "deny")) /* a group may be what shuts the user out */
        (void)write_text(gid_map, text_string(&map));
    text_free(&map);
}

enum err txn_namespaces_refuse(struct store_error *error, int failure)
{
    return err_say(error, ERR_MOUNT,
                   "cannot create a mount namespace (%s). Run the command as root, or allow user "
                   "namespaces (sysctl user.max_user_namespaces).",
                   strerror(failure));
}

enum err txn_namespaces_create(struct store_error *error)
{
    const uid_t uid = geteuid();
    const gid_t gid = getegid();
    if (unshare(CLONE_NEWNS | (uid == 0 ? 0 : CLONE_NEWUSER)) != 0 ||
        (uid != 0 && !map_user(uid, gid)) ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        return txn_namespaces_refuse(error, errno);
    return OK;
}

enum err txn_namespaces_enter(int users, int mounts, struct store_error *error)
{
    const uid_t uid = geteuid();
    const gid_t gid = getegid();
    if (setns(users, CLONE_NEWUSER) != 0 || !map_user(uid, gid) || setns(mounts, CLONE_NEWNS) != 0)
        return txn_namespaces_refuse(error, errno);
    return OK;
}
