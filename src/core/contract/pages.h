/* SPDX-License-Identifier: MIT
 *
 * pages.h: where a contract may have page-cache = on, and how its text says so.
 */
#ifndef PACTFS_CONTRACT_PAGES_H
#define PACTFS_CONTRACT_PAGES_H

#include "core/contract/contract.h"

/* The key concerns only each mount's own kernel, so a program that does not know it may ignore it.
 * Release 0.2 refuses unknown keys, but takes this line for a comment. It turns the key on unless
 * the key is named, or something is in its way. */
#define PAGES_LINE "#! page-cache = on"

/* Likewise for Byzantine volumes, where release 0.5 refuses the key and writes through. So do the
 * volumes that it has made, whose texts lack this line. */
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
