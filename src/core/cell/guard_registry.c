/* SPDX-License-Identifier: MIT
 *
 * guard_registry.c: a replica gives the registry back a view, or a volume, that it has lost. A
 * change that fails is not repeated: the next tick judges anew.
 */
#include <stdio.h>

#include "core/cell/guard_private.h"
#include "core/membership/unseen.h"

struct keys {
    char uuid[33], volume[REGISTRY_KEY_MAX + 1], view[REGISTRY_KEY_MAX + 1];
};

static struct keys keys_of(const struct record_volume *record)
{
    struct keys keys;
    record_uuid_print(record->identity.uuid, keys.uuid);
    record_key_text(keys.volume, "volume", keys.uuid);
    record_key_text(keys.view, "view", keys.uuid);
    return keys;
}

static void send(struct guard *guard, struct registry_change change)
{
    guard->state = GUARD_CHANGING;
    guard->change = change;
    guard->change.ctx = guard;
    guard->options.registry->ops->change(guard->options.registry, &guard->change);
}

/* --- a view --- */

static void corrected(struct registry_change *change)
{
    struct guard *guard = change->ctx;
    char view[256], line[sizeof view + 64];
    INVARIANT(guard->state == GUARD_CHANGING);
    guard_pause(guard, GUARD_AGAIN_NS);
    if (change->err != OK)
        return;
    MARK(registry_corrected);
    snprintf(line, sizeof line, "this replica was ahead of the registry, which now has %s",
             view_print(&guard->next, view, sizeof view));
    guard->options.ops->say(guard->options.ctx, line);
}

void guard_correct(struct guard *guard, const struct guard_facts *facts, enum correction cause)
{
    const bool takes_over = cause == CORRECTION_TAKEOVER;
    char incarnation[REGISTRY_KEY_MAX + 1];
    struct record_volume record = *facts->record;
    const struct keys keys = keys_of(&record);
    struct arena arena;
    INVARIANT(guard->state == GUARD_IDLE && view_sound(&guard->next));
    if (!facts->revision || record.deleted || facts->view_revision != guard->view_revision ||
        facts->view->number >= guard->next.number || (takes_over && !guard->face.standing.compared))
        return;
    for (uint32_t i = 0; i < guard->next.count && record.replica_count < GROUP_MAX; i++)
        if (!replica_is_assigned(facts, guard->next.members[i]))
            record.replicas[record.replica_count++] = guard->next.members[i];
    arena_init(&arena);
    const struct registry_condition conditions[] = {
        {keys.view, guard->view_revision}, /* GU3 */
        {keys.volume, facts->revision},
        {record_key_number(incarnation, "incarnation", facts->self),
         guard->face.standing.revision}};
    const struct registry_write writes[] = {
        {keys.view, record_encode_view(&guard->next, &arena), false},
        {keys.volume, record_encode_volume(&record, &arena), false}};
    bool adds = record.replica_count != facts->record->replica_count;
    send(guard, (struct registry_change){.conditions = conditions,
                                         .condition_count = takes_over ? 3 : 2,
                                         .writes = writes,
                                         .write_count = adds ? 2 : 1,
                                         .done = corrected});
    arena_free(&arena);
}

/* --- a volume --- */

/* Without a view, the first replica would create the volume anew. */
static struct view last_view(const struct guard *guard, const struct record_volume *record)
{
    struct view view = {.number = view_beyond_unseen(0), .primary = record->replicas[0]};
    if (guard->options.lineage->view.number)
        return guard->options.lineage->view;
    for (uint32_t i = 0; i < record->replica_count; i++)
        view_add(&view, record->replicas[i]);
    return view;
}

static void registered(struct registry_change *change)
{
    struct guard *guard = change->ctx;
    INVARIANT(guard->state == GUARD_CHANGING);
    guard_pause(guard, 0);
    if (change->err == OK)
        guard->options.ops->say(guard->options.ctx,
                                "the registry had lost it; it is registered again");
}

static void register_again(struct guard *guard, const struct guard_facts *facts)
{
    struct record_volume record = *facts->record;
    const struct keys keys = keys_of(&record);
    const struct view view = last_view(guard, &record);
    char name[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    INVARIANT(facts->gone && view_sound(&view));
    if (facts->name_is_taken)
        snprintf(record.name, sizeof record.name, "%.50s-%.8s", facts->record->name, keys.uuid);
    record_key_text(name, "name", record.name);
    arena_init(&arena);
    const struct registry_condition conditions[] = {
        {guard->purged, 0}, {name, 0}, {keys.volume, 0}};
    /* In this order, so that no node sees the volume without its view. */
    const struct registry_write writes[] = {
        {keys.view, record_encode_view(&view, &arena), false},
        {name, bytes_from(keys.uuid), false},
        {keys.volume, record_encode_volume(&record, &arena), false}};
    size_t skipped = is_byzantine(facts) ? 1 : 0; /* its charter has the view */
    send(guard, (struct registry_change){.conditions = conditions,
                                         .condition_count = 3,
                                         .writes = writes + skipped,
                                         .write_count = 3 - skipped,
                                         .done = registered});
    arena_free(&arena);
}

static void tombstone_read(struct registry_read *read)
{
    struct guard *guard = read->ctx;
    struct guard_facts facts = guard_look(guard);
    INVARIANT(guard->state == GUARD_CHANGING);
    guard_pause(guard, 0);
    if (read->err != OK || !facts.gone || facts.state != REPLICA_CLOSED)
        return;
    if (read->count || !facts.may_have_lost) /* GU2 */
        guard->fate = read->count ? REPLICA_PURGED : REPLICA_UNKNOWN;
    else if (facts.record->replica_count)
        register_again(guard, &facts);
}

void guard_look_up(struct guard *guard, const struct guard_facts *facts)
{
    INVARIANT(guard->state == GUARD_IDLE && facts->gone);
    if (facts->state != REPLICA_CLOSED || !facts->examined || !facts->knows_volumes)
        return;
    record_key_uuid(guard->purged, "purged", facts->record->identity.uuid);
    guard->state = GUARD_CHANGING;
    guard->read =
        (struct registry_read){.key = guard->purged, .done = tombstone_read, .ctx = guard};
    guard->options.registry->ops->read(guard->options.registry, &guard->read);
}
