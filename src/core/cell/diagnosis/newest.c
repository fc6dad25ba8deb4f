/* SPDX-License-Identifier: MIT
 *
 * newest.c: where the newest data of each volume is, and which volume is the weakest.
 */
#include "core/cell/diagnosis/private.h"

/* Keeps the places with the latest time. */
static void offer(const struct exam *exam, struct volume_summary *summary,
                  struct newest_place place)
{
    const uint64_t best = summary->newest.count ? summary->newest.at->last_us : 0;
    if (place.last_us > best)
        summary->newest.count = 0;
    if (place.last_us >= best)
        *ADD_ROW(exam->arena, summary->newest) = place;
}

static void offer_running(const struct exam *exam, struct volume_summary *summary)
{
    const struct cell_facts *facts = exam->facts;
    /* Replicas that follow each other differ only by when they were asked. */
    const bool follow = summary->report && summary->report->health.is == IS_HEALTHY;
    uint64_t latest_us = 0;
    EACH_ROW (node, facts->nodes) {
        const struct volume_report *own = replica_on_node(node, summary->uuid);
        latest_us = own && own->last.us.n > latest_us ? own->last.us.n : latest_us;
    }
    EACH_ROW (node, facts->nodes) {
        const struct volume_report *own = replica_on_node(node, summary->uuid);
        if (own && own->whole.yes && own->here.is != PLAYS_WITNESS &&
            node_condition(facts, node) != NODE_OLD_HOME)
            offer(exam, summary,
                  (struct newest_place){node->name, home_path(facts, node),
                                        follow ? latest_us : own->last.us.n});
    }
}

static void add_summary(const struct exam *exam, struct diagnosis *diagnosis,
                        struct volume_summary summary)
{
    offer_running(exam, &summary);
    EACH_ROW (home, exam->facts->homes) {
        const struct stored_facts *replica = stored_in(home, summary.uuid);
        if (!home->status.known && replica && replica->state.is == STORED_COMPLETE)
            offer(exam, &summary,
                  (struct newest_place){home->name, home->path,
                                        is_unused(exam->facts, home) ? replica->contents_us.n
                                                                     : replica->last_us.n});
    }
    *ADD_ROW(exam->arena, diagnosis->volumes) = summary;
}

static bool is_listed(const struct exam *exam, const struct diagnosis *diagnosis, const char *uuid)
{
    EACH_ROW (volume, exam->facts->volumes)
        if (same_text(volume->uuid, uuid))
            return true;
    EACH_ROW (summary, diagnosis->volumes)
        if (same_text(summary->uuid, uuid))
            return true;
    return false;
}

/* A volume's verdict ignores the first seconds of the registry's outage. */
static bool may_overstate(const struct cell_facts *facts, const struct volume_report *volume)
{
    return volume->tolerance.failures.n && is_no(registry_status(facts)->reachable) &&
           !current_node(facts);
}

void summarize_volumes(const struct exam *exam, struct diagnosis *diagnosis)
{
    EACH_ROW (volume, exam->facts->volumes) {
        const struct volume_report *weakest = diagnosis->weakest;
        if (volume->deleted.n || volume->elsewhere)
            continue;
        add_summary(
            exam, diagnosis,
            (struct volume_summary){.name = volume->name, .uuid = volume->uuid, .report = volume});
        if (volume->tolerance.known && !may_overstate(exam->facts, volume) &&
            (!weakest || volume->tolerance.failures.n < weakest->tolerance.failures.n))
            diagnosis->weakest = volume;
    }
    EACH_ROW (home, exam->facts->homes)
        EACH_ROW (replica, home->replicas)
            if (!is_listed(exam, diagnosis, replica->uuid))
                add_summary(exam, diagnosis,
                            (struct volume_summary){.name = replica->name, .uuid = replica->uuid});
}
