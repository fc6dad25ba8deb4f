/* SPDX-License-Identifier: MIT
 *
 * order.c: see order.h.
 */
#include "node/cell/volumes/order.h"

#include <stdlib.h>

#include "core/contract/pages.h"
#include "io/json.h"
#include "node/cell/cell_private.h"

void *order_new(size_t size, struct ask *ask, enum command_kind kind,
                const struct cell_volume *volume, void (*done)(struct edit *edit, enum err err))
{
    INVARIANT(size >= sizeof(struct order) && !volume == (kind == COMMAND_CREATE));
    struct order *order = ask_command(size, ask, kind, done);
    order->ask = ask;
    if (volume)
        order->command.identity = volume->record.identity;
    return order;
}

void order_finish(struct order *order, json_t *answer)
{
    if (order->command.old_path[0])
        json_object_set_new(answer, "old_path", json_string(order->command.old_path));
    if (order->command.new_path[0])
        json_object_set_new(answer, "path", json_string(order->command.new_path));
    ask_finish(order->ask, answer);
    free(order->text);
    free(order);
}

void order_fail(struct order *order, enum err err)
{
    ask_fail_command(order->ask, &order->command, err);
    free(order->text);
    free(order);
}

static enum err read_contract(struct order *order, struct contract *contract)
{
    const char *text = json_get_string(order->ask->json, "contract");
    struct store_error *why = &order->command.why;
    struct contract_fault fault;
    if (!text)
        return err_say(why, ERR_CONTRACT, "The request has no 'contract'.");
    if (contract_parse(bytes_from(text), contract, &fault) != OK)
        return err_say(why, ERR_CONTRACT, "%s", fault.text);
    if (!contract_traits(contract)->replicated)
        return err_say(why, ERR_CONTRACT,
                       "preset local is for a single machine (pactfs up); in a cell, use another "
                       "one, such as preset strong.");
    char printed[CONTRACT_PRINT_MAX]; /* see PAGES_LINE */
    contract_print_portable(contract, printed, sizeof printed);
    order->command.contract = order->text =
        allocated(strdup(contract->page_cache ? printed : text));
    return OK;
}

static enum err read_nodes(struct order *order, const json_t *list)
{
    struct cell_command *command = &order->command;
    struct placement_on *on = &command->on;
    if (json_array_size(list) == 1)
        command->selector = json_string_value(json_array_get(list, 0));
    for (size_t i = 0; !command->selector && i < json_array_size(list); i++) {
        uint32_t node = (uint32_t)json_integer_value(json_array_get(list, i));
        if (!cell_node(order->ask->cell, node) || on->count == GROUP_MAX ||
            (on->count && placement_allows(on, node)))
            return err_say(&command->why, ERR_USAGE,
                           "Name up to %u nodes of the cell for the replicas, and each only once.",
                           GROUP_MAX);
        on->nodes[on->count++] = node;
    }
    return OK;
}

enum err order_read(struct order *order, const json_t *list, struct contract *contract)
{
    enum err err = read_contract(order, contract);
    order->command.path = json_get_string(order->ask->json, "path");
    return err == OK ? read_nodes(order, list) : err;
}
