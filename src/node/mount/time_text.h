/* SPDX-License-Identifier: MIT
 *
 * time_text.h: moments as people write them:
 *
 *     2026-12-21 09:30           this machine's time; with seconds, or T in the place of the blank
 *     2026-12-21T09:30:00+01:00  with its offset from UTC: also +0100, +01, Z or UTC
 *     2026-12-21                 as that day began
 *     10m ago                    ms, s, m, h, d
 *     @1766309400.25             seconds since 1970
 */
#ifndef PACTFS_NODE_MOUNT_TIME_TEXT_H
#define PACTFS_NODE_MOUNT_TIME_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#define TIME_TEXT_MAX 40u

/* Nanoseconds since 1970. `now` is that of the question. False: it is none of these forms, no day
 * of the calendar, before 1970, or a local time that names no single moment. */
bool time_parse(const char *text, uint64_t now, uint64_t *ns);
/* In that last case, the cause and the way out, to follow the quoted text; otherwise NULL. */
const char *time_local_fault(const char *text);
uint64_t time_now(void);
/* "2026-12-21 09:30:05+01:00", this machine's time, rounded up to a second. time_parse reads that
 * as the same moment in any time zone. Returns buf. */
const char *time_print(uint64_t ns, char buf[TIME_TEXT_MAX]);
/* The same of seconds since 1970. */
const char *time_print_seconds(uint64_t seconds, char buf[TIME_TEXT_MAX]);

#endif
