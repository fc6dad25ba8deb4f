/* SPDX-License-Identifier: MIT
 *
 * plan_volumes.c: the rules about volumes and their replicas; see step.h.
 */
#include "core/cell/diagnosis/step.h"
#include "core/contract/node_name.h"

#define SELF_REPAIR_S 20u /* a node tries so long to repair its log from the other replicas */

/* Is it no place for replicas any more? */
static bool is_given_up(const struct cell_facts *facts, const struct node_facts *node)
{
    return node_condition(facts, node) != NODE_RUNNING || node->leaving.yes;
}

/* --- volumes that do not serve --- */

/* From `only`, or from all stopped homes. NULL: these have no replica of the volume. */
static struct step *salvage(const struct exam *exam, const char *name, const char *uuid,
                            const struct home_facts *only)
{
    const struct cell_facts *facts = exam->facts;
    const char **words =
        ARENA_ARRAY(exam->arena, const char *, facts->homes.count + facts->disks.count + 5);
    size_t count = 0;
    bool found = false;
    words[count++] = "salvage";
    EACH_ROW (home, facts->homes) {
        const struct stored_facts *replica = stored_in(home, uuid);
        if (only ? home != only : home->running || !home->replicas.count)
            continue;
        words[count++] = home->path;
        found = found || (replica && replica->state.is == STORED_COMPLETE);
    }
    if (!found)
        return NULL;
    EACH_ROW (disk, facts->disks)
        words[count++] = disk->path;
    words[count++] = "DIR";
    words[count++] = "--volume";
    words[count] = uuid;
    return step_run(exam,
                    step_new(exam, "salvage",
                             "Mount %s read-only from the disks, and copy its files out.", name),
                    "", words);
}

struct step *plan_removed_home(const struct exam *exam)
{
    const struct home_facts *home = shut_out(exam->facts);
    struct step *read = NULL;
    if (!home)
        return NULL;
    struct step *step = step_new(exam, "join-again",
                                 "To use this machine again, let it join with a new home. Keep %s "
                                 "until you have copied out the files that the cell lacks.",
                                 home->path);
    EACH_ROW (replica, home->replicas)
        read = read ? read : salvage(exam, replica->name, replica->uuid, home);
    return read ? step_or(read, step) : step;
}

/* No node can run. */
struct step *plan_salvage(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    struct step *step = NULL;
    EACH_ROW (node, facts->nodes)
        if (node_condition(facts, node) == NODE_RUNNING)
            return NULL;
    EACH_ROW (home, facts->homes)
        EACH_ROW (replica, home->replicas)
            step = step ? step : salvage(exam, replica->name, replica->uuid, NULL);
    step = step ? step : plan_certificates(exam);
    return step
               ? step
               : step_new(exam, "find-disks",
                          "If the cell has new machines, name one with pactfs node list HOST:PORT. "
                          "Otherwise name the homes and data disks of all nodes to "
                          "doctor. If none is left, restore a backup into a new cell.");
}

static struct step *open_damaged(const struct exam *exam, const struct volume_report *volume)
{
    EACH_ROW (replica, volume->evidence) {
        const struct node_facts *node = node_numbered(exam->facts, replica->node);
        if (!replica->damaged_log || !node || !node->status.known ||
            !nodes_have(volume->view.members, node->number))
            continue;
        if (node->status.up_seconds.n < SELF_REPAIR_S)
            return step_wait(exam, "Wait: %s tries to repair its replica from the others.",
                             node->name);
        struct step *step = step_new(exam, "rebuild-index",
                                     "Open the replica of %s on %s without its damaged "
                                     "records.",
                                     volume->name, node->name);
        return step_loses(exam, step_restart(exam, step, node, "--rebuild-index"),
                          "the changes in the damaged records");
    }
    return NULL;
}

static struct step *promote(const struct exam *exam, const struct volume_report *volume)
{
    const struct rescue_report *rescue = &volume->rescue;
    const struct node_facts *chosen = node_numbered(exam->facts, rescue->node);
    const char *node = chosen ? chosen->name : report_text(exam->arena, "%u", rescue->node);
    char time[48] = "its last one";
    EACH_ROW (replica, rescue->replicas)
        if (replica->node == rescue->node)
            print_moment(replica->last.us.n, time);
    struct step *step =
        step_new(exam, "rescue-volume",
                 "Let %s continue from its replica on %s. Keep the lost machines switched off.",
                 volume->name, node);
    step_run_in_cell(exam, step, ARGV("volume", "rescue", volume->name, "--node", node, "--yes"));
    return step_loses(exam, step, "any changes of %s after %s", volume->name, time);
}

