/* SPDX-License-Identifier: MIT
 *
 * commands.h: pactfs kubernetes, with which pods form a cell and join it without an administrator.
 * They meet in Secrets, so Kubernetes' access control decides which pod gets which role.
 */
#ifndef PACTFS_KUBERNETES_COMMANDS_H
#define PACTFS_KUBERNETES_COMMANDS_H

#include "admin/admin.h"

int command_kubernetes_join(const struct arguments *arguments);
int command_kubernetes_invite(const struct arguments *arguments);
int command_kubernetes_ready(const struct arguments *arguments);
int command_kubernetes_alive(const struct arguments *arguments);

#endif
