/* SPDX-License-Identifier: MIT
 *
 * renewal.h: a certificate of this home is renewed when a third of its time is left: by the node,
 * or where there is none by whoever uses it. What both do is here; the rest is in renewal.c.
 */
#ifndef PACTFS_NODE_CELL_RENEWAL_H
#define PACTFS_NODE_CELL_RENEWAL_H

#include <jansson.h>

#include "io/tls/identity.h"

/* The question that a node of the cell answers with another certificate like `tls`/NAME.crt, for
 * the machine of `node` (0: it is none). NULL: it is good for long, or error->text says what is
 * wrong. */
json_t *renewal_question(const char *tls, const char *name, uint32_t node,
                         struct store_error *error);
/* Keeps what was answered (NULL: nobody did). With a sentence. */
enum err renewal_keep(const char *tls, const char *name, const json_t *answer,
                      struct store_error *error);
/* On a machine without a node, renews the certificates that are due. For a command that has reached
 * the cell. Blocks; a failure is silent, and `status` warns if it lasts. */
struct cell_file;
void renewal_by_command(const char *home, const struct cell_file *file);
/* The end of a certificate that replaces this one now. It is never earlier than this one's. */
int64_t renewal_end(const struct identity *identity);
/* "2026-12-21", in UTC; "" for 0. Returns `out`. */
const char *certificate_day(int64_t seconds, char out[32]);

#endif