static bool is_stranded(const struct volume_report *volume)
{
    return needs_care(volume) && volume->cause;
}

/* The clone's home has the latest changes. Without it, a rescue keeps the most. */
static struct step *use_clone(const struct exam *exam, const struct volume_report *volume)
{
    const struct node_facts *node = node_numbered(exam->facts, volume->cloned);
    if (!node || !node->status.known)
        return NULL;
    struct step *step =
        step_new(exam, "use-clone",
                 "A clone of %s may have the latest changes of %s. Start any other replica of the "
                 "volume. If that does not help, stop %s, and run pactfs up on the clone.",
                 node->name, volume->name, node->name);
    return volume->rescue.ok ? step_or(step, promote(exam, volume)) : step;
}

struct step *plan_rescue(const struct exam *exam)
{
    struct step *step = NULL;
    EACH_ROW (volume, exam->facts->volumes) {
        if (!step && is_stranded(volume))
            step = use_clone(exam, volume);
        if (!step && is_stranded(volume))
            step = open_damaged(exam, volume);
        if (!step && is_stranded(volume) && volume->rescue.ok)
            step = promote(exam, volume);
    }
    return step;
}

/* --- damage --- */

struct step *plan_scrub(const struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes)
        EACH_ROW (replica, volume->evidence)
            if (evidence_damage(replica) && !replica->scrub_failed && volume->serves.yes)
                return step_run_in_cell(exam,
                                        step_new(exam, "scrub", "Repair the replica of %s on %s.",
                                                 volume->name, replica->name),
                                        ARGV("scrub", volume->name));
    return NULL;
}

static struct step *restore_files(const struct exam *exam, const struct volume_report *volume)
{
    struct step *step =
        step_new(exam, "restore-files",
                 "Put back any missing disk or S3 object of %s. Then list the unreadable files, "
                 "restore them from a backup or delete them, and delete the listed snapshots. "
                 "A deleted file counts as damage while a silent client may have it open, by "
                 "default for up to an hour. To avoid that, first save its readable part or check "
                 "its backup, and then empty it with truncate -s 0.",
                 volume->name);
    step_run_in_cell(exam, step, ARGV("scrub", volume->name));
    step_run_in_cell(exam, step, ARGV("scrub", volume->name, "--files", "--snapshots"));
    step->otherwise = step_drop_versions(
        exam, volume,
        "The old versions of those files count as damage until they expire. You need not wait.");
    return step_loses(exam, step, "the files, snapshots and versions that you replace or delete");
}

static struct step *delete_snapshots(const struct exam *exam, const struct volume_report *volume,
                                     uint64_t count)
{
    struct step *step =
        step_new(exam, "delete-snapshots",
                 "Delete the oldest snapshots of %s, %llu in all. If a node runs 0.4, "
                 "upgrade it first, because it may still have them.",
                 volume->name, (unsigned long long)count);
    step_run_in_cell(exam, step, ARGV("snapshot", "list", volume->name));
    return step_loses(exam, step, "those snapshots");
}

/* A backup copies them from the primary, and leaves the view meanwhile. */
static struct step *repair_snapshots(const struct exam *exam, const struct volume_report *volume)
{
    struct snapshot_losses losses = report_snapshot_losses(volume);
    struct contract contract;
    const char *name = volume->name;
    if (losses.least == losses.most || !report_contract(volume, &contract))
        return delete_snapshots(exam, volume, losses.most);
    if (contract_is_lazy(&contract))
        return step_or(
            step_run_in_cell(
                exam,
                step_new(exam, "replace-replica",
                         "Replace the replica of %s on %s, which lacks snapshots that "
                         "%s has. NODES are the volume's nodes, with another in its place.",
                         name, losses.worst, losses.best),
                ARGV("volume", "set", name, "--on", "NODES")),
            delete_snapshots(exam, volume, losses.most));
    if (losses.at_primary > losses.least)
        return step_run_in_cell(
            exam,
            step_new(exam, "move-primary",
                     "Let %s serve %s: it has snapshots that the primary lacks.", losses.best,
                     name),
            ARGV("volume", "move", name, losses.best));
    struct step *step =
        step_new(exam, "scrub", "Copy the snapshots of %s to %s.%s", name, losses.worst,
                 report_members(volume) > contract.least
                     ? ""
                     : " That waits until you add a replica, or lower min-replicas.");
    return step_run_in_cell(exam, step, ARGV("scrub", name));
}

