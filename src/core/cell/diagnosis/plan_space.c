/* SPDX-License-Identifier: MIT
 *
 * plan_space.c: the rules about full volumes and disks; see step.h. A step frees what holds most of
 * the space (core/cell/health_space.h).
 */
#include "core/cell/diagnosis/step.h"
#include "core/contract/keys.h"

#define CODE         "free-space"
#define TOLD_PART    20u /* of the largest holder: a smaller one is no alternative */
#define CHUNKS_LEAST 4u  /* chunks are blamed from a quarter on, because disks get unequal parts */

/* A volume of the cell, or a local one. */
struct tenant {
    const char *name; /* for commands; of a local volume, its home */
    bool is_local;
    const char *retention; /* "versions=write(7d)"; NULL: it keeps no versions */
    text_rows oldest_snapshots;
    bool has_snapshots;
};

/* What is full, in words, and the holder to be freed. */
struct shortage {
    const char *place;
    enum space_holder holder;
};

/* --- tenants --- */

struct retention {
    struct arena *arena;
    const char *word;
};

static void note_key(void *ctx, const char *key, const char *value)
{
    struct retention *retention = ctx;
    retention->word = report_text(retention->arena, "%s=%s", key, value);
}

static const char *retention_of(struct arena *arena, const struct volume_report *volume)
{
    struct retention retention = {.arena = arena};
    struct contract now;
    if (!report_contract(volume, &now))
        return NULL;
    struct contract without = now;
    without.versions = VERSIONS_NONE;
    contract_each_change(&without, &now, note_key, &retention);
    return retention.word;
}

static struct tenant tenant_of(const struct exam *exam, const struct volume_report *volume)
{
    return (struct tenant){.name = volume->name,
                           .retention = retention_of(exam->arena, volume),
                           .oldest_snapshots = volume->oldest_snapshots,
                           .has_snapshots =
                               volume->snapshot_count.n || volume->oldest_snapshots.count};
}

static struct step *run_for(const struct exam *exam, struct step *step, const struct tenant *tenant,
                            const char *const *words)
{
    return tenant->is_local ? step_run(exam, step, "", words) : step_run_in_cell(exam, step, words);
}

/* --- what a volume holds --- */

/* Versions stay off: they are deleted in the background, and a new retention would stop that. */
static void drop_versions(const struct exam *exam, struct step *step, const struct tenant *tenant)
{
    step->text = report_text(exam->arena,
                             "%s Turn versions off, which deletes them and empties the trash. When "
                             "that is done, set %s again, or a shorter retention.",
                             step->text, tenant->retention);
    run_for(exam, step, tenant, ARGV("volume", "set", tenant->name, "versions=none", "--yes"));
    run_for(exam, step, tenant, ARGV("clean", tenant->name));
}

/* Nodes of 0.6 do not name their snapshots. */
static void drop_snapshots(const struct exam *exam, struct step *step, const struct tenant *tenant)
{
    step->text = report_text(
        exam->arena, "%s %s snapshots, the oldest first, until enough space is free.", step->text,
        step->commands.count ? "If that frees too little, delete" : "Delete");
    if (!tenant->oldest_snapshots.count) {
        run_for(exam, step, tenant, ARGV("snapshot", "list", tenant->name));
        run_for(exam, step, tenant, ARGV("snapshot", "delete", tenant->name, "NAME"));
    }
    EACH_ROW (name, tenant->oldest_snapshots)
        run_for(exam, step, tenant,
                **name == '-' ? ARGV("snapshot", "delete", tenant->name, "--", *name)
                              : ARGV("snapshot", "delete", tenant->name, *name));
    run_for(exam, step, tenant, ARGV("clean", tenant->name));
}

/* `cause` is the step's first sentences. */
static struct step *free_history(const struct exam *exam, const struct tenant *tenant,
                                 const char *cause, bool of_snapshots)
{
    const bool of_versions = tenant->retention != NULL;
    INVARIANT(of_versions || of_snapshots);
    struct step *step = step_new(exam, CODE, "%s", cause);
    if (of_versions)
        drop_versions(exam, step, tenant);
    if (of_snapshots)
        drop_snapshots(exam, step, tenant);
    return step_loses(exam, step, "%s%s%s of %s",
                      of_versions ? "all old versions and deleted files" : "",
                      of_versions && of_snapshots ? ", and " : "",
                      of_snapshots ? "these snapshots" : "", tenant->name);
}

struct step *step_drop_versions(const struct exam *exam, const struct volume_report *volume,
                                const char *text)
{
    const struct tenant tenant = tenant_of(exam, volume);
    if (!tenant.retention)
        return NULL;
    struct step *step = step_new(exam, "drop-versions", "%s", text);
    drop_versions(exam, step, &tenant);
    return step_loses(exam, step, "all old versions and deleted files of %s", volume->name);
}

