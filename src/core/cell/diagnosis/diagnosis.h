/* SPDX-License-Identifier: MIT
 *
 * diagnosis.h: the one function that turns facts into findings and advice. Doctor, status and the
 * dashboard only present its result. A volume's finding is its verdict (core/cell/health.h).
 *
 * Invariants
 *   DG1  The diagnosis is a function of the facts. What is unknown is never taken for a fault, nor
 *        for its absence: only an answer, or a registry that is reached, shows that a node runs.
 *   DG2  A cause comes before its consequences, and is as urgent as the worst of them.
 *   DG3  A step that may lose data says what. It is the next step only if no missing machine,
 *        disk or link could avoid the loss; else it is that step's `otherwise`.
 *   DG4  A cell that is not healthy has a next step, unless only one node was asked.
 *   DG5  Only an observer with all facts advises a loss. A hint never loses data, and none needs a
 *        registry that is down.
 */
#ifndef PACTFS_CELL_DIAGNOSIS_H
#define PACTFS_CELL_DIAGNOSIS_H

#include "core/cell/diagnosis/facts.h"
#include "core/cell/report/verdict.h"

/* Renewal begins when a third of a certificate's year is left, so by a quarter it is overdue. */
#define CERTIFICATE_OVERDUE_S (UINT64_C(365) * 86400 / 4)
#define WAIT_TOLD_S           10u /* a controller's shorter wait is no finding */

/* A notice needs no action, and leaves the cell healthy. */
enum severity { SEVERITY_NOTICE, SEVERITY_WARNING, SEVERITY_UNKNOWN, SEVERITY_CRITICAL };

/* A fault can cause only faults of later layers. */
enum fault_layer { LAYER_MACHINE, LAYER_REGISTRY, LAYER_VOLUME, LAYER_CONTROLLER };

enum finding_trait {
    TRAIT_STOPS_NODE = 1,  /* its replicas and its registry member are out */
    TRAIT_CUTS_LINK = 2,   /* of its node */
    TRAIT_LACKS_SPACE = 4, /* on its node */
    TRAIT_STOPS_REGISTRY = 8,
    TRAIT_OF_TIME = 16, /* it concerns a clock or a certificate */
    TRAIT_OF_NODE = 32, /* the node's own work suffers, whatever the layer */
};

/* In a heading, @ stands for the subject. Findings with the same `plural` can be told together. */
struct finding_kind {
    const char *code;
    enum fault_layer layer;
    unsigned traits;
    const char *heading, *plural; /* the latter may be NULL */
};

/* The words ADDRESS, CODE, DIR, HOME, KEY, NAME and NODES are for the administrator to fill in. */
struct advised_command {
    text_rows argv;
    enum { RUNS_HERE, RUNS_ON_NODE, RUNS_ON_NEW_MACHINE } place;
    const char *node; /* with RUNS_ON_NODE */
};

/* A step without commands is done by hand. */
struct step {
    const char *code, *text;
    const char *loses; /* NULL: nothing */
    bool only_waits;
    ROWS_OF(struct advised_command) commands;
    const struct step *otherwise; /* or NULL */
};

/* A sentence. With a time, in ms since 1970, it ends before that time. */
struct finding_note {
    const char *text;
    struct count at_ms;
};

struct finding {
    const struct finding_kind *kind;
    enum severity severity;
    enum severity urgency; /* DG2 */
    const char *subject;   /* a node, a volume, a path, or "cell" */
    const char *text;
    uint32_t node;                      /* that it concerns or blames; or 0 */
    const struct volume_report *volume; /* that it concerns; or NULL */
    uint32_t symptoms;                  /* of that volume; 0: not known */
    bool blocks;                        /* programs wait or fail */
    struct count since_ms;
    ROWS_OF(struct finding_note) notes;
    ROWS_OF(const struct step *) hints;
    ROWS_OF(const struct finding *) causes; /* none: it is a root cause */
};

struct newest_place {
    const char *node, *path;
    uint64_t last_us;
};

/* Where a volume's newest data is. */
struct volume_summary {
    const char *name, *uuid;
    const struct volume_report *report; /* NULL: it is known only from disks */
    ROWS_OF(struct newest_place) newest;
};

struct diagnosis {
    enum severity severity; /* the worst; a notice: the cell is healthy */
    ROWS_OF(const struct finding *) findings;
    const struct step *next; /* DG4; or NULL */
    ROWS_OF(struct volume_summary) volumes;
    /* It survives the fewest failures; or NULL. Without the registry, no tolerance is claimed. */
    const struct volume_report *weakest;
};

/* Completes the facts (report_complete), and judges the volumes that have no verdict yet. The
 * result points into the facts and into the arena. */
struct diagnosis diagnose(struct cell_facts *facts, struct arena *arena);

const char *severity_name(enum severity severity); /* static */

/* --- for gatherers of facts; results point into them, and NULL means that there is none --- */

const struct node_facts *node_numbered(const struct cell_facts *facts, uint64_t number);
/* Of the node's homes, the one that should run: the one with the newest data. */
const struct home_facts *best_home(const struct cell_facts *facts, const struct node_facts *node);
const struct home_facts *running_home(const struct cell_facts *facts,
                                      const struct node_facts *node);
/* A node that reaches the registry. */
const struct node_facts *current_node(const struct cell_facts *facts);
/* Orders their copies of the registry. Positive: that of `a` is newer. */
int compare_homes(const struct home_facts *a, const struct home_facts *b);
bool needs_care(const struct volume_report *volume); /* it is in use, and not healthy */
/* Microseconds since 1970, in UTC. Returns buf. */
const char *print_moment(uint64_t us, char buf[48]);

#endif
