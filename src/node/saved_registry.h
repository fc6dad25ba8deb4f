/* SPDX-License-Identifier: MIT
 *
 * saved_registry.h: HOME/registry.saved, a node's copy of the registry. It holds every key of
 * core/registry/records.h except the leased ones. A node starts from it, and commands can read it
 * without a cell. It contains S3 keys, so only the home's owner may read it.
 *
 * Invariants
 *   SR1  The file is replaced atomically and has a checksum: it is read whole or not at all.
 *   SR2  Keys are unique and sorted.
 */
#ifndef PACTFS_NODE_SAVED_REGISTRY_H
#define PACTFS_NODE_SAVED_REGISTRY_H

#include <jansson.h>

#include "core/cell/acceptance.h"

#define SAVED_REGISTRY "registry.saved"
/* The last copy from before the registry went back in time, as it may in a rescue. */
#define SAVED_REGISTRY_SUPERSEDED "registry.superseded"

/* Reads the file `name` in `home` into arena memory. Blocks, takes no lock and changes nothing.
 * NOENT: there is none, as in homes of release 0.3; DECODE: it is damaged; ACCES, IO. After an
 * error, which comes with a sentence, *out is empty. */
enum err saved_registry_load(const char *home, const char *name, struct arena *arena,
                             struct saved_registry *out, struct store_error *error);

/* The file's contents. Results lie in arena memory. Decoding returns OK or DECODE. */
struct bytes saved_registry_encode(const struct saved_registry *saved, struct arena *arena);
enum err saved_registry_decode(struct bytes data, struct arena *arena, struct saved_registry *out);

#endif
