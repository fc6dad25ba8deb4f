/* SPDX-License-Identifier: MIT
 *
 * costs.h: what a change of the cell costs, as a node's dry run foresees it. A loss needs
 * confirmation (core/cell/command.h, CM6).
 */
#ifndef PACTFS_CLI_COSTS_H
#define PACTFS_CLI_COSTS_H

#include "admin/cell_client.h"
#include "core/base/text.h"

/* The answer to the dry run of `request`, which stays the caller's, as does the result. */
json_t *costs_foresee(const struct cell_home *home, const json_t *request);
/* The same for a node's departure. */
json_t *costs_of_leaving(const struct cell_home *home, uint32_t node);

/* Prints the costs in such an answer as warnings. */
void costs_print(const json_t *foreseen);
/* Prints them, and asks if there is a loss among them, or if `loss` is not "". That is a sentence
 * as for confirmed(). False: it has said why nothing is changed. */
bool costs_confirmed(const struct arguments *arguments, const json_t *foreseen, const char *loss);
/* Adds what the removal of this row of "nodes" loses; nothing if that node runs. */
void costs_add_removal(struct text *loss, const json_t *node);
/* After that: lets `request` cause a loss only if one was confirmed. Returns `request`. */
json_t *costs_limit(const struct arguments *arguments, const json_t *foreseen, json_t *request);

#endif
