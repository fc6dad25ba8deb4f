/* SPDX-License-Identifier: MIT
 *
 * map.h: finds where LMDB has mapped its file, which its interface does not tell.
 */
#ifndef PACTFS_IO_LMDB_MAP_H
#define PACTFS_IO_LMDB_MAP_H

#include <stdint.h>

/* `guard` is the value of the guard (header.h), from mdb_get. NULL: its leaf is damaged. */
const uint8_t *lmdb_map_of(const uint8_t *guard, uint32_t page_size);

#endif
