/* SPDX-License-Identifier: MIT
 *
 * keys.h: which keys a contract has a choice in, for help and completion. They are found by asking
 * the parser, so that what is listed is what is taken.
 */
#ifndef PACTFS_CONTRACT_KEYS_H
#define PACTFS_CONTRACT_KEYS_H

#include <stdbool.h>

#include "core/contract/contract.h"

struct contract_key {
    const char *name, *meaning;
    char values[160];   /* "unix, session, transaction, immutable"; "a number, as 3" */
    bool changes;       /* while the volume lives, too */
    const char *effect; /* of such a change: contract_effects_text */
};

/* The next key of a volume with that preset; with PRESETS, of any volume. *place is 0 at first.
 * False: there is none left. */
bool contract_next_key(enum contract_preset preset, unsigned *place, struct contract_key *key);

/* One line about a preset; static. */
const char *contract_preset_meaning(enum contract_preset preset);
/* "local, strong, ...": all presets. Returns buf. */
#define CONTRACT_LIST_MAX 160u
const char *contract_preset_list(char buf[CONTRACT_LIST_MAX]);

/* contract.c: as contract_print, with the plain names (spelling.h). For readers only: older nodes
 * refuse this text. */
size_t contract_print_plain(const struct contract *contract, char *buf, size_t size);
/* contract.c: calls `each` for every key whose value differs, with its plain name and new value. */
void contract_each_change(const struct contract *before, const struct contract *after,
                          void (*each)(void *ctx, const char *key, const char *value), void *ctx);

/* parse.c: has the text nothing but blank lines and comments? The parser takes such a text for the
 * default preset; a file that a user names is more likely a mistake then. */
bool contract_text_empty(struct bytes text);

#endif
