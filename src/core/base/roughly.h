/* SPDX-License-Identifier: MIT
 *
 * roughly.h: amounts for people, rounded. Each function returns `buf`.
 */
#ifndef PACTFS_BASE_ROUGHLY_H
#define PACTFS_BASE_ROUGHLY_H

#include <stddef.h>
#include <stdint.h>

/* "12 s", "3 min", "2 h", rounded up. */
const char *time_roughly(uint64_t ms, char buf[32]);
/* "3.2 GiB", rounded down. */
const char *bytes_roughly(uint64_t bytes, char *buf, size_t size);

#endif
