/* SPDX-License-Identifier: MIT
 *
 * cells_contact.c: the nodes of a standby's two cells call each other (core/cell/contact.h). They
 * share the catalog of their cell's operator. A call, or the link, connects only to a node's
 * present address, and only through the firewall of the calling cell. Neither obstacle ends with
 * the run's faults. CL4 of cells_standby.c is the invariant.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/cell/contact.h"
#include "sim/cells/cells.h"

#define MS         UINT64_C(1000000)
#define TRAVEL_MS  200u /* of a notice, at most */
#define TIMEOUT_NS (1500 * MS)
#define SETTLE_NS  (5000 * MS) /* the leases that an old cell has given outlast its service */

struct caller {
    struct contacts contacts; /* first */
    struct cells *cells;
    uint32_t cell;
    struct cluster_node *node;
};

struct journey {
    struct env_timer timer; /* first */
    LIST_ENTRY(journey) link;
    struct caller *from, *to; /* to: NULL until a node is reached */
    struct contact_call call;
    struct bytes notice; /* the call's, and then the answer's */
    uint8_t bytes[PARTNER_BYTES];
};

struct cells_contact {
    struct env_timer timer; /* first */
    struct cells *cells;
    struct caller *callers; /* by the node's number, from CLUSTER_FIRST */
    LIST_HEAD(, journey) journeys;
    uint32_t networks[2]; /* part of each cell's addresses */
    bool walled[2];       /* the cell cannot connect to the other */
    uint64_t lost;        /* the link has no present address of these nodes */
    bool deletes;
    uint64_t unsettled_ns; /* when two cells last served, or a client was in the second */
};

static uint32_t draw_below(struct cells *cells, uint32_t bound)
{
    return chance_below(&cells->operator.chance, bound);
}

static bool happens(struct cells *cells, const char *option)
{
    const uint64_t percent = scenario_option_number(cells->system.run->scenario, option, 0);
    return percent && draw_below(cells, 100) < percent;
}

/* --- addresses --- */

static const char *address_of(const struct cells *cells, uint32_t node, char out[RECORD_ADDR_MAX])
{
    (void)snprintf(out, RECORD_ADDR_MAX, "node%u.net%u:1", node,
                   cells->contact->networks[cell_of_node(cells, node)]);
    return out;
}

static bool names(const struct cells *cells, const struct ring_location *location, uint32_t node)
{
    char address[RECORD_ADDR_MAX];
    address_of(cells, node, address);
    for (uint32_t i = 0; i < location->address_count; i++)
        if (strcmp(location->addresses[i], address) == 0)
            return true;
    return false;
}

void contact_locate(const struct cells *cells, uint32_t cell, struct ring_location *out)
{
    for (uint32_t i = 0; cells->contact && i < cells->nodes && i < RING_ADDRESSES; i++) {
        address_of(cells, cells->clusters[cell]->assigned[i], out->addresses[i]);
        out->address_count = i + 1;
    }
}

/* Has the cell the other's present addresses, for that record of its own? */
static bool knows_other(const struct cells *cells, uint32_t cell, const char *direction)
{
    const struct catalog *catalog = &cells->operator.planes[cell].catalog;
    const struct transfer t = transfer_of(catalog, cells->identity.uuid);
    const struct ring_location location =
        partner_location(catalog, strcmp(direction, MIGRATION_IN) == 0 ? &t.in : &t.out);
    return names(cells, &location, cells->clusters[1 - cell]->assigned[0]);
}

static void update_links(struct cells *cells)
{
    struct cells_contact *contact = cells->contact;
    contact->lost = 0;
    for (uint32_t cell = 0; cell < 2; cell++)
        if (contact->networks[cell] && !knows_other(cells, 1 - cell, MIGRATION_IN))
            contact->lost |= ((UINT64_C(1) << cells->nodes) - 1)
                             << cells->clusters[cell]->place.first;
}

bool contact_link_reaches(const struct cells *cells, uint32_t node)
{
    const struct cells_contact *contact = cells->contact;
    return !contact ||
           !(contact->walled[1 - cell_of_node(cells, node)] || (contact->lost >> node & 1));
}

/* --- calls --- */

static bool runs(const struct caller *caller)
{
    return caller->node->base.up && !caller->node->base.ending &&
           !sim_crashed(caller->node->base.env) && !sim_paused(caller->node->base.env);
}

