/* SPDX-License-Identifier: MIT
 *
 * wall.h: the wall clock and the expiry clock of this process's envs.
 *
 * Both are the system clock, until a node steers them (core/membership/cell_time.h). Any thread may
 * call these.
 */
#ifndef PACTFS_IO_UV_WALL_H
#define PACTFS_IO_UV_WALL_H

#include <stdint.h>

uint64_t wall_now_ns(void);
uint64_t wall_expiry_ns(void);
/* Both are relative to CLOCK_BOOTTIME. The system clock is used while it agrees with `epoch`. */
void wall_steer(int64_t epoch, int64_t expiry_epoch);

#endif
