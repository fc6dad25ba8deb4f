/* SPDX-License-Identifier: MIT
 *
 * pages.h: where a contract may have page-cache = on, and how its text says so.
 */
#ifndef PACTFS_CONTRACT_PAGES_H
#define PACTFS_CONTRACT_PAGES_H

#include "core/contract/contract.h"

/* A default in a stored text: it turns the key on unless the key is named, or something is in its
 * way. So a later change of another key can turn it off without a refusal. */
#define PAGES_LINE "#! page-cache = on"

/* Likewise for Byzantine volumes. Those that were made before release 0.6 lack this line, and write
 * through. */
#define WRITE_BACK_LINE "#! cache = write-back"

/* Why the contract cannot have the key on, without a full stop; static. NULL: it can. */
const char *contract_pages_obstacle(const struct contract *contract);

/* As contract_print, for other programs: with these lines in the place of their keys. */
size_t contract_print_portable(const struct contract *contract, char *buf, size_t size);

/* parse.c: as contract_compose_for, for a volume that is yet to be made: as if the text had
 * both lines. */
enum err contract_compose_new(enum contract_preset preset, struct bytes text,
                              const char *const *words, struct contract *out,
                              struct contract_fault *fault);

#endif
