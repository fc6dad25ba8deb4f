/* SPDX-License-Identifier: MIT
 *
 * requests.c: the table of a node's administrative requests (io/control/schema.h), and their
 * dispatcher. They arrive on HOME/control or as a CALL. "volume" is a name or a UUID.
 *
 *   RQ1  A handler runs only for a valid request of a caller that has the declared role.
 *   RQ2  A request sees the edits that this node has finished, unless the watch stalls.
 *   RQ3  A command, a "resolve" of a name, and a request about an unknown volume first wait for all
 *        earlier commands (core/cell/barrier.h). They are refused if the catalog stays stale.
 *   RQ4  Each command is logged with its arguments, its caller and its outcome (command_log.h).
 *   RQ5  RQ3 holds also for a request that selects by labels or lists them.
 */
#include "node/cell/requests.h"

#include <string.h>

#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/chunks/drain.h"
#include "node/cell/chunks/scrub.h"
#include "node/cell/command_log.h"
#include "node/cell/commands.h"
#include "node/cell/corrupt.h"
#include "node/cell/groups.h"
#include "node/cell/health/vitals.h"
#include "node/cell/labels/labels.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/clones.h"
#include "node/cell/machines/hello.h"
#include "node/cell/machines/invitations.h"
#include "node/cell/machines/leave.h"
#include "node/cell/migration/migration.h"
#include "node/cell/registry/manager.h"
#include "node/cell/ring/ring.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/eviction.h"
#include "node/cell/volumes/guard.h"
#include "node/cell/volumes/last_backup.h"
#include "node/cell/volumes/log_repair.h"
#include "node/cell/volumes/relocate.h"
#include "node/cell/volumes/tree.h"
#include "node/cell/volumes/usage.h"
#include "node/cell/waits.h"
#include "node/logging.h"

#define PATIENCE_NS (1200 * CELL_MS) /* an answer is due within 2 s */
#define COMMAND_NS  (3000 * CELL_MS) /* for a lagging watch, or for another etcd member */
#define SAVED_NS    (300 * CELL_MS)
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
                : partition->late_ns ? "delaying answers on request"
                                     : "no longer partitioned");
    ask_done(ask);
}

static void request_log(struct ask *ask)
{
    ask_finish(ask, logging_request(ask->json));
}

static void request_stop(struct ask *ask)
{
    struct cell *cell = ask->cell;
    if (cell->waiter_count == CELL_WAITERS_MAX) {
        ask_fail(ask, ERR_BUSY, "PactFS is stopping.");
        return;
    }
    cell->waiters[cell->waiter_count++] = ask->control;
    cell_stop(cell);
}

struct row {
    struct request_spec spec;
    enum gate_role least;
    enum {
        AT_ONCE,
        AFTER_REGISTRY, /* waits briefly for the cell's records, and for RQ2 */
        COMMAND,        /* likewise, and it changes the cell: RQ3, RQ4 */
        URGENT_COMMAND, /* one that works without the registry: RQ4 */
    } when;
    void (*run)(struct ask *ask);
};

