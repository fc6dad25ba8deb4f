/* SPDX-License-Identifier: MIT
 *
 * command_standby.h: the verbs of pactfs standby. Each returns the exit code.
 */
#ifndef PACTFS_CLI_COMMAND_STANDBY_H
#define PACTFS_CLI_COMMAND_STANDBY_H

struct arguments;

int command_standby_create(const struct arguments *arguments);
int command_standby_list(const struct arguments *arguments);
int command_standby_show(const struct arguments *arguments);
int command_standby_promote(const struct arguments *arguments);
int command_standby_rejoin(const struct arguments *arguments);
int command_standby_delete(const struct arguments *arguments);

#endif
