/* SPDX-License-Identifier: MIT
 *
 * requests.c: what a node understands, on HOME/control and by CALL. A request is {"request": NAME,
 * ...}; the answer has "ok": true, or "ok": false with "error", a sentence, and "code", an error's
 * name. "volume" is a name or 32 hexadecimal digits, a node a number or a name.
 *
 *   anybody who has a code
 *     enrol {secret, role, name, address, requests}     certificates for a new machine
 *     ring-admit {ticket}, ring-call {token, body}      among the cells of a ring: see ring/ring.h
 *     volume-admit {secret, offer, check | ...}         a volume from another cell: migration/
 *   guests; of volumes they see those that are open to guests
 *     nodes {where?}                                    the cell's; `where` is a label selector
 *     resolve {volume}                                  what an agent needs to mount it
 *     volume-list {after?, where?}                      with "after", in parts: see report.c
 *     volume-show {volume}, explain {volume}
 *     labels {volume | node}                            a node's are not for guests
 *     names                                             those that mount by themselves
 *     renew {pem, certificate}                          a new certificate for the same owner
 *     status {led?}                                     this node, to a guest little of it; with
 *                                                       "led", of its volumes only those that it
 *                                                       leads or has trouble with
 *   clients
 *     overview                                          the whole cell, as its nodes see it
 *     ring-show                                         the cell's place in its ring
 *     migration-state {volume}, migration-follows {poll, can, why}
 *     history                                           its last hour
 *     figures {node, after?}                            what that node answers to `metrics`; with
 *                                                       "after", its mounts too: see figures.h
 *   administrators
 *     invite {role, minutes, uid, volume?}, certificates, revoke {serial}, leave {node}
 *     guests                                            that are connected, to any node
 *     volume-create {name, contract, replicas?}, volume-set {volume, contract, was?, on?},
 *                                                       nodes by number, or one label selector
 *     volume-delete {volume}, volume-restore {volume, name?}, volume-move {volume, to},
 *     volume-relocate {volume, to, from? | cancel}      a replica moves: see volumes/relocate.h
 *     label {volume | node, changes}                    "KEY=VALUE" sets, "KEY-" removes
 *     volume-rescue {volume, node?, view?}              without the view's number: only looks
 *     volume-release {volume}                           after a rescue: see chunks/hold.h
 *     volume-replace {volume, on | charter}             a replica that may lie: see replace.c
 *     ring-invite, ring-join {code}, ring-leave
 *     s3-list, s3-remove {name, force?}                 S3 stores for cold chunks: see s3/s3.h
 *     s3-add, s3-set {name, endpoint, bucket, prefix?, region?, key_id, secret}
 *     migration-offer, -poll, -begin, -cancel {volume}  a volume to another cell: migration/
 *     scrub {volume, node?}, clean {volume}, agree {volume}
 *     top {volume?}                                     who uses it: see node/metrics/top.h
 *   nodes, and who may use the control socket
 *     history-here                                      this node's last hour
 *     guests-here                                       the guests that are connected to it
 *     volume-state, hand-over {volume, to}, scrub-here {volume}, scrub-state {volume},
 *     clean-here {volume, begin}
 *     chunks-on {volume, node, disk}, chunks-scrub {volume, id?}
 *     disk-add {path}, disk-remove {path, again?}       see chunks/disks.h
 *     replica-key {volume?}                             by which replicas are known that may lie
 *     agree-here {volume, run, step, ...}, agree-say {volume, run, said}
 *     find {address}                                    where the cell is, from the node there
 *     found {nodes, registry}                           the same, told by a node
 *     group {name, ...}                                 joins a process group: see groups.h
 *     isolate {on, deaf?, mute?, late_ms?, nodes?}      as if all cables were cut, or bad; `nodes`:
 *                                                       but those to mounts
 *     corrupt {on}                                      of a demo's nodes: they lie on purpose
 *     stop                                              answered when all is closed
 *     metrics                                           "text": for Prometheus, of this process
 *     log {level?, slow?}                               what is logged: see node/logging.h
 */
#include "node/cell/requests.h"

