/* SPDX-License-Identifier: MIT
 *
 * ldap.h: with HOME/ldap.conf, the cell's leader keeps an automount map in LDAP current
 * (core/labels/ldap_map.h). It reads the map with ldapsearch and changes it with ldapmodify.
 *
 * Invariants
 *   LD1  Nothing waits for the directory: the programs run beside the node, with a timeout.
 *   LD2  The map is changed only from a complete view of the registry and of the map.
 *   LD3  The password appears in no command line and no log.
 */
#ifndef PACTFS_NODE_CELL_LDAP_H
#define PACTFS_NODE_CELL_LDAP_H

#include "node/cell/cell_private.h"

struct ldap_sync;

struct ldap_sync *ldap_sync_new(struct cell *cell);
void ldap_sync_tick(struct ldap_sync *sync); /* once a second */
void ldap_sync_end(struct ldap_sync *sync);

/* Adds "ldap": {"map", "leader", "current", "entries", "trouble"}, if the home has the file. */
void ldap_sync_report(const struct ldap_sync *sync, json_t *status);
/* Adds "moved" to the answer of volume-list, if volumes that match the selector have left for
 * another cell and keep their entries: [{"name", "labels", "created"}]. */
void ldap_report_moved(const struct cell *cell, const char *selector, json_t *answer);

#endif
