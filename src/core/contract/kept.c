/* SPDX-License-Identifier: MIT
 *
 * kept.c: see kept.h.
 */
#include "core/contract/kept.h"

#include <stdio.h>
#include <string.h>

#include "core/base/date.h"
#include "core/contract/duration.h"

static const char *const words[KEPT_PERIODS] = {"hourly", "daily", "weekly", "monthly"};

const char *kept_word(enum kept_period period)
{
    return words[period];
}

bool kept_any(const uint32_t counts[KEPT_PERIODS])
{
    uint32_t all = 0;
    for (unsigned i = 0; i < KEPT_PERIODS; i++)
        all += counts[i];
    return all > 0;
}

/* One PERIOD*COUNT; what stands behind it, or NULL. */
static const char *parse_one(const char *text, uint32_t counts[KEPT_PERIODS])
{
    uint64_t count;
    for (unsigned i = 0; i < KEPT_PERIODS; i++) {
        size_t len = strlen(words[i]);
        if (strncmp(text, words[i], len) != 0 || text[len] != '*')
            continue;
        const char *end = number_parse(text + len + 1, &count);
        if (!end || counts[i] || !count)
            return NULL;
        counts[i] = count > KEPT_MOST ? KEPT_MOST + 1 : (uint32_t)count;
        return end;
    }
    return NULL;
}

bool kept_parse(const char *text, uint32_t counts[KEPT_PERIODS])
{
    uint32_t all = 0;
    memset(counts, 0, sizeof *counts * KEPT_PERIODS);
    if (strcmp(text, "none") == 0)
        return true;
    while (text && *text) {
        text = parse_one(text, counts);
        if (text && *text && *text != ' ')
            return false;
        while (text && *text == ' ')
            text++;
    }
    for (unsigned i = 0; i < KEPT_PERIODS; i++)
        all += counts[i];
    return text && all && all <= KEPT_MOST;
}

bool kept_trim(uint32_t counts[KEPT_PERIODS])
{
    for (bool trimmed = false;; trimmed = true) {
        uint32_t all = 0, *largest = counts;
        for (unsigned i = 0; i < KEPT_PERIODS; i++) {
            all += counts[i];
            largest = counts[i] > *largest ? &counts[i] : largest;
        }
        if (all <= KEPT_MOST)
            return trimmed;
        --*largest;
    }
}

const char *kept_print(const uint32_t counts[KEPT_PERIODS], char buf[KEPT_TEXT_MAX])
{
    size_t used = 0;
    snprintf(buf, KEPT_TEXT_MAX, "none");
    for (unsigned i = 0; i < KEPT_PERIODS; i++)
        if (counts[i])
            used += (size_t)snprintf(buf + used, KEPT_TEXT_MAX - used, "%s%s*%u", used ? " " : "",
                                     words[i], counts[i]);
    return buf;
}

/* --- the calendar --- */

#define THURSDAY 3u /* 1970 began on one: so many days behind a Monday */

uint64_t kept_number(enum kept_period period, uint64_t wall_ns)
{
    uint64_t days = wall_ns / DURATION_D;
    struct date date = date_of(days);
    switch (period) {
    case KEPT_HOURLY:
        return wall_ns / DURATION_H;
    case KEPT_DAILY:
        return days;
    case KEPT_WEEKLY:
        return (days + THURSDAY) / 7;
    default:
        return (date.year - 1970) * 12 + date.month - 1;
    }
}

const char *kept_name(enum kept_period period, uint64_t wall_ns, char buf[KEPT_NAME_MAX])
{
    uint64_t days = wall_ns / DURATION_D;
    if (period == KEPT_WEEKLY)
        days = days > THURSDAY ? days - (days + THURSDAY) % 7 : 0;
    struct date date = date_of(days);
    int used = snprintf(buf, KEPT_NAME_MAX, "%s-%04u-%02u", words[period],
                        (unsigned)(date.year % 10000), date.month);
    if (period != KEPT_MONTHLY)
        used += snprintf(buf + used, KEPT_NAME_MAX - (size_t)used, "-%02u", date.day);
    if (period == KEPT_HOURLY)
        snprintf(buf + used, KEPT_NAME_MAX - (size_t)used, "-%02u",
                 (unsigned)(wall_ns / DURATION_H % 24));
    return buf;
}

bool kept_is_name(enum kept_period period, const char *name, size_t len)
{
    size_t word = strlen(words[period]);
    return len > word && memcmp(name, words[period], word) == 0 && name[word] == '-';
}
