/* SPDX-License-Identifier: MIT
 *
 * findings.c: collects the findings, connects each to its causes, and orders them; see diagnosis.h.
 */
#include "core/cell/diagnosis/private.h"

#define BIT(symptom) (1u << SYMPTOM_##symptom)

/* The symptoms that a fault can give a volume. */
#define BY_REGISTRY (BIT(CALLS_WAIT) | BIT(CHANGES_WAIT) | BIT(FRAGILE))
#define BY_ABSENCE                                                                                \
    (BY_REGISTRY | BIT(LACKS_REPLICAS) | BIT(NO_EVIDENCE) | BIT(FAULTY_REPLICA) | BIT(CUT_LINK) | \
     BIT(CHUNKS_LACK) | BIT(UNREADABLE))
#define BY_SPACE (BIT(DISK_FULL) | BIT(STORE_FULL))

const char *severity_name(enum severity severity)
{
    static const char *const names[] = {"notice", "warning", "unknown", "critical"};
    INVARIANT(severity <= SEVERITY_CRITICAL);
    return names[severity];
}

struct finding *add_finding(struct exam *exam, const struct finding_kind *kind,
                            enum severity severity, const char *subject, const char *text)
{
    struct finding *finding = ARENA_NEW(exam->arena, struct finding);
    INVARIANT(kind->code && kind->heading && subject);
    *finding = (struct finding){
        .kind = kind, .severity = severity, .urgency = severity, .subject = subject, .text = text};
    *ADD_ROW(exam->arena, exam->findings) = finding;
    return finding;
}

struct finding_note *add_note(struct exam *exam, struct finding *finding, const char *format, ...)
{
    struct finding_note *note = ADD_ROW(exam->arena, finding->notes);
    va_list arguments;
    va_start(arguments, format);
    note->text = report_vtext(exam->arena, format, arguments);
    va_end(arguments);
    return note;
}

/* --- causes --- */

static bool has_chunks_on(const struct volume_report *volume, const char *node)
{
    EACH_ROW (name, volume->chunks.away)
        if (same_text(*name, node))
            return true;
    return false;
}

static bool is_member(const struct cell_facts *facts, uint32_t number)
{
    const struct node_facts *node = node_numbered(facts, number);
    return node && node->registry.yes;
}

static bool explains_volume(const struct cell_facts *facts, const struct finding *cause,
                            const struct finding *effect)
{
    const unsigned traits = cause->kind->traits;
    const uint32_t symptoms = effect->symptoms ? effect->symptoms : BY_ABSENCE;
    if (cause->kind->layer == LAYER_REGISTRY && cause->severity != SEVERITY_NOTICE)
        return symptoms & (traits & TRAIT_STOPS_REGISTRY ? BY_REGISTRY : BIT(FRAGILE));
    const bool is_there = report_has_replica(effect->volume, cause->node) ||
                          has_chunks_on(effect->volume, cause->subject);
    if (traits & TRAIT_LACKS_SPACE && is_there && symptoms & BY_SPACE)
        return true;
    if (!(traits & (TRAIT_STOPS_NODE | TRAIT_CUTS_LINK)))
        return false;
    return is_there ? symptoms & BY_ABSENCE
                    : traits & TRAIT_STOPS_NODE && symptoms & BIT(FRAGILE) &&
                          is_member(facts, cause->node);
}

/* A node's own work needs its disk, and whatever its waits blame. */
static bool explains_node(const struct cell_facts *facts, const struct finding *cause,
                          const struct finding *effect)
{
    const unsigned traits = cause->kind->traits;
    if (cause->node == effect->node)
        return traits & (TRAIT_STOPS_NODE | TRAIT_LACKS_SPACE);
    EACH_ROW (node, facts->nodes)
        EACH_ROW (wait, node->status.waits)
            if (wait->node == cause->node && same_text(wait->subject, effect->subject) &&
                same_text(wait->controller, "departure"))
                return traits & (TRAIT_STOPS_NODE | TRAIT_CUTS_LINK | TRAIT_LACKS_SPACE);
    return false;
}

static bool explains(const struct cell_facts *facts, const struct finding *cause,
                     const struct finding *effect)
{
    const unsigned traits = cause->kind->traits;
    if (cause->kind->layer >= effect->kind->layer)
        return false;
    if (effect->kind->traits & TRAIT_OF_NODE)
        return explains_node(facts, cause, effect);
    if (effect->kind->layer == LAYER_VOLUME)
        return effect->volume ? explains_volume(facts, cause, effect)
                              : traits & TRAIT_STOPS_REGISTRY;
    if (effect->kind->layer == LAYER_CONTROLLER)
        return traits & TRAIT_STOPS_REGISTRY ||
               (traits & (TRAIT_STOPS_NODE | TRAIT_CUTS_LINK | TRAIT_LACKS_SPACE) &&
                cause->node == effect->node);
    return effect->kind->traits & TRAIT_STOPS_REGISTRY &&
           traits & (TRAIT_STOPS_NODE | TRAIT_CUTS_LINK) && is_member(facts, cause->node);
}

/* Later layers go first, so that urgency passes through the registry to the machines. */
static void connect_layer(struct exam *exam, enum fault_layer layer)
{
    EACH_ROW (cause, exam->findings) {
        if ((*cause)->kind->layer != layer)
            continue;
        EACH_ROW (effect, exam->findings) {
            if ((*effect)->severity == SEVERITY_NOTICE || !explains(exam->facts, *cause, *effect))
                continue;
            *ADD_ROW(exam->arena, (*effect)->causes) = *cause;
            if ((*cause)->urgency < (*effect)->urgency)
                (*cause)->urgency = (*effect)->urgency;
        }
    }
}

static unsigned rank_of(const struct finding *finding)
{
    return (SEVERITY_CRITICAL - finding->urgency) * (LAYER_CONTROLLER + 1u) + finding->kind->layer;
}

static void put_in_order(const struct exam *exam, struct diagnosis *diagnosis)
{
    for (unsigned rank = 0; diagnosis->findings.count < exam->findings.count; rank++)
        EACH_ROW (finding, exam->findings) {
            if (rank_of(*finding) != rank)
                continue;
            EACH_ROW (cause, (*finding)->causes)
                INVARIANT(rank_of(*cause) < rank); /* DG2 */
            EACH_ROW (hint, (*finding)->hints)
                INVARIANT(!(*hint)->loses); /* DG5 */
            *ADD_ROW(exam->arena, diagnosis->findings) = *finding;
            if (diagnosis->severity < (*finding)->severity)
                diagnosis->severity = (*finding)->severity;
        }
}

struct diagnosis diagnose(struct cell_facts *facts, struct arena *arena)
{
    struct exam exam = {.facts = facts, .arena = arena};
    struct diagnosis diagnosis = {.severity = SEVERITY_NOTICE};
    report_complete(cell_facts_schema(), facts);
    EACH_ROW (volume, facts->volumes)
        if (!volume->health.is)
            report_judge(volume, volume, arena);
    check_machines(&exam);
    check_cell(&exam);
    check_volumes(&exam);
    connect_layer(&exam, LAYER_REGISTRY);
    connect_layer(&exam, LAYER_MACHINE);
    put_in_order(&exam, &diagnosis);
    summarize_volumes(&exam, &diagnosis);
    if (diagnosis.severity != SEVERITY_NOTICE && facts->scope.is != SCOPE_ONE_NODE) {
        diagnosis.next = plan_next(&exam);
        INVARIANT(diagnosis.next);                             /* DG4 */
        INVARIANT(!facts->scope.is || !diagnosis.next->loses); /* DG5 */
    }
    return diagnosis;
}
