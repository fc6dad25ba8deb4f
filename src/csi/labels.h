/* SPDX-License-Identifier: MIT
 *
 * labels.h: the labels of the driver's volumes.
 *
 *     csi.pactfs.org/state       copying, ready or released; absent until the driver sets it
 *     csi.pactfs.org/namespace, csi.pactfs.org/claim   the names of its PersistentVolumeClaim
 *     csi.pactfs.org/origin      the ID of the snapshot or volume that it was copied from
 *     csi.pactfs.org/requested   the bytes that the claim asks for, before rounding
 *     csi.pactfs.org/root        the class's uid, gid and mode, if it has any
 *     csi.pactfs.org/writable    yes: the claim has access modes for readers and for writers
 *     csi.pactfs.org/snapshots   present once the driver may have taken a snapshot of it
 *     pactfs.org/purge           the class's parameter purge, if it has that
 */
#ifndef PACTFS_CSI_LABELS_H
#define PACTFS_CSI_LABELS_H

#define DRIVER_NAME "csi.pactfs.org"

#define LABEL_STATE     DRIVER_NAME "/state"
#define LABEL_ORIGIN    DRIVER_NAME "/origin"
#define LABEL_SNAPSHOTS DRIVER_NAME "/snapshots"
#define LABEL_NAMESPACE DRIVER_NAME "/namespace"
#define LABEL_CLAIM     DRIVER_NAME "/claim"
#define LABEL_REQUESTED DRIVER_NAME "/requested"
#define LABEL_ROOT      DRIVER_NAME "/root"
#define LABEL_WRITABLE  DRIVER_NAME "/writable"

#endif
