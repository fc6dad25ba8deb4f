/* SPDX-License-Identifier: MIT
 *
 * plan_volumes.c: the rules about volumes and their replicas; see step.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "doctor/step.h"

#define SELF_REPAIR_S 20u /* a node tries so long to repair its log from the other replicas */

/* Is it no place for replicas any more? */
static bool is_given_up(const json_t *facts, const json_t *node)
{
    return node_condition(facts, node) != NODE_RUNNING || json_get_true(node, "leaving");
}

/* --- volumes that do not serve --- */

/* From `only`, or from all stopped homes. NULL: these have no replica of the volume. */
static json_t *salvage(const json_t *facts, const json_t *volume, const json_t *only)
{
    const char **words =
        zarray(count_of(facts, "homes") + count_of(facts, "disks") + 5, sizeof *words);
    size_t count = 0;
    bool found = false;
    words[count++] = "salvage";
    EACH (home, facts, "homes") {
        const json_t *replica = row_of_volume(home, "replicas", volume);
        if (only ? home != only : json_get_true(home, "running") || !count_of(home, "replicas"))
            continue;
        words[count++] = path_of(home);
        found = found || text_is(replica, "state", "complete");
    }
    EACH (disk, facts, "disks")
        words[count++] = path_of(disk);
    words[count++] = "DIR";
    words[count++] = "--volume";
    words[count] = answer_text(volume, "uuid");
    json_t *step = found ? step_run(step_new("salvage",
                                             "Mount %s read-only from the disks, and copy "
                                             "its files out.",
                                             name_of(volume)),
                                    "", words)
                         : NULL;
    free(words);
    return step;
}

/* No node can run. */
json_t *plan_salvage(const json_t *facts)
{
    json_t *step = NULL;
    EACH (node, facts, "nodes")
        if (node_condition(facts, node) == NODE_RUNNING)
            return NULL;
    EACH (home, facts, "homes")
        EACH (replica, home, "replicas")
            step = step ? step : salvage(facts, replica, NULL);
    step = step ? step : plan_certificates(facts);
    return step ? step
                : step_new("find-disks",
                           "Name the homes and data disks of all nodes to "
                           "doctor. If none is left, restore a backup into a new cell.");
}

static json_t *open_damaged(const json_t *facts, const json_t *volume)
{
    EACH (replica, volume, "evidence") {
        const json_t *node = row_numbered(facts, "nodes", answer_number(replica, "node"));
        if (!json_get_true(replica, "damaged_log") || !status_of(node) ||
            !names_node(json_object_get(volume, "view"), "members", node))
            continue;
        if (answer_number(status_of(node), "up_seconds") < SELF_REPAIR_S)
            return step_new("wait", "Wait: %s tries to repair its replica from the others.",
                            name_of(node));
        json_t *step = step_new("rebuild-index",
                                "Open the replica of %s on %s without its damaged "
                                "records.",
                                name_of(volume), name_of(node));
        return step_loses(step_restart(step, node, "--rebuild-index"),
                          "the changes in the damaged records");
    }
    return NULL;
}

static json_t *promote(const json_t *facts, const json_t *volume)
{
    const json_t *rescue = json_object_get(volume, "rescue");
    const char *node = name_of(row_numbered(facts, "nodes", answer_number(rescue, "node")));
    char time[32] = "its last one";
    EACH (replica, rescue, "replicas")
        if (answer_number(replica, "node") == answer_number(rescue, "node"))
            print_moment(answer_number(json_object_get(replica, "last"), "us"), time);
    json_t *step =
        step_new("rescue-volume",
                 "Let %s continue from its replica on %s. Keep the lost machines switched off.",
                 name_of(volume), node);
    step_run_in_cell(step, facts,
                     WORDS("volume", "rescue", name_of(volume), "--node", node, "--yes"));
    return step_loses(step, "any changes of %s after %s", name_of(volume), time);
}