/* A node keeps the store of a replica that went elsewhere until the others have shown that they
 * cover it. No rescue can choose that store, and deleting the volume would erase it. */
static struct step *salvage_former(const struct exam *exam, const struct volume_report *volume)
{
    EACH_ROW (node, exam->facts->nodes) {
        if (report_has_replica(volume, node->number) || !replica_on_node(node, volume->uuid))
            continue;
        const char *home = home_path(exam->facts, node);
        struct step *step =
            step_new(exam, "salvage-former",
                     "%s still has a former replica of %s, with older files. Stop the "
                     "node, mount that replica read-only, and copy its files out. Then "
                     "unmount it, and start the node again.",
                     node->name, volume->name);
        step_run(exam, step, node->name, ARGV("down", home, "--force"));
        return step_run(exam, step, node->name,
                        ARGV("salvage", home, "DIR", "--volume", volume->uuid));
    }
    return NULL;
}

static struct step *repair_replica(const struct exam *exam, const struct volume_report *volume)
{
    EACH_ROW (replica, volume->evidence)
        if (replica->trouble)
            return step_new(exam, "repair-replica",
                            "If this lasts a minute, the replica of %s on %s needs help: %s",
                            volume->name, replica->name, replica->trouble);
    return NULL;
}

static struct step *without_replica(const struct exam *exam, const struct volume_report *volume)
{
    const struct rescue_report *refusal = &volume->rescue;
    if (refusal->code.is == RESCUE_FORBIDDEN)
        return step_new(exam, "ask-node", "Run pactfs doctor on a node, which may plan a rescue.");
    if (refusal->code.is != RESCUE_LACKS_REPLICA)
        return step_wait(exam, "Wait. %s", refusal->error);
    struct step *step = salvage(exam, volume->name, volume->uuid, NULL);
    step = step ? step : plan_read_set_aside(exam);
    if (step)
        return step;
    step = step_new(exam, "restore-backup",
                    "No complete replica of %s is left. Delete the volume, which keeps its lost "
                    "nodes from leaving, and restore a backup later.",
                    volume->name);
    step_run_in_cell(exam, step, ARGV("volume", "delete", volume->name, "--yes"));
    step_loses(exam, step, "the changes since that backup");
    struct step *former = salvage_former(exam, volume);
    struct step *repair = repair_replica(exam, volume); /* it may be complete, once it opens */
    step = former ? step_or(former, step) : step;
    return repair ? step_or(repair, step) : step;
}

/* An object that counts as lost may be intact in a store that does not answer. */
static struct step *repair_store(const struct exam *exam, const struct volume_report *volume)
{
    const struct chunks_report *chunks = &volume->chunks;
    struct step *step =
        step_new(exam, "repair-store", "Repair the S3 store of %s, or its definition: %s",
                 volume->name, chunks->s3_failure);
    return chunks->lost_objects.n ? step_or(step, restore_files(exam, volume)) : step;
}

struct step *plan_lost_data(const struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes) {
        const struct chunks_report *chunks = &volume->chunks;
        if (is_stranded(volume))
            return without_replica(exam, volume);
        if (is_no(volume->writes))
            continue; /* it counts its chunks only when the lost replicas are replaced */
        if (chunks->s3_failure)
            return repair_store(exam, volume);
        if (chunks->searching.yes || is_no(chunks->counted))
            return step_wait(exam, "Wait: %s is looking for its chunks.", volume->name);
        const struct migration_report *move = &volume->migration;
        if (chunks->unreadable.n && move->taken_back)
            return step_loses(exam,
                              step_new(exam, "merge-volumes", "%s: %s. %s", volume->name,
                                       move->text, or_empty(move->remedy)),
                              "the changes that you do not copy");
        if (chunks->unreadable.n)
            return restore_files(exam, volume);
    }
    return NULL;
}

