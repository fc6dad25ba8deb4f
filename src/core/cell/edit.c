/* SPDX-License-Identifier: MIT
 *
 * edit.c: see edit.h.
 */
#include "core/cell/edit.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

#define AGAIN_NS  (20 * CELL_MS) /* what came first has to arrive here by the watch */
#define POLL_NS   (2 * CELL_MS)
#define BLIND_NS  (200 * CELL_MS) /* a command is then made again, even from the same catalog */
#define OUTAGE_NS (100 * CELL_MS)

/* --- the change --- */

static const char *keep(struct edit *edit, const char *key)
{
    return arena_copy(&edit->arena, key, strlen(key));
}

static const struct registry_condition *condition_on(const struct edit *edit, const char *key)
{
    for (uint32_t i = 0; i < edit->condition_count; i++)
        if (strcmp(edit->conditions[i].key, key) == 0)
            return &edit->conditions[i];
    return NULL;
}

void edit_expect(struct edit *edit, const char *key, uint64_t revision)
{
    const struct registry_condition *known = condition_on(edit, key);
    if (known && known->revision == revision)
        return;
    INVARIANT(edit->condition_count < REGISTRY_CHANGES_MAX);
    edit->conditions[edit->condition_count++] =
        (struct registry_condition){.key = keep(edit, key), .revision = revision};
}

const struct key_entry *edit_read(struct edit *edit, const char *key)
{
    const struct key_entry *entry = catalog_key(&edit->plane->catalog, key);
    edit_expect(edit, key, entry->revision);
    return entry;
}

const struct cell_volume *edit_read_volume(struct edit *edit, const uint8_t uuid[16])
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell_volume *volume = catalog_volume(&edit->plane->catalog, uuid);
    edit_expect(edit, record_key_uuid(key, "volume", uuid), volume ? volume->revision : 0);
    return volume && volume->revision ? volume : NULL;
}

static void write_of(struct edit *edit, const char *key, struct bytes value, bool leased)
{
    INVARIANT(edit->write_count < REGISTRY_CHANGES_MAX);
    if (value.data) /* it may be sent again */
        value.data = (const uint8_t *)arena_copy(&edit->arena, value.data, value.len);
    INVARIANT(!edit->in_doubt || edit->repeatable); /* ED1 */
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
    INVARIANT(record->number != 0);
    record_key_number(key, "node", record->number);
    edit_expect(edit, key, revision);
    edit_put(edit, key, record_encode_node(record, &edit->arena));
}

/* ED5 */
static void claim_node(struct edit *edit, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    if (!edit_read(edit, record_key_number(key, "node", node))->revision)
        return;
    edit_put_text(edit, record_key_number(key, PLACED_KEY, node), "1");
    if (!MUTANT(placement_unclaimed))
        edit_read(edit, key);
}

void edit_put_volume(struct edit *edit, const struct record_volume *record)
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell_volume *before = edit_read_volume(edit, record->identity.uuid);
    INVARIANT(record->replica_count <= GROUP_MAX && record_name_sound(record->name));
    edit_put(edit, record_key_uuid(key, "volume", record->identity.uuid),
             record_encode_volume(record, &edit->arena));
    for (uint32_t i = 0; !record->deleted && i < record->replica_count; i++)
        if (!before || before->record.deleted || !volume_names(before, record->replicas[i]))
            claim_node(edit, record->replicas[i]);
}

void edit_order(struct edit *edit, const char *author)
{
    edit_read(edit, COMMAND_KEY);
    edit_put_text(edit, COMMAND_KEY, author);
}

void edit_lease(struct edit *edit, const char *key, struct bytes value)
{
    INVARIANT(value.data != NULL); /* a deletion has no lease */
    write_of(edit, key, value, true);
}

void edit_delete(struct edit *edit, const char *key)
{
    write_of(edit, key, (struct bytes){NULL, 0}, false);
}

/* --- ending --- */

static void try(struct edit *edit);

