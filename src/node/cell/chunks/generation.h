/* SPDX-License-Identifier: MIT
 *
 * generation.h: stores the generations of core/cell/data_disk.h. DISK/chunks/generation and
 * HOME/disk-NUMBER.generation each hold a decimal number. A file that is missing or unreadable
 * counts as 0. All calls block.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_GENERATION_H
#define PACTFS_NODE_CELL_CHUNKS_GENERATION_H

#include "core/cell/data_disk.h"
#include "core/chunk/copy_file.h"

struct disk_generation disk_generation_read(const char *home, const struct copy_files *disk);
/* Of a disk that is not ahead. An error is the disk's, so this is also a test of writing. */
enum err disk_generation_raise(const char *home, const struct copy_files *disk,
                               struct disk_generation *generation);
/* Sets the home's number, and touches no other disk. With a sentence. */
enum err disk_generation_accept(const char *home, uint32_t disk, uint64_t generation,
                                struct store_error *error);
/* The disk is about to lose its label. */
void disk_generation_remove(const char *home, const struct copy_files *disk);

#endif