static bool is_stranded(const json_t *volume)
{
    return needs_care(volume) && json_object_get(volume, "cause");
}

/* The clone's home has the latest changes. Without it, a rescue keeps the most. */
static json_t *use_clone(const json_t *facts, const json_t *volume)
{
    const json_t *node = row_numbered(facts, "nodes", answer_number(volume, "cloned"));
    if (!node || !status_of(node))
        return NULL;
    json_t *step =
        step_new("use-clone",
                 "A clone of %s may have the latest changes of %s. Start any other replica of the "
                 "volume. If that does not help, stop %s, and run pactfs up on the clone.",
                 name_of(node), name_of(volume), name_of(node));
    bool rescues = answer_ok(json_object_get(volume, "rescue"));
    return rescues ? step_or(step, promote(facts, volume)) : step;
}

json_t *plan_rescue(const json_t *facts)
{
    json_t *step = NULL;
    EACH (volume, facts, "volumes") {
        if (!step && is_stranded(volume))
            step = use_clone(facts, volume);
        if (!step && is_stranded(volume))
            step = open_damaged(facts, volume);
        if (!step && is_stranded(volume) && answer_ok(json_object_get(volume, "rescue")))
            step = promote(facts, volume);
    }
    return step;
}

/* --- damage --- */

json_t *plan_scrub(const json_t *facts)
{
    EACH (volume, facts, "volumes")
        EACH (replica, volume, "evidence")
            if (replica_damage(replica) && !json_get_true(replica, "scrub_failed") &&
                json_get_true(volume, "serves"))
                return step_run_in_cell(step_new("scrub", "Repair the replica of %s on %s.",
                                                 name_of(volume), name_of(replica)),
                                        facts, WORDS("scrub", name_of(volume)));
    return NULL;
}

static json_t *restore_files(const json_t *facts, const json_t *volume)
{
    struct contract contract;
    char versions[256] = "";
    if (volume_contract(volume, &contract) && contract.versions != VERSIONS_NONE)
        snprintf(versions, sizeof versions,
                 " Their old versions count as damage until they expire. Or drop those of all "
                 "files, and set versions again afterwards: pactfs volume set %s versions=none",
                 name_of(volume));
    json_t *step =
        step_new("restore-files",
                 "Put back any missing disk or S3 object of %s. Then list the unreadable files, "
                 "restore them from a backup or delete them, and delete the listed snapshots. "
                 "A deleted file counts as damage while a silent client may have it open, by "
                 "default for up to an hour. To avoid that, first save its readable part or check "
                 "its backup, and then empty it with truncate -s 0.%s",
                 name_of(volume), versions);
    step_run_in_cell(step, facts, WORDS("scrub", name_of(volume)));
    step_run_in_cell(step, facts, WORDS("scrub", name_of(volume), "--files", "--snapshots"));
    return step_loses(step, "the files, snapshots and versions that you replace or delete");
}

static json_t *delete_snapshots(const json_t *facts, const json_t *volume, uint64_t count)
{
    json_t *step = step_new("delete-snapshots",
                            "Delete the oldest snapshots of %s, %llu in all. If a node runs 0.4, "
                            "upgrade it first, because it may still have them.",
                            name_of(volume), (unsigned long long)count);
    step_run_in_cell(step, facts, WORDS("snapshot", "list", name_of(volume)));
    return step_loses(step, "those snapshots");
}

