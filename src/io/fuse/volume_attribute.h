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

/* Two more, which the mount answers for any file, as "KEY VALUE" lines (core/jobs/fields.h).
 *
 * Its state, in numbers; a key that is missing means 0:
 *     publishing    files that were closed and are still being published (session semantics)
 *     unpublished   how often publishing has failed. The latest follow as "NUMBER PIDNS", with
 *                   the key "refused" if close(2) returned the error, and else "dropped"
 *     failures      changes that were acknowledged and then lost, since its process started
 *     editions      its volume has session semantics
 *     narrow        it has the option ino32
 *     stalled       the volume does not answer
 *     hoarded       it has an offline copy, which takes changes by itself in a partition
 *     disconnected  that copy does so now
 *     weak          other machines see its changes only at locks and fsync
 *     outlook       on the caller, as of io/os/job_lease.h; no number, and missing up to 0.6 */
#define STATE_ATTRIBUTE "system.pactfs.mount"
/* Its machine, for users who cannot read the home. Only mounts of a cell's volume have it.
 *     node    the machine's name in the cell
 *     labels  the node's (core/labels/labels.h), as of the previous read of this attribute
 *     near    1: the node answers reads of the volume
 *     volume  the volume's name
 *     relay   where other users reach its trash, versions and snapshots: node/client/relay.h
 *     transactions   where other users begin one: node/mount/service_listener.h */
#define NODE_ATTRIBUTE "system.pactfs.node"

#endif