static bool are_connected(const struct caller *from, const struct caller *to)
{
    struct sim *sim = from->cells->system.run->sim;
    return runs(from) && runs(to) && !from->cells->contact->walled[from->cell] &&
           !sim_net_is_cut(sim, from->node->number, to->node->number) &&
           !sim_net_is_cut(sim, to->node->number, from->node->number);
}

static void travel(struct journey *journey, void (*fire)(struct env_timer *timer), uint64_t ns)
{
    struct env *env = journey->from->cells->operator.env;
    journey->timer.fire = fire;
    env->ops->timer_start(env, &journey->timer, ns);
}

static void answer_arrives(struct env_timer *timer)
{
    struct journey *journey = (struct journey *)timer;
    const bool arrives = journey->to && are_connected(journey->from, journey->to);
    contacts_answered(&journey->from->contacts, &journey->call,
                      arrives ? journey->notice : (struct bytes){NULL, 0});
    LIST_REMOVE(journey, link);
    free(journey);
}

static void call_arrives(struct env_timer *timer)
{
    struct journey *journey = (struct journey *)timer;
    struct cells *cells = journey->from->cells;
    const uint32_t other = 1 - journey->from->cell, first = draw_below(cells, cells->nodes);
    for (uint32_t i = 0; i < cells->nodes && !journey->to; i++) {
        struct caller *to =
            &cells->contact->callers[other * cells->nodes + (first + i) % cells->nodes];
        if (names(cells, &journey->call.to, to->node->number) && are_connected(journey->from, to))
            journey->to = to;
    }
    if (!journey->to) {
        travel(journey, answer_arrives, TIMEOUT_NS);
        return;
    }
    uint8_t *buffer = zalloc(PARTNER_BYTES);
    journey->notice.len = contacts_called(&journey->to->contacts, journey->notice, buffer).len;
    memcpy(journey->bytes, buffer, journey->notice.len);
    free(buffer);
    travel(journey, answer_arrives, draw_below(cells, TRAVEL_MS) * MS);
}

static void call(struct contacts *contacts, const struct contact_call *request)
{
    struct journey *journey = zalloc(sizeof *journey);
    journey->from = (struct caller *)contacts;
    journey->call = *request;
    memcpy(journey->bytes, request->notice.data, request->notice.len);
    journey->notice = (struct bytes){journey->bytes, request->notice.len};
    LIST_INSERT_HEAD(&journey->from->cells->contact->journeys, journey, link);
    travel(journey, call_arrives, draw_below(journey->from->cells, TRAVEL_MS) * MS);
}

static void own_addresses(struct contacts *contacts, struct cursor *list)
{
    const struct caller *caller = (struct caller *)contacts;
    const struct cluster *cluster = caller->node->cluster;
    char address[RECORD_ADDR_MAX];
    for (uint32_t i = 0; i < cluster->node_count; i++)
        addresses_add(list, cluster->assigned[i],
                      address_of(caller->cells, cluster->assigned[i], address));
}

static void promoted(struct contacts *contacts, const struct partner *partner,
                     const struct migration_packet *report)
{
    cells_hear_promotion(((struct caller *)contacts)->node, partner->serial, report);
}

/* --- obstacles --- */

static bool know_each_other(const struct cells *cells)
{
    const uint32_t source = cells->standby.source;
    return knows_other(cells, source, MIGRATION_OUT) &&
           knows_other(cells, 1 - source, MIGRATION_IN) && !cells->contact->walled[0] &&
           !cells->contact->walled[1];
}

static void readdress(struct cells *cells, uint32_t cell)
{
    cells->contact->networks[cell]++;
    update_links(cells);
    run_say(cells->system.run, "operator", "cell %u gets other addresses", cell);
}

void contact_readdress(struct cells *cells)
{
    if (happens(cells, "obstacles") && draw_below(cells, 60) == 0 && know_each_other(cells))
        readdress(cells, draw_below(cells, 2));
}

static bool clients_are_home(const struct cells *cells)
{
    for (uint32_t i = 0; i < cells->clusters[0]->agent_count; i++)
        if (cells->clients[i].cell != 0)
            return false;
    return true;
}