static struct step *read_quarantine(const struct exam *exam, const char *machine, const char *home,
                                    const struct entry_report *entry)
{
    const char *id = entry->id;
    if (entry->kind.is == ENTRY_IS_WITNESS)
        return step_run(exam,
                        step_new(exam, "acknowledge-loss",
                                 "Copy back the files that %s lacks from a backup, or with pactfs "
                                 "salvage from a newer disk. Then end this warning.",
                                 entry->volume),
                        machine, ARGV("quarantine", "acknowledge", id, "--home", home));
    struct step *read = step_new(exam, "read-quarantine",
                                 "Mount the replica of %s that is in quarantine, and copy "
                                 "back any files that the volume lacks.",
                                 entry->volume);
    struct step *purge =
        step_new(exam, "purge-quarantine", "Delete it, once none of it is needed.");
    step_run(exam, read, machine, ARGV("quarantine", "mount", id, "DIR", "--home", home));
    step_run(exam, purge, machine, ARGV("quarantine", "delete", id, "--yes", "--home", home));
    return step_or(read, step_loses(exam, purge, "the changes that only this replica has"));
}

struct entry_filter {
    const struct volume_report *volume; /* NULL: any */
    bool with_witnesses;
};

static bool matches(const struct entry_report *entry, struct entry_filter filter)
{
    return (!filter.volume || same_text(entry->uuid, filter.volume->uuid)) &&
           (filter.with_witnesses || entry->kind.is != ENTRY_IS_WITNESS);
}

static struct step *read_first_held(const struct exam *exam, struct entry_filter filter)
{
    const struct cell_facts *facts = exam->facts;
    EACH_ROW (home, facts->homes)
        EACH_ROW (entry, home->quarantine)
            if (awaits_review(entry) && !is_unused(facts, home) && matches(entry, filter))
                return read_quarantine(exam, home->name, home->path, entry);
    EACH_ROW (node, facts->nodes)
        EACH_ROW (entry, node->status.quarantine.held)
            if (!running_home(facts, node) && matches(entry, filter))
                return read_quarantine(exam, node->name, home_path(facts, node), entry);
    return NULL;
}

/* A held entry of `volume`, or of any volume if that is NULL. Replicas come first, because one may
 * have the changes that a witness reports as lost. */
static struct step *read_held(const struct exam *exam, const struct volume_report *volume)
{
    struct step *step = read_first_held(exam, (struct entry_filter){volume, false});
    return step ? step : read_first_held(exam, (struct entry_filter){volume, true});
}

/* Files are copied back first, if the volume takes writes. Otherwise EX2 keeps their chunks. */
struct step *plan_release(const struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes) {
        if (!needs_care(volume) || !volume->chunks_held || !volume->chunks.known)
            continue;
        struct step *step = is_no(volume->writes) ? NULL : read_held(exam, volume);
        if (step)
            return step;
        step = step_new(exam, "release-volume", "Check the files of %s, and end its rescue.",
                        volume->name);
        step_run_in_cell(exam, step, ARGV("volume", "rescue", volume->name, "--release", "--yes"));
        return step_loses(exam, step, "the chunks of the lost changes, after a week in quarantine");
    }
    return NULL;
}

/* --- replacing nodes --- */

static const struct node_facts *spare_for(const struct cell_facts *facts,
                                          const struct volume_report *volume)
{
    EACH_ROW (node, facts->nodes)
        if (!is_given_up(facts, node) && !report_has_replica(volume, node->number))
            return node;
    return NULL;
}

static bool has_lost_witness(const struct cell_facts *facts, const struct contract *contract)
{
    EACH_ROW (node, facts->nodes)
        if (contract_same_node(contract->witness, node->name))
            return is_given_up(facts, node);
    return contract->witness[0] != '\0';
}

struct step *plan_add_node(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    uint32_t usable = 0;
    struct contract contract;
    EACH_ROW (node, facts->nodes)
        usable += !is_given_up(facts, node);
    EACH_ROW (volume, facts->volumes) {
        if (volume->deleted.n || is_stranded(volume) || !report_contract(volume, &contract))
            continue;
        bool lacks_fragments = usable < contract.cold.data + contract.cold.parity;
        if (usable >= contract.replicas && !lacks_fragments &&
            (!has_lost_witness(facts, &contract) || spare_for(facts, volume)))
            continue;
        if (key_heir(facts))
            return plan_without_key(exam);
        struct step *step =
            step_new(exam, "add-node",
                     "Add a machine for the %s of %s. The cell has %u usable so far. The first "
                     "command prints CODE. Under systemd, add --service to the second.",
                     lacks_fragments ? "fragments" : "replicas", volume->name, usable);
        step_run_in_cell(exam, step, ARGV("invite"));
        step_run(exam, step, "", ARGV("join", "CODE", "HOME", "--listen", "ADDRESS"));
        step->commands.at[1].place = RUNS_ON_NEW_MACHINE;
        return step;
    }
    return NULL;
}