static struct step *free_files(const struct exam *exam, const struct tenant *tenant,
                               const char *place)
{
    const char *cause =
        report_text(exam->arena, "Files of %s fill %s. Delete those that you do not need%s.",
                    tenant->name, place,
                    tenant->retention       ? "; they keep their space while they are in the trash"
                    : tenant->has_snapshots ? "; those that a snapshot has keep their space"
                                            : "");
    if (tenant->retention)
        return free_history(exam, tenant, cause, false);
    return run_for(exam, step_new(exam, CODE, "%s Then reclaim the space.", cause), tenant,
                   ARGV("clean", tenant->name));
}

/* NULL: the holder is not in a volume, or the facts contradict each other. */
static struct step *free_in_volume(const struct exam *exam, const struct tenant *tenant,
                                   struct shortage shortage)
{
    const char *name = tenant->name, *place = shortage.place;
    const bool has_history = tenant->retention || tenant->has_snapshots;
    const char *cause = NULL;
    switch (shortage.holder) {
    case HOLDER_FILES:
        return free_files(exam, tenant, place);
    case HOLDER_OPEN_DELETED:
        return step_new(exam, CODE,
                        "Deleted files of %s that are still open fill %s. End the programs that "
                        "have them open; lsof +L1 lists them on each client. A client that is "
                        "switched off keeps them until its grace period ends.",
                        name, place);
    case HOLDER_LOG:
        return run_for(exam,
                       step_new(exam, CODE,
                                "The log of %s fills %s. Start any replica that is down, and "
                                "reclaim the space of deleted data.",
                                name, place),
                       tenant, ARGV("clean", name));
    case HOLDER_SNAPSHOTS:
        if (!has_history)
            return step_wait(exam,
                             "Wait while %s deletes earlier states. If that lasts, end its "
                             "point-in-time mounts and transactions, which keep them.",
                             name);
        cause = report_text(exam->arena, "Snapshots of %s fill %s.", name, place);
        break;
    case HOLDER_VERSIONS:
    case HOLDER_HISTORY:
        cause = report_text(exam->arena, "Old versions%s of %s fill %s.",
                            tenant->has_snapshots ? ", the trash or snapshots" : " and the trash",
                            name, place);
        break;
    case HOLDER_CHUNKS:
    case HOLDER_UNSPLIT:
        cause = report_text(exam->arena,
                            "The files of %s, or their earlier states, fill %s. Delete the files "
                            "that you do not need.",
                            name, place);
        break;
    default:
        break;
    }
    return cause && has_history ? free_history(exam, tenant, cause, tenant->has_snapshots) : NULL;
}

/* HOLDERS: there is none. The registry and its reserve cannot be freed. */
static enum space_holder largest_holder(const struct space_use *use, enum space_holder except)
{
    enum space_holder best = HOLDERS;
    for (enum space_holder holder = 0; holder < HOLDERS; holder++)
        if (holder != except && holder != HOLDER_REGISTRY && holder != HOLDER_RESERVE &&
            use->bytes[holder] && (best == HOLDERS || use->bytes[holder] > use->bytes[best]))
            best = holder;
    return best;
}

/* --- a volume that has reached its size --- */

struct step *step_raise_size(const struct exam *exam, const struct volume_report *volume,
                             const char *text)
{
    struct contract contract;
    if (!report_contract(volume, &contract) || !contract.size_bytes)
        return NULL;
    const char *size =
        report_text(exam->arena, "size=%lluM", (unsigned long long)(contract.size_bytes >> 19));
    return step_run_in_cell(exam, step_new(exam, "raise-size", "%s", text),
                            ARGV("volume", "set", volume->name, size));
}

static struct step *free_volume(const struct exam *exam, const struct volume_report *volume)
{
    const struct tenant tenant = tenant_of(exam, volume);
    const struct shortage shortage = {"the volume",
                                      largest_holder(&volume->volume_use.use, HOLDERS)};
    struct step *step = free_in_volume(exam, &tenant, shortage);
    if (!step)
        step = step_new(exam, CODE, "Delete files, snapshots or old versions of %s.", volume->name);
    step->otherwise = step_raise_size(
        exam, volume,
        report_text(exam->arena, "Raise the size of %s, if its disks have the space.",
                    volume->name));
    return step;
}

/* --- the disk of a node --- */

/* Of a replica's own report. A node of 0.6 tells only which replicas can have that holder. */
static uint64_t share_of(const struct exam *exam, const struct volume_report *replica,
                         enum space_holder holder)
{
    if (holder == HOLDER_LOG)
        return replica->log_bytes.n > replica->live_bytes.n
                   ? replica->log_bytes.n - replica->live_bytes.n
                   : 0;
    if (replica->volume_use.known)
        return replica->volume_use.use.bytes[holder];
    const bool has_versions = retention_of(exam->arena, replica) != NULL;
    const bool has_snapshots = replica->snapshot_count.n > 0;
    const bool may_have = holder == HOLDER_SNAPSHOTS  ? has_snapshots && !has_versions
                          : holder == HOLDER_VERSIONS ? has_versions && !has_snapshots
                          : holder == HOLDER_HISTORY  ? has_versions && has_snapshots
                                                      : true;
    return may_have ? replica->live_bytes.n : 0;
}

