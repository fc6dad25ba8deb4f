/* SPDX-License-Identifier: MIT
 *
 * volume_commands.c: creating, changing, renaming, deleting and restoring volumes; see command.h.
 */
#include <stdio.h>

#include "core/cell/admit.h"
#include "core/cell/advice.h"
#include "core/cell/command_private.h"
#include "core/cell/growth.h"
#include "core/cell/paths.h"
#include "core/cell/presence.h"
#include "core/cell/purge.h"
#include "core/cell/selection.h"
#include "core/cell/transfer.h"
#include "core/contract/node_name.h"
#include "core/contract/returning.h"
#include "core/membership/away.h"

static struct catalog *catalog_of(const struct cell_command *command)
{
    return &command->edit.plane->catalog;
}

/* CM1 */
static void take_name(struct cell_command *command)
{
    char key[REGISTRY_KEY_MAX + 1], uuid[33];
    INVARIANT(!command->record.deleted && command->edit.write_count > 0);
    record_uuid_print(command->record.identity.uuid, uuid);
    edit_expect(&command->edit, record_key_text(key, "name", command->record.name), 0);
    edit_put_text(&command->edit, key, uuid);
}

static void free_name(struct cell_command *command, const struct cell_volume *volume)
{
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(!volume->record.deleted && command->edit.write_count > 0);
    INVARIANT(command->record.deleted ||
              strcmp(command->record.name, volume->record.name) != 0); /* CM1 */
    edit_delete(&command->edit, record_key_text(key, "name", volume->record.name));
}

static bool is_taken(const struct catalog *catalog, const char *name)
{
    const struct cell_volume *volume = catalog_volume_named(catalog, name);
    return volume && !volume->record.deleted;
}

static enum err parse_contract(struct cell_command *command, struct contract *contract)
{
    struct contract_fault fault;
    INVARIANT(command->contract != NULL);
    enum err err = contract_parse(bytes_from(command->contract), contract, &fault);
    return err == OK ? OK : err_say(&command->why, err, "%s", fault.text);
}

/* The nodes were there when the request was read. */
static enum err check_pins(struct cell_command *command)
{
    for (uint32_t i = 0; i < command->on.count; i++)
        if (!catalog_node(catalog_of(command), command->on.nodes[i]))
            return err_say(&command->why, ERR_NOENT, "Node %u has left the cell. Name another one.",
                           command->on.nodes[i]);
    return OK;
}

/* --- create --- */

enum err command_plan_volume(struct cell_command *command)
{
    struct plane *plane = command->edit.plane;
    struct contract contract;
    struct placement_on replicas;
    const struct selection_wish wish = {command->selector, &contract, NULL};
    const struct applicant applicant = {.name = command->name,
                                        .uuid = command->identity.uuid,
                                        .contract = &contract,
                                        .on = &command->on};
    INVARIANT(command->kind == COMMAND_CREATE);
    enum err err = parse_contract(command, &contract);
    if (err == OK)
        err = wish.selector ? selection_choose(&plane->catalog, &wish, &command->on, &command->why)
                            : check_pins(command);
    if (err == OK)
        err = admit_volume(plane, &applicant, &replicas, &command->why);
    if (err != OK)
        return err;
    INVARIANT(replicas.count >= contract.least && replicas.count <= contract.replicas);
    command->record = (struct record_volume){.identity = command->identity,
                                             .contract = bytes_from(command->contract),
                                             .replica_count = replicas.count,
                                             .created = command->identity.created,
                                             .made_by = plane->catalog.self,
                                             .root_uid = command->root_uid,
                                             .root_gid = command->root_gid,
                                             .charter = command->charter};
    memcpy(command->record.name, command->name, sizeof command->name);
    memcpy(command->record.replicas, replicas.nodes, sizeof *replicas.nodes * replicas.count);
    command->missing = places_missing(&plane->catalog, &command->on, contract.replicas);
    return OK;
}

