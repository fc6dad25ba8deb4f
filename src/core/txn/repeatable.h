/* SPDX-License-Identifier: MIT
 *
 * repeatable.h: a transaction is *repeatable* if its client can do it again at another primary,
 * unnoticed by programs. That holds for the transaction of an open file (client/transaction/
 * editions.h), while the client remembers its changes and nobody else has changed the file.
 *
 * Older nodes ignore these flags.
 */
#ifndef PACTFS_CORE_TXN_REPEATABLE_H
#define PACTFS_CORE_TXN_REPEATABLE_H

/* Of FS_BEGIN. The transaction's first operation names the file. */
#define FS_BEGIN_REPEATABLE 8u
/* Of FS_GETATTR in a transaction: no cache answers, so a lost transaction is noticed. */
#define FS_GETATTR_PROBE 128u
/* With that: the client is about to forget its changes, so the transaction is not repeatable. */
#define FS_GETATTR_PIN 256u

#endif
