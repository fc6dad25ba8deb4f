/* SPDX-License-Identifier: MIT
 *
 * points.c: see points.h.
 */
#include "automount/points.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/wait.h"
#include "automount/space.h"
#include "core/base/assert.h"
#include "io/fuse/triggers.h"
#include "io/whole_file.h"

#define REST_MS (SPACE_START_MS + 10000u) /* for the mounts that are starting */

/* PID of pactfs@PID, or 0. */
static pid_t pid_of(const struct mount_entry *mount)
{
    const char *at = strchr(mount->source, '@');
    long pid = at && strcmp(mount->type, "fuse." SPACE_TYPE) == 0 ? strtol(at + 1, NULL, 10) : 0;
    return pid > 0 && pid <= INT32_MAX ? (pid_t)pid : 0;
}

size_t space_points_below(const char *dir, struct space_point **out)
{
    size_t count = 0;
    struct mount_table table;
    *out = NULL;
    mount_table_open(&table, 0);
    for (struct mount_entry one; mount_table_next(&table, &one);) {
        const char *user = mount_option(one.fs_options, "user_id");
        if ((dir && !path_inside(one.dir, dir)) || strlen(one.dir) >= HOME_PATH_MAX ||
            is_trigger(&one))
            continue;
        *out = allocated(realloc(*out, (count + 1) * sizeof **out));
        struct space_point *point = &(*out)[count++];
        memcpy(point->dir, one.dir, strlen(one.dir) + 1);
        point->pid = user ? pid_of(&one) : 0;
        point->user = user ? (uid_t)strtoul(user, NULL, 10) : 0;
    }
    mount_table_close(&table);
    return count;
}

/* The name of a process's program, which may have been replaced since. */
static void program_of(const char *process, char name[HOME_PATH_MAX])
{
    char link[64], path[HOME_PATH_MAX];
    snprintf(link, sizeof link, "/proc/%s/exe", process);
    ssize_t length = readlink(link, path, sizeof path - 1);
    path[length > 0 ? length : 0] = 0;
    char *deleted = strstr(path, " (deleted)"), *slash = strrchr(path, '/');
    if (deleted)
        *deleted = 0;
    snprintf(name, HOME_PATH_MAX, "%s", slash ? slash + 1 : "");
}

/* Its words, each ended by a NUL; the caller's, by free. NULL: the process has ended. */
static char *command_line(pid_t pid, size_t *length)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", pid);
    return whole_file_read(path, length);
}

bool space_serves(const struct space_point *point)
{
    char process[24], path[64], ours[HOME_PATH_MAX], its[HOME_PATH_MAX];
    struct stat owner;
    size_t length = 0;
    snprintf(process, sizeof process, "%d", point->pid);
    snprintf(path, sizeof path, "/proc/%s", process);
    if (stat(path, &owner) != 0 || owner.st_uid != point->user)
        return false;
    program_of("self", ours);
    program_of(process, its);
    char *words = command_line(point->pid, &length);
    size_t first = words ? strlen(words) + 1 : 0;
    bool names = words && first < length && strcmp(words + first, "names") == 0;
    free(words);
    return names && its[0] && (strcmp(ours, its) == 0 || strstr(its, "pactfs"));
}

/* --- handing over --- */

/* An errno. In a child, because a process that hangs would keep its caller for ever. The second
 * request is answered by the program that serves afterwards. */
static int send_request(const char *dir, const char *request)
{
    struct statfs unused;
    int status = 0;
    const pid_t child = fork();
    if (child == 0)
        _exit(setxattr(dir, SPACE_HANDOVER, request, strlen(request), 0) == 0 &&
                      statfs(dir, &unused) == 0
                  ? 0
                  : errno);
    if (child < 0)
        return errno;
    struct pollfd end = {.fd = (int)syscall(SYS_pidfd_open, child, 0), .events = POLLIN};
    const bool is_late = end.fd >= 0 && poll(&end, 1, ANSWER_MS) == 0;
    if (end.fd >= 0)
        close(end.fd);
    if (is_late)
        kill(child, SIGKILL);
    else
        waitpid(child, &status, 0);
    return is_late || !WIFEXITED(status) ? ETIMEDOUT : WEXITSTATUS(status);
}