static bool is_place(const struct volume_report *volume, uint32_t node)
{
    EACH_ROW (place, volume->on)
        if (place->node == node)
            return true;
    return !volume->on.count && report_has_replica(volume, node);
}

/* The volume's nodes that stay, its new `witness` (or NULL), and spares up to `wanted`. False: no
 * node is new. */
static bool list_places(const struct cell_facts *facts, const struct volume_report *volume,
                        const struct node_facts *witness, uint32_t wanted, struct text *on)
{
    uint32_t count = 0;
    bool adds = false;
    for (int spares = 0; spares < 2; spares++)
        EACH_ROW (node, facts->nodes) {
            const bool is_kept = is_place(volume, node->number) || node == witness;
            if (is_given_up(facts, node) || is_kept == spares || (spares && count >= wanted))
                continue;
            text_add(on, "%s%s", count++ ? "," : "", node->name);
            adds |= !is_place(volume, node->number);
        }
    return adds;
}

/* The cell replaces neither a pinned replica, nor a named witness, nor a multi-site replica. */
static struct step *repin(const struct exam *exam, const struct volume_report *volume,
                          const struct contract *contract)
{
    const struct cell_facts *facts = exam->facts;
    const char *words[8] = {"volume", "set", volume->name};
    struct text on = {0};
    size_t count = 3;
    bool pinned = volume->on.count && !or_empty(volume->on_labels)[0];
    const struct node_facts *witness =
        has_lost_witness(facts, contract) ? spare_for(facts, volume) : NULL;
    if (witness)
        words[count++] = report_text(exam->arena, "witness=%s", witness->name);
    if ((pinned || contract_is_lazy(contract)) &&
        list_places(facts, volume, witness, contract->replicas, &on)) {
        words[count++] = "--on";
        words[count++] = report_text(exam->arena, "%s", text_string(&on));
    }
    if (count > 3 && contract_is_lazy(contract))
        words[count++] = "--yes";
    struct step *step = NULL;
    if (count > 3)
        step = step_run_in_cell(
            exam,
            step_new(exam, "move-replica", "Name other nodes for %s%s.", volume->name,
                     volume->charter ? ", from the home with its owner's key" : ""),
            words);
    if (step && contract_is_lazy(contract))
        step_loses(exam, step, "the changes that the lost replicas had not sent");
    text_free(&on);
    return step;
}

/* DP1 of core/cell/departure.h: a node cannot leave while another needs it as a successor. Named
 * nodes have been exchanged by now, but labels have not. */
static struct step *free_successor(const struct exam *exam, const struct node_facts *node)
{
    struct contract contract;
    EACH_ROW (volume, exam->facts->volumes) {
        uint32_t others = 0;
        bool is_left = false;
        if (volume->deleted.n || !report_contract(volume, &contract) ||
            !is_place(volume, node->number) || report_has_replica(volume, node->number))
            continue;
        EACH_ROW (other, exam->facts->nodes) {
            others += other != node && !other->leaving.yes && is_place(volume, other->number);
            is_left |= other->leaving.yes && report_has_replica(volume, other->number);
        }
        if (is_left && others < contract.replicas)
            return step_new(
                exam, "move-replica",
                "Give another node the labels that %s asks for. Until then, %s is the only "
                "successor of a node that leaves.",
                volume->name, node->name);
    }
    return NULL;
}

/* No command may name a node before it has recorded its version. */
static struct step *await_joining(const struct exam *exam, struct step *step)
{
    EACH_ROW (node, exam->facts->nodes)
        if (step && node->joining)
            return step_wait(exam, "Wait: %s has just joined.", node->name);
    return step;
}

struct step *plan_remove_nodes(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    struct contract contract;
    struct step *step = NULL;
    EACH_ROW (volume, facts->volumes)
        if (!step && !volume->deleted.n && report_contract(volume, &contract))
            step = await_joining(exam, repin(exam, volume, &contract));
    EACH_ROW (node, facts->nodes) {
        if (step || !is_given_up(facts, node) || node->leaving.yes)
            continue;
        step = free_successor(exam, node);
        if (step)
            return step;
        step = step_new(exam, "remove-node", "Remove %s from the cell.", node->name);
        step_run_in_cell(exam, step, ARGV("leave", node->name, "--yes"));
        step_loses(exam, step, "any data that only %s has; it can return only as a new node",
                   node->name);
    }
    return step;
}

