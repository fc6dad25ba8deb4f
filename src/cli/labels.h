/* SPDX-License-Identifier: MIT
 *
 * labels.h: labels in the commands `volume` and `nodes`.
 */
#ifndef PACTFS_CLI_LABELS_H
#define PACTFS_CLI_LABELS_H

#include "admin/cell_client.h"
#include "core/base/text.h"

/* pactfs volume label, and pactfs node set. */
int command_volume_label(const struct arguments *arguments, const struct cell_home *home);
int command_node_set(const struct arguments *arguments, const struct cell_home *home);

/* For --rack of init and join: before anything is made; then when the node of the home at `path`
 * runs. They return exit codes, and do nothing without the option. */
int labels_check_rack(const struct arguments *arguments, bool is_node);
int labels_set_rack(const struct arguments *arguments, const char *path);
/* Instead of that for a node that existed: fails unless it is in that rack, and changes nothing. */
int labels_compare_rack(const struct arguments *arguments, const char *path);

/* Joins all --where options into `selector`, which stays empty without one. False after saying
 * what is wrong. */
bool labels_where(const struct arguments *arguments, struct text *selector);
/* Consumes the answer to a request with this selector, and returns it, or a refusal if the node
 * has not selected. If nothing matches, it warns of keys that no volume or node has. */
json_t *labels_selected(const struct cell_home *home, json_t *answer, const char *selector);

/* Does the value of --on select nodes by labels, rather than name them? */
bool labels_is_selector(const char *on);
/* Such a value in a request's form. NULL after saying what is wrong. */
json_t *labels_on(const struct cell_home *home, const char *selector);

/* Adds "labels" to the answer about a volume, if the node knows labels. */
void labels_add(const struct cell_home *home, json_t *volume);
/* Has any of these volumes or nodes a label? */
bool labels_any(const json_t *rows);
/* "a=1,b=2" of a volume or node, which is also a selector; returns the string in `out`. */
const char *labels_text(const json_t *row, struct text *out);

/* pactfs volume list --ldif. `answer` is that of volume-list, and is changed. */
int labels_print_ldif(const struct arguments *arguments, const struct cell_home *home,
                      json_t *answer);

#endif
