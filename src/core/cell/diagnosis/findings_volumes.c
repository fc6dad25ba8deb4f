/* SPDX-License-Identifier: MIT
 *
 * findings_volumes.c: the volumes' verdicts as findings, with what happens by itself.
 */
#include "core/cell/diagnosis/step.h"
#include "core/contract/duration.h"

#define LATE_MS 15000u /* a primary may be replaced before its node counts as lost */

#define OF_VOLUME(name, code, ...) KIND(name, code, LAYER_VOLUME, 0, __VA_ARGS__)

/* clang-format off */
OF_VOLUME(volume_deleted, "volume-deleted", "@ is deleted", "@ are deleted");
OF_VOLUME(volume_unreplicated, "volume-unreplicated", "@ has only one replica",
          "@ have only one replica each");
OF_VOLUME(quota_reached, "quota-reached", "Quotas are reached in @", NULL);
OF_VOLUME(replica_failed, "replica-failed", "A replica of @ is not running",
          "Replicas of @ are not running");
OF_VOLUME(import_unfinished, "import-unfinished", "Another cell still imports @", NULL);
OF_VOLUME(move_unconfirmed, "move-unconfirmed", "No cell is known to serve @", NULL);
OF_VOLUME(standby_split, "standby-split", "@ is served by two cells", NULL);
OF_VOLUME(standby_stalled, "standby-stalled", "@ has no current standby", NULL);
OF_VOLUME(standby_degraded, "standby-degraded", "The standby of @ lacks a replica",
          "The standbys of @ lack replicas");

/* The first symptom that a volume shows gives its heading. */
static const struct heading {
    enum symptom symptom;
    const char *one, *several; /* the latter is NULL if it is the same */
} headings[] = {
    {SYMPTOM_CALLS_WAIT, "The volume @ does not answer", "The volumes @ do not answer"},
    {SYMPTOM_CHANGES_WAIT, "Writes to the volume @ wait", "Writes to the volumes @ wait"},
    {SYMPTOM_UNREADABLE, "Parts of files in @ cannot be read", NULL},
    {SYMPTOM_STORE_FAILED, "The disk that serves @ has failed", NULL},
    {SYMPTOM_STORE_FULL, "There is no space left for @", NULL},
    {SYMPTOM_SIZE_REACHED, "There is no space left for @", NULL},
    {SYMPTOM_DISK_FULL, "A disk of @ is full", NULL},
    {SYMPTOM_DAMAGE, "Damaged data was found in @", NULL},
    {SYMPTOM_FAULTY_REPLICA, "@ has a bad replica", "@ have bad replicas"},
    {SYMPTOM_FAILED_REPLICA, "@ has a bad replica", "@ have bad replicas"},
    {SYMPTOM_SLOW_DISK, "A slow disk holds back @", NULL},
    {SYMPTOM_SILENT_CLIENT, "A client of @ is silent", NULL},
    {SYMPTOM_MOVING, "@ is moving", "@ are moving"},
    {SYMPTOM_MIGRATING, "@ is moving between cells", "@ are moving between cells"},
    {SYMPTOM_REPAIRING, "A replica of @ is catching up", "Replicas of @ are catching up"},
    {SYMPTOM_LACKS_NODES, "Too few nodes for all replicas of @", NULL},
    {SYMPTOM_LACKS_REPLICAS, "@ lacks a replica", "@ lack replicas"},
    {SYMPTOM_CHUNKS_LACK, "Chunks of @ need new replicas", NULL},
    {SYMPTOM_LAG, "A replica lags in @", NULL},
    {SYMPTOM_FRAGILE, "@ survives fewer failures than it should",
     "@ survive fewer failures than they should"},
    {SYMPTOMS, "@ is not healthy", "@ are not healthy"}};
/* clang-format on */

/* --- a node that is away --- */

/* The first volume by name, after `previous`, that `node` has taken over from `lost`; or NULL. */
static const char *next_taken_over(const struct cell_facts *facts, const struct node_facts *lost,
                                   const struct node_facts *node, const char *previous)
{
    const char *next = NULL;
    EACH_ROW (event, facts->events)
        if (same_text(event->was, lost->name) && same_text(event->node, node->name) &&
            event->at_ms.n + LATE_MS >= lost->gone_ms.n && strcmp(event->volume, previous) > 0 &&
            (!next || strcmp(event->volume, next) < 0))
            next = event->volume;
    return next;
}

