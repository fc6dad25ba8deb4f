/* SPDX-License-Identifier: MIT
 *
 * volume_attribute.h: the extended attribute by which a program learns which volume a mount shows:
 * its UUID, as 32 hexadecimal digits. The mount answers it for its root; it is not stored, and not
 * listed. Mounts of snapshots and of transactions do not have it.
 */
#ifndef PACTFS_IO_FUSE_VOLUME_ATTRIBUTE_H
#define PACTFS_IO_FUSE_VOLUME_ATTRIBUTE_H

#define VOLUME_ATTRIBUTE "system.pactfs.volume"
/* Likewise, of any file, while copy_file_range(2) on this mount may share chunks: "yes". */
#define SHARING_ATTRIBUTE "system.pactfs.shares-chunks"

#endif
