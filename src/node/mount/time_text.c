/* SPDX-License-Identifier: MIT
 *
 * time_text.c: see time_text.h.
 */
#include "node/mount/time_text.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/contract/duration.h"
#include "io/os/clock.h"

#define NS  UINT64_C(1000000000)
#define DAY 86400

uint64_t time_now(void)
{
    return clock_ns(CLOCK_REALTIME);
}

/* "10m ago" */
static bool parse_ago(const char *text, uint64_t now, uint64_t *ns)
{
    char length[DURATION_TEXT_MAX];
    size_t len = strcspn(text, " ");
    uint64_t since;
    if (len >= sizeof length || strcmp(text + len, " ago") != 0)
        return false;
    memcpy(length, text, len);
    length[len] = '\0';
    if (!duration_parse(length, &since) || since >= now)
        return false;
    *ns = now - since;
    return true;
}

/* Nothing, ".25" or ",25" */
static bool fraction(const char **text, uint64_t *ns)
{
    uint64_t unit = NS;
    *ns = 0;
    if (**text != '.' && **text != ',')
        return true;
    for (++*text; **text >= '0' && **text <= '9' && unit > 1; ++*text)
        *ns += (uint64_t)(**text - '0') * (unit /= 10);
    return unit < NS;
}

/* "@1766309400.25" */
static bool parse_seconds(const char *text, uint64_t *ns)
{
    uint64_t seconds = 0, part;
    size_t len = text[0] == '@' ? strspn(text + 1, "0123456789") : 0;
    if (len == 0 || len > 10)
        return false;
    for (text++; len > 0; len--)
        seconds = seconds * 10 + (uint64_t)(*text++ - '0');
    if (!fraction(&text, &part) || *text)
        return false;
    *ns = seconds * NS + part;
    return true;
}

/* A date and a time of day, as written. */
struct written {
    time_t wall; /* in seconds since 1970, as if it were UTC */
    uint64_t part;
    bool has_clock, has_offset;
    long offset;
};

/* "09:30", "09:30:00.5"; returns what follows, or NULL. */
static const char *read_clock(const char *text, struct tm *tm, uint64_t *part)
{
    text = strptime(text, "%H:%M", tm);
    if (!text || *text != ':')
        return text;
    text = strptime(text, ":%S", tm);
    return text && fraction(&text, part) ? text : NULL;
}

static bool read_written(const char *text, struct written *out)
{
    struct tm tm = {0};
    text = strptime(text, "%Y-%m-%d", &tm);
    *out = (struct written){.has_clock = text && (*text == ' ' || *text == 'T')};
    if (out->has_clock)
        text = read_clock(text + 1, &tm, &out->part);
    out->has_offset = out->has_clock && text && *text;
    if (out->has_offset)
        text = strcmp(text, " UTC") == 0 ? "" : strptime(text, "%z", &tm);
    out->offset = tm.tm_gmtoff;
    const int day = tm.tm_mday;
    out->wall = timegm(&tm); /* what is no day of the calendar becomes another one */
    return text && !*text && tm.tm_mday == day && labs(out->offset) < DAY;
}

static long offset_at(time_t moment)
{
    struct tm tm;
    return localtime_r(&moment, &tm) ? tm.tm_gmtoff : 0;
}

/* How often this machine's clock shows that time; *first gets the earliest such moment, or that at
 * which the clock skipped it. mktime(3) would choose one without saying so. */
static unsigned local_moments(time_t wall, time_t *first)
{
    const long before = offset_at(wall - DAY), after = offset_at(wall + DAY);
    const bool early = offset_at(wall - before) == before;
    const bool late = after != before && offset_at(wall - after) == after;
    *first = wall - (late && !early ? after : before);
    return (unsigned)early + (unsigned)late;
}

static bool parse_date(const char *text, uint64_t *ns)
{
    struct written written;
    if (!read_written(text, &written))
        return false;
    time_t seconds = written.wall - written.offset;
    if (!written.has_offset && local_moments(written.wall, &seconds) != 1 && written.has_clock)
        return false;
    if (seconds <= 0)
        return false;
    const uint64_t latest = UINT64_MAX / NS - 1; /* in the year 2554 */
    *ns = ((uint64_t)seconds < latest ? (uint64_t)seconds : latest) * NS + written.part;
    return true;
}

bool time_parse(const char *text, uint64_t now, uint64_t *ns)
{
    return parse_ago(text, now, ns) || parse_seconds(text, ns) || parse_date(text, ns);
}

const char *time_local_fault(const char *text)
{
    static const char *const faults[] = {
        "does not exist in this time zone, because the clocks were set forward; choose another "
        "time, or add its offset from UTC, as in '2026-12-21 09:30+01:00'",
        NULL,
        "is ambiguous: it occurs twice in this time zone, because the clocks were set back; add "
        "its offset from UTC, as in '2026-12-21 09:30+01:00'"};
    struct written written;
    time_t first;
    return read_written(text, &written) && written.has_clock && !written.has_offset
               ? faults[local_moments(written.wall, &first)]
               : NULL;
}

const char *time_print_seconds(uint64_t seconds, char buf[TIME_TEXT_MAX])
{
    const time_t moment = (time_t)seconds;
    struct tm tm;
    const size_t len =
        localtime_r(&moment, &tm) ? strftime(buf, TIME_TEXT_MAX - 1, "%F %T%z", &tm) : 0;
    buf[len] = '\0';
    if (len) { /* RFC 3339 has a colon in the offset */
        memmove(buf + len - 1, buf + len - 2, 3);
        buf[len - 2] = ':';
    }
    return buf;
}

const char *time_print(uint64_t ns, char buf[TIME_TEXT_MAX])
{
    return time_print_seconds((ns + NS - 1) / NS, buf);
}
