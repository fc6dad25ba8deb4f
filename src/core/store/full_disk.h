/* SPDX-License-Identifier: MIT
 *
 * full_disk.h: for a store that no other replica can stand in for.
 */
#ifndef PACTFS_STORE_FULL_DISK_H
#define PACTFS_STORE_FULL_DISK_H

struct store;

/* Reserved space can be lost, as on Btrfs after a snapshot. From now on that does not stop the
 * store: it stays readable, and commits and syncs fail with NOSPC until its log can be written. */
void store_outlast_full_disk(struct store *store);

#endif
