/* SPDX-License-Identifier: MIT
 *
 * promoted.h: the registry's mark on a volume whose standby was promoted by force in this cell.
 */
#ifndef PACTFS_MEMBERSHIP_PROMOTED_H
#define PACTFS_MEMBERSHIP_PROMOTED_H

#define PROMOTED_KEY "migration/forced" /* and its UUID; the value names the old cell */

#endif