/* clang-format off */
static const struct row rows[] = {
    /* Machines: see machines/. */
    {{"enrol", REQUEST_REPEATABLE,
      {MAY(SECRET, "secret"), MAY(TEXT, "role"), MAY(TEXT, "name"), MAY(TEXT, "address"),
       MAY(FLAG, "any_name"), MAY(FLAG, "listens"), MAY(OBJECT, "requests")}},
     GATE_STRANGER, AFTER_REGISTRY, request_enrol},
    {{"renew", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "pem"), NEEDS(TEXT, "certificate"), MAY(NUMBER, "node")}},
     GATE_GUEST, AFTER_REGISTRY, request_renew},
    {{"invite", REQUEST_REPEATABLE,
      {MAY(TEXT, "role"), MAY(TEXT, "name"), MAY(NUMBER, "minutes"), MAY(NUMBER, "uid"),
       MAY(FLAG, "volume"), MAY(FLAG, "reusable")}},
     GATE_ADMINISTRATOR, COMMAND, request_invite},
    {{"invite-restricted", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "role"), MAY(TEXT, "name"), MAY(NUMBER, "minutes"), MAY(NUMBER, "uid"),
       MAY(LIST, "labels"), MAY(FLAG, "reusable")}},
     GATE_ADMINISTRATOR, COMMAND, request_invite},
    {{"invitation-list", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_invitation_list},
    {{"invitation-delete", REQUEST_REPEATABLE | REQUEST_DRY_RUN, {NEEDS(TEXT, "id")}},
     GATE_ADMINISTRATOR, COMMAND, request_invitation_delete},
    {{"certificates", REQUEST_REPEATABLE, {MAY(FLAG, "authority")}},
     GATE_ADMINISTRATOR, AT_ONCE, request_certificates},
    {{"revoke", REQUEST_REPEATABLE | REQUEST_DRY_RUN, {NEEDS(TEXT, "serial")}},
     GATE_ADMINISTRATOR, URGENT_COMMAND, request_revoke},
    {{"guests", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_guests},
    {{"guests-here", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_NODE, AT_ONCE, request_guests_here},
    {{"leave", REQUEST_REPEATABLE | REQUEST_DRY_RUN,
      {NEEDS(NODE, "node"), MAY(FLAG, "accept_loss")}},
     GATE_ADMINISTRATOR, COMMAND, request_leave},
    {{"waits", REQUEST_REPEATABLE,
      {MAY(FLAG, "here"), MAY(NODE, "leaving"), MAY(NODE, "successor")}},
     GATE_ADMINISTRATOR, AT_ONCE, request_waits},
    {{"leave-cancel", REQUEST_DRY_RUN, {NEEDS(NODE, "node")}},
     GATE_ADMINISTRATOR, COMMAND, request_leave_cancel},
    {{"clock", REQUEST_REPEATABLE, NO_PARAMETERS}, GATE_NODE, AT_ONCE, request_clock},
    {{"locate", REQUEST_REPEATABLE, {NEEDS(TEXT, "cell")}},
     GATE_CLIENT, AT_ONCE, request_locate},
    {{"find", REQUEST_REPEATABLE, {NEEDS(TEXT, "address")}},
     GATE_NODE, AT_ONCE, request_find},
    {{"found", REQUEST_REPEATABLE,
      {NEEDS(LIST, "nodes"), NEEDS(OBJECT, "registry"), MAY(NUMBER, "rescue_base")}},
     GATE_NODE, AT_ONCE, request_found},
    {{"hello", REQUEST_REPEATABLE, {NEEDS(NUMBER, "revoked_digest")}},
     GATE_NODE, AT_ONCE, request_hello},
    {{"node-starts", REQUEST_REPEATABLE, {NEEDS(NODE, "node"), NEEDS(TEXT, "address")}},
     GATE_CLIENT, AT_ONCE, request_node_starts},
    {{"clone-found", REQUEST_REPEATABLE,
      {NEEDS(NODE, "node"), NEEDS(TEXT, "address"), NEEDS(NUMBER, "process"),
       NEEDS(TEXT, "original")}},
     GATE_NODE, AT_ONCE, request_clone_found},

    /* Restricted clients, their grants, and users: see access/. "grant" is an ID. */
    {{"grant-create", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), MAY(TEXT, "directory"), MAY(TEXT, "machine"), MAY(TEXT, "where"),
       MAY(FLAG, "read_only"), MAY(FLAG, "root_squash")}},
     GATE_ADMINISTRATOR, COMMAND, request_grant_create},
    {{"grant-list", REQUEST_REPEATABLE, {MAY(TEXT, "after")}},
     GATE_RESTRICTED, AFTER_REGISTRY, request_grant_list},
    {{"grant-set", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "grant"), MAY(FLAG, "read_only"), MAY(FLAG, "root_squash")}},
     GATE_ADMINISTRATOR, COMMAND, request_grant_set},
    {{"grant-delete", REQUEST_DRY_RUN, {NEEDS(TEXT, "grant")}},
     GATE_ADMINISTRATOR, COMMAND, request_grant_delete},
    {{"machine-list", REQUEST_REPEATABLE, {MAY(TEXT, "where"), MAY(TEXT, "machine")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_machine_list},
    {{"machine-label", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "machine"), NEEDS(LIST, "changes")}},
     GATE_ADMINISTRATOR, COMMAND, request_machine_label},
    {{"machine-delete", REQUEST_DRY_RUN, {NEEDS(TEXT, "machine")}},
     GATE_ADMINISTRATOR, COMMAND, request_machine_delete},
    {{"user-list", REQUEST_REPEATABLE, {MAY(NUMBER, "from")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_user_list},
    {{"user-show", REQUEST_REPEATABLE, {NEEDS(NUMBER, "uid")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_user_show},
    {{"user-lookup", REQUEST_REPEATABLE, {NEEDS(NUMBER, "uid")}},
     GATE_ADMINISTRATOR, AT_ONCE, request_user_lookup},
    {{"user-set", REQUEST_REPEATABLE,
      {NEEDS(NUMBER, "uid"), MAY(NUMBER, "gid"), MAY(LIST, "groups")}},
     GATE_ADMINISTRATOR, COMMAND, request_user_set},
    {{"user-delete", REQUEST_DRY_RUN, {NEEDS(NUMBER, "uid")}},
     GATE_ADMINISTRATOR, COMMAND, request_user_delete},
    {{"access-await", REQUEST_REPEATABLE, {NEEDS(NUMBER, "revision"), MAY(FLAG, "leases")}},
     GATE_NODE, AT_ONCE, request_access_await},

    /* Reports: see report.c and overview/. "where" is a label selector; "after" asks for a page. */
    {{"status", REQUEST_REPEATABLE,
      {MAY(FLAG, "led"), MAY(FLAG, "brief"), MAY(FLAG, "health")}},
     GATE_GUEST, AT_ONCE, request_status},
    {{"nodes", REQUEST_REPEATABLE, {MAY(TEXT, "where")}},
     GATE_GUEST, AT_ONCE, request_nodes},
    {{"resolve", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_GUEST, AFTER_REGISTRY, request_resolve},
    {{"names", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_GUEST, AFTER_REGISTRY, request_names},
    {{"tree", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_GUEST, AFTER_REGISTRY, request_tree},
    {{"volume-list", REQUEST_REPEATABLE,
      {MAY(TEXT, "after"), MAY(TEXT, "where"), MAY(FLAG, "health")}},
     GATE_GUEST, AFTER_REGISTRY, request_volume_list},
    {{"volume-show", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), MAY(FLAG, "health")}},
     GATE_GUEST, AFTER_REGISTRY, request_volume_show},
    {{"explain", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_GUEST, AFTER_REGISTRY, request_volume_show},
    {{"volume-state", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_NODE, AT_ONCE, request_volume_state},
    {{"replica-lineage", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_NODE, AT_ONCE, request_replica_lineage},
    {{"volume-undated", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_GUEST, AFTER_REGISTRY, request_volume_undated},
    {{"overview", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_CLIENT, AFTER_REGISTRY, request_overview},
    {{"history", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_CLIENT, AT_ONCE, request_history},
    {{"history-here", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_NODE, AT_ONCE, request_history_here},
    {{"figures", REQUEST_REPEATABLE, {NEEDS(NODE, "node"), MAY(TEXT, "after")}},
     GATE_CLIENT, AT_ONCE, request_figures},
    {{"metrics", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_NODE, AT_ONCE, request_metrics},
    {{"top", REQUEST_REPEATABLE, {MAY(TEXT, "volume")}},
     GATE_ADMINISTRATOR, AT_ONCE, request_top},

    /* Labels of a volume or a node. A change is "KEY=VALUE", or "KEY-" to remove one. */
    {{"labels", REQUEST_REPEATABLE,
      {MAY(TEXT, "volume"), MAY(NODE, "node"), MAY(UNUSED, "changes")}},
     GATE_GUEST, AFTER_REGISTRY, request_labels},
    {{"label", REQUEST_REPEATABLE,
      {MAY(TEXT, "volume"), MAY(NODE, "node"), NEEDS(LIST, "changes")}},
     GATE_ADMINISTRATOR, COMMAND, request_label},

    /* Volumes: see volumes/. "replicas" and "on" list node numbers, or one label selector. */
    {{"volume-create", REQUEST_ONCE,
      {NEEDS(TEXT, "name"), NEEDS(CONTRACT, "contract"), MAY(NODES, "replicas"),
       MAY(OPAQUE, "owner"), MAY(NUMBER, "root_uid"), MAY(NUMBER, "root_gid"),
       MAY(TEXT, "path")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_create},
    {{"volume-set", REQUEST_DRY_RUN,
      {NEEDS(TEXT, "volume"), NEEDS(CONTRACT, "contract"), MAY(OPAQUE, "was"), MAY(NODES, "on"),
       MAY(FLAG, "accept_loss"), MAY(TEXT, "path")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_set},
    {{"volume-rename", REQUEST_DRY_RUN, {NEEDS(TEXT, "volume"), NEEDS(TEXT, "name")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_rename},
    {{"volume-delete", REQUEST_DRY_RUN, {NEEDS(TEXT, "volume"), MAY(FLAG, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_delete},
    {{"volume-purge", REQUEST_DRY_RUN, {NEEDS(TEXT, "volume")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_purge},
    {{"volume-restore", REQUEST_ONCE, {NEEDS(TEXT, "volume"), MAY(TEXT, "name")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_restore},
    {{"volume-usage", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), MAY(FLAG, "locks")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_volume_usage},
    {{"volume-usage-here", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), MAY(FLAG, "locks")}},
     GATE_NODE, AT_ONCE, request_volume_usage_here},
    {{"client-description", REQUEST_REPEATABLE,
      {NEEDS(OBJECT, "client"), MAY(LIST, "locks")}},
     GATE_GUEST, AT_ONCE, request_client_description},
    {{"volume-evict", REQUEST_DRY_RUN, {NEEDS(TEXT, "volume"), NEEDS(TEXT, "client")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_evict},
    {{"volume-move", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), NEEDS(NODE, "to")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_move},
    {{"hand-over", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), NEEDS(NODE, "to")}},
     GATE_NODE, AT_ONCE, request_hand_over},
    {{"move-blockers", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_NODE, AT_ONCE, request_move_blockers},
    {{"volume-relocate", REQUEST_DRY_RUN,
      {NEEDS(TEXT, "volume"), MAY(NODE, "to"), MAY(NODE, "from"), MAY(FLAG, "cancel")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_relocate},
    {{"volume-rescue", REQUEST_ONCE,
      {NEEDS(TEXT, "volume"), MAY(NODE, "node"), MAY(NUMBER, "view"), MAY(FLAG, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_rescue},
    {{"replica-unfence", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_NODE, AT_ONCE, request_replica_unfence},
    {{"volume-release", REQUEST_DRY_RUN, {NEEDS(TEXT, "volume")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_release},
    {{"volume-replace", REQUEST_ONCE,
      {NEEDS(TEXT, "volume"), MAY(NODES, "on"), MAY(OPAQUE, "charter"), MAY(OPAQUE, "amendment"),
       MAY(OPAQUE, "keys")}},
     GATE_ADMINISTRATOR, COMMAND, request_volume_replace},
    {{"volume-epochs", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_volume_epochs},
    {{"backup-done", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), MAY(NUMBER, "age_s"), MAY(NUMBER, "state_s")}},
     GATE_CLIENT, COMMAND, request_backup_done},
    {{"replica-key", REQUEST_REPEATABLE, {MAY(TEXT, "volume")}},
     GATE_NODE, AT_ONCE, request_replica_key},

    /* Maintenance. The node that is asked coordinates the replicas' nodes. */
    {{"scrub", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), MAY(NODE, "node")}},
     GATE_ADMINISTRATOR, COMMAND, request_scrub},
    {{"log-records", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), NEEDS(TEXT, "after"), NEEDS(TEXT, "until"), MAY(FLAG, "inclusive"),
       MAY(NUMBER, "offset")}},
     GATE_NODE, AT_ONCE, request_log_records},
    {{"scrub-here", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), MAY(FLAG, "patient")}},
     GATE_NODE, AT_ONCE, request_scrub_here},
    {{"scrub-state", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), MAY(UNUSED, "patient")}},
     GATE_NODE, AT_ONCE, request_scrub_state},
    {{"clean", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_ADMINISTRATOR, COMMAND, request_clean},
    {{"clean-here", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), MAY(FLAG, "begin")}},
     GATE_NODE, AT_ONCE, request_clean_here},
    {{"agree", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_agree},
    {{"agree-here", REQUEST_ONCE,
      {NEEDS(TEXT, "volume"), NEEDS(NUMBER, "run"), NEEDS(TEXT, "step"), MAY(OBJECT, "at"),
       MAY(LIST, "nodes"), MAY(OBJECT, "last"), MAY(NUMBER, "first"), MAY(FLAG, "by_files")}},
     GATE_NODE, AT_ONCE, request_agree_here},
    {{"agree-say", REQUEST_ONCE,
      {NEEDS(TEXT, "volume"), NEEDS(NUMBER, "run"), NEEDS(TEXT, "said")}},
     GATE_NODE, AT_ONCE, request_agree_say},

    /* Chunks, disks and S3 stores: see chunks/ and s3/. */
    {{"chunks-on", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), MAY(NUMBER, "node"), MAY(NUMBER, "disk")}},
     GATE_NODE, AT_ONCE, request_chunks_on},
    {{"chunks-scrub", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume"), MAY(NUMBER, "id")}},
     GATE_NODE, AT_ONCE, request_chunks_scrub},
    {{"disk-add", REQUEST_LOCAL, {NEEDS(TEXT, "path")}},
     GATE_NODE, URGENT_COMMAND, request_disk_add},
    {{"disk-remove",
      REQUEST_REPEATABLE | REQUEST_LOCAL | REQUEST_DRY_RUN | REQUEST_LOGGED,
      {NEEDS(TEXT, "path"), MAY(FLAG, "again")}},
     GATE_NODE, AFTER_REGISTRY, request_disk_remove},
    {{"disk-keep", REQUEST_LOCAL | REQUEST_LOGGED, {NEEDS(TEXT, "path")}},
     GATE_NODE, AT_ONCE, request_disk_keep},
    {{"disk-present", REQUEST_REPEATABLE, {NEEDS(NUMBER, "number")}},
     GATE_NODE, AT_ONCE, request_disk_present},
    {{"objects-needed", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), NEEDS(TEXT, "store"), MAY(TEXT, "from")}},
     GATE_NODE, AT_ONCE, request_objects_needed},
    {{"objects-discard", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), NEEDS(TEXT, "store"), NEEDS(LIST, "keys")}},
     GATE_NODE, AT_ONCE, request_objects_discard},
    {{"s3-list", REQUEST_REPEATABLE, {MAY(UNUSED, "force")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_s3_list},
    {{"s3-add", REQUEST_ONCE,
      {NEEDS(TEXT, "name"), MAY(TEXT, "endpoint"), MAY(TEXT, "bucket"), MAY(TEXT, "prefix"),
       MAY(TEXT, "region"), MAY(SECRET, "key_id"), MAY(SECRET, "secret"), MAY(UNUSED, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_s3_add},
    {{"s3-set", REQUEST_REPEATABLE | REQUEST_DRY_RUN,
      {NEEDS(TEXT, "name"), MAY(TEXT, "endpoint"), MAY(TEXT, "bucket"), MAY(TEXT, "prefix"),
       MAY(TEXT, "region"), MAY(SECRET, "key_id"), MAY(SECRET, "secret"), MAY(FLAG, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_s3_set},
    {{"s3-create", REQUEST_ONCE,
      {NEEDS(TEXT, "name"), MAY(TEXT, "endpoint"), MAY(TEXT, "bucket"), MAY(TEXT, "prefix"),
       MAY(TEXT, "region"), MAY(SECRET, "key_id"), MAY(SECRET, "secret"), MAY(TEXT, "keys_file"),
       NEEDS(FLAG, "encrypt"), MAY(SECRET, "encryption_key")}},
     GATE_ADMINISTRATOR, COMMAND, request_s3_add},
    {{"s3-change", REQUEST_REPEATABLE | REQUEST_DRY_RUN,
      {NEEDS(TEXT, "name"), MAY(TEXT, "endpoint"), MAY(TEXT, "bucket"), MAY(TEXT, "prefix"),
       MAY(TEXT, "region"), MAY(SECRET, "key_id"), MAY(SECRET, "secret"), MAY(TEXT, "keys_file"),
       MAY(FLAG, "encrypt"), MAY(SECRET, "encryption_key"), MAY(FLAG, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_s3_set},
    {{"s3-key", REQUEST_REPEATABLE | REQUEST_LOGGED, {NEEDS(TEXT, "name")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_s3_key},
    {{"s3-remove", REQUEST_ONCE | REQUEST_DRY_RUN,
      {NEEDS(TEXT, "name"), MAY(FLAG, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_s3_remove},

    /* The ring of cells: see ring/ring.h. */
    {{"ring-show", REQUEST_REPEATABLE, NO_PARAMETERS},
     GATE_CLIENT, AFTER_REGISTRY, request_ring_show},
    {{"ring-invite", REQUEST_REPEATABLE | REQUEST_LOGGED, NO_PARAMETERS},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_ring_invite},
    {{"ring-join", REQUEST_ONCE, {NEEDS(SECRET, "code")}},
     GATE_ADMINISTRATOR, COMMAND, request_ring_join},
    {{"ring-leave", REQUEST_DRY_RUN, NO_PARAMETERS},
     GATE_ADMINISTRATOR, COMMAND, request_ring_leave},
    {{"ring-admit", REQUEST_ONCE, {MAY(SECRET, "ticket")}},
     GATE_STRANGER, AFTER_REGISTRY, request_ring_admit},
    {{"ring-call", REQUEST_ONCE, {MAY(SECRET, "token"), MAY(SECRET, "body")}},
     GATE_STRANGER, AT_ONCE, request_ring_call},

    /* A volume moves to another cell: see migration/migration.h. */
    {{"migration-offer", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), MAY(FLAG, "standby")}},
     GATE_ADMINISTRATOR, COMMAND, request_migration_offer},
    {{"migration-poll", REQUEST_REPEATABLE,
      {NEEDS(TEXT, "volume"), MAY(OBJECT, "target"), MAY(FLAG, "force"), MAY(UNUSED, "replicas"),
       MAY(UNUSED, "ok")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_migration_poll},
    {{"migration-poll-here", REQUEST_REPEATABLE,
      {NEEDS(OBJECT, "target"), MAY(FLAG, "force")}},
     GATE_NODE, AT_ONCE, request_migration_poll_here},
    {{"migration-access", REQUEST_REPEATABLE, {NEEDS(TEXT, "uuid")}},
     GATE_RESTRICTED, AFTER_REGISTRY, request_migration_access},
    {{"migration-follows", REQUEST_REPEATABLE,
      {NEEDS(NUMBER, "poll"), MAY(FLAG, "can"), MAY(TEXT, "why")}},
     GATE_RESTRICTED, AT_ONCE, request_migration_follows},
    {{"migration-begin", REQUEST_ONCE,
      {NEEDS(TEXT, "volume"), MAY(OBJECT, "target"), MAY(LIST, "replicas"),
       MAY(NUMBER, "revision"), MAY(FLAG, "prove"), MAY(FLAG, "standby"), MAY(UNUSED, "ok")}},
     GATE_ADMINISTRATOR, COMMAND, request_migration_begin},
    {{"migration-state", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_CLIENT, AFTER_REGISTRY, request_migration_state},
    {{"migration-cancel", REQUEST_DRY_RUN, {NEEDS(TEXT, "volume"), MAY(FLAG, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_migration_cancel},
    {{"volume-admit", REQUEST_ONCE,
      {MAY(SECRET, "secret"), MAY(OBJECT, "offer"), MAY(FLAG, "check"), MAY(NUMBER, "ticket"),
       MAY(OBJECT, "credentials"), MAY(LIST, "replicas"), MAY(FLAG, "standby"),
       MAY(FLAG, "returns"), MAY(SECRET, "return_secret"), MAY(UNUSED, "ok")}},
     GATE_STRANGER, AFTER_REGISTRY, request_volume_admit},
    {{"standby-contact", REQUEST_REPEATABLE, {MAY(SECRET, "body")}},
     GATE_STRANGER, AT_ONCE, request_standby_contact},
    {{"standby-list", REQUEST_REPEATABLE, {{0}}},
     GATE_CLIENT, AFTER_REGISTRY, request_standby_list},
    {{"standby-state", REQUEST_REPEATABLE, {NEEDS(TEXT, "volume")}},
     GATE_CLIENT, AFTER_REGISTRY, request_standby_state},
    {{"standby-promote", REQUEST_REPEATABLE | REQUEST_DRY_RUN | REQUEST_LOGGED,
      {NEEDS(TEXT, "volume")}},
     GATE_ADMINISTRATOR, AFTER_REGISTRY, request_standby_promote},
    {{"standby-delete", REQUEST_DRY_RUN, {NEEDS(TEXT, "volume"), MAY(FLAG, "force")}},
     GATE_ADMINISTRATOR, COMMAND, request_standby_delete},

    /* This process: see groups.h, partition.h, corrupt.h and node/logging.h. */
    {{"group", REQUEST_LOCAL,
      {NEEDS(TEXT, "name"), MAY(TEXT, "order"), MAY(FLAG, "history"), MAY(FLAG, "safe"),
       MAY(FLAG, "force"), MAY(NUMBER, "keep"), MAY(NUMBER, "buffer")}},
     GATE_NODE, AT_ONCE, request_group},
    {{"isolate", REQUEST_REPEATABLE | REQUEST_LOCAL,
      {NEEDS(FLAG, "on"), MAY(FLAG, "deaf"), MAY(FLAG, "mute"), MAY(NUMBER, "late_ms"),
       MAY(FLAG, "nodes"), MAY(LIST, "without")}},
     GATE_NODE, AT_ONCE, request_isolate},
    {{"corrupt", REQUEST_REPEATABLE | REQUEST_LOCAL,
      {MAY(FLAG, "on"), MAY(LIST, "lies")}},
     GATE_NODE, AT_ONCE, request_corrupt},
    {{"log", REQUEST_REPEATABLE | REQUEST_LOCAL,
      {MAY(TEXT, "level"), MAY(TEXT, "slow")}},
     GATE_NODE, AT_ONCE, request_log},
    {{"stop-lock", REQUEST_LOCAL, {MAY(FLAG, "release")}},
     GATE_NODE, URGENT_COMMAND, request_stop_lock},
    {{"stop", REQUEST_REPEATABLE | REQUEST_LOCAL, {MAY(UNUSED, "force")}},
     GATE_NODE, URGENT_COMMAND, request_stop},
};
/* clang-format on */

const struct request_spec *request_declaration(const json_t *request)
{
    return schema_find(SCHEMA_OF(rows), request);
}

/* Has the registry told what there is, this node's own figures included? */
static bool knows(const struct cell *cell)
{
    const struct cell_node *self = cell_node(cell, cell->file.node);
    return cell->catalog->known && self && self->alive_revision != 0;
}

static void dispatch(struct ask *ask);

static void run_again(struct env_timer *timer)
{
    dispatch(OWNER(timer, struct ask, timer));
}

/* A mount takes the first answer. One from saved records just lets current nodes go first. */
static uint64_t patience_of(const struct ask *ask)
{
    const char *name = json_get_string(ask->json, "volume");
    bool saved = strcmp(ask->request, "resolve") == 0 && registry_trouble(ask->cell)[0] && name &&
                 volume_to_mount(ask->cell, name);
    return saved ? SAVED_NS : PATIENCE_NS;
}

/* RQ2 */
static bool awaits_watch(const struct ask *ask)
{
    const struct cell *cell = ask->cell;
    bool lags = !knows(cell) || (catalog_lags(cell->catalog) && !registry_trouble(cell)[0]);
    return lags && cell_now(cell) - ask->began_ns < patience_of(ask);
}

/* RQ5 */
static bool reads_labels(const struct ask *ask, const struct row *row)
{
    return row->when != COMMAND &&
           (row->run == request_labels || json_get_string(ask->json, "where"));
}

/* RQ3: how long to wait at the barrier; 0: there is none. Without the registry, a request goes on
 * with what is known. */
static uint64_t barrier_ns(const struct ask *ask, const struct row *row)
{
    const char *name = json_get_string(ask->json, "volume");
    const struct cell_volume *volume = name ? volume_named(ask->cell, name) : NULL;
    bool by_name = volume && strcmp(volume->record.name, name) == 0;
    bool in_trouble = registry_trouble(ask->cell)[0];
    if (!knows(ask->cell))
        return 0;
    if (row->when == COMMAND)
        return !in_trouble ? COMMAND_NS : name ? PATIENCE_NS : 0;
    if (reads_labels(ask, row))
        return in_trouble ? 0 : PATIENCE_NS;
    if (by_name && row->run == request_resolve)
        return patience_of(ask);
    return name && !in_trouble && (!volume || (by_name && volume->record.deleted)) ? PATIENCE_NS
                                                                                   : 0;
}

static void run(struct ask *ask, const struct row *row)
{
    if (ask->caller[0])
        command_log_begin(ask); /* RQ4 */
    row->run(ask);
}

static void barrier_passed(struct barrier *barrier, enum err err)
{
    struct ask *ask = OWNER(barrier, struct ask, barrier);
    const struct row *row = schema_find(SCHEMA_OF(rows), ask->json);
    ask->is_current = err == OK;
    if (ask->cell->stopping)
        ask_fail(ask, ERR_BUSY, "PactFS is stopping.");
    else if (err == ERR_CONFLICT)
        ask_fail(ask, ERR_REGISTRY,
                 "This node lags behind the registry, so nothing was changed. Try again, or use "
                 "another node.");
    else
        run(ask, row);
}

static void dispatch(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct row *row = schema_find(SCHEMA_OF(rows), ask->json);
    INVARIANT(row && gate_call(ask->role, row->least)); /* RQ1 */
    bool waits = row->when == AFTER_REGISTRY || row->when == COMMAND || reads_labels(ask, row);
    if (cell->stopping && row->run != request_stop) {
        ask_fail(ask, ERR_BUSY, "PactFS is stopping.");
    } else if (waits && awaits_watch(ask)) {
        ask->timer.fire = run_again;
        cell->env->ops->timer_start(cell->env, &ask->timer, AGAIN_NS);
    } else if (waits && barrier_ns(ask, row)) {
        ask->barrier = (struct barrier){.plane = &cell->plane,
                                        .name = json_get_string(ask->json, "volume"),
                                        .timeout_ns = barrier_ns(ask, row),
                                        .done = barrier_passed};
        barrier_begin(&ask->barrier);
    } else {
        run(ask, row);
    }
}

static const char *missing_role(const struct ask *ask, const struct row *row)
{
    if (row->least == GATE_ADMINISTRATOR)
        return "this command needs the administrator role. Run it on a node of the cell, or join "
               "with a code that invite --administrator prints there.";
    if (row->least == GATE_CLIENT && ask->role == GATE_RESTRICTED)
        return "this machine is restricted to its grants. Run the command on a node of the cell.";
    if (row->least <= GATE_CLIENT)
        return "this command needs the client role. Join with a code that invite --client prints "
               "on a node.";
    return "it needs the node role.";
}

/* NULL, or a refusal. */
static json_t *check_caller(const struct ask *ask, const struct row *row)
{
    if (!gate_call(ask->role, row->least)) {
        ask->cell->refused.rights++;
        return refusal_new(ERR_PERM, "Permission denied (request '%s'): %s", row->spec.name,
                           missing_role(ask, row));
    }
    if (row->spec.traits & REQUEST_LOCAL && !ask->control)
        return json_refusal(ERR_PERM, "That can be asked only on the node's own machine.");
    return NULL;
}

void request_run(struct ask *ask)
{
    const struct row *row = schema_find(SCHEMA_OF(rows), ask->json);
    json_t *refusal = row ? check_caller(ask, row) : NULL;
    if (!refusal)
        refusal = schema_check(SCHEMA_OF(rows), ask->json);
    if (refusal) {
        ask_finish(ask, refusal);
        return;
    }
    INVARIANT(row != NULL);
    ask->request = row->spec.name;
    ask->dry_run = schema_is_dry_run(ask->json);
    journal_debug("asked: %s", ask->request);
    if (row->when == COMMAND || row->when == URGENT_COMMAND || row->spec.traits & REQUEST_LOGGED)
        ask_identify(ask); /* RQ4 */
    dispatch(ask);
}
