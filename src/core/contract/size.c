/* SPDX-License-Identifier: MIT
 *
 * size.c: a number and its unit.
 */
#include "core/contract/size.h"

#include <stdio.h>
#include <string.h>

#include "core/contract/duration.h"

static const char units[] = "MGTP";

/* Behind the letter people write "", "b", "i" or "ib", in either case. */
static bool is_unit(const char *text, char unit)
{
    if (text[0] != unit && text[0] != unit - 'A' + 'a')
        return false;
    text++;
    text += *text == 'i' || *text == 'I';
    text += *text == 'b' || *text == 'B';
    return !*text;
}

/* Returns what follows the decimals, or NULL. Three are refused: 1.500 may mean 1500. */
static const char *parse_hundredths(const char *text, uint64_t *hundredths)
{
    *hundredths = 0;
    if (!text || *text != '.')
        return text;
    const char *end = number_parse(text + 1, hundredths);
    if (end == text + 2)
        *hundredths *= 10;
    return end && end - text <= 3 ? end : NULL;
}

bool size_parse(const char *text, uint64_t *bytes)
{
    uint64_t whole, hundredths;
    const char *unit = parse_hundredths(number_parse(text, &whole), &hundredths);
    for (unsigned i = 0; unit && units[i]; i++) {
        const unsigned shift = 20 + 10 * i;
        if (is_unit(unit + strspn(unit, " "), units[i]) &&
            whole + (hundredths > 0) <= SIZE_MOST >> shift) {
            *bytes = (whole << shift) + (hundredths << shift) / 100;
            return true;
        }
    }
    return false;
}

const char *size_print(uint64_t bytes, char buf[SIZE_TEXT_MAX])
{
    unsigned unit = 0;
    uint64_t number = bytes >> 20;
    for (; number && number % 1024 == 0 && units[unit + 1]; unit++)
        number /= 1024;
    snprintf(buf, SIZE_TEXT_MAX, "%llu%c", (unsigned long long)number, units[unit]);
    return buf;
}