static bool is_command(const struct edit *edit)
{
    return edit->caller[0] != '\0';
}

static void after(struct edit *edit, uint64_t ns, void (*fire)(struct env_timer *timer))
{
    struct env *env = edit->plane->env;
    edit->timer.fire = fire;
    env->ops->timer_start(env, &edit->timer, ns);
}

static bool is_late(const struct edit *edit)
{
    return plane_now(edit->plane) >= edit->until_ns;
}

/* To delete a key that may not exist is no change that a watch is sure to report. */
static bool is_reported(const struct edit *edit)
{
    for (uint32_t i = 0; i < edit->write_count; i++) {
        const struct registry_condition *condition = condition_on(edit, edit->writes[i].key);
        if (edit->writes[i].value.data || (condition && condition->revision))
            return true;
    }
    return false;
}

static void take_turn(struct env_timer *timer);

/* While the registry answers, waiting in the queue does not count against a command's time. */
static void wake_next_command(struct plane *plane, bool answers)
{
    struct edit *first = NULL;
    for (struct edit *edit = plane->edits; edit; edit = edit->next) {
        INVARIANT(edit->queued == is_command(edit)); /* ED3 */
        if (edit->queued && answers)
            edit->until_ns = plane_now(plane) + CELL_REGISTRY_MS * CELL_MS;
        if (edit->queued && !first)
            first = edit;
    }
    if (!first)
        return;
    first->queued = false;
    first->made_ns = plane_now(plane);
    after(first, 0, take_turn);
}

static void finish(struct edit *edit, enum err err)
{
    struct plane *plane = edit->plane;
    struct edit **link = &plane->edits;
    INVARIANT(!edit->queued);
    if (err == OK && is_reported(edit) && edit->revision > plane->catalog.expected)
        plane->catalog.expected = edit->revision;
    while (*link != edit)
        link = &(*link)->next;
    *link = edit->next;
    plane->env->ops->timer_stop(plane->env, &edit->timer);
    arena_free(&edit->arena);
    if (is_command(edit))
        wake_next_command(plane, err != ERR_REGISTRY && err != ERR_TIMEOUT && err != ERR_CONFLICT);
    edit->done(edit, err == ERR_REGISTRY && edit->in_doubt ? ERR_TIMEOUT : err); /* ED2 */
}

static void finish_later(struct env_timer *timer)
{
    struct edit *edit = OWNER(timer, struct edit, timer);
    finish(edit, edit->outcome);
}

static void end_soon(struct edit *edit, enum err err)
{
    edit->outcome = err;
    after(edit, 0, finish_later);
}

/* --- an attempt --- */

static void changed(struct registry_change *change);

static void send_change(struct edit *edit)
{
    struct registry *registry = edit->plane->registry;
    INVARIANT(!edit->queued && (edit->write_count == 0 || (edit->outcome == OK && !edit->dry_run)));
    edit->change = (struct registry_change){.conditions = edit->conditions,
                                            .condition_count = edit->condition_count,
                                            .writes = edit->writes,
                                            .write_count = edit->write_count,
                                            .done = changed,
                                            .ctx = edit};
    registry->ops->change(registry, &edit->change);
}

/* ED4 */
static bool keeps_subject(const struct edit *edit)
{
    const struct cell_volume *volume =
        catalog_volume_named(&edit->plane->catalog, edit->subject.name);
    return volume && memcmp(volume->record.identity.uuid, edit->subject.uuid, 16) == 0;
}

/* ED3. The name's own key covers the renames of nodes before release 0.5. */
static enum err make_command(struct edit *edit)
{
    char key[REGISTRY_KEY_MAX + 1];
    bool is_stale =
        edit->subject.name[0] && !keeps_subject(edit) && !MUTANT(command_follows_volume);
    INVARIANT(catalog_is_own(&edit->plane->catalog) && !edit->queued); /* PL1, ED3 */
    enum err err = is_stale ? ERR_STALE : edit->make(edit);
    if (!MUTANT(commands_unordered))
        edit_read(edit, COMMAND_KEY);
    if (edit->subject.name[0])
        edit_read(edit, record_key_text(key, "name", edit->subject.name));
    if (edit->write_count)
        edit_put_text(edit, COMMAND_KEY, edit->caller);
    return err;
}

