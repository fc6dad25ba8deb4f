/* SPDX-License-Identifier: MIT
 *
 * saved_names.c: see saved_names.h. A name is a chain of records in LEDGER_NAMES.
 * Their kind is larger than the length with which the table's other records begin. Release 0.4
 * never walks this table, so it can still take over the mount.
 */
#include "io/fuse/saved_names.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/fuse/private.h"

#define PIECE 96u

enum { FIRST_PIECE = 0x100, LATER_PIECE };

struct dentry_record {
    uint64_t kind, dir, ino;
    uint32_t next, length;
    uint8_t bytes[PIECE];
};

STATIC_ASSERT(sizeof(struct dentry_record) <= LEDGER_OTHER_SIZE, "a record fits");
STATIC_ASSERT(FIRST_PIECE > NAME_PIECE, "it differs from a name_record");

static const struct dentry_record *get(const struct ledger *ledger, uint32_t number)
{
    return ledger_get(ledger, LEDGER_NAMES, number);
}

static uint32_t put_chain(struct ledger *ledger, const struct kernel_dentry *dentry)
{
    uint32_t next = 0;
    for (size_t end = dentry->name.len, at; end > 0; end = at) {
        at = (end - 1) / PIECE * PIECE;
        struct dentry_record record = {.kind = at ? LATER_PIECE : FIRST_PIECE,
                                       .dir = dentry->dir,
                                       .ino = dentry->ino,
                                       .next = next,
                                       .length = (uint32_t)(end - at)};
        memcpy(record.bytes, dentry->name.data + at, record.length);
        next = ledger_put(ledger, LEDGER_NAMES, 0, &record, sizeof record);
    }
    return next;
}

uint32_t saved_names_put(struct kernel_cache *cache, const struct kernel_dentry *dentry)
{
    struct ledger *ledger = OWNER(cache, struct mount, cache)->resumable.ledger;
    if (!ledger)
        return 0;
    const bool alone = !ledger_has_changes(ledger);
    for (uint32_t number = dentry->saved, next; number; number = next) {
        next = get(ledger, number)->next;
        ledger_drop(ledger, LEDGER_NAMES, number);
    }
    const uint32_t saved = dentry->ino ? put_chain(ledger, dentry) : 0;
    if (alone) /* a rename is saved after its reply, and there may be no other */
        ledger_commit(ledger);
    return saved;
}

static void restore(struct mount *mount, uint32_t first)
{
    const struct ledger *ledger = mount->resumable.ledger;
    uint8_t name[FS_NAME_MAX];
    struct kernel_dentry dentry = {
        get(ledger, first)->dir, get(ledger, first)->ino, {name, 0}, first};
    for (uint32_t number = first; number; number = get(ledger, number)->next) {
        const struct dentry_record *record = get(ledger, number);
        INVARIANT(dentry.name.len + record->length <= sizeof name);
        memcpy(name + dentry.name.len, record->bytes, record->length);
        dentry.name.len += record->length;
    }
    kernel_inherit_name(&mount->cache, &dentry);
}

/* Restoring changes the table, so the names are listed first. */
void saved_names_restore(struct mount *mount)
{
    const struct ledger *ledger = mount->resumable.ledger;
    uint32_t *firsts = NULL, count = 0, room = 0;
    for (uint32_t number = 0; (number = ledger_next(ledger, LEDGER_NAMES, number));) {
        if (get(ledger, number)->kind != FIRST_PIECE)
            continue;
        firsts = grow(firsts, count, &room, sizeof number);
        firsts[count++] = number;
    }
    for (uint32_t i = 0; i < count; i++)
        restore(mount, firsts[i]);
    free(firsts);
}
