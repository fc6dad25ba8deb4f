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
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

static bool write_text(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool good = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    if (fd >= 0)
        close(fd);
    return good;
}

static bool map_user(uid_t uid, gid_t gid)
{
    char users[64], groups[64];
    (void)snprintf(users, sizeof users, "%u %u 1", uid, uid);
    (void)snprintf(groups, sizeof groups, "%u %u 1", gid, gid);
    return write_text("/proc/self/setgroups", "deny") && write_text("/proc/self/uid_map", users) &&
           write_text("/proc/self/gid_map", groups);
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
