/* SPDX-License-Identifier: MIT
 *
 * narrow.c: see narrow.h.
 */
#include "io/fuse/narrow.h"

#include <sys/mman.h>

#include "core/base/assert.h"
#include "core/fs/dir.h"
#include "io/fuse/ledger.h"
#include "io/os/volume_inode.h"

#define SLOT_BITS   20u
#define SLOTS       (1u << SLOT_BITS)
#define PROBES      256u
#define RANGE_BITS  11u
#define COOKIE_KEY  (UINT64_C(1) << 63) /* in no range's key */
#define LOWER_BITS  33u                 /* of a cookie, which the usual offset leaves out */
#define USUAL_FIRST (DIR_COOKIE_UP + UINT64_C(1))
#define EXACT_FIRST (USUAL_FIRST + (DIR_LAST >> LOWER_BITS) + 1)

STATIC_ASSERT(INO32_FIRST + ((uint64_t)SLOTS << RANGE_BITS) - 1 == UINT32_MAX, "ino_t is unsigned");
STATIC_ASSERT(EXACT_FIRST + SLOTS <= INT32_MAX, "off_t is signed");

struct narrow {
    uint64_t keys[SLOTS]; /* 0: free */
};

struct narrow *narrow_open(const struct ledger *ledger)
{
    void *table = mmap(NULL, sizeof(struct narrow), PROT_READ | PROT_WRITE,
                       ledger ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS,
                       ledger ? ledger_descriptor(ledger) : -1, ledger ? LEDGER_NARROW_AT : 0);
    return table == MAP_FAILED ? NULL : table;
}

void narrow_free(struct narrow *narrow)
{
    if (narrow)
        munmap(narrow, sizeof *narrow);
}

/* SLOTS: there is none left. The key decides, so another mount mostly shows the same numbers. */
static uint32_t slot_of(struct narrow *narrow, uint64_t key)
{
    uint64_t hash = key;
    for (uint32_t probe = 0; probe < PROBES; probe++) {
        hash = (hash ^ hash >> 29) * UINT64_C(0x9e3779b97f4a7c15) + probe;
        const uint32_t slot = (uint32_t)(hash >> (64 - SLOT_BITS));
        if (!narrow->keys[slot])
            narrow->keys[slot] = key; /* NW2 */
        if (narrow->keys[slot] == key)
            return slot;
    }
    return SLOTS;
}

uint64_t narrow_inode(struct narrow *narrow, uint64_t ino)
{
    if (!narrow || ino < INO32_FIRST)
        return ino;
    const uint64_t slot = slot_of(narrow, ino >> RANGE_BITS);
    if (slot == SLOTS)
        return ino | INO32_WIDE; /* NW1 */
    return INO32_FIRST + (slot << RANGE_BITS) + ino % (1u << RANGE_BITS);
}

uint32_t narrow_entries(const struct narrow *narrow, const struct fs_result *listing)
{
    return listing->entry_count - (narrow && !listing->end && listing->entry_count > 1);
}

/* NW3 */
static bool is_last_with_its_bits(const struct fs_result *listing, uint32_t index)
{
    const struct fs_entry *entry = &listing->entries[index];
    if (index + 1 == listing->entry_count)
        return listing->end;
    return entry[0].cookie >> LOWER_BITS != entry[1].cookie >> LOWER_BITS;
}

uint64_t narrow_offset(struct narrow *narrow, const struct fs_result *listing, uint32_t index)
{
    const uint64_t cookie = listing->entries[index].cookie;
    if (!narrow || cookie < USUAL_FIRST)
        return cookie;
    if (is_last_with_its_bits(listing, index))
        return USUAL_FIRST + (cookie >> LOWER_BITS);
    const uint32_t slot = slot_of(narrow, cookie | COOKIE_KEY);
    return slot == SLOTS ? cookie : EXACT_FIRST + slot;
}

uint64_t narrow_cookie(const struct narrow *narrow, uint64_t offset)
{
    if (!narrow || offset < USUAL_FIRST || offset >= EXACT_FIRST + SLOTS)
        return offset;
    if (offset < EXACT_FIRST)
        return ((offset - USUAL_FIRST + 1) << LOWER_BITS) - 1;
    const uint64_t key = narrow->keys[offset - EXACT_FIRST];
    return key & COOKIE_KEY ? key & ~COOKIE_KEY : DIR_LAST; /* a program has made the offset up */
}
