/* SPDX-License-Identifier: MIT
 *
 * cluster_editor.h: a program beside the workload that edits one file of several blocks: it writes,
 * punches, truncates, copies and reads at any offset. It is the file's only user, so it knows every
 * byte that a read must return. With the option `sharing` its copies share chunks.
 */
#ifndef PACTFS_SIM_CLUSTER_EDITOR_H
#define PACTFS_SIM_CLUSTER_EDITOR_H

struct cluster;
struct editor;

/* Makes the file, and edits it until the faults end. */
struct editor *editor_new(struct cluster *cluster);
/* Reads the whole file once more. */
void editor_inspect(struct editor *editor);
void editor_free(struct editor *editor);

#endif
