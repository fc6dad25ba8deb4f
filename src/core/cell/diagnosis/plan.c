/* SPDX-License-Identifier: MIT
 *
 * plan.c: the order of a recovery. Only the first step is given, because it changes the facts.
 */
#include "core/cell/diagnosis/step.h"

/* DG5 */
static struct step *ask_doctor(const struct exam *exam)
{
    return step_run(exam,
                    step_new(exam, "ask-doctor",
                             "Let doctor examine the cell. It says what can be done, and what "
                             "that loses."),
                    "", ARGV("doctor"));
}

/* Only a survey shows why a volume waits, and an overview has none. */
static struct step *plan_survey(const struct exam *exam)
{
    EACH_ROW (finding, exam->findings)
        if (exam->facts->scope.is &&
            (*finding)->symptoms & (1u << SYMPTOM_CALLS_WAIT | 1u << SYMPTOM_CHANGES_WAIT))
            return ask_doctor(exam);
    return NULL;
}

/* Bring all surviving data into the cell. Outdated homes stop before any other starts. */
static plan_rule *const harmless[] = {
    plan_removed_home, plan_stop_old_homes, plan_start_nodes, plan_addresses,
    plan_etcd,         plan_await_nodes,    plan_adopt_disks, NULL};

/* Serve that data again. Volumes need the registry. */
static plan_rule *const urgent[] = {plan_local_volume, plan_salvage, plan_registry, plan_survey,
                                    plan_rescue,       plan_splits,  plan_scrub,    NULL};

/* Restore redundancy. A node leaves only when its volumes serve, have a place for new replicas, and
 * may move their chunks. */
static plan_rule *const remaining[] = {plan_add_node,      plan_lost_data,     plan_release,
                                       plan_give_up_disks, plan_remove_nodes,  plan_space,
                                       plan_links,         plan_waits,         plan_members,
                                       plan_imports,       plan_await_volumes, plan_read_set_aside,
                                       plan_clocks,        plan_without_key,   plan_certificates,
                                       plan_upgrade,       plan_exports,       plan_standbys,
                                       plan_conflicts,     plan_unsent,        NULL};

static struct step *first_of(plan_rule *const *rules, const struct exam *exam)
{
    struct step *step = NULL;
    for (; *rules && !step; rules++)
        step = (*rules)(exam);
    return step;
}

static struct step *prefer(struct step *better, struct step *step)
{
    return better ? step_or(better, step) : step;
}

static struct step *plan_whole(const struct exam *exam)
{
    struct step *step = first_of(harmless, exam);
    if (step) {
        INVARIANT(!step->loses); /* DG3 */
        return step;
    }
    step = first_of(urgent, exam);
    if (!step)
        step = prefer(plan_restore_key(exam), first_of(remaining, exam));
    if (!step) /* DG4 */
        step = step_wait(exam, "Wait. If the findings stay, read the nodes' logs.");
    if (step->loses) /* DG3 */
        step = prefer(plan_links(exam), step);
    return prefer(plan_bring_back(exam), step); /* DG3 */
}

const struct step *plan_next(const struct exam *exam)
{
    struct step *step = plan_whole(exam);
    if (!exam->facts->scope.is)
        return step;
    if (step->otherwise)
        step->otherwise = ask_doctor(exam);
    return step->loses ? ask_doctor(exam) : step;
}
