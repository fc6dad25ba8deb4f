/* SPDX-License-Identifier: MIT
 *
 * noted.c: see noted.h.
 */
#include "mount_helper/noted.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/os/process.h"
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
    return process_run(words, (struct streams){PROCESS_KEEP, PROCESS_NULL, PROCESS_NULL}) == 0;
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