/* A backup copies them from the primary, and leaves the view meanwhile. */
static json_t *repair_snapshots(const json_t *facts, const json_t *volume)
{
    struct snapshot_losses losses = volume_snapshot_losses(volume);
    struct contract contract;
    const char *name = name_of(volume);
    if (losses.least == losses.most || !volume_contract(volume, &contract))
        return delete_snapshots(facts, volume, losses.most);
    if (contract_is_lazy(&contract))
        return step_or(step_new("replace-replica",
                                "Replace the replica of %s on %s, which lacks snapshots that %s "
                                "has: pactfs volume set %s --on NODES",
                                name, losses.worst, losses.best, name),
                       delete_snapshots(facts, volume, losses.most));
    if (losses.at_primary > losses.least)
        return step_run_in_cell(
            step_new("move-primary", "Let %s serve %s: it has snapshots that the primary lacks.",
                     losses.best, name),
            facts, WORDS("volume", "move", name, losses.best));
    json_t *step = step_new("scrub", "Copy the snapshots of %s to %s.%s", name, losses.worst,
                            volume_members(volume) > contract.least
                                ? ""
                                : " That waits until you add a replica, or lower min-replicas.");
    return step_run_in_cell(step, facts, WORDS("scrub", name));
}

/* A node keeps the store of a replica that went elsewhere until the others have shown that they
 * cover it. No rescue can choose that store, and deleting the volume would erase it. */
static json_t *salvage_former(const json_t *facts, const json_t *volume)
{
    EACH (node, facts, "nodes") {
        if (names_node(volume, "replicas", node) ||
            !row_of_volume(status_of(node), "volumes", volume))
            continue;
        const char *home = answer_text(status_of(node), "home");
        json_t *step = step_new("salvage-former",
                                "%s still has a former replica of %s, with older files. Stop the "
                                "node, mount that replica read-only, and copy its files out. Then "
                                "unmount it, and start the node again.",
                                name_of(node), name_of(volume));
        step_run(step, name_of(node), WORDS("down", home));
        return step_run(step, name_of(node),
                        WORDS("salvage", home, "DIR", "--volume", answer_text(volume, "uuid")));
    }
    return NULL;
}

static json_t *without_replica(const json_t *facts, const json_t *volume)
{
    const json_t *refusal = json_object_get(volume, "rescue");
    if (text_is(refusal, "code", err_name(ERR_PERM)))
        return step_new("ask-node", "Run pactfs doctor on a node, which may plan a rescue.");
    if (!text_is(refusal, "code", err_name(ERR_NO_VIEW)))
        return step_new("wait", "Wait. %s", answer_text(refusal, "error"));
    json_t *step = salvage(facts, volume, NULL);
    step = step ? step : plan_read_set_aside(facts);
    if (step)
        return step;
    step = step_new("restore-backup",
                    "No complete replica of %s is left. Delete the volume, which keeps its lost "
                    "nodes from leaving, and restore a backup later.",
                    name_of(volume));
    step_run_in_cell(step, facts, WORDS("volume", "delete", name_of(volume))); /* it asks first */
    step_loses(step, "the changes since that backup");
    json_t *former = salvage_former(facts, volume);
    return former ? step_or(former, step) : step;
}

/* An object that counts as lost may be intact in a store that does not answer. */
static json_t *repair_store(const json_t *facts, const json_t *volume)
{
    const json_t *chunks = json_object_get(volume, "chunks");
    json_t *step = step_new("repair-store", "Repair the S3 store of %s, or its definition: %s",
                            name_of(volume), answer_text(chunks, "s3_failure"));
    return answer_number(chunks, "lost_objects") ? step_or(step, restore_files(facts, volume))
                                                 : step;
}

json_t *plan_lost_data(const json_t *facts)
{
    EACH (volume, facts, "volumes") {
        const json_t *chunks = json_object_get(volume, "chunks");
        if (is_stranded(volume))
            return without_replica(facts, volume);
        if (json_is_false(json_object_get(volume, "writes")))
            continue; /* it counts its chunks only when the lost replicas are replaced */
        if (json_object_get(chunks, "s3_failure"))
            return repair_store(facts, volume);
        if (json_get_true(chunks, "searching") || json_is_false(json_object_get(chunks, "counted")))
            return step_new("wait", "Wait: %s is looking for its chunks.", name_of(volume));
        const json_t *move = json_object_get(volume, "migration");
        if (answer_number(chunks, "unreadable") && json_get_true(move, "taken_back"))
            return step_loses(step_new("merge-volumes", "%s: %s. %s", name_of(volume),
                                       answer_text(move, "text"), answer_text(move, "remedy")),
                              "the changes that you do not copy");
        if (answer_number(chunks, "unreadable"))
            return restore_files(facts, volume);
    }
    return NULL;
}

