/* SPDX-License-Identifier: MIT
 *
 * suggestion.h: the legal value that a refused one most likely means. A user follows such advice,
 * so it never turns off what was meant to be on, or the reverse.
 */
#ifndef PACTFS_CONTRACT_SUGGESTION_H
#define PACTFS_CONTRACT_SUGGESTION_H

#include <stdbool.h>

#define SUGGESTION_MAX 64u

/* `legal` ends with NULL, and is not empty; its values with parentheses are examples. False: the
 * intent is not clear. */
bool suggest_value(const char *typed, const char *const *legal, char out[SUGGESTION_MAX]);
/* "7d" for "1 week" or "7days", and at most a year. False: it is no length of time. */
bool suggest_duration(const char *typed, char out[SUGGESTION_MAX]);

#endif
