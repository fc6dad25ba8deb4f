/* SPDX-License-Identifier: MIT
 *
 * name_hints.h: where files have a name. Only directories know their parent, so a replica remembers
 * where it has last seen other inodes. A hint can be missing or outdated: its user verifies it.
 */
#ifndef PACTFS_REPLICA_NAME_HINTS_H
#define PACTFS_REPLICA_NAME_HINTS_H

#include <stdbool.h>
#include <stdint.h>

#define NAME_HINTS_MAX (1u << 19) /* 16 MiB */

struct name_hint {
    uint64_t ino;
    uint64_t dir, bucket; /* the key of the directory's bucket; dir 0: not known */
    uint32_t user;        /* whose request for it was admitted last; 0: nobody's */
    bool earlier;         /* the name was seen in an earlier state, and may not be the last */
};

/* All zero is an empty table, which grows up to NAME_HINTS_MAX. */
struct name_hints {
    struct name_hint *slots;
    uint32_t size, evicted;
};

/* Results are valid until the next name_hints_take. NULL: there is none. */
struct name_hint *name_hints_find(const struct name_hints *hints, uint64_t ino);
/* Finds or adds the hint; `ino` is not 0. In a full table it takes the place of another if
 * `evicts`, and is NULL otherwise. */
struct name_hint *name_hints_take(struct name_hints *hints, uint64_t ino, bool evicts);
void name_hints_free(struct name_hints *hints);

#endif