/* A guess must not cost a volume its history. */
static struct step *free_in_replica(const struct exam *exam, const struct node_facts *node,
                                    struct shortage shortage)
{
    const struct volume_report *best = NULL;
    uint64_t most = 0;
    unsigned candidates = 0;
    EACH_ROW (replica, node->status.volumes) {
        const uint64_t share = share_of(exam, replica, shortage.holder);
        candidates += share > 0;
        best = share > most ? replica : best;
        most = share > most ? share : most;
    }
    if (!best)
        return NULL;
    const struct tenant tenant = tenant_of(exam, best);
    struct step *step = free_in_volume(exam, &tenant, shortage);
    return step && step->loses && !best->volume_use.known && candidates > 1 ? NULL : step;
}

static struct step *purge_deleted(const struct exam *exam, const struct node_facts *node,
                                  const char *place)
{
    struct step *step =
        step_new(exam, CODE, "Deleted volumes fill %s. Purge those that you do not need.", place);
    EACH_ROW (volume, exam->facts->volumes)
        if (volume->deleted.n && report_has_replica(volume, node->number))
            step_run_in_cell(exam, step,
                             ARGV("volume", "purge", volume_word(exam->facts, volume), "--yes"));
    return step->commands.count ? step_loses(exam, step, "these deleted volumes, permanently")
                                : NULL;
}

/* A held replica is reviewed first, and may need the other entries. */
static struct step *purge_quarantine(const struct exam *exam, const struct node_facts *node,
                                     const char *place)
{
    const struct home_facts *home = running_home(exam->facts, node);
    struct step *step = plan_read_set_aside(exam);
    if (step)
        return step;
    step = step_new(exam, CODE, "Data in quarantine fills %s. %s", place,
                    home ? "Delete the entries that you do not need."
                         : "Let doctor list its entries there.");
    if (!home)
        return step_run_on(exam, step, node, ARGV("doctor"));
    EACH_ROW (entry, home->quarantine)
        step_run_on(exam, step, node, ARGV("quarantine", "delete", entry->id, "--yes"));
    return step->commands.count ? step_loses(exam, step, "these entries of the quarantine") : NULL;
}

/* No node counts the chunks on a disk, so each disk of a volume is taken to have an equal part. */
static uint64_t chunks_on_a_disk(const struct volume_report *volume)
{
    struct contract contract;
    const struct chunks_report *chunks = &volume->chunks;
    if (!chunks->disks.n || chunks->bytes.n < chunks->s3_bytes.n ||
        !report_contract(volume, &contract))
        return 0;
    return (chunks->bytes.n - chunks->s3_bytes.n) / chunks->disks.n * contract.replicas;
}

/* Only the primary counts them, so a row of the list may lack them. */
static const struct volume_report *with_chunks(const struct cell_facts *facts,
                                               const struct volume_report *row)
{
    EACH_ROW (node, facts->nodes) {
        const struct volume_report *own = replica_on_node(node, row->uuid);
        if (own && own->chunks.known)
            return own;
    }
    return row;
}

/* `bytes` belong to no replica. */
static struct step *free_rest(const struct exam *exam, const char *place, uint64_t bytes)
{
    const struct volume_report *best = NULL;
    uint64_t all = 0;
    EACH_ROW (row, exam->facts->volumes) {
        const struct volume_report *volume = with_chunks(exam->facts, row);
        all += chunks_on_a_disk(volume);
        if (chunks_on_a_disk(volume) > (best ? chunks_on_a_disk(best) : 0))
            best = volume;
    }
    if (!best || all < bytes / CHUNKS_LEAST)
        return step_new(exam, CODE,
                        "Other data fills %s. Delete files outside the directories of PactFS, or "
                        "enlarge the disk.",
                        place);
    const struct tenant tenant = tenant_of(exam, best);
    struct step *step = free_in_volume(exam, &tenant, (struct shortage){place, HOLDER_CHUNKS});
    return step ? step : free_files(exam, &tenant, place);
}

static struct step *free_holder(const struct exam *exam, const struct node_facts *node,
                                struct shortage shortage)
{
    switch (shortage.holder) {
    case HOLDERS:
        return NULL;
    case HOLDER_DELETED_VOLUMES:
        return purge_deleted(exam, node, shortage.place);
    case HOLDER_QUARANTINE:
        return purge_quarantine(exam, node, shortage.place);
    case HOLDER_OTHER:
        return free_rest(exam, shortage.place, node->status.disk_use.use.bytes[HOLDER_OTHER]);
    default:
        return free_in_replica(exam, node, shortage);
    }
}

