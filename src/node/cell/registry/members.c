/* SPDX-License-Identifier: MIT
 *
 * members.c: the members of etcd follow the nodes of the cell: three of them have one each
 * as soon as there are three (membership.h); everybody knows where they are.
 *
 * Each tick asks etcd for its members and takes the one step that is missing here:
 *
 *     not among them          -> add this node's, which does not vote yet
 *     added, never started    -> start it
 *     started, does not vote  -> let it vote, when it has caught up
 *     of no use any more      -> take it out, and begin anew (member_repair.c)
 *
 * While steps are missing they follow each other at once: with two members the registry needs both,
 * so that is to be over soon.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "core/registry/membership.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/ports.h"
#include "node/cell/registry/manager_private.h"
#include "node/cell/registry/moved.h"

#define MOVES_MOST    100u /* tries */
#define STEP_NS       (200 * CELL_MS)
#define PLACE_NS      (60000 * CELL_MS)
#define LIST_EVERY_NS (15000 * CELL_MS) /* once everything is as it shall be */

/* A node that the registry does not know has no member: it has left, or knows another cell's. */
static bool shall_have_member(const struct cell *cell)
{
    struct membership_node nodes[CELL_NODES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        if (!node->leaving && cell->catalog->nodes[i].revision)
            nodes[count++] = (struct membership_node){node->number, node->registry,
                                                      node_alive(cell, node->number)};
    }
    return cell->file.registry == CELL_REGISTRY_ETCD && cell->catalog->known &&
           membership_for(cell->file.node, nodes, count);
}

/* --- this node's record says whether it runs a member --- */

struct marking {
    struct edit edit;
    bool runs;
};

static enum err mark_make(struct edit *edit)
{
    const struct cell_node *self = cell_node(edit->cell, edit->cell->file.node);
    bool runs = ((struct marking *)edit)->runs;
    if (!self || self->record.registry == runs || !self->revision)
        return OK;
    struct record_node record = self->record;
    record.registry = runs;
    edit_put_node(edit, &record, self->revision);
    return OK;
}

static void marked(struct edit *edit, enum err err)
{
    (void)err; /* the next list shows whether it is so */
    edit->cell->registry_manager->marking = false;
    free(edit);
}

static void mark(struct cell *cell, bool runs)
{
    const struct cell_node *self = cell_node(cell, cell->file.node);
    if (!self || !self->revision || self->record.registry == runs ||
        cell->registry_manager->marking)
        return;
    struct marking *marking = edit_new(sizeof *marking, &cell->plane, mark_make, marked);
    marking->runs = runs;
    cell->registry_manager->marking = true;
    edit_begin(&marking->edit);
}

/* --- the steps --- */

static void own_url(struct registry_manager *manager)
{
    char host[RECORD_ADDR_MAX];
    cell_address_url_host(manager->cell->file.listen, host);
    if (manager->cell->file.peer_port)
        snprintf(manager->peer_url, sizeof manager->peer_url, "https://%s:%u", host,
                 manager->cell->file.peer_port);
}

static void add_self(struct registry_manager *manager)
{
    struct cell *cell = manager->cell;
    struct store_error error = {""};
    if (!port_free(cell->file.client_port) || !port_free(cell->file.peer_port))
        cell->file.client_port = cell->file.peer_port = 0; /* somebody has taken them since */
    member_ports(&cell->file);
    if (cell_file_save(cell->home.path, &cell->file, &error) != OK) {
        journal_error("cannot join the registry: %s", error.text);
        return;
    }
    own_url(manager);
    members_ask(manager, ETCD_MEMBERS_ADD, 0);
}

static void start_self(struct registry_manager *manager)
{
    struct store_error error = {""};
    char name[32];
    snprintf(name, sizeof name, "node-%u", manager->cell->file.node);
    char *cluster = etcd_cluster(manager->members.members, manager->members.count, name);
    if (cluster && member_start(manager->cell, cluster, &error) == OK)
        journal("this node is a member of the registry");
    else
        journal_error("cannot start etcd: %s", error.text);
    free(cluster);
}

static void next_step(struct env_timer *timer)
{
    struct registry_manager *manager = OWNER(timer, struct registry_manager, timer);
    members_tick(manager->cell);
}

static void go_on_soon(struct registry_manager *manager)
{
    struct env *env = manager->cell->env;
    manager->timer.fire = next_step;
    env->ops->timer_start(env, &manager->timer, STEP_NS);
}

