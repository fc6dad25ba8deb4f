/* SPDX-License-Identifier: MIT
 *
 * identity.h: the file `format` of a store directory.
 */
#ifndef PACTFS_STORE_IDENTITY_H
#define PACTFS_STORE_IDENTITY_H

#include "core/store/store.h"

/* After enum store_format_version: as CHUNKS, and entries share payloads (dedup.h). */
#define FORMAT_DEDUPLICATED 6u
/* As DEDUPLICATED, and files share chunks (chunked.h). */
#define FORMAT_SHARED_CHUNKS 7u
/* As DEDUPLICATED, without chunks, and pages may be elsewhere until they are fetched. */
#define FORMAT_FULL_HOARD 8u

enum err store_identity_read(struct env *env, const char *path, struct store_identity *out,
                             uint32_t *segment_bytes, struct store_error *error);
/* In the version identity->format. */
enum err store_identity_write(struct env *env, const char *path,
                              const struct store_identity *identity, uint32_t segment_bytes);
/* The volume has a snapshot, a chunk or pages to share: programs that would not keep or read them
 * shall refuse the store. In the background. */
void identity_mark(struct store *store);

#endif
