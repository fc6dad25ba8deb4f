/* SPDX-License-Identifier: MIT
 *
 * unit.h: a home's systemd unit, pactfs@ESCAPED-PATH.service.
 *
 * While the unit is enabled, root's commands start and stop the home's process through it. A
 * process beside the unit would not be restarted after a crash, nor stopped in order at shutdown.
 */
#ifndef PACTFS_ADMIN_UNIT_H
#define PACTFS_ADMIN_UNIT_H

#include "admin/admin.h"

#define UNIT_NAME_MAX 256u /* systemd's limit, with the NUL */

/* Is this process root, on a machine that systemd has booted? */
bool unit_manager_runs(void);
/* False: the path is too long for the name of a unit. */
bool unit_of_home(const char *home, char name[UNIT_NAME_MAX]);
bool unit_is_enabled(const char *home);

/* These return an exit code, after saying what is wrong. */
int unit_check(const char *home); /* could it be enabled? Changes nothing */
int unit_enable(const char *home);
/* Also ends the retries of a unit that cannot start. Does nothing unless the unit is enabled. */
int unit_stop(const char *home);

/* Starts `pactfs serve OPTIONS... HOME`, through the unit if that is enabled; `options` end with
 * NULL. Returns what start_background does: "pid" and a node's "address", or a refusal. */
json_t *unit_or_background(const char *home, const char *const *options, int timeout_ms);
/* For `pactfs serve` in the unit, whose command line is fixed. If unit_or_background has left
 * options for this start, the process is replaced by one that has them. False: that failed. */
bool unit_take_options(const char *home);

/* Would systemd wait without a time limit for its mount unit of this directory? */
bool unit_mount_waits_forever(const char *dir);

#endif
