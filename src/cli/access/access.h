/* SPDX-License-Identifier: MIT
 *
 * access.h: pactfs grant, machine and user, the commands for restricted and bound clients. The
 * nodes' part is node/cell/access/access.h.
 */
#ifndef PACTFS_CLI_ACCESS_H
#define PACTFS_CLI_ACCESS_H

#include "admin/cell_client.h"

int grant_create(const struct arguments *arguments);
int grant_list(const struct arguments *arguments);
int grant_show(const struct arguments *arguments);
int grant_set(const struct arguments *arguments);
int grant_delete(const struct arguments *arguments);

int machine_list(const struct arguments *arguments);
int machine_show(const struct arguments *arguments);
int machine_set(const struct arguments *arguments);
int machine_delete(const struct arguments *arguments);

int user_list(const struct arguments *arguments, const struct cell_home *home);
int user_show(const struct arguments *arguments, const struct cell_home *home);
int user_set(const struct arguments *arguments, const struct cell_home *home);
int user_refresh(const struct arguments *arguments, const struct cell_home *home);
int user_delete(const struct arguments *arguments, const struct cell_home *home);

/* For pactfs invite: makes the request one for a restricted client if --restricted is given. False
 * after saying what is wrong. */
bool restrict_invitation(const struct arguments *arguments, json_t *request);

/* Names the nodes that have not confirmed a change of rights. Returns an exit code. */
int access_confirmed(const json_t *answer);
/* Ends a command that has changed rights: prints the answer with --json, or its error, and names
 * the nodes that have not confirmed it. Consumes the answer, and returns the exit code. */
int access_changed(const struct arguments *arguments, json_t *answer);
/* Is the command to print this answer as text? */
bool prints_text(const struct arguments *arguments, const json_t *answer);

#endif