static bool runs(const struct space_point *point, const char *program)
{
    char path[64];
    struct stat its, wanted;
    (void)snprintf(path, sizeof path, "/proc/%d/exe", point->pid);
    return stat(path, &its) == 0 && stat(program, &wanted) == 0 && its.st_dev == wanted.st_dev &&
           its.st_ino == wanted.st_ino;
}

/* The commands that give the tree a new process with the same options. Only a process that a
 * command has started has --ready-fd; the others belong to a unit. */
static void print_remount(const struct space_point *point, struct text *commands)
{
    size_t length = 0;
    char *line = command_line(point->pid, &length);
    const char *cell = NULL;
    bool by_command = false;
    text_add(commands, "pactfs umount %s && pactfs mount --all", shell_word(point->dir));
    for (size_t at = 0, i = 0; at < length; at += strlen(line + at) + 1, i++) {
        const char *word = line + at;
        if (strcmp(word, "--cell") == 0)
            cell = word + strlen(word) + 1;
        if (strcmp(word, "--ready-fd") == 0 && at + strlen(word) + 1 < length) {
            by_command = true;
            at += strlen(word) + 1;                     /* and its value */
        } else if (i >= 2 && strcmp(word, "--") != 0) { /* after "pactfs names" */
            text_add(commands, " %s", shell_word(word));
        }
    }
    if (!by_command) {
        text_clear(commands);
        text_add(commands, "systemctl restart pactfs-%s%s", cell ? "tree@" : "names",
                 cell ? shell_word(cell) : "");
    }
    free(line);
}

static int advise_remount(const struct space_point *point)
{
    struct text commands = {};
    print_remount(point, &commands);
    const int code = complain(
        "the tree %s is not upgraded: the release that mounted it cannot hand it over. It keeps "
        "working, but mounts further volumes with that release. When no program uses it, run%s: %s",
        point->dir, point->user == geteuid() ? "" : " as the user who mounted it",
        text_string(&commands));
    text_free(&commands);
    return code;
}

static int refuse(const struct space_point *point, int error)
{
    if (error == EROFS || error == ENOTSUP || error == EPROTO)
        return advise_remount(point);
    return complain("the tree %s keeps its process: %s", point->dir,
                    error == EACCES  ? "it cannot run this program. Install that outside the tree"
                    : error == EBUSY ? "volumes keep being mounted or unmounted. Try again later"
                                     : strerror(error));
}

int space_upgrade(const struct arguments *arguments, const struct space_point *point,
                  const char *program, const char *home)
{
    json_auto_t *json = json_pack("{s:s, s:i, s:s*, s:b}", "program", program, "layout",
                                  SPACE_LAYOUT, "home", home, "dry_run", dry_run(arguments));
    if (!json)
        return complain("the path of this program is not UTF-8; install it elsewhere");
    char *request = allocated(json_dumps(json, JSON_COMPACT));
    int error = EBUSY, tries = 0;
    for (struct wait wait = {.interval_ms = 50, .deadline_ms = REST_MS};
         error == EBUSY && wait_next(&wait);) {
        error = send_request(point->dir, request);
        if (!error && !dry_run(arguments) && !runs(point, program))
            error = ++tries < 3 ? EBUSY : ENOEXEC; /* it may have become busy before the exec */
    }
    free(request);
    if (error == ENOENT && home)
        return EXIT_DONE;
    if (error)
        return refuse(point, error);
    if (dry_run(arguments))
        return dry_run_report(arguments, NULL, "replace the process of %s with %s", point->dir,
                              program);
    printf("the tree %s is served by pactfs %s\n", point->dir, PACTFS_VERSION);
    return EXIT_DONE;
}
