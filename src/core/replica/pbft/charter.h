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
 *
 * An amendment may have a second part, about keys: those of the clients that may use the volume,
 * and the rotations by which each owner has named the next. The last owner signs both parts.
 * Release 0.4 reads only the first part, so its clients go on until the owner's key is rotated.
 *
 * Invariants
 *   CR1  A machine replaces the charter that it knows only by an authentic successor.
 *   CR2  A successor has all rotations of its predecessor. So a former owner's key, which can still
 *        sign an authentic charter, cannot sign a successor.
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

#define CHARTER_ROTATIONS 16u
#define CHARTER_CLIENTS   64u
#define CHARTER_NAME      32u /* with its NUL */

struct charter_rotation {
    uint8_t key[SIGN_KEY], signature[SIGN_SIGNATURE]; /* the next owner's; by the one before */
};

struct charter_client {
    uint8_t key[SIGN_KEY]; /* signs passes (letter.h), and no amendments */
    char name[CHARTER_NAME];
};

struct charter {
    uint8_t administrator[SIGN_KEY]; /* the first owner; see charter_owner */
    uint64_t salt;                   /* of the volume's names, as in struct store_identity */
    int64_t created;                 /* likewise */
    uint32_t uid, gid;               /* of the root directory */
    uint32_t epoch;                  /* how often it was amended */
    uint32_t count;                  /* 3f + 1 */
    struct charter_member members[GROUP_MAX]; /* no node or key twice; at first ascending */
    bool has_keys;                            /* its amendment has the second part: */
    uint32_t rotation_count, client_count;
    struct charter_rotation rotations[CHARTER_ROTATIONS];
    struct charter_client clients[CHARTER_CLIENTS];
};

#define CHARTER_BYTES (72u + GROUP_MAX * (4u + SIGN_KEY)) /* at most */

#define CHARTER_AMENDED_BYTES 7000u /* at most */
#define CHARTER_KEYLESS_BYTES 1024u /* without the second part: what release 0.4 takes */

/* An encoded charter with its amendment. */
struct charter_record {
    size_t len; /* 0: none */
    uint8_t bytes[CHARTER_AMENDED_BYTES];
};

static inline struct bytes charter_bytes(const struct charter_record *record)
{
    return (struct bytes){record->bytes, record->len};
}

/* It has to be sound, and of epoch 0. */
struct bytes charter_encode(const struct charter *charter, uint8_t into[CHARTER_BYTES]);
/* With its amendment, which charter_authentic verifies. DECODE: not one, or not sound. */
enum err charter_decode(struct bytes bytes, struct charter *out);
bool charter_sound(const struct charter *charter);
void charter_uuid(struct signer *signer, struct bytes charter, uint8_t uuid[16]);
struct bytes charter_first(struct bytes charter);   /* without the amendment */
struct bytes charter_keyless(struct bytes charter); /* without the amendment's second part */
/* Of what charter_decode takes: it has no amendment, or one that its owners have signed. */
bool charter_authentic(struct signer *signer, struct bytes charter);
/* The first record of `charter`, and an amendment that makes it `next`, which has to be sound.
 * Empty: too many members differ for CHARTER_KEYLESS_BYTES. */
struct bytes charter_amend(struct signer *administrator, struct bytes charter,
                           const struct charter *next, uint8_t into[CHARTER_AMENDED_BYTES]);

/* CR2, of two charters of one volume. */
bool charter_succeeds(const struct charter *next, const struct charter *known);

enum charter_verdict {
    CHARTER_TAKEN,
    CHARTER_KNOWN,
    CHARTER_SUPERSEDED, /* authentic, but older than the known one or signed by a former owner */
    CHARTER_FORGED,     /* or not of this volume */
};
/* CR1. `known` is empty, or has been filled by this function. */
enum charter_verdict charter_take(struct charter_record *known, struct signer *signer,
                                  const uint8_t volume[16], struct bytes offered);

const uint8_t *charter_owner(const struct charter *charter);
/* Makes `key` the owner's; the present owner then signs no more. False: too many rotations. */
bool charter_rotate(struct charter *charter, struct signer *owner, const uint8_t volume[16],
                    const uint8_t key[SIGN_KEY]);
/* Is it the key of the owner or of a client? */
bool charter_has_key(const struct charter *charter, const uint8_t key[SIGN_KEY]);
bool charter_was_owner(const struct charter *charter, const uint8_t key[SIGN_KEY]);
bool charter_same_member(const struct charter_member *a, const struct charter_member *b);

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
