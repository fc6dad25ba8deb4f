/* SPDX-License-Identifier: MIT
 *
 * noted.c: see noted.h.
 */
#include "mount_helper/noted.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/whole_file.h"
#include "node/home.h"

#define NOTES "/run/mount/utab"

extern char **environ;

/* What pactfs umount took away has left its line. */
static bool is_noted(const char *dir)
{
    char line[HOME_PATH_MAX + 16];
    char *notes = whole_file_read(NOTES, NULL);
    snprintf(line, sizeof line, " TARGET=%s ", dir);
    bool found = notes && strstr(notes, line);
    free(notes);
    return found;
}

/* Silently. False: it failed. */
static bool run(const char *const *words)
{
    posix_spawn_file_actions_t silence;
    pid_t pid;
    int status = 0;
    if (posix_spawn_file_actions_init(&silence) != 0)
        return false;
    posix_spawn_file_actions_addopen(&silence, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_addopen(&silence, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    int error =
        posix_spawnp(&pid, words[0], &silence, NULL, (char *const *)(uintptr_t)words, environ);
    while (!error && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    posix_spawn_file_actions_destroy(&silence);
    return !error && status == 0;
}

/* Whoever notes a mount first notes all its options: with `fstab` those of its line there come
 * along, and it fails when there is no line. */
static bool note(const char *source, const char *dir, bool fstab)
{
    const char *words[16] = {"mount",
                             "--fake",
                             "--internal-only",
                             "--no-canonicalize",
                             "--types=fuse.pactfs",
                             "--options=uhelper=fuse.pactfs"};
    unsigned count = 6;
    if (fstab) {
        words[count++] = "--options-source=fstab";
        words[count++] = "--options-source-force";
        words[count++] = "--options-mode=prepend";
    }
    words[count++] = "--";
    words[count++] = source;
    words[count++] = dir;
    return run(words);
}

void noted_mount(const char *source, const char *dir)
{
    if (geteuid() == 0 && !is_noted(dir) && !note(source, dir, true))
        note(source, dir, false);
}