void contact_obstruct(struct cells *cells, bool may_delete)
{
    struct cells_contact *contact = cells->contact;
    if (!happens(cells, "obstacles") || !know_each_other(cells))
        return;
    const uint32_t cell = draw_below(cells, 2);
    contact->deletes = may_delete && cells->standby.source == 0 && clients_are_home(cells) &&
                       happens(cells, "deleted");
    if (contact->deletes) {
        contact->walled[0] = contact->walled[1] = true;
    } else if (draw_below(cells, 2)) {
        contact->walled[cell] = true;
        run_say(cells->system.run, "operator", "cell %u cannot connect to the other", cell);
    } else {
        readdress(cells, cell);
    }
}

bool contact_operate(struct cells *cells)
{
    struct cells_contact *contact = cells->contact;
    if (!contact)
        return false;
    update_links(cells);
    const bool is_split = cells_are_split(cells);
    if (is_split || !clients_are_home(cells))
        contact->unsettled_ns = sim_now(cells->system.run->sim);
    if (!is_split) {
        contact->walled[0] = contact->walled[1] = contact->deletes = false;
    } else if (contact->deletes && cells_have_parted(cells)) {
        contact->walled[draw_below(cells, 2)] = contact->deletes = false;
        run_say(cells->system.run, "operator", "has deleted the promoted standby");
    }
    return contact->deletes;
}

/* --- splits --- */

static bool reports_split(const struct cells *cells, uint32_t cell)
{
    struct partner partner;
    return partner_split(&cells->operator.planes[cell].catalog, cells->identity.uuid, &partner);
}

bool contact_reports_split(const struct cells *cells)
{
    return reports_split(cells, 0) && reports_split(cells, 1);
}

const char *contact_unrest(const struct cells *cells)
{
    if (!cells->contact || !scenario_option_number(cells->system.run->scenario, "obstacles", 0))
        return NULL;
    if (cells_have_parted(cells))
        return contact_reports_split(cells) ? NULL : "a split is not reported";
    if (cells_are_split(cells))
        return "the old cell has not stopped";
    return sim_now(cells->system.run->sim) - cells->contact->unsettled_ns > SETTLE_NS
               ? NULL
               : "a client has not followed, or may have a lease of the old cell";
}

/* --- life --- */

static void tick(struct env_timer *timer)
{
    struct cells_contact *contact = (struct cells_contact *)timer;
    struct cells *cells = contact->cells;
    for (uint32_t i = 0; i < 2 * cells->nodes; i++)
        if (runs(&contact->callers[i]))
            contacts_tick(&contact->callers[i].contacts);
    if ((reports_split(cells, 0) || reports_split(cells, 1)) && !cells_have_parted(cells))
        run_broken(cells->system.run, "one cell", "a cell reports a split, and there is none");
    cells->operator.env->ops->timer_start(cells->operator.env, timer, PLANE_TICK_NS);
}

void cells_contact_begin(struct cells *cells)
{
    static const struct contact_ops ops = {call, own_addresses, promoted};
    if (!scenario_option_number(cells->system.run->scenario, "standby-ms", 0))
        return;
    struct cells_contact *contact = cells->contact = zalloc(sizeof *contact);
    INVARIANT(cells->count == 2);
    contact->cells = cells;
    contact->callers = zalloc(sizeof *contact->callers * 2 * cells->nodes);
    for (uint32_t i = 0; i < 2 * cells->nodes; i++) {
        const uint32_t cell = i / cells->nodes;
        struct cluster_node *node = &cells->clusters[cell]->nodes[i % cells->nodes];
        contact->callers[i] = (struct caller){
            .contacts = {.plane = &cells->operator.planes[cell], .ops = &ops, .self = node->number},
            .cells = cells,
            .cell = cell,
            .node = node};
    }
    contact->timer.fire = tick;
    cells->operator.env->ops->timer_start(cells->operator.env, &contact->timer, PLANE_TICK_NS);
}

void cells_contact_end(struct cells *cells)
{
    struct cells_contact *contact = cells->contact;
    if (!contact)
        return;
    for (struct journey *journey = LIST_FIRST(&contact->journeys), *next; journey; journey = next) {
        next = LIST_NEXT(journey, link);
        free(journey);
    }
    for (uint32_t i = 0; i < 2 * cells->nodes; i++)
        contacts_end(&contact->callers[i].contacts);
    free(contact->callers);
    free(contact);
    cells->contact = NULL;
}
