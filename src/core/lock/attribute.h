/* SPDX-License-Identifier: MIT
 *
 * attribute.h: the extended attribute by which a program learns whether it can rely on file locks.
 * Mounts answer it themselves, for any file; it is not stored, and not listed.
 */
#ifndef PACTFS_LOCK_ATTRIBUTE_H
#define PACTFS_LOCK_ATTRIBUTE_H

#define LOCKS_ATTRIBUTE "system.pactfs.locks"

/* Its value is one of these, or else a sentence with the reason why not, and the way out. */
#define LOCKS_HOLD        "volume"      /* for all machines, and a holder reads the latest data */
#define LOCKS_TRANSACTION "transaction" /* for all machines, but a holder reads its snapshot */

/* Setting it inside a transaction locks the whole file against fcntl locks outside, until the
 * transaction ends. If the file is locked already, both fail with EBUSY. */
#define LOCKS_TRY      "try"
#define LOCKS_OR_ABORT "abort" /* the transaction is then aborted, as by a conflict */

#endif
