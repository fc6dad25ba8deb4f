/* SPDX-License-Identifier: MIT
 *
 * member_repair.c: a member of etcd that is of no use any more makes room for a new one, as etcd
 * wants it: what has lost its data never comes back under its old number, because it has promised
 * to remember; it is taken out, and added as one that does not vote yet.
 *
 *     its data was lost, or it falls whenever it is started    -> taken out
 *     etcd does not know it: it was taken out, or is of
 *     another cluster                                          -> its data goes; it is added anew
 *     another one's was added, and does not come               -> taken out, when it is in the way
 *
 * A vote is taken out only while most of the others run. A list may be behind the times (etcd 3.4
 * answers from what the asked member knows), so no data is removed for what one list says.
 *
 * Here as well: the list of revoked certificates that etcd goes by.
 */
#include <stdio.h>
#include <string.h>

#include "io/tls/revocations.h"
#include "node/cell/registry/manager_private.h"
#include "node/quarantine.h"

#define SETTLED_NS  (10000 * CELL_MS) /* a child that ran for so long did not fall at once */
#define FALLS_NOTED 3u
#define FALLS_MOST  8u
#define AGAIN_NS    (600000 * CELL_MS) /* between two new lives for one that falls */
#define GONE_NS     (5000 * CELL_MS)
#define NAMELESS_NS (60000 * CELL_MS) /* a start takes a second */
#define AWAY_NS     (20000 * CELL_MS) /* for a member whose node does not run */
#define SLOW_NS     (300000 * CELL_MS)
#define END_MS      3000u

/* --- the child --- */

void member_changed(struct registry_manager *manager, bool up)
{
    uint64_t now = cell_now(manager->cell);
    if (up)
        manager->child_ns = now;
    else
        manager->falls = now - manager->child_ns > SETTLED_NS ? 1 : manager->falls + 1;
}

bool member_stays(const struct registry_manager *manager)
{
    bool long_up = cell_now(manager->cell) - manager->child_ns > SETTLED_NS;
    return manager->child && (manager->falls < FALLS_NOTED || long_up);
}

static void data_path(const struct registry_manager *manager, const char *rest,
                      char out[HOME_PATH_MAX + 32])
{
    snprintf(out, HOME_PATH_MAX + 32, "%s/registry%s", manager->cell->home.path, rest);
}

static bool has_data(const struct registry_manager *manager)
{
    char dir[HOME_PATH_MAX + 32];
    data_path(manager, "", dir);
    return etcd_data_there(dir);
}

void member_forget_data(struct registry_manager *manager)
{
    char path[HOME_PATH_MAX + 32];
    data_path(manager, "/etcd/member", path);
    quarantine_erase(path, ERASE_UNFINISHED);
}

/* After a rescue it may have the last changes. If it cannot be moved, the repair begins again. */
static void quarantine_data(struct registry_manager *manager)
{
    const struct quarantine_item item = {.kind = QUARANTINE_REGISTRY,
                                         .reason = "the registry no longer knows this member"};
    struct store_error error;
    char path[HOME_PATH_MAX + 32];
    data_path(manager, "/etcd/member", path);
    if (!has_data(manager))
        member_forget_data(manager);
    else if (quarantine_put(manager->cell->home.path, &item, path, "etcd/member", &error) != OK)
        journal_error("%s", error.text);
}

static void ended(void *ctx)
{
    struct registry_manager *manager = ctx;
    quarantine_data(manager);
    manager->ending = false;
    manager->falls = 0;
    manager->gone_ns = 0;
}

static void begin_anew(struct registry_manager *manager)
{
    struct etcd_child *child = manager->child;
    journal_error("etcd does not know this node's member any more; its data goes into quarantine");
    manager->child = NULL;
    manager->ending = true;
    if (child)
        etcd_child_stop(child, END_MS, ended, manager);
    else
        ended(manager);
}

/* --- this node's member --- */

