/* SPDX-License-Identifier: MIT
 *
 * recent.c: see recent.h.
 *
 * Invariants
 *   RN1  The ring has the inodes of all commits after `floor`, in the order of their stamps.
 *   RN2  Repair, copying and snapshots change results in other ways, so they end the record.
 */
#include "core/store/recent.h"

#include <stdlib.h>

#include "core/store/store_private.h"

struct recent_write {
    struct stamp stamp;
    uint64_t ino;
};

struct recent {
    struct stamp floor;
    struct recent_write ring[RECENT_MAX];
    uint32_t next;
};

/* Age 1 is the newest. */
static const struct recent_write *write_at(const struct recent *recent, uint32_t age)
{
    INVARIANT(age > 0 && age <= RECENT_MAX);
    return &recent->ring[(recent->next + RECENT_MAX - age) % RECENT_MAX];
}

static void add(struct recent *recent, struct recent_write write)
{
    const struct recent_write *newest = write_at(recent, 1), *oldest = write_at(recent, RECENT_MAX);
    if (newest->ino == write.ino && stamp_compare(newest->stamp, write.stamp) == 0)
        return;
    if (stamp_compare(recent->floor, oldest->stamp) < 0)
        recent->floor = oldest->stamp; /* RN1 */
    recent->ring[recent->next] = write;
    recent->next = (recent->next + 1) % RECENT_MAX;
}

void recent_note(struct store *store, const struct entry *entry)
{
    const uint8_t kind = entry->key.kind;
    if (!store->recent || kind == OBJECT_NOTE)
        return;
    if (entry->replaces || object_is_snapshot(&entry->key))
        recent_forget(store); /* RN2 */
    else if (kind != OBJECT_SESSION && kind != OBJECT_ORPHAN &&
             stamp_compare(entry->stamp, store->last_stamp) > 0)
        add(store->recent, (struct recent_write){entry->stamp, entry->key.ino});
}

void recent_forget(struct store *store)
{
    free(store->recent);
    store->recent = NULL;
}

bool store_written_since(struct store *store, struct stamp since, uint64_t inos[RECENT_MAX],
                         uint32_t *count)
{
    if (!store->recent) {
        store->recent = zalloc(sizeof *store->recent);
        store->recent->floor = store->last_stamp;
    }
    if (stamp_compare(since, store->recent->floor) < 0)
        return false;
    for (*count = 0; *count < RECENT_MAX; ++*count) {
        const struct recent_write *write = write_at(store->recent, *count + 1);
        if (stamp_compare(write->stamp, since) <= 0)
            break;
        inos[*count] = write->ino;
    }
    return true;
}
