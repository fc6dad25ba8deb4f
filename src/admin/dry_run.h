/* SPDX-License-Identifier: MIT
 *
 * dry_run.h: the option --dry-run of destructive commands.
 *
 * A dry run makes the command's checks and fails if they do. Otherwise it says what the command
 * would do. It changes nothing, and asks for no confirmation.
 */
#ifndef PACTFS_ADMIN_DRY_RUN_H
#define PACTFS_ADMIN_DRY_RUN_H

#include "admin/admin.h"

bool dry_run(const struct arguments *arguments);
/* Returns `request`, in a dry run under a name that no process executes (io/control/schema.h). */
json_t *dry_run_request(const struct arguments *arguments, json_t *request);
/* Prints "would TEXT", and the "waits" of `details` (waits.h); with --json, `details` with "ok",
 * "dry_run" and "would". Consumes `details`, which may be NULL. If it is a refusal, prints that
 * instead. Returns the exit code. */
__attribute__((format(printf, 3, 4))) int dry_run_report(const struct arguments *arguments,
                                                         json_t *details, const char *format, ...);
/* For a form of a command that has no dry run, such as "volume create". Returns EXIT_USAGE. */
int dry_run_unsupported(const char *form);

#endif
