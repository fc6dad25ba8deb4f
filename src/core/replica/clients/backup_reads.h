/* SPDX-License-Identifier: MIT
 *
 * backup_reads.h: a backup answers reads of a client that holds a lease on the file. The invariants
 * are in backup_reads.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_BACKUP_READS_H
#define PACTFS_REPLICA_CLIENTS_BACKUP_READS_H

#include "core/replica/clients/serve.h"

/* True: the request is such a read, and is being executed or was refused. */
bool backup_read_takes(struct clients *c, uint32_t from, const struct message *message);
/* The call has been executed. False: it is such a read, and only the primary can answer it. */
bool backup_read_confirm(struct call *call);

#endif