#include <string.h>

#include "core/contract/nearest.h"
#include "io/json.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/chunks/drain.h"
#include "node/cell/chunks/hold.h"
#include "node/cell/chunks/scrub.h"
#include "node/cell/corrupt.h"
#include "node/cell/groups.h"
#include "node/cell/labels/labels.h"
#include "node/cell/migration/migration.h"
#include "node/cell/registry/manager.h"
#include "node/cell/ring/ring.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/relocate.h"
#include "node/logging.h"

#define PATIENCE_NS (1200 * CELL_MS) /* an answer is due within 2 s */
#define AGAIN_NS    (20 * CELL_MS)
#define LATE_MAX_MS 60000

/* The machines whose mounts are cut off from this node. */
static void part_mounts(struct partition *partition, const json_t *machines)
{
    size_t i;
    const json_t *machine;
    partition->without_count = 0;
    json_array_foreach(machines, i, machine)
    {
        const char *name = json_string_value(machine);
        if (name && partition->without_count < GROUP_MAX)
            snprintf(partition->without[partition->without_count++], RECORD_NAME_MAX, "%s", name);
    }
}

static void request_isolate(struct ask *ask)
{
    const json_t *on = json_object_get(ask->json, "on");
    if (!ask->control)
        ask_fail(ask, ERR_PERM, "That can be asked only on the node's own machine.");
    else if (!json_is_boolean(on)) {
        ask_fail(ask, ERR_USAGE, "The request has no 'on', true or false.");
    } else {
        struct partition *partition = &ask->cell->partition;
        const json_t *late = json_object_get(ask->json, "late_ms");
        bool was = partition->deaf || partition->mute || partition->late_ns;
        partition->deaf = json_is_true(on) && !json_is_false(json_object_get(ask->json, "deaf"));
        partition->mute = json_is_true(on) && !json_is_false(json_object_get(ask->json, "mute"));
        partition->nodes_only = json_is_true(json_object_get(ask->json, "nodes"));
        partition->late_ns = json_integer_value(late) > 0 && json_integer_value(late) <= LATE_MAX_MS
                                 ? (uint64_t)json_integer_value(late) * CELL_MS
                                 : 0;
        part_mounts(partition, json_object_get(ask->json, "without"));
        if (json_is_true(on) || partition->late_ns || was)
            journal(json_is_true(on)     ? "partitioned on request"
                    : partition->late_ns ? "answers come late, as was asked for"
                                         : "not partitioned any more");
        ask_done(ask);
    }
}

static void request_log(struct ask *ask)
{
    if (ask->control)
        ask_finish(ask, logging_request(ask->json));
    else
        ask_fail(ask, ERR_PERM, "That can be asked only on the node's own machine.");
}

static void request_stop(struct ask *ask)
{
    struct cell *cell = ask->cell;
    if (!ask->control || cell->waiter_count == CELL_WAITERS_MAX) {
        ask_fail(ask, ERR_BUSY, "PactFS is stopping, or cannot be stopped from here.");
        return;
    }
    cell->waiters[cell->waiter_count++] = ask->control;
    cell_stop(cell);
}

struct row {
    const char *name;
    enum gate_role least;
    bool waits; /* a little, for what the registry says of nodes and volumes */
    void (*run)(struct ask *ask);
};