static void try_again(struct env_timer *timer)
{
    try(OWNER(timer, struct edit, timer));
}

static void try(struct edit *edit)
{
    struct plane *plane = edit->plane;
    arena_reset(&edit->arena);
    edit->condition_count = edit->write_count = 0;
    edit->made_at = plane->catalog.revision;
    edit->made_ns = plane_now(plane);
    if (plane->registry && is_command(edit) && !catalog_is_own(&plane->catalog) && !is_late(edit)) {
        after(edit, AGAIN_NS, try_again);
        return;
    }
    if (!plane->registry || (is_command(edit) && !catalog_is_own(&plane->catalog)))
        edit->outcome = ERR_REGISTRY;
    else
        edit->outcome = is_command(edit) ? make_command(edit) : edit->make(edit);
    if (edit->outcome != OK || edit->dry_run) /* a refusal may rest on what has changed since */
        edit->write_count = 0;
    bool needs_check = edit->condition_count > 0 && (edit->outcome != OK || is_command(edit));
    if (edit->write_count > 0 || needs_check)
        send_change(edit);
    else
        end_soon(edit, edit->outcome);
}

/* Made from the same catalog, a command would only conflict again. */
static void await_catalog(struct env_timer *timer)
{
    struct edit *edit = OWNER(timer, struct edit, timer);
    const struct catalog *catalog = &edit->plane->catalog;
    bool stale = catalog->revision == edit->made_at || catalog_lags(catalog);
    INVARIANT(is_command(edit) && !edit->queued);
    if (stale && plane_now(edit->plane) - edit->made_ns < BLIND_NS)
        after(edit, POLL_NS, await_catalog);
    else
        try(edit);
}

static void take_turn(struct env_timer *timer)
{
    struct edit *edit = OWNER(timer, struct edit, timer);
    INVARIANT(!edit->in_doubt && edit->write_count == 0);
    if (is_late(edit))
        finish(edit, ERR_REGISTRY);
    else
        await_catalog(timer);
}

/* --- an unknown outcome --- */

/* ED1 */
static bool excludes_itself(const struct edit *edit)
{
    for (uint32_t i = 0; i < edit->write_count; i++)
        if (edit->writes[i].value.data && condition_on(edit, edit->writes[i].key))
            return true;
    return false;
}

static void resend(struct env_timer *timer)
{
    struct edit *edit = OWNER(timer, struct edit, timer);
    INVARIANT(edit->in_doubt && excludes_itself(edit));
    if (edit->plane->registry)
        send_change(edit);
    else
        finish(edit, ERR_TIMEOUT);
}

static void verify_next(struct edit *edit);

static void compare(struct registry_read *read)
{
    struct edit *edit = read->ctx;
    INVARIANT(edit->verified < edit->write_count);
    struct bytes wanted = edit->writes[edit->verified++].value;
    bool same = read->err == OK && (read->count > 0) == (wanted.data != NULL);
    if (same && read->count) {
        struct bytes stored = read->items[0].value;
        same = stored.len == wanted.len &&
               (!stored.len || memcmp(stored.data, wanted.data, stored.len) == 0);
        if (read->items[0].revision > edit->revision)
            edit->revision = read->items[0].revision;
    }
    if (same)
        verify_next(edit);
    else
        end_soon(edit, ERR_TIMEOUT);
}

/* Later edits overwrite these keys, so their values prove nothing. */
static bool only_orders(const char *key)
{
    return strcmp(key, COMMAND_KEY) == 0 || key_begins(key, PLACED_KEY "/");
}

