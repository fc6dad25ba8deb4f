/* SPDX-License-Identifier: MIT
 *
 * size.h: amounts of data as contracts write them: 500M, 100G, 2T.
 */
#ifndef PACTFS_CONTRACT_SIZE_H
#define PACTFS_CONTRACT_SIZE_H

#include <stdbool.h>
#include <stdint.h>

#define SIZE_TEXT_MAX 24u
#define SIZE_MOST     (UINT64_C(1) << 60) /* 1024P */

/* False: not a number of 1 to 9 digits and at most two decimals, with the unit M, G, T or P
 * (powers of 1024; MB, Mi and MiB mean the same), or more than SIZE_MOST. */
bool size_parse(const char *text, uint64_t *bytes);
/* In the largest unit that gives a whole number; parts of a MiB are lost. Returns buf. */
const char *size_print(uint64_t bytes, char buf[SIZE_TEXT_MAX]);

#endif
