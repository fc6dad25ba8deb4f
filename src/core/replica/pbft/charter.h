/* SPDX-License-Identifier: MIT
 *
 * charter.h: the first record of a volume with `replicate = byzantine`: who its replicas are, and
 * by which keys one knows them and its administrator. It never changes, and the volume's UUID is
 * its digest: whoever knows the UUID cannot be told another charter, by no registry and no replica.
 */
#ifndef PACTFS_BYZANTINE_CHARTER_H
#define PACTFS_BYZANTINE_CHARTER_H

#include "core/base/err.h"
#include "core/env/sign.h"
#include "core/membership/view.h"

struct charter_member {
    uint32_t node;
    uint8_t key[SIGN_KEY];
};

struct charter {
    uint8_t administrator[SIGN_KEY]; /* lets clients in: letter.h */
    uint64_t salt;                   /* of the volume's names, as in struct store_identity */
    int64_t created;                 /* likewise */
    uint32_t uid, gid;               /* of the root directory */
    uint32_t count;                  /* 3f + 1 */
    struct charter_member members[GROUP_MAX]; /* ascending by node; no key twice */
};

#define CHARTER_BYTES (72u + GROUP_MAX * (4u + SIGN_KEY)) /* at most */

/* It has to be sound. */
struct bytes charter_encode(const struct charter *charter, uint8_t into[CHARTER_BYTES]);
/* DECODE: not one, or not sound. */
enum err charter_decode(struct bytes bytes, struct charter *out);
bool charter_sound(const struct charter *charter);
void charter_uuid(struct signer *signer, struct bytes charter, uint8_t uuid[16]);

/* So many members may be faulty / have to agree: any two such sets share one that is not. */
static inline uint32_t charter_faults(const struct charter *charter)
{
    return (charter->count - 1) / 3;
}
static inline uint32_t charter_quorum(const struct charter *charter)
{
    return charter->count - charter_faults(charter);
}

#define CHARTER_NOBODY UINT32_MAX
/* The place of the node among the members; CHARTER_NOBODY: it is none. */
uint32_t charter_find(const struct charter *charter, uint32_t node);

#endif