/* The conflict may be with the edit's own earlier attempt: then all its writes are stored. */
static void verify_next(struct edit *edit)
{
    struct registry *registry = edit->plane->registry;
    INVARIANT(edit->in_doubt && edit->verified <= edit->write_count);
    while (edit->verified < edit->write_count && only_orders(edit->writes[edit->verified].key))
        edit->verified++;
    if (edit->verified == edit->write_count) {
        end_soon(edit, OK);
    } else if (registry && !edit->plane->stopping) {
        edit->read = (struct registry_read){
            .key = edit->writes[edit->verified].key, .done = compare, .ctx = edit};
        registry->ops->read(registry, &edit->read);
    } else {
        end_soon(edit, ERR_TIMEOUT);
    }
}

/* --- the registry's answer --- */

static bool outlasts_outage(const struct edit *edit)
{
    if (edit->plane->stopping)
        return false;
    return edit->repeatable ||
           (edit->awaited && edit->outcome == OK && (!edit->in_doubt || excludes_itself(edit)));
}

static void changed(struct registry_change *change)
{
    struct edit *edit = change->ctx;
    INVARIANT(change == &edit->change && !edit->queued);
    edit->revision = change->revision;
    edit->in_doubt |= change->err == ERR_TIMEOUT && edit->write_count > 0;
    bool identical = edit->in_doubt && !edit->repeatable; /* ED1 */
    bool broke = change->err == ERR_TIMEOUT || change->err == ERR_REGISTRY;
    bool again = change->err == ERR_CONFLICT || (broke && outlasts_outage(edit));
    if (identical && change->err == ERR_CONFLICT) {
        edit->revision = 0;
        verify_next(edit);
    } else if (!again || is_late(edit)) {
        finish(edit, edit->outcome != OK ? edit->outcome : change->err);
    } else if (broke) {
        after(edit, OUTAGE_NS, identical ? resend : try_again);
    } else if (is_command(edit)) {
        await_catalog(&edit->timer);
    } else {
        after(edit, AGAIN_NS, try_again);
    }
}

/* --- beginning --- */

void *edit_new(size_t size, struct plane *plane, enum err (*make)(struct edit *edit),
               void (*done)(struct edit *edit, enum err err))
{
    struct edit *edit = zalloc(size);
    INVARIANT(size >= sizeof *edit);
    *edit = (struct edit){.plane = plane, .cell = plane->cell, .make = make, .done = done};
    return edit;
}

void edit_as_command(struct edit *edit, const char *caller, const char *volume)
{
    const struct cell_volume *subject =
        volume ? catalog_volume_named(&edit->plane->catalog, volume) : NULL;
    INVARIANT(caller[0] != '\0');
    edit->awaited = true;
    (void)snprintf(edit->caller, sizeof edit->caller, "%s", caller);
    if (!subject || strcmp(subject->record.name, volume) != 0)
        return; /* a UUID stays with its volume */
    memcpy(edit->subject.name, subject->record.name, sizeof edit->subject.name);
    memcpy(edit->subject.uuid, subject->record.identity.uuid, sizeof edit->subject.uuid);
}

void edit_begin(struct edit *edit)
{
    struct edit **link = &edit->plane->edits;
    bool busy = false;
    for (; *link; link = &(*link)->next) {
        INVARIANT(*link != edit);
        busy |= is_command(*link);
    }
    *link = edit;
    edit->next = NULL;
    edit->in_doubt = false;
    edit->verified = 0;
    memset(&edit->timer, 0, sizeof edit->timer);
    arena_init(&edit->arena);
    edit->until_ns = plane_now(edit->plane) + CELL_REGISTRY_MS * CELL_MS;
    edit->queued = busy && is_command(edit); /* ED3 */
    if (!edit->queued)
        try(edit);
}

void edits_abandon(struct plane *plane)
{
    for (struct edit *edit = plane->edits, *next; edit; edit = next) {
        next = edit->next;
        arena_free(&edit->arena);
        free(edit);
    }
    plane->edits = NULL;
}