/* Who listens where, for the next start and for this client; this node's own first. */
static void take_urls(struct registry_manager *manager)
{
    struct cell_file *file = &manager->cell->file;
    uint32_t count = 0;
    bool changed = false;
    for (int own = 1; own >= 0; own--)
        for (size_t i = 0; i < manager->members.count && count < CELL_URLS_MAX; i++) {
            const struct etcd_member *member = &manager->members.members[i];
            if ((member->id == manager->own_id) != (own == 1) || member->learner ||
                !member->client_url[0] || strlen(member->client_url) >= CELL_URL_MAX)
                continue;
            changed = changed || count >= file->url_count ||
                      strcmp(file->urls[count], member->client_url) != 0;
            snprintf(file->urls[count++], CELL_URL_MAX, "%s", member->client_url);
        }
    if (count == 0 || (!changed && count == file->url_count))
        return;
    file->url_count = count;
    cell_changed(manager->cell);
    registry_new_urls(manager->cell);
}

uint32_t member_owner(const struct registry_manager *manager, const struct etcd_member *member)
{
    const struct cell *cell = manager->cell;
    char url[CELL_URL_MAX];
    if (strncmp(member->name, "node-", 5) == 0)
        return (uint32_t)strtoul(member->name + 5, NULL, 10);
    for (uint32_t i = 0; i < cell->catalog->node_count;
         i++) { /* it has no name before it has started */
        const struct record_node *node = &cell->catalog->nodes[i].record;
        const char *colon = strrchr(node->address, ':');
        unsigned long port = colon ? strtoul(colon + 1, NULL, 10) : 0;
        snprintf(url, sizeof url, "https://%.*s:%lu", (int)(colon ? colon - node->address : 0),
                 node->address, port + 2); /* see member_ports */
        if (port && strcmp(url, member->peer_url) == 0)
            return node->number;
    }
    return 0;
}

static const struct etcd_member *own_member(const struct registry_manager *manager)
{
    char name[32];
    snprintf(name, sizeof name, "node-%u", manager->cell->file.node);
    for (size_t i = 0; i < manager->members.count; i++) {
        const struct etcd_member *member = &manager->members.members[i];
        bool nameless = !member->name[0] && manager->peer_url[0];
        if (strcmp(member->name, name) == 0 ||
            (nameless && strcmp(member->peer_url, manager->peer_url) == 0))
            return member;
    }
    return NULL;
}

/* Whoever is not one of the first three waits before it takes a place: its owner may be about to
 * begin anew. */
static bool place_stays_free(struct registry_manager *manager, bool free)
{
    uint64_t now = cell_now(manager->cell);
    if (!free || !manager->place_ns)
        manager->place_ns = free ? now : 0;
    return free && (certificate_key_holder(manager->cell, manager->cell->file.node) ||
                    now - manager->place_ns > PLACE_NS);
}

static void listed(struct registry_manager *manager)
{
    const struct etcd_member *own = own_member(manager);
    bool shall = shall_have_member(manager->cell), stays = member_stays(manager);
    bool moved = own && own->name[0] && manager->peer_url[0] &&
                 strcmp(own->peer_url, manager->peer_url) != 0 && manager->moves < MOVES_MOST;
    bool settled = own ? !own->learner && own->name[0] && stays && !moved : !shall;
    manager->own_id = own ? own->id : 0;
    take_urls(manager);
    moved_listed(manager->moved, &manager->members);
    manager->listed_ns = settled ? cell_now(manager->cell) : 0; /* 0: look again */
    if (settled || !stays)
        mark(manager->cell, settled && own);
    if (member_repair(manager, own))
        return;
    bool add = place_stays_free(manager, !own && shall);
    if (!settled && (manager->child || add))
        go_on_soon(manager);
    if (own && !manager->child)
        start_self(manager);
    else if (moved && ++manager->moves) /* the machine has another address (readdress.c) */
        members_ask(manager, ETCD_MEMBERS_UPDATE, own->id);
    else if (own && own->learner)
        members_ask(manager, ETCD_MEMBERS_PROMOTE, own->id);
    else if (add && !member_blocked(manager))
        add_self(manager);
}

static void expelled(struct registry_manager *manager, enum err err,
                     const struct store_error *error)
{
    manager->expelled = 0;
    manager->expelled_id = 0;
    manager->expeller.done(manager->expeller.ctx, err, error);
}