static json_t *read_quarantine(const char *machine, const char *home, const json_t *entry)
{
    const char *id = answer_text(entry, "id");
    if (text_is(entry, "kind", "witness"))
        return step_run(step_new("acknowledge-loss",
                                 "Copy back the files that %s lacks from a backup, or with pactfs "
                                 "salvage from a newer disk. Then end this warning.",
                                 answer_text(entry, "volume")),
                        machine, WORDS("quarantine", "acknowledge", id, "--home", home));
    json_t *read = step_new("read-quarantine",
                            "Mount the replica of %s that is in quarantine, and copy "
                            "back any files that the volume lacks.",
                            answer_text(entry, "volume"));
    json_t *purge = step_new("purge-quarantine", "Delete it, once none of it is needed.");
    step_run(read, machine, WORDS("quarantine", "mount", id, "DIR", "--home", home));
    step_run(purge, machine, WORDS("quarantine", "delete", id, "--yes", "--home", home));
    return step_or(read, step_loses(purge, "the changes that only this replica has"));
}

static bool is_of(const json_t *entry, const json_t *volume)
{
    return !volume || text_is(entry, "uuid", answer_text(volume, "uuid"));
}

/* The first held entry of `volume`, or of any volume if that is NULL. */
static json_t *read_held(const json_t *facts, const json_t *volume)
{
    EACH (home, facts, "homes")
        EACH (entry, home, "quarantine")
            if (awaits_review(entry) && !is_unused(facts, home) && is_of(entry, volume))
                return read_quarantine(name_of(home), path_of(home), entry);
    EACH (node, facts, "nodes")
        EACH (entry, json_object_get(status_of(node), "quarantine"), "held")
            if (!running_home(facts, node) && is_of(entry, volume))
                return read_quarantine(name_of(node), answer_text(status_of(node), "home"), entry);
    return NULL;
}

/* Files are copied back first, if the volume takes writes. Otherwise EX2 keeps their chunks. */
json_t *plan_release(const json_t *facts)
{
    EACH (volume, facts, "volumes") {
        if (!needs_care(volume) || !json_get_true(volume, "chunks_held") ||
            !json_object_get(volume, "chunks"))
            continue;
        json_t *step =
            json_is_false(json_object_get(volume, "writes")) ? NULL : read_held(facts, volume);
        if (step)
            return step;
        step = step_new("release-volume", "Check the files of %s, and end its rescue.",
                        name_of(volume));
        step_run_in_cell(step, facts,
                         WORDS("volume", "rescue", name_of(volume), "--release", "--yes"));
        return step_loses(step, "the chunks of the lost changes, after a week in quarantine");
    }
    return NULL;
}

/* --- replacing nodes --- */

static const json_t *spare_for(const json_t *facts, const json_t *volume)
{
    EACH (node, facts, "nodes")
        if (!is_given_up(facts, node) && !names_node(volume, "replicas", node))
            return node;
    return NULL;
}

static bool has_lost_witness(const json_t *facts, const struct contract *contract)
{
    EACH (node, facts, "nodes")
        if (strcasecmp(contract->witness, name_of(node)) == 0)
            return is_given_up(facts, node);
    return contract->witness[0] != '\0';
}

