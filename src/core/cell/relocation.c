/* SPDX-License-Identifier: MIT
 *
 * relocation.c: an administrator moves a replica, or chooses the primary; see command.h. The
 * command only records the move. The volume's primary carries it out (core/membership/move.h).
 */
#include <stdio.h>

#include "core/cell/advice.h"
#include "core/cell/command_private.h"
#include "core/cell/controllers.h"

enum err command_may_relocate(const struct cell_volume *volume, struct store_error *why)
{
    const char *name = volume->record.name;
    struct store_error lacks;
    if (volume->record.deleted)
        return err_say(why, ERR_NO_VOLUME,
                       "'%s' is deleted. To restore it: pactfs volume restore %s", name, name);
    if (!volume->sound)
        return err_say(why, ERR_NOTSUP, "A newer version of PactFS wrote the contract of '%s'.",
                       name);
    if (contract_offers(&volume->contract, FEATURE_MOVE, name, &lacks) != OK)
        return err_say(why, ERR_NOTSUP,
                       "%s. To move a replica to another node: pactfs volume set %s --on NODES",
                       lacks.text, name);
    if (!volume->view.number)
        return err_say(why, ERR_NO_VIEW, "No node serves '%s' yet. See: pactfs volume show %s",
                       name, name);
    return OK;
}

static enum err check_source(struct plane *plane, const struct cell_volume *volume, uint32_t from,
                             struct store_error *why)
{
    const char *name = volume->record.name, *node = catalog_node_name(&plane->catalog, from);
    struct places_view view;
    places_look(plane, volume, &view);
    if (!volume_names(volume, from))
        return err_say(why, ERR_INVAL, "Node %s has no replica of '%s'. See: pactfs volume show %s",
                       node, name, name);
    if (places_is_witness(&view, from))
        return err_say(why, ERR_INVAL,
                       "Node %s is a witness of '%s', and has no data to move. To replace it, name "
                       "the nodes: pactfs volume set %s --on NODE,NODE...",
                       node, name, name);
    if (contract_mentions(&volume->contract, node))
        return err_say(why, ERR_CONTRACT,
                       "The contract of '%s' gives votes to %s by name, so that replica stays. "
                       "Move another one, with --from.",
                       name, node);
    return OK;
}

static enum err check_target(const struct plane *plane, const struct cell_volume *volume,
                             uint32_t to, struct store_error *why)
{
    const struct catalog *catalog = &plane->catalog;
    const struct cell_node *row = catalog_node(catalog, to);
    const char *name = volume->record.name, *node = catalog_node_name(catalog, to);
    if (volume_names(volume, to))
        return err_say(why, ERR_EXIST,
                       "Node %s has a replica of '%s' already. Name a node that has none; or, "
                       "without --from, make it the primary: pactfs volume move %s %s",
                       node, name, name, node);
    if (!row || row->record.leaving)
        return err_say(why, ERR_INVAL, "Node %s is leaving the cell. Name another node.", node);
    if (!catalog_alive(catalog, to))
        return err_say(why, ERR_UNREACHABLE,
                       "Node %s is not running. Start it, or name another node.", node);
    if (!placement_allows(&volume->on, to))
        return err_say(why, ERR_CONTRACT,
                       "The replicas of '%s' are pinned to other nodes than %s. Unpin them first: "
                       "pactfs volume set %s --on any",
                       name, node, name);
    if (catalog_load(catalog, to).replicas >= plane->replicas_max)
        return err_say(why, ERR_LIMIT,
                       "Node %s has %u replicas, which is the maximum. Name another node.", node,
                       plane->replicas_max);
    return OK;
}

static enum err check_count(const struct cell_volume *volume, struct store_error *why)
{
    const struct record_volume *record = &volume->record;
    uint32_t wanted = volume->contract.replicas;
    if (record->replica_count < wanted)
        return err_say(why, ERR_NO_VIEW,
                       "'%s' has only %u of its %u replicas, so none can move. Start or add "
                       "nodes; see: pactfs volume show %s",
                       record->name, record->replica_count, wanted, record->name);
    if (record->replica_count == GROUP_MAX) {
        struct line line = {.buf = why->text, .size = sizeof why->text};
        line_add(&line,
                 "'%s' has %u replicas, which is the maximum, and a move needs one more for a "
                 "while. Leave it as it is",
                 record->name, GROUP_MAX);
        if (volume->contract.replicas == GROUP_MAX)
            advice_add_fewer(&line, record->name, &volume->contract, GROUP_MAX - 1);
        return ERR_LIMIT;
    }
    return OK;
}

