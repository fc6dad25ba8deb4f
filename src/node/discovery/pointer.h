/* SPDX-License-Identifier: MIT
 *
 * pointer.h: the forwarding pointers of volumes that have moved to another cell, as a machine finds
 * and follows them (core/migration/migration.h, MG5). A pointer comes from the old cell, as "moved"
 * in the refusal of a request. If that cell does not answer, it comes from HOME/moved/NAME, or from
 * the ring of cells.
 */
#ifndef PACTFS_NODE_DISCOVERY_POINTER_H
#define PACTFS_NODE_DISCOVERY_POINTER_H

#include <jansson.h>

#include "core/ring/record.h"
#include "node/home.h"

/* {"volume", "cell", "name", "fingerprint", "number", "addresses"} */
json_t *pointer_json(const struct ring_location *pointer);
/* False: it is not of that form. */
bool pointer_read(const json_t *json, struct ring_location *out);
/* How to ask the next cell for the volume that was called `asked`: by its UUID, which a pointer
 * that the ring has for a name lacks. */
void pointer_volume(const struct ring_location *pointer, const char *asked,
                    char out[RECORD_NAME_MAX]);
/* The subject under which the ring has the pointer for a volume's name or UUID. */
void pointer_subject(struct signer *signer, const char *volume, uint8_t out[16]);

/* This machine's home in the cell that the pointer names, with that cell's authority. `usual`, the
 * home that has led there, is preferred. NOENT, CERTIFICATE: with the way out. */
enum err pointer_home(const struct ring_location *pointer, const char *usual,
                      char out[HOME_PATH_MAX], struct store_error *error);

/* Keeps the pointer for what `home` calls `volume`; NULL forgets it. Failures harm nobody. */
void pointer_remember(const char *home, const char *volume, const struct ring_location *pointer);
/* For a home whose cell does not answer. Blocks for a few seconds at most; `stop` as in
 * transport_call. Returns "kept" or "ring", or NULL: no pointer is known. */
const char *pointer_recall(const char *home, const char *volume, int stop,
                           struct ring_location *out);

/* pointer_recall in a thread. NULL: the system has no room for one. */
struct pointer_search;
struct pointer_search *pointer_search_begin(const char *home, const char *volume);
bool pointer_search_over(const struct pointer_search *search);
/* Stops and frees it. True: *out is a pointer. */
bool pointer_search_end(struct pointer_search *search, struct ring_location *out);

#endif
