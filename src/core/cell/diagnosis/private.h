/* SPDX-License-Identifier: MIT
 *
 * private.h: questions about the facts that the findings and the plan share. Results point into the
 * facts, and NULL means that there is none.
 */
#ifndef PACTFS_CELL_DIAGNOSIS_PRIVATE_H
#define PACTFS_CELL_DIAGNOSIS_PRIVATE_H

#include <string.h>

#include "core/base/assert.h"
#include "core/base/roughly.h"
#include "core/cell/diagnosis/diagnosis.h"

struct exam {
    const struct cell_facts *facts;
    struct arena *arena;
    ROWS_OF(struct finding *) findings;
};

static inline bool same_text(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* --- situation.c --- */

/* `home` may be NULL. */
const struct stored_facts *stored_in(const struct home_facts *home, const char *uuid);
const struct volume_report *replica_on_node(const struct node_facts *node, const char *uuid);

/* Is it a node's home that should not run, or only the remains of one? */
bool is_unused(const struct cell_facts *facts, const struct home_facts *home);
/* Does this replica of an unused home have changes that the node's best home never got? */
bool has_diverged(const struct cell_facts *facts, const struct home_facts *home,
                  const struct stored_facts *replica);

enum node_condition {
    NODE_RUNNING,
    NODE_UNASKED,
    NODE_OLD_HOME,    /* it runs, but not from its best home */
    NODE_STOPPED,     /* and can be started */
    NODE_MOVED,       /* its machine no longer has its address */
    NODE_PORT_TAKEN,  /* stopped */
    NODE_DISK_FULL,   /* stopped */
    NODE_READ_ONLY,   /* running or not */
    NODE_HUNG,        /* its process does not answer */
    NODE_UNREACHABLE, /* from here, although the registry lists it as running */
    NODE_ABSENT,      /* no answer, and no home: switched off, or lost */
};
enum node_condition node_condition(const struct cell_facts *facts, const struct node_facts *node);
/* It does not answer in time, but the others reach it, and it is copying a volume. */
bool is_busy_copying(const struct cell_facts *facts, const struct node_facts *node);
/* It answers, and lacks the registry. That is its own fault, as far as the facts tell. */
bool lacks_registry(const struct cell_facts *facts, const struct node_facts *node);
/* The node that a wait takes for down, if that only lacks the registry. */
const struct node_facts *wrongly_down(const struct cell_facts *facts,
                                      const struct wait_report *wait);
/* The observer's home, if the nodes refuse it because it was removed, and none answers. */
const struct home_facts *shut_out(const struct cell_facts *facts);
/* The path that a command on the node's machine needs. Never NULL. */
const char *home_path(const struct cell_facts *facts, const struct node_facts *node);
bool clock_is_wrong(const struct node_facts *node); /* by the observer's, or by the others' */
bool space_is_low(struct count total, struct count available);
bool certificate_ends(const struct cell_facts *facts, struct count not_after);

/* What a node that answers says of the registry. Never NULL, but perhaps unknown. */
const struct registry_report *registry_status(const struct cell_facts *facts);
/* The same, of a node that reaches it. */
const struct registry_report *current_registry(const struct cell_facts *facts);
/* A node that is known to run, and that this one cannot reach. */
const struct node_facts *out_of_reach(const struct cell_facts *facts,
                                      const struct node_facts *node);
/* The running node that the others ask to sign certificates, if it lacks the authority's key. */
const struct node_facts *key_heir(const struct cell_facts *facts);
/* A node whose release differs from that of another. */
const struct node_facts *oldest_release(const struct cell_facts *facts);
/* A running node that this home needs to be told about. */
const struct node_facts *unknown_address(const struct cell_facts *facts,
                                         const struct home_facts *home);
/* Is a data disk neither in use nor about to be? */
bool is_orphan(const struct cell_facts *facts, const struct data_disk_facts *disk);
/* For a command: its name, or its UUID if a deleted volume and another share that. */
const char *volume_word(const struct cell_facts *facts, const struct volume_report *volume);
bool awaits_review(const struct entry_report *entry); /* of a quarantine */
bool wait_is_told(const struct wait_report *wait);

/* --- findings.c --- */

/* Adds a finding about `subject`, and returns it. */
struct finding *add_finding(struct exam *exam, const struct finding_kind *kind,
                            enum severity severity, const char *subject, const char *text);
/* The same, with a format and its arguments. */
#define FIND(exam, kind, severity, subject, ...) \
    add_finding(exam, kind, severity, subject, report_text((exam)->arena, __VA_ARGS__))
/* Returns the note, until the next one is added. */
__attribute__((format(printf, 3, 4))) struct finding_note *
add_note(struct exam *exam, struct finding *finding, const char *format, ...);

/* A static struct finding_kind. */
#define KIND(name, ...) static const struct finding_kind name = {__VA_ARGS__}

void check_machines(struct exam *exam); /* findings_machines.c */
void check_cell(struct exam *exam);     /* findings_cell.c: also the controllers' waits */
void check_volumes(struct exam *exam);  /* findings_volumes.c */
/* findings_volumes.c: what becomes of the replicas on a node that is away. */
void note_absence(struct exam *exam, struct finding *finding, const struct node_facts *node);

/* newest.c: sets the volumes and the weakest one. */
void summarize_volumes(const struct exam *exam, struct diagnosis *diagnosis);

/* plan.c */
const struct step *plan_next(const struct exam *exam);

#endif
