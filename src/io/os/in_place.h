/* SPDX-License-Identifier: MIT
 *
 * in_place.h: files whose bytes are overwritten where they lie.
 */
#ifndef PACTFS_IO_UV_IN_PLACE_H
#define PACTFS_IO_UV_IN_PLACE_H

/* For a new, empty file. Btrfs writes changed bytes to a new place, so that a file needs room also
 * for what was reserved, or was there: from now on not this one. Other file systems that do so have
 * no such way; others do not need it. */
void write_in_place(int fd);

#endif