static void note_successors(struct exam *exam, struct finding *finding,
                            const struct node_facts *lost)
{
    EACH_ROW (node, exam->facts->nodes) {
        struct name_list volumes = {.count = 0};
        for (const char *volume = next_taken_over(exam->facts, lost, node, ""); volume;
             volume = next_taken_over(exam->facts, lost, node, volume))
            name_list_add(&volumes, volume);
        if (volumes.count)
            add_note(exam, finding, "%s took over: %s.", node->name, name_list_end(&volumes));
    }
}

/* Without the registry nothing is replaced. */
void note_absence(struct exam *exam, struct finding *finding, const struct node_facts *node)
{
    struct count soonest_ms = {.known = false};
    bool has_replicas = false;
    note_successors(exam, finding, node);
    EACH_ROW (volume, exam->facts->volumes)
        EACH_ROW (replica, volume->replicas) {
            struct contract contract;
            if (replica->node != node->number || !report_contract(volume, &contract))
                continue;
            const uint64_t after_ms = contract.replace_ns / DURATION_MS;
            const uint64_t left_ms =
                after_ms > replica->away_ms.n ? after_ms - replica->away_ms.n : 0;
            has_replicas = true;
            if (after_ms && volume->spares.n && replica->away_ms.n &&
                (!soonest_ms.known || left_ms < soonest_ms.n))
                soonest_ms = count_of(left_ms);
        }
    if (has_replicas)
        add_note(exam, finding, "When %s is back, its replicas catch up automatically.",
                 node->name);
    if (soonest_ms.known && current_node(exam->facts))
        add_note(exam, finding, "Otherwise its replacement by another node begins at")->at_ms =
            count_of(exam->facts->now_s.n * 1000 + soonest_ms.n);
}

/* --- a volume --- */

static const struct finding_kind *kind_of(struct exam *exam, const struct volume_report *volume,
                                          uint32_t symptoms)
{
    struct finding_kind *kind = ARENA_NEW(exam->arena, struct finding_kind);
    const struct heading *heading = headings;
    while (heading->symptom != SYMPTOMS && !(symptoms >> heading->symptom & 1))
        heading++;
    *kind = (struct finding_kind){volume->health.is == IS_DEGRADED      ? "volume-degraded"
                                  : volume->health.is == IS_UNAVAILABLE ? "volume-unavailable"
                                                                        : "volume-unknown",
                                  LAYER_VOLUME, 0, heading->one,
                                  heading->several ? heading->several : heading->one};
    return kind;
}

static void note_progress(struct exam *exam, struct finding *finding)
{
    const struct volume_report *volume = finding->volume;
    char words[256];
    EACH_ROW (replica, volume->replicas) {
        if (replica->part.is != PLAYS_JOINING || volume->move.known)
            continue;
        if (replica->lag_bytes.n)
            add_note(exam, finding, "%s of %s are left for %s.",
                     bytes_roughly(replica->lag_bytes.n, words, sizeof words), volume->name,
                     replica->name);
        if (replica->repair.left_ms.n)
            add_note(exam, finding, "It will be done at about")->at_ms =
                count_of(exam->facts->now_s.n * 1000 + replica->repair.left_ms.n);
    }
    if (volume->move.known)
        add_note(exam, finding, "The move from %s to %s is %s.", volume->move.from, volume->move.to,
                 move_words(&volume->move, words));
    if (!report_lacks_chunks(volume))
        return;
    struct text outlook = {0};
    chunks_outlook(&volume->chunks, &outlook);
    add_note(exam, finding, "Chunk replicas: %llu missing, %llu to be moved; %s.",
             volume->chunks.missing.n, volume->chunks.misplaced.n, text_string(&outlook));
    text_free(&outlook);
}

static bool can_cancel_move(const struct volume_report *volume)
{
    const enum move_phase phase = volume->migration.phase.is;
    if (volume->move.known)
        return volume->move.phase.is != MOVE_IS_CANCELLING;
    return volume->migration.direction.is == DIRECTION_OUT &&
           (phase == MOVE_IS_WAITING || phase == MOVE_IS_COPYING || phase == MOVE_IS_DRAINING);
}

/* Doctor has it as the alternative of its next step, which an overview does not show. */
static void hint_size(struct exam *exam, struct finding *finding)
{
    const struct step *raise =
        step_raise_size(exam, finding->volume, "to raise its size, if its disks have the space");
    if (raise && exam->facts->scope.is == SCOPE_OVERVIEW)
        *ADD_ROW(exam->arena, finding->hints) = raise;
}