json_t *plan_add_node(const json_t *facts)
{
    uint32_t usable = 0;
    struct contract contract;
    EACH (node, facts, "nodes")
        usable += !is_given_up(facts, node);
    EACH (volume, facts, "volumes") {
        if (answer_number(volume, "deleted") || is_stranded(volume) ||
            !volume_contract(volume, &contract))
            continue;
        bool lacks_fragments = usable < contract.cold.data + contract.cold.parity;
        if (usable >= contract.replicas && !lacks_fragments &&
            (!has_lost_witness(facts, &contract) || spare_for(facts, volume)))
            continue;
        if (key_heir(facts))
            return plan_without_key(facts);
        json_t *step =
            step_new("add-node",
                     "Add a machine for the %s of %s. The cell has %u usable so far. The first "
                     "command prints CODE. Under systemd, add --service to the second.",
                     lacks_fragments ? "fragments" : "replicas", name_of(volume), usable);
        step_run_in_cell(step, facts, WORDS("invite"));
        return step_run(step, "new", WORDS("join", "CODE", "HOME", "--listen", "ADDRESS"));
    }
    return NULL;
}

/* The volume's nodes that stay, and spares up to `wanted`. False: no spare is needed. */
static bool list_places(const json_t *facts, const json_t *volume, uint32_t wanted, struct text *on)
{
    const char *member = count_of(volume, "on") ? "on" : "replicas";
    uint32_t count = 0, kept = 0;
    for (int spares = 0; spares < 2; spares++) {
        kept = count;
        EACH (node, facts, "nodes")
            if (!is_given_up(facts, node) && (spares ? count < wanted : true) &&
                names_node(volume, member, node) != spares)
                text_add(on, "%s%s", count++ ? "," : "", name_of(node));
    }
    return count > kept;
}

/* The cell replaces neither a pinned replica, nor a named witness, nor a multi-site replica. */
static json_t *repin(const json_t *facts, const json_t *volume, const struct contract *contract)
{
    const char *words[7] = {"volume", "set", name_of(volume)};
    char witness[RECORD_NAME_MAX + 16];
    struct text on = {0};
    size_t count = 3;
    bool pinned = count_of(volume, "on") && !answer_text(volume, "on_labels")[0];
    if (has_lost_witness(facts, contract) && spare_for(facts, volume)) {
        snprintf(witness, sizeof witness, "witness=%s", name_of(spare_for(facts, volume)));
        words[count++] = witness;
    }
    if ((pinned || contract_is_lazy(contract)) &&
        list_places(facts, volume, contract->replicas, &on)) {
        words[count++] = "--on";
        words[count++] = text_string(&on);
    }
    json_t *step = NULL;
    if (count > 3)
        step = step_run_in_cell(
            step_new("move-replica", "Name other nodes for %s%s.", name_of(volume),
                     json_object_get(volume, "charter") ? ", from the home with its owner's key"
                                                        : ""),
            facts, words);
    if (step && contract_is_lazy(contract))
        step_loses(step, "the changes that the lost replicas had not sent");
    text_free(&on);
    return step;
}

json_t *plan_remove_nodes(const json_t *facts)
{
    struct contract contract;
    json_t *step = NULL;
    EACH (volume, facts, "volumes")
        if (!step && !answer_number(volume, "deleted") && volume_contract(volume, &contract))
            step = repin(facts, volume, &contract);
    EACH (node, facts, "nodes") {
        if (step || !is_given_up(facts, node) || json_get_true(node, "leaving"))
            continue;
        step = step_new("remove-node", "Remove %s from the cell.", name_of(node));
        step_run_in_cell(step, facts, WORDS("leave", name_of(node)));
        step_loses(step, "any data that only %s has; it can return only as a new node",
                   name_of(node));
    }
    return step;
}

/* Each write in either cell makes a split worse. */
json_t *plan_splits(const json_t *facts)
{
    EACH (volume, facts, "volumes") {
        const json_t *standby = json_object_get(volume, "standby");
        if (json_object_get(standby, "split"))
            return step_loses(step_new("end-split", "The cell '%s' serves %s too. %s",
                                       answer_text(standby, "split"), name_of(volume),
                                       answer_text(standby, "remedy")),
                              "the changes of the deleted volume that were not copied");
    }
    return NULL;
}

