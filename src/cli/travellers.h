/* SPDX-License-Identifier: MIT
 *
 * travellers.h: the machines that have taken a volume along, as the volume knows them. For each the
 * volume remembers what it has not seen (replica/trim.h), until it is given up.
 */
#ifndef PACTFS_CLI_TRAVELLERS_H
#define PACTFS_CLI_TRAVELLERS_H

#include "admin/resolve.h"
#include "cli/cli.h"

/* pactfs hoard show VOLUME */
int travellers_list(const struct arguments *arguments);
/* pactfs hoard forget VOLUME MACHINE */
int travellers_dismiss(const struct arguments *arguments);
/* The copy of this home with that number was removed. Says nothing: where the cell is out of reach,
 * the volume remembers for longer. */
void travellers_leave(const struct volume_ref *volume, uint32_t number);
/* For errand_close. NULL, within seconds: the volume is gone or unreachable. It prints nothing. */
struct errand *travellers_reach(const struct volume_ref *volume);

#endif