enum err apply_create(struct cell_command *command)
{
    enum err err = command_plan_volume(command);
    if (err != OK)
        return err;
    if (edit_read_volume(&command->edit, command->identity.uuid))
        return err_say(&command->why, ERR_EXIST, "There is a volume with that UUID already.");
    edit_put_volume(&command->edit, &command->record);
    take_name(command);
    if (command->on.count) /* beside the record, which older nodes would write without it */
        selection_put(&command->edit, command->identity.uuid, &command->on, command->selector);
    return paths_apply(command, NULL);
}

/* --- set --- */

struct setting {
    struct cell_command *command;
    const struct cell_volume *volume;
    struct contract contract;
    bool new_witness;
    bool replaces_on;
    struct placement_on on; /* from now on */
    const char *selector;
};

static enum err set_text(struct setting *s)
{
    struct cell_command *command = s->command;
    const struct cell_volume *volume = s->volume;
    struct record_volume *record = &command->record;
    struct contract_fault fault;
    if (command->was && strcmp(command->was, volume->text) != 0)
        return err_say(
            &command->why, ERR_CONFLICT,
            "Another command has changed the contract meanwhile; check it, and try again.");
    enum err err = parse_contract(command, &s->contract);
    if (err != OK)
        return err;
    if (volume->sound &&
        (err = contract_change_legal(&volume->contract, &s->contract, &fault)) != OK)
        return err_say(&command->why, err, "%s", fault.text);
    record->contract = bytes_from(command->contract);
    record->returns_to_log =
        volume->sound && volume->contract.data == DATA_CHUNKS && s->contract.data == DATA_LOG;
    if (record->returns_to_log) {
        char *text = arena_alloc(&command->edit.arena, CONTRACT_PRINT_MAX);
        record->contract = bytes_from(contract_print_returning(&s->contract, text));
        s->contract.data = DATA_CHUNKS;
    }
    s->new_witness =
        volume->sound && !contract_same_node(volume->contract.witness, s->contract.witness);
    return OK;
}

/* By the request; or by the volume's own selector, to take in a new witness. */
static enum err set_pins(struct setting *s)
{
    struct cell_command *command = s->command;
    const char *own = selection_of(catalog_of(command), s->volume);
    s->selector = command->replaces_on ? command->selector : s->new_witness && own[0] ? own : NULL;
    s->replaces_on = command->replaces_on || s->selector;
    s->on = command->replaces_on ? command->on : s->volume->on;
    const struct selection_wish wish = {s->selector, &s->contract, s->volume};
    return wish.selector ? selection_choose(catalog_of(command), &wish, &s->on, &command->why)
                         : check_pins(command);
}

/* A change that leaves the placement as it is passes, also while racks are missing. */
static enum err check_domains(const struct setting *s, struct store_error *why)
{
    const struct contract *before = &s->volume->contract, *contract = &s->contract;
    const struct catalog *catalog = catalog_of(s->command);
    if (!s->replaces_on && contract->by_rack == before->by_rack &&
        contract->replicas <= before->replicas)
        return OK;
    if (contract->data == DATA_CHUNKS && s->on.count && s->on.count < contract->replicas)
        return err_say(why, ERR_NO_VIEW,
                       "With data = chunks, each of the %u replicas of a chunk needs a node, and "
                       "the volume would have %u. Name more nodes, or lower replicas.",
                       contract->replicas, s->on.count);
    enum err err = places_have_racks(catalog, contract, &s->on, why);
    return err == OK ? departure_allows(catalog, &s->volume->record, contract, &s->on, why) : err;
}

static enum err check_pin_count(const struct setting *s, struct store_error *why)
{
    INVARIANT(s->replaces_on);
    if (contract_traits(&s->contract)->byzantine)
        return err_say(why, ERR_CONTRACT,
                       "Only the volume's owner can replace its replicas. "
                       "That needs a newer version of the pactfs command.");
    if (s->on.count && s->on.count < s->contract.least)
        return err_say(
            why, ERR_NO_VIEW,
            "The contract needs %u replicas to write, and %u %s named: changes would wait.",
            s->contract.least, s->on.count, s->on.count == 1 ? "node is" : "nodes are");
    return OK;
}

