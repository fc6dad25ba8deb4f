/* SPDX-License-Identifier: MIT
 *
 * narrow.h: inode numbers and directory offsets that fit a 32-bit program without large-file
 * support, for the mount option ino32.
 *
 * No function maps the volume's numbers into 32 bits without collisions, so there is a table. Each
 * slot stands for a range of 2,048 inode numbers, or for one directory cookie.
 *
 * Invariants
 *   NW1  Different inodes get different numbers. With a full table the number has 64 bits.
 *   NW2  A slot is filled by one store, and never changes. The table is in the ledger, so a number
 *        stays through crashes and handovers.
 *   NW3  An offset leads to the same entries as its cookie. It is the cookie's upper bits, unless
 *        the next entry may share them.
 *
 * Each function takes NULL for a mount without the option, and then changes no number.
 */
#ifndef PACTFS_IO_FUSE_NARROW_H
#define PACTFS_IO_FUSE_NARROW_H

#include <stdint.h>

struct fs_result;
struct ledger;
struct narrow;

/* `ledger` is NULL for a mount that ends with its process. NULL with errno. */
struct narrow *narrow_open(const struct ledger *ledger);
void narrow_free(struct narrow *narrow);

/* The st_ino of the inode. io/os/volume_inode.h has the way back. */
uint64_t narrow_inode(struct narrow *narrow, uint64_t ino);

/* How many entries of the listing to pass on. The last one waits until its successor is known. */
uint32_t narrow_entries(const struct narrow *narrow, const struct fs_result *listing);
/* The offset behind that entry, and the cookie of any offset. */
uint64_t narrow_offset(struct narrow *narrow, const struct fs_result *listing, uint32_t index);
uint64_t narrow_cookie(const struct narrow *narrow, uint64_t offset);

#endif
