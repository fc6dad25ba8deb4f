/* SPDX-License-Identifier: MIT
 *
 * group.h: a mount's process leaves the control group of whoever asked for the mount: a service
 * manager that stops or restarts that service kills all that is in its group.
 *
 * Where systemd runs it gets a scope of its own. It stays where systemd has started the mount
 * itself (a .mount unit), which is the right place for it. Elsewhere it moves to the root of the
 * groups by which service managers keep track; those of version 1 that only limit memory and the
 * like go on doing so.
 */
#ifndef PACTFS_CLI_BOOT_GROUP_H
#define PACTFS_CLI_BOOT_GROUP_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

enum group_way {
    GROUP_STAYS, /* it is right as it is, or cannot be helped */
    GROUP_SCOPE, /* systemd makes one */
    GROUP_ROOT,  /* group_leave does it, once the process is there */
};
enum group_way group_way(void);

/* The words before a program's own that start it in a scope; ended by NULL. */
extern const char *const group_scope[];
/* This program's file. */
bool group_self(char *path, size_t size);
/* Moves a process to the root of the groups, as far as that is possible. */
void group_leave(pid_t pid);

#endif