static const struct row rows[] = {
    {"enrol", GATE_STRANGER, true, request_enrol},
    {"ring-admit", GATE_STRANGER, true, request_ring_admit},
    {"ring-call", GATE_STRANGER, false, request_ring_call},
    {"volume-admit", GATE_STRANGER, true, request_volume_admit},
    {"status", GATE_GUEST, false, request_status},
    {"nodes", GATE_GUEST, false, request_nodes},
    {"resolve", GATE_GUEST, true, request_resolve},
    {"volume-list", GATE_GUEST, true, request_volume_list},
    {"names", GATE_GUEST, true, request_names},
    {"labels", GATE_GUEST, true, request_labels},
    {"volume-show", GATE_GUEST, true, request_volume_show},
    {"explain", GATE_GUEST, true, request_volume_show},
    {"renew", GATE_GUEST, true, request_renew},
    {"overview", GATE_CLIENT, true, request_overview},
    {"ring-show", GATE_CLIENT, true, request_ring_show},
    {"migration-state", GATE_CLIENT, true, request_migration_state},
    {"migration-follows", GATE_CLIENT, false, request_migration_follows},
    {"history", GATE_CLIENT, false, request_history},
    {"figures", GATE_CLIENT, false, request_figures},
    {"invite", GATE_ADMINISTRATOR, true, request_invite},
    {"certificates", GATE_ADMINISTRATOR, false, request_certificates},
    {"revoke", GATE_ADMINISTRATOR, false, request_revoke},
    {"guests", GATE_ADMINISTRATOR, true, request_guests},
    {"leave", GATE_ADMINISTRATOR, true, request_leave},
    {"label", GATE_ADMINISTRATOR, true, request_label},
    {"volume-create", GATE_ADMINISTRATOR, true, request_volume_create},
    {"volume-set", GATE_ADMINISTRATOR, true, request_volume_set},
    {"volume-delete", GATE_ADMINISTRATOR, true, request_volume_delete},
    {"volume-restore", GATE_ADMINISTRATOR, true, request_volume_restore},
    {"volume-move", GATE_ADMINISTRATOR, true, request_volume_move},
    {"volume-relocate", GATE_ADMINISTRATOR, true, request_volume_relocate},
    {"volume-rescue", GATE_ADMINISTRATOR, true, request_volume_rescue},
    {"volume-release", GATE_ADMINISTRATOR, true, request_volume_release},
    {"volume-replace", GATE_ADMINISTRATOR, true, request_volume_replace},
    {"ring-invite", GATE_ADMINISTRATOR, true, request_ring_invite},
    {"ring-join", GATE_ADMINISTRATOR, true, request_ring_join},
    {"ring-leave", GATE_ADMINISTRATOR, true, request_ring_leave},
    {"s3-list", GATE_ADMINISTRATOR, true, request_s3_list},
    {"s3-add", GATE_ADMINISTRATOR, true, request_s3_add},
    {"s3-set", GATE_ADMINISTRATOR, true, request_s3_set},
    {"s3-remove", GATE_ADMINISTRATOR, true, request_s3_remove},
    {"migration-offer", GATE_ADMINISTRATOR, true, request_migration_offer},
    {"migration-poll", GATE_ADMINISTRATOR, true, request_migration_poll},
    {"migration-begin", GATE_ADMINISTRATOR, true, request_migration_begin},
    {"migration-cancel", GATE_ADMINISTRATOR, true, request_migration_cancel},
    {"scrub", GATE_ADMINISTRATOR, true, request_scrub},
    {"clean", GATE_ADMINISTRATOR, true, request_clean},
    {"agree", GATE_ADMINISTRATOR, true, request_agree},
    {"history-here", GATE_NODE, false, request_history_here},
    {"top", GATE_ADMINISTRATOR, false, request_top},
    {"volume-state", GATE_NODE, false, request_volume_state},
    {"guests-here", GATE_NODE, false, request_guests_here},
    {"hand-over", GATE_NODE, false, request_hand_over},
    {"replica-key", GATE_NODE, false, request_replica_key},
    {"scrub-here", GATE_NODE, false, request_scrub_here},
    {"scrub-state", GATE_NODE, false, request_scrub_state},
    {"chunks-on", GATE_NODE, false, request_chunks_on},
    {"chunks-scrub", GATE_NODE, false, request_chunks_scrub},
    {"disk-add", GATE_NODE, false, request_disk_add},
    {"disk-remove", GATE_NODE, true, request_disk_remove},
    {"clean-here", GATE_NODE, false, request_clean_here},
    {"agree-here", GATE_NODE, false, request_agree_here},
    {"agree-say", GATE_NODE, false, request_agree_say},
    {"find", GATE_NODE, false, request_find},
    {"found", GATE_NODE, false, request_found},
    {"group", GATE_NODE, false, request_group},
    {"isolate", GATE_NODE, false, request_isolate},
    {"corrupt", GATE_NODE, false, request_corrupt},
    {"stop", GATE_NODE, false, request_stop},
    {"metrics", GATE_NODE, false, request_metrics},
    {"log", GATE_NODE, false, request_log},
};

