/* SPDX-License-Identifier: MIT
 *
 * charter.h: the first record of a volume with `replicate = byzantine`: who its replicas are, and
 * by which keys one knows them and its administrator. It never changes, and the volume's UUID is
 * its digest: whoever knows the UUID cannot be told another charter, by no registry and no replica.
 *
 * A replica is replaced by an amendment: it follows the first record, names all members that are
 * others than there, and is signed by the administrator. A successor takes its predecessor's place
 * and begins as a replica that has lost its disk. While some know the amendment and others do not,
 * that place counts among the f that may be faulty.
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
    uint32_t epoch;                  /* how often it was amended */
    uint32_t count;                  /* 3f + 1 */
    struct charter_member members[GROUP_MAX]; /* no node or key twice; at first ascending */
};

#define CHARTER_BYTES (72u + GROUP_MAX * (4u + SIGN_KEY)) /* at most */

#define CHARTER_AMENDED_BYTES 1024u /* at most */

/* It has to be sound, and of epoch 0. */
struct bytes charter_encode(const struct charter *charter, uint8_t into[CHARTER_BYTES]);
/* With its amendment, which charter_authentic verifies. DECODE: not one, or not sound. */
enum err charter_decode(struct bytes bytes, struct charter *out);
bool charter_sound(const struct charter *charter);
void charter_uuid(struct signer *signer, struct bytes charter, uint8_t uuid[16]);
struct bytes charter_first(struct bytes charter); /* without the amendment */
/* Of what charter_decode takes: it has no amendment, or one that its administrator has signed. */
bool charter_authentic(struct signer *signer, struct bytes charter);
/* The first record of `charter`, and an amendment that makes it `next`, which has to be sound.
 * Empty: too many members differ for CHARTER_AMENDED_BYTES. */
struct bytes charter_amend(struct signer *administrator, struct bytes charter,
                           const struct charter *next, uint8_t into[CHARTER_AMENDED_BYTES]);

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
