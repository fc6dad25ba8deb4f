/* SPDX-License-Identifier: MIT
 *
 * clock_step.c: a library for LD_PRELOAD that lets hours pass in seconds (two_sides.py).
 *
 * The file that CLOCK_STEP_FILE names holds a number of seconds, as an int64_t. It is added to the
 * two clocks from which the core takes its timestamps and timeouts. CLOCK_MONOTONIC, and with it
 * the event loop and the transport, keeps real time. With -DWALL_ONLY it steps the
 * wall clock alone, as an administrator does (outages.py).
 */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#ifndef WALL_ONLY
#define WALL_ONLY 0
#endif

static const volatile int64_t *seconds;

__attribute__((constructor)) static void map_seconds(void)
{
    const char *path = getenv("CLOCK_STEP_FILE");
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *mapped = fd < 0 ? MAP_FAILED : mmap(NULL, sizeof *seconds, PROT_READ, MAP_SHARED, fd, 0);
    if (mapped == MAP_FAILED)
        abort();
    close(fd);
    seconds = mapped;
}

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    int failed = (int)syscall(SYS_clock_gettime, clock_id, tp);
    if (!failed && seconds &&
        (clock_id == CLOCK_REALTIME || (!WALL_ONLY && clock_id == CLOCK_BOOTTIME)))
        tp->tv_sec += *seconds;
    return failed;
}
