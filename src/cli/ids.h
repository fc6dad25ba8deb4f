/* SPDX-License-Identifier: MIT
 *
 * ids.h: users and groups on the command line, by this machine's names or by number.
 */
#ifndef PACTFS_CLI_IDS_H
#define PACTFS_CLI_IDS_H

#include <stdint.h>

#define ID_NAME_MAX 64u

enum id_kind { ID_USER, ID_GROUP };

/* A name comes before a number. False after saying that `word` is neither. */
[[nodiscard]] bool id_parse(enum id_kind kind, const char *word, uint32_t *id);
/* The name, or else the number. Returns `out`. */
const char *id_name(enum id_kind kind, uint32_t id, char out[ID_NAME_MAX]);

#endif
