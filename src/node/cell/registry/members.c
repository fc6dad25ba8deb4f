/* SPDX-License-Identifier: MIT
 *
 * members.c: gathers the facts for the controller of etcd's membership (core/cell/members.h), and
 * carries out its actions, one at a time.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "node/cell/ports.h"
#include "node/cell/registry/manager_private.h"
#include "node/cell/registry/moved.h"
#include "node/quarantine.h"

_Static_assert(MEMBERS_MAX == ETCD_MEMBERS_MAX, "the controller sees etcd's whole list");

static void step(struct registry_manager *manager, enum members_evidence evidence);

/* --- facts --- */

static void own_url(struct registry_manager *manager)
{
    char host[RECORD_ADDR_MAX];
    cell_address_url_host(manager->cell->file.listen, host);
    if (manager->cell->file.peer_port)
        snprintf(manager->peer_url, sizeof manager->peer_url, "https://%s:%u", host,
                 manager->cell->file.peer_port);
}

uint32_t member_owner(const struct registry_manager *manager, const struct etcd_member *member)
{
    const struct cell *cell = manager->cell;
    char url[CELL_URL_MAX];
    if (strncmp(member->name, "node-", 5) == 0)
        return (uint32_t)strtoul(member->name + 5, NULL, 10);
    /* It has no name before it has started. */
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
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
    for (size_t i = 0; i < manager->listed.count; i++) {
        const struct etcd_member *member = &manager->listed.members[i];
        bool nameless = !member->name[0] && manager->peer_url[0];
        if (strcmp(member->name, name) == 0 ||
            (nameless && strcmp(member->peer_url, manager->peer_url) == 0))
            return member;
    }
    return NULL;
}

static void data_path(const struct registry_manager *manager, const char *rest,
                      char out[HOME_PATH_MAX + 32])
{
    snprintf(out, HOME_PATH_MAX + 32, "%s/registry%s", manager->cell->home.path, rest);
}

static void gather_nodes(struct cell *cell, struct members_facts *facts,
                         struct members_node nodes[CELL_NODES_MAX])
{
    const struct catalog *catalog = cell->catalog;
    const struct cell_node *self = catalog_node(catalog, cell->file.node);
    facts->nodes = nodes;
    if (!catalog_is_own(catalog) || !self)
        return;
    for (const struct cell_node *n = catalog->nodes; n < catalog->nodes + catalog->node_count;
         n++) {
        if (!n->revision && n != self)
            continue;
        nodes[facts->node_count++] =
            (struct members_node){.number = n->record.number,
                                  .alive = node_alive(cell, n->record.number),
                                  .leaving = n->record.leaving,
                                  .claims = n->record.registry,
                                  .fault = (enum member_fault)n->record.member_fault};
        facts->claims_revision += n->record.registry ? n->revision : 0;
    }
}

static uint16_t port_of(const char *url)
{
    const char *colon = strrchr(url, ':');
    return colon ? (uint16_t)strtoul(colon + 1, NULL, 10) : 0;
}

static void gather_members(const struct registry_manager *manager, struct members_facts *facts)
{
    const struct etcd_member *own = own_member(manager);
    char dir[HOME_PATH_MAX + 32];
    for (; facts->count < manager->listed.count; facts->count++) {
        const struct etcd_member *member = &manager->listed.members[facts->count];
        uint32_t owner = member_owner(manager, member);
        facts->list[facts->count] = (struct members_entry){
            .id = member->id,
            .node = member == own          ? facts->self
                    : owner == facts->self ? 0
                                           : owner,
            .learner = member->learner,
            .started = member->name[0] != '\0',
            .works = member->works && !member->learner,
            .foreign = member->foreign,
            .ports = {port_of(member->client_url), port_of(member->peer_url)},
            .digest = member->digest};
    }
    data_path(manager, "", dir);
    facts->has_data = etcd_data_there(dir);
    facts->supervised = manager->child != NULL;
    facts->moved = own && manager->peer_url[0] && strcmp(own->peer_url, manager->peer_url) != 0;
    facts->announced_elsewhere =
        own && manager->child && own->client_url[0] &&
        strcmp(own->client_url, etcd_child_client_url(manager->child)) != 0;
}

