/* SPDX-License-Identifier: MIT
 *
 * volume_id.h: which volume of a cell is meant. A name can pass to another volume after a rename,
 * a deletion or a move to another cell; the UUID never does.
 */
#ifndef PACTFS_NODE_CLIENT_VOLUME_ID_H
#define PACTFS_NODE_CLIENT_VOLUME_ID_H

#include "core/registry/records.h"

#define VOLUME_UUID_TEXT 33u /* 32 hexadecimal digits and a NUL */

struct volume_id {
    char name[RECORD_NAME_MAX];  /* for messages */
    char uuid[VOLUME_UUID_TEXT]; /* empty: not known, so the name has to do */
    /* The cell gave the UUID for the name, so the pair is checked as in trust.h. */
    bool by_name;
};

/* The value of "volume" in a request. Nodes of every release take a name or a UUID. */
static inline const char *volume_key(const struct volume_id *id)
{
    return id->uuid[0] ? id->uuid : id->name;
}

#endif
