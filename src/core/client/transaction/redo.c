/* SPDX-License-Identifier: MIT
 *
 * redo.c: see redo.h.
 */
#include "core/client/transaction/redo.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

struct redo_entry {
    struct redo_entry *next;
    struct fs_op op;
    uint8_t bytes[]; /* of its name and value */
};

void redo_clear(struct redo *redo)
{
    struct redo_entry *entry = redo->first;
    while (entry) {
        struct redo_entry *next = entry->next;
        free(entry);
        entry = next;
    }
    *redo = (struct redo){0};
}

void redo_note(struct redo *redo, const struct fs_op *op, size_t room)
{
    size_t size = sizeof(struct redo_entry) + op->name.len + op->value.len;
    if (redo->incomplete)
        return;
    if (size > room) {
        redo_clear(redo);
        redo->incomplete = true;
        return;
    }
    struct redo_entry *entry = malloc(size);
    INVARIANT(entry != NULL);
    *entry = (struct redo_entry){.op = *op};
    if (op->name.len)
        memcpy(entry->bytes, op->name.data, op->name.len);
    if (op->value.len)
        memcpy(entry->bytes + op->name.len, op->value.data, op->value.len);
    entry->op.name.data = entry->bytes;
    entry->op.value.data = entry->bytes + op->name.len;
    entry->op.owner = NULL;
    entry->op.cred.groups = NULL;
    entry->op.cred.group_count = 0;
    if (redo->last)
        redo->last->next = entry;
    else
        redo->first = entry;
    redo->last = entry;
    redo->bytes += size;
}

const struct redo_entry *redo_next(const struct redo *redo, const struct redo_entry *entry)
{
    return entry ? entry->next : redo->first;
}

const struct fs_op *redo_op(const struct redo_entry *entry)
{
    return &entry->op;
}
