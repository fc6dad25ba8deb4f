/* SPDX-License-Identifier: MIT
 *
 * date.h: dates of the calendar from times, without asking the system.
 */
#ifndef PACTFS_BASE_DATE_H
#define PACTFS_BASE_DATE_H

#include <stddef.h>
#include <stdint.h>

struct date {
    uint64_t year;
    unsigned month, day; /* from 1 on */
};

/* Of a day since 1970. The calendar ends with the year 9999. */
struct date date_of(uint64_t days);

/* "2026-12-21T09.35.46Z", as in names of files; returns buf. */
#define DATE_TIME_MAX 32u
const char *date_time_print(uint64_t seconds, char buf[DATE_TIME_MAX]);

#endif
