/* SPDX-License-Identifier: MIT
 *
 * edit.c: see edit.h.
 *
 *   ED1  Unless an edit is repeatable, it takes effect at most once. After an unknown outcome only
 *        the identical change is sent, and only if it falsifies one of its own conditions.
 *   ED2  An edit that may have taken effect never ends with REGISTRY.
 */
#include "node/cell/registry/edit.h"

#include <string.h>

#include "node/cell/cell_private.h"
#include "node/cell/registry/local_copy.h"

#define AGAIN_NS  (20 * CELL_MS) /* what came first has to arrive here by a watch */
#define OUTAGE_NS (100 * CELL_MS)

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
    if (value.data) /* it may be sent again */
        value.data = (const uint8_t *)arena_copy(&edit->arena, value.data, value.len);
    edit->writes[edit->write_count++] =
        (struct registry_write){.key = keep(edit, key), .value = value, .leased = leased};
}

void edit_put(struct edit *edit, const char *key, struct bytes value)
{
    write_of(edit, key, value, false);
}

void edit_put_text(struct edit *edit, const char *key, const char *text)
{
    write_of(edit, key, bytes_from(text), false);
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

/* To delete a key that may not exist is no change that a watch is sure to report. */
static bool is_reported(const struct edit *edit)
{
    for (uint32_t w = 0; w < edit->write_count; w++) {
        if (edit->writes[w].value.data)
            return true;
        for (uint32_t c = 0; c < edit->condition_count; c++)
            if (edit->conditions[c].revision &&
                strcmp(edit->writes[w].key, edit->conditions[c].key) == 0)
                return true;
    }
    return false;
}

static void finish(struct edit *edit, enum err err)
{
    struct env *env = edit->cell->env;
    if (err == OK && is_reported(edit))
        local_copy_expect(edit->cell, edit->revision);
    env->ops->timer_stop(env, &edit->timer);
    arena_free(&edit->arena);
    edit->done(edit, err == ERR_REGISTRY && edit->in_doubt ? ERR_TIMEOUT : err); /* ED2 */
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

static void send_change(struct edit *edit)
{
    struct registry *registry = edit->cell->registry;
    edit->change = (struct registry_change){.conditions = edit->conditions,
                                            .condition_count = edit->condition_count,
                                            .writes = edit->writes,
                                            .write_count = edit->write_count,
                                            .done = changed,
                                            .ctx = edit};
    registry->ops->change(registry, &edit->change);
}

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
    send_change(edit);
}

static void try_again(struct env_timer *timer)
{
    try(OWNER(timer, struct edit, timer));
}

/* --- an unknown outcome --- */

/* ED1 */
static bool excludes_itself(const struct edit *edit)
{
    for (uint32_t w = 0; w < edit->write_count; w++)
        for (uint32_t c = 0; c < edit->condition_count; c++)
            if (edit->writes[w].value.data &&
                strcmp(edit->writes[w].key, edit->conditions[c].key) == 0)
                return true;
    return false;
}

static void resend(struct env_timer *timer)
{
    struct edit *edit = OWNER(timer, struct edit, timer);
    INVARIANT(edit->in_doubt && excludes_itself(edit));
    if (edit->cell->registry)
        send_change(edit);
    else
        finish(edit, ERR_TIMEOUT);
}

static void verify_next(struct edit *edit);

static void compare(struct registry_read *read)
{
    struct edit *edit = read->ctx;
    struct bytes wanted = edit->writes[edit->verified++].value;
    bool same = read->err == OK && (read->count > 0) == (wanted.data != NULL);
    if (same && read->count) {
        struct bytes stored = read->items[0].value;
        same = stored.len == wanted.len &&
               (!stored.len || memcmp(stored.data, wanted.data, stored.len) == 0);
        if (read->items[0].revision > edit->revision)
            edit->revision = read->items[0].revision;
    }
    if (same && edit->verified < edit->write_count)
        verify_next(edit);
    else
        end_soon(edit, same ? OK : ERR_TIMEOUT);
}

/* The conflict may be with the edit's own earlier attempt: then all its writes are stored. */
static void verify_next(struct edit *edit)
{
    struct registry *registry = edit->cell->registry;
    INVARIANT(edit->in_doubt && edit->verified < edit->write_count);
    edit->read = (struct registry_read){
        .key = edit->writes[edit->verified].key, .done = compare, .ctx = edit};
    if (registry && !edit->cell->stopping)
        registry->ops->read(registry, &edit->read);
    else
        end_soon(edit, ERR_TIMEOUT);
}

/* --- the registry's answer --- */

static bool outlasts_outage(const struct edit *edit)
{
    if (edit->cell->stopping)
        return false;
    return edit->repeatable ||
           (edit->awaited && edit->outcome == OK && (!edit->in_doubt || excludes_itself(edit)));
}

static void changed(struct registry_change *change)
{
    struct edit *edit = change->ctx;
    struct env *env = edit->cell->env;
    edit->revision = change->revision;
    edit->in_doubt |= change->err == ERR_TIMEOUT && edit->write_count > 0;
    bool identical = edit->in_doubt && !edit->repeatable; /* ED1 */
    bool broke = change->err == ERR_TIMEOUT || change->err == ERR_REGISTRY;
    bool again = change->err == ERR_CONFLICT || (broke && outlasts_outage(edit));
    if (identical && change->err == ERR_CONFLICT) {
        edit->revision = 0;
        verify_next(edit);
    } else if (!again || cell_now(edit->cell) >= edit->until_ns) {
        finish(edit, edit->outcome != OK ? edit->outcome : change->err);
    } else {
        edit->timer.fire = identical ? resend : try_again;
        env->ops->timer_start(env, &edit->timer, broke ? OUTAGE_NS : AGAIN_NS);
    }
}

void *edit_new(size_t size, struct cell *cell, enum err (*make)(struct edit *edit),
               void (*done)(struct edit *edit, enum err err))
{
    struct edit *edit = zalloc(size);
    *edit = (struct edit){.cell = cell, .make = make, .done = done};
    return edit;
}

void *edit_new_awaited(size_t size, struct cell *cell, enum err (*make)(struct edit *edit),
                       void (*done)(struct edit *edit, enum err err))
{
    struct edit *edit = edit_new(size, cell, make, done);
    edit->awaited = true;
    return edit;
}

void edit_begin(struct edit *edit)
{
    edit->in_doubt = false;
    edit->verified = 0;
    memset(&edit->timer, 0, sizeof edit->timer);
    arena_init(&edit->arena);
    edit->until_ns = cell_now(edit->cell) + CELL_REGISTRY_MS * CELL_MS;
    try(edit);
}