/* Each write in either cell makes a split worse. */
struct step *plan_splits(const struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes) {
        const struct standby_report *standby = &volume->standby;
        if (standby->split)
            return step_loses(exam,
                              step_new(exam, "end-split", "The cell '%s' serves %s too. %s",
                                       standby->split, volume->name, or_empty(standby->remedy)),
                              "the changes of the deleted volume that were not copied");
    }
    return NULL;
}

/* --- what remains --- */

struct step *plan_standbys(const struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes) {
        const struct standby_report *standby = &volume->standby;
        if (!standby->stalled.yes || !standby->remedy)
            continue;
        const bool promotes = standby->role.is == ROLE_IS_STANDBY && !standby->connected.yes;
        return step_of_remedy(exam, "restore-standby", standby->remedy,
                              promotes ? "with a forced promotion, the source's later changes"
                                       : NULL);
    }
    return NULL;
}

struct step *plan_imports(const struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes) {
        const struct migration_report *move = &volume->migration;
        if (volume->deleted.n || move->phase.is != MOVE_IS_IMPORTING)
            continue;
        if (!move->remedy)
            return step_wait(exam, "Wait, and keep both cells running: %s imports its chunks.",
                             volume->name);
        return step_of_remedy(exam, "resume-import", move->remedy, move->loses);
    }
    return NULL;
}

static struct step *await_client(const struct exam *exam, const struct volume_report *volume,
                                 const struct silent_client_report *client)
{
    const char *machine = client->machine;
    struct step *wait =
        step_wait(exam, "Reconnect the client %s, or wait %llu s until %s goes on without it.",
                  machine, client->left_ms.n / 1000 + 1, volume->name);
    struct step *evict =
        step_new(exam, "evict-client", "Stop waiting for %s, if it is switched off.", machine);
    step_run_in_cell(exam, evict, ARGV("volume", "evict", volume->name, machine));
    return step_or(
        wait,
        step_loses(exam, evict, "conflicting locks of %s; refused changes stay there", machine));
}

struct step *plan_await_volumes(const struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes) {
        const struct chunks_report *chunks = &volume->chunks;
        if (!needs_care(volume))
            continue;
        const struct volume_health health = report_health(volume);
        /* Replacing a file is a change. New replicas copy the volume around the damage. */
        if (report_damage(volume) && volume->serves.yes && !is_no(volume->writes))
            return restore_files(exam, volume);
        if (report_snapshot_losses(volume).most && health_is_complete(&health))
            return repair_snapshots(exam, volume);
        if (volume->liars.count || chunks->unplaceable.n || chunks->cold_obstacle ||
            volume->missing.n)
            return step_run_in_cell(
                exam, step_new(exam, "inspect-volume", "See what %s needs.", volume->name),
                ARGV("volume", "show", volume->name));
        struct step *repair = repair_replica(exam, volume);
        if (repair)
            return repair;
        const char *slow = health.slow_disk;
        if (slow)
            return step_new(exam, "inspect-disk",
                            "Check the disk of %s for errors and for other load. If it stays slow, "
                            "replace it, or move its replicas to another node.",
                            slow);
        if (volume->silent_clients.count)
            return await_client(exam, volume, volume->silent_clients.at);
        return step_wait(exam, "Wait while the cell repairs %s.", volume->name);
    }
    return NULL;
}

static struct step *read_diverged(const struct exam *exam, const struct home_facts *home,
                                  const struct stored_facts *replica)
{
    struct step *step = salvage(exam, replica->name, replica->uuid, home);
    INVARIANT(step); /* has_diverged: it is complete */
    step->text = report_text(exam->arena,
                             "%s When you have all that you need of %s, delete that home, or name "
                             "it to doctor no more.",
                             step->text, home->path);
    return step;
}

struct step *plan_read_set_aside(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    struct step *step = read_held(exam, NULL);
    if (step)
        return step;
    EACH_ROW (home, facts->homes)
        EACH_ROW (replica, home->replicas)
            if (is_unused(facts, home) && has_diverged(facts, home, replica))
                return read_diverged(exam, home, replica);
    return NULL;
}
