/* SPDX-License-Identifier: MIT
 *
 * revoke_machine.h: revoking every certificate of a client or administrator, by its name.
 */
#ifndef PACTFS_CLI_REVOKE_MACHINE_H
#define PACTFS_CLI_REVOKE_MACHINE_H

#include "admin/cell_client.h"

/* False: `word` is to be taken for a serial, and nothing was done. Otherwise *code is the exit
 * code. A renewed certificate's predecessor stays valid until it expires, so it is revoked too. */
bool revoke_machine(const struct arguments *arguments, const struct cell_home *home,
                    const char *word, int *code);

#endif