static void check_installed(struct env_job *job)
{
    etcd_installed_check(&OWNER(job, struct registry_manager, version_job)->installed);
}

static void installed_checked(struct env_job *job)
{
    struct registry_manager *manager = OWNER(job, struct registry_manager, version_job);
    uint32_t version = manager->installed.version;
    manager->checking_version = false;
    manager->installed_version = version ? version : MEMBERS_VERSION_MISSING;
}

/* The package may be installed or upgraded while the node runs. */
void members_check_version(struct registry_manager *manager)
{
    if (manager->checking_version)
        return;
    manager->checking_version = true;
    manager->installed.cluster = manager->cluster_version;
    manager->version_job = (struct env_job){.run = check_installed, .done = installed_checked};
    manager->cell->env->ops->submit(manager->cell->env, &manager->version_job);
}

/* --- the end of an action --- */

static void next_step(struct env_timer *timer)
{
    step(OWNER(timer, struct registry_manager, timer), MEMBERS_CACHED);
}

static void action_over(struct registry_manager *manager)
{
    struct env *env = manager->cell->env;
    manager->acting = false;
    if (manager->cell->stopping)
        return;
    manager->timer.fire = next_step;
    env->ops->timer_start(env, &manager->timer, MEMBERS_STEP_NS);
}

static void expelled(struct registry_manager *manager, enum err err, uint32_t absent)
{
    INVARIANT(manager->expelled);
    manager->expelled = 0;
    manager->expeller.done(manager->expeller.ctx, err, absent);
}

/* --- a node's record --- */

struct recording {
    struct edit edit;
    struct members_action action;
    uint64_t revision; /* of the record that the controller saw */
};

static enum err record_make(struct edit *edit)
{
    const struct recording *recording = (struct recording *)edit;
    const struct cell_node *node = cell_node(edit->cell, recording->action.node);
    if (!node || !node->revision || node->revision != recording->revision)
        return OK;
    struct record_node record = node->record;
    record.registry = recording->action.claims;
    record.member_fault = recording->action.fault;
    edit_put_node(edit, &record, node->revision);
    return OK;
}

static void recorded(struct edit *edit, enum err err)
{
    (void)err;
    action_over(edit->cell->registry_manager);
    free(edit);
}

static void write_record(struct cell *cell, const struct members_action *action)
{
    struct recording *recording = edit_new(sizeof *recording, &cell->plane, record_make, recorded);
    recording->action = *action;
    recording->revision = cell_node(cell, action->node)->revision;
    edit_begin(&recording->edit);
}

/* --- this node's process and data --- */

static void start_self(struct registry_manager *manager)
{
    struct store_error error = {""};
    char name[32];
    snprintf(name, sizeof name, "node-%u", manager->cell->file.node);
    char *cluster = etcd_cluster(manager->listed.members, manager->listed.count, name);
    if (member_start(manager->cell, cluster, &error) == OK)
        journal("this node is a member of the registry");
    else
        journal_error("cannot start etcd: %s", error.text);
    free(cluster);
    action_over(manager);
}

void member_forget_data(struct registry_manager *manager)
{
    char path[HOME_PATH_MAX + 32];
    data_path(manager, "/etcd/member", path);
    quarantine_erase(path, ERASE_UNFINISHED);
}

static void discard_data(void *ctx)
{
    const struct quarantine_item item = {.kind = QUARANTINE_REGISTRY,
                                         .reason = "the registry no longer knows this member"};
    struct registry_manager *manager = ctx;
    struct store_error error;
    char path[HOME_PATH_MAX + 32];
    data_path(manager, "/etcd/member", path);
    if (manager->action.verb == MEMBERS_ERASE)
        quarantine_erase(path, ERASE_REDUNDANT);
    else if (quarantine_put(manager->cell->home.path, &item, path, "etcd/member", &error) != OK)
        journal_error("%s", error.text);
    action_over(manager);
}

