/* SPDX-License-Identifier: MIT
 *
 * contract_option.h: the option --contract, of commands that take it several times.
 */
#ifndef PACTFS_CLI_CONTRACT_OPTION_H
#define PACTFS_CLI_CONTRACT_OPTION_H

#include "cli/cli.h"
#include "core/contract/contract.h"

/* Each --contract is a setting, KEY=VALUE, or where these start from: a preset or a file (else the
 * preset strong). EXIT_DONE, or an exit code after saying what is wrong. */
int contract_option(const struct arguments *arguments, struct contract *out);

#endif