static void add_hints(struct exam *exam, struct finding *finding)
{
    const struct volume_report *volume = finding->volume;
    if (!current_node(exam->facts))
        return; /* DG5 */
    if (finding->symptoms >> SYMPTOM_CALLS_WAIT & 1)
        return;
    if (can_cancel_move(volume))
        hint_here(exam, finding, "to stop the move",
                  ARGV("volume", "move", "--cancel", volume->name));
    else if (volume->size_reached || volume->full.yes)
        hint_here(exam, finding, "after deleting files", ARGV("clean", volume->name));
    else
        hint_here(exam, finding, "for details", ARGV("volume", "show", volume->name));
    if (volume->size_reached)
        hint_size(exam, finding);
}

static void check_health(struct exam *exam, const struct volume_report *volume)
{
    /* A row of a list has the verdict without its evidence. */
    const uint32_t symptoms = volume->replicas.known ? report_health(volume).symptoms : 0;
    const enum severity severity = volume->health.is == IS_DEGRADED      ? SEVERITY_WARNING
                                   : volume->health.is == IS_UNAVAILABLE ? SEVERITY_CRITICAL
                                                                         : SEVERITY_UNKNOWN;
    struct finding *finding =
        FIND(exam, kind_of(exam, volume, symptoms), severity, volume->name, "%s",
             volume->cause ? volume->cause : or_empty(volume->health_text));
    finding->volume = volume;
    finding->symptoms = symptoms;
    finding->blocks = severity == SEVERITY_CRITICAL || (symptoms >> SYMPTOM_CALLS_WAIT & 1);
    note_progress(exam, finding);
    add_hints(exam, finding);
    EACH_ROW (replica, volume->evidence)
        if (replica->trouble)
            FIND(exam, &replica_failed, SEVERITY_WARNING, volume->name, "on %s: %s", replica->name,
                 replica->trouble);
}

static bool lacks_only_replicas(const struct standby_report *standby)
{
    return standby->whole_replicas.n && standby->whole_replicas.n < standby->replicas.n &&
           !standby->held_up.yes;
}

static void check_other_cell(struct exam *exam, const struct volume_report *volume)
{
    const struct migration_report *move = &volume->migration;
    if (volume->elsewhere && move->phase.is == MOVE_IS_IMPORTING)
        FIND(exam, &import_unfinished, SEVERITY_WARNING, volume->name, "%s", move->text);
    if (volume->elsewhere && move->phase.is == MOVE_IS_DECIDED && move->stalled.yes)
        FIND(exam, &move_unconfirmed, SEVERITY_WARNING, volume->name, "%s", move->text);
    if (volume->standby.split)
        FIND(exam, &standby_split, SEVERITY_CRITICAL, volume->name, "split brain: %s",
             volume->standby.text);
    else if (volume->standby.stalled.yes)
        FIND(exam, lacks_only_replicas(&volume->standby) ? &standby_degraded : &standby_stalled,
             SEVERITY_WARNING, volume->name, "standby: %s", volume->standby.text);
}

/* Its contract asks for no more, so the cell stays healthy. */
static void check_redundancy(struct exam *exam, const struct volume_report *volume)
{
    struct contract contract;
    if (!volume->deleted.n && !volume->elsewhere && report_contract(volume, &contract) &&
        contract.replicas == 1)
        FIND(exam, &volume_unreplicated, SEVERITY_NOTICE, volume->name,
             "one replica: calls wait while its node is down, and the loss of its disk loses all "
             "data. Keep backups, or add nodes and set replicas=3 in its contract");
}

/* The quotas do their job, so the cell stays healthy. */
static void check_quotas(struct exam *exam, const struct volume_report *volume)
{
    const struct {
        unsigned long long count;
        const char *state;
    } rows[] = {{volume->quotas.expired.n, "past the grace period"},
                {volume->quotas.full.n, "at 90 % of the hard limit or more"},
                {volume->quotas.history_full.n, "nearly used up by old versions and the trash"},
                {volume->quotas.in_grace.n, "over the soft limit"}};
    struct text words = {};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].count)
            text_add(&words, "%s%llu %s", words.len ? "; " : "", rows[i].count, rows[i].state);
    if (words.len)
        hint_here(exam,
                  FIND(exam, &quota_reached, SEVERITY_NOTICE, volume->name, "quotas: %s",
                       text_string(&words)),
                  "to see whose", ARGV("quota", "show", volume->name));
    text_free(&words);
}

void check_volumes(struct exam *exam)
{
    EACH_ROW (volume, exam->facts->volumes) {
        if (volume->deleted.n)
            FIND(exam, &volume_deleted, SEVERITY_NOTICE, volume->name,
                 "deleted; undo that with pactfs volume restore %s",
                 volume_word(exam->facts, volume));
        if (needs_care(volume))
            check_health(exam, volume);
        check_other_cell(exam, volume);
        check_redundancy(exam, volume);
        check_quotas(exam, volume);
    }
}
