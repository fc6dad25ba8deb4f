/* SPDX-License-Identifier: MIT
 *
 * roughly.c: see roughly.h.
 */
#include "core/base/roughly.h"

#include <stdio.h>

const char *time_roughly(uint64_t ms, char buf[32])
{
    unsigned long long s = (ms + 999) / 1000;
    if (s < 120)
        snprintf(buf, 32, "%llu s", s);
    else if (s < 7200)
        snprintf(buf, 32, "%llu min", (s + 59) / 60);
    else
        snprintf(buf, 32, "%llu h", (s + 3599) / 3600);
    return buf;
}

const char *bytes_roughly(uint64_t bytes, char *buf, size_t size)
{
    static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB", "PiB"};
    unsigned unit = 0;
    uint64_t tenths = bytes * 10;
    if (bytes >= UINT64_MAX / 10)
        tenths = UINT64_MAX;
    while (tenths >= 10240 && unit + 1 < sizeof units / sizeof *units) {
        tenths /= 1024;
        unit++;
    }
    if (unit == 0 || tenths >= 1000)
        snprintf(buf, size, "%llu %s", (unsigned long long)(tenths / 10), units[unit]);
    else
        snprintf(buf, size, "%llu.%llu %s", (unsigned long long)(tenths / 10),
                 (unsigned long long)(tenths % 10), units[unit]);
    return buf;
}
