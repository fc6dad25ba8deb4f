/* SPDX-License-Identifier: MIT
 *
 * kept.h: the snapshots that a contract asks for: `snapshots = hourly*24 daily*7`.
 *
 * Hours, days, weeks (from Monday on) and months are those of UTC, so all nodes name a snapshot
 * alike.
 */
#ifndef PACTFS_CONTRACT_KEPT_H
#define PACTFS_CONTRACT_KEPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum kept_period { KEPT_HOURLY, KEPT_DAILY, KEPT_WEEKLY, KEPT_MONTHLY, KEPT_PERIODS };

#define KEPT_MOST     200u /* of all together: people take some, too */
#define KEPT_TEXT_MAX 64u
#define KEPT_NAME_MAX 32u

/* "none", or a list of PERIOD*COUNT, each period once. False: it is none, and counts has
 * what was read before the fault. */
bool kept_parse(const char *text, uint32_t counts[KEPT_PERIODS]);
/* Lowers the largest counts until their sum is legal. False: it was legal. */
bool kept_trim(uint32_t counts[KEPT_PERIODS]);
const char *kept_print(const uint32_t counts[KEPT_PERIODS], char buf[KEPT_TEXT_MAX]);
bool kept_any(const uint32_t counts[KEPT_PERIODS]);

/* "hourly"; static. */
const char *kept_word(enum kept_period period);
/* Which one, counted from 1970 on. */
uint64_t kept_number(enum kept_period period, uint64_t wall_ns);
/* "daily-2026-12-22", of the one in which that moment lies; returns buf. */
const char *kept_name(enum kept_period period, uint64_t wall_ns, char buf[KEPT_NAME_MAX]);
/* Is that such a name? */
bool kept_is_name(enum kept_period period, const char *name, size_t len);

#endif
