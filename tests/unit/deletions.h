/* SPDX-License-Identifier: MIT
 *
 * deletions.h: a run of deleted objects in a store, as `rm -r` leaves it. Include after cmocka.h.
 */
#ifndef PACTFS_TESTS_UNIT_DELETIONS_H
#define PACTFS_TESTS_UNIT_DELETIONS_H

#include "core/store/store.h"

/* More than a brief walk passes, with any `most` up to 1,024. */
#define MANY_DELETIONS 20000u

static inline void commit_write(struct store *store, struct write write)
{
    struct stamp stamp = store_last_stamp(store);
    uint64_t lsn;
    stamp.time++;
    assert_int_equal(store_commit(store, &(struct write_set){&write, 1}, stamp, false, &lsn), OK);
}

/* Makes and deletes the objects from `first` on, which differ in `sub`. */
static inline void leave_deletions(struct store *store, struct object_key first)
{
    for (struct object_key key = first; key.sub < first.sub + MANY_DELETIONS; key.sub++) {
        commit_write(store,
                     (struct write){.action = WRITE_PUT, .key = key, .value = bytes_from("x")});
        commit_write(store, (struct write){.action = WRITE_DELETE, .key = key});
    }
}

#endif
