/* SPDX-License-Identifier: MIT
 *
 * options.h: the command line that mount(8) gives to mount.pactfs, and fstab's options in it.
 *
 *     mount.pactfs SOURCE DIR [-fnsv] [-t TYPE] [-o OPTION,...]
 */
#ifndef PACTFS_CLI_BOOT_OPTIONS_H
#define PACTFS_CLI_BOOT_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

/* Systemd gives a mount 90 s, and then takes the reason with it. */
#define ASKED_WAIT_S    80u
#define ASKED_BG_WAIT_S 10u /* with bg, before it goes on in the background */
#define ASKED_FOREVER   UINT32_MAX

struct asked {
    const char *program, *source, *dir;
    char *options;              /* as they were given */
    bool fake, sloppy, verbose; /* -f: only looks; -s: passes over what it does not know; -v */
    bool remount, allow_other, background;
    bool netdev; /* _netdev: mount(8) notes such a mount itself (noted.h) */
    const char *home, *at, *cache, *subdirectory; /* or NULL */
    uint32_t wait_s;                              /* or ASKED_FOREVER */
    unsigned flags;                               /* of mount(8): bits */
    bool waited;                                  /* it was said what for */
    bool pending; /* bg: nothing is mounted yet, and another process keeps trying */
    char *texts;  /* what the others point into */
};

/* EXIT_DONE, or EXIT_USAGE after saying what is wrong. `done`: it was only asked for help. */
int asked_parse(int argc, char **argv, struct asked *asked, bool *done);
void asked_free(struct asked *asked);

/* Its flags as words, with commas between. */
#define ASKED_FLAGS_MAX 80u
void asked_flags(const struct asked *asked, char out[ASKED_FLAGS_MAX]);
/* The same as mount(2) has them. */
unsigned long asked_kernel_flags(const struct asked *asked);

#endif
