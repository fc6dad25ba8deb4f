/* SPDX-License-Identifier: MIT
 *
 * barrier.c: see barrier.h.
 */
#include "core/cell/barrier.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/edit.h"

#define POLL_NS   (2 * CELL_MS)
#define OUTAGE_NS (100 * CELL_MS)

static void read_key(struct barrier *barrier);

static void after(struct barrier *barrier, uint64_t ns, void (*fire)(struct env_timer *timer))
{
    struct env *env = barrier->plane->env;
    barrier->timer.fire = fire;
    env->ops->timer_start(env, &barrier->timer, ns);
}

static void finish(struct barrier *barrier, enum err err)
{
    struct plane *plane = barrier->plane;
    INVARIANT(err == OK || err == ERR_CONFLICT || err == ERR_REGISTRY);
    plane->env->ops->timer_stop(plane->env, &barrier->timer);
    if (plane->registry)
        plane->registry->ops->forget(plane->registry, barrier);
    barrier->done(barrier, err);
}

static uint64_t time_left(const struct barrier *barrier)
{
    uint64_t now = plane_now(barrier->plane);
    return barrier->plane->stopping || now >= barrier->until_ns ? 0 : barrier->until_ns - now;
}

static bool has_arrived(const struct barrier *barrier)
{
    const struct catalog *catalog = &barrier->plane->catalog;
    uint64_t watched = catalog_key(catalog, barrier->key)->revision;
    INVARIANT(barrier->revision <= barrier->read_at);
    if (!catalog->known)
        return false;
    return barrier->revision ? catalog->revision >= barrier->revision
                             : !watched || watched > barrier->read_at;
}

static void look(struct env_timer *timer)
{
    struct barrier *barrier = OWNER(timer, struct barrier, timer);
    uint8_t uuid[16];
    if (!has_arrived(barrier) && !MUTANT(barrier_not_awaited)) {
        if (time_left(barrier))
            after(barrier, POLL_NS, look);
        else
            finish(barrier, ERR_CONFLICT);
    } else if (barrier->name && strcmp(barrier->key, COMMAND_KEY) == 0) { /* BR1 */
        record_key_text(barrier->key, record_uuid(barrier->name, uuid) ? "volume" : "name",
                        barrier->name);
        read_key(barrier);
    } else {
        finish(barrier, OK);
    }
}

static void read_again(struct env_timer *timer)
{
    read_key(OWNER(timer, struct barrier, timer));
}

static void give_up(struct env_timer *timer)
{
    finish(OWNER(timer, struct barrier, timer), ERR_REGISTRY);
}

static void answered(struct registry_read *read)
{
    struct barrier *barrier = read->ctx;
    if (read->err != OK) {
        after(barrier, OUTAGE_NS, read_again);
        return;
    }
    INVARIANT(read->count <= 1);
    barrier->revision = read->count ? read->items[0].revision : 0;
    barrier->read_at = read->revision;
    look(&barrier->timer);
}

static void read_key(struct barrier *barrier)
{
    struct registry *registry = barrier->plane->registry;
    uint64_t left = registry ? time_left(barrier) : 0;
    after(barrier, left, give_up);
    barrier->read = (struct registry_read){.key = barrier->key, .done = answered, .ctx = barrier};
    if (left)
        registry->ops->read(registry, &barrier->read);
}

void barrier_begin(struct barrier *barrier)
{
    INVARIANT(barrier->plane && barrier->done && barrier->timeout_ns > 0);
    if (barrier->name && !record_name_sound(barrier->name))
        barrier->name = NULL; /* no key has such a name */
    barrier->until_ns = plane_now(barrier->plane) + barrier->timeout_ns;
    (void)snprintf(barrier->key, sizeof barrier->key, COMMAND_KEY);
    read_key(barrier);
}