static const char *uselessness(const struct registry_manager *manager,
                               const struct etcd_member *own)
{
    uint64_t now = cell_now(manager->cell);
    bool lately = manager->replaced_ns && now - manager->replaced_ns < AGAIN_NS;
    if (!manager->child)
        return own->name[0] && !has_data(manager) ? "its data was lost" : NULL;
    if (!own->name[0] && now - manager->child_ns > NAMELESS_NS && manager->falls == 0)
        return "it does not take part";
    return manager->falls >= FALLS_MOST && !member_stays(manager) && !lately
               ? "it exits at every start (see registry/etcd.log)"
               : NULL;
}

bool member_repair(struct registry_manager *manager, const struct etcd_member *own)
{
    struct cell *cell = manager->cell;
    const struct cell_node *self = cell_node(cell, cell->file.node);
    uint64_t now = cell_now(cell);
    if (!catalog_is_own(cell->catalog) || !self)
        return true; /* is it this cell's registry at all, and is this node in the cell? */
    if (own) {
        const char *why = uselessness(manager, own);
        manager->gone_ns = 0;
        if (!why)
            return false;
        if (!own->learner && !members_suffice_without(manager, cell->file.node))
            return true; /* later */
        journal("this node's member of the registry is being replaced: %s", why);
        manager->replaced_ns = manager->child ? now : manager->replaced_ns;
        members_ask(manager, ETCD_MEMBERS_REMOVE, own->id);
        return true;
    }
    if (!manager->child && !has_data(manager))
        return false;
    if (!manager->gone_ns)
        manager->gone_ns = now;
    else if (now - manager->gone_ns > GONE_NS)
        begin_anew(manager);
    return true;
}

/* --- another one's --- */

bool member_blocked(struct registry_manager *manager)
{
    const struct etcd_member *other = NULL;
    uint64_t now = cell_now(manager->cell);
    for (size_t i = 0; i < manager->members.count && !other; i++)
        if (manager->members.members[i].learner)
            other = &manager->members.members[i];
    if (!other || other->id != manager->blocker) {
        manager->blocker = other ? other->id : 0;
        manager->blocker_ns = now;
        return other != NULL;
    }
    uint32_t owner = member_owner(manager, other);
    uint64_t patience = !owner ? NAMELESS_NS : node_alive(manager->cell, owner) ? SLOW_NS : AWAY_NS;
    if (now - manager->blocker_ns > patience) {
        journal("removing a registry member that was added but never started (%s): etcd adds one "
                "at a time",
                other->peer_url);
        members_ask(manager, ETCD_MEMBERS_REMOVE, other->id);
    }
    return true;
}

/* --- revoked certificates --- */

static void list(struct registry_manager *manager)
{
    const struct cell *cell = manager->cell;
    struct store_error error = {""};
    if (revocations_write(cell->tls, cell->revoked, cell->revoked_count, &error) == OK)
        manager->revocations = cell->revoked_count;
    else
        journal_error("cannot pass the revoked certificates to etcd: %s", error.text);
}

/* What an earlier life has listed is good until the registry has said more. */
void revoked_list_begin(struct registry_manager *manager)
{
    const struct cell *cell = manager->cell;
    manager->revocations = -1;
    if (!revocations_hold(cell->tls, cell->revoked, cell->revoked_count))
        list(manager);
}

void revoked_list_tick(struct registry_manager *manager)
{
    const struct cell *cell = manager->cell;
    if (!manager->child || !cell->catalog->known)
        return;
    uint64_t now = cell_now(cell);
    bool there = revocations_there(cell->tls);
    if ((there && manager->revocations == (int64_t)cell->revoked_count) ||
        now - manager->list_tried_ns < SETTLED_NS)
        return;
    manager->list_tried_ns = now;
    if (revocations_hold(cell->tls, cell->revoked, cell->revoked_count)) {
        manager->revocations = cell->revoked_count;
        return;
    }
    list(manager);
    if (manager->revocations == (int64_t)cell->revoked_count && !etcd_child_cut(manager->child))
        etcd_child_kill(manager->child); /* the one other way to end connections that stand */
}