static enum err check_setting(struct setting *s, struct store_error *why)
{
    const struct catalog *catalog = catalog_of(s->command);
    const struct contract *before = &s->volume->contract, *contract = &s->contract;
    enum err err = OK;
    if (s->new_witness)
        err = places_witness_may_move(s->command->edit.plane, s->volume, contract, why);
    if (err == OK)
        err = set_pins(s);
    if (err == OK && (s->replaces_on || s->new_witness))
        err = places_sound(catalog, contract, &s->on, why);
    if (err == OK)
        err = check_domains(s, why);
    if (err == OK && (s->replaces_on || !cold_equal(&before->cold, &contract->cold) ||
                      contract->by_rack != before->by_rack))
        err = admit_cold(s->command->edit.plane, contract, &s->on, why);
    return err == OK && s->replaces_on ? check_pin_count(s, why) : err;
}

static void note_cost(const struct setting *s)
{
    struct cell_command *command = s->command;
    const struct cell_volume *volume = s->volume;
    struct contract before = volume->sound ? volume->contract : s->contract;
    if (volume->record.min_replicas_due && volume->record.min_replicas_due <= before.replicas)
        before.least = volume->record.min_replicas_due; /* it is on its way there: growth.c */
    command->before.replicas =
        before.replicas - places_missing(catalog_of(command), &volume->on, before.replicas);
    command->before.failures = advice_survived(&before, command->before.replicas);
    command->after.replicas = s->contract.replicas - command->missing;
    command->after.failures = advice_survived(&s->contract, command->after.replicas);
}

/* CM6. Of too many replicas, placement drops those that are away first. */
static enum err check_unsent(const struct setting *s)
{
    struct cell_command *command = s->command;
    const struct cell_volume *volume = s->volume;
    const struct record_volume *record = &volume->record;
    const bool shrinks = volume->sound && s->contract.replicas < volume->contract.replicas &&
                         s->contract.replicas < record->replica_count;
    uint32_t first = 0, count = 0;
    command->loses.text[0] = '\0';
    for (const uint32_t *node = record->replicas; node < record->replicas + record->replica_count;
         node++)
        if (placement_allows(&volume->on, *node) && (shrinks || !placement_allows(&s->on, *node)) &&
            catalog_node(catalog_of(command), *node) &&
            advice_may_have_unsent(command->edit.plane, volume, *node) && count++ == 0)
            first = *node;
    if (first)
        advice_say_unsent(catalog_of(command), volume, first, count - 1, &command->loses);
    return command_check_loss(command);
}

bool command_may_unpin(const struct plane *plane, const struct cell_volume *volume)
{
    /* The checks only read the plane. */
    struct cell_command command = {.edit.plane = (struct plane *)(uintptr_t)plane,
                                   .replaces_on = true};
    struct setting s = {.command = &command, .volume = volume, .contract = volume->contract};
    return check_setting(&s, &command.why) == OK;
}

enum err apply_set(struct cell_command *command, const struct cell_volume *volume)
{
    char key[REGISTRY_KEY_MAX + 1];
    const uint8_t *uuid = command->identity.uuid;
    struct setting s = {.command = command, .volume = volume};
    enum err err = set_text(&s);
    if (err == OK)
        err = check_setting(&s, &command->why);
    if (err == OK)
        err = check_unsent(&s);
    if (err != OK)
        return err;
    growth_defer(volume, &command->record, &command->edit.arena);
    edit_put_volume(&command->edit, &command->record);
    if (s.replaces_on)
        selection_put(&command->edit, uuid, &s.on, s.selector);
    if (command->replaces_on) /* CM5: the new choice replaces earlier ones */
        edit_delete(&command->edit, record_key_uuid(key, "chosen", uuid));
    command->missing = places_missing(catalog_of(command), &s.on, s.contract.replicas);
    command->pinned = s.on.count > 0;
    note_cost(&s);
    return OK;
}

/* --- rename --- */

