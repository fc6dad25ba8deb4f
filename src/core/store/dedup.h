/* SPDX-License-Identifier: MIT
 *
 * dedup.h: deduplication: related files keep their equal pages once on the disk.
 *
 * The store is told which files are related, and compares them in the background. It writes equal
 * pages again as the cleaner would, in one record whose entries have the same payload (frame.h).
 * The earlier copies are dead then, and the cleaner removes them.
 *
 * Definitions
 *   family  files that probably have equal pages at equal offsets
 *
 * Invariants
 *   DD1  A record is complete in itself. No entry refers to the bytes of another record, so there
 *        are no reference counts, and recovery, scrub and a rebuild of the index need no others.
 *   DD2  No object changes: the pages keep their bytes and stamps, and the records are never
 *        shipped. So replicas, snapshots, backups and digests cannot tell.
 *   DD3  Pages are merged only after their bytes have been compared, and only if each is still in
 *        its file's newest version. A wrong family therefore costs time and nothing else.
 *   DD4  Each file counts a shared page in full, as live and as appended (segments.h, S2).
 *   DD5  The file `format` says FORMAT_DEDUPLICATED before the first such record is written.
 *   DD6  A block is compared once for each time that it is added to a file of a family. A hoard
 *        waits until it has fetched the block.
 */
#ifndef PACTFS_STORE_DEDUP_H
#define PACTFS_STORE_DEDUP_H

#include "core/store/store.h"

#define DEDUP_FILES  280u /* that are remembered; those that joined first are forgotten */
#define DEDUP_BLOCKS 8u   /* files with no more than these are left alone */

/* Does this object, which a commit or another replica has put, say that two files are related? */
typedef bool store_kinship(const struct object_key *key, struct bytes value, uint64_t pair[2]);

/* From now on the store deduplicates, unless it is partial or read-only. A second call is ignored.
 */
void store_deduplicate(struct store *store, store_kinship *related);

/* --- for the store itself --- */

struct entry;
/* The entry has been applied. */
void dedup_noted(struct store *store, const struct entry *entry);
/* A hoard has fetched pages of this block. */
void dedup_filled(struct store *store, const struct object_key *block);
/* May the file have pages in common with another? Of forgotten files that is not known. */
bool dedup_may_share(const struct store *store, uint64_t ino);
/* DD5 */
bool dedup_wants_format(const struct store *store);
/* Is there work that can go on now? The cleaner is kicked when that ends. */
bool dedup_busy(const struct store *store);
void dedup_free(struct store *store);

#endif
