/* SPDX-License-Identifier: MIT */
#include "core/base/date.h"

#include <openssl/crypto.h>
#include <stdio.h>

#include "core/base/assert.h"

#define LAST_DAY 2932896u /* 9999-12-31 */

/* Unlike gmtime_r, this reads no time zone: replicas put these dates into the names of files. */
struct date date_of(uint64_t days)
{
    struct tm tm = {.tm_year = 70, .tm_mday = 1};
    const int done = OPENSSL_gmtime_adj(&tm, (int)(days < LAST_DAY ? days : LAST_DAY), 0);
    INVARIANT(done);
    return (struct date){.year = (uint64_t)tm.tm_year + 1900,
                         .month = (unsigned)tm.tm_mon + 1,
                         .day = (unsigned)tm.tm_mday};
}

const char *date_time_print(uint64_t seconds, char buf[DATE_TIME_MAX])
{
    struct date date = date_of(seconds / 86400);
    snprintf(buf, DATE_TIME_MAX, "%04u-%02u-%02uT%02u.%02u.%02uZ", (unsigned)(date.year % 10000),
             date.month, date.day, (unsigned)(seconds / 3600 % 24), (unsigned)(seconds / 60 % 60),
             (unsigned)(seconds % 60));
    return buf;
}
