/* SPDX-License-Identifier: MIT
 *
 * step.h: makes the steps of diagnosis.h, and lists the rules that propose one.
 */
#ifndef PACTFS_CELL_DIAGNOSIS_STEP_H
#define PACTFS_CELL_DIAGNOSIS_STEP_H

#include "core/cell/diagnosis/private.h"

/* The words of a command after "pactfs". */
#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* These return the step, which is in the exam's arena. */
__attribute__((format(printf, 3, 4))) struct step *
step_new(const struct exam *exam, const char *code, const char *format, ...);
__attribute__((format(printf, 2, 3))) struct step *step_wait(const struct exam *exam,
                                                             const char *format, ...);
__attribute__((format(printf, 3, 4))) struct step *
step_loses(const struct exam *exam, struct step *step, const char *format, ...);
/* On the machine of the named node; with "", on the observer's. */
struct step *step_run(const struct exam *exam, struct step *step, const char *node,
                      const char *const *words);
/* Appends to the last command. */
struct step *step_add_words(const struct exam *exam, struct step *step, const char *const *words);
/* With --home: on a node that answers; on whichever machine can administer the cell. */
struct step *step_run_on(const struct exam *exam, struct step *step, const struct node_facts *node,
                         const char *const *words);
struct step *step_run_in_cell(const struct exam *exam, struct step *step, const char *const *words);
/* Copies the authority's key from the file KEY into the home of a node that answers. */
struct step *step_install_key(const struct exam *exam, struct step *step,
                              const struct node_facts *node);
/* Stops a node that answers, and starts it with `flag`, which may be NULL, and otherwise
 * loses data. */
struct step *step_restart(const struct exam *exam, struct step *step, const struct node_facts *node,
                          const char *flag);
/* Of the `remedy` that a node has worded, which may end with ": pactfs WORDS". That command is run
 * in this cell. If it is a last resort that `loses` something, it becomes the alternative. */
struct step *step_of_remedy(const struct exam *exam, const char *code, const char *remedy,
                            const char *loses);
/* `otherwise` may be NULL. */
struct step *step_or(struct step *step, const struct step *otherwise);

/* Add a hint. `when` is a clause that introduces its command. */
void hint_here(struct exam *exam, struct finding *finding, const char *when,
               const char *const *words);
void hint_on(struct exam *exam, struct finding *finding, const struct node_facts *node,
             const char *when, const char *const *words);

/* NULL: the rule does not apply. A rule may assume that none before it in plan.c does. */
typedef struct step *plan_rule(const struct exam *exam);

/* plan_machines.c */
plan_rule plan_local_volume, plan_clocks, plan_stop_old_homes, plan_start_nodes, plan_addresses,
    plan_await_nodes, plan_adopt_disks, plan_bring_back, plan_registry, plan_give_up_disks,
    plan_restore_key, plan_without_key, plan_certificates, plan_upgrade, plan_links, plan_members,
    plan_conflicts, plan_unsent, plan_exports, plan_etcd, plan_waits;
/* plan_space.c */
plan_rule plan_space;
/* Deletes the old versions, for the reason in `text`. NULL: the volume keeps none. */
struct step *step_drop_versions(const struct exam *exam, const struct volume_report *volume,
                                const char *text);
/* For a local volume. NULL: its disk is not short of space or inodes. */
struct step *step_free_local(const struct exam *exam, const struct home_facts *home);
/* plan_volumes.c */
plan_rule plan_salvage, plan_rescue, plan_scrub, plan_add_node, plan_lost_data, plan_release,
    plan_remove_nodes, plan_imports, plan_splits, plan_standbys, plan_await_volumes,
    plan_read_set_aside, plan_removed_home;

/* plan_space.c: doubles the volume's size. NULL: it has none. */
struct step *step_raise_size(const struct exam *exam, const struct volume_report *volume,
                             const char *text);

#endif
