/* SPDX-License-Identifier: MIT
 *
 * volume.h: what the commands on volumes of a cell share.
 */
#ifndef PACTFS_CLI_VOLUME_H
#define PACTFS_CLI_VOLUME_H

#include "admin/cell_client.h"
#include "admin/volume_state.h"
#include "core/contract/explain.h"

/* --- volume_print.c --- */

/* Adds "exports": the line by which /etc/exports lets others have the volume over NFS, from where
 * it is mounted here. */
void volume_add_exports(const struct cell_home *home, json_t *volume);
void volume_print(const json_t *volume);
/* Adds the names of the primaries' nodes, as the home knows them, for volume_print_list. */
void volume_name_primaries(const struct cell_home *home, json_t *volumes);
/* Adds how large they are, where the node that answered has no copy. */
void volume_add_sizes(const struct cell_home *home, json_t *volumes);
/* Completes the rows of a list: "health" where an older node gave none, "cause" and "chunks". */
void volume_add_health(const struct cell_home *home, json_t *volumes);
void volume_print_list(const json_t *volumes);

/* --- command_volume.c --- */

/* These verbs of pactfs volume. */
int volume_create(const struct arguments *arguments, const struct cell_home *home);
int volume_list(const struct arguments *arguments, const struct cell_home *home);
int volume_show(const struct arguments *arguments, const struct cell_home *home);
int volume_rename(const struct arguments *arguments, const struct cell_home *home);

/* The contract that words ask for, as for contract_compose, on top of the preset or file `from`
 * (NULL: preset strong); or says what is wrong. */
int volume_wished(const char *from, const char *const *words, struct contract *out);

/* The two steps of `volume create`, with its options --contract and --on. The second returns the
 * cell's positive answer, or NULL after saying what is wrong. */
int volume_wished_new(const struct arguments *arguments, const char *const *words,
                      struct contract *out);
json_t *volume_create_quietly(const struct arguments *arguments, const struct cell_home *home,
                              const char *name, const char *text);
/* The same on top of `text`, which is from the file `from` (or NULL). */
int volume_compose(const char *from, struct bytes text, const char *const *words, bool is_new,
                   struct contract *out);
/* Puts what --on names into `nodes`, ended by NULL. Free the result, which they point into. */
char *volume_split_on(const struct arguments *arguments, const char *nodes[GROUP_MAX + 1]);
/* Of the named nodes; NULL after saying what is wrong. */
json_t *volume_node_numbers(const struct cell_home *home, const char *const *words);
/* "2 of its 5 replicas have no node: ..."; nothing if none is missing. */
void volume_print_missing(const char *indent, uint64_t missing, const struct contract *contract,
                          bool named);

/* --- volume_owner.c: where replicas may lie; else nothing --- */

/* Into a request to make a volume of that contract: whose it is. */
int volume_add_owner(const char *home, const char *text, json_t *request);
/* The answer is about the volume that was asked for; from now on `home` knows it by this name. */
int volume_check_owner(const char *home, const char *name, const char *text, const json_t *answer);
/* Another home may use the volumes that were made from this one. */
int volume_share_owner(const char *from, const char *to);

/* --- volume_rescue.c --- */

/* pactfs volume rescue */
int volume_rescue(const struct arguments *arguments, const struct cell_home *home);

#endif
