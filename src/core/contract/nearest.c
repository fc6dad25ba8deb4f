/* SPDX-License-Identifier: MIT
 *
 * nearest.c: edit distance over short words.
 */
#include "core/contract/nearest.h"

#include <stdint.h>
#include <string.h>

#include "core/base/assert.h"

#define WORD_MAX 63u

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Letters that are missing, too many, wrong, or exchanged with their neighbour. */
static size_t distance(const char *a, size_t a_len, const char *b, size_t b_len)
{
    INVARIANT(a_len <= WORD_MAX && b_len <= WORD_MAX);
    size_t rows[3][WORD_MAX + 1];
    for (size_t j = 0; j <= b_len; j++)
        rows[0][j] = j;
    for (size_t i = 1; i <= a_len; i++) {
        size_t *row = rows[i % 3], *above = rows[(i + 2) % 3], *second = rows[(i + 1) % 3];
        row[0] = i;
        for (size_t j = 1; j <= b_len; j++) {
            size_t replaced = above[j - 1] + (a[i - 1] != b[j - 1]);
            row[j] = least(replaced, least(above[j], row[j - 1]) + 1);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                row[j] = least(row[j], second[j - 2] + 1);
        }
    }
    return rows[a_len % 3][b_len];
}

const char *nearest_word(const char *typed, const char *const *words)
{
    size_t typed_len = strlen(typed);
    const char *best = NULL;
    size_t best_distance = SIZE_MAX;
    if (typed_len == 0 || typed_len > WORD_MAX)
        return NULL;
    for (; *words; words++) {
        size_t len = strlen(*words);
        if (len > WORD_MAX)
            continue;
        size_t d = distance(typed, typed_len, *words, len);
        size_t longer = len > typed_len ? len : typed_len;
        bool mostly_right = d == 1 || d * 2 < typed_len; /* "take" is no slip for "token" */
        if (d < best_distance && d * 3 <= longer + 1 && mostly_right) {
            best = *words;
            best_distance = d;
        }
    }
    return best;
}
