/* SPDX-License-Identifier: MIT
 *
 * rename.h: a volume gets another name.
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_RENAME_H
#define PACTFS_NODE_CELL_VOLUMES_RENAME_H

struct ask;
struct cell;

void request_volume_rename(struct ask *ask);
/* The registry has told of a new name. The connected clients ask for their volumes' names at once;
 * others do so within a minute. */
void rename_announce(struct cell *cell);

#endif
