/* SPDX-License-Identifier: MIT
 *
 * block_device.c: see block_device.h.
 */
#include "io/fuse/block_device.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/utsname.h>
#include <unistd.h>

#define FIRST_LINUX "6.18"
#define TRIES       16 /* others may take a free device first */

/* 0 or an errno. */
static int attach(struct block_device *device, int control, int backing)
{
    const struct loop_config config = {.fd = (uint32_t)backing,
                                       .info.lo_flags = LO_FLAGS_AUTOCLEAR};
    const int number = ioctl(control, LOOP_CTL_GET_FREE);
    if (number < 0)
        return errno;
    snprintf(device->path, sizeof device->path, "/dev/loop%d", number);
    device->fd = open(device->path, O_RDWR | O_CLOEXEC);
    if (device->fd < 0)
        return errno;
    if (ioctl(device->fd, LOOP_CONFIGURE, &config) == 0)
        return 0;
    const int error = errno;
    close(device->fd);
    return error;
}

enum err block_device_open(struct block_device *out, struct store_error *error)
{
    struct utsname kernel;
    if (geteuid() != 0 || uname(&kernel) != 0 || strverscmp(kernel.release, FIRST_LINUX) < 0)
        return err_say(error, ERR_NOTSUP,
                       "the option syncfs needs root, and Linux " FIRST_LINUX
                       " or newer. Mount without it, and use fsync.");
    const int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    const int backing = control >= 0 ? memfd_create("pactfs", MFD_CLOEXEC) : -1;
    int number = backing >= 0 ? EBUSY : errno;
    for (int i = 0; i < TRIES && backing >= 0 && number == EBUSY; i++)
        number = attach(out, control, backing);
    if (backing >= 0)
        close(backing);
    if (control >= 0)
        close(control);
    if (number)
        return err_say(error, ERR_NOTSUP,
                       "the option syncfs needs a loop device: %s. Load the module (modprobe "
                       "loop), or mount without it.",
                       strerror(number));
    return OK;
}
