/* SPDX-License-Identifier: MIT
 *
 * umount.c: what umount(8) runs. It unmounts by way of the mount's process: the kernel alone would
 * let go of the mount while that still writes back, and at shutdown the network would go first.
 */
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* not of disks */
#include <unistd.h>

#include "admin/mounts.h"
#include "io/fuse/mounted.h"
#include "mount_helper/helper.h"

struct unwanted {
    const char *dir;
    bool force, lazy, verbose;
};

static int misused(void)
{
    fputs("usage: umount.fuse.pactfs DIR [-flnrv]\n"
          "umount(8) calls this for mounts of PactFS.\n",
          stderr);
    return MOUNT_MISUSED;
}

/* A copy (mount --bind), what a dead process left, or whoever asks may not look at the process. */
static int by_the_kernel(const struct unwanted *unwanted)
{
    int flags =
        UMOUNT_NOFOLLOW | (unwanted->lazy ? MNT_DETACH : 0) | (unwanted->force ? MNT_FORCE : 0);
    int error = mounted_release(unwanted->dir, flags);
    if (!error)
        return MOUNT_DONE;
    complain("%s cannot be unmounted: %s", unwanted->dir, strerror(error));
    return MOUNT_FAILED;
}

int umount_helper(int argc, char **argv)
{
    static const struct option force = {.name = "--force"};
    struct arguments arguments = {.program = "pactfs", .command = "umount", .word_count = 1};
    struct unwanted unwanted = {0};
    opterr = 0; /* getopt would print the letter raw */
    struct mounted mounted;
    int letter, code;
    while ((letter = getopt(argc, argv, "flnrvt:N:")) != -1) {
        unwanted.force |= letter == 'f';
        unwanted.lazy |= letter == 'l';
        unwanted.verbose |= letter == 'v';
        if (letter == '?' || letter == 'N')
            return misused();
    }
    if (argc - optind != 1)
        return misused();
    unwanted.dir = arguments.words[0] = argv[optind];
    if (unwanted.force) {
        arguments.given[0].option = &force;
        arguments.given_count = 1;
    }
    if (!unwanted.verbose && !freopen("/dev/null", "w", stdout))
        return MOUNT_FAILED;
    bool there = mounted_look(unwanted.dir, &mounted);
    bool known = !unwanted.lazy && umount_elsewhere(&arguments, &code);
    if (known && code == EXIT_DONE && there && mounted_still(unwanted.dir, &mounted))
        known = umount_elsewhere(&arguments, &code); /* that was one that still wrote back */
    if (!known || (code == EXIT_DONE && there && mounted_still(unwanted.dir, &mounted)))
        return by_the_kernel(&unwanted);
    return code == EXIT_DONE ? MOUNT_DONE : MOUNT_FAILED;
}
