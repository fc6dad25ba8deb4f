/* SPDX-License-Identifier: MIT
 *
 * edit.c: see edit.h.
 */
#include "node/cell/registry/edit.h"

#include <string.h>

#include "node/cell/cell_private.h"

#define AGAIN_NS (20 * CELL_MS) /* what came first has to arrive here by a watch */

static const char *keep(struct edit *edit, const char *key)
{
    return arena_copy(&edit->arena, key, strlen(key));
}

void edit_expect(struct edit *edit, const char *key, uint64_t revision)
{
    INVARIANT(edit->condition_count < EDIT_KEYS);
    edit->conditions[edit->condition_count++] =
        (struct registry_condition){.key = keep(edit, key), .revision = revision};
}

static void write_of(struct edit *edit, const char *key, struct bytes value, bool leased)
{
    INVARIANT(edit->write_count < EDIT_KEYS);
    edit->writes[edit->write_count++] =
        (struct registry_write){.key = keep(edit, key), .value = value, .leased = leased};
}

void edit_put(struct edit *edit, const char *key, struct bytes value)
{
    write_of(edit, key, value, false);
}

void edit_put_text(struct edit *edit, const char *key, const char *text)
{
    write_of(edit, key, bytes_from(keep(edit, text)), false);
}

void edit_put_node(struct edit *edit, const struct record_node *record, uint64_t revision)
{
    char key[REGISTRY_KEY_MAX + 1];
    record_key_number(key, "node", record->number);
    edit_expect(edit, key, revision);
    edit_put(edit, key, record_encode_node(record, &edit->arena));
}

void edit_lease(struct edit *edit, const char *key, struct bytes value)
{
    write_of(edit, key, value, true);
}

void edit_delete(struct edit *edit, const char *key)
{
    write_of(edit, key, (struct bytes){NULL, 0}, false);
}

static void finish(struct edit *edit, enum err err)
{
    struct env *env = edit->cell->env;
    env->ops->timer_stop(env, &edit->timer);
    arena_free(&edit->arena);
    edit->done(edit, err);
}

static void finish_later(struct env_timer *timer)
{
    struct edit *edit = OWNER(timer, struct edit, timer);
    finish(edit, edit->outcome);
}

static void end_soon(struct edit *edit, enum err err)
{
    struct env *env = edit->cell->env;
    edit->outcome = err;
    edit->timer.fire = finish_later;
    env->ops->timer_start(env, &edit->timer, 0);
}

static void changed(struct registry_change *change);

static void try(struct edit *edit)
{
    struct registry *registry = edit->cell->registry;
    arena_reset(&edit->arena);
    edit->condition_count = edit->write_count = 0;
    edit->outcome = registry ? edit->make(edit) : ERR_REGISTRY; /* none: the node stops */
    if (edit->outcome != OK || edit->dry_run) /* a refusal may rest on what has changed since */
        edit->write_count = 0;
    if (edit->write_count == 0 && (edit->outcome == OK || edit->condition_count == 0)) {
        end_soon(edit, edit->outcome);
        return;
    }
    edit->change = (struct registry_change){.conditions = edit->conditions,
                                            .condition_count = edit->condition_count,
                                            .writes = edit->writes,
                                            .write_count = edit->write_count,
                                            .done = changed,
                                            .ctx = edit};
    registry->ops->change(registry, &edit->change);
}

static void try_again(struct env_timer *timer)
{
    try(OWNER(timer, struct edit, timer));
}

static void changed(struct registry_change *change)
{
    struct edit *edit = change->ctx;
    struct env *env = edit->cell->env;
    edit->revision = change->revision;
    bool broke = change->err == ERR_TIMEOUT || change->err == ERR_REGISTRY;
    bool again = change->err == ERR_CONFLICT || (broke && edit->repeatable);
    if (!again || cell_now(edit->cell) >= edit->until_ns) {
        finish(edit, edit->outcome != OK ? edit->outcome : change->err);
        return;
    }
    edit->timer.fire = try_again;
    env->ops->timer_start(env, &edit->timer, AGAIN_NS);
}

void *edit_new(size_t size, struct cell *cell, enum err (*make)(struct edit *edit),
               void (*done)(struct edit *edit, enum err err))
{
    struct edit *edit = zalloc(size);
    *edit = (struct edit){.cell = cell, .make = make, .done = done};
    return edit;
}

void edit_begin(struct edit *edit)
{
    memset(&edit->timer, 0, sizeof edit->timer);
    arena_init(&edit->arena);
    edit->until_ns = cell_now(edit->cell) + CELL_REGISTRY_MS * CELL_MS;
    try(edit);
}