static enum err check_space(struct cell_command *command, const struct cell_volume *volume)
{
    const struct cell_node *row = catalog_node(&command->edit.plane->catalog, command->move.to);
    INVARIANT(row != NULL);
    INVARIANT(!row->record.leaving && !volume_names(volume, command->move.to));
    uint64_t available = places_free_bytes(row), needed = command->bytes + ASSIGNMENT_ROOM_EXTRA;
    if (available >= needed)
        return OK;
    return err_say(&command->why, ERR_NOSPC,
                   "Node %s has %llu MiB free, and a replica of '%s' needs %llu MiB. Free some "
                   "space there, which the cell notices within a minute, or name another node.",
                   row->record.name, (unsigned long long)(available >> 20), volume->record.name,
                   (unsigned long long)(needed >> 20));
}

static enum err check(struct cell_command *command, const struct cell_volume *volume)
{
    struct plane *plane = command->edit.plane;
    const struct replica_move *other = &volume->record.move, *move = &command->move;
    struct store_error *why = &command->why;
    if (other->to) /* CM4 */
        return err_say(why, ERR_BUSY,
                       "'%s' is moving from %s to %s. Wait for the end of that move, or: pactfs "
                       "volume move %s --cancel",
                       volume->record.name, catalog_node_name(&plane->catalog, other->from),
                       catalog_node_name(&plane->catalog, other->to), volume->record.name);
    enum err err = check_target(plane, volume, move->to, why);
    if (err == OK)
        err = check_source(plane, volume, move->from, why);
    if (err == OK)
        err = check_count(volume, why);
    return err == OK ? check_space(command, volume) : err;
}

/* CM5. With `primary` 0, an earlier choice of the primary stays. */
static void put_choice(struct cell_command *command, uint32_t primary)
{
    char key[REGISTRY_KEY_MAX + 1], number[12];
    record_key_uuid(key, "chosen", command->identity.uuid);
    (void)snprintf(number, sizeof number, "%u", primary);
    if (primary || !edit_read(&command->edit, key)->revision)
        edit_put_text(&command->edit, key, number);
}

/* Asking for the same move again changes nothing. */
static bool is_recorded(const struct replica_move *wanted, const struct replica_move *move)
{
    return move->to == wanted->to && !move->cancelled &&
           (wanted->primary || move->from == wanted->from);
}

/* CM2: the target counts in its node's load from the start. */
static void begin_move(struct record_volume *record, struct replica_move move)
{
    INVARIANT(record->replica_count < GROUP_MAX && !record->move.to);
    record->move = move;
    record->replicas[record->replica_count++] = move.to;
}

enum err apply_relocate(struct cell_command *command, const struct cell_volume *volume)
{
    struct replica_move *move = &command->record.move;
    const char *name = volume->record.name;
    enum err err = command_may_relocate(volume, &command->why);
    if (err != OK)
        return err;
    if (command->move.cancelled && !move->to)
        return err_say(&command->why, ERR_NOENT, "'%s' is not moving. See: pactfs volume show %s",
                       name, name);
    if (command->move.cancelled)
        move->cancelled = true;
    else if (!is_recorded(&command->move, move) && (err = check(command, volume)) == OK)
        begin_move(&command->record, command->move);
    if (err != OK)
        return err;
    INVARIANT(move->to && move->from != move->to);
    edit_put_volume(&command->edit, &command->record);
    put_choice(command, move->primary && !move->cancelled ? move->to : 0);
    return OK;
}

enum err apply_choose(struct cell_command *command, const struct cell_volume *volume)
{
    INVARIANT(command->node != 0);
    enum err err = command_may_relocate(volume, &command->why);
    if (err == OK)
        put_choice(command, command->node);
    return err;
}
