/* SPDX-License-Identifier: MIT
 *
 * stop_lock.c: see stop_lock.h.
 */
#include "core/cell/stop_lock.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"

#define KEY "stopping"

static uint32_t holder_in(const struct key_entry *entry)
{
    return (uint32_t)strtoul((const char *)entry->value.data, NULL, 10);
}

static bool reads_alive(struct edit *edit, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    return node && edit_read(edit, record_key_number(key, "alive", node))->revision;
}

enum err stop_lock_make(struct edit *edit)
{
    struct stop_claim *claim = (struct stop_claim *)edit;
    const struct catalog *catalog = &edit->plane->catalog;
    const uint64_t now = plane_now(edit->plane);
    uint32_t holder = holder_in(edit_read(edit, KEY));
    char value[12];
    INVARIANT(edit->caller[0]); /* ED3: this node makes one claim at a time */
    if (!claim->claimed && now < claim->lock->until_ns)
        holder = catalog->self;
    else if (holder == catalog->self || !reads_alive(edit, holder))
        holder = 0;
    if (holder) /* SL1 */
        return err_say(&claim->why, ERR_BUSY, "node %s is being stopped",
                       catalog_node_name(catalog, holder));
    if (!reads_alive(edit, catalog->self))
        return err_say(&claim->why, ERR_BUSY, "the registry does not know yet that this node runs");
    claim->claimed = true; /* already now, or a tick might clear the key before the answer comes */
    claim->lock->until_ns = now + STOP_LOCK_NS;
    (void)snprintf(value, sizeof value, "%u", catalog->self);
    edit_put_text(edit, KEY, value);
    return OK;
}

void stop_lock_end(struct stop_claim *claim, enum err err)
{
    INVARIANT(err != OK || claim->claimed);
    if (err != OK && claim->claimed)
        claim->lock->until_ns = 0;
}

/* SL2 */
static bool is_left_over(const struct stop_lock *lock, const struct plane *plane)
{
    return !plane->stopping && plane->catalog.known && plane_now(plane) >= lock->until_ns &&
           holder_in(catalog_key(&plane->catalog, KEY)) == plane->catalog.self;
}

static enum err clear(struct edit *edit)
{
    edit_read(edit, KEY);
    if (is_left_over(((struct stop_claim *)edit)->lock, edit->plane))
        edit_delete(edit, KEY);
    return OK;
}

static void cleared(struct edit *edit, enum err err)
{
    struct stop_lock *lock = ((struct stop_claim *)edit)->lock;
    (void)err; /* the next tick looks again */
    INVARIANT(lock->clearing);
    lock->clearing = false;
    free(edit);
}

void stop_lock_tick(struct stop_lock *lock, struct plane *plane)
{
    if (lock->clearing || !is_left_over(lock, plane))
        return;
    struct stop_claim *claim = edit_new(sizeof *claim, plane, clear, cleared);
    claim->lock = lock;
    lock->clearing = true;
    edit_begin(&claim->edit);
}

void stop_lock_release(struct stop_lock *lock, struct plane *plane)
{
    lock->until_ns = 0;
    stop_lock_tick(lock, plane);
}