/* --- what remains --- */

json_t *plan_standbys(const json_t *facts)
{
    EACH (volume, facts, "volumes") {
        const json_t *standby = json_object_get(volume, "standby");
        if (!json_get_true(standby, "stalled") || !json_object_get(standby, "remedy"))
            continue;
        json_t *step = step_new("restore-standby", "%s", answer_text(standby, "remedy"));
        return text_is(standby, "role", "standby") && !json_get_true(standby, "connected")
                   ? step_loses(step, "with a forced promotion, the source's later changes")
                   : step;
    }
    return NULL;
}

json_t *plan_imports(const json_t *facts)
{
    EACH (volume, facts, "volumes") {
        const json_t *move = json_object_get(volume, "migration");
        if (answer_number(volume, "deleted") || !text_is(move, "phase", "importing"))
            continue;
        if (!json_object_get(move, "remedy"))
            return step_new("wait", "Wait, and keep both cells running: %s imports its chunks.",
                            name_of(volume));
        json_t *step = step_new("resume-import", "%s", answer_text(move, "remedy"));
        const char *loses = json_get_string(move, "loses");
        return loses ? step_loses(step, "%s", loses) : step;
    }
    return NULL;
}

static json_t *await_client(const json_t *facts, const json_t *volume, const json_t *client)
{
    const char *machine = answer_text(client, "machine");
    json_t *wait =
        step_new("wait", "Reconnect the client %s, or wait %llu s until %s goes on without it.",
                 machine, answer_number(client, "left_ms") / 1000 + 1, name_of(volume));
    json_t *evict =
        step_new("evict-client", "Stop waiting for %s, if it is switched off.", machine);
    step_run_in_cell(evict, facts, WORDS("volume", "evict", name_of(volume), machine));
    return step_or(
        wait, step_loses(evict, "conflicting locks of %s; refused changes stay there", machine));
}

json_t *plan_await_volumes(const json_t *facts)
{
    EACH (volume, facts, "volumes") {
        const json_t *chunks = json_object_get(volume, "chunks");
        if (!needs_care(volume))
            continue;
        /* Replacing a file is a change. New replicas copy the volume around the damage. */
        if (volume_damage(volume) && json_get_true(volume, "serves") &&
            !json_is_false(json_object_get(volume, "writes")))
            return restore_files(facts, volume);
        if (volume_snapshot_losses(volume).most && volume_whole(volume))
            return repair_snapshots(facts, volume);
        if (count_of(volume, "liars") || answer_number(chunks, "unplaceable") ||
            json_object_get(chunks, "cold_obstacle") || answer_number(volume, "missing"))
            return step_run_in_cell(
                step_new("inspect-volume", "See what %s needs.", name_of(volume)), facts,
                WORDS("volume", "show", name_of(volume)));
        EACH (replica, volume, "evidence")
            if (json_object_get(replica, "trouble"))
                return step_new("repair-replica",
                                "If this lasts a minute, the replica of %s on %s needs help: %s",
                                name_of(volume), name_of(replica), answer_text(replica, "trouble"));
        const char *slow = volume_health(volume).slow_disk;
        if (slow)
            return step_new("inspect-disk",
                            "Check the disk of %s for errors and for other load. If it stays slow, "
                            "replace it, or move its replicas to another node.",
                            slow);
        if (count_of(volume, "silent_clients"))
            return await_client(facts, volume,
                                json_array_get(json_object_get(volume, "silent_clients"), 0));
        return step_new("wait", "Wait while the cell repairs %s.", name_of(volume));
    }
    return NULL;
}

json_t *plan_read_set_aside(const json_t *facts)
{
    json_t *step = read_held(facts, NULL);
    if (step)
        return step;
    EACH (home, facts, "homes")
        EACH (replica, home, "replicas")
            if (is_unused(facts, home) && has_diverged(facts, home, replica))
                return salvage(facts, replica, home);
    return NULL;
}