static enum err check_rename(const struct cell_command *command, const struct cell_volume *volume,
                             struct store_error *why)
{
    const struct plane *plane = command->edit.plane;
    const char *name = volume->record.name;
    if (volume->record.deleted)
        return err_say(why, ERR_NO_VOLUME,
                       "The volume '%s' is deleted. Restore it first: pactfs volume restore %s",
                       name, name);
    if (strcmp(name, command->name) == 0)
        return err_say(why, ERR_EXIST, "The volume is called '%s' already.", name);
    if (is_taken(&plane->catalog, command->name))
        return err_say(why, ERR_EXIST,
                       "There is a volume '%s' already. Choose another name, or rename that volume "
                       "first.",
                       command->name);
    if (export_state(&plane->catalog, command->identity.uuid) == EXPORT_COPYING ||
        view_is_away(&volume->view) || volume->record.move.to)
        return err_say(why, ERR_BUSY, /* CM4; another cell has reserved the name */
                       "The volume '%s' is moving, so it cannot be renamed. Wait for the move, or "
                       "cancel it: pactfs volume move %s --cancel",
                       name, name);
    return OK;
}

/* Everything but name/NAME refers to a volume by its UUID. */
enum err apply_rename(struct cell_command *command, const struct cell_volume *volume)
{
    INVARIANT(record_name_sound(command->name));
    enum err err = check_rename(command, volume, &command->why);
    if (err != OK)
        return err;
    INVARIANT(!volume->record.move.to && !volume->record.deleted); /* CM4 */
    memcpy(command->old_name, volume->record.name, sizeof command->old_name);
    memcpy(command->record.name, command->name, sizeof command->name);
    edit_put_volume(&command->edit, &command->record);
    take_name(command);
    free_name(command, volume);
    return OK;
}

/* --- delete, restore --- */

enum err apply_delete(struct cell_command *command, const struct cell_volume *volume)
{
    const struct plane *plane = command->edit.plane;
    if (volume->record.deleted)
        return err_say(&command->why, ERR_NO_VOLUME, "The volume '%s' is deleted already.",
                       volume->record.name);
    command->record.deleted = plane->ops->latest(plane);
    INVARIANT(command->record.deleted != 0);
    edit_put_volume(&command->edit, &command->record);
    free_name(command, volume);
    return OK;
}

static void choose_free_name(const struct catalog *catalog, char name[RECORD_NAME_MAX])
{
    size_t stem = strnlen(name, RECORD_NAME_MAX - sizeof "-restored-4294967295");
    (void)snprintf(name + stem, RECORD_NAME_MAX - stem, "-restored");
    for (unsigned n = 2; is_taken(catalog, name); n++)
        (void)snprintf(name + stem, RECORD_NAME_MAX - stem, "-restored-%u", n);
    INVARIANT(record_name_sound(name));
}

enum err apply_restore(struct cell_command *command, const struct cell_volume *volume)
{
    const struct catalog *catalog = catalog_of(command);
    struct record_volume *record = &command->record;
    if (!record->deleted)
        return err_say(&command->why, ERR_EXIST, "The volume '%s' is not deleted.", record->name);
    record->deleted = 0;
    if (command->name[0])
        memcpy(record->name, command->name, sizeof record->name);
    else if (is_taken(catalog, record->name))
        choose_free_name(catalog, record->name);
    if (is_taken(catalog, record->name))
        return err_say(&command->why, ERR_EXIST,
                       "There is another volume '%s' now; give this one another name.",
                       record->name);
    enum err err = places_have_slots(command->edit.plane, record, &command->why); /* CM2 */
    if (err == OK && volume->sound)
        err = departure_allows(catalog, record, &volume->contract, &volume->on, &command->why);
    if (err != OK)
        return err;
    edit_put_volume(&command->edit, record);
    take_name(command);
    purge_unmark(&command->edit, volume);
    return OK;
}

/* --- release --- */

enum err apply_release(struct cell_command *command, const struct cell_volume *volume)
{
    if (!volume->record.chunks_held)
        return err_say(
            &command->why, ERR_INVAL,
            "'%s' has no chunks to release: only a volume with data = chunks has, after a rescue.",
            volume->record.name);
    command->record.chunks_held = false;
    edit_put_volume(&command->edit, &command->record);
    return OK;
}
