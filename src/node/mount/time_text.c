/* SPDX-License-Identifier: MIT
 *
 * time_text.c: see time_text.h.
 */
#include "node/mount/time_text.h"

#include <string.h>
#include <time.h>

#include "core/contract/duration.h"
#include "io/os/clock.h"

#define NS UINT64_C(1000000000)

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

/* Exactly so many digits; moves *text behind them. */
static bool digits(const char **text, int count, int *number)
{
    *number = 0;
    for (; count > 0; count--, ++*text) {
        if (**text < '0' || **text > '9')
            return false;
        *number = *number * 10 + (**text - '0');
    }
    return true;
}

/* Nothing, or ".25" */
static bool fraction(const char **text, uint64_t *ns)
{
    uint64_t unit = NS;
    *ns = 0;
    if (**text != '.')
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

/* " 09:30", "T09:30:00.5", or nothing */
static bool parse_clock(const char **text, struct tm *tm, uint64_t *part)
{
    *part = 0;
    if (!**text)
        return true;
    if (**text != ' ' && **text != 'T')
        return false;
    ++*text;
    if (!digits(text, 2, &tm->tm_hour) || *(*text)++ != ':' || !digits(text, 2, &tm->tm_min))
        return false;
    if (**text != ':')
        return true;
    ++*text;
    return digits(text, 2, &tm->tm_sec) && fraction(text, part);
}

static bool parse_date(const char *text, uint64_t *ns)
{
    struct tm tm = {.tm_isdst = -1}, given;
    uint64_t part;
    if (!digits(&text, 4, &tm.tm_year) || *text++ != '-' || !digits(&text, 2, &tm.tm_mon) ||
        *text++ != '-' || !digits(&text, 2, &tm.tm_mday) || !parse_clock(&text, &tm, &part))
        return false;
    tm.tm_year -= 1900;
    tm.tm_mon -= 1;
    given = tm;
    bool utc = strcmp(text, "Z") == 0;
    time_t seconds = utc ? timegm(&tm) : mktime(&tm);
    /* What is no day of the calendar has become another one. */
    if ((*text && !utc) || seconds <= 0 || tm.tm_mon != given.tm_mon ||
        tm.tm_mday != given.tm_mday || given.tm_hour > 23 || given.tm_min > 59 || given.tm_sec > 60)
        return false;
    *ns = (uint64_t)seconds * NS + part;
    return true;
}

bool time_parse(const char *text, uint64_t now, uint64_t *ns)
{
    return parse_ago(text, now, ns) || parse_seconds(text, ns) || parse_date(text, ns);
}

const char *time_print(uint64_t ns, char buf[TIME_TEXT_MAX])
{
    time_t seconds = (time_t)((ns + NS - 1) / NS);
    struct tm tm;
    if (!localtime_r(&seconds, &tm) || !strftime(buf, TIME_TEXT_MAX, "%Y-%m-%d %H:%M:%S", &tm))
        buf[0] = '\0';
    return buf;
}