static void retire_self(struct registry_manager *manager)
{
    struct etcd_child *child = manager->child;
    if (manager->action.verb == MEMBERS_ERASE)
        journal("this node's member of the registry was removed; its data is erased");
    else
        journal_error(
            "etcd does not know this node's member any more; its data goes into quarantine");
    manager->child = NULL;
    if (child)
        etcd_child_stop(child, CHILD_END_MS, discard_data, manager);
    else
        discard_data(manager);
}

/* --- calls to etcd --- */

/* This node's own member comes first, and foreign ones last. */
static int rank_of(const struct registry_manager *manager, const struct etcd_member *member)
{
    return member->foreign ? 2 : member != own_member(manager);
}

/* Who listens where, for the next start and for this client. While the node refuses a registry,
 * the list may be that one's. */
static void take_urls(struct registry_manager *manager)
{
    struct cell_file *file = &manager->cell->file;
    uint32_t count = 0;
    bool changed = false;
    if (tracker_verdict(manager->tracker) != ACCEPTANCE_ACCEPT)
        return;
    for (int rank = 0; rank <= 2; rank++)
        for (size_t i = 0; i < manager->listed.count && count < CELL_URLS_MAX; i++) {
            const struct etcd_member *member = &manager->listed.members[i];
            if (rank_of(manager, member) != rank || member->learner || !member->client_url[0] ||
                strlen(member->client_url) >= CELL_URL_MAX)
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

static void take_list(struct registry_manager *manager, const struct etcd_members *call)
{
    manager->listed = *call;
    manager->cluster_version = call->version ? call->version : manager->cluster_version;
    take_urls(manager);
    moved_listed(manager->moved, call);
}

static void answered(struct etcd_members *call)
{
    struct registry_manager *manager = call->ctx;
    bool lists = call->what == ETCD_MEMBERS_LIST || call->what == ETCD_MEMBERS_PROBE;
    bool expels = call->what == ETCD_MEMBERS_REMOVE && manager->action.node == manager->expelled;
    action_over(manager);
    if (manager->cell->stopping)
        return;
    if (lists && call->err == OK) {
        take_list(manager, call);
        step(manager, call->what == ETCD_MEMBERS_PROBE ? MEMBERS_PROBED : MEMBERS_LISTED);
    } else if (manager->expelled && (lists || expels)) {
        expelled(manager, call->err, 0);
    } else if (call->err == OK) {
        step(manager, MEMBERS_CACHED);
    }
}

static bool is_foreign(struct etcd_members *call, const struct etcd_member *member,
                       const struct registry_item *timeline, uint64_t revision)
{
    struct registry_manager *manager = call->ctx;
    struct registry_position answer = {.revision = revision};
    registry_timeline_decode(timeline, &answer.ancestry);
    return manager->tracker &&
           tracker_probed(manager->tracker, member ? member_owner(manager, member) : 0,
                          &manager->probed_at, &answer);
}

static void call_etcd(struct registry_manager *manager, enum etcd_members_what what)
{
    tracker_position(manager->tracker, &manager->probed_at);
    manager->call = (struct etcd_members){.what = what,
                                          .id = manager->action.id,
                                          .peer_url = manager->peer_url,
                                          .compares = manager->action.compares,
                                          .is_foreign = is_foreign,
                                          .done = answered,
                                          .ctx = manager};
    registry_etcd_members(manager->etcd, &manager->call);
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
        action_over(manager);
        return;
    }
    own_url(manager);
    call_etcd(manager, ETCD_MEMBERS_ADD);
}

/* --- the controller --- */

static void answer_expeller(struct registry_manager *manager)
{
    bool gone = manager->action.verb == MEMBERS_EXPELLED;
    action_over(manager);
    expelled(manager, gone ? OK : ERR_BUSY, manager->action.node);
    step(manager, MEMBERS_PROBED); /* the leave may be waiting for this node's own member */
}

static void carry_out(struct registry_manager *manager)
{
    const struct members_action *action = &manager->action;
    switch (action->verb) {
    case MEMBERS_WAIT:
        break;
    case MEMBERS_LIST:
        call_etcd(manager, ETCD_MEMBERS_LIST);
        break;
    case MEMBERS_PROBE:
        call_etcd(manager, ETCD_MEMBERS_PROBE);
        break;
    case MEMBERS_ADD:
        add_self(manager);
        break;
    case MEMBERS_START:
        start_self(manager);
        break;
    case MEMBERS_UPDATE:
        call_etcd(manager, ETCD_MEMBERS_UPDATE);
        break;
    case MEMBERS_PROMOTE:
        call_etcd(manager, ETCD_MEMBERS_PROMOTE);
        break;
    case MEMBERS_REMOVE:
        journal("removing the registry member of node %u: %s", action->node, action->why);
        call_etcd(manager, ETCD_MEMBERS_REMOVE);
        break;
    case MEMBERS_RECORD:
        write_record(manager->cell, action);
        break;
    case MEMBERS_QUARANTINE:
    case MEMBERS_ERASE:
        retire_self(manager);
        break;
    case MEMBERS_EXPELLED:
    case MEMBERS_NEEDED:
        answer_expeller(manager);
        break;
    }
}

static bool is_managed(const struct registry_manager *manager)
{
    return manager->etcd && !manager->growing && !manager->cell->stopping &&
           manager->cell->file.registry == CELL_REGISTRY_ETCD;
}

static void step(struct registry_manager *manager, enum members_evidence evidence)
{
    struct cell *cell = manager->cell;
    struct members_node nodes[CELL_NODES_MAX];
    if (manager->acting || !is_managed(manager))
        return;
    struct members_facts facts = {.now_ns = cell_now(cell),
                                  .self = cell->file.node,
                                  .rescued = writeback_has_happened(&cell->catalog->keys),
                                  .refuses = tracker_verdict(manager->tracker) != ACCEPTANCE_ACCEPT,
                                  .outran = tracker_has_yielded(manager->tracker),
                                  .expel = manager->expelled,
                                  .evidence = evidence,
                                  .cluster_version = manager->cluster_version,
                                  .installed_version = manager->installed_version};
    own_url(manager);
    gather_nodes(cell, &facts, nodes);
    gather_members(manager, &facts);
    manager->action = members_decide(&manager->controller, &facts);
    manager->acting = manager->action.verb != MEMBERS_WAIT;
    carry_out(manager);
}

void members_tick(struct cell *cell)
{
    struct registry_manager *manager = cell->registry_manager;
    if (!is_managed(manager))
        return;
    revoked_list_tick(manager);
    members_check_version(manager);
    step(manager, MEMBERS_CACHED);
    const struct controller_step last = members_step(&manager->controller, cell_now(cell));
    waits_note(&cell->plane, &last);
}

void registry_expel(struct cell *cell, uint32_t node,
                    void (*done)(void *ctx, enum err err, uint32_t absent), void *ctx)
{
    struct registry_manager *manager = cell->registry_manager;
    INVARIANT(!manager->expelled);
    if (!manager->etcd || cell->file.registry != CELL_REGISTRY_ETCD) {
        done(ctx, OK, 0);
        return;
    }
    manager->expelled = node;
    manager->expeller.done = done;
    manager->expeller.ctx = ctx;
    step(manager, MEMBERS_CACHED);
}

/* --- for reports --- */

uint32_t registry_cluster_version(const struct cell *cell)
{
    const struct registry_manager *manager = cell->registry_manager;
    if (cell->file.registry != CELL_REGISTRY_ETCD)
        return 0;
    /* The first member is not listed yet when the second node joins. */
    return manager->cluster_version || !manager->child ? manager->cluster_version
                                                       : manager->installed_version;
}

void registry_report_faults(const struct cell *cell, struct arena *arena,
                            struct registry_report *report)
{
    const struct catalog *catalog = cell->catalog;
    report->faults.known = true;
    for (const struct cell_node *n = catalog->nodes; n < catalog->nodes + catalog->node_count;
         n++) {
        enum member_fault fault = (enum member_fault)n->record.member_fault;
        if (member_fault_name(fault) && fault != MEMBER_FAULT_REPLACED && !n->record.leaving &&
            node_alive(cell, n->record.number))
            *ADD_ROW(arena, report->faults) =
                (struct member_fault_report){.name = n->record.name,
                                             .fault.text = member_fault_name(fault),
                                             .text = member_fault_text(fault)};
    }
}