bool members_suffice_without(const struct registry_manager *manager, uint32_t node)
{
    struct cell *cell = manager->cell;
    uint32_t others = 0, run = 0;
    for (size_t i = 0; i < manager->members.count; i++) {
        const struct etcd_member *member = &manager->members.members[i];
        uint32_t owner = member_owner(manager, member);
        if (owner == node || member->learner)
            continue;
        const struct cell_node *row = cell_node(cell, owner);
        others++;
        run += row && row->record.registry && node_alive(cell, owner);
    }
    return run > others / 2;
}

static void expel(struct registry_manager *manager)
{
    static const struct store_error needed = {"the registry needs it while other members are down"};
    for (size_t i = 0; i < manager->members.count; i++) {
        const struct etcd_member *member = &manager->members.members[i];
        if (member_owner(manager, member) != manager->expelled)
            continue;
        if (member->learner || !node_alive(manager->cell, manager->expelled) ||
            members_suffice_without(manager, manager->expelled)) {
            manager->expelled_id = member->id;
            members_ask(manager, ETCD_MEMBERS_REMOVE, member->id);
        } else {
            expelled(manager, ERR_BUSY, &needed);
            listed(manager); /* the leave may be waiting for this node's own member */
        }
        return;
    }
    expelled(manager, OK, &manager->error);
}

static void answered(struct etcd_members *members)
{
    struct registry_manager *manager = members->ctx;
    manager->asking = false;
    if (manager->cell->stopping)
        return;
    bool removed = members->what == ETCD_MEMBERS_REMOVE && members->id == manager->expelled_id;
    bool of_leaving = manager->expelled && (removed || members->what == ETCD_MEMBERS_LIST);
    if (of_leaving && (removed || members->err != OK)) {
        expelled(manager, members->err, &members->error);
    } else if (of_leaving) {
        expel(manager);
    } else if (members->err == OK && members->what == ETCD_MEMBERS_LIST) {
        listed(manager);
    } else if (members->err == OK && members->what == ETCD_MEMBERS_ADD) {
        manager->gone_ns = 0;
        start_self(manager);
        go_on_soon(manager);
    } else if (members->err == OK) {
        members_ask(manager, ETCD_MEMBERS_LIST, 0); /* what is next */
    } else if (members->what != ETCD_MEMBERS_LIST) {
        go_on_soon(manager); /* another one is on its way, or it has not caught up */
    }
}

void members_ask(struct registry_manager *manager, enum etcd_members_what what, uint64_t id)
{
    INVARIANT(!manager->asking);
    manager->asking = true;
    manager->members = (struct etcd_members){
        .what = what, .id = id, .peer_url = manager->peer_url, .done = answered, .ctx = manager};
    registry_etcd_members(manager->etcd, &manager->members);
}

/* Grows when a node announces its member. Until the next list, cell.json lacks that member. */
static uint64_t members_revision(const struct cell *cell)
{
    uint64_t newest = 0;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++)
        if (cell->catalog->nodes[i].record.registry && cell->catalog->nodes[i].revision > newest)
            newest = cell->catalog->nodes[i].revision;
    return newest;
}

void members_tick(struct cell *cell)
{
    struct registry_manager *manager = cell->registry_manager;
    if (!manager->etcd || manager->growing || manager->asking || cell->stopping ||
        manager->ending || cell->file.registry != CELL_REGISTRY_ETCD)
        return;
    revoked_list_tick(manager);
    own_url(manager);
    if (manager->listed_revision != members_revision(cell)) {
        manager->listed_revision = members_revision(cell);
        manager->listed_ns = 0;
    }
    bool settled = manager->listed_ns && cell_now(cell) - manager->listed_ns < LIST_EVERY_NS &&
                   (!shall_have_member(cell) || member_stays(manager));
    if (!settled || manager->expelled)
        members_ask(manager, ETCD_MEMBERS_LIST, 0);
}

void registry_expel(struct cell *cell, uint32_t node,
                    void (*done)(void *ctx, enum err err, const struct store_error *error),
                    void *ctx)
{
    static const struct store_error busy = {"another node is leaving"};
    struct registry_manager *manager = cell->registry_manager;
    if (!manager->etcd || cell->file.registry != CELL_REGISTRY_ETCD) {
        done(ctx, OK, &manager->error);
        return;
    }
    if (manager->expelled) {
        done(ctx, ERR_BUSY, &busy);
        return;
    }
    manager->expelled = node;
    manager->expeller = (struct registry_waiter){done, ctx};
    members_tick(cell);
}
