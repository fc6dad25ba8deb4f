/* SPDX-License-Identifier: MIT
 *
 * migration.h: the message kind of a volume's move to another cell.
 * Its payload is a packet of core/migration/packet.h.
 *
 * It needs no version of its own: a move begins only when all nodes of both cells know the kind.
 */
#ifndef PACTFS_WIRE_MIGRATION_H
#define PACTFS_WIRE_MIGRATION_H

#define MESSAGE_MIGRATION 113u

#endif