#define ROWS (sizeof rows / sizeof *rows)

static void unknown(struct ask *ask)
{
    const char *names[ROWS + 1];
    for (size_t i = 0; i < ROWS; i++)
        names[i] = rows[i].name;
    names[ROWS] = NULL;
    const char *near = nearest_word(ask->request, names);
    if (near)
        ask_fail(ask, ERR_USAGE, "There is no request '%.40s'; did you mean '%s'?", ask->request,
                 near);
    else
        ask_fail(ask, ERR_USAGE, "There is no request '%.40s'.", ask->request);
}

/* Has the registry told what there is, this node's own figures included? */
static bool knows(const struct cell *cell)
{
    bool own = false;
    for (uint32_t i = 0; i < cell->node_count; i++)
        own = own || (cell->nodes[i].record.number == cell->file.node &&
                      cell->nodes[i].alive_revision != 0);
    return own && cell->nodes_known && cell->alive_known && cell->volumes_known &&
           cell->views_known;
}

static void run_again(struct env_timer *timer)
{
    request_run(OWNER(timer, struct ask, timer));
}

/* The volume that a question names, if the watch has not told of one by that name; or NULL. */
static const char *unknown_volume(const struct ask *ask)
{
    const char *name = json_get_string(ask->json, "volume");
    const struct cell_volume *volume = name ? volume_named(ask->cell, name) : NULL;
    return name && record_name_sound(name) && (!volume || volume->record.deleted) ? name : NULL;
}

static void name_checked(struct registry_read *read)
{
    struct ask *ask = read->ctx;
    INVARIANT(ask->name.state == NAME_UNCHECKED);
    ask->name.state = read->err == OK && read->count ? NAME_EXISTS : NAME_ABSENT;
    ask->began_ns = cell_now(ask->cell);
    request_run(ask);
}

/* The watch lags behind a `volume create` on another node, but a read is linearisable. So the
 * registry is read before a node says that there is no such volume. False: no read is needed. */
static bool check_name(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const char *name = unknown_volume(ask);
    if (!name || ask->name.state != NAME_UNCHECKED || !knows(cell) || registry_trouble(cell)[0])
        return false;
    ask->name.read = (struct registry_read){
        .key = record_key_text(ask->name.key, "name", name), .done = name_checked, .ctx = ask};
    cell->registry->ops->read(cell->registry, &ask->name.read);
    return true;
}

static bool awaits_watch(const struct ask *ask)
{
    bool lags = !knows(ask->cell) || (ask->name.state == NAME_EXISTS && unknown_volume(ask));
    return lags && cell_now(ask->cell) - ask->began_ns < PATIENCE_NS;
}

void request_run(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct row *row = rows;
    while (row < rows + ROWS && strcmp(row->name, ask->request) != 0)
        row++;
    journal_debug("asked: %.40s", ask->request);
    if (row == rows + ROWS) {
        unknown(ask);
    } else if (!gate_call(ask->role, row->least)) {
        cell->refused.rights++;
        ask_fail(ask, ERR_PERM, "'%s' is not for the role of the certificate that was shown. %s",
                 row->name,
                 row->least == GATE_ADMINISTRATOR
                     ? "Run it on a node of the cell; or let this machine join with a code that "
                       "invite --administrator prints there."
                 : row->least == GATE_CLIENT ? "It is for machines that the cell knows."
                                             : "It is among nodes only.");
    } else if (cell->stopping && row->run != request_stop) {
        ask_fail(ask, ERR_BUSY, "PactFS is stopping.");
    } else if (row->waits && awaits_watch(ask)) {
        ask->timer.fire = run_again;
        cell->env->ops->timer_start(cell->env, &ask->timer, AGAIN_NS);
    } else if (!row->waits || !check_name(ask)) {
        row->run(ask);
    }
}
