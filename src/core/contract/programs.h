/* SPDX-License-Identifier: MIT
 *
 * programs.h: the contracts under which a running program cannot be overwritten from another mount.
 */
#ifndef PACTFS_CONTRACT_PROGRAMS_H
#define PACTFS_CONTRACT_PROGRAMS_H

#include "core/contract/contract.h"

/* A stateless server knows no clients to ask. With the other values of `share`, an open file keeps
 * its version, or never changes. */
static inline bool contract_guards_programs(const struct contract *contract)
{
    return contract->server == SERVER_STATEFUL && contract->share == SHARE_UNIX;
}

#endif
