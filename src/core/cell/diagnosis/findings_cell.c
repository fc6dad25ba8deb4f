/* SPDX-License-Identifier: MIT
 *
 * findings_cell.c: what is wrong with the registry, and for what the controllers wait.
 */
#include "core/cell/diagnosis/private.h"

#define DOWN TRAIT_STOPS_REGISTRY

/* clang-format off */
KIND(cell_down, "cell-down", LAYER_REGISTRY, DOWN, "No node answers", NULL);
KIND(registry_alarm, "registry-alarm", LAYER_REGISTRY, DOWN, "The registry is full", NULL);
KIND(registry_down, "registry-down", LAYER_REGISTRY, DOWN, "The registry is unreachable", NULL);
KIND(member_out, "registry-member-out", LAYER_REGISTRY, 0,
     "A member of the registry does not take part", NULL);
KIND(member_fault, "registry-member-fault", LAYER_REGISTRY, 0,
     "A node cannot run a member of the registry", NULL);
KIND(registry_incomplete, "registry-incomplete", LAYER_REGISTRY, 0,
     "The registry lacks members", NULL);
KIND(registry_single, "registry-single", LAYER_REGISTRY, 0,
     "The registry survives no failure", NULL);
KIND(key_missing, "authority-key-missing", LAYER_MACHINE, 0,
     "No running node has the authority's key", NULL);
KIND(volumes_unknown, "volumes-unknown", LAYER_VOLUME, 0,
     "The list of volumes is incomplete", NULL);
KIND(controller_waits, "waiting", LAYER_CONTROLLER, 0, "Background work is waiting (@)",
     "Background work is waiting (@)");
/* clang-format on */

/* A member whose node is down is that node's finding. */
static void check_members(struct exam *exam)
{
    const struct registry_report *registry = current_registry(exam->facts);
    const struct registry_facts quorum = quorum_facts(&registry->quorum);
    const char *effect =
        tolerance_of_registry(&quorum).failures ? "" : "; one more failure loses the quorum";
    for (uint32_t i = 0; i < quorum.count; i++)
        if (quorum.members[i].state == VOTER_OUT)
            FIND(exam, &member_out, SEVERITY_WARNING, "cell",
                 "%s is running, but its registry member does not take part%s",
                 quorum.members[i].name, effect);
    if (quorum.count < quorum.wanted)
        FIND(exam, &registry_incomplete, SEVERITY_WARNING, "cell",
             "the registry has only %u of %u members%s", quorum.count, quorum.wanted, effect);
    if (tolerance_working_members(&quorum) < quorum.wanted)
        EACH_ROW (fault, registry->faults)
            FIND(exam, &member_fault, SEVERITY_WARNING, "cell", "%s: %s", fault->name, fault->text);
    if (quorum.wanted == 1 && quorum.count == 1 && exam->facts->nodes.count > 1)
        FIND(exam, &registry_single, SEVERITY_NOTICE, "cell",
             "only %s has the registry, so no volume fails over while that node is down; add a "
             "third node",
             quorum.members[0].name);
    if (quorum.wanted == 1 && quorum.count == 2)
        FIND(exam, &registry_single, SEVERITY_NOTICE, "cell",
             "the registry needs both %s and %s, so no volume fails over while one is down; add a "
             "third node",
             quorum.members[0].name, quorum.members[1].name);
}

static void check_registry(struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    const struct registry_report *registry = registry_status(facts);
    bool is_local = !facts->disks.count && !facts->nodes.count;
    EACH_ROW (home, facts->homes)
        is_local = is_local && home->role.is == HOME_OF_LOCAL_VOLUME;
    if (shut_out(facts))
        return;
    if (!registry->known && !is_local)
        FIND(exam, &cell_down, SEVERITY_CRITICAL, "cell", "no node answers");
    else if (registry->space_alarm.yes)
        FIND(exam, &registry_alarm, SEVERITY_CRITICAL, "cell",
             "etcd has raised its space alarm, and refuses changes");
    else if (registry->known && !current_node(facts) && !lacks_registry(facts, facts->nodes.at))
        add_note(
            exam,
            FIND(exam, &registry_down, SEVERITY_CRITICAL, "cell",
                 "the registry is unreachable or empty, so the cell cannot change or fail over"),
            "Volumes continue while their replicas reach one another.");
}

/* Several nodes may report the same wait. */
static bool is_found(const struct exam *exam, const char *subject, const char *text)
{
    EACH_ROW (finding, exam->findings)
        if ((*finding)->kind == &controller_waits && same_text((*finding)->subject, subject) &&
            same_text((*finding)->text, text))
            return true;
    return false;
}

/* A controller cannot revise its wait without the registry, and this one says that a node runs. */
static bool is_outdated(const struct cell_facts *facts, const struct wait_report *wait)
{
    const struct node_facts *node = node_numbered(facts, wait->node);
    return node && same_text(wait->cause, "ports") && !current_node(facts) && !node->status.known;
}

static void check_wait(struct exam *exam, const struct wait_report *wait)
{
    const uint64_t now_s = exam->facts->now_s.n;
    const struct node_facts *runs = wrongly_down(exam->facts, wait);
    const char *text =
        runs ? report_text(exam->arena, "work waits until %s reaches the registry", runs->name)
             : wait->text;
    if (!wait_is_told(wait) || is_outdated(exam->facts, wait) ||
        is_found(exam, wait->subject, text))
        return;
    struct finding *finding =
        FIND(exam, &controller_waits, wait->remedy ? SEVERITY_WARNING : SEVERITY_NOTICE,
             wait->subject, "%s", text);
    finding->node = wait->node;
    finding->since_ms = count_if(now_s > wait->age_s.n, (now_s - wait->age_s.n) * 1000);
}

void check_cell(struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    const struct node_facts *heir = key_heir(facts);
    check_registry(exam);
    check_members(exam);
    if (heir)
        FIND(exam, &key_missing, SEVERITY_WARNING, "cell",
             "%s needs tls/ca.key to let machines join and to renew certificates", heir->name);
    if (facts->volumes_error)
        FIND(exam, &volumes_unknown, SEVERITY_UNKNOWN, "cell",
             "the list of volumes is incomplete: %s", facts->volumes_error);
    EACH_ROW (node, facts->nodes)
        EACH_ROW (wait, node->status.waits)
            check_wait(exam, wait);
}