/* HOLDERS: none is large enough. */
static enum space_holder second_holder(const struct space_use *use, enum space_holder first)
{
    const enum space_holder second = largest_holder(use, first);
    return second != HOLDERS && use->bytes[second] >= use->bytes[first] / TOLD_PART ? second
                                                                                    : HOLDERS;
}

static struct step *free_home_disk(const struct exam *exam, const struct node_facts *node)
{
    const struct space_use *use = &node->status.disk_use.use;
    const char *place = report_text(exam->arena, "the disk of %s", node->name);
    const enum space_holder first = largest_holder(use, HOLDERS);
    struct step *step = free_holder(exam, node, (struct shortage){place, first});
    if (!step)
        return step_new(exam, CODE, "Free space on %s, or enlarge it.", place);
    if (!step->otherwise)
        step->otherwise =
            free_holder(exam, node,
                        (struct shortage){report_text(exam->arena, "a part of %s", place),
                                          second_holder(use, first)});
    return step;
}

/* Deletions may never reach a replica that has left the view for lack of space. */
static struct step *free_for_stale_replica(const struct exam *exam, const struct node_facts *node,
                                           const struct volume_report *volume)
{
    struct step *step = free_home_disk(exam, node);
    step->text = report_text(exam->arena,
                             "%s The replica of %s there applies deletions only when it has the "
                             "space to catch up. If it stays behind, enlarge the disk, or move "
                             "the replica to another node.",
                             step->text, volume->name);
    return step;
}

static struct step *free_disks_of(const struct exam *exam, const struct node_facts *node)
{
    EACH_ROW (volume, exam->facts->volumes) {
        EACH_ROW (full, volume->no_space)
            if (full->node == node->number)
                return free_for_stale_replica(exam, node, volume);
        if (volume->full.yes && volume->view.primary.n == node->number)
            return free_home_disk(exam, node);
        EACH_ROW (replica, volume->evidence)
            if (replica->full.yes && replica->node == node->number)
                return free_home_disk(exam, node);
    }
    EACH_ROW (disk, node->status.disks) {
        if (disk->state.is != DISK_IS_OK || !space_is_low(disk->total, disk->available))
            continue;
        if (disk->home)
            return free_home_disk(exam, node);
        return free_rest(exam,
                         report_text(exam->arena, "the disk %s of %s", disk->path, node->name),
                         disk->total.n - disk->available.n);
    }
    return NULL;
}

/* --- the rules --- */

static struct step *free_inodes(const struct exam *exam, const char *path, const char *node)
{
    return step_new(exam, "free-inodes",
                    "Delete other files from the disk %s%s%s, which lacks inodes.", path,
                    node ? " of " : "", node ? node : "");
}

struct step *plan_space(const struct exam *exam)
{
    struct step *step = NULL;
    EACH_ROW (node, exam->facts->nodes)
        EACH_ROW (disk, node->status.disks)
            if (disk->lacks_inodes)
                return free_inodes(exam, disk->path, node->name);
    EACH_ROW (volume, exam->facts->volumes)
        if (volume->size_reached)
            return free_volume(exam, volume);
    EACH_ROW (node, exam->facts->nodes)
        step = step ? step : free_disks_of(exam, node);
    return step;
}

static struct step *free_local_holder(const struct exam *exam, const struct home_facts *home,
                                      struct shortage shortage)
{
    const text_rows snapshots = home->status.store.oldest_snapshots;
    const struct tenant tenant = {.name = home->path,
                                  .is_local = true,
                                  .oldest_snapshots = snapshots,
                                  .has_snapshots = snapshots.known
                                                       ? snapshots.count > 0
                                                       : shortage.holder == HOLDER_SNAPSHOTS};
    return shortage.holder == HOLDER_OTHER ? free_rest(exam, shortage.place, 0)
                                           : free_in_volume(exam, &tenant, shortage);
}

struct step *step_free_local(const struct exam *exam, const struct home_facts *home)
{
    const struct space_use *use = &home->status.store.disk_use.use;
    if (home->lacks_inodes)
        return free_inodes(exam, home->path, NULL);
    if (!space_is_low(home->total, home->available) && !home->status.store.full.yes)
        return NULL;
    const enum space_holder first = largest_holder(use, HOLDERS);
    struct step *step = free_local_holder(exam, home, (struct shortage){"the disk", first});
    if (!step)
        return step_new(exam, CODE, "Free space on the disk of %s, or enlarge it.", home->path);
    step->otherwise = free_local_holder(
        exam, home, (struct shortage){"a part of the disk", second_holder(use, first)});
    return step;
}
